/* Records attempts in the health state. Only a request that can be retried elsewhere is an
 * endpoint's trial: other endpoints are healthy, so the trial need not fail its client. */
#include "node/proxy/balancer/breaker_track.h"

#include "base/hash.h"
#include "node/balance/latency_table.h"
#include "node/health_state/failure_run.h"

#include <arpa/inet.h>
#include <endian.h>

/* ---- the client ---- */

/* The network prefix fits beside a tag, so no hash is needed and the result is never 0. */
static uint64_t network_of(const uint8_t *ip, bool is_ip6)
{
    uint64_t first;

    if (!is_ip6)
        return UINT64_C(4) << 24 | (uint64_t)ip[0] << 16 | (uint64_t)ip[1] << 8 | ip[2];
    memcpy(&first, ip, sizeof first);
    return UINT64_C(6) << 56 | be64toh(first) >> 8;
}

/* Parses an address that a trusted proxy reported. */
static bool parse_ip(struct slice text, uint8_t ip[16], bool *ret_is_ip6)
{
    char copy[INET6_ADDRSTRLEN + 1];

    if (text.size >= sizeof copy)
        return false;
    memcpy(copy, text.data, text.size);
    copy[text.size] = '\0';
    *ret_is_ip6 = slice_find_byte(text, ':') != SIZE_MAX;
    return inet_pton(*ret_is_ip6 ? AF_INET6 : AF_INET, copy, ip) == 1;
}

void breaker_track_address(const struct exchange *exchange, struct slice client_ip,
                           uint8_t ret_ip[16], bool *ret_is_ip6)
{
    const struct client_info *peer = exchange->downstream->peer;

    if (client_ip.data != peer->ip_text && parse_ip(client_ip, ret_ip, ret_is_ip6))
        return;
    memcpy(ret_ip, peer->ip, sizeof peer->ip);
    *ret_is_ip6 = peer->is_ip6;
}

void breaker_track_begin(struct exchange *exchange, struct slice client_ip)
{
    uint8_t ip[16];
    bool is_ip6;

    breaker_track_address(exchange, client_ip, ip, &is_ip6);
    exchange->client = network_of(ip, is_ip6);
}

/* ---- trials ---- */

uint64_t breaker_track_class_of(const struct exchange *exchange,
                                const struct http_message *message)
{
    /* A gRPC method has no identifiers in its name. */
    return exchange->is_grpc
               ? hash_stable(message->path)
               : latency_class(exchange->method, message->path, message->query);
}

void breaker_track_read_request(struct exchange *exchange,
                                const struct http_message *message)
{
    if (!health_slot_is_unrestricted(exchange->service->target->health_state))
        exchange->request_class = breaker_track_class_of(exchange, message);
}

uint32_t breaker_track_find_trial(struct exchange *exchange)
{
    const struct target_service *target = exchange->service->target;
    const struct health_request request = breaker_track_request(exchange);

    if (exchange->retries > 0 || exchange->is_raw || exchange->affinity.sticky_id != 0 ||
        !exchange->held_is_all || exchange->plan->policy->retry.max == 0 ||
        !exchange->plan->policy->retry.reset || !exchange->is_repeatable)
        return BALANCE_NONE;
    for (uint32_t i = 0; i < target->endpoint_count; i++) {
        const struct target_endpoint *endpoint = &target->endpoints[i];
        if (endpoint->weight == 0 ||
            health_slot_state(endpoint->health_state) == HEALTH_STATE_DRAINING ||
            balance_set_find(&target->balance_set, endpoint->id) == BALANCE_NONE)
            continue;
        exchange->endpoint_trial = health_slot_try(endpoint->health_state, &request);
        if (exchange->endpoint_trial != 0)
            return i;
    }
    return BALANCE_NONE;
}

/* ---- outcomes ---- */

static bool is_failure(const struct conditions *failures, enum outcome outcome)
{
    switch (outcome) {
    case OUTCOME_CONNECT_FAILURE:
    case OUTCOME_TLS_FAILURE:
        return failures->connect_failure;
    case OUTCOME_TIMEOUT:
        return failures->timeout;
    case OUTCOME_RESET:
    case OUTCOME_INVALID: /* like a reset: no usable response */
        return failures->reset;
    default:
        return false;
    }
}

static enum health_state_outcome failure_of(enum outcome outcome)
{
    return outcome == OUTCOME_CONNECT_FAILURE || outcome == OUTCOME_TLS_FAILURE
               ? HEALTH_STATE_UNREACHABLE
               : HEALTH_STATE_BAD;
}

static bool has_trial(const struct exchange *exchange)
{
    return breaker_track_is_trial(exchange) || exchange->endpoint_trial != 0;
}

static void record_trials(struct exchange *exchange, enum health_state_outcome recorded)
{
    const enum health_state_outcome outcome =
        recorded == HEALTH_STATE_UNREACHABLE    ? HEALTH_STATE_BAD
        : recorded == HEALTH_STATE_SERVER_ERROR ? HEALTH_STATE_GOOD
                                                : recorded;
    const struct target_service *target = exchange->service->target;
    uint64_t now_ms = worker_now_ms(exchange->worker);

    if (exchange->endpoint_trial != 0)
        health_state_record_trial(target->endpoints[exchange->endpoint_index].health_state,
                                  exchange->endpoint_trial,
                                  recorded == HEALTH_STATE_SERVER_ERROR ? HEALTH_STATE_BAD
                                                                        : outcome,
                                  exchange->client, now_ms);
    if (exchange->trial != 0)
        health_state_record_trial(target->health_state, exchange->trial, outcome,
                                  exchange->client, now_ms);
    if (exchange->route_trial != 0) /* a connection failure says nothing about a route */
        health_state_record_trial(breaker_track_route(exchange), exchange->route_trial,
                                  recorded == HEALTH_STATE_UNREACHABLE ? HEALTH_STATE_VOID
                                                                       : outcome,
                                  exchange->client, now_ms);
    exchange->endpoint_trial = exchange->trial = exchange->route_trial = 0;
    extra_trial_end(&exchange->extra_trial);
}

static void record(struct exchange *exchange, uint32_t index,
                   enum health_state_outcome outcome)
{
    const struct target_service *target = exchange->service->target;
    struct health_slot *endpoint = target->endpoints[index].health_state;
    const struct health_slot *route = breaker_track_route(exchange);
    const struct health_request request = breaker_track_request(exchange);

    health_state_record_with_route(exchange->worker->outcomes, endpoint, route, outcome,
                                   request.client, request.now_ms);
    failure_run_record(endpoint, outcome == HEALTH_STATE_GOOD, request.client,
                       request.now_ms);
    if (outcome != HEALTH_STATE_BAD)
        return;
    struct health_state *health_state = exchange->worker->health_state;
    extra_trial_note_failure(health_state, target->health_state, exchange->request_class,
                             &request);
    if (route != NULL)
        extra_trial_note_failure(health_state, route, exchange->request_class, &request);
}

void breaker_track_responded(struct exchange *exchange, unsigned status)
{
    const struct target_service *target = exchange->service->target;
    const enum health_state_outcome outcome =
        conditions_has_status(&target->failures, status) ? HEALTH_STATE_BAD
        : status >= 500 && target->ejects_on_5xx         ? HEALTH_STATE_SERVER_ERROR
                                                         : HEALTH_STATE_GOOD;

    exchange->is_recorded = true;
    if (exchange_is_relayed_out(exchange)) /* the other gateway records it */
        return;
    record(exchange, exchange->endpoint_index, outcome);
    if (!exchange->was_reused)
        health_slot_note_connect(target->endpoints[exchange->endpoint_index].health_state,
                                 exchange->attempt_ms);
    if (has_trial(exchange))
        record_trials(exchange, outcome);
}

void breaker_track_ended(struct exchange *exchange, enum outcome outcome)
{
    enum health_state_outcome what = HEALTH_STATE_VOID;

    if (!exchange_is_relayed_out(exchange) &&
        is_failure(&exchange->service->target->failures, outcome))
        what = failure_of(outcome);
    if (what != HEALTH_STATE_VOID && !exchange->is_recorded)
        record(exchange, exchange->endpoint_index, what);
    if (has_trial(exchange))
        record_trials(exchange, what);
    exchange->is_recorded = exchange->is_admitted = false;
}

void breaker_track_hedge_ended(struct exchange *exchange, uint32_t index,
                               enum outcome outcome)
{
    if (is_failure(&exchange->service->target->failures, outcome))
        record(exchange, index, failure_of(outcome));
}

void breaker_track_leave(struct exchange *exchange)
{
    if (breaker_track_is_trial(exchange)) /* no attempt was made */
        record_trials(exchange, HEALTH_STATE_VOID);
    exchange->is_admitted = exchange->was_extra_trial = false;
}
