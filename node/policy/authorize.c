/* Who may: authorize sections, compiled and asked.
 *
 * They stack: each has to let a call pass. Of one section the first rule that fits decides.
 * A rule fits where everything that it names does; of a list one has to, of claims all.
 * What cannot be known (an address that a trusted proxy garbled) fits a rule that denies,
 * never one that allows. Lists are short, so they are walked.
 *
 * Nobody here knows how the upstream reads a path, so it has to be allowed in every
 * reading, with the rules' paths read the same way. */
#include "node/policy/policy.h"

#define COPY(list) texts_copy(arena, rule->list.items, rule->list.count, &ret_plan->list)

static bool compile_paths(struct arena *arena, const struct authorize_rule *rule,
                          struct texts paths[URI_READINGS], bool *has_readings)
{
    if (!texts_copy(arena, rule->paths.items, rule->paths.count, &paths[0]))
        return false;
    for (uint32_t i = 0; i < paths[0].count; i++)
        *has_readings |= uri_path_has_readings(paths[0].items[i]);
    for (unsigned reading = 1; reading < URI_READINGS; reading++) {
        paths[reading] = paths[0];
        if (!*has_readings)
            continue;
        struct slice *items = arena_alloc(arena, (paths[0].count + 1) * sizeof *items);
        if (items == NULL)
            return false;
        for (uint32_t i = 0; i < paths[0].count; i++) {
            char *out = arena_alloc(arena, paths[0].items[i].size);
            if (out == NULL)
                return false;
            items[i] = uri_path_read(paths[0].items[i], reading, out);
        }
        paths[reading].items = items;
    }
    return true;
}

static bool compile_rule(struct arena *arena, const struct authorize_rule *rule,
                         struct authorize_rule_plan *ret_plan)
{
    struct cidr *sources = arena_alloc(arena, (rule->sources.count + 1) * sizeof *sources);
    struct pair *claims = arena_alloc(arena, (rule->claims.count + 1) * sizeof *claims);

    ret_plan->allows = rule->effect == EFFECT_ALLOW;
    if (sources == NULL || !COPY(methods) || !COPY(consumers) || !COPY(groups) ||
        !COPY(scopes) || !COPY(certificates) || claims == NULL)
        return false;
    for (size_t i = 0; i < rule->claims.count; i++) {
        claims[i].name = arena_copy(arena, rule->claims.items[i].name);
        claims[i].value = arena_copy(arena, rule->claims.items[i].value);
        if (claims[i].name.data == NULL || claims[i].value.data == NULL)
            return false;
    }
    ret_plan->claims = claims;
    ret_plan->claim_count = (uint32_t)rule->claims.count;
    if (rule->sources.count > 0)
        memcpy(sources, rule->sources.items, rule->sources.count * sizeof *sources);
    ret_plan->sources = sources;
    ret_plan->source_count = (uint32_t)rule->sources.count;
    return true;
}

static bool compile_section(struct arena *arena, const struct effective_section *section,
                            struct authorize_plan *ret_plan)
{
    const struct authorize_policy *policy = section->section;
    size_t count = policy->rules.count;
    struct authorize_rule_plan *rules = arena_zalloc(arena, (count + 1) * sizeof *rules);

    *ret_plan = (struct authorize_plan){.name = policy_section_name(arena, section),
                                        .allows = policy->initial == DEFAULT_ALLOW,
                                        .is_dry_run = policy->mode == MODE_DRY_RUN,
                                        .rules = rules,
                                        .rule_count = (uint32_t)count};
    if (rules == NULL || ret_plan->name.data == NULL)
        return false;
    for (size_t i = 0; i < count; i++)
        if (!compile_rule(arena, &policy->rules.items[i], &rules[i]) ||
            !compile_paths(arena, &policy->rules.items[i], rules[i].paths,
                           &ret_plan->has_readings))
            return false;
    return true;
}

static enum result compile_authorize(struct policy_compile *compile,
                                     const struct effective *effective,
                                     struct policy_set *ret_set, struct error *err)
{
    const struct effective_stack *stack = &effective->authorize;

    if (stack->count == 0)
        return GW_OK;
    struct authorize_plan *plans =
        arena_zalloc(compile->arena, stack->count * sizeof *plans);
    if (plans == NULL)
        return error_set(err, GW_NO_MEMORY, "compile authorize");
    ret_set->authorize = plans;
    for (size_t i = 0; i < stack->count; i++) {
        if (policy_is_repeated(stack, i))
            continue;
        if (!compile_section(compile->arena, &stack->items[i],
                             &plans[ret_set->authorize_count++]))
            return error_set(err, GW_NO_MEMORY, "compile authorize");
    }
    return GW_OK;
}

const struct policy_type policy_authorize = {.name = "authorize",
                                             .compile = compile_authorize};

/* ---- asked ---- */

static bool has(const struct texts *texts, struct slice text)
{
    for (uint32_t i = 0; i < texts->count; i++)
        if (slice_equal(texts->items[i], text))
            return true;
    return false;
}

/* "/a" is "/a" and what is below it, never "/ab"; "/a/" only what is below. */
static bool is_below(const struct texts *prefixes, struct slice path)
{
    for (uint32_t i = 0; i < prefixes->count; i++) {
        struct slice prefix = prefixes->items[i];
        if (slice_starts_with(path, prefix) &&
            (path.size == prefix.size || prefix.data[prefix.size - 1] == '/' ||
             path.data[prefix.size] == '/'))
            return true;
    }
    return false;
}

static bool has_group(const struct texts *groups, const struct consumer *consumer)
{
    for (uint32_t i = 0; consumer != NULL && i < consumer->group_count; i++)
        if (has(groups, consumer->groups[i]))
            return true;
    return false;
}

static bool has_word(struct slice words, struct slice wanted)
{
    struct slice word;

    while (slice_next(&words, ' ', &word))
        if (slice_equal(word, wanted))
            return true;
    return false;
}

bool principal_has_scope(const struct principal *principal, struct slice scope,
                         struct arena *arena)
{
    static const struct slice names[] = {{"scope", 5}, {"scp", 3}};

    for (size_t i = 0; principal->jwt != NULL && i < 2; i++) {
        const struct scan_value *value = jwt_claim(principal->jwt, names[i]);
        if (value != NULL && has_word(jwt_text(value, ' ', arena), scope))
            return true;
    }
    return false;
}

static bool has_scope(const struct authorize_rule_plan *rule,
                      const struct authorize_call *call)
{
    for (uint32_t i = 0; i < rule->scopes.count; i++)
        if (principal_has_scope(call->principal, rule->scopes.items[i], call->arena))
            return true;
    return false;
}

static bool has_claims(const struct authorize_rule_plan *rule,
                       const struct authorize_call *call)
{
    const struct jwt *jwt = call->principal->jwt;

    for (uint32_t i = 0; i < rule->claim_count; i++) {
        const struct scan_value *value =
            jwt == NULL ? NULL : jwt_claim(jwt, rule->claims[i].name);
        if (value == NULL || !jwt_says(value, rule->claims[i].value, call->arena))
            return false;
    }
    return true;
}

static bool is_from(const struct authorize_rule_plan *rule, const struct cidr *address)
{
    if (address->bits == 0)
        return !rule->allows;
    for (uint32_t i = 0; i < rule->source_count; i++)
        if (cidr_contains(&rule->sources[i], address->address, address->is_v6))
            return true;
    return false;
}

/* In all but its paths. */
static bool fits(const struct authorize_rule_plan *rule, const struct authorize_call *call,
                 const struct cidr *address)
{
    const struct consumer *known = call->principal->known;

    return (rule->methods.count == 0 || has(&rule->methods, call->method)) &&
           (rule->consumers.count == 0 ||
            (known != NULL && has(&rule->consumers, known->name))) &&
           (rule->certificates.count == 0 ||
            (call->subject.size > 0 && has(&rule->certificates, call->subject))) &&
           (rule->groups.count == 0 || has_group(&rule->groups, known)) &&
           (rule->scopes.count == 0 || has_scope(rule, call)) && has_claims(rule, call) &&
           (rule->source_count == 0 || is_from(rule, address));
}

static bool allows_reading(const struct authorize_plan *plan,
                           const struct authorize_call *call, const struct cidr *address,
                           unsigned reading, struct slice path)
{
    for (uint32_t i = 0; i < plan->rule_count; i++) {
        const struct texts *paths = &plan->rules[i].paths[reading];
        if ((paths->count == 0 || is_below(paths, path)) &&
            fits(&plan->rules[i], call, address))
            return plan->rules[i].allows;
    }
    return plan->allows;
}

bool authorize_allows(const struct authorize_plan *plan, const struct authorize_call *call)
{
    struct cidr address;

    if (!cidr_parse(call->client_ip, &address))
        address.bits = 0;
    if (!plan->has_readings && !uri_path_has_readings(call->path))
        return allows_reading(plan, call, &address, 0, call->path);
    char *out = arena_alloc(call->arena, call->path.size);
    for (unsigned i = 0; i < URI_READINGS; i++)
        if (out == NULL ||
            !allows_reading(plan, call, &address, i, uri_path_read(call->path, i, out)))
            return false;
    return true;
}
