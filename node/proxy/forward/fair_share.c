/* A worker can end only its own requests. A waiting request adds to `wanted` and wakes all
 * workers, and the first that has a suitable request takes one from `wanted` and ends it.
 */
#include "node/proxy/forward/fair_share.h"

#include "base/hash.h"
#include "node/proxy/exchange/exchange.h"
#include "node/proxy/exchange/header_rewrite.h"
#include "node/proxy/forward/attempt.h"
#include "node/proxy/forward/bulkhead_queue.h"
#include "node/proxy/forward/exchange_lifecycle.h"

/* How long a request holds a slot before it may be preempted, by what is lost. */
#define UPLOAD_AGE_MS     100u  /* the upstream does not have the whole request */
#define IDEMPOTENT_AGE_MS 500u  /* the client may repeat it */
#define OTHER_AGE_MS      2000u /* the client does not learn the result */

#define MANY_CLIENTS UINT64_MAX /* a trusted proxy that reports no address */

/* ---- counting ---- */

static uint64_t identify(const struct exchange *exchange)
{
    const struct client_info *peer = exchange->downstream->peer;
    const bool is_proxy =
        !exchange->is_raw && header_rewrite_is_trusted(exchange->downstream);
    const bool is_proxy_subject =
        is_proxy && exchange->consumer.data == client_info_subject(peer).data;

    if (exchange->is_relayed_in)
        return exchange->client;
    if (exchange->consumer.size > 0 && !is_proxy_subject)
        return hash_keyed(exchange->consumer);
    if (is_proxy && exchange->forwarded_client == 0)
        return MANY_CLIENTS;
    if (exchange->client >> 56 ==
        6) /* an IPv6 client has a whole network (breaker_track.c) */
        return exchange->client;
    return is_proxy ? exchange->forwarded_client : hash_keyed(client_info_ip(peer));
}

/* 0: the client is not known. */
static uint64_t key_of(struct exchange *exchange, const struct fair_share *share)
{
    if (exchange->claim.client == 0)
        exchange->claim.client = identify(exchange);
    const uint64_t both[2] = {exchange->claim.client, (uintptr_t)share};
    return both[0] == MANY_CLIENTS ? 0
                                   : hash_keyed(slice_of((const char *)both, sizeof both));
}

static uint32_t held_by(const struct worker *worker, uint64_t key)
{
    return key == 0 ? 0 : in_flight_table_count(&worker->shared_counters->in_flight, key);
}

void fair_share_take(struct exchange *exchange, unsigned index, struct fair_share *share)
{
    struct fair_share_claim *claim = &exchange->claim;
    struct worker *worker = exchange->worker;
    const uint64_t key = key_of(exchange, share), top = atomic_load(&share->top);

    claim->slots[index].share = share;
    atomic_fetch_add(&share->total, 1);
    if (!list_is_linked(&claim->in_holders))
        list_append(&worker->queues.slot_holders, &claim->in_holders);
    if (key == 0)
        return;
    in_flight_table_enter(&worker->shared_counters->in_flight, key, IN_FLIGHT_TABLE_MOST,
                          &claim->slots[index].place);
    if (key != top &&
        in_flight_table_place_count(claim->slots[index].place) > held_by(worker, top))
        atomic_store(&share->top, key);
}

void fair_share_give(struct exchange *exchange, unsigned index)
{
    struct fair_share_claim *claim = &exchange->claim;

    if (claim->slots[index].share == NULL)
        return;
    atomic_fetch_sub(&claim->slots[index].share->total, 1);
    in_flight_table_leave(claim->slots[index].place);
    claim->slots[index].share = NULL;
    claim->slots[index].place = NULL;
    if (claim->slots[1 - index].share == NULL)
        list_remove(&claim->in_holders);
}

/* ---- waiting ---- */

static bool is_majority(uint32_t held, const struct fair_share *share)
{
    return held > 1 && held > atomic_load(&share->total) / 2;
}

enum fair_share_standing fair_share_standing(struct exchange *exchange,
                                             const struct fair_share *share)
{
    const uint32_t most = held_by(exchange->worker, atomic_load(&share->top));
    const uint32_t own = held_by(exchange->worker, key_of(exchange, share));

    if (most <= own || most * 2 < atomic_load(&share->total))
        return FAIR_SHARE_EQUAL;
    return most > own + 1 && is_majority(most, share) ? FAIR_SHARE_PREEMPTS
                                                      : FAIR_SHARE_GOES_FIRST;
}

void fair_share_ask(struct exchange *exchange, struct fair_share *share)
{
    struct shared_counters *shared_counters = exchange->worker->shared_counters;
    struct fair_share_claim *claim = &exchange->claim;
    const uint64_t now_ms = worker_now_ms(exchange->worker);

    if (claim->asks_at == NULL) {
        const uint64_t half_ms = (claim->wait_due_ms - now_ms) / 2;
        claim->grace_due_ms =
            now_ms +
            (half_ms < FAIR_SHARE_GRACE_MAX_MS ? half_ms : FAIR_SHARE_GRACE_MAX_MS);
        claim->asks_at = share;
        atomic_fetch_add(&share->askers, 1);
        atomic_fetch_add(&shared_counters->shared_zone.slot_askers, 1);
    }
    atomic_store(&share->full, atomic_load(&share->total));
    /* The largest client may be a load balancer whose requests end by themselves. */
    if (now_ms < claim->grace_due_ms)
        return;
    atomic_store(&share->tier, exchange->tier);
    if (atomic_load(&share->wanted) < atomic_load(&share->askers))
        atomic_fetch_add(&share->wanted, 1);
    shared_zone_wake(&shared_counters->shared_zone, NULL);
}

void fair_share_withdraw(struct exchange *exchange)
{
    struct fair_share *share = exchange->claim.asks_at;

    if (share == NULL)
        return;
    exchange->claim.asks_at = NULL;
    atomic_fetch_sub(&exchange->worker->shared_counters->shared_zone.slot_askers, 1);
    const uint32_t askers = atomic_fetch_sub(&share->askers, 1) - 1;
    if (atomic_load(&share->wanted) > askers)
        atomic_store(&share->wanted, askers);
}

bool fair_share_yields(struct exchange *exchange, const struct fair_share *share)
{
    const uint32_t askers = atomic_load(&share->askers);

    return askers > 0 && exchange->claim.asks_at == NULL &&
           atomic_load(&share->total) + askers >= atomic_load(&share->full) &&
           key_of(exchange, share) == atomic_load(&share->top);
}

/* ---- preempting ---- */

static bool is_repeatable(const struct exchange *exchange)
{
    return http_method_is_idempotent((enum http_method)exchange->method);
}

static bool is_uploading(const struct exchange *exchange)
{
    return !exchange->body_done && !exchange->response_started && !exchange->is_grpc;
}

/* UINT32_MAX: never. That applies to a TCP connection, whose state is not known, and to an
 * upload that a response has already acknowledged. */
static uint32_t least_age_ms(const struct exchange *exchange)
{
    if (exchange->phase == PHASE_FLUSH) /* it only gives its slots back */
        return 0;
    if (exchange->is_raw || exchange->endpoint == NULL || exchange->phase > PHASE_RELAY)
        return UINT32_MAX;
    return is_uploading(exchange)    ? UPLOAD_AGE_MS
           : is_repeatable(exchange) ? IDEMPOTENT_AGE_MS
                                     : OTHER_AGE_MS;
}

static bool take_wanted(struct fair_share *share)
{
    uint32_t wanted = atomic_load(&share->wanted);

    while (wanted > 0 && !atomic_compare_exchange_weak(&share->wanted, &wanted, wanted - 1))
        continue;
    return wanted > 0;
}

/* The index of the slot that the exchange has to give up; -1: none. */
static int find_wanted_slot(const struct exchange *exchange)
{
    for (int i = 0; i < 2; i++) {
        struct fair_share *share = exchange->claim.slots[i].share;
        if (share != NULL && atomic_load(&share->wanted) > 0 &&
            exchange->tier <= atomic_load(&share->tier) &&
            is_majority(in_flight_table_place_count(exchange->claim.slots[i].place),
                        share) &&
            take_wanted(share))
            return i;
    }
    return -1;
}

/* 503 suggests that the request had no effect, so one that may have had some gets 504. */
static void preempt(struct exchange *exchange, int index)
{
    if (exchange->phase == PHASE_FLUSH) {
        bulkhead_queue_leave(exchange);
        return;
    }
    const bool is_safe = is_uploading(exchange) || is_repeatable(exchange);
    bulkhead_queue_report_slot(exchange, (unsigned)index);
    attempt_cancel(exchange);
    bulkhead_queue_leave(exchange); /* the client may not read its response */
    exchange->reason_detail = SLICE("preempted");
    exchange->is_body_unwanted = true;
    exchange_fail(exchange, is_safe ? REASON_BULKHEAD_FULL : REASON_REQUEST_TIMEOUT);
}

/* Takes the oldest requests of one class. The end of one may end others of its connection,
 * so the list is rotated instead of walked. */
static void preempt_class(struct worker *worker, uint32_t age_ms)
{
    struct list_link pending, *link;

    list_init(&pending);
    list_move_all(&pending, &worker->queues.slot_holders);
    while ((link = list_take_first(&pending)) != NULL) {
        struct exchange *exchange = container_of(link, struct exchange, claim.in_holders);
        list_append(&worker->queues.slot_holders, link);
        if (least_age_ms(exchange) != age_ms ||
            exchange->attempt_ms + age_ms > worker_now_ms(worker))
            continue;
        const int index = find_wanted_slot(exchange);
        if (index >= 0)
            preempt(exchange, index);
    }
}

void fair_share_run(struct worker *worker)
{
    static const uint32_t ages_ms[] = {0, UPLOAD_AGE_MS, IDEMPOTENT_AGE_MS, OTHER_AGE_MS};

    /* Wake-ups are frequent at a full bulkhead, and each walk visits all slot holders. */
    if (atomic_load(&worker->shared_counters->shared_zone.slot_askers) == 0 ||
        worker_now_ms(worker) < worker->queues.preempt_from_ms)
        return;
    worker->queues.preempt_from_ms = worker_now_ms(worker) + FAIR_SHARE_POLL_MS / 5;
    for (size_t i = 0; i < sizeof ages_ms / sizeof ages_ms[0]; i++)
        preempt_class(worker, ages_ms[i]);
}
