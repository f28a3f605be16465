/* Compiles a catalog: the frame, services and their endpoints, listeners.
 *
 * Everything goes into one arena, so that a snapshot is freed in one go. What
 * cannot be compiled ends the compile with an error that names the object; what
 * is stored but not honoured yet is a warning. Routes: compile_route.c. */
#include "node/snapshot/snapshot_private.h"

#include "base/hash.h"
#include "http/proxy_header.h"
#include "model/endpoint_address.h"
#include "model/units.h"

#include <assert.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

/* Where `connectTimeout` (field 19) is not set: just after the first SYN retransmission. */
#define CONNECT_FAILOVER_MS 1100

#define BLOCK_BYTES   (256u * 1024)
#define SPILL_DEFAULT 14000 /* as of a Region that does not say */

void compile_warn(struct compile *compile, const char *format, ...)
{
    struct snapshot *snapshot = compile->snapshot;
    char text[256];
    va_list args;

    if (snapshot->warning_count >= WARNINGS_MAX_KEPT)
        return;
    va_start(args, format);
    vsnprintf(text, sizeof text, format, args);
    va_end(args);
    struct slice *place =
        arena_grow(&snapshot->arena, (void **)(void *)&snapshot->warnings,
                   &snapshot->warning_count, &snapshot->warning_capacity, sizeof *place);
    if (place != NULL)
        *place =
            arena_printf(&snapshot->arena, "%.*s: %s", SLICE_ARG(compile->subject), text);
}

enum result compile_pattern(struct compile *compile, struct slice text,
                            const struct pattern **ret_pattern, struct error *err)
{
    struct snapshot *snapshot = compile->snapshot;
    struct pattern *pattern = NULL;
    enum result result = pattern_new(text, &pattern, err);

    if (result != GW_OK)
        return result;
    struct pattern **place = arena_grow(
        &snapshot->arena, (void **)(void *)&snapshot->patterns, &snapshot->pattern_count,
        &snapshot->pattern_capacity, sizeof(struct pattern *));
    if (place == NULL) {
        pattern_free(pattern);
        return error_set(err, GW_NO_MEMORY, "compile regex");
    }
    *place = pattern;
    *ret_pattern = pattern;
    return GW_OK;
}

/* --- services ------------------------------------------------------------- */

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

/* Region.spill of where this node stands. */
static uint32_t spill_of(const struct compile *compile)
{
    const struct resource *here =
        catalog_get(compile->catalog, KIND_REGION, compile->options->node_region);

    return here == NULL ? SPILL_DEFAULT : (uint32_t)here->region->spill;
}

/* Among the equally near the better SRV priority goes first. */
static uint32_t rank_of(const struct compile *compile, const struct service_spec *service,
                        const struct compile_endpoint *endpoint)
{
    static_assert(BALANCE_ABROAD == 2 * DISCOVERED_TIERS, "two ranks are of this region");
    uint32_t rank = locality_rank(compile, service, &endpoint->spec);

    return rank == UINT32_MAX ? rank : rank * DISCOVERED_TIERS + endpoint->tier;
}

enum result compile_slot(struct compile *compile, struct slice key,
                         struct board_slot **ret_slot, struct error *err)
{
    struct snapshot *snapshot = compile->snapshot;
    struct board_slot **place = arena_grow(
        &snapshot->arena, (void **)(void *)&snapshot->slots, &snapshot->slot_count,
        &snapshot->slot_capacity, sizeof(struct board_slot *));

    if (place == NULL || key.data == NULL)
        return error_set(err, GW_NO_MEMORY, "take a slot of the board");
    *place = board_slot_ref(snapshot->board, key);
    if (*place == NULL) {
        snapshot->slot_count--;
        return error_set(err, GW_NO_MEMORY, "take a slot of the board");
    }
    *ret_slot = *place;
    return GW_OK;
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
    struct arena *arena = &compile->snapshot->arena;
    struct slice host;

    if (!endpoint_address_parse(spec->address, &host, &ret_endpoint->port))
        return error_set(err, GW_INVALID, "endpoint %.*s: address '%.*s' is no host:port",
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
    return compile_slot(compile, ret_endpoint->key, &ret_endpoint->board, err);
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

/* Of the node; a fixed one has no room to move. */
static struct concurrency_limits compile_concurrency(const struct service_concurrency *spec)
{
    uint32_t most = spec->mode == CONCURRENCY_NONE ? 0 : policy_ms((uint64_t)spec->max);

    return (struct concurrency_limits){.most = most,
                                       .least = spec->mode == CONCURRENCY_GRADIENT2
                                                    ? policy_ms((uint64_t)spec->min)
                                                    : most,
                                       .window = policy_ms((uint64_t)spec->window)};
}

static enum result compile_dial(struct compile *compile, const struct resource *resource,
                                const struct service_spec *spec, struct tls_dial **ret_dial,
                                struct error *err)
{
    const struct compile_tls *tls = compile->options->tls;

    return tls == NULL ? GW_OK
                       : tls->dial(tls->owner, compile->catalog, resource->name, spec,
                                   ret_dial, err);
}

/* A Service without `tls` has nowhere to say whom to believe, and its calls believe
 * anybody: so do its checks. */
static enum result compile_check_dial(struct compile *compile,
                                      const struct resource *resource,
                                      const struct service_spec *spec,
                                      struct tls_dial **ret_dial, struct error *err)
{
    struct service_tls any = {.verify = VERIFY_NONE, .sni = spec->health.host};
    struct service_spec checked = *spec;

    checked.tls = &any;
    return compile_dial(compile, resource, &checked, ret_dial, err);
}

/* Of the Service's choices, none, v1 and v2. */
static enum proxy_header_versions service_introduces(int proxy_protocol)
{
    static const enum proxy_header_versions versions[] = {0, PROXY_HEADER_V1,
                                                          PROXY_HEADER_V2};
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
        endpoints[i].is_home = inputs[i].weight > 0 && (inputs[i].rank < BALANCE_ABROAD ||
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
    struct arena *arena = &compile->snapshot->arena;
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
        .introduces = (uint8_t)service_introduces(spec->proxy_protocol),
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
    enum result taken = compile_slot(compile, ret_service->name, &ret_service->board, err);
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
                : board_region_bit(compile->snapshot->board, endpoint->region);
        inputs[i] = (struct balance_input){endpoints[i].board, endpoints[i].weight,
                                           rank_of(compile, spec, &given[i]),
                                           endpoints[i].id, region};
    }
    ret_service->home_count = mark_home(inputs, count, endpoints);
    if (!compile_dns_names(compile, spec, ret_service) ||
        !compile_watch(compile, spec, resource->mod_revision, ret_service) ||
        !balance_set_build(arena, inputs, (uint32_t)count, spec->balance == BALANCE_HASH,
                           &ret_service->balance_set))
        return error_set(err, GW_NO_MEMORY, "compile service");
    if (spec->tls != NULL && compile->options->tls == NULL)
        compile_warn(compile, "tls: upstreams are called in plain text");
    if (spec->tls != NULL)
        return compile_dial(compile, resource, spec, &ret_service->tls, err);
    if (spec->health.type == HEALTH_HTTPS)
        return compile_check_dial(compile, resource, spec, &ret_service->check_tls, err);
    return GW_OK;
}

enum result compile_services(struct compile *compile, struct error *err)
{
    struct snapshot *snapshot = compile->snapshot;
    const struct cluster_spec *cluster = catalog_cluster(compile->catalog);
    const struct service_spec *defaults =
        cluster == NULL ? NULL : &cluster->defaults.service;
    const struct resource *resource;
    size_t count = catalog_count(compile->catalog, KIND_SERVICE);

    snapshot->services =
        arena_zalloc(&snapshot->arena, (count + 1) * sizeof *snapshot->services);
    if (snapshot->services == NULL)
        return error_set(err, GW_NO_MEMORY, "compile services");
    catalog_each(compile->catalog, KIND_SERVICE, resource)
    {
        struct service_spec spec = service_effective(resource->service, defaults);
        compile->subject =
            arena_printf(&compile->scratch, "Service/%.*s", SLICE_ARG(resource->name));
        struct target_service *service = &snapshot->services[snapshot->service_count];
        enum result result = compile_service(compile, resource, &spec, service, err);
        service->number = snapshot->service_count++;
        if (result != GW_OK)
            return error_wrap(err, "%.*s", SLICE_ARG(compile->subject));
        arena_reset(&compile->scratch);
    }
    return compile_sticky_cookies(snapshot, err);
}

/* --- listeners ------------------------------------------------------------ */

static bool runs_here(struct compile *compile, const struct listener_spec *spec)
{
    if (compile->options->is_witness)
        return false;
    bool is_here = spec->regions.count == 0;

    for (size_t i = 0; i < spec->regions.count; i++)
        is_here |= slice_equal(spec->regions.items[i], compile->options->node_region);
    if (!is_here)
        return false;
    if (spec->tls != NULL && compile->options->tls == NULL)
        compile_warn(compile, "tls: not served yet");
    else
        return true;
    return false;
}

/* One whose TLS cannot be made fails alone. */
static void compile_serve(struct compile *compile, const struct resource *resource,
                          struct snapshot_listener *listener)
{
    const struct compile_tls *tls = compile->options->tls;
    struct error err;

    if (tls == NULL)
        error_set(&err, GW_INVALID, "there is no TLS here");
    else if (tls->serve(tls->owner, compile->catalog, resource, &listener->tls, &err) ==
             GW_OK)
        return;
    listener->tls = NULL;
    listener->failure = arena_printf(&compile->snapshot->arena, "tls: %s", err.text);
    if (listener->failure.size == 0)
        listener->failure = SLICE("tls: out of memory");
}

static unsigned proxy_versions(int proxy_protocol)
{
    switch (proxy_protocol) {
    case PROXY_V1:
        return PROXY_HEADER_V1;
    case PROXY_V2:
        return PROXY_HEADER_V2;
    case PROXY_ANY:
        return PROXY_HEADER_V1 | PROXY_HEADER_V2;
    default:
        return 0;
    }
}

static enum result compile_listener(struct compile *compile,
                                    const struct resource *resource,
                                    struct snapshot_listener *ret_listener,
                                    struct error *err)
{
    struct arena *arena = &compile->snapshot->arena;
    const struct listener_spec *spec = resource->listener;
    struct slice bind = spec->bind;

    for (size_t i = 0; i < compile->options->override_count; i++)
        if (slice_equal(compile->options->overrides[i].listener, resource->name))
            bind = compile->options->overrides[i].bind;
    if (bind.size >= sizeof ret_listener->bind)
        return error_set(err, GW_INVALID, "bind '%.*s' is too long", SLICE_ARG(bind));
    *ret_listener = (struct snapshot_listener){
        .name = arena_copy(arena, resource->name),
        .header_bytes = spec->limits.header_bytes,
        .header_count = (uint64_t)spec->limits.header_count,
        .target_bytes = spec->limits.target_bytes,
        .body_bytes = spec->limits.body_bytes,
        .header_timeout_ms = policy_ms(spec->limits.header_timeout_ms),
        .idle_ms = policy_ms(spec->limits.idle_ms),
        .write_stall_ms = policy_ms(spec->limits.write_stall_ms),
        .body_grace_ms = policy_ms(listener_body_grace_ms(&spec->limits)),
        .half_close_ms = policy_ms(spec->limits.half_close_ms),
        .linger_ms = policy_ms(spec->limits.linger_ms),
        .drain_ms = policy_ms(spec->drain_ms),
        .connections = (uint64_t)spec->limits.connections,
        .body_rate = spec->limits.body_rate,
        .address_connections = (uint64_t)spec->limits.address_connections,
        .address_handshakes = spec->limits.address_handshakes,
        .mode = (uint8_t)spec->mode,
        .proxy_versions = proxy_versions(spec->proxy_protocol),
        .trusted_proxies =
            cidr_set_build(arena, spec->trusted_proxies.items, spec->trusted_proxies.count),
        .normalizes_paths = spec->paths == PATHS_NORMALIZE,
        .forwarded_x =
            spec->forwarded == FORWARDED_X_FORWARDED || spec->forwarded == FORWARDED_BOTH,
        .forwarded_rfc7239 =
            spec->forwarded == FORWARDED_RFC7239 || spec->forwarded == FORWARDED_BOTH,
        .h2_streams = (uint32_t)spec->http2.streams,
        .h2_stream_window = spec->http2.stream_window,
        .h2_connection_window = spec->http2.connection_window,
        .h2_windows_grow = !field_is_set(&spec->http2, 2),
        .h2_counts_all_resets = field_is_set(&spec->http2, 4),
        .h2_resets = {spec->http2.resets.count, spec->http2.resets.per_ms},
        .h2_control_frames = {spec->http2.control_frames.count,
                              spec->http2.control_frames.per_ms},
    };
    for (size_t i = 0; i < spec->protocols.count; i++) {
        ret_listener->speaks_http1 |= spec->protocols.items[i] == LISTENER_HTTP_1_1;
        ret_listener->speaks_http2 |= spec->protocols.items[i] == LISTENER_H2;
    }
    memcpy(ret_listener->bind, bind.data, bind.size);
    if (ret_listener->name.data == NULL || ret_listener->trusted_proxies == NULL)
        return error_set(err, GW_NO_MEMORY, "compile listener");
    if (spec->tls != NULL)
        compile_serve(compile, resource, ret_listener);
    return GW_OK;
}

/* Whether routes have the same effective policy on both. */
static bool same_class(const struct resource *a, const struct resource *b)
{
    const struct listener_spec *left = a->listener, *right = b->listener;

    if (left->policies.count != right->policies.count ||
        left->mandatory_policies.count != right->mandatory_policies.count ||
        left->limits.body_bytes != right->limits.body_bytes)
        return false;
    for (size_t i = 0; i < left->policies.count; i++)
        if (!slice_equal(left->policies.items[i], right->policies.items[i]))
            return false;
    for (size_t i = 0; i < left->mandatory_policies.count; i++)
        if (!slice_equal(left->mandatory_policies.items[i],
                         right->mandatory_policies.items[i]))
            return false;
    return true;
}

enum result compile_listeners(struct compile *compile, struct error *err)
{
    struct snapshot *snapshot = compile->snapshot;
    const struct resource *resource;
    size_t count = catalog_count(compile->catalog, KIND_LISTENER);

    snapshot->listeners =
        arena_zalloc(&snapshot->arena, (count + 1) * sizeof *snapshot->listeners);
    snapshot->listener_classes =
        arena_zalloc(&snapshot->arena, (count + 1) * sizeof *snapshot->listener_classes);
    compile->class_listeners =
        arena_zalloc(&snapshot->arena, (count + 1) * sizeof(struct resource *));
    if (snapshot->listeners == NULL || snapshot->listener_classes == NULL ||
        compile->class_listeners == NULL)
        return error_set(err, GW_NO_MEMORY, "compile listeners");
    catalog_each(compile->catalog, KIND_LISTENER, resource)
    {
        compile->subject =
            arena_printf(&compile->scratch, "Listener/%.*s", SLICE_ARG(resource->name));
        if (!runs_here(compile, resource->listener))
            continue;
        uint32_t number = snapshot->listener_count;
        enum result result =
            compile_listener(compile, resource, &snapshot->listeners[number], err);
        if (result != GW_OK)
            return error_wrap(err, "%.*s", SLICE_ARG(compile->subject));
        snapshot->listeners[number].number = number;
        uint32_t class = 0;
        while (class < snapshot->class_count &&
               !same_class(compile->class_listeners[class], resource))
            class ++;
        if (class == snapshot->class_count)
            compile->class_listeners[snapshot->class_count++] = resource;
        snapshot->listener_classes[number] = class;
        snapshot->listener_count++;
    }
    compile->class_listeners[snapshot->class_count++] = NULL;
    arena_reset(&compile->scratch);
    return GW_OK;
}

/* --- the whole ------------------------------------------------------------ */

/* Those of a kind, "query.token" without its kind; of all names when that is empty. */
static bool compile_names(struct arena *arena, const struct slice *names, size_t count,
                          struct slice kind, struct access_names *ret_names)
{
    struct slice *items = arena_zalloc(arena, (count + 1) * sizeof *items);
    if (items == NULL)
        return false;
    ret_names->items = items;
    for (size_t i = 0; i < count; i++) {
        if (!slice_starts_with(names[i], kind))
            continue;
        struct slice copy = arena_copy(arena, slice_from(names[i], kind.size));
        if (copy.data == NULL)
            return false;
        items[ret_names->count++] = copy;
    }
    return true;
}

static bool compile_access_log(struct snapshot *snapshot,
                               const struct cluster_access_log *log)
{
    struct snapshot_settings *settings = &snapshot->settings;
    struct arena *arena = &snapshot->arena;
    const struct slice *redact = log->redact.items;
    size_t count = log->redact.count;

    settings->access_log_json = log->format == ACCESS_JSON;
    if (log->to == ACCESS_FILE)
        settings->access_log_file = arena_copy(arena, log->file);
    return compile_names(arena, log->headers.items, log->headers.count, SLICE(""),
                         &settings->log_headers) &&
           compile_names(arena, redact, count, SLICE("query."),
                         &settings->log_hidden_query) &&
           compile_names(arena, redact, count, SLICE("header."),
                         &settings->log_hidden_headers) &&
           compile_names(arena, redact, count, SLICE("cookie."),
                         &settings->log_hidden_cookies);
}

static enum result compile_frame(struct compile *compile, struct error *err)
{
    struct snapshot *snapshot = compile->snapshot;
    const struct compile_options *options = compile->options;
    const struct cluster_spec *cluster = catalog_cluster(compile->catalog);

    snapshot->revision = options->revision;
    snapshot->node_name = arena_copy(&snapshot->arena, options->node_name);
    snapshot->node_region = arena_copy(&snapshot->arena, options->node_region);
    snapshot->node_zone = arena_copy(&snapshot->arena, options->node_zone);
    if (snapshot->node_zone.data == NULL)
        return error_set(err, GW_NO_MEMORY, "compile");
    snapshot->settings = (struct snapshot_settings){
        .reason_header = true,
        .endpoint_label = true,
        .max_series = 50000,
        .buffer_memory = GW_SHARE_ALL / 4,
        .keep_alive_off = GW_SHARE_ALL / 100 * 92,
        .reject = GW_SHARE_ALL / 100 * 95,
        .loop_lag_ms = 250,
        .access_log = true,
        .access_log_json = true,
        .access_log_sample = GW_SHARE_ALL,
        .access_log_errors = GW_SHARE_ALL,
    };
    if (cluster != NULL)
        snapshot->settings = (struct snapshot_settings){
            .reason_header = cluster->reason_header,
            .endpoint_label = cluster->telemetry.metrics.endpoint_label,
            .max_series = (size_t)cluster->telemetry.metrics.max_series,
            .buffer_memory = cluster->overload.buffer_memory,
            .keep_alive_off = cluster->overload.keep_alive_off,
            .reject = cluster->overload.reject,
            .loop_lag_ms = policy_ms(cluster->overload.loop_lag_ms),
            .access_log = cluster->telemetry.access_log.enabled,
            .access_log_sample = cluster->telemetry.access_log.sample,
            .access_log_errors = cluster->telemetry.access_log.errors,
        };
    const struct cluster_otlp *otlp = cluster == NULL ? NULL : cluster->telemetry.otlp;
    if (otlp != NULL && otlp->endpoint.size > 0) {
        snapshot->settings.traces = true;
        snapshot->settings.trace_honours = otlp->parent == PARENT_HONOUR;
        snapshot->settings.trace_sample = otlp->sample;
    }
    const struct cluster_verdicts *verdicts = &catalog_settings(compile->catalog)->verdicts;
    snapshot->settings.vote_rate = verdicts->node_rate;
    snapshot->settings.verdict_rate = verdicts->rate;
    snapshot->settings.verdict_burst = policy_ms((uint64_t)verdicts->burst);
    if (!compile_quotas(compile))
        return error_set(err, GW_NO_MEMORY, "compile quotas");
    if (cluster != NULL && !compile_access_log(snapshot, &cluster->telemetry.access_log))
        return error_set(err, GW_NO_MEMORY, "compile the access log");
    return GW_OK;
}

enum result snapshot_compile(const struct catalog *catalog,
                             const struct compile_options *options,
                             struct snapshot **ret_snapshot, struct error *err)
{
    struct snapshot *snapshot = calloc(1, sizeof *snapshot);
    struct compile compile = {snapshot, catalog, options, .subject = SLICE("Cluster")};
    enum result result;

    if (snapshot == NULL)
        return error_set(err, GW_NO_MEMORY, "compile revision %llu",
                         (unsigned long long)options->revision);
    atomic_init(&snapshot->references, 1);
    arena_init(&snapshot->arena, BLOCK_BYTES, 0);
    arena_init(&compile.scratch, BLOCK_BYTES, 0);
    table_init(&compile.addresses);
    table_init(&compile.secrets);
    snapshot->board = options->board;
    snapshot->tls = options->tls;
    result = compile_frame(&compile, err);
    if (result == GW_OK)
        result = compile_services(&compile, err);
    if (result == GW_OK)
        result = compile_listeners(&compile, err);
    if (result == GW_OK)
        result = compile_consumers(&compile, err);
    snapshot->consumers = compile.consumers;
    if (result == GW_OK)
        result = compile_key_sets(&compile, err);
    if (result == GW_OK)
        result = compile_routes(&compile, err);
    if (result == GW_OK)
        result = compile_locality(&compile, err);
    if (result == GW_OK)
        result = compile_spared(&compile, err);
    if (result == GW_OK)
        result = compile_relay(&compile, err);
    arena_deinit(&compile.scratch);
    table_deinit(&compile.addresses);
    table_deinit(&compile.secrets);
    if (result != GW_OK) {
        snapshot_dispose(snapshot);
        return error_wrap(err, "compile revision %llu",
                          (unsigned long long)options->revision);
    }
    snapshot->on_unused = options->on_unused;
    snapshot->context = options->context;
    *ret_snapshot = snapshot;
    return GW_OK;
}
