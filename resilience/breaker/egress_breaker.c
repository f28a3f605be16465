/* The times cannot be configured. They are short because a region has only one such key. */
#include "resilience/breaker/egress_breaker.h"

#include "base/injected_bug.h"

void egress_breaker_rules(struct breaker_rules *ret_rules,
                          const struct cluster_verdicts *verdicts, size_t services,
                          uint64_t revision)
{
    const uint32_t count = services < UINT32_MAX ? (uint32_t)services : UINT32_MAX;

    *ret_rules =
        (struct breaker_rules){.revision = revision,
                               .is_enabled = verdicts->region_path > 0,
                               .is_shared = true,
                               .window_ms = (uint32_t)verdicts->evidence_ms,
                               .min_requests = EGRESS_BREAKER_LEAST,
                               .ratio = verdicts->region_path,
                               .open_base_ms = 1000,
                               .open_max_ms = 2000,
                               .jitter = GW_SHARE_ALL / 5,
                               .decay_ms = 60000,
                               .probes = 3,
                               .probe_timeout_ms = 1000,
                               .step_count = 1,
                               .steps = {GW_SHARE_ALL},
                               .endpoints = count,
                               .evidence_ms = (uint32_t)verdicts->evidence_ms,
                               .confirm_ms = (uint32_t)verdicts->confirm_ms,
                               .local_eject_ms = (uint32_t)verdicts->local_eject_ms,
                               .client_share = verdicts->client_share};
}

bool egress_breaker_is_bad(const struct breaker_rules *rules, uint32_t bad,
                           uint32_t services)
{
    if (GW_INJECTED_BUG("way-for-one"))
        return bad > 0;
    return rules->is_enabled && bad >= rules->min_requests &&
           (uint64_t)bad * GW_SHARE_ALL > (uint64_t)rules->ratio * services;
}

bool egress_breaker_is_key(struct slice key)
{
    size_t at = slice_find_byte(key, '@');

    return slice_equal(at == SIZE_MAX ? key : slice_sub(key, 0, at), EGRESS_BREAKER_NAME);
}

bool egress_breaker_has_evidence(const struct breaker_act *act)
{
    for (size_t i = 0; i < act->vote_count; i++) {
        const struct node_vote *vote = &act->votes[i];
        if (vote->vote == VOTE_BAD &&
            !egress_breaker_is_bad(act->rules, vote->failures, vote->requests))
            return false;
    }
    return true;
}
