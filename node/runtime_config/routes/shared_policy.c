/* Compiles each distinct effective policy once, and each section once for all effective
 * policies that have it.
 *
 * Resources are immutable, so addresses identify sections. An object holds a reference of
 * each resource in its key, which keeps the address from being reused. Nothing here depends
 * on the Route's name: a limit per route gets the name from the request's plan. */
#include "node/runtime_config/runtime_config_internal.h"

#include "base/buffer.h"

static void warn_policy(void *context, const char *text)
{
    compile_warn(context, "%s", text);
}

static bool attach_note(void *context, enum policy_note note, struct slice name)
{
    const struct compile *compile = context;
    struct attachment *attachment = compiled_attach(compile->object, ATTACHED_NOTE);

    if (attachment == NULL)
        return false;
    attachment->note = (uint8_t)note;
    /* For these, it only matters whether there is any. */
    attachment->text =
        note == NOTE_SHARED_RATE || note == NOTE_ALLOW_LIST ? SLICE("") : name;
    return true;
}

static enum result share_section(void *context, const struct effective_section *section,
                                 policy_section_fn compile_section, const void **ret_value,
                                 struct error *err);

static struct policy_compile policy_compile_of(struct compile *compile)
{
    return (struct policy_compile){.arena = compile_arena(compile),
                                   .warn = warn_policy,
                                   .note = attach_note,
                                   .open = shared_files_open,
                                   .secret_header = compile_secret_header,
                                   .share = share_section,
                                   .context = compile};
}

/* ---- sections ---- */

struct section_source {
    const struct effective_section *section;
    policy_section_fn compile;
};

/* A section's warnings name its own resource, not the first Route that uses it. */
static enum result build_section(struct compile *compile, const void *argument,
                                 const void **ret_value, struct error *err)
{
    const struct section_source *source = argument;
    const struct slice subject = compile->subject;
    struct policy_compile policy = policy_compile_of(compile);

    compile->subject = policy_section_name(&compile->scratch, source->section);
    const enum result result = source->compile(&policy, source->section, ret_value, err);
    compile->subject = subject;
    return result;
}

static enum result share_section(void *context, const struct effective_section *section,
                                 policy_section_fn compile_section, const void **ret_value,
                                 struct error *err)
{
    struct compile *compile = context;
    const void *const addresses[] = {section->section, section->origin.resource};
    const struct section_source source = {section, compile_section};
    char key[1 + sizeof addresses] = {COMPILED_SECTION};
    struct compiled *object;

    memcpy(key + 1, addresses, sizeof addresses);
    if (shared_objects_get(compile, slice_of(key, sizeof key), section->origin.resource,
                           build_section, &source, &object, err) != GW_OK)
        return err->code;
    *ret_value = compiled_value(object);
    return compiled_hold_object(compile->object, object)
               ? GW_OK
               : error_set(err, GW_NO_MEMORY, "compile a policy");
}

/* ---- effective policies ---- */

/* `kind` tells the members of struct effective apart. False stops the iteration. */
typedef bool (*section_fn)(void *context, uint8_t kind,
                           const struct effective_section *section);

static bool each_section(const struct effective *effective, section_fn visit, void *context)
{
    bool is_complete = true;
    uint8_t kind = 0;

#define X(member, type)              \
    kind++;                          \
    is_complete &=                   \
        effective->member == NULL || \
        visit(context, kind,         \
              &(struct effective_section){effective->member, effective->member##_origin});
    EFFECTIVE_SECTIONS(X)
#undef X
#define X(member, type)                                  \
    kind++;                                              \
    for (size_t i = 0; i < effective->member.count; i++) \
        is_complete &= visit(context, kind, &effective->member.items[i]);
    EFFECTIVE_STACKS(X)
#undef X
    return is_complete;
}

static bool append_section(void *key, uint8_t kind, const struct effective_section *section)
{
    const void *const addresses[] = {section->section, section->origin.resource};
    const uint8_t flags[] = {kind, section->origin.is_mandatory,
                             effective_is_from_route(section->origin)};

    buffer_append(key, addresses, sizeof addresses);
    buffer_append(key, flags, sizeof flags);
    return true;
}

/* The key has everything of `effective` that the compilers in node/policy read. */
static void append_key(struct buffer *key, const struct effective *effective)
{
    const uint8_t flags[] = {COMPILED_POLICY, (uint8_t)effective->importance,
                             effective->idle_origin.resource == NULL,
                             effective->response_header_timeout_origin.resource == NULL};
    const uint64_t limits[] = {
        effective->timeout_ms,        effective->response_header_timeout_ms,
        effective->idle_ms,           effective->tunnel_idle_ms,
        effective->tcp_keep_alive_ms, effective->body_bytes};

    buffer_append(key, flags, sizeof flags);
    buffer_append(key, limits, sizeof limits);
    each_section(effective, append_section, key);
}

static bool hold_resource(void *object, uint8_t kind,
                          const struct effective_section *section)
{
    (void)kind;
    return compiled_hold_resource(object, section->origin.resource);
}

static struct plan_policy plan_policy_of(const struct policy_set *set)
{
    return (struct plan_policy){
        .timeout_ms = set->timeout_ms,
        .idle_ms = set->idle_ms,
        .progress = set->progress,
        .body_bytes = set->body_bytes,
        .retry = set->retry,
        .request_headers = set->request_headers,
        .request_header_count = set->request_header_count,
        .secret_headers = set->secret_headers,
        .response_headers = set->response_headers,
        .response_header_count = set->response_header_count,
        .hedge = set->hedge,
        .cors = set->cors,
        .compress = set->compress,
        .rate_limits = set->rate_limits,
        .rate_limit_count = set->rate_limit_count,
        .in_flight = set->in_flight,
        .in_flight_count = set->in_flight_count,
        .log_sample = set->log_sample,
        .trace_sample = set->trace_sample,
        .tier = set->tier,
        .addresses = set->addresses,
        .addresses_count = set->addresses_count,
        .ban_exemptions = set->addresses,
        .ban_exemption_count = set->addresses_count,
        .bans = set->bans,
        .ban_count = set->ban_count,
        .anomaly = set->anomaly,
    };
}

/* A Route's own `addresses.allow` must not lift the bans of a mandatory Policy. False: out
 * of memory. */
static bool limit_ban_exemptions(struct arena *arena, const struct effective *effective,
                                 struct plan_policy *policy)
{
    const struct effective_stack *bans = &effective->ban, *stack = &effective->addresses;
    const bool has_mandatory_bans =
        effective->anomaly_origin.is_mandatory ||
        (bans->count > 0 && bans->items[bans->count - 1].origin.is_mandatory);

    if (!has_mandatory_bans || stack->count == 0)
        return true;
    const struct addresses_plan **kept =
        arena_alloc(arena, stack->count * sizeof(struct addresses_plan *));
    if (kept == NULL)
        return false;
    policy->ban_exemptions = kept;
    policy->ban_exemption_count = 0;
    for (size_t i = 0, at = 0; i < stack->count; i++) {
        if (policy_is_repeated(stack, i))
            continue;
        if (!effective_is_from_route(stack->items[i].origin))
            kept[policy->ban_exemption_count++] = policy->addresses[at];
        at++;
    }
    return true;
}

static bool add_auth(struct arena *arena, const struct policy_set *set,
                     struct plan_policy *policy)
{
    if (set->auth == NULL && set->authorize_count == 0)
        return true;
    struct plan_auth *auth = arena_alloc(arena, sizeof *auth);
    if (auth != NULL)
        *auth = (struct plan_auth){set->auth, set->authorize, set->authorize_count};
    policy->auth = auth;
    return auth != NULL;
}

static enum result build_policy(struct compile *compile, const void *source,
                                const void **ret_value, struct error *err)
{
    const struct effective *effective = source;
    struct policy_compile context = policy_compile_of(compile);
    struct plan_policy *policy = arena_alloc(context.arena, sizeof *policy);
    struct policy_set set;

    if (policy == NULL || !each_section(effective, hold_resource, compile->object))
        return error_set(err, GW_NO_MEMORY, "compile a policy");
    if (policies_compile(&context, effective, &set, err) != GW_OK)
        return err->code;
    *policy = plan_policy_of(&set);
    *ret_value = policy;
    if (!add_auth(context.arena, &set, policy) ||
        !limit_ban_exemptions(context.arena, effective, policy))
        return error_set(err, GW_NO_MEMORY, "compile a policy");
    return GW_OK;
}

static enum result get_policy(struct compile *compile, const struct effective *effective,
                              struct compiled **ret_policy, struct error *err)
{
    struct buffer key;

    buffer_init(&key, 0);
    append_key(&key, effective);
    const enum result result =
        key.failed ? error_set(err, GW_NO_MEMORY, "compile a policy")
                   : shared_objects_get(compile, buffer_slice(&key), NULL, build_policy,
                                        effective, ret_policy, err);
    buffer_deinit(&key);
    return result;
}

enum result shared_policy_attach(struct compile *compile, const struct resource *listener,
                                 const struct resource *route,
                                 struct effective *ret_effective, struct plan *plan,
                                 struct error *err)
{
    struct compiled *policy;

    if (!effective_policy(&compile->scratch, compile->catalog, listener, route,
                          ret_effective))
        return error_set(err, GW_NO_MEMORY, "effective policy");
    if (get_policy(compile, ret_effective, &policy, err) != GW_OK)
        return err->code;
    plan->policy = compiled_value(policy);
    return compiled_hold_object(compile->object, policy)
               ? GW_OK
               : error_set(err, GW_NO_MEMORY, "effective policy");
}
