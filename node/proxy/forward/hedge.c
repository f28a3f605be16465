/* Hedged requests. A hedge keeps its own state until it wins, and then becomes the
 * exchange's current attempt. Each hedge is one more request for the endpoints, so hedging
 * is off unless a policy enables it, and it has a budget. */
#include "node/proxy/forward/hedge.h"

#include "base/time.h"
#include "node/proxy/balancer/breaker_track.h"
#include "node/proxy/balancer/evidence.h"
#include "node/proxy/balancer/hang.h"
#include "node/proxy/balancer/pick_endpoint.h"
#include "node/proxy/balancer/resend.h"
#include "node/proxy/exchange/tracing.h"
#include "node/proxy/exchange/trailers.h"
#include "node/proxy/forward/attempt.h"
#include "node/proxy/forward/exchange_lifecycle.h"
#include "node/proxy/forward/interim.h"
#include "node/proxy/forward/response.h"
#include "node/proxy/upstream/connection_pool.h"
#include "node/proxy/upstream/resolve.h"
#include "node/proxy/upstream/upstream.h"

#include <stdlib.h>

struct hedge {
    struct exchange *exchange;
    struct hedge *next; /* the next younger hedge, or the next free one */
    struct endpoint *endpoint;
    struct upstream *upstream;
    uint32_t index; /* of the endpoint */
    struct attempt_span span;
    uint64_t attempt_us, attempt_ms;
    bool was_reused, is_sent, is_broken;
    bool is_resend; /* see hedge_resend */
    uint8_t interim_count;
};

/* ---- ending a hedge ---- */

static void release(struct hedge *hedge)
{
    struct exchange *exchange = hedge->exchange;
    struct worker *worker = exchange->worker;
    struct hedge **at = &exchange->hedges;

    while (*at != hedge)
        at = &(*at)->next;
    *at = hedge->next;
    hedge->next = worker->free_hedges;
    worker->free_hedges = hedge;
}

static void end(struct hedge *hedge, enum outcome outcome)
{
    struct exchange *exchange = hedge->exchange;
    const struct evidence_attempt attempt = {.upstream = hedge->upstream,
                                             .began_ms = hedge->attempt_ms,
                                             .was_reused = hedge->was_reused};
    const enum outcome evidence = evidence_hedge_outcome(exchange, &attempt, outcome);

    pick_endpoint_leave(exchange->worker, exchange->service, hedge->index,
                        hedge->attempt_us, outcome, evidence, 0);
    if (hedge->span.id != 0)
        tracing_attempt_end(exchange, &hedge->span,
                            &(struct attempt_end){.endpoint_index = hedge->index,
                                                  .begun_us = hedge->attempt_us,
                                                  .outcome = outcome});
    breaker_track_hedge_ended(exchange, hedge->index, evidence);
    upstream_close(hedge->upstream);
    release(hedge);
}

void hedge_cancel(struct exchange *exchange)
{
    exchange->hedge_due_ms = UINT64_MAX;
    while (exchange->hedges != NULL)
        end(exchange->hedges, OUTCOME_CANCELLED);
}

void hedge_free_all(struct worker *worker)
{
    struct hedge *hedge;
    while ((hedge = worker->free_hedges) != NULL) {
        worker->free_hedges = hedge->next;
        free(hedge);
    }
}

/* ---- becoming the current attempt ---- */

static void take_over(struct hedge *hedge)
{
    struct exchange *exchange = hedge->exchange;
    uint32_t per_try_ms = exchange->plan->policy->retry.per_try_ms;

    exchange->endpoint = hedge->endpoint;
    list_append(&hedge->endpoint->exchanges, &exchange->at_endpoint);
    exchange->endpoint_index = hedge->index;
    exchange->upstream = hedge->upstream;
    exchange->span = hedge->span;
    exchange->attempt_us = hedge->attempt_us;
    exchange->attempt_ms = hedge->attempt_ms;
    if (exchange->active_ms < hedge->attempt_ms) /* the header timeout is per attempt */
        exchange->active_ms = hedge->attempt_ms;
    exchange->took_us = 0;
    exchange->interim_count = 0;
    exchange->is_unprocessed = exchange->has_local_error = false;
    exchange->was_reused = hedge->was_reused;
    exchange->upstream_broken = hedge->is_broken;
    hedge->upstream->events = &response_events;
    hedge->upstream->user = exchange;
    exchange->phase = hedge->is_sent ? PHASE_SENT : PHASE_CONNECT;
    if (!hedge->is_sent)
        exchange->try_due_ms = worker_deadline_after(
            exchange->worker, exchange->service->target->connect_timeout_ms);
    else
        exchange->try_due_ms = per_try_ms == 0
                                   ? UINT64_MAX
                                   : worker_deadline_after(exchange->worker, per_try_ms);
    release(hedge);
    hang_watch_attempt(exchange);
    exchange_rearm(exchange);
}

bool hedge_take_over(struct exchange *exchange)
{
    if (exchange->hedges == NULL)
        return false;
    take_over(exchange->hedges);
    return true;
}

static void count(struct exchange *exchange, enum hedge_result result)
{
    struct service_live *live = exchange->service->live;

    worker_metrics_hedge(&exchange->worker->counts, &live->counts, live->name, result);
}

/* ---- upstream events ---- */

static void send_all(struct hedge *hedge)
{
    struct send_vec send_vec;

    tracing_write_parent(hedge->exchange, &hedge->span);
    attempt_gather(hedge->exchange, &send_vec);
    hedge->is_sent = true;
    if (upstream_send(hedge->upstream, &send_vec) == CONN_FAILED)
        end(hedge, OUTCOME_RESET);
}

static void on_connected(struct upstream *upstream, bool is_connected)
{
    struct hedge *hedge = upstream->user;

    hedge->upstream = upstream;
    if (is_connected)
        send_all(hedge);
    else
        end(hedge, OUTCOME_CONNECT_FAILURE);
}

/* If the first attempt is only slow, its copy may fail because of it: a conflict, a limit
 * on parallel requests, or a 404 for what the first one has deleted. */
static bool may_be_worse(const struct exchange *exchange, unsigned status)
{
    const bool is_write =
        exchange->method == HTTP_METHOD_PUT || exchange->method == HTTP_METHOD_DELETE;

    return status >= (is_write ? 400u : 500u) || status == 409 || status == 423 ||
           status == 429;
}

/* An HTTP/2 response that arrives in one piece reports its trailers just before its
 * headers. */
static void on_trailers(struct upstream *upstream, struct slice lines)
{
    struct exchange *exchange = ((struct hedge *)upstream->user)->exchange;

    trailers_add(exchange, &exchange->response_trailers,
                 lines); /* dropped if out of memory */
}

static void drop_trailers(struct exchange *exchange)
{
    block_give(&exchange->worker->blocks, exchange->response_trailers);
    exchange->response_trailers = NULL;
}

static void on_response(struct upstream *upstream, const struct http_message *message,
                        struct slice rest)
{
    struct hedge *hedge = upstream->user;
    struct exchange *exchange = hedge->exchange;

    if (message->status == 101 ||
        (message->status < 200 && ++hedge->interim_count > INTERIM_MAX)) {
        drop_trailers(exchange);
        end(hedge, OUTCOME_INVALID);
        return;
    }
    if (message->status < 200)
        return;
    if (hedge->is_resend && may_be_worse(exchange, message->status) &&
        suspicion_hang(hang_suspicion(exchange, exchange->endpoint->live.suspicion)) !=
            HANG_CONFIRMED) {
        hang_note_response(exchange->service, hedge->index);
        drop_trailers(exchange);
        end(hedge, message->status >= 500 ? OUTCOME_ERROR_STATUS : OUTCOME_CANCELLED);
        return;
    }
    count(exchange, HEDGE_WON);
    if (hedge->is_resend &&
        hang_resend_won(exchange, worker_now_ms(exchange->worker) - hedge->attempt_ms))
        attempt_time_out(exchange);
    else
        attempt_cancel(exchange);
    take_over(hedge);
    response_events.responded(upstream, message, rest);
}

static void on_received(struct upstream *upstream, struct slice data)
{
    (void)data;
    end(upstream->user, OUTCOME_INVALID);
}

static void on_ended(struct upstream *upstream, enum upstream_end how)
{
    struct hedge *hedge = upstream->user;
    /* A closed kept-alive connection or a refused stream is not the endpoint's failure. */
    bool is_stale =
        how == UPSTREAM_UNPROCESSED || (hedge->was_reused && !upstream->has_responded);

    end(hedge, how == UPSTREAM_INVALID ? OUTCOME_INVALID
               : is_stale              ? OUTCOME_CANCELLED
                                       : OUTCOME_RESET);
}

static void on_drained(struct upstream *upstream, bool is_broken)
{
    struct hedge *hedge = upstream->user;

    hedge->is_broken |= is_broken; /* a response may still arrive */
}

static const struct upstream_events hedge_events = {.connected = on_connected,
                                                    .responded = on_response,
                                                    .received = on_received,
                                                    .trailers = on_trailers,
                                                    .ended = on_ended,
                                                    .drained = on_drained};

/* ---- starting a hedge ---- */

void hedge_arm(struct exchange *exchange)
{
    const struct hedge_plan *plan = exchange->plan->policy->hedge;

    if (plan == NULL || exchange->hedge_count > 0 || !exchange->is_repeatable ||
        !resend_may_go_elsewhere(exchange))
        return;
    if (exchange->retries == 0)
        hedge_budget_earn(&exchange->service->live->hedge_budget, plan->budget);
    exchange->hedge_due_ms = exchange->attempt_ms + plan->after_ms;
}

bool hedge_is_due(const struct exchange *exchange, uint64_t now_ms)
{
    return exchange->hedge_due_ms <= now_ms && exchange->phase >= PHASE_RESOLVE &&
           exchange->phase <= PHASE_SENT;
}

static struct hedge *hedge_new(struct exchange *exchange)
{
    struct worker *worker = exchange->worker;
    struct hedge *hedge = worker->free_hedges;

    if (hedge != NULL) {
        worker->free_hedges = hedge->next;
    } else {
        hedge = malloc(sizeof *hedge);
        if (hedge == NULL)
            return NULL;
        worker->allocated++;
    }
    *hedge = (struct hedge){.exchange = exchange};
    struct hedge **last = &exchange->hedges;
    while (*last != NULL)
        last = &(*last)->next;
    *last = hedge;
    return hedge;
}

/* Returns NULL if no address is known. */
static const struct address *address_of(struct endpoint *endpoint, struct address *storage)
{
    return connection_pool_endpoint_address(endpoint, NULL, storage) == RESOLVER_READY
               ? storage
               : NULL;
}

static void begin(struct exchange *exchange, uint32_t index, uint64_t at_us, bool is_resend)
{
    struct endpoint *endpoint = exchange->service->endpoints[index];
    const struct connection_request request = {.peer = exchange->downstream->peer,
                                               .client = exchange->forwarded_client};
    const struct address *address;
    struct address storage;

    if (!pick_endpoint_enter(exchange->worker, exchange->service, index))
        return;
    struct upstream *upstream = connection_pool_take(endpoint, &request);
    bool was_reused = upstream != NULL && upstream->is_connected;

    if (upstream == NULL) {
        if ((address = address_of(endpoint, &storage)) == NULL ||
            (upstream = connection_pool_connect(endpoint, address, &request)) == NULL) {
            endpoint_live_drop(&endpoint->live); /* as if no other endpoint existed */
            return;
        }
    }
    struct hedge *hedge = hedge_new(exchange);
    if (hedge == NULL) {
        upstream_close(upstream);
        endpoint_live_drop(&endpoint->live);
        return;
    }
    upstream_use(upstream, &hedge_events, hedge, (enum http_method)exchange->method);
    upstream->gives_trailers = trailers_reach_client(exchange);
    hedge->endpoint = endpoint;
    hedge->upstream = upstream;
    hedge->index = index;
    hedge->span = tracing_attempt(exchange);
    hedge->attempt_us = at_us;
    hedge->attempt_ms = worker_now_ms(exchange->worker);
    hedge->was_reused = was_reused;
    hedge->is_resend = is_resend;
    count(exchange, HEDGE_SENT);
    if (upstream->is_connected) /* otherwise sent by on_connected() */
        send_all(hedge);
}

void hedge_start(struct exchange *exchange)
{
    uint64_t at_us = time_monotonic_us();

    exchange->hedge_due_ms = UINT64_MAX;
    if (!resend_has_whole_body(exchange))
        return;
    uint32_t index = pick_endpoint_for_hedge(exchange, at_us);
    if (index == BALANCE_NONE)
        return;
    exchange->hedge_count++;
    if (!hedge_budget_take(&exchange->service->live->hedge_budget)) {
        count(exchange, HEDGE_OVER_BUDGET);
        return;
    }
    if (exchange->tried_count < BALANCE_TRIED_MAX)
        exchange->tried[exchange->tried_count++] = index;
    if (exchange->hedge_count < exchange->plan->policy->hedge->max)
        exchange->hedge_due_ms =
            worker_now_ms(exchange->worker) + exchange->plan->policy->hedge->after_ms;
    begin(exchange, index, at_us, false);
}

void hedge_resend(struct exchange *exchange, uint32_t index)
{
    if (exchange->tried_count < BALANCE_TRIED_MAX)
        exchange->tried[exchange->tried_count++] = index;
    begin(exchange, index, time_monotonic_us(), true);
}
