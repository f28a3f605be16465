/* Reference counting, accessors and disposal of a runtime config. A worker often drops the
 * last reference, but must neither take the health state's lock nor free megabytes. It
 * therefore calls on_unused, which hands the disposal to another thread. */
#include "node/runtime_config/https_redirect.h"

#include "base/prefetch.h"
#include "http/uri.h"

#include <assert.h>
#include <stdlib.h>

struct runtime_config *runtime_config_ref(struct runtime_config *runtime)
{
    if (runtime != NULL)
        atomic_fetch_add_explicit(&runtime->references, 1, memory_order_relaxed);
    return runtime;
}

void runtime_config_unref(struct runtime_config *runtime)
{
    if (runtime == NULL)
        return;
    unsigned before =
        atomic_fetch_sub_explicit(&runtime->references, 1, memory_order_acq_rel);
    assert(before > 0);
    if (before != 1)
        return;
    if (runtime->on_unused != NULL)
        runtime->on_unused(runtime->context, runtime);
    else
        runtime_config_dispose(runtime);
}

void runtime_config_dispose(struct runtime_config *runtime)
{
    if (runtime == NULL)
        return;
    for (size_t i = 0; i < runtime->slot_count; i++)
        health_slot_unref(runtime->health_state, runtime->slots[i]);
    routes_deinit(&runtime->routes);
    service_set_deinit(&runtime->services);
    cow_item_unref(runtime->relay_gateways);
    consumers_free(runtime->consumers);
    for (uint32_t i = 0; i < runtime->key_set_count; i++)
        jwks_unref(runtime->key_sets[i].jwks);
    if (runtime->tls != NULL) {
        for (uint32_t i = 0; i < runtime->listener_count; i++)
            runtime->tls->unserve(runtime->listeners[i].tls);
        if (runtime->relay != NULL) {
            runtime->tls->unserve(runtime->relay->listener.tls);
            runtime->tls->undial(runtime->relay->service.tls);
        }
    }
    catalog_deinit(&runtime->catalog);
    arena_deinit(&runtime->arena);
    free(runtime);
}

uint64_t runtime_config_revision(const struct runtime_config *runtime)
{
    return runtime->revision;
}

uint32_t runtime_config_listener_count(const struct runtime_config *runtime)
{
    return runtime->listener_count;
}

const struct runtime_config_listener *
runtime_config_listener_at(const struct runtime_config *runtime, uint32_t number)
{
    return number < runtime->listener_count ? &runtime->listeners[number] : NULL;
}

const struct runtime_config_listener *
runtime_config_listener_named(const struct runtime_config *runtime, struct slice name)
{
    for (uint32_t low = 0, high = runtime->listener_count; low < high;) {
        const uint32_t middle = low + (high - low) / 2;
        const int order = slice_compare(runtime->listeners[middle].name, name);
        if (order == 0)
            return &runtime->listeners[middle];
        if (order < 0)
            low = middle + 1;
        else
            high = middle;
    }
    if (runtime->relay != NULL && slice_equal(runtime->relay->listener.name, name))
        return &runtime->relay->listener;
    return NULL;
}

struct health_state *runtime_config_health_state(const struct runtime_config *runtime)
{
    return runtime->health_state;
}

const struct runtime_config_relay *
runtime_config_relay(const struct runtime_config *runtime)
{
    return runtime->relay;
}

bool runtime_config_shares_rates(const struct runtime_config *runtime)
{
    return runtime->shares_rates;
}

const struct breaker_rules *
runtime_config_egress_rules(const struct runtime_config *runtime)
{
    return &runtime->path_rules;
}

struct slice runtime_config_node_name(const struct runtime_config *runtime)
{
    return runtime->node_name;
}

struct slice runtime_config_node_region(const struct runtime_config *runtime)
{
    return runtime->node_region;
}

const struct runtime_config_settings *
runtime_config_settings(const struct runtime_config *runtime)
{
    return &runtime->settings;
}

uint32_t runtime_config_warning_count(const struct runtime_config *runtime)
{
    return (uint32_t)runtime->warning_count;
}

struct slice runtime_config_warning_at(const struct runtime_config *runtime,
                                       uint32_t number)
{
    return number < runtime->warning_count ? runtime->warnings[number] : SLICE("");
}

static const struct plan *plan_found(const struct runtime_config *runtime,
                                     const struct router *router,
                                     const struct route_query *query, uint32_t *ret_allowed)
{
    uint32_t class = runtime->class_count - 1;
    const struct plan *plans = router_find(router, query, ret_allowed);

    if (plans == NULL)
        return NULL;
    if (query->listener != NULL && query->listener->number < runtime->listener_count)
        class = runtime->listener_classes[query->listener->number];
    prefetch(&plans[class], sizeof *plans); /* of many routes, few are in the cache */
    return &plans[class];
}

void runtime_config_prefetch(const struct runtime_config *runtime, struct slice host)
{
    router_prefetch(runtime->routes.router, host);
}

const struct plan *runtime_config_plan(const struct runtime_config *runtime,
                                       const struct route_query *query,
                                       uint32_t *ret_allowed)
{
    if (query->listener != NULL && query->listener->https_redirects != NULL) {
        const struct plan *redirect = https_redirect_find(query);
        *ret_allowed = 0;
        if (redirect != NULL)
            return redirect;
    }
    return plan_found(runtime, runtime->routes.router, query, ret_allowed);
}

const struct plan_options plan_no_options;

struct slice plan_path_pattern(const struct plan *plan, char *out, size_t capacity)
{
    if (plan->match == NULL) /* only a Listener's HTTPS redirect has paths */
        return plan->action == PLAN_REDIRECT ? SLICE("/*") : SLICE("");
    const struct slice path = plan->match->path;
    if (plan->match->path_type != ROUTE_PATH_PREFIX || path.size >= capacity)
        return path;
    size_t size = path.size;
    memcpy(out, path.data, size);
    if (!slice_ends_with(path, SLICE("/")))
        out[size++] = '/';
    if (size < capacity)
        out[size++] = '*';
    return slice_of(out, size);
}

struct slice route_query_url_host(const struct route_query *query)
{
    struct uri_host parts;

    return query->host.size == 0 && uri_host_split(query->message->host, &parts)
               ? parts.host
               : query->host;
}

const struct plan *
runtime_config_plan_of_name(const struct runtime_config *runtime,
                            const struct runtime_config_listener *listener,
                            struct slice name)
{
    const struct route_query query = {
        .listener = listener, .host = name, .path = SLICE("/")};
    uint32_t allowed;

    return runtime->routes.sni_router == NULL
               ? NULL
               : plan_found(runtime, runtime->routes.sni_router, &query, &allowed);
}

const struct target_endpoint *runtime_config_endpoint(const struct target_service *service,
                                                      struct slice address)
{
    for (uint32_t i = 0; service != NULL && i < service->endpoint_count; i++)
        if (slice_equal(slice_from(service->endpoints[i].key, service->name.size + 1),
                        address))
            return &service->endpoints[i];
    return NULL;
}

const struct filter_chain *
runtime_config_unrouted_filters(const struct runtime_config *runtime)
{
    return runtime->unrouted_filters;
}

bool router_allows_passthrough(const struct router_route *route)
{
    return route->path_type == ROUTE_PATH_PREFIX && slice_equal(route->path, SLICE("/")) &&
           !route->has_methods && route->details->conditions.header_count == 0 &&
           route->details->conditions.query_count == 0 &&
           route->plans[0].action == PLAN_PROXY;
}
