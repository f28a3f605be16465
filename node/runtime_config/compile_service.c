/* Compiles Services: their settings, their endpoints, and the order of the endpoints by
 * locality. */
#include "node/runtime_config/runtime_config_internal.h"

#include "base/hash.h"
#include "http/proxy_protocol_header.h"
#include "model/formats/endpoint_address.h"

#include <assert.h>

/* Where `connectTimeout` (field 19) is not set: just after the first SYN retransmission. */
#define CONNECT_FAILOVER_MS 1100

#define SPILL_DEFAULT 14000 /* for a node without a Region object */

/* 0 is nearest: zone, region, the failover list, the others by weight. */
static uint32_t locality_rank(const struct compile *compile,
                              const struct service_spec *service,
                              const struct endpoint_spec *endpoint)
{
    const struct compile_options *options = compile->options;

    if (service->locality == LOCALITY_NONE)
        return 0;
    if (compile_is_in_region(compile, endpoint->region))
        return options->node_zone.size > 0 &&
                       slice_equal(endpoint->zone, options->node_zone)
                   ? 0
                   : 1;
    if (service->locality == LOCALITY_STRICT)
        return UINT32_MAX;
    for (size_t i = 0; i < service->failover.count; i++)
        if (slice_equal(service->failover.items[i], endpoint->region))
            return 2 + (uint32_t)i;
    const struct resource *here =
        catalog_get(compile->catalog, KIND_REGION, options->node_region);
    if (here != NULL && service->failover.count == 0)
        for (size_t i = 0; i < here->region->failover.count; i++)
            if (slice_equal(here->region->failover.items[i], endpoint->region))
                return 2 + (uint32_t)i;
    const struct resource *there =
        catalog_get(compile->catalog, KIND_REGION, endpoint->region);
    int64_t weight = there == NULL ? 0 : there->region->weight;
    return 1000000 - (uint32_t)(weight < 0 ? 0 : weight > 1000 ? 1000 : weight);
}

/* Returns Region.spill of this node's region. */
static uint32_t spill_of(const struct compile *compile)
{
    const struct resource *here =
        catalog_get(compile->catalog, KIND_REGION, compile->options->node_region);

    return here == NULL ? SPILL_DEFAULT : (uint32_t)here->region->spill;
}

/* Within one locality rank, the better SRV priority goes first. */
static uint32_t rank_of(const struct compile *compile, const struct service_spec *service,
                        const struct compile_endpoint *endpoint)
{
    static_assert(BALANCE_REMOTE == 2 * DISCOVERED_TIERS, "two ranks are of this region");
    uint32_t rank = locality_rank(compile, service, &endpoint->spec);

    return rank == UINT32_MAX ? rank : rank * DISCOVERED_TIERS + endpoint->tier;
}

static bool compile_labels(struct arena *arena, const struct endpoint_spec *spec,
                           struct target_endpoint *ret_endpoint)
{
    if (spec->labels.count == 0)
        return true;
    struct pair *labels = arena_alloc(arena, spec->labels.count * sizeof *labels);
    if (labels == NULL)
        return false;
    for (size_t i = 0; i < spec->labels.count; i++) {
        labels[i] = (struct pair){.name = arena_copy(arena, spec->labels.items[i].name),
                                  .value = arena_copy(arena, spec->labels.items[i].value)};
        if (labels[i].name.data == NULL || labels[i].value.data == NULL)
            return false;
    }
    ret_endpoint->labels = labels;
    ret_endpoint->label_count = spec->labels.count;
    return true;
}

static enum result compile_endpoint(struct compile *compile, struct slice service,
                                    const struct endpoint_spec *spec,
                                    struct target_endpoint *ret_endpoint, struct error *err)
{
    struct arena *arena = &compile->runtime->arena;
    struct slice host;

    if (!endpoint_address_parse(spec->address, &host, &ret_endpoint->port))
        return error_set(err, GW_INVALID,
                         "endpoint %.*s: invalid address '%.*s': expected host:port",
                         SLICE_ARG(spec->name), SLICE_ARG(spec->address));
    ret_endpoint->key =
        arena_printf(arena, "%.*s/%.*s", SLICE_ARG(service), SLICE_ARG(spec->address));
    ret_endpoint->name = arena_copy(arena, spec->name);
    ret_endpoint->host = arena_copy(arena, host);
    ret_endpoint->region = arena_copy(arena, spec->region);
    ret_endpoint->zone = arena_copy(arena, spec->zone);
    ret_endpoint->id = hash_stable(ret_endpoint->key);
    ret_endpoint->weight = (unsigned)(spec->weight < 0 ? 0 : spec->weight);
    if (ret_endpoint->zone.data == NULL || !compile_labels(arena, spec, ret_endpoint))
        return error_set(err, GW_NO_MEMORY, "compile endpoint");
    return compile_slot(compile, ret_endpoint->key, &ret_endpoint->health_state, err);
}

struct bulkhead_limits compile_bulkhead(const struct bulkhead_spec *spec)
{
    return (struct bulkhead_limits){.in_flight = policy_ms((uint64_t)spec->in_flight),
                                    .queue = policy_ms((uint64_t)spec->queue),
                                    .wait_ms = policy_ms(spec->wait_ms),
                                    .exempts_streams = !field_is_set(spec, 1)};
}

/* A queue that is configured needs a limit to wait for. */
static struct bulkhead_limits compile_service_bulkhead(const struct bulkhead_spec *spec)
{
    struct bulkhead_limits limits = compile_bulkhead(spec);

    if (!field_is_set(spec, 1))
        limits.in_flight = field_is_set(spec, 2) || field_is_set(spec, 3) ? 1024 : 0;
    return limits;
}

/* The limits apply per node. A fixed limit has equal bounds. */
static struct concurrency_limits compile_concurrency(const struct service_concurrency *spec)
{
    uint32_t most = spec->mode == CONCURRENCY_NONE ? 0 : policy_ms((uint64_t)spec->max);

    return (struct concurrency_limits){.most = most,
                                       .least = spec->mode == CONCURRENCY_GRADIENT2
                                                    ? policy_ms((uint64_t)spec->min)
                                                    : most,
                                       .window = policy_ms((uint64_t)spec->window)};
}

static enum result compile_upstream_tls(struct compile *compile,
                                        const struct resource *resource,
                                        const struct service_spec *spec,
                                        struct tls_upstream **ret_dial, struct error *err)
{
    const struct compile_tls *tls = compile->options->tls;

    return tls == NULL ? GW_OK
                       : tls->dial(tls->owner, compile->catalog, resource->name, spec,
                                   ret_dial, err);
}

/* A Service without `tls` cannot configure a CA, so its HTTPS health checks do not verify
 * the certificate. */
static enum result compile_check_tls(struct compile *compile,
                                     const struct resource *resource,
                                     const struct service_spec *spec,
                                     struct tls_upstream **ret_dial, struct error *err)
{
    struct service_tls any = {.verify = VERIFY_NONE, .sni = spec->health.host};
    struct service_spec checked = *spec;

    checked.tls = &any;
    return compile_upstream_tls(compile, resource, &checked, ret_dial, err);
}

/* Maps the Service's `proxyProtocol`: none, v1 or v2. */
static enum proxy_protocol_header_versions service_proxy_version(int proxy_protocol)
{
    static const enum proxy_protocol_header_versions versions[] = {
        0, PROXY_PROTOCOL_HEADER_V1, PROXY_PROTOCOL_HEADER_V2};
    return versions[proxy_protocol];
}

/* Marks the endpoints of this node's region or, if it has none, those of the nearest one.
 * Returns how many they are. */
static uint32_t mark_home(const struct balance_input *inputs, size_t count,
                          struct target_endpoint *endpoints)
{
    uint32_t nearest = UINT32_MAX, home_count = 0;

    for (size_t i = 0; i < count; i++)
        if (inputs[i].weight > 0 && inputs[i].rank < nearest)
            nearest = inputs[i].rank;
    for (size_t i = 0; i < count; i++) {
        endpoints[i].is_home = inputs[i].weight > 0 && (inputs[i].rank < BALANCE_REMOTE ||
                                                        inputs[i].rank / DISCOVERED_TIERS ==
                                                            nearest / DISCOVERED_TIERS);
        home_count += endpoints[i].is_home;
    }
    return home_count;
}

static enum result compile_service(struct compile *compile, const struct resource *resource,
                                   const struct service_spec *spec,
                                   struct target_service *ret_service, struct error *err)
{
    struct arena *arena = &compile->runtime->arena;
    size_t count = 0;
    const struct compile_endpoint *given = compile_endpoints(compile, spec, &count);
    struct target_endpoint *endpoints =
        arena_zalloc(arena, (count + 1) * sizeof *endpoints);
    struct balance_input *inputs =
        arena_alloc(&compile->scratch, (count + 1) * sizeof *inputs);

    if (given == NULL || endpoints == NULL || inputs == NULL)
        return error_set(err, GW_NO_MEMORY, "compile service");
    *ret_service = (struct target_service){
        .name = arena_copy(arena, resource->name),
        .endpoints = endpoints,
        .endpoint_count = (uint32_t)count,
        .connect_timeout_ms = policy_ms(spec->connect_timeout_ms),
        .connect_failover_ms = field_is_set(spec, 19) ? 0 : CONNECT_FAILOVER_MS,
        .idle_ms = policy_ms(spec->pool.idle_ms),
        .protocol = (uint8_t)spec->protocol,
        .proxy_protocol_version = (uint8_t)service_proxy_version(spec->proxy_protocol),
        .drain_ms = policy_ms(spec->drain_ms),
        .h2_stream_window = (uint32_t)spec->pool.stream_window,
        .pool_requests = policy_ms((uint64_t)spec->pool.requests),
        .retry_ratio = spec->retry_budget.ratio,
        .retry_floor = policy_ms((uint64_t)spec->retry_budget.floor),
        .is_retry_floor_per_worker = !field_is_set(&spec->retry_budget, 2),
        .throttles_retries =
            !field_is_set(&spec->retry_budget, 1) && !field_is_set(&spec->retry_budget, 2),
        .balance = (uint8_t)spec->balance,
        .ewma_decay_ms = policy_ms(spec->ewma_decay_ms),
        .endpoint_in_flight = policy_ms((uint64_t)spec->pool.endpoint_in_flight),
        .pool_connections = policy_ms((uint64_t)spec->pool.connections),
        .slow_for_ms = policy_ms(spec->slow_start.for_ms),
        .slow_from = spec->slow_start.from,
        .spill = spill_of(compile),
        .bulkhead = compile_service_bulkhead(&spec->bulkhead),
        .concurrency = compile_concurrency(&spec->concurrency),
        .panic = (uint8_t)spec->panic.mode,
        .is_panic_set = field_is_set(&spec->panic, 1) || field_is_set(&spec->panic, 2),
        .is_strictly_local = spec->locality == LOCALITY_STRICT,
        .detects_hangs = spec->outlier.enabled && count > 1,
    };
    /* A `failureRatio`, `consecutive` or `failures` that is set refers to `failures` alone.
     */
    ret_service->ejects_on_5xx = !field_is_set(&spec->breaker, 5) &&
                                 !field_is_set(&spec->breaker, 6) &&
                                 !field_is_set(&spec->breaker, 7);
    for (size_t i = 0; i < spec->breaker.failures.count; i++)
        conditions_add(&ret_service->failures, spec->breaker.failures.items[i]);
    enum result taken =
        compile_slot(compile, ret_service->name, &ret_service->health_state, err);
    if (taken != GW_OK)
        return taken;
    if (spec->hash != NULL) {
        ret_service->hash_by = (uint8_t)spec->hash->by;
        ret_service->hash_name = arena_copy(arena, spec->hash->name);
        ret_service->hash_bound = spec->hash->bounded_load;
    }
    ret_service->buffers_requests = spec->buffer_requests;
    if (spec->sticky != NULL) {
        ret_service->sticky_cookie = arena_copy(arena, spec->sticky->cookie);
        ret_service->sticky_ttl_s = spec->sticky->ttl_ms / 1000;
        ret_service->sticky_secure = spec->sticky->secure;
    }
    for (size_t i = 0; i < count; i++) {
        const struct endpoint_spec *endpoint = &given[i].spec;
        endpoints[i].index = (uint32_t)i;
        endpoints[i].dns = arena_copy(arena, given[i].dns);
        enum result result =
            compile_endpoint(compile, resource->name, endpoint, &endpoints[i], err);
        if (result != GW_OK)
            return result;
        uint64_t region =
            endpoint->region.size == 0
                ? 0
                : health_state_region_bit(compile->runtime->health_state, endpoint->region);
        inputs[i] = (struct balance_input){endpoints[i].health_state, endpoints[i].weight,
                                           rank_of(compile, spec, &given[i]),
                                           endpoints[i].id, region};
    }
    ret_service->home_count = mark_home(inputs, count, endpoints);
    if (!compile_dns_names(compile, spec, ret_service) ||
        !compile_health_settings(compile, spec, resource->mod_revision, ret_service) ||
        !balance_set_build(arena, inputs, (uint32_t)count, spec->balance == BALANCE_HASH,
                           &ret_service->balance_set))
        return error_set(err, GW_NO_MEMORY, "compile service");
    if (spec->tls != NULL && compile->options->tls == NULL)
        compile_warn(
            compile,
            "tls: TLS is not available, so upstream connections are not encrypted");
    if (spec->tls != NULL)
        return compile_upstream_tls(compile, resource, spec, &ret_service->tls, err);
    if (spec->health.type == HEALTH_HTTPS)
        return compile_check_tls(compile, resource, spec, &ret_service->check_tls, err);
    return GW_OK;
}

enum result compile_services(struct compile *compile, struct error *err)
{
    struct runtime_config *runtime = compile->runtime;
    const struct cluster_spec *cluster = catalog_cluster(compile->catalog);
    const struct service_spec *defaults =
        cluster == NULL ? NULL : &cluster->defaults.service;
    const struct resource *resource;
    size_t count = catalog_count(compile->catalog, KIND_SERVICE);

    runtime->services =
        arena_zalloc(&runtime->arena, (count + 1) * sizeof *runtime->services);
    if (runtime->services == NULL)
        return error_set(err, GW_NO_MEMORY, "compile services");
    catalog_each(compile->catalog, KIND_SERVICE, resource)
    {
        struct service_spec spec = service_effective(resource->service, defaults);
        compile->subject =
            arena_printf(&compile->scratch, "Service/%.*s", SLICE_ARG(resource->name));
        struct target_service *service = &runtime->services[runtime->service_count];
        enum result result = compile_service(compile, resource, &spec, service, err);
        service->number = runtime->service_count++;
        service->owner = runtime;
        service->handle = service_handle_new(resource->name, service->number);
        if (service->handle == NULL)
            result = error_set(err, GW_NO_MEMORY, "compile service");
        if (result != GW_OK)
            return error_wrap(err, "%.*s", SLICE_ARG(compile->subject));
        arena_reset(&compile->scratch);
    }
    return compile_sticky_cookies(runtime, err);
}

const struct service_handle *compile_service_handle(const struct compile *compile,
                                                    struct slice name)
{
    const struct target_service *service = runtime_config_service(compile->runtime, name);

    return service == NULL ? NULL : service->handle;
}

bool compile_service_use(struct compile *compile, struct slice name, enum service_use use,
                         int change)
{
    const struct service_handle *handle = compile_service_handle(compile, name);

    if (handle == NULL)
        return true;
    struct target_service *service = &compile->runtime->services[handle->number];
    if (use == SERVICE_USE_ROUTE)
        service->route_count += (uint32_t)change;
    service->is_auth_service |= use == SERVICE_USE_AUTH;
    service->is_secondary |= use == SERVICE_USE_SECONDARY;
    return true;
}

void compile_service_uses_reset(struct compile *compile)
{
    for (uint32_t i = 0; i < compile->runtime->service_count; i++) {
        struct target_service *service = &compile->runtime->services[i];
        service->route_count = 0;
        service->is_auth_service = service->is_secondary = false;
    }
}

uint32_t compile_service_route_count(const struct compile *compile, struct slice name)
{
    const struct target_service *service = runtime_config_service(compile->runtime, name);

    return service == NULL ? 0 : service->route_count;
}

enum result compile_services_finish(struct compile *compile, struct error *err)
{
    struct runtime_config *runtime = compile->runtime;

    for (uint32_t i = 0; i < runtime->service_count; i++) {
        struct target_service *service = &runtime->services[i];
        if (service->route_count > 2)
            service->route_count = 2;
        if (service->is_secondary && !compile_in_region(compile, &runtime->arena, service))
            return error_set(err, GW_NO_MEMORY, "compile locality");
    }
    return GW_OK;
}

const struct target_service *target_service_ref(const struct target_service *service)
{
    if (service != NULL)
        runtime_config_ref(service->owner);
    return service;
}

void target_service_unref(const struct target_service *service)
{
    if (service != NULL)
        runtime_config_unref(service->owner);
}

const struct target_service *runtime_config_service_of(const struct runtime_config *runtime,
                                                       const struct service_handle *handle)
{
    return handle == NULL ? NULL : &runtime->services[handle->number];
}

void runtime_config_diff_services(const struct runtime_config *before,
                                  const struct runtime_config *after,
                                  service_diff_fn report, void *context)
{
    if (before == after)
        return;
    for (uint32_t i = 0; before != NULL && i < before->service_count; i++)
        report(context, &before->services[i],
               runtime_config_service(after, before->services[i].name));
    for (uint32_t i = 0; i < after->service_count; i++)
        if (before == NULL ||
            runtime_config_service(before, after->services[i].name) == NULL)
            report(context, NULL, &after->services[i]);
}
