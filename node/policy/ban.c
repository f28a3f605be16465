/* Compiles `ban` sections: how many failed requests get a client banned. Sections stack.
 * All routes that name a Policy share its counts. */
#include "node/policy/policy.h"

#include "base/hash.h"

static void take_statuses(const struct ban_policy *policy, struct ban_plan *plan)
{
    for (unsigned status = 100; status < 600; status++)
        for (size_t i = 0; i < policy->status.count; i++)
            if (status_matches(policy->status.items[i], status))
                plan->status_bits[status / 64] |= UINT64_C(1) << status % 64;
}

static enum result compile_ban(struct policy_compile *compile,
                               const struct effective *effective,
                               struct policy_set *ret_set, struct error *err)
{
    const struct effective_stack *stack = &effective->ban;

    if (stack->count == 0)
        return GW_OK;
    struct ban_plan *plans = arena_zalloc(compile->arena, stack->count * sizeof *plans);
    if (plans == NULL)
        return error_set(err, GW_NO_MEMORY, "compile ban");
    ret_set->bans = plans;
    for (size_t i = 0; i < stack->count; i++) {
        const struct ban_policy *policy = stack->items[i].section;
        struct ban_plan *plan = &plans[ret_set->ban_count];
        if (policy_is_repeated(stack, i))
            continue;
        plan->name = policy_section_name(compile->arena, &stack->items[i]);
        if (plan->name.data == NULL)
            return error_set(err, GW_NO_MEMORY, "compile ban");
        plan->id = hash_stable(plan->name);
        plan->rules = (struct ban_rules){.after = (uint64_t)policy->after,
                                         .window_ms = policy->window_ms,
                                         .local_ms = policy->local_ms,
                                         .for_ms = policy->for_ms};
        plan->ipv6_prefix = (uint8_t)policy->ipv6_prefix;
        take_statuses(policy, plan);
        ret_set->ban_count++;
    }
    return GW_OK;
}

const struct policy_type policy_ban = {.name = "ban", .compile = compile_ban};
