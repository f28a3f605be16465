/* A snapshot's life: counted, read, disposed of.
 *
 * The last reference often goes on a worker, which must neither take the board's
 * lock nor free megabytes; so it only calls on_unused, which passes the snapshot
 * on to a thread that may. */
#include "node/snapshot/https_redirect.h"

#include "base/prefetch.h"
#include "http/uri.h"

#include <assert.h>
#include <stdlib.h>

struct snapshot *snapshot_ref(struct snapshot *snapshot)
{
    if (snapshot != NULL)
        atomic_fetch_add_explicit(&snapshot->references, 1, memory_order_relaxed);
    return snapshot;
}

void snapshot_unref(struct snapshot *snapshot)
{
    if (snapshot == NULL)
        return;
    unsigned before =
        atomic_fetch_sub_explicit(&snapshot->references, 1, memory_order_acq_rel);
    assert(before > 0);
    if (before != 1)
        return;
    if (snapshot->on_unused != NULL)
        snapshot->on_unused(snapshot->context, snapshot);
    else
        snapshot_dispose(snapshot);
}

void snapshot_dispose(struct snapshot *snapshot)
{
    if (snapshot == NULL)
        return;
    for (size_t i = 0; i < snapshot->slot_count; i++)
        board_slot_unref(snapshot->board, snapshot->slots[i]);
    for (size_t i = 0; i < snapshot->pattern_count; i++)
        pattern_free(snapshot->patterns[i]);
    for (uint32_t i = 0; i < snapshot->key_set_count; i++)
        jwks_unref(snapshot->key_sets[i].jwks);
    if (snapshot->tls != NULL) {
        for (uint32_t i = 0; i < snapshot->listener_count; i++)
            snapshot->tls->unserve(snapshot->listeners[i].tls);
        for (uint32_t i = 0; i < snapshot->service_count; i++) {
            snapshot->tls->undial(snapshot->services[i].tls);
            snapshot->tls->undial(snapshot->services[i].check_tls);
        }
        if (snapshot->relay != NULL) {
            snapshot->tls->unserve(snapshot->relay->listener.tls);
            snapshot->tls->undial(snapshot->relay->service.tls);
        }
    }
    arena_deinit(&snapshot->arena);
    free(snapshot);
}

uint64_t snapshot_revision(const struct snapshot *snapshot)
{
    return snapshot->revision;
}

uint32_t snapshot_plan_count(const struct snapshot *snapshot)
{
    return snapshot->plan_count;
}

const struct plan *snapshot_plan_at(const struct snapshot *snapshot, uint32_t number)
{
    return number < snapshot_plan_count(snapshot) ? &snapshot->plans[number] : NULL;
}

uint32_t snapshot_listener_count(const struct snapshot *snapshot)
{
    return snapshot->listener_count;
}

const struct snapshot_listener *snapshot_listener_at(const struct snapshot *snapshot,
                                                     uint32_t number)
{
    return number < snapshot->listener_count ? &snapshot->listeners[number] : NULL;
}

const struct snapshot_listener *snapshot_listener_named(const struct snapshot *snapshot,
                                                        struct slice name)
{
    for (uint32_t low = 0, high = snapshot->listener_count; low < high;) {
        const uint32_t middle = low + (high - low) / 2;
        const int order = slice_compare(snapshot->listeners[middle].name, name);
        if (order == 0)
            return &snapshot->listeners[middle];
        if (order < 0)
            low = middle + 1;
        else
            high = middle;
    }
    if (snapshot->relay != NULL && slice_equal(snapshot->relay->listener.name, name))
        return &snapshot->relay->listener;
    return NULL;
}

const struct target_service *snapshot_service(const struct snapshot *snapshot,
                                              struct slice name)
{
    uint32_t low = 0, high = snapshot->service_count;

    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        int order = slice_compare(snapshot->services[middle].name, name);
        if (order == 0)
            return &snapshot->services[middle];
        if (order < 0)
            low = middle + 1;
        else
            high = middle;
    }
    return NULL;
}

uint32_t snapshot_service_count(const struct snapshot *snapshot)
{
    return snapshot->service_count;
}

const struct target_service *snapshot_service_at(const struct snapshot *snapshot,
                                                 uint32_t number)
{
    return number < snapshot->service_count ? &snapshot->services[number] : NULL;
}

struct board *snapshot_board(const struct snapshot *snapshot)
{
    return snapshot->board;
}

const struct snapshot_relay *snapshot_relay(const struct snapshot *snapshot)
{
    return snapshot->relay;
}

bool snapshot_shares_rates(const struct snapshot *snapshot)
{
    return snapshot->shares_rates;
}

const struct breaker_rules *snapshot_path_rules(const struct snapshot *snapshot)
{
    return &snapshot->path_rules;
}

struct slice snapshot_node_name(const struct snapshot *snapshot)
{
    return snapshot->node_name;
}

struct slice snapshot_node_region(const struct snapshot *snapshot)
{
    return snapshot->node_region;
}

struct slice snapshot_node_zone(const struct snapshot *snapshot)
{
    return snapshot->node_zone;
}

const struct snapshot_settings *snapshot_settings(const struct snapshot *snapshot)
{
    return &snapshot->settings;
}

uint32_t snapshot_warning_count(const struct snapshot *snapshot)
{
    return (uint32_t)snapshot->warning_count;
}

struct slice snapshot_warning_at(const struct snapshot *snapshot, uint32_t number)
{
    return number < snapshot->warning_count ? snapshot->warnings[number] : SLICE("");
}

static const struct plan *plan_found(const struct snapshot *snapshot,
                                     const struct router *router,
                                     const struct route_query *query, uint32_t *ret_allowed)
{
    uint32_t class = snapshot->class_count - 1;
    const struct plan *plans = router_find(router, query, ret_allowed);

    if (plans == NULL)
        return NULL;
    if (query->listener != NULL && query->listener->number < snapshot->listener_count)
        class = snapshot->listener_classes[query->listener->number];
    prefetch(&plans[class], sizeof *plans); /* of many routes, few are in the cache */
    return &plans[class];
}

void snapshot_expect(const struct snapshot *snapshot, struct slice host)
{
    router_expect(snapshot->router, host);
}

const struct plan *snapshot_plan(const struct snapshot *snapshot,
                                 const struct route_query *query, uint32_t *ret_allowed)
{
    if (query->listener != NULL && query->listener->https_redirects != NULL) {
        const struct plan *redirect = https_redirect_find(query);
        *ret_allowed = 0;
        if (redirect != NULL)
            return redirect;
    }
    return plan_found(snapshot, snapshot->router, query, ret_allowed);
}

struct slice route_query_url_host(const struct route_query *query)
{
    struct uri_host parts;

    return query->host.size == 0 && uri_host_split(query->message->host, &parts)
               ? parts.host
               : query->host;
}

const struct plan *snapshot_plan_of_name(const struct snapshot *snapshot,
                                         const struct snapshot_listener *listener,
                                         struct slice name)
{
    const struct route_query query = {
        .listener = listener, .host = name, .path = SLICE("/")};
    uint32_t allowed;

    return snapshot->names == NULL
               ? NULL
               : plan_found(snapshot, snapshot->names, &query, &allowed);
}

const struct target_endpoint *snapshot_endpoint(const struct target_service *service,
                                                struct slice address)
{
    for (uint32_t i = 0; service != NULL && i < service->endpoint_count; i++)
        if (slice_equal(slice_from(service->endpoints[i].key, service->name.size + 1),
                        address))
            return &service->endpoints[i];
    return NULL;
}
