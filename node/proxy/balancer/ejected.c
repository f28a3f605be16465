/* An ejected endpoint gets single trials until one succeeds, because it may hang. The
 * failing endpoints keep a trickle of requests, so that their recovery is noticed. */
#include "node/proxy/balancer/ejected.h"

#include "node/health_state/failure_run.h"

#define EJECTED_TRIAL_MS 1000u
#define FAILING_TRIAL_MS 2000u

static bool do_all_in_use_fail(const struct balance_request *request, uint64_t now_ms)
{
    for (uint32_t i = 0; i < request->set->member_count; i++) {
        const struct health_slot *slot = request->set->members[i].health_state;
        if (health_slot_share(slot) == HEALTH_STATE_ALL &&
            !failure_run_is_failing(slot, request->client, now_ms))
            return false;
    }
    return true;
}

static bool is_candidate(const struct balance_request *request,
                         const struct balance_member *member, uint64_t now_ms)
{
    const struct endpoint_live *live = request->live[member->index];

    if (!health_slot_allows_extra_trials(member->health_state) ||
        (member->region & request->avoided) != 0 ||
        endpoint_live_is_full(live, request->in_flight_max))
        return false;
    for (uint32_t i = 0; i < request->tried_count; i++)
        if (request->tried[i] == member->index)
            return false;
    return live->suspicion == NULL ||
           (!suspicion_is_refusing(live->suspicion, now_ms) &&
            !suspicion_is_hung_for(live->suspicion, request->client));
}

static uint32_t pick_random(const struct balance_request *request, bool must_be_serving,
                            uint64_t now_ms)
{
    uint32_t chosen = BALANCE_NONE, count = 0;

    for (uint32_t i = 0; i < request->set->member_count; i++) {
        const struct balance_member *member = &request->set->members[i];
        if (is_candidate(request, member, now_ms) &&
            (!must_be_serving || failure_run_is_serving(member->health_state, now_ms)) &&
            rng_below(request->rng, ++count) == 0)
            chosen = member->index;
    }
    return chosen;
}

uint32_t ejected_replace(const struct balance_request *request,
                         const struct target_service *target, uint32_t picked)
{
    const uint64_t now_ms = request->now_us / 1000;
    struct health_slot *failing = target->endpoints[picked].health_state;

    if (!failure_run_is_failing(failing, request->client, now_ms) ||
        !do_all_in_use_fail(request, now_ms) ||
        failure_run_take_trial(failing, FAILING_TRIAL_MS, now_ms))
        return picked;
    const uint32_t worker_config = pick_random(request, true, now_ms);
    if (worker_config != BALANCE_NONE)
        return worker_config;
    for (uint32_t i = 0; i < request->set->member_count; i++) {
        const struct balance_member *member = &request->set->members[i];
        if (is_candidate(request, member, now_ms) &&
            failure_run_take_trial(target->endpoints[member->index].health_state,
                                   EJECTED_TRIAL_MS, now_ms))
            return member->index;
    }
    return picked;
}

uint32_t ejected_pick(const struct balance_request *request)
{
    const uint64_t now_ms = request->now_us / 1000;
    const uint32_t worker_config = pick_random(request, true, now_ms);

    return worker_config != BALANCE_NONE ? worker_config
                                         : pick_random(request, false, now_ms);
}
