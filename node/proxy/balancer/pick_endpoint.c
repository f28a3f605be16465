/* Chooses the endpoint of an attempt, within the node's limits for each endpoint. */
#include "node/proxy/balancer/pick_endpoint.h"

#include "base/time.h"
#include "node/proxy/balancer/breaker_track.h"
#include "node/proxy/balancer/ejected.h"
#include "node/proxy/balancer/hang.h"
#include "node/proxy/balancer/pick_gateway.h"
#include "node/proxy/exchange/auth_pin.h"
#include "node/proxy/exchange/trailers.h"
#include "node/proxy/upstream/connection_pool.h"
#include "node/proxy/upstream/endpoint_limit.h"
#include "node/proxy/upstream/resolve.h"
#include "node/proxy/upstream/upstream_h2.h"

bool pick_endpoint_enter(const struct worker *worker,
                         const struct worker_config_service *service, uint32_t index)
{
    (void)worker;
    return endpoint_live_enter(&service->endpoints[index]->live,
                               service->target->endpoint_in_flight);
}

static struct balance_request request_of(struct worker *worker,
                                         const struct worker_config_service *service,
                                         uint64_t now_us)
{
    const struct target_service *target = service->target;

    return (struct balance_request){
        .set = &target->balance_set,
        .method = (enum balance)target->balance,
        .live = service->lives,
        .in_flight_max = target->endpoint_in_flight,
        .now_us = now_us,
        .decay_ms = target->ewma_decay_ms,
        .slow_for_ms = target->slow_for_ms,
        .slow_from = target->slow_from,
        .bound = target->hash_bound,
        .spill = &service->live->spill,
        .spill_factor = target->spill,
        .avoided = target->balance_set.regions == 0
                       ? 0
                       : health_state_avoided(worker->health_state),
        .panic_below = target->watch->panic_below,
        .avoid = BALANCE_AVOID_HUNG,
        .rng = &worker->rng,
    };
}

static struct suspicion *suspicion_for(const void *exchange, struct suspicion *endpoint)
{
    return hang_suspicion(exchange, endpoint);
}

static struct balance_request request_for(const struct exchange *exchange, uint64_t now_us)
{
    struct balance_request request =
        request_of(exchange->worker, exchange->service, now_us);

    request.tried = exchange->tried;
    request.tried_count = exchange->tried_count;
    request.has_key = exchange->affinity.has_key;
    request.key = exchange->affinity.key;
    request.client = exchange->client;
    request.suspicion_for = suspicion_for;
    request.request = exchange;
    return request;
}

bool pick_endpoint_has_connection(const struct worker_config_service *service,
                                  uint32_t index, const struct client_info *peer)
{
    const struct endpoint *endpoint = service->endpoints[index];

    return endpoint->connection_limit == 0 || upstream_conn_has_idle(endpoint, peer) ||
           endpoint_limit_has_capacity(endpoint) ||
           upstream_h2_has_capacity(endpoint, peer) ||
           upstream_h2_has_pinned(endpoint, peer);
}

static void record(const struct worker_config_service *service, uint32_t index,
                   enum outcome outcome, uint64_t at_us, uint64_t took_us)
{
    struct endpoint *endpoint = service->endpoints[index];
    const uint32_t decay_ms = service->target->ewma_decay_ms;

    switch (outcome) {
    case OUTCOME_SUCCESS:
        endpoint_live_end(&endpoint->live, at_us, took_us, decay_ms);
        return;
    case OUTCOME_CANCELLED:
        endpoint_live_drop(&endpoint->live);
        return;
    case OUTCOME_CONNECT_FAILURE:
    case OUTCOME_TLS_FAILURE:
        reconnect_note_failure(endpoint);
        break;
    case OUTCOME_RESET:
        suspicion_reset(endpoint->live.suspicion, worker_now_ms(endpoint->worker));
        break;
    default:
        break;
    }
    endpoint_live_fail(&endpoint->live, at_us, decay_ms);
}

/* A sticky client would otherwise drive all others off its endpoint. Another gateway only
 * passes on the status of its upstream, except for 502 to 504. */
static bool is_error_excused(const struct exchange *exchange)
{
    if (exchange_is_relayed_out(exchange))
        return exchange->status < 502 || exchange->status > 504;
    return exchange->affinity.sticky_id ==
           exchange->service->target->endpoints[exchange->endpoint_index].id;
}

/* 0: OK, or the response has none. */
static uint64_t final_grpc_status(const struct exchange *exchange)
{
    uint64_t status;

    return exchange->is_grpc && slice_parse_u64(trailers_value(exchange->response_trailers,
                                                               SLICE("grpc-status")),
                                                &status)
               ? status
               : exchange->grpc_status;
}

/* UNKNOWN, INTERNAL, UNAVAILABLE and DATA_LOSS are gRPC's counterparts of a 5xx. The other
 * errors count like a 4xx. */
static bool is_grpc_failure(uint64_t status)
{
    return status == 2 || (status >= 13 && status <= 15);
}

void pick_endpoint_record(const struct exchange *exchange, enum outcome outcome,
                          uint64_t at_us)
{
    const uint64_t grpc_status =
        outcome == OUTCOME_SUCCESS ? final_grpc_status(exchange) : 0;

    if (is_grpc_failure(grpc_status))
        outcome = OUTCOME_ERROR_STATUS;
    if (outcome == OUTCOME_ERROR_STATUS && is_error_excused(exchange))
        outcome = OUTCOME_CANCELLED;
    /* A refused stream is no evidence for breakers. But an endpoint that refuses the second
     * try too would look idle, and attract all requests. */
    if (outcome == OUTCOME_CANCELLED && exchange->is_unprocessed && exchange->stale_used)
        outcome = OUTCOME_ERROR_STATUS;
    if (outcome == OUTCOME_SUCCESS && !is_error_excused(exchange))
        endpoint_live_note_status(&exchange->endpoint->live,
                                  exchange->status >= 400 || grpc_status != 0);
    record(exchange->service, exchange->endpoint_index, outcome, at_us,
           exchange->is_latency_sample && exchange->took_us > 0 ? exchange->took_us
                                                                : ENDPOINT_NO_SAMPLE);
}

void pick_endpoint_leave(struct worker *worker, const struct worker_config_service *service,
                         uint32_t index, uint64_t began_us, enum outcome outcome,
                         enum outcome evidence, unsigned status)
{
    const struct target_endpoint *to = &service->target->endpoints[index];
    const uint64_t at_us = time_monotonic_us();

    if (status != 0)
        hang_note_response(service, index);
    if (evidence == OUTCOME_SUCCESS)
        endpoint_live_note_status(&service->endpoints[index]->live, status >= 400);
    record(service, index, evidence, at_us, at_us - began_us);
    worker_metrics_attempt(&worker->counts, &service->endpoints[index]->counts,
                           service->target->name, to->name, to->region, outcome);
}

/* A DNS name may resolve to several addresses, which are used in turn. So one attempt does
 * not exhaust such an endpoint. */
static bool has_another_address(const struct exchange *exchange, uint32_t index,
                                unsigned tries)
{
    const struct endpoint *endpoint = exchange->service->endpoints[index];

    return endpoint != NULL && resolver_count(endpoint->resolver) > tries;
}

static void untry_dns_endpoints(struct exchange *exchange)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < exchange->tried_count; i++)
        if (!has_another_address(exchange, exchange->tried[i], exchange->retries))
            exchange->tried[kept++] = exchange->tried[i];
    exchange->tried_count = kept;
}

bool pick_endpoint_is_left(const struct exchange *exchange)
{
    if (exchange_is_relayed_out(exchange))
        return pick_gateway(exchange, exchange->relay_out_for->target,
                            exchange->attempt_us) != BALANCE_NONE;
    struct balance_request request =
        request_for(exchange, worker_now_ms(exchange->worker) * 1000);
    request.avoid = BALANCE_AVOID_REFUSING;
    return balance_has_candidate(&request);
}

bool pick_endpoint_has_address_left(const struct exchange *exchange)
{
    for (uint32_t i = 0; i < exchange->tried_count && !exchange_is_relayed_out(exchange);
         i++)
        if (has_another_address(exchange, exchange->tried[i], exchange->retries + 1u))
            return true;
    return false;
}

/* Endpoints that are down may recover before their health checks notice. */
static bool may_try_down(const struct target_service *target)
{
    return target->watch->panic_below > 0 && target->panic != PANIC_NONE;
}

bool pick_endpoint_has_last_resort(const struct exchange *exchange)
{
    if (exchange_is_relayed_out(exchange) || exchange->tried_count == BALANCE_TRIED_MAX)
        return false;
    struct balance_request request =
        request_for(exchange, worker_now_ms(exchange->worker) * 1000);
    request.avoid = BALANCE_AVOID_NOTHING;
    request.takes_down = may_try_down(exchange->service->target);
    request.spares_held = true;
    return balance_has_candidate(&request);
}

bool pick_endpoint_has_ejected(const struct exchange *exchange)
{
    if (exchange_is_relayed_out(exchange) || exchange->tried_count == BALANCE_TRIED_MAX ||
        !may_try_down(exchange->service->target))
        return false;
    const struct balance_request request =
        request_for(exchange, worker_now_ms(exchange->worker) * 1000);
    return ejected_pick(&request) != BALANCE_NONE;
}

bool pick_endpoint_has_stable_endpoint(const struct worker_config_service *service,
                                       uint64_t now_ms)
{
    const struct balance_set *set = &service->target->balance_set;

    for (uint32_t i = 0; i < set->member_count; i++) {
        const struct suspicion *suspicion =
            service->lives[set->members[i].index]->suspicion;
        if (health_slot_state(set->members[i].health_state) == HEALTH_STATE_UP &&
            !suspicion_is_refusing(suspicion, now_ms) &&
            !suspicion_is_resetting(suspicion, now_ms))
            return true;
    }
    return false;
}

/* Picks an endpoint that is up and not suspected, except as panic mode requires. */
static uint32_t pick_healthy(const struct balance_request *request,
                             const struct target_service *target)
{
    if (!health_slot_is_panic(target->health_state))
        return balance_pick(request);
    struct balance_request panic = *request;
    if (target->panic == PANIC_SPILL) {
        panic.only_remote = true;
        const uint32_t index = balance_pick(&panic);
        if (index != BALANCE_NONE)
            return index;
        panic.only_remote = false;
    }
    panic.takes_down = target->is_panic_set;
    return balance_pick(&panic);
}

/* No healthy endpoint is left: tries the others, the most promising first. */
static uint32_t pick_last_resort(struct balance_request request,
                                 const struct target_service *target, bool has_failed)
{
    const bool is_panic =
        health_slot_is_panic(target->health_state) &&
        (target->is_panic_set || balance_available(&target->balance_set) == 0);
    const bool takes_down = is_panic || (has_failed && may_try_down(target));

    request.spares_held = !is_panic;
    for (int avoid = BALANCE_AVOID_REFUSING; avoid >= BALANCE_AVOID_NOTHING; avoid--) {
        request.avoid = (enum balance_avoid)avoid;
        request.takes_down = false;
        uint32_t index = balance_pick(&request);
        if (index != BALANCE_NONE ||
            balance_has_candidate(&request)) /* or is at its limit */
            return index;
        request.takes_down = takes_down;
        if (takes_down && (index = balance_pick(&request)) != BALANCE_NONE)
            return index;
    }
    return BALANCE_NONE;
}

static uint32_t pick(const struct balance_request *request,
                     const struct target_service *target, bool has_failed)
{
    const uint32_t index = pick_healthy(request, target);

    return index != BALANCE_NONE ? index : pick_last_resort(*request, target, has_failed);
}

static bool is_safe_trial(const void *exchange)
{
    return hang_is_safe_trial(exchange);
}

/* A Service has one trial at a time, however many of its endpoints hang. */
static void begin_trial(const struct exchange *exchange, uint32_t index, uint64_t now_ms)
{
    const struct worker_config_service *service = exchange->service;
    struct suspicion *suspicion =
        hang_suspicion(exchange, service->lives[index]->suspicion);

    suspicion_trial_began(suspicion, now_ms);
    if (suspicion_hang(suspicion) < HANG_SUSPECTED)
        return;
    for (uint32_t i = 0; i < service->target->endpoint_count; i++)
        suspicion_postpone_trial(hang_suspicion(exchange, service->lives[i]->suspicion),
                                 now_ms);
}

uint32_t pick_endpoint_for_attempt(struct exchange *exchange, uint64_t now_us)
{
    const struct worker_config_service *service = exchange->service;
    const struct target_service *target = service->target;
    const bool has_failed = exchange->retry.takes_last_resort;

    if (exchange_is_relayed_out(exchange))
        return pick_gateway(exchange, exchange->relay_out_for->target, now_us);
    struct balance_request request = request_for(exchange, now_us);
    request.is_safe_trial = is_safe_trial;
    if (exchange->affinity.sticky_id != 0)
        request.sticky = 1 + balance_set_find(request.set, exchange->affinity.sticky_id);
    uint32_t index = auth_pin_endpoint(exchange, service);
    if (index != BALANCE_NONE)
        request.sticky = 1 + balance_set_find(request.set, target->endpoints[index].id);
    else if (!health_slot_is_unrestricted(target->health_state) &&
             (index = breaker_track_trial(exchange)) != BALANCE_NONE)
        return index;
    index = pick_healthy(&request, target);
    const bool was_healthy = index != BALANCE_NONE;
    if (was_healthy && request.sticky == 0 && may_try_down(target))
        index = ejected_replace(&request, target, index);
    if (index == BALANCE_NONE)
        index = pick_last_resort(request, target, has_failed);
    if (index == BALANCE_NONE && exchange->retries > 0 && may_try_down(target) &&
        !pick_endpoint_is_left(exchange))
        index = ejected_pick(&request);
    if (index == BALANCE_NONE && exchange->tried_count > 0) {
        untry_dns_endpoints(exchange);
        request.tried_count = exchange->tried_count;
        index = pick(&request, target, has_failed);
    }
    while (index != BALANCE_NONE &&
           !pick_endpoint_has_connection(service, index, exchange->downstream->peer) &&
           exchange->tried_count < BALANCE_TRIED_MAX) {
        exchange->tried[exchange->tried_count++] = index;
        request.tried_count = exchange->tried_count;
        request.avoid = was_healthy ? BALANCE_AVOID_REFUSING : request.avoid;
        index = was_healthy ? pick_healthy(&request, target)
                            : pick(&request, target, has_failed);
    }
    if (index != BALANCE_NONE && balance_is_trial(&request, service->lives[index]))
        begin_trial(exchange, index, now_us / 1000);
    return index;
}

static uint32_t pick_for_hedge(struct exchange *exchange,
                               const struct balance_request *request)
{
    const uint32_t index = pick_healthy(request, exchange->service->target);

    return index != BALANCE_NONE && pick_endpoint_has_connection(exchange->service, index,
                                                                 exchange->downstream->peer)
               ? index
               : BALANCE_NONE;
}

uint32_t pick_endpoint_for_hedge(struct exchange *exchange, uint64_t now_us)
{
    const struct balance_request request = request_for(exchange, now_us);

    return pick_for_hedge(exchange, &request);
}

uint32_t pick_endpoint_for_resend(struct exchange *exchange, uint64_t now_us)
{
    struct balance_request request = request_for(exchange, now_us);

    request.avoid = BALANCE_AVOID_OVERDUE;
    return pick_for_hedge(exchange, &request);
}

uint32_t pick_endpoint_for_subrequest(struct worker *worker,
                                      const struct worker_config_service *service,
                                      const struct affinity *affinity,
                                      const uint32_t *tried, uint32_t tried_count,
                                      uint64_t now_us)
{
    struct balance_request request = request_of(worker, service, now_us);

    request.tried = tried;
    request.tried_count = tried_count;
    request.has_key = affinity->has_key;
    request.key = affinity->key;
    if (affinity->sticky_id != 0)
        request.sticky = 1 + balance_set_find(request.set, affinity->sticky_id);
    return pick(&request, service->target, false);
}
