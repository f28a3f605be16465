/* Compiles the Listeners that run on this node. Those with the same policies form a class,
 * and share the plans of each Route. */
#include "node/runtime_config/runtime_config_internal.h"

#include "http/proxy_protocol_header.h"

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
        compile_warn(compile, "tls: TLS is not available, so this Listener is not opened");
    else
        return true;
    return false;
}

/* A TLS error disables only this Listener. */
static void compile_serve(struct compile *compile, const struct resource *resource,
                          struct runtime_config_listener *listener)
{
    const struct compile_tls *tls = compile->options->tls;
    struct error err;

    if (tls == NULL)
        error_set(&err, GW_INVALID, "TLS is not available on this node");
    else if (tls->serve(tls->owner, compile->catalog, resource, &listener->tls, &err) ==
             GW_OK)
        return;
    listener->tls = NULL;
    listener->failure = arena_printf(&compile->runtime->arena, "tls: %s", err.text);
    if (listener->failure.size == 0)
        listener->failure = SLICE("tls: out of memory");
}

static unsigned proxy_versions(int proxy_protocol)
{
    switch (proxy_protocol) {
    case PROXY_V1:
        return PROXY_PROTOCOL_HEADER_V1;
    case PROXY_V2:
        return PROXY_PROTOCOL_HEADER_V2;
    case PROXY_ANY:
        return PROXY_PROTOCOL_HEADER_V1 | PROXY_PROTOCOL_HEADER_V2;
    default:
        return 0;
    }
}

static enum result compile_listener(struct compile *compile,
                                    const struct resource *resource,
                                    struct runtime_config_listener *ret_listener,
                                    struct error *err)
{
    struct arena *arena = &compile->runtime->arena;
    const struct listener_spec *spec = resource->listener;
    struct slice bind = spec->bind;

    for (size_t i = 0; i < compile->options->override_count; i++)
        if (slice_equal(compile->options->overrides[i].listener, resource->name))
            bind = compile->options->overrides[i].bind;
    if (bind.size >= sizeof ret_listener->bind)
        return error_set(err, GW_INVALID, "bind '%.*s' is too long", SLICE_ARG(bind));
    *ret_listener = (struct runtime_config_listener){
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

bool compile_is_same_class(const struct resource *a, const struct resource *b)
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

/* Whether the Listener leaves the effective policy of every route as it is. */
static bool adds_no_policy(const struct listener_spec *spec)
{
    return spec->policies.count == 0 && spec->mandatory_policies.count == 0 &&
           spec->limits.body_bytes == EFFECTIVE_BODY_BYTES;
}

/* Listeners that add no policy are in the last class, with requests that have no Listener.
 */
static void assign_classes(const struct compile *compile)
{
    struct runtime_config *runtime = compile->runtime;

    for (uint32_t i = 0; i < runtime->listener_count; i++) {
        const struct resource *resource =
            catalog_get(compile->catalog, KIND_LISTENER, runtime->listeners[i].name);
        uint32_t class = adds_no_policy(resource->listener) ? UINT32_MAX : 0;
        while (class < runtime->class_count &&
               !compile_is_same_class(runtime->class_listeners[class], resource))
            class ++;
        if (class == runtime->class_count)
            runtime->class_listeners[runtime->class_count++] = resource;
        runtime->listener_classes[i] = class;
    }
    for (uint32_t i = 0; i < runtime->listener_count; i++)
        if (runtime->listener_classes[i] == UINT32_MAX)
            runtime->listener_classes[i] = runtime->class_count;
    runtime->class_listeners[runtime->class_count++] = NULL;
}

enum result compile_listeners(struct compile *compile, struct error *err)
{
    struct runtime_config *runtime = compile->runtime;
    const struct resource *resource;
    size_t count = catalog_count(compile->catalog, KIND_LISTENER);

    runtime->listeners =
        arena_zalloc(&runtime->arena, (count + 1) * sizeof *runtime->listeners);
    runtime->listener_classes =
        arena_zalloc(&runtime->arena, (count + 1) * sizeof *runtime->listener_classes);
    runtime->class_listeners =
        arena_zalloc(&runtime->arena, (count + 1) * sizeof(struct resource *));
    if (runtime->listeners == NULL || runtime->listener_classes == NULL ||
        runtime->class_listeners == NULL)
        return error_set(err, GW_NO_MEMORY, "compile listeners");
    catalog_each(compile->catalog, KIND_LISTENER, resource)
    {
        compile->subject =
            arena_printf(&compile->scratch, "Listener/%.*s", SLICE_ARG(resource->name));
        if (!runs_here(compile, resource->listener))
            continue;
        uint32_t number = runtime->listener_count;
        enum result result =
            compile_listener(compile, resource, &runtime->listeners[number], err);
        if (result != GW_OK)
            return error_wrap(err, "%.*s", SLICE_ARG(compile->subject));
        runtime->listeners[number].number = number;
        runtime->listener_count++;
    }
    assign_classes(compile);
    arena_reset(&compile->scratch);
    return GW_OK;
}
