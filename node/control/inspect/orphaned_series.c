#include "node/control/inspect/orphaned_series.h"

#include "base/table.h"
#include "node/control/publish/publish.h"

#include <stdlib.h>

/* A series stays for one or two intervals, so that a scrape gets its final value. */
#define INTERVAL_MS           60000
#define SCANNED_ENDPOINTS_MAX 32u

struct pass {
    const struct catalog *catalog;
    const struct runtime_config *runtime;
    struct buffer value;
    struct table endpoint_names; /* of large Services: name -> owned struct table */
};

/* Returns a label's value until the next call. It is empty if the label is absent, or is
 * one of the gateway's own, such as _none. */
static struct slice name_in(struct pass *pass, struct slice labels, struct slice key)
{
    buffer_reset(&pass->value);
    if (!metric_label_read(labels, key, &pass->value) || pass->value.failed ||
        slice_starts_with(buffer_slice(&pass->value), SLICE("_")))
        return SLICE("");
    return buffer_slice(&pass->value);
}

/* TCP connections and HTTPS redirects are counted under "Listener/NAME". */
static bool has_route(const struct catalog *catalog, struct slice name)
{
    const struct slice prefix = SLICE("Listener/");

    return slice_starts_with(name, prefix)
               ? catalog_get(catalog, KIND_LISTENER, slice_from(name, prefix.size)) != NULL
               : catalog_get(catalog, KIND_ROUTE, name) != NULL;
}

/* NULL: out of memory. */
static const struct table *endpoint_names_of(struct pass *pass,
                                             const struct target_service *service)
{
    struct table *names = table_get(&pass->endpoint_names, service->name);
    bool is_complete = true;

    if (names != NULL || (names = malloc(sizeof *names)) == NULL)
        return names;
    table_init(names);
    for (uint32_t i = 0; is_complete && i < service->endpoint_count; i++)
        is_complete = table_put(names, service->endpoints[i].name, names);
    if (is_complete && table_put(&pass->endpoint_names, service->name, names))
        return names;
    table_deinit(names);
    free(names);
    return NULL;
}

static bool has_endpoint(struct pass *pass, const struct target_service *service,
                         struct slice name)
{
    const struct table *names = service->endpoint_count > SCANNED_ENDPOINTS_MAX
                                    ? endpoint_names_of(pass, service)
                                    : NULL;

    if (names != NULL)
        return table_get(names, name) != NULL;
    for (uint32_t i = 0; i < service->endpoint_count; i++)
        if (slice_equal(service->endpoints[i].name, name))
            return true;
    return false;
}

static bool is_orphaned(void *owner, struct slice labels)
{
    struct pass *pass = owner;
    struct slice name = name_in(pass, labels, SLICE("route"));

    if (name.size > 0 && !has_route(pass->catalog, name))
        return true;
    if ((name = name_in(pass, labels, SLICE("service"))).size == 0)
        return false;
    const struct target_service *service = runtime_config_service(pass->runtime, name);
    if (service == NULL)
        return catalog_get(pass->catalog, KIND_SERVICE, name) == NULL;
    name = name_in(pass, labels, SLICE("endpoint"));
    return name.size > 0 && !has_endpoint(pass, service, name);
}

void orphaned_series_retire(struct metrics *metrics, const struct catalog *catalog,
                            const struct runtime_config *runtime)
{
    struct pass pass = {.catalog = catalog, .runtime = runtime};
    const struct table_slot *slot;

    buffer_init(&pass.value, 0);
    table_init(&pass.endpoint_names);
    metrics_retire(metrics, is_orphaned, &pass);
    for (size_t at = 0; (slot = table_next(&pass.endpoint_names, &at)) != NULL;) {
        table_deinit(slot->value);
        free(slot->value);
    }
    table_deinit(&pass.endpoint_names);
    buffer_deinit(&pass.value);
}

static void on_tick(struct control *control, uint64_t now_ms);

static struct control_module orphaned_series_module = {
    .name = "orphaned_series",
    .state_size = sizeof(uint64_t), /* the time of the last pass */
    .tick_2s = on_tick,
};
CONTROL_MODULE(orphaned_series_module);

static void on_tick(struct control *control, uint64_t now_ms)
{
    uint64_t *last_ms = control_module_state(control, &orphaned_series_module);
    const struct runtime_config *runtime = publish_state(control)->current;

    if (now_ms < *last_ms + INTERVAL_MS || runtime == NULL || control->visible == NULL ||
        control->options.metrics == NULL)
        return;
    *last_ms = now_ms;
    orphaned_series_retire(control->options.metrics, &control->visible->catalog, runtime);
}
