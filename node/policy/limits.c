/* Compiles a request's timeouts, body size limit and importance. */
#include "node/policy/policy.h"

static const uint8_t tiers[POLICY_TIERS] = {
    [IMPORTANCE_BEST_EFFORT] = 0, [IMPORTANCE_BATCH] = 1, [IMPORTANCE_LOW] = 2,
    [IMPORTANCE_NORMAL] = 3,      [IMPORTANCE_HIGH] = 4,  [IMPORTANCE_CRITICAL] = 5,
};

uint8_t policy_tier(int importance)
{
    return tiers[importance];
}

static enum result compile_limits(struct policy_compile *compile,
                                  const struct effective *effective,
                                  struct policy_set *ret_set, struct error *err)
{
    (void)compile;
    (void)err;
    ret_set->timeout_ms = policy_ms(effective->timeout_ms);
    ret_set->idle_ms = policy_ms(effective->idle_ms);
    ret_set->progress = (struct progress_plan){
        .header_timeout_ms = policy_ms(effective->response_header_timeout_ms),
        .tunnel_idle_ms = policy_ms(effective->tunnel_idle_ms),
        .tcp_keep_alive_ms = policy_ms(effective->tcp_keep_alive_ms),
        .is_header_timeout_default =
            effective->response_header_timeout_origin.resource == NULL,
        .is_idle_default = effective->idle_origin.resource == NULL,
    };
    ret_set->body_bytes = effective->body_bytes;
    ret_set->tier = policy_tier(effective->importance);
    return GW_OK;
}

const struct policy_type policy_limits = {.name = "limits", .compile = compile_limits};
