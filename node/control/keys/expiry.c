/* Reads the published runtime config, not the catalog. It therefore includes
 * certificates from node files, and ignores unused ones. */
#include "node/control/keys/expiry.h"

#include "base/log.h"
#include "base/table.h"
#include "base/time.h"
#include "base/unpack.h"
#include "net/tls/tls_server.h"
#include "net/tls/tls_upstream.h"
#include "node/control/core/control_internal.h"
#include "node/control/core/node_status.h"
#include "node/control/core/request.h"
#include "node/control/keys/credentials.h"
#include "node/control/publish/publish.h"
#include "pki/certificate.h"

#include <stdio.h>

#define DAY_MS   UINT64_C(86400000)
#define AGAIN_MS 10000
#define EXPIRES  "gw_tls_certificate_expiry_timestamp_seconds"

static void each_of_services(const struct runtime_config *runtime, tls_certificate_fn told,
                             void *owner)
{
    for (uint32_t i = 0; i < runtime_config_service_count(runtime); i++) {
        const struct target_service *service = runtime_config_service_at(runtime, i);
        uint64_t until_ms = 0;
        struct slice name = {0};
        if (service->tls != NULL)
            name = tls_upstream_certificate(service->tls, &until_ms);
        if (name.size > 0)
            told(owner, name, until_ms);
    }
}

/* A certificate with several users is visited several times. */
static void each(const struct runtime_config *runtime, tls_certificate_fn told, void *owner)
{
    for (uint32_t i = 0; i < runtime_config_listener_count(runtime); i++) {
        const struct runtime_config_listener *listener =
            runtime_config_listener_at(runtime, i);
        if (listener->tls != NULL)
            tls_server_each(listener->tls, told, owner);
    }
    each_of_services(runtime, told, owner);
}

static void show(void *owner, struct slice name, uint64_t until_ms)
{
    struct control *control = owner;
    struct buffer labels;

    buffer_init(&labels, 256);
    metric_label(&labels, "certificate", name);
    metric_set(
        metrics_gauge(control->options.metrics, EXPIRES,
                      "Unix time at which a certificate that this node uses expires.",
                      buffer_slice(&labels), -1),
        until_ms / 1000);
    buffer_deinit(&labels);
}

void expiry_gauges(struct control *control)
{
    struct metrics *metrics = control->options.metrics;
    const struct tls_credential_counts counts = tls_credential_counts();
    const struct slice none = {0};

    metric_set(metrics_gauge(metrics, "gw_tls_certificates_cached",
                             "Certificates that are loaded and ready for a handshake.",
                             none, -1),
               counts.cached);
    metric_set(
        metrics_counter(
            metrics, "gw_tls_certificate_loads_total",
            "Certificates that were loaded on demand because they were not in the cache.",
            none, -1),
        counts.loads);
    metric_set(metrics_counter(metrics, "gw_tls_certificate_evictions_total",
                               "Certificates that were evicted because the cache was full.",
                               none, -1),
               counts.evictions);
    metrics_hide(metrics, EXPIRES);
    if (publish_state(control)->current != NULL)
        each(publish_state(control)->current, show, control);
}

struct search {
    const struct catalog *catalog;
    struct table found; /* a certificate that several use is found once */
    uint64_t wall_ms;
    size_t limit;
    expiry_fn *tell;
    void *owner;
};

/* Returns false when the search has found enough. */
static bool look(void *owner, struct slice name, uint64_t until_ms)
{
    struct search *search = owner;
    const struct resource *resource = catalog_get(search->catalog, KIND_CERTIFICATE, name);

    if (search->found.count == search->limit)
        return false;
    if (resource == NULL || table_get(&search->found, name) != NULL ||
        until_ms > search->wall_ms + tls_certificates_warn_before_ms(resource->certificate))
        return true;
    table_put(&search->found, name, search);
    search->tell(search->owner, name, until_ms);
    return true;
}

static void look_at_service(void *owner, struct slice name, uint64_t until_ms)
{
    look(owner, name, until_ms);
}

/* Visits at most `limit` certificates. */
static void find_due(const struct control *control, uint64_t wall_ms, size_t limit,
                     expiry_fn *found, void *owner)
{
    const struct runtime_config *runtime = publish_state(control)->current;
    struct search search = {
        .wall_ms = wall_ms, .limit = limit, .tell = found, .owner = owner};

    if (runtime == NULL || control->visible == NULL)
        return;
    search.catalog = &control->visible->catalog;
    table_init(&search.found);
    for (uint32_t i = 0; i < runtime_config_listener_count(runtime); i++) {
        const struct tls_server *tls = runtime_config_listener_at(runtime, i)->tls;
        if (tls != NULL)
            tls_server_each_due(tls, wall_ms, look, &search);
    }
    if (catalog_count(search.catalog, KIND_CERTIFICATE) > 0)
        each_of_services(runtime, look_at_service, &search);
    table_deinit(&search.found);
}

void expiry_each_due(const struct control *control, uint64_t wall_ms, expiry_fn *found,
                     void *owner)
{
    find_due(control, wall_ms, SIZE_MAX, found, owner);
}

static void warn(void *owner, struct slice name, uint64_t until_ms)
{
    const uint64_t wall_ms = *(const uint64_t *)owner;

    log_event(LOG_WARN, "tls",
              until_ms <= wall_ms ? "certificate has run out" : "certificate runs out soon",
              LOG_SLICE("certificate", name),
              LOG_U64("days", until_ms <= wall_ms ? 0 : (until_ms - wall_ms) / DAY_MS),
              LOG_MESSAGE(until_ms <= wall_ms ? "a certificate has expired"
                                              : "a certificate expires soon"));
}

/* ---- for the leader ---- */

static void add(struct expiring *expiring, const char *kind, struct slice name,
                uint64_t until_ms)
{
    snprintf(expiring->items[expiring->count].object, sizeof expiring->items[0].object,
             "%s/%.*s", kind, SLICE_ARG(name));
    expiring->items[expiring->count++].until_s = until_ms / 1000;
}

void expiry_add_certificate(struct expiring *expiring, struct slice name, uint64_t until_ms)
{
    if (expiring->count < EXPIRING_MAX)
        add(expiring, "certificate", name, until_ms);
}

void expiry_add_node(struct expiring *expiring, const char *name, uint64_t until_ms)
{
    if (expiring->count <= EXPIRING_MAX)
        add(expiring, "node", slice_from_string(name), until_ms);
}

static void note(void *owner, struct slice name, uint64_t until_ms)
{
    expiry_add_certificate(owner, name, until_ms);
}

/* A certificate is renewed at two thirds of its lifetime (renewal.h), so at five
 * sixths the renewal is overdue. */
static void note_own(struct control *control, uint64_t wall_ms)
{
    uint64_t from_ms, until_ms;

    if (control->credentials == NULL)
        return;
    certificate_validity(credentials_certificate(control->credentials), &from_ms,
                         &until_ms);
    if (until_ms >= from_ms && wall_ms >= until_ms - (until_ms - from_ms) / 6)
        expiry_add_node(expiry_state(control), control->options.identity.name, until_ms);
}

static void look_again(struct control *control, uint64_t now_ms, uint64_t wall_ms)
{
    struct expiring *expiring = expiry_state(control);

    if (expiring->seen == publish_state(control)->current && now_ms < expiring->again_ms)
        return;
    expiring->seen = publish_state(control)->current;
    expiring->again_ms = now_ms + AGAIN_MS;
    expiring->count = 0;
    find_due(control, wall_ms, EXPIRING_MAX, note, expiring);
    note_own(control, wall_ms);
}

/* Adds a key to this node's status message. */
static void expiry_pack(struct control *control, struct buffer *status)
{
    const struct expiring *expiring = expiry_state(control);

    pack_text(status, SLICE("expiring"));
    pack_array(status, 2 * (size_t)expiring->count);
    for (unsigned i = 0; i < expiring->count; i++) {
        pack_text(status, slice_from_string(expiring->items[i].object));
        pack_u64(status, expiring->items[i].until_s);
    }
}

uint64_t expiry_of_node_s(const struct control *control, uint64_t id)
{
    const struct expiring *own = expiry_state(control);
    struct slice object = {NULL, 0};
    uint64_t until_s = 0;
    struct unpack_reader reader;
    size_t count;

    /* The node's own certificate is the last item. */
    if (id == control->options.identity.node_id && own->count > 0) {
        object = slice_from_string(own->items[own->count - 1].object);
        until_s = own->items[own->count - 1].until_s;
    } else if (peer_status_find(control, id, SLICE("expiring"), &reader) &&
               unpack_read_array(&reader, &count)) {
        while (count > 1 && unpack_read_string(&reader, &object) &&
               unpack_read_u64(&reader, &until_s))
            count -= 2;
    }
    return slice_starts_with(object, SLICE("node/")) ? until_s : 0;
}

/* Once a second; the log is written when the first configuration is served, and daily. */
static void expiry_tick(struct control *control, uint64_t now_ms)
{
    uint64_t wall_ms = time_wall_ms();

    look_again(control, now_ms, wall_ms);
    if (publish_state(control)->current == NULL || control->visible == NULL ||
        now_ms < expiry_state(control)->log_due_ms)
        return;
    expiry_state(control)->log_due_ms = now_ms + DAY_MS;
    expiry_each_due(control, wall_ms, warn, &wall_ms);
}

static struct control_module expiry_module = {
    .name = "expiry",
    .order = ORDER_EXPIRY,
    .state_size = sizeof(struct expiring),
    .tick_1s = expiry_tick,
    .pack_status = expiry_pack,
    .status_keys = 1,
};
CONTROL_MODULE(expiry_module);

struct expiring *expiry_state(const struct control *control)
{
    return control_module_state(control, &expiry_module);
}
