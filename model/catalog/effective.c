/* Combines policies in one pass over the sources, each applied on top of the earlier
 * ones. */
#include "model/catalog/effective.h"

#include "model/formats/name_list.h"
#include "model/kinds/auth_strength.h"

static bool push(struct arena *arena, struct effective_stack *stack, const void *section,
                 struct effective_origin origin)
{
    struct effective_section *item = arena_grow(
        arena, (void **)&stack->items, &stack->count, &stack->capacity, sizeof *item);
    if (item == NULL)
        return false;
    *item = (struct effective_section){section, origin};
    return true;
}

static bool lay(struct arena *arena, struct effective *effective,
                const struct policy_spec *policy, struct effective_origin origin)
{
    if (policy->timeout_ms != GW_ABSENT) {
        effective->timeout_ms = policy->timeout_ms;
        effective->timeout_origin = origin;
    }
    if (policy->idle_ms != GW_ABSENT) {
        effective->idle_ms = effective->tunnel_idle_ms = policy->idle_ms;
        effective->idle_origin = origin;
    }
    if (policy->response_header_timeout_ms != GW_ABSENT) {
        effective->response_header_timeout_ms = policy->response_header_timeout_ms;
        effective->response_header_timeout_origin = origin;
    }
    if (policy->tcp_keep_alive_ms != GW_ABSENT) {
        effective->tcp_keep_alive_ms = policy->tcp_keep_alive_ms;
        effective->tcp_keep_alive_origin = origin;
    }
    if (policy->importance >= 0) {
        effective->importance = policy->importance;
        effective->importance_origin = origin;
    }
    if (policy->body_bytes != GW_ABSENT) {
        effective->body_bytes = policy->body_bytes;
        effective->body_bytes_origin = origin;
    }
#define X(member, type)                      \
    if (policy->member != NULL) {            \
        effective->member = policy->member;  \
        effective->member##_origin = origin; \
    }
    EFFECTIVE_SECTIONS(X)
#undef X
#define X(member, type)                                           \
    if (policy->member != NULL &&                                 \
        !push(arena, &effective->member, policy->member, origin)) \
        return false;
    EFFECTIVE_STACKS(X)
#undef X
    return true;
}

static bool is_mandatory(const struct resource *listener, struct slice name)
{
    return listener != NULL && NAME_LIST_HAS(listener->listener->mandatory_policies, name);
}

/* Skips the mandatory Policies of `listener`, so that they apply only once. */
static bool lay_list(struct arena *arena, struct effective *effective,
                     const struct catalog *catalog, const struct slice *names, size_t count,
                     const struct resource *through, const struct resource *listener)
{
    for (size_t i = 0; i < count; i++) {
        const struct resource *policy = catalog_get(catalog, KIND_POLICY, names[i]);
        if (policy != NULL && !is_mandatory(listener, names[i]) &&
            !lay(arena, effective, policy->policy,
                 (struct effective_origin){.resource = policy, .through = through}))
            return false;
    }
    return true;
}

static bool lay_mandatory(struct arena *arena, struct effective *effective,
                          const struct catalog *catalog, const struct resource *listener)
{
    static const struct authorize_policy deny_all = {.initial = DEFAULT_DENY};
    const struct listener_spec *spec = listener->listener;
    const struct auth_policy *own = effective->auth;
    const struct effective_origin own_origin = effective->auth_origin;

    for (size_t i = 0; i < spec->mandatory_policies.count; i++) {
        const struct resource *policy =
            catalog_get(catalog, KIND_POLICY, spec->mandatory_policies.items[i]);
        if (policy != NULL && !lay(arena, effective, policy->policy,
                                   (struct effective_origin){policy, listener, true}))
            return false;
    }
    if (!effective->auth_origin.is_mandatory || !effective_is_from_route(own_origin))
        return true;
    if (auth_strength_weakening(effective->auth, own) == NULL) {
        effective->auth = own;
        effective->auth_origin = own_origin;
        return true;
    }
    /* Only one `auth` can run. Rather than skip a check, deny every request. */
    return !auth_strength_conflicts(effective->auth, own) ||
           push(arena, &effective->authorize, &deny_all,
                (struct effective_origin){.resource = listener, .is_mandatory = true});
}

/* A `timeout` or `retry.perTry` says how long a response may take, so it replaces the
 * default wait for response headers. */
static void settle_header_timeout(struct effective *effective)
{
    if (effective->response_header_timeout_origin.resource != NULL)
        return;
    if (effective->timeout_origin.resource != NULL)
        effective->response_header_timeout_origin = effective->timeout_origin;
    else if (effective->retry != NULL && effective->retry->per_try_ms != GW_ABSENT)
        effective->response_header_timeout_origin = effective->retry_origin;
    else
        return;
    effective->response_header_timeout_ms = 0;
}

bool effective_policy(struct arena *arena, const struct catalog *catalog,
                      const struct resource *listener, const struct resource *route,
                      struct effective *ret_effective)
{
    struct effective effective = {
        .response_header_timeout_ms = EFFECTIVE_RESPONSE_HEADER_TIMEOUT_MS,
        .idle_ms = 60000,
        .tunnel_idle_ms = 3600000,
        .tcp_keep_alive_ms = 60000,
        .importance = IMPORTANCE_NORMAL,
        .body_bytes = EFFECTIVE_BODY_BYTES,
    };
    const struct resource *cluster = catalog_any(catalog, KIND_CLUSTER);
    if (cluster != NULL) {
        const struct cluster_defaults *defaults = &cluster->cluster->defaults;
        if (defaults->timeout_ms != GW_ABSENT) {
            effective.timeout_ms = defaults->timeout_ms;
            effective.timeout_origin.resource = cluster;
        }
        if (!lay_list(arena, &effective, catalog, defaults->policies.items,
                      defaults->policies.count, cluster, listener))
            return false;
    }
    if (listener != NULL) {
        const struct listener_spec *spec = listener->listener;
        if (effective.body_bytes_origin.resource == NULL) {
            effective.body_bytes = spec->limits.body_bytes;
            effective.body_bytes_origin.resource = listener;
        }
        if (!lay_list(arena, &effective, catalog, spec->policies.items,
                      spec->policies.count, listener, listener))
            return false;
    }
    if (route != NULL) {
        const struct route_spec *spec = route->route;
        if (!lay_list(arena, &effective, catalog, spec->policies.items,
                      spec->policies.count, route, listener) ||
            !lay(arena, &effective, spec->own_policy,
                 (struct effective_origin){.resource = route}))
            return false;
    }
    if (listener != NULL && !lay_mandatory(arena, &effective, catalog, listener))
        return false;
    settle_header_timeout(&effective);
    *ret_effective = effective;
    return true;
}

static void emit_origin(struct json_writer *writer, const char *key,
                        struct effective_origin origin)
{
    char text[200] = "default";
    struct buffer buffer;
    buffer_init(&buffer, sizeof text - 1);
    if (origin.resource != NULL)
        buffer_printf(&buffer, "%s/%.*s", kind_name(origin.resource->kind),
                      SLICE_ARG(origin.resource->name));
    if (origin.through != NULL)
        buffer_printf(&buffer, " of %s/%.*s", kind_name(origin.through->kind),
                      SLICE_ARG(origin.through->name));
    json_write_key(writer, key);
    if (buffer.size > 0)
        json_write_string(writer, buffer_slice(&buffer));
    else
        json_write_cstring(writer, text);
    buffer_deinit(&buffer);
}

/* Writes the field `name` of policy_schema, using a temporary struct for its value. */
static void emit_row(struct json_writer *writer, const char *name,
                     const struct policy_spec *holder)
{
    const void *object = holder;
    const struct field *field =
        schema_field(&policy_schema, slice_from_string(name), &object);
    json_write_key(writer, "value");
    schema_emit_field(writer, field, object, true);
}

static void emit_section(struct json_writer *writer, const char *name,
                         const struct policy_spec *holder, struct effective_origin origin)
{
    json_write_object(writer);
    emit_row(writer, name, holder);
    emit_origin(writer, "origin", origin);
    if (origin.is_mandatory) {
        json_write_key(writer, "mandatory");
        json_write_bool(writer, true);
    }
    json_write_object_end(writer);
}

void effective_emit(struct json_writer *writer, const struct effective *effective)
{
    struct policy_spec holder = {
        .timeout_ms = effective->timeout_ms,
        .idle_ms = effective->idle_ms,
        .response_header_timeout_ms = effective->response_header_timeout_ms,
        .tcp_keep_alive_ms = effective->tcp_keep_alive_ms,
        .importance = effective->importance,
        .body_bytes = effective->body_bytes,
    };
    json_write_object(writer);
    json_write_key(writer, "timeout");
    emit_section(writer, "timeout", &holder, effective->timeout_origin);
    json_write_key(writer, "idle");
    emit_section(writer, "idle", &holder, effective->idle_origin);
    holder.idle_ms = effective->tunnel_idle_ms;
    json_write_key(writer, "tunnelIdle");
    emit_section(writer, "idle", &holder, effective->idle_origin);
    json_write_key(writer, "responseHeaderTimeout");
    emit_section(writer, "responseHeaderTimeout", &holder,
                 effective->response_header_timeout_origin);
    json_write_key(writer, "tcpKeepAlive");
    emit_section(writer, "tcpKeepAlive", &holder, effective->tcp_keep_alive_origin);
    json_write_key(writer, "importance");
    emit_section(writer, "importance", &holder, effective->importance_origin);
    json_write_key(writer, "bodyBytes");
    emit_section(writer, "bodyBytes", &holder, effective->body_bytes_origin);
#define X(member, type)                                                  \
    if (effective->member != NULL) {                                     \
        const char *name = POLICY_SPEC_NAME(member);                     \
        holder.member = effective->member;                               \
        json_write_key(writer, name);                                    \
        emit_section(writer, name, &holder, effective->member##_origin); \
    }
    EFFECTIVE_SECTIONS(X)
#undef X
#define X(member, type)                                                             \
    if (effective->member.count > 0) {                                              \
        const char *name = POLICY_SPEC_NAME(member);                                \
        json_write_key(writer, name);                                               \
        json_write_array(writer);                                                   \
        for (size_t i = 0; i < effective->member.count; i++) {                      \
            holder.member = effective->member.items[i].section;                     \
            emit_section(writer, name, &holder, effective->member.items[i].origin); \
        }                                                                           \
        json_write_array_end(writer);                                               \
    }
    EFFECTIVE_STACKS(X)
#undef X
    json_write_object_end(writer);
}
