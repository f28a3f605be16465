/* Compiles the `hedge` section: when a slow request is also sent to another endpoint, and
 * how often. Without the section there is no hedging. It applies to the methods of
 * `retry`. */
#include "node/policy/policy.h"

static enum result compile_hedge(struct policy_compile *compile,
                                 const struct effective *effective,
                                 struct policy_set *ret_set, struct error *err)
{
    const struct hedge_policy *policy = effective->hedge;
    struct hedge_plan *hedge;

    if (policy == NULL)
        return GW_OK;
    hedge = arena_zalloc(compile->arena, sizeof *hedge);
    if (hedge == NULL)
        return error_set(err, GW_NO_MEMORY, "compile");
    hedge->after_ms = policy_ms(policy->after_ms);
    hedge->budget = policy->budget;
    hedge->max = (uint32_t)policy->max;
    ret_set->hedge = hedge;
    return GW_OK;
}

const struct policy_type policy_hedge = {.name = "hedge", .compile = compile_hedge};
