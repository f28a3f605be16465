/* Compiles `inFlight` sections: limits on a client's concurrent requests. Sections stack.
 * As with rate limits, all routes that name a Policy share its counts. */
#include "node/policy/policy.h"

#include "base/hash.h"

#define IPV6_PREFIX 64u /* this prefix counts as one client */

static enum result compile_in_flight(struct policy_compile *compile,
                                     const struct effective *effective,
                                     struct policy_set *ret_set, struct error *err)
{
    const struct effective_stack *stack = &effective->in_flight;
    struct arena *arena = compile->arena;

    if (stack->count == 0)
        return GW_OK;
    struct in_flight_plan *plans = arena_zalloc(arena, stack->count * sizeof *plans);
    if (plans == NULL)
        return error_set(err, GW_NO_MEMORY, "compile inFlight");
    ret_set->in_flight = plans;
    for (size_t i = 0; i < stack->count; i++) {
        const struct in_flight_policy *policy = stack->items[i].section;
        struct in_flight_plan *plan = &plans[ret_set->in_flight_count];
        if (policy_is_repeated(stack, i))
            continue;
        plan->most = (uint32_t)policy->max;
        plan->who.name = policy_section_name(arena, &stack->items[i]);
        plan->who.header = arena_copy(arena, policy->header);
        if (plan->who.name.data == NULL || plan->who.header.data == NULL)
            return error_set(err, GW_NO_MEMORY, "compile inFlight");
        plan->who.id = hash_stable(plan->who.name);
        plan->who.key = (uint8_t)policy->key;
        plan->who.ipv6_prefix = IPV6_PREFIX;
        ret_set->in_flight_count++;
    }
    return GW_OK;
}

const struct policy_type policy_in_flight = {.name = "inFlight",
                                             .compile = compile_in_flight};
