/* Bulkhead admission and queueing. A released slot goes to the first waiting request at
 * once, but that request's attempt starts later in the same loop iteration. Starting it
 * from inside an exchange that is ending would be unsafe, and a series of failures would
 * recurse deeply. */
#include "node/proxy/forward/bulkhead_queue.h"

#include "base/time.h"
#include "node/proxy/balancer/breaker_track.h"
#include "node/proxy/exchange/exchange.h"
#include "node/proxy/exchange/filter.h"
#include "node/proxy/forward/attempt.h"
#include "node/proxy/forward/breaker_check.h"
#include "node/proxy/forward/endpoint_wait.h"
#include "node/proxy/forward/exchange_lifecycle.h"
#include "node/proxy/forward/fair_share.h"
#include "node/proxy/forward/peer_relay_in.h"
#include "node/proxy/forward/ramp.h"
#include "node/proxy/forward/service_headroom.h"

static bool is_adaptive(const struct target_service *target)
{
    return target->concurrency.least < target->concurrency.most;
}

static unsigned first_rank(unsigned tier)
{
    return 2 * tier;
}

static unsigned rank_of(const struct exchange *exchange)
{
    return first_rank(exchange->tier) + exchange->goes_first;
}

/* Sums the counts of the tiers or ranks from `first` up to, but not including, `end`. */
static uint32_t sum_tiers(const _Atomic uint32_t *counts, unsigned first, unsigned end)
{
    uint32_t sum = 0;

    for (unsigned tier = first; tier < end; tier++)
        sum += atomic_load(&counts[tier]);
    return sum;
}

/* Slots held by less important requests. Mirrored requests are the least important. */
static uint32_t held_below(const struct bulkhead_state_node *node, unsigned tier)
{
    const uint32_t all = atomic_load(&node->bulkhead.in_flight);
    const uint32_t others = sum_tiers(node->held, tier, POLICY_TIERS);

    return tier == 0 || others > all ? 0 : all - others;
}

static uint32_t concurrency_for(const struct worker_config_service *service, unsigned tier)
{
    const struct concurrency_limits *limits = &service->target->concurrency;
    const struct bulkhead_state_node *node = service->live->bulkhead.node;

    if (!is_adaptive(service->target))
        return limits->most;
    const uint32_t lesser = held_below(node, tier);
    return lesser > 0 || sum_tiers(node->waiting, 0, first_rank(tier)) > 0
               ? concurrency_node_limit_above(&node->concurrency, limits, lesser)
               : concurrency_node_limit(&node->concurrency, limits);
}

/* The lower of a service's two limits, for a request of that tier. A configured concurrency
 * limit replaces the default bulkhead. *ret_kind is the limit that applies. */
static struct bulkhead_limits limits_of_service(const struct worker_config_service *service,
                                                unsigned tier, enum limit_kind *ret_kind)
{
    struct bulkhead_limits limits = service->target->bulkhead;

    *ret_kind = LIMIT_KIND_SERVICE_BULKHEAD;
    if (service->target->concurrency.most == 0)
        return limits;
    const uint32_t limit = concurrency_for(service, tier);
    if (limits.in_flight == 0 || limits.exempts_streams || limit < limits.in_flight) {
        limits.in_flight = limit;
        *ret_kind = LIMIT_KIND_CONCURRENCY;
    }
    limits.exempts_streams = false;
    limits.goes_first = is_adaptive(service->target) &&
                        sum_tiers(service->live->bulkhead.node->waiting, first_rank(tier),
                                  BULKHEAD_QUEUE_RANKS) == 0;
    return limits;
}

/* The limits of the next bulkhead that the exchange has to pass. */
static struct bulkhead_limits limits_of(const struct exchange *exchange,
                                        enum limit_kind *ret_kind)
{
    *ret_kind = LIMIT_KIND_ROUTE_BULKHEAD;
    if (exchange->bulkhead_count == 0)
        return exchange->plan->options->bulkhead;
    struct bulkhead_limits limits =
        limits_of_service(exchange->service, exchange->tier, ret_kind);
    const struct target_service *target = exchange->service->target;
    /* Only `max` is a hard bound. Below it, nothing has to be preempted. */
    if (exchange->claim.asks_at != NULL && *ret_kind == LIMIT_KIND_CONCURRENCY) {
        const bool is_bounded = target->bulkhead.in_flight > 0 &&
                                !target->bulkhead.exempts_streams &&
                                target->bulkhead.in_flight < target->concurrency.most;
        limits.in_flight =
            is_bounded ? target->bulkhead.in_flight : target->concurrency.most;
    }
    return limits;
}

/* These may stay open for hours before the upstream sends response headers, if any. */
static bool is_stream(const struct exchange *exchange)
{
    return exchange->is_raw || exchange->is_grpc || exchange->accepts_events;
}

/* The latest end of the wait that leaves time for a response; 0: it cannot wait. */
static uint64_t latest_ms(const struct exchange *exchange, uint32_t wait_ms)
{
    uint64_t now_ms = worker_now_ms(exchange->worker);
    uint64_t needed_ms = exchange->service->live->usual_us / 1000;

    if (exchange->total_due_ms == UINT64_MAX ||
        now_ms + wait_ms + needed_ms < exchange->total_due_ms)
        return now_ms + wait_ms;
    return now_ms + needed_ms >= exchange->total_due_ms
               ? 0
               : exchange->total_due_ms - needed_ms;
}

/* The queue is ordered by rank, and then by arrival. */
static void insert_by_rank(struct exchange *exchange, struct bulkhead_state *bulkhead)
{
    struct list_link *before = bulkhead->waiting.prev;

    while (before != &bulkhead->waiting &&
           rank_of(container_of(before, struct exchange, in_queue)) < rank_of(exchange))
        before = before->prev;
    list_insert_after(before, &exchange->in_queue);
}

static void advance(struct worker *worker, struct bulkhead_state *bulkhead);

/* A request that goes first polls for whether it may preempt another. */
static void keep_waiting(struct exchange *exchange, struct bulkhead_state *bulkhead)
{
    struct fair_share *share = &bulkhead->node->share;
    const uint64_t poll_ms = worker_deadline_after(exchange->worker, FAIR_SHARE_POLL_MS);
    const uint64_t due_ms = exchange->claim.wait_due_ms;

    exchange->try_due_ms = exchange->goes_first && poll_ms < due_ms ? poll_ms : due_ms;
    exchange_rearm(exchange);
    if (!exchange->goes_first)
        return;
    advance(exchange->worker, bulkhead);
    if (exchange->waits_at == NULL)
        return;
    if (fair_share_standing(exchange, share) != FAIR_SHARE_PREEMPTS) {
        fair_share_withdraw(exchange);
        return;
    }
    fair_share_ask(exchange, share);
    advance(exchange->worker, bulkhead); /* an adaptive limit may now have capacity */
}

static void queue(struct exchange *exchange, struct bulkhead_state *bulkhead,
                  uint32_t wait_ms)
{
    exchange->waits_at = bulkhead;
    atomic_fetch_add(&bulkhead->node->waiting[rank_of(exchange)], 1);
    exchange->waits_since_us = time_monotonic_us();
    insert_by_rank(exchange, bulkhead);
    exchange->phase = PHASE_QUEUE;
    exchange->claim.wait_due_ms = latest_ms(exchange, wait_ms);
    bulkhead_queue_due(exchange);
}

static void dequeue(struct exchange *exchange, struct bulkhead_state *bulkhead)
{
    atomic_fetch_sub(&bulkhead->node->waiting[rank_of(exchange)], 1);
    if (exchange->is_over_queue)
        atomic_fetch_sub(&bulkhead->node->over_queue, 1);
    /* The queues of other workers may have waited for this request. */
    bulkhead->bulkhead.has_news |= exchange->goes_first;
    exchange->goes_first = exchange->is_over_queue = false;
    exchange->claim.wait_due_ms = 0;
    fair_share_withdraw(exchange);
    exchange->waited_us += time_monotonic_us() - exchange->waits_since_us;
    exchange->waits_at = NULL;
}

/* Reports the limit of the bulkhead that the exchange did not pass. */
static enum limit_kind report(const struct exchange *exchange)
{
    enum limit_kind kind;

    limits_of(exchange, &kind);
    limit_report(exchange->worker, kind,
                 kind == LIMIT_KIND_ROUTE_BULKHEAD ? exchange->plan->route
                                                   : exchange->service->target->name);
    return kind;
}

void bulkhead_queue_report_slot(const struct exchange *exchange, unsigned index)
{
    enum limit_kind kind = LIMIT_KIND_ROUTE_BULKHEAD;

    if (index == 0)
        limit_report(exchange->worker, kind, exchange->plan->route);
    else if (limits_of_service(exchange->service, exchange->tier, &kind).in_flight > 0)
        limit_report(exchange->worker, kind, exchange->service->target->name);
}

static void reject(struct exchange *exchange)
{
    exchange_fail(exchange, report(exchange) == LIMIT_KIND_CONCURRENCY
                                ? REASON_CONCURRENCY_LIMIT
                                : REASON_BULKHEAD_FULL);
}

/* The least important request that waits on this worker, or NULL. */
static struct exchange *last_waiting(const struct bulkhead_state *bulkhead)
{
    return list_is_empty(&bulkhead->waiting)
               ? NULL
               : container_of(bulkhead->waiting.prev, struct exchange, in_queue);
}

/* If the queue is full, a less important request is rejected to make space. If that
 * request waits on another worker, the queue is too long until that worker has run
 * evict(). */
static enum bulkhead_result request_slot(struct exchange *exchange,
                                         struct bulkhead_state *bulkhead,
                                         struct bulkhead_limits limits)
{
    struct bulkhead_state_node *node = bulkhead->node;
    enum bulkhead_result result = bulkhead_enter(&bulkhead->bulkhead, &limits);
    struct exchange *last;

    if (result == BULKHEAD_ENTERED) {
        bulkhead_state_settle(exchange->worker, bulkhead);
        return result;
    }
    const enum fair_share_standing standing = fair_share_standing(exchange, &node->share);
    exchange->goes_first = standing != FAIR_SHARE_EQUAL;
    while (result == BULKHEAD_FULL && (last = last_waiting(bulkhead)) != NULL &&
           rank_of(last) < rank_of(exchange) && !last->is_over_queue) {
        reject(last);
        result = bulkhead_enter(&bulkhead->bulkhead, &limits);
    }
    const uint32_t lesser =
        result == BULKHEAD_FULL ? sum_tiers(node->waiting, 0, rank_of(exchange)) : 0;
    if (lesser > 0) {
        limits.queue += lesser;
        result = bulkhead_enter(&bulkhead->bulkhead, &limits);
        bulkhead->bulkhead.has_news = true;
    }
    /* Even without a queue, a request must wait for the slot that is preempted for it. */
    if (result == BULKHEAD_FULL && standing == FAIR_SHARE_PREEMPTS) {
        limits.queue += limits.in_flight / 2;
        limits.wait_ms = FAIR_SHARE_WAIT_MS;
        result = bulkhead_enter(&bulkhead->bulkhead, &limits);
        exchange->is_over_queue = result == BULKHEAD_QUEUED;
        atomic_fetch_add(&node->over_queue, exchange->is_over_queue);
    }
    exchange->goes_first &= result == BULKHEAD_QUEUED;
    bulkhead_state_settle(exchange->worker, bulkhead);
    return result;
}

/* Takes this worker's least important requests out of a queue that is too long, and appends
 * them to `evicted`. */
static void evict(struct bulkhead_state *bulkhead, struct list_link *evicted)
{
    struct bulkhead_state_node *node = bulkhead->node;
    struct exchange *last;
    enum limit_kind kind;

    while ((last = last_waiting(bulkhead)) != NULL) {
        const uint32_t limit =
            limits_of(last, &kind).queue + atomic_load(&node->over_queue);
        if (atomic_load(&node->bulkhead.queued) <= limit ||
            sum_tiers(node->waiting, 0, rank_of(last)) > 0 ||
            atomic_exchange(&node->is_evicting, true))
            return;
        if (atomic_load(&node->bulkhead.queued) > limit) {
            bulkhead_queue_cancel_wait(last);
            list_append(evicted, &last->in_queue);
        }
        atomic_store(&node->is_evicting, false);
    }
}

/* `bulkhead` is NULL if there is no limit. */
static void pass(struct exchange *exchange, struct bulkhead_state *bulkhead)
{
    if (bulkhead != NULL && exchange->bulkhead_count == 1 &&
        is_adaptive(exchange->service->target)) {
        bulkhead->held[exchange->tier]++;
        atomic_fetch_add(&bulkhead->node->held[exchange->tier], 1);
    }
    if (bulkhead != NULL)
        fair_share_take(exchange, exchange->bulkhead_count, &bulkhead->node->share);
    exchange->bulkheads[exchange->bulkhead_count++] = bulkhead;
}

void bulkhead_queue_enter(struct exchange *exchange)
{
    while (exchange->bulkhead_count < EXCHANGE_BULKHEADS) {
        /* A request does not queue for a service whose breaker is open. */
        if (exchange->bulkhead_count == 1) {
            if (!breaker_check_allow(exchange))
                return;
            exchange->is_admitted = true;
        }
        enum limit_kind kind;
        const struct bulkhead_limits limits = limits_of(exchange, &kind);
        if (exchange->worker->headroom.is_low && exchange->bulkhead_count == 1 &&
            limits.exempts_streams && service_headroom_refuses(exchange))
            return;
        const bool is_exempt =
            (limits.exempts_streams || limits.in_flight == 0) && is_stream(exchange);
        const bool is_in_ramp =
            exchange->bulkhead_count == 1 && !is_exempt && ramp_applies(exchange);
        if (is_in_ramp && ramp_delays(exchange))
            return;
        if (is_exempt || (limits.in_flight == 0 && !is_in_ramp)) {
            pass(exchange, NULL);
            continue;
        }
        struct bulkhead_state *bulkhead =
            exchange->bulkhead_count == 0
                ? worker_config_bulkhead(exchange->worker_config, exchange->plan)
                : &exchange->service->live->bulkhead;
        if (bulkhead == NULL) { /* out of memory */
            exchange_fail(exchange, REASON_OVERLOADED);
            return;
        }
        const enum bulkhead_result result = request_slot(exchange, bulkhead, limits);
        if (result != BULKHEAD_ENTERED && kind == LIMIT_KIND_CONCURRENCY &&
            is_adaptive(exchange->service->target))
            concurrency_node_holds_back(&bulkhead->node->concurrency);
        if (result == BULKHEAD_FULL) {
            reject(exchange);
            return;
        }
        if (result == BULKHEAD_QUEUED) {
            queue(exchange, bulkhead,
                  exchange->is_over_queue ? FAIR_SHARE_WAIT_MS : limits.wait_ms);
            return;
        }
        pass(exchange, bulkhead);
    }
    exchange->phase = PHASE_WAIT;
    attempt_start(exchange);
}

static void advance(struct worker *worker, struct bulkhead_state *bulkhead);

void bulkhead_queue_due(struct exchange *exchange)
{
    struct bulkhead_state *bulkhead = exchange->waits_at;

    if (bulkhead == NULL && exchange->ramp_due_ms != 0 && exchange->bulkhead_count == 1) {
        ramp_resume(exchange);
        return;
    }
    if (bulkhead != NULL && exchange->claim.wait_due_ms > worker_now_ms(exchange->worker)) {
        keep_waiting(exchange, bulkhead);
    } else if (exchange->is_over_queue) {
        reject(exchange);
    } else {
        if (bulkhead != NULL)
            report(exchange);
        exchange_fail(exchange, REASON_QUEUE_TIMEOUT);
    }
}

/* Whether a request that goes first waits on another worker. */
static bool yields(const struct exchange *exchange, const struct bulkhead_state *bulkhead)
{
    return !exchange->goes_first &&
           atomic_load(&bulkhead->node->waiting[rank_of(exchange) + 1]) > 0;
}

/* Gives free slots to this worker's waiting requests. */
static void advance(struct worker *worker, struct bulkhead_state *bulkhead)
{
    while (!list_is_empty(&bulkhead->waiting)) {
        struct exchange *next =
            container_of(bulkhead->waiting.next, struct exchange, in_queue);
        enum limit_kind kind;
        const struct bulkhead_limits limits = limits_of(next, &kind);
        if (next->goes_first)
            bulkhead_called(
                &bulkhead->bulkhead); /* the others wait for it: no taking turns */
        if (yields(next, bulkhead) || !bulkhead_advance(&bulkhead->bulkhead, &limits))
            break;
        list_remove(&next->in_queue);
        dequeue(next, bulkhead);
        pass(next, bulkhead);
        next->try_due_ms = UINT64_MAX;
        /* The breaker may have changed since, but a second check would lose a trial. */
        next->is_admitted = breaker_track_is_trial(next);
        list_append(&worker->queues.ready, &next->in_queue);
    }
    bulkhead_state_settle(worker, bulkhead);
}

void bulkhead_queue_release(struct worker *worker, struct bulkhead_state *bulkhead)
{
    if (bulkhead == NULL)
        return;
    bulkhead_leave(&bulkhead->bulkhead);
    advance(worker, bulkhead);
}

bool bulkhead_queue_try(struct worker *worker, const struct worker_config_service *service,
                        struct bulkhead_state **ret_bulkhead)
{
    enum limit_kind kind;
    struct bulkhead_limits limits = limits_of_service(service, 0, &kind);
    struct bulkhead_state *bulkhead = &service->live->bulkhead;

    (void)worker;
    *ret_bulkhead = NULL;
    limits.queue = 0;
    if (limits.in_flight == 0)
        return true;
    if (bulkhead_enter(&bulkhead->bulkhead, &limits) != BULKHEAD_ENTERED)
        return false; /* with no queue there is nothing to settle */
    *ret_bulkhead = bulkhead;
    return true;
}

uint32_t bulkhead_queue_limit(const struct worker_config_service *service)
{
    enum limit_kind kind;

    return limits_of_service(service, 0, &kind).in_flight;
}

void bulkhead_queue_record_latency(struct exchange *exchange, uint64_t took_us,
                                   uint64_t now_us)
{
    struct worker *worker = exchange->worker;
    const struct target_service *target = exchange->service->target;
    struct service_live *live = exchange->service->live;

    live->usual_us = live->usual_us == 0 ? took_us : (live->usual_us * 7 + took_us) / 8;
    if (target->concurrency.most == 0)
        return;
    struct bulkhead_state_node *node = live->bulkhead.node;
    concurrency_node_sample(&node->concurrency, &target->concurrency, took_us,
                            atomic_load(&node->bulkhead.in_flight),
                            now_us + worker->wall_offset_ms * 1000);
    worker_metrics_concurrency(
        &worker->counts, &live->counts, live->name,
        concurrency_node_limit(&node->concurrency, &target->concurrency));
}

static void release_last(struct exchange *exchange)
{
    struct bulkhead_state *bulkhead = exchange->bulkheads[--exchange->bulkhead_count];

    fair_share_give(exchange, exchange->bulkhead_count);
    if (bulkhead != NULL && bulkhead->held[exchange->tier] > 0) {
        bulkhead->held[exchange->tier]--;
        atomic_fetch_sub(&bulkhead->node->held[exchange->tier], 1);
    }
    bulkhead_queue_release(exchange->worker, bulkhead);
}

void bulkhead_queue_response_streams(struct exchange *exchange)
{
    enum limit_kind kind;

    if (!limits_of_service(exchange->service, exchange->tier, &kind).exempts_streams)
        return;
    bulkhead_queue_leave_service(exchange);
    bulkhead_queue_has_endpoint(exchange); /* it still counts at its endpoint */
    peer_relay_in_leave(exchange);
}

void bulkhead_queue_leave_service(struct exchange *exchange)
{
    fair_share_withdraw(exchange);
    fair_share_give(exchange, 1); /* at an endpoint, it is counted without a bulkhead */
    while (exchange->bulkhead_count > 1)
        release_last(exchange);
}

void bulkhead_queue_cancel_wait(struct exchange *exchange)
{
    struct bulkhead_state *bulkhead = exchange->waits_at;

    endpoint_wait_end(exchange);
    fair_share_withdraw(exchange);
    list_remove(&exchange->in_queue);
    if (bulkhead == NULL)
        return;
    dequeue(exchange, bulkhead);
    bulkhead_give_up(&bulkhead->bulkhead);
    bulkhead_state_settle(exchange->worker, bulkhead);
}

void bulkhead_queue_leave(struct exchange *exchange)
{
    bulkhead_queue_cancel_wait(exchange);
    bulkhead_queue_leave_service(exchange);
    while (exchange->bulkhead_count > 0)
        release_last(exchange);
}

/* ---- the limits of endpoints ---- */

/* NULL: the endpoints have no limits. */
static struct fair_share *endpoint_share(const struct exchange *exchange)
{
    const struct worker_config_service *service = exchange->service;

    return service->target->endpoint_in_flight > 0 ||
                   (service->target->endpoint_count > 0 &&
                    service->endpoints[0]->connection_limit > 0)
               ? &service->live->bulkhead.node->share
               : NULL;
}

bool bulkhead_queue_yields_endpoint(struct exchange *exchange)
{
    struct fair_share *share = endpoint_share(exchange);

    return share != NULL && exchange->retries == 0 && fair_share_yields(exchange, share);
}

void bulkhead_queue_has_endpoint(struct exchange *exchange)
{
    struct fair_share *share = endpoint_share(exchange);

    fair_share_withdraw(exchange);
    if (share != NULL && exchange->claim.slots[1].share == NULL)
        fair_share_take(exchange, 1, share);
}

bool bulkhead_queue_wait_endpoint(struct exchange *exchange, uint32_t tried_count)
{
    struct fair_share *share = endpoint_share(exchange);
    struct fair_share_claim *claim = &exchange->claim;

    if (share == NULL)
        return false;
    fair_share_give(exchange, 1); /* it holds no endpoint's slot */
    if (claim->wait_due_ms == 0)
        claim->wait_due_ms = worker_deadline_after(exchange->worker, FAIR_SHARE_WAIT_MS);
    if (claim->wait_due_ms <= worker_now_ms(exchange->worker) ||
        fair_share_standing(exchange, share) != FAIR_SHARE_PREEMPTS)
        return false;
    if (exchange->tried_count > tried_count)
        exchange->tried_count = tried_count;
    exchange->phase = PHASE_WAIT;
    exchange->try_due_ms = worker_deadline_after(exchange->worker, FAIR_SHARE_POLL_MS);
    exchange_rearm(exchange);
    fair_share_ask(exchange, share);
    return true;
}

void bulkhead_queue_run(struct worker *worker)
{
    struct list_link *link;

    if (atomic_load_explicit(&worker->is_woken, memory_order_relaxed) &&
        atomic_exchange(&worker->is_woken, false)) {
        struct list_link evicted;
        list_init(&evicted);
        fair_share_run(worker);
        list_each (&worker->queues.bulkheads, queued) {
            struct bulkhead_state *bulkhead =
                container_of(queued, struct bulkhead_state, in_queued);
            bulkhead_called(&bulkhead->bulkhead);
            advance(worker, bulkhead);
            evict(bulkhead, &evicted);
        }
        /* Not during the walk, because the end of an exchange may free a bulkhead. */
        while ((link = list_take_first(&evicted)) != NULL)
            reject(container_of(link, struct exchange, in_queue));
        filter_wake_all(worker);
        endpoint_wait_run(worker);
    }
    while ((link = list_take_first(&worker->queues.ready)) != NULL)
        bulkhead_queue_enter(container_of(link, struct exchange, in_queue));
}
