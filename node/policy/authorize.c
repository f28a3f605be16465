/* Compiles and evaluates `authorize` sections. Sections stack, and each must allow the
 * request. Within a section the first matching rule decides. A rule matches if all of its
 * fields do. A list needs one matching item, but all claims must match.
 *
 * An unknown address, such as one that a trusted proxy garbled, matches deny rules and
 * never allow rules. Lists are short, so they are searched linearly.
 *
 * The upstream's reading of a path is unknown, so a path has to be allowed in every
 * reading. The paths of the rules are read in the same way. */
#include "node/policy/policy.h"

#include "http/path_reading.h"
#include "http/uri_path.h"
#include "model/formats/match_form.h"

#define COPY(list) texts_copy(arena, rule->list.items, rule->list.count, &ret_plan->list)

static bool compile_paths(struct arena *arena, const struct authorize_rule *rule,
                          struct texts *ret_paths, struct authorize_plan *plan)
{
    struct slice *items = arena_alloc(arena, (rule->paths.count + 1) * sizeof *items);

    if (items == NULL)
        return false;
    for (size_t i = 0; i < rule->paths.count; i++) {
        const struct slice path = arena_copy(arena, rule->paths.items[i]);
        items[i] = path.data == NULL ? path : match_form_path(arena, path);
        if (items[i].data == NULL)
            return false;
        plan->has_paths = true;
        plan->path_steps |= path_reading_steps(items[i]);
        if (items[i].size > plan->longest_path)
            plan->longest_path = items[i].size;
    }
    *ret_paths = (struct texts){.items = items, .count = (uint32_t)rule->paths.count};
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

static enum result compile_section(struct policy_compile *compile,
                                   const struct effective_section *section,
                                   const void **ret_value, struct error *err)
{
    const struct authorize_policy *policy = section->section;
    struct arena *arena = compile->arena;
    size_t count = policy->rules.count;
    struct authorize_plan *plan = arena_alloc(arena, sizeof *plan);
    struct authorize_rule_plan *rules = arena_zalloc(arena, count * sizeof *rules);
    const struct slice name = policy_section_name(arena, section);

    if (plan == NULL || rules == NULL || name.data == NULL)
        return error_set(err, GW_NO_MEMORY, "compile authorize");
    *plan = (struct authorize_plan){.name = name,
                                    .allows = policy->initial == DEFAULT_ALLOW,
                                    .is_dry_run = policy->mode == MODE_DRY_RUN,
                                    .rules = rules,
                                    .rule_count = (uint32_t)count};
    for (size_t i = 0; i < count; i++)
        if (!compile_rule(arena, &policy->rules.items[i], &rules[i]) ||
            !compile_paths(arena, &policy->rules.items[i], &rules[i].paths, plan))
            return error_set(err, GW_NO_MEMORY, "compile authorize");
    *ret_value = plan;
    return GW_OK;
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
        const void *plan;
        if (policy_share(compile, &stack->items[i], compile_section, &plan, err) != GW_OK)
            return err->code;
        plans[ret_set->authorize_count++] = *(const struct authorize_plan *)plan;
    }
    return GW_OK;
}

const struct policy_type policy_authorize = {.name = "authorize",
                                             .compile = compile_authorize};

/* ---- evaluation ---- */

static bool has(const struct texts *texts, struct slice text)
{
    for (uint32_t i = 0; i < texts->count; i++)
        if (slice_equal(texts->items[i], text))
            return true;
    return false;
}

/* One reading of a request's path, and what it takes to read the rules' paths alike. */
struct reading {
    unsigned steps;
    struct slice path;
    char *rule_buffer; /* NULL: no step changes a path of the rules */
};

/* "/a" covers "/a" and what is below it, but not "/ab". "/a/" covers only what is below. */
static bool is_below(const struct texts *prefixes, const struct reading *reading)
{
    const struct slice path = reading->path;

    for (uint32_t i = 0; i < prefixes->count; i++) {
        struct slice prefix = prefixes->items[i];
        if (reading->rule_buffer != NULL)
            prefix = path_reading_apply(prefix, reading->steps, reading->rule_buffer);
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
        const struct json_scan_value *value = jwt_claim(principal->jwt, names[i]);
        if (value != NULL && has_word(jwt_text(value, ' ', arena), scope))
            return true;
    }
    return false;
}

static bool has_scope(const struct authorize_rule_plan *rule,
                      const struct authorize_request *request)
{
    for (uint32_t i = 0; i < rule->scopes.count; i++)
        if (principal_has_scope(request->principal, rule->scopes.items[i], request->arena))
            return true;
    return false;
}

static bool has_claims(const struct authorize_rule_plan *rule,
                       const struct authorize_request *request)
{
    const struct jwt *jwt = request->principal->jwt;

    for (uint32_t i = 0; i < rule->claim_count; i++) {
        const struct json_scan_value *value =
            jwt == NULL ? NULL : jwt_claim(jwt, rule->claims[i].name);
        if (value == NULL ||
            !jwt_claim_matches(value, rule->claims[i].value, request->arena))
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

static bool has_method(const struct authorize_rule_plan *rule, struct slice method)
{
    for (uint32_t i = 0; i < rule->methods.count; i++)
        if (slice_equal_nocase(rule->methods.items[i], method))
            return true;
    return rule->methods.count == 0;
}

/* Whether the rule matches, apart from its paths and methods. */
static bool rule_matches(const struct authorize_rule_plan *rule,
                         const struct authorize_request *request,
                         const struct cidr *address)
{
    const struct consumer *known = request->principal->known;

    return (rule->consumers.count == 0 ||
            (known != NULL && has(&rule->consumers, known->name))) &&
           (rule->certificates.count == 0 ||
            (request->subject.size > 0 && has(&rule->certificates, request->subject))) &&
           (rule->groups.count == 0 || has_group(&rule->groups, known)) &&
           (rule->scopes.count == 0 || has_scope(rule, request)) &&
           has_claims(rule, request) && (rule->source_count == 0 || is_from(rule, address));
}

/* Upstreams serve HEAD with the handler for GET. So a rule that denies GET also denies
 * HEAD, unless an earlier rule allows that GET. A rule that allows GET does not allow HEAD.
 */
static bool allows_reading(const struct authorize_plan *plan,
                           const struct authorize_request *request,
                           const struct cidr *address, const struct reading *reading)
{
    bool follows_get = slice_equal_nocase(request->method, SLICE("HEAD"));

    for (uint32_t i = 0; i < plan->rule_count; i++) {
        const struct authorize_rule_plan *rule = &plan->rules[i];
        const bool is_listed = has_method(rule, request->method);
        if (!(is_listed || (follows_get && has_method(rule, SLICE("GET")))) ||
            (rule->paths.count > 0 && !is_below(&rule->paths, reading)) ||
            !rule_matches(rule, request, address))
            continue;
        if (is_listed || !rule->allows)
            return rule->allows;
        follows_get = false;
    }
    return plan->allows;
}

/* `buffer` holds path.size + plan->longest_path bytes. */
static struct reading read_path(const struct authorize_plan *plan, struct slice path,
                                unsigned steps, char *buffer)
{
    return (struct reading){
        .steps = steps,
        .path = path_reading_apply(path, steps, buffer),
        .rule_buffer = (steps & plan->path_steps) != 0 ? buffer + path.size : NULL};
}

/* Whether the start of the path decides which rules cover it, however the rest is read. */
static bool start_decides_rules(const struct authorize_plan *plan, struct slice path)
{
    const struct slice start = path_reading_fixed_start(path);

    for (uint32_t i = 0; i < plan->rule_count; i++)
        for (uint32_t k = 0; k < plan->rules[i].paths.count; k++)
            if (path_reading_may_change_match(start, plan->rules[i].paths.items[k], true))
                return false;
    return true;
}

enum { SOME_ALLOWED = 1, SOME_DENIED = 2 };

/* Returns the decisions that the readings of the path get. */
static unsigned decide(const struct authorize_plan *plan,
                       const struct authorize_request *request)
{
    const unsigned own = plan->has_paths && !uri_path_is_plain(request->path)
                             ? path_reading_steps(request->path)
                             : 0;
    const unsigned all = own | plan->path_steps;
    struct reading reading = {.path = request->path};
    struct cidr address;

    if (!cidr_parse(request->client_ip, &address))
        address.bits = 0;
    unsigned decisions =
        allows_reading(plan, request, &address, &reading) ? SOME_ALLOWED : SOME_DENIED;
    if (all == 0)
        return decisions;
    /* Only the request's own steps count towards the limit: the operator chose the rest. */
    if (!path_reading_is_affordable(own, request->path.size))
        return start_decides_rules(plan, request->path) ? decisions
                                                        : decisions | SOME_DENIED;
    char *buffer = arena_alloc(request->arena, request->path.size + plan->longest_path);
    if (buffer == NULL)
        return decisions | SOME_DENIED;
    for (unsigned steps = 0; (steps = path_reading_next(steps, all)) != 0;) {
        reading = read_path(plan, request->path, steps, buffer);
        decisions |=
            allows_reading(plan, request, &address, &reading) ? SOME_ALLOWED : SOME_DENIED;
    }
    return decisions;
}

bool authorize_allows(const struct authorize_plan *plan,
                      const struct authorize_request *request)
{
    return decide(plan, request) == SOME_ALLOWED;
}

bool authorize_is_ambiguous(const struct authorize_plan *plan,
                            const struct authorize_request *request)
{
    return path_reading_steps(request->path) != 0 &&
           decide(plan, request) == (SOME_ALLOWED | SOME_DENIED);
}

bool authorize_paths_agree(const struct authorize_plan *plan, struct slice a,
                           struct slice b, struct arena *arena)
{
    if (!plan->has_paths)
        return true;
    const unsigned own = path_reading_steps(a) | path_reading_steps(b);
    char *a_buffer = arena_alloc(arena, a.size + plan->longest_path);
    char *b_buffer = arena_alloc(arena, b.size + plan->longest_path);
    unsigned steps = 0;

    if (!path_reading_is_affordable(own, b.size))
        return slice_starts_with(a, path_reading_fixed_start(b)) &&
               start_decides_rules(plan, a) && start_decides_rules(plan, b);
    if (a_buffer == NULL || b_buffer == NULL)
        return false;
    do {
        const struct reading of_a = read_path(plan, a, steps, a_buffer);
        const struct reading of_b = read_path(plan, b, steps, b_buffer);
        for (uint32_t i = 0; i < plan->rule_count; i++)
            if (is_below(&plan->rules[i].paths, &of_a) !=
                is_below(&plan->rules[i].paths, &of_b))
                return false;
    } while ((steps = path_reading_next(steps, own | plan->path_steps)) != 0);
    return true;
}
