/* Compiles one Service: its settings, its endpoints, and the order of the endpoints by
 * locality. The Service is laid out twice. The first pass, in the scratch arena, only
 * measures it, so that its own arena is one block of the right size. */
#include "node/runtime_config/runtime_config_internal.h"

#include "base/hash.h"
#include "http/proxy_protocol_header.h"
#include "model/formats/endpoint_address.h"

#include <assert.h>

/* Where `connectTimeout` (field 19) is not set: just after the first SYN retransmission. */
#define CONNECT_FAILOVER_MS 1100

#define ARENA_OVERHEAD_BYTES 48u /* covers the header of a block */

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

/* Most regions and DNS names are empty, and take no memory. */
static struct slice copy_text(struct arena *arena, struct slice text)
{
    return text.size == 0 ? SLICE("") : arena_copy(arena, text);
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
    ret_endpoint->label_count = (uint32_t)spec->labels.count;
    return true;
}

static enum result compile_endpoint(struct arena *arena, struct slice service,
                                    const struct compile_endpoint *given,
                                    struct target_endpoint *ret_endpoint, struct error *err)
{
    const struct endpoint_spec *spec = &given->spec;
    /* One allocation holds the key, which contains the host, and the name. */
    const struct slice text =
        arena_printf(arena, "%.*s/%.*s%c%.*s", SLICE_ARG(service), SLICE_ARG(spec->address),
                     '\0', SLICE_ARG(spec->name));
    ret_endpoint->dns = copy_text(arena, given->dns);
    ret_endpoint->region = copy_text(arena, spec->region);
    if (text.data == NULL || ret_endpoint->dns.data == NULL ||
        ret_endpoint->region.data == NULL || !compile_labels(arena, spec, ret_endpoint))
        return error_set(err, GW_NO_MEMORY, "compile endpoint");
    const size_t address_at = service.size + 1;
    ret_endpoint->key = slice_sub(text, 0, address_at + spec->address.size);
    ret_endpoint->name = slice_from(text, ret_endpoint->key.size + 1);
    if (!endpoint_address_parse(slice_from(ret_endpoint->key, address_at),
                                &ret_endpoint->host, &ret_endpoint->port))
        return error_set(err, GW_INVALID,
                         "endpoint %.*s: invalid address '%.*s': expected host:port",
                         SLICE_ARG(spec->name), SLICE_ARG(spec->address));
    ret_endpoint->id = hash_stable(ret_endpoint->key);
    ret_endpoint->weight = (unsigned)(spec->weight < 0 ? 0 : spec->weight);
    return GW_OK;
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

/* A Service without `tls` cannot configure a CA, so its HTTPS health checks do not verify
 * the certificate. */
enum result compile_service_tls(struct compile *compile, const struct resource *resource,
                                const struct service_spec *spec,
                                struct tls_upstream **ret_dial, struct error *err)
{
    const struct compile_tls *tls = compile->options->tls;
    struct service_tls any = {.verify = VERIFY_NONE, .sni = spec->health.host};
    struct service_spec checked = *spec;

    if (tls == NULL || (spec->tls == NULL && spec->health.type != HEALTH_HTTPS))
        return GW_OK;
    if (spec->tls == NULL)
        checked.tls = &any;
    return tls->dial(tls->owner, compile->catalog, resource->name, &checked, ret_dial, err);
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

static void compile_settings(const struct compile *compile, const struct service_spec *spec,
                             size_t endpoint_count, struct target_service *ret_service)
{
    *ret_service = (struct target_service){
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
        .detects_hangs = spec->outlier.enabled && endpoint_count > 1,
        .buffers_requests = spec->buffer_requests,
    };
    /* A `failureRatio`, `consecutive` or `failures` that is set refers to `failures` alone.
     */
    ret_service->ejects_on_5xx = !field_is_set(&spec->breaker, 5) &&
                                 !field_is_set(&spec->breaker, 6) &&
                                 !field_is_set(&spec->breaker, 7);
    for (size_t i = 0; i < spec->breaker.failures.count; i++)
        conditions_add(&ret_service->failures, spec->breaker.failures.items[i]);
}

/* The inputs of one pass. */
struct layout {
    struct compile *compile;
    const struct resource *resource;
    const struct service_spec *spec;
    const struct service_handle *handle;
    struct service_context context;
    const struct compile_endpoint *given;
    size_t count;
    struct balance_input *inputs; /* scratch space, one for each endpoint */
    bool is_measuring;            /* takes no references, and builds no hash rings */
};

static enum result take_slot(const struct layout *layout, struct slice key,
                             struct health_slot **ret_slot, struct error *err)
{
    if (layout->is_measuring)
        return GW_OK;
    *ret_slot = health_slot_ref(layout->compile->runtime->health_state, key);
    return *ret_slot != NULL ? GW_OK
                             : error_set(err, GW_NO_MEMORY, "allocate a health state slot");
}

static enum result lay_out_endpoints(const struct layout *layout, struct arena *arena,
                                     struct target_service *service, struct error *err)
{
    const struct compile *compile = layout->compile;
    struct target_endpoint *endpoints =
        arena_zalloc(arena, layout->count * sizeof *endpoints);

    if (endpoints == NULL)
        return error_set(err, GW_NO_MEMORY, "compile service");
    service->endpoints = endpoints;
    service->endpoint_count = (uint32_t)layout->count;
    for (uint32_t i = 0; i < layout->count; i++) {
        struct target_endpoint *endpoint = &endpoints[i];
        endpoint->index = i;
        if (compile_endpoint(arena, service->name, &layout->given[i], endpoint, err) !=
                GW_OK ||
            take_slot(layout, endpoint->key, &endpoint->health_state, err) != GW_OK)
            return err->code;
        const uint64_t region =
            endpoint->region.size == 0
                ? 0
                : health_state_region_bit(compile->runtime->health_state, endpoint->region);
        layout->inputs[i] = (struct balance_input){
            endpoint->health_state, endpoint->weight,
            rank_of(compile, layout->spec, &layout->given[i]), endpoint->id, region};
    }
    service->home_count = mark_home(layout->inputs, layout->count, endpoints);
    return balance_set_build(arena, layout->inputs, service->endpoint_count,
                             layout->spec->balance == BALANCE_HASH && !layout->is_measuring,
                             &service->balance_set)
               ? GW_OK
               : error_set(err, GW_NO_MEMORY, "compile service");
}

static enum result lay_out(const struct layout *layout, struct arena *arena,
                           struct target_service *service, struct error *err)
{
    const struct service_spec *spec = layout->spec;

    compile_settings(layout->compile, spec, layout->count, service);
    service->handle = layout->is_measuring ? NULL : service_handle_ref(layout->handle);
    service->name = layout->handle->name;
    service->number = layout->handle->number;
    service->route_count = layout->context.route_count;
    service->is_auth_service = layout->context.is_auth_service;
    if (spec->hash != NULL) {
        service->hash_by = (uint8_t)spec->hash->by;
        service->hash_name = copy_text(arena, spec->hash->name);
        service->hash_bound = spec->hash->bounded_load;
    }
    if (take_slot(layout, service->name, &service->health_state, err) != GW_OK ||
        lay_out_endpoints(layout, arena, service, err) != GW_OK)
        return err->code;
    if ((spec->hash != NULL && service->hash_name.data == NULL) ||
        !compile_sticky_cookie(arena, spec, layout->context.shares_cookie, service) ||
        !compile_dns_names(arena, spec, service) ||
        (!layout->is_measuring &&
         !compile_health_settings(layout->compile, spec, layout->resource->mod_revision,
                                  service)))
        return error_set(err, GW_NO_MEMORY, "compile service");
    return GW_OK;
}

/* Returns a Service with one reference and an arena with `size` more bytes, or NULL. */
static struct compiled_service *service_new(const struct layout *layout, size_t size)
{
    struct arena arena;

    arena_init(&arena, sizeof(struct compiled_service) + size + ARENA_OVERHEAD_BYTES, 0);
    struct compiled_service *service = arena_zalloc(&arena, sizeof *service);
    if (service == NULL)
        return NULL;
    cow_item_init(&service->item, layout->handle->name, compiled_service_free);
    service->context = layout->context;
    service->health_state = layout->compile->runtime->health_state;
    service->tls = layout->compile->options->tls;
    service->arena = arena;
    return service;
}

enum result compile_service(struct compile *compile, const struct resource *resource,
                            const struct service_spec *spec,
                            const struct service_handle *handle,
                            struct service_context context,
                            struct compiled_service **ret_service, struct error *err)
{
    struct layout layout = {compile, resource, spec, handle, context, .is_measuring = true};
    struct target_service measured;

    layout.given = compile_endpoints(compile, spec, &layout.count);
    layout.inputs = arena_alloc(&compile->scratch, layout.count * sizeof *layout.inputs);
    if (layout.given == NULL || layout.inputs == NULL)
        return error_set(err, GW_NO_MEMORY, "compile service");
    const size_t used_before = compile->scratch.used;
    enum result result = lay_out(&layout, &compile->scratch, &measured, err);
    if (result != GW_OK)
        return result;
    struct compiled_service *service =
        service_new(&layout, compile->scratch.used - used_before);
    if (service == NULL)
        return error_set(err, GW_NO_MEMORY, "compile service");
    struct target_service *target = &service->target;
    layout.is_measuring = false;
    result = lay_out(&layout, &service->arena, target, err);
    if (result == GW_OK)
        result =
            compile_service_tls(compile, resource, spec,
                                spec->tls != NULL ? &target->tls : &target->check_tls, err);
    if (result == GW_OK && context.is_secondary &&
        !compile_in_region(compile, &service->arena, target))
        result = error_set(err, GW_NO_MEMORY, "compile locality");
    if (result != GW_OK) {
        cow_item_unref(&service->item);
        return result;
    }
    *ret_service = service;
    return GW_OK;
}
