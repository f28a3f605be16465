/* A place that is given back goes to the first in line at once, but that one's
 * attempt starts later in the same turn of the loop: an exchange that ends is no
 * place to start another in, and a line of failures would be a deep stack. */
#include "node/proxy/gate.h"

#include "base/instant.h"
#include "node/proxy/admission.h"
#include "node/proxy/attempt.h"
#include "node/proxy/exchange.h"
#include "node/proxy/places.h"
#include "node/proxy/rate_wait.h"

void gate_init(struct gate *gate, char kind, struct slice name)
{
    *gate = (struct gate){.kind = kind, .name = name};
    list_init(&gate->waiting);
}

/* After anything was done to its bulkhead. */
static void settle(struct worker *worker, struct gate *gate)
{
    struct bulkhead *bulkhead = &gate->bulkhead;

    if (!bulkhead->is_lined)
        list_remove(&gate->in_lined);
    else if (!list_is_linked(&gate->in_lined))
        list_append(&worker->lined_gates, &gate->in_lined);
    if (!bulkhead->has_news)
        return;
    bulkhead->has_news = false;
    commons_call(&worker->ledger->commons, &worker->ear);
}

void gate_deinit(struct worker *worker, struct gate *gate)
{
    bulkhead_deinit(&gate->bulkhead);
    settle(worker, gate);
    commons_unref(&worker->ledger->commons, gate->bulkhead.node);
    gate->bulkhead.node = NULL;
}

/* Whether a limit is counted by all workers together. */
static bool is_common(const struct worker *worker, struct gate *gate, uint32_t limit)
{
    if (!core_is_common(worker, limit))
        return false;
    if (gate->bulkhead.node == NULL)
        gate->bulkhead.node = commons_ref(&worker->ledger->commons, gate->kind, gate->name,
                                          sizeof *gate->bulkhead.node);
    return gate->bulkhead.node != NULL;
}

/* Never above the limit: parts are rounded down. */
static struct bulkhead_limits part_of(const struct worker *worker, struct gate *gate,
                                      struct bulkhead_limits limits)
{
    if (limits.in_flight == 0 || worker->count == 1)
        return limits;
    if (is_common(worker, gate, limits.in_flight))
        limits.of_node = limits.in_flight;
    else
        limits.in_flight = (uint32_t)core_part(worker, limits.in_flight);
    /* Who waits burdens nobody: each worker has at least one place for that. */
    limits.queue = (uint32_t)worker_share(worker, limits.queue);
    return limits;
}

/* What one worker finds out by itself is about its own part, also where all count together:
 * there the parts may be more than the whole, which is looked at as well. */
static struct concurrency_limits concurrency_of(const struct worker *worker,
                                                const struct target_service *target)
{
    struct concurrency_limits limits = target->concurrency;
    const bool is_fixed = limits.least >= limits.most;

    if (core_is_common(worker, limits.most)) {
        if (!is_fixed)
            limits.most = (uint32_t)worker_share(worker, limits.most);
    } else {
        limits.most = (uint32_t)core_part(worker, limits.most);
    }
    limits.least = is_fixed ? limits.most : (uint32_t)worker_share(worker, limits.least);
    return limits;
}

/* Which of a service's limits is that of `concurrency`: the worker's, the node's. */
#define NARROWED_OWN  1u
#define NARROWED_NODE 2u

/* What is no exchange matters least. */
static uint32_t held_below(const struct gate *gate, unsigned tier)
{
    uint32_t held = tier == 0 ? 0 : gate->bulkhead.in_flight;

    for (unsigned above = tier; tier > 0 && above < POLICY_TIERS; above++)
        held -= gate->held[above];
    return held;
}

static bool is_ahead_of_last(const struct gate *gate, unsigned tier)
{
    return !list_is_empty(&gate->waiting) &&
           container_of(gate->waiting.prev, struct exchange, in_queue)->tier < tier;
}

static bool is_ahead_of_line(const struct gate *gate, unsigned tier)
{
    return list_is_empty(&gate->waiting) ||
           container_of(gate->waiting.next, struct exchange, in_queue)->tier < tier;
}

/* Both limits of a service, the lower of each, for a call of that tier. */
static struct bulkhead_limits limits_of_service(const struct worker *worker,
                                                const struct serving_service *service,
                                                unsigned tier, unsigned *ret_narrowed)
{
    struct bulkhead_limits limits =
        part_of(worker, &service->live->gate, service->target->bulkhead);

    *ret_narrowed = 0;
    if (service->target->concurrency.most == 0)
        return limits;
    const struct concurrency_limits own = concurrency_of(worker, service->target);
    const uint32_t lesser = held_below(&service->live->gate, tier);
    const uint32_t limit =
        lesser > 0 || is_ahead_of_last(&service->live->gate, tier)
            ? concurrency_limit_above(&service->live->concurrency, &own, lesser)
            : concurrency_limit(&service->live->concurrency, &own);
    const uint32_t most = service->target->concurrency.most;
    if (is_common(worker, &service->live->gate, most) &&
        (limits.of_node == 0 || most < limits.of_node)) {
        limits.of_node = most;
        *ret_narrowed |= NARROWED_NODE;
    }
    if (limits.in_flight == 0 || limit < limits.in_flight) {
        limits.in_flight = limit;
        *ret_narrowed |= NARROWED_OWN;
    }
    /* Other workers' lines wait for limits of their own, unless all share a bulkhead. */
    limits.goes_first = own.least < own.most &&
                        (limits.of_node == 0 || (*ret_narrowed & NARROWED_NODE) != 0) &&
                        is_ahead_of_line(&service->live->gate, tier);
    return limits;
}

/* This worker's part of the limits of the nth gate. */
static struct bulkhead_limits limits_of(const struct exchange *exchange, unsigned nth,
                                        struct gate *gate, unsigned *ret_narrowed)
{
    *ret_narrowed = 0;
    return nth == 0 ? part_of(exchange->worker, gate, exchange->plan->bulkhead)
                    : limits_of_service(exchange->worker, exchange->service, exchange->tier,
                                        ret_narrowed);
}

/* NULL: there is no limit, or no memory for one. */
static struct gate *gate_of(const struct exchange *exchange, unsigned nth)
{
    if (nth == 1)
        return &exchange->service->live->gate;
    return exchange->plan->bulkhead.in_flight == 0
               ? NULL
               : serving_gate(exchange->serving, exchange->plan);
}

/* Until when it may wait, so that there is time left for an answer; 0: not at all. */
static uint64_t latest_ms(const struct exchange *exchange, uint32_t wait_ms)
{
    uint64_t now_ms = core_now_ms(exchange->worker);
    uint64_t needed_ms = exchange->service->live->usual_us / 1000;

    if (exchange->total_due_ms == UINT64_MAX ||
        now_ms + wait_ms + needed_ms < exchange->total_due_ms)
        return now_ms + wait_ms;
    return now_ms + needed_ms >= exchange->total_due_ms
               ? 0
               : exchange->total_due_ms - needed_ms;
}

/* Who matters more goes first, and among equals who came first. */
static void stand_in_line(struct exchange *exchange, struct gate *gate)
{
    struct list_link *before = gate->waiting.prev;

    while (before != &gate->waiting &&
           container_of(before, struct exchange, in_queue)->tier < exchange->tier)
        before = before->prev;
    list_insert_after(before, &exchange->in_queue);
}

static void queue(struct exchange *exchange, struct gate *gate, uint32_t wait_ms)
{
    exchange->waits_at = gate;
    exchange->waits_since_us = instant_monotonic_us();
    stand_in_line(exchange, gate);
    exchange->phase = PHASE_QUEUE;
    exchange->try_due_ms = latest_ms(exchange, wait_ms);
    if (exchange->try_due_ms == 0)
        gate_due(exchange);
    else
        exchange_rearm(exchange);
}

/* Where this worker has fewer than it may, it is others who have the node's places. */
static enum reason full_reason(const struct gate *gate,
                               const struct bulkhead_limits *limits, unsigned narrowed)
{
    const bool is_own = gate->bulkhead.in_flight >= limits->in_flight;

    return (narrowed & (is_own ? NARROWED_OWN : NARROWED_NODE)) != 0
               ? REASON_CONCURRENCY_LIMIT
               : REASON_BULKHEAD_FULL;
}

/* Where all places in line are taken, one who matters less gives way. */
static enum bulkhead_result ask_gate(const struct exchange *exchange, struct gate *gate,
                                     const struct bulkhead_limits *limits,
                                     unsigned narrowed)
{
    enum bulkhead_result result;

    while ((result = bulkhead_enter(&gate->bulkhead, limits)) == BULKHEAD_FULL &&
           !list_is_empty(&gate->waiting)) {
        struct exchange *last = container_of(gate->waiting.prev, struct exchange, in_queue);
        if (last->tier >= exchange->tier)
            break;
        exchange_fail(last, full_reason(gate, limits, narrowed));
    }
    settle(exchange->worker, gate);
    return result;
}

/* `gate` NULL: there is no limit. */
static void pass(struct exchange *exchange, struct gate *gate)
{
    exchange->gates[exchange->gate_count++] = gate;
    if (gate != NULL)
        gate->held[exchange->tier]++;
}

void gate_enter(struct exchange *exchange)
{
    while (exchange->gate_count < EXCHANGE_GATES) {
        unsigned nth = exchange->gate_count;
        /* Nobody stands in line for a service that is not called. */
        if (nth == 1) {
            if (!admission_ask(exchange))
                return;
            exchange->is_admitted = true;
        }
        unsigned narrowed = 0;
        struct bulkhead_limits limits = {0};
        struct gate *gate = gate_of(exchange, nth);
        if (gate != NULL)
            limits = limits_of(exchange, nth, gate, &narrowed);
        if (limits.in_flight == 0)
            gate = NULL;
        enum bulkhead_result result =
            gate == NULL ? BULKHEAD_ENTERED : ask_gate(exchange, gate, &limits, narrowed);
        if (result != BULKHEAD_ENTERED &&
            full_reason(gate, &limits, narrowed) == REASON_CONCURRENCY_LIMIT)
            concurrency_holds_back(&exchange->service->live->concurrency);
        if (result == BULKHEAD_FULL) {
            exchange_fail(exchange, full_reason(gate, &limits, narrowed));
            return;
        }
        if (result == BULKHEAD_QUEUED) {
            queue(exchange, gate, limits.wait_ms);
            return;
        }
        pass(exchange, gate);
    }
    exchange->phase = PHASE_WAIT;
    attempt_start(exchange);
}

void gate_due(struct exchange *exchange)
{
    exchange_fail(exchange, REASON_QUEUE_TIMEOUT);
}

/* Hands free places to those who wait. */
static void advance(struct worker *worker, struct gate *gate)
{
    while (!list_is_empty(&gate->waiting)) {
        struct exchange *next = container_of(gate->waiting.next, struct exchange, in_queue);
        unsigned narrowed;
        struct bulkhead_limits limits = limits_of(next, next->gate_count, gate, &narrowed);
        if (!bulkhead_advance(&gate->bulkhead, &limits))
            break;
        list_remove(&next->in_queue);
        pass(next, gate);
        next->waits_at = NULL;
        next->waited_us += instant_monotonic_us() - next->waits_since_us;
        next->try_due_ms = UINT64_MAX;
        next->is_admitted = next->trial != 0; /* things may have changed since */
        list_append(&worker->through_gates, &next->in_queue);
    }
    settle(worker, gate);
}

void gate_give(struct worker *worker, struct gate *gate)
{
    if (gate == NULL)
        return;
    bulkhead_leave(&gate->bulkhead);
    advance(worker, gate);
}

bool gate_try(struct worker *worker, const struct serving_service *service,
              struct gate **ret_gate)
{
    unsigned narrowed;
    struct bulkhead_limits limits = limits_of_service(worker, service, 0, &narrowed);
    struct gate *gate = &service->live->gate;

    *ret_gate = NULL;
    limits.queue = 0;
    if (limits.in_flight == 0)
        return true;
    if (bulkhead_enter(&gate->bulkhead, &limits) != BULKHEAD_ENTERED)
        return false; /* with no queue there is nothing to settle */
    *ret_gate = gate;
    return true;
}

uint32_t gate_limit(const struct worker *worker, const struct serving_service *service)
{
    unsigned narrowed;

    return limits_of_service(worker, service, 0, &narrowed).in_flight;
}

void gate_took(struct exchange *exchange, uint64_t took_us, uint64_t now_us)
{
    struct worker *worker = exchange->worker;
    const struct target_service *target = exchange->service->target;
    struct service_live *live = exchange->service->live;

    live->usual_us = live->usual_us == 0 ? took_us : (live->usual_us * 7 + took_us) / 8;
    if (target->concurrency.most == 0)
        return;
    const struct concurrency_limits limits = concurrency_of(worker, target);
    concurrency_sample(&live->concurrency, &limits, took_us, live->gate.bulkhead.in_flight,
                       now_us + worker->wall_offset_ms * 1000);
    /* Of a limit that all count together each tells a part, as the metric adds them up. */
    const uint64_t most = target->concurrency.most, count = worker->count;
    const uint32_t part =
        (uint32_t)(most * (worker->number + 1) / count - most * worker->number / count);
    const uint32_t limit = concurrency_limit(&live->concurrency, &limits);
    counts_concurrency(&worker->counts, &live->counts, live->name,
                       count > 1 && limit > part ? part : limit);
}

static void give_last(struct exchange *exchange)
{
    struct gate *gate = exchange->gates[--exchange->gate_count];

    if (gate != NULL)
        gate->held[exchange->tier]--;
    gate_give(exchange->worker, gate);
}

void gate_leave_service(struct exchange *exchange)
{
    while (exchange->gate_count > 1)
        give_last(exchange);
}

void gate_stand_down(struct exchange *exchange)
{
    struct gate *gate = exchange->waits_at;

    places_leave(exchange);
    list_remove(&exchange->in_queue);
    if (gate == NULL)
        return;
    exchange->waited_us += instant_monotonic_us() - exchange->waits_since_us;
    exchange->waits_at = NULL;
    bulkhead_give_up(&gate->bulkhead);
    settle(exchange->worker, gate);
}

void gate_leave(struct exchange *exchange)
{
    gate_stand_down(exchange);
    while (exchange->gate_count > 0)
        give_last(exchange);
}

void gate_run(struct worker *worker)
{
    struct list_link *link;

    if (atomic_load_explicit(&worker->is_called, memory_order_relaxed) &&
        atomic_exchange(&worker->is_called, false)) {
        list_each (&worker->lined_gates, lined) {
            struct gate *gate = container_of(lined, struct gate, in_lined);
            bulkhead_called(&gate->bulkhead);
            advance(worker, gate);
        }
        rate_wait_run(worker);
        places_called(worker);
    }
    while ((link = list_take_first(&worker->through_gates)) != NULL)
        gate_enter(container_of(link, struct exchange, in_queue));
}
