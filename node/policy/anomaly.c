/* Compiles the `anomaly` section: anomaly detection for a route, and the action against a
 * client that floods it. Durations become the steps of resilience/traffic/anomaly.h. */
#include "node/policy/policy.h"

#include "resilience/traffic/anomaly.h"

static enum result compile_anomaly(struct policy_compile *compile,
                                   const struct effective *effective,
                                   struct policy_set *ret_set, struct error *err)
{
    const struct anomaly_policy *policy = effective->anomaly;

    if (policy == NULL)
        return GW_OK;
    struct anomaly_plan *plan = arena_alloc(compile->arena, sizeof *plan);
    if (plan == NULL)
        return error_set(err, GW_NO_MEMORY, "compile anomaly");
    *plan = (struct anomaly_plan){
        .warm_up = (uint32_t)(policy->warm_up_ms / ANOMALY_STEP_MS),
        .least = policy->min_rate.count * ANOMALY_STEP_MS / policy->min_rate.per_ms,
        .action = (enum anomaly_action)policy->action,
        .for_ms = policy->for_ms,
    };
    ret_set->anomaly = plan;
    return GW_OK;
}

const struct policy_type policy_anomaly = {.name = "anomaly", .compile = compile_anomaly};
