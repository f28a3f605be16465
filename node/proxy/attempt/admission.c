/* A call that is let through as a trial carries its number to the end of its first attempt.
 * An endpoint's trial is only for a call that can be repeated elsewhere: others are well,
 * so its client need not pay for the test. A service's is for any: the others are refused.
 */
#include "node/proxy/attempt/admission.h"

#include "base/hash.h"
#include "node/balance/latency_table.h"
#include "node/board/failure_run.h"
#include "node/proxy/attempt/detour.h"
#include "node/proxy/attempt/evidence.h"
#include "node/proxy/attempt/fallback.h"
#include "verdict/breaker/observer.h"

#include <arpa/inet.h>
#include <endian.h>

/* --- who calls ----------------------------------------------------------------- */

/* No hash: the bytes that count fit beside a mark, and so it is never 0. */
static uint64_t network_of(const uint8_t *ip, bool is_ip6)
{
    uint64_t first;

    if (!is_ip6)
        return UINT64_C(4) << 24 | (uint64_t)ip[0] << 16 | (uint64_t)ip[1] << 8 | ip[2];
    memcpy(&first, ip, sizeof first);
    return UINT64_C(6) << 56 | be64toh(first) >> 8;
}

/* As a trusted proxy told it. */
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

void admission_address(const struct exchange *exchange, struct slice client_ip,
                       uint8_t ret_ip[16], bool *ret_is_ip6)
{
    const struct peer *peer = exchange->caller->peer;

    if (client_ip.data != peer->ip_text && parse_ip(client_ip, ret_ip, ret_is_ip6))
        return;
    memcpy(ret_ip, peer->ip, sizeof peer->ip);
    *ret_is_ip6 = peer->is_ip6;
}

void admission_begin(struct exchange *exchange, struct slice client_ip)
{
    uint8_t ip[16];
    bool is_ip6;

    admission_address(exchange, client_ip, ip, &is_ip6);
    exchange->client = network_of(ip, is_ip6);
}

/* --- asking -------------------------------------------------------------------- */

uint64_t admission_class_of(const struct exchange *exchange,
                            const struct http_message *message)
{
    /* A gRPC method has no identifiers in its name. */
    return exchange->is_grpc
               ? hash_stable(message->path)
               : latency_class(exchange->method, message->path, message->query);
}

void admission_read_request(struct exchange *exchange, const struct http_message *message)
{
    if (!board_slot_is_calm(exchange->service->target->board))
        exchange->request_class = admission_class_of(exchange, message);
}

static struct board_call call_of(const struct exchange *exchange)
{
    return (struct board_call){exchange->client, core_now_ms(exchange->worker),
                               &exchange->worker->rng};
}

static bool begin_extra_trial(struct exchange *exchange, struct board_slot *slot)
{
    const struct board_call call = call_of(exchange);

    if ((exchange->retries > 0 && !exchange->is_fallback) ||
        !extra_trial_begin(&exchange->extra_trial, exchange->worker->board, slot,
                           exchange->request_class, &call))
        return false;
    exchange->was_extra_trial = true;
    exchange->verdict = 0;
    exchange->reason_detail = (struct slice){0};
    return true;
}

/* Diverts or refuses the request. Returns true if it goes on as an extra trial instead,
 * which only a request with nowhere else to go does. */
static bool refuse(struct exchange *exchange, struct board_slot *slot, enum reason reason)
{
    static const struct slice words[BOARD_BY_COUNT] = {
        [BOARD_BY_CLUSTER] = SLICE("cluster"),
        [BOARD_BY_NODE] = SLICE("node"),
        [BOARD_BY_OPERATOR] = SLICE("operator")};

    exchange->verdict = board_slot_verdict(slot);
    exchange->reason_detail = words[board_slot_by(slot)];
    /* An operator who keeps calls away means all that come to this region. */
    if (reason == REASON_BREAKER_OPEN && board_slot_by(slot) != BOARD_BY_OPERATOR) {
        enum detour detour = detour_take(exchange);
        if (detour == DETOUR_TAKEN)
            return false;
        if (detour == DETOUR_CLOSED)
            reason = REASON_REGION_PATH;
    }
    if (fallback_take(exchange, reason))
        return false;
    if (reason != REASON_PANIC_NONE && begin_extra_trial(exchange, slot))
        return true;
    exchange->retry_after_s = board_slot_retry_after_s(slot, core_now_ms(exchange->worker));
    /* Of an attempt before, its own failure says more. */
    exchange_fail(exchange,
                  exchange->reason != REASON_NONE ? (enum reason)exchange->reason : reason);
    return false;
}

/* A ramp refuses nothing. A request beyond its share goes through another region if it can,
 * and is served here otherwise; ramp.c bounds the concurrency. Only while the upstream may
 * still be down does the route's fallback count as another place. Returns false if the
 * request is refused or diverted. */
static bool admit(struct exchange *exchange, struct board_slot *slot, uint64_t *ret_trial)
{
    const struct board_call call = call_of(exchange);

    if (board_slot_admit(slot, &call, ret_trial))
        return true;
    const uint32_t share = board_slot_share(slot);
    if (share == 0)
        return refuse(exchange, slot, REASON_BREAKER_OPEN);
    if (detour_take(exchange) == DETOUR_TAKEN)
        return false;
    return share > OBSERVER_SHARE_DOUBT || !fallback_take(exchange, REASON_BREAKER_OPEN);
}

bool admission_decide(struct exchange *exchange)
{
    const struct target_service *target = exchange->service->target;

    if (board_slot_is_panic(target->board) && target->panic == PANIC_NONE)
        return refuse(exchange, target->board, REASON_PANIC_NONE);
    /* Who was let through before does not draw again. */
    bool is_repeated = exchange->retries > 0 && !exchange->is_fallback &&
                       board_slot_share(target->board) > 0;
    if (!is_repeated && !admit(exchange, target->board, &exchange->trial))
        return false;
    struct board_slot *route = admission_route(exchange);
    if (route != NULL && (exchange->retries == 0 || exchange->is_fallback) &&
        !admit(exchange, route, &exchange->route_trial))
        return false;
    exchange->is_admitted = true;
    return true;
}

uint32_t admission_find_trial(struct exchange *exchange)
{
    const struct target_service *target = exchange->service->target;
    const struct board_call call = call_of(exchange);

    if (exchange->retries > 0 || exchange->is_raw || exchange->affinity.sticky_id != 0 ||
        !exchange->held_is_all || exchange->plan->retry.max == 0 ||
        !exchange->plan->retry.reset || !exchange->is_repeatable)
        return BALANCE_NONE;
    for (uint32_t i = 0; i < target->endpoint_count; i++) {
        const struct target_endpoint *endpoint = &target->endpoints[i];
        if (endpoint->weight == 0 || board_slot_state(endpoint->board) == BOARD_DRAINING ||
            balance_set_find(&target->balance_set, endpoint->id) == BALANCE_NONE)
            continue;
        exchange->endpoint_trial = board_slot_try(endpoint->board, &call);
        if (exchange->endpoint_trial != 0)
            return i;
    }
    return BALANCE_NONE;
}

/* --- booking ------------------------------------------------------------------- */

static bool is_failure(const struct conditions *failures, enum outcome outcome)
{
    switch (outcome) {
    case OUTCOME_CONNECT_FAILURE:
    case OUTCOME_TLS_FAILURE:
        return failures->connect_failure;
    case OUTCOME_TIMEOUT:
        return failures->timeout;
    case OUTCOME_RESET:
    case OUTCOME_INVALID: /* to us the same: no answer came */
        return failures->reset;
    default:
        return false;
    }
}

static enum board_outcome failure_of(enum outcome outcome)
{
    return outcome == OUTCOME_CONNECT_FAILURE || outcome == OUTCOME_TLS_FAILURE
               ? BOARD_UNREACHABLE
               : BOARD_BAD;
}

static bool has_trial(const struct exchange *exchange)
{
    return admission_is_trial(exchange) || exchange->endpoint_trial != 0;
}

static void book_trials(struct exchange *exchange, enum board_outcome booked)
{
    const enum board_outcome outcome = booked == BOARD_UNREACHABLE    ? BOARD_BAD
                                       : booked == BOARD_SERVER_ERROR ? BOARD_GOOD
                                                                      : booked;
    const struct target_service *target = exchange->service->target;
    uint64_t now_ms = core_now_ms(exchange->worker);

    if (exchange->endpoint_trial != 0)
        board_book_trial(
            target->endpoints[exchange->endpoint_index].board, exchange->endpoint_trial,
            booked == BOARD_SERVER_ERROR ? BOARD_BAD : outcome, exchange->client, now_ms);
    if (exchange->trial != 0)
        board_book_trial(target->board, exchange->trial, outcome, exchange->client, now_ms);
    if (exchange->route_trial != 0) /* a connection failure says nothing about a route */
        board_book_trial(admission_route(exchange), exchange->route_trial,
                         booked == BOARD_UNREACHABLE ? BOARD_VOID : outcome,
                         exchange->client, now_ms);
    exchange->endpoint_trial = exchange->trial = exchange->route_trial = 0;
    extra_trial_end(&exchange->extra_trial);
}

static void book(struct exchange *exchange, uint32_t index, enum board_outcome outcome)
{
    const struct target_service *target = exchange->service->target;
    struct board_slot *endpoint = target->endpoints[index].board;
    const struct board_slot *route = admission_route(exchange);
    const struct board_call call = call_of(exchange);

    board_book_with_route(exchange->worker->books, endpoint, route, outcome, call.client,
                          call.now_ms);
    failure_run_record(endpoint, outcome == BOARD_GOOD, call.client, call.now_ms);
    if (outcome != BOARD_BAD)
        return;
    struct board *board = exchange->worker->board;
    extra_trial_note_failure(board, target->board, exchange->request_class, &call);
    if (route != NULL)
        extra_trial_note_failure(board, route, exchange->request_class, &call);
}

void admission_answered(struct exchange *exchange, unsigned status)
{
    const struct target_service *target = exchange->service->target;
    const enum board_outcome outcome =
        conditions_has_status(&target->failures, status) ? BOARD_BAD
        : status >= 500 && target->ejects_on_5xx         ? BOARD_SERVER_ERROR
                                                         : BOARD_GOOD;

    exchange->is_booked = true;
    if (detour_is_taken(exchange)) /* the other gateway's to book */
        return;
    book(exchange, exchange->endpoint_index, outcome);
    if (has_trial(exchange))
        book_trials(exchange, outcome);
}

void admission_ended(struct exchange *exchange, enum outcome outcome)
{
    enum board_outcome what = BOARD_VOID;

    if (!detour_is_taken(exchange) &&
        is_failure(&exchange->service->target->failures, outcome))
        what = failure_of(outcome);
    if (what != BOARD_VOID && !exchange->is_booked)
        book(exchange, exchange->endpoint_index, what);
    if (has_trial(exchange))
        book_trials(exchange, what);
    exchange->is_booked = exchange->is_admitted = false;
}

void admission_hedge_ended(struct exchange *exchange, uint32_t index, enum outcome outcome)
{
    if (is_failure(&exchange->service->target->failures, outcome))
        book(exchange, index, failure_of(outcome));
}

void admission_leave(struct exchange *exchange)
{
    if (admission_is_trial(exchange)) /* no attempt was made */
        book_trials(exchange, BOARD_VOID);
    exchange->is_admitted = exchange->was_extra_trial = false;
}
