/* Hang detection. A request that gets its response in time costs a hash of its target and
 * a table lookup. Its check shares the exchange's lazy timer. */
#include "node/proxy/balancer/hang.h"

#include "base/hash.h"
#include "base/log.h"
#include "node/proxy/balancer/breaker_track.h"
#include "node/proxy/balancer/evidence.h"
#include "node/proxy/balancer/pick_endpoint.h"
#include "node/proxy/balancer/resend.h"
#include "node/proxy/upstream/connection_pool.h"
#include "node/proxy/upstream/upstream.h"

#define CHECK_MS    100u  /* the shortest time between two checks of a request */
#define COLD_MS     2000u /* the shortest limit at an endpoint that has never responded */
#define RESENDS_MAX 3u

static uint64_t later_of(uint64_t a_ms, uint64_t b_ms)
{
    return a_ms > b_ms ? a_ms : b_ms;
}

/* ---- usual latency ---- */

/* The Service's shared state has one address for all workers, which saves a hash. */
static uint64_t class_key(const struct exchange *exchange)
{
    return latency_key(exchange->hang.class,
                       (uintptr_t)exchange->service->live->bulkhead.node);
}

/* Stands for all classes of the route that are too rare to be known. */
static uint64_t route_key(const struct exchange *exchange)
{
    return latency_key(hash_stable(exchange->plan->route),
                       (uintptr_t)exchange->service->live->bulkhead.node);
}

/* 0: nothing is known. */
static uint32_t limit_ms_of(const struct exchange *exchange, bool *ret_is_class_known)
{
    const struct latency_table *table = exchange->service->live->latencies;
    const uint32_t limit_ms = latency_table_limit_ms(table, class_key(exchange));

    *ret_is_class_known = limit_ms > 0;
    return limit_ms > 0 ? limit_ms : latency_table_limit_ms(table, route_key(exchange));
}

static bool is_watched(const struct exchange *exchange)
{
    return exchange->hang.class != 0 && exchange->service->target->detects_hangs;
}

void hang_read_request(struct exchange *exchange, const struct http_message *message)
{
    if (!exchange->service->target->detects_hangs || exchange->accepts_events)
        return;
    const uint64_t class = breaker_track_class_of(exchange, message);
    exchange->hang.class = hash_stable_seeded(exchange->plan->route, class) | 1;
}

/* ---- scopes ---- */

/* Which requests of an endpoint a suspicion covers. */
enum scope { SCOPE_ENDPOINT, SCOPE_ROUTE, SCOPE_CLASS, SCOPE_COUNT };

static uint64_t part_of(const struct exchange *exchange, enum scope scope)
{
    return scope == SCOPE_ROUTE ? route_key(exchange) : class_key(exchange);
}

/* NULL: no request in that scope has been late at the endpoint. */
static struct suspicion *find_in(const struct exchange *exchange, enum scope scope,
                                 struct suspicion *endpoint)
{
    const uint64_t now_ms = worker_now_ms(exchange->worker);

    if (scope == SCOPE_ENDPOINT)
        return endpoint;
    if (!suspicion_has_parts(endpoint, now_ms) || !is_watched(exchange))
        return NULL;
    return partial_hang_find(exchange->service->live->partial_hangs, endpoint,
                             part_of(exchange, scope), now_ms);
}

static enum hang_state state_for(const struct suspicion *suspicion, uint64_t client)
{
    const enum hang_state state = suspicion_hang(suspicion);

    return state == HANG_NONE || suspicion_is_hung_for(suspicion, client) ? state
                                                                          : HANG_POSSIBLE;
}

struct suspicion *hang_suspicion(const struct exchange *exchange,
                                 struct suspicion *endpoint)
{
    struct suspicion *strongest = endpoint;

    if (!suspicion_has_parts(endpoint, worker_now_ms(exchange->worker)))
        return endpoint;
    for (enum scope scope = SCOPE_ROUTE; scope < SCOPE_COUNT; scope++) {
        struct suspicion *part = find_in(exchange, scope, endpoint);
        if (part != NULL &&
            state_for(part, exchange->client) > state_for(strongest, exchange->client))
            strongest = part;
    }
    return strongest;
}

/* ---- responses ---- */

/* Ends the suspicions of the request's Route and class. Returns whether the request has
 * waited in a confirmed hang of either. */
static bool note_partial_response(const struct exchange *exchange)
{
    const struct worker_config_service *service = exchange->service;
    const uint64_t now_ms = worker_now_ms(exchange->worker);
    bool was_hung = false;

    for (enum scope scope = SCOPE_ROUTE; scope < SCOPE_COUNT; scope++) {
        struct suspicion *part =
            find_in(exchange, scope, exchange->endpoint->live.suspicion);
        if (part == NULL)
            continue;
        was_hung |= suspicion_was_hung_since(part, exchange->attempt_ms);
        if (suspicion_responded(part, now_ms) < HANG_SUSPECTED)
            continue;
        log_event(LOG_INFO, "proxy", "endpoint responds on a route again",
                  LOG_SLICE("endpoint", exchange->endpoint->key),
                  LOG_SLICE("route", exchange->plan->route),
                  LOG_MESSAGE("the endpoint responds to requests of this route again"));
        for (uint32_t i = 0; i < service->target->endpoint_count; i++)
            if ((part = find_in(exchange, scope, service->lives[i]->suspicion)) != NULL)
                suspicion_hasten_trial(part, now_ms);
    }
    return was_hung;
}

void hang_note_response(const struct worker_config_service *service, uint32_t index)
{
    const struct endpoint *endpoint = service->endpoints[index];
    const uint64_t now_ms = worker_now_ms(endpoint->worker);

    if (suspicion_responded(endpoint->live.suspicion, now_ms) < HANG_SUSPECTED)
        return;
    log_event(LOG_INFO, "proxy", "endpoint responds again",
              LOG_SLICE("endpoint", endpoint->key),
              LOG_MESSAGE("the endpoint responds to requests again"));
    for (uint32_t i = 0; i < service->target->endpoint_count; i++)
        suspicion_hasten_trial(service->lives[i]->suspicion, now_ms);
}

void hang_read_response(struct exchange *exchange, unsigned status)
{
    const uint64_t took_ms = exchange->took_us / 1000;
    struct worker *worker = exchange->worker;
    struct suspicion *suspicion = exchange->endpoint->live.suspicion;
    const bool was_part_hung = suspicion_has_parts(suspicion, worker_now_ms(worker)) &&
                               note_partial_response(exchange);

    /* The time that a request spent in a hang is not usual. */
    if (is_watched(exchange) && exchange->is_latency_sample && status < 500 &&
        !was_part_hung && !suspicion_was_hung_since(suspicion, exchange->attempt_ms)) {
        struct latency_table *table = exchange->service->live->latencies;
        const uint64_t random = rng_next(&worker->rng);
        if (!latency_table_add(table, class_key(exchange), took_ms, random))
            latency_table_add(table, route_key(exchange), took_ms, random);
    }
    hang_note_response(exchange->service, exchange->endpoint_index);
}

/* ---- evidence ---- */

static void suspect(const struct exchange *exchange, enum scope scope, uint32_t index,
                    uint64_t client, uint64_t now_ms)
{
    const struct endpoint *endpoint = exchange->service->endpoints[index];
    struct suspicion *suspicion = find_in(exchange, scope, endpoint->live.suspicion);

    if (suspicion == NULL || !suspicion_suspect(suspicion, client, now_ms))
        return;
    if (scope == SCOPE_ENDPOINT)
        log_event(
            LOG_WARN, "proxy", "requests are overdue: other endpoints are preferred",
            LOG_SLICE("endpoint", endpoint->key),
            LOG_MESSAGE("the endpoint appears to hang, so other endpoints are preferred"));
    else if (hang_suspicion(exchange, endpoint->live.suspicion) == suspicion)
        log_event(LOG_WARN, "proxy",
                  "requests of a route are overdue: other endpoints are preferred",
                  LOG_SLICE("endpoint", endpoint->key),
                  LOG_SLICE("route", exchange->plan->route),
                  LOG_MESSAGE("the endpoint appears to hang on this route, "
                              "so other endpoints are preferred"));
}

/* With little traffic, each endpoint of a hung region would take seconds to collect its own
 * evidence. So it is added up while no endpoint of the region responds. */
static void evaluate_region(const struct exchange *exchange, enum scope scope,
                            uint64_t now_ms)
{
    const struct worker_config_service *service = exchange->service;
    const struct target_endpoint *endpoints = service->target->endpoints;
    const struct slice region = endpoints[exchange->endpoint_index].region;
    const uint64_t regions = service->target->balance_set.regions;
    struct hang_evidence sum = {0};

    if (region.size == 0 || (regions & (regions - 1)) == 0) /* there is no other region */
        return;
    for (uint32_t i = 0; i < service->target->endpoint_count; i++) {
        const struct suspicion *suspicion =
            find_in(exchange, scope, service->lives[i]->suspicion);
        if (suspicion == NULL || !slice_equal(endpoints[i].region, region))
            continue;
        if (now_ms < atomic_load(&suspicion->responded_ms) + LATENCY_LIMIT_MIN_MS)
            return;
        suspicion_add_evidence(suspicion, &sum);
    }
    if (sum.endpoints < 2 || !hang_evidence_suffices(&sum))
        return;
    for (uint32_t i = 0; i < service->target->endpoint_count; i++)
        if (slice_equal(endpoints[i].region, region))
            suspect(exchange, scope, i, sum.client, now_ms);
}

static void count_overdue(struct exchange *exchange, enum scope scope,
                          struct suspicion *suspicion, bool is_class_known, uint64_t now_ms)
{
    struct hang_evidence own = {0};

    exchange->hang.counted |= (uint8_t)(1u << scope);
    if (!suspicion_overdue(suspicion, exchange->client,
                           is_class_known ? 0 : class_key(exchange), now_ms) ||
        suspicion_hang(suspicion) >= HANG_SUSPECTED)
        return;
    suspicion_add_evidence(suspicion, &own);
    if (hang_evidence_suffices(&own))
        suspect(exchange, scope, exchange->endpoint_index, own.client, now_ms);
    evaluate_region(exchange, scope, now_ms);
}

/* ---- resending ---- */

static bool may_resend(const struct exchange *exchange)
{
    return exchange->plan->policy->retry.resends_hung && exchange->is_repeatable &&
           http_method_is_idempotent((enum http_method)exchange->method) &&
           resend_has_whole_body(exchange) && resend_may_go_elsewhere(exchange);
}

bool hang_is_safe_trial(const struct exchange *exchange)
{
    bool is_class_known;

    return is_watched(exchange) && exchange->retries == 0 && may_resend(exchange) &&
           limit_ms_of(exchange, &is_class_known) > 0;
}

static uint32_t plan_resend(struct exchange *exchange, uint32_t limit_ms, uint64_t now_ms)
{
    struct hang_watch *watch = &exchange->hang;
    struct suspicion *suspicion =
        hang_suspicion(exchange, exchange->endpoint->live.suspicion);

    if (!suspicion_is_hung_for(suspicion, exchange->client) ||
        (exchange->affinity.sticky_id != 0 && suspicion_may_be_pause(suspicion, now_ms)) ||
        watch->resends == RESENDS_MAX || !may_resend(exchange) ||
        (exchange->hedges != NULL && now_ms < watch->resent_ms + limit_ms))
        return BALANCE_NONE;
    const uint32_t index = pick_endpoint_for_resend(exchange, now_ms * 1000);
    if (index == BALANCE_NONE ||
        (!watch->is_trial && !suspicion_take_resend(suspicion, now_ms)))
        return BALANCE_NONE;
    watch->resends++;
    watch->resent_ms = now_ms;
    return index;
}

bool hang_resend_won(struct exchange *exchange, uint64_t took_ms)
{
    bool is_class_known, is_confirmed = false;

    if (exchange->endpoint == NULL || took_ms >= limit_ms_of(exchange, &is_class_known))
        return false;
    for (enum scope scope = SCOPE_ENDPOINT; scope < SCOPE_COUNT; scope++) {
        struct suspicion *suspicion =
            find_in(exchange, scope, exchange->endpoint->live.suspicion);
        if (suspicion != NULL &&
            suspicion_confirm(suspicion, worker_now_ms(exchange->worker)))
            is_confirmed = true;
    }
    return is_confirmed;
}

/* ---- the timer ---- */

void hang_watch_attempt(struct exchange *exchange)
{
    struct hang_watch *watch = &exchange->hang;

    watch->counted = 0;
    watch->is_trial =
        is_watched(exchange) &&
        suspicion_is_hung_for(hang_suspicion(exchange, exchange->endpoint->live.suspicion),
                              exchange->client);
    watch->due_ms = !is_watched(exchange)
                        ? 0
                        : exchange->attempt_ms + (LATENCY_LIMIT_MIN_MS >> watch->is_trial);
}

/* When the request becomes overdue if no response arrives in the scope of `suspicion`. */
static uint64_t overdue_ms_of(struct exchange *exchange, const struct suspicion *suspicion,
                              uint32_t limit_ms, uint64_t now_ms)
{
    const uint64_t responded_ms = atomic_load(&suspicion->responded_ms);
    uint64_t since_ms =
        later_of(later_of(exchange->attempt_ms, exchange->active_ms), responded_ms);

    if (exchange->body_size > 0 && exchange->upstream != NULL) /* it may still be reading */
        since_ms = later_of(since_ms, upstream_progress_ms(exchange->upstream, now_ms));
    if (exchange->hang.is_trial && suspicion_hang(suspicion) >= HANG_SUSPECTED &&
        responded_ms < exchange->attempt_ms)
        return since_ms + limit_ms / 2;
    return since_ms + (responded_ms == 0 ? later_of(limit_ms, COLD_MS) : limit_ms);
}

uint32_t hang_check(struct exchange *exchange, uint64_t now_ms)
{
    struct hang_watch *watch = &exchange->hang;
    bool is_class_known;
    const uint32_t limit_ms = limit_ms_of(exchange, &is_class_known);

    /* The checks of a long poll become rare. */
    const uint64_t earliest_ms = now_ms + (now_ms - exchange->attempt_ms) / 8;
    watch->due_ms = later_of(now_ms + CHECK_MS, earliest_ms);
    if (limit_ms == 0 || !exchange->body_done || evidence_waited_ms(exchange) == 0)
        return BALANCE_NONE;
    struct service_live *live = exchange->service->live;
    struct suspicion *endpoint = exchange->endpoint->live.suspicion;
    const enum scope last = latency_table_is_quick(live->latencies, class_key(exchange))
                                ? SCOPE_CLASS
                                : SCOPE_ENDPOINT;
    uint64_t first_ms = UINT64_MAX;

    for (enum scope scope = SCOPE_ENDPOINT; scope <= last; scope++) {
        struct suspicion *suspicion =
            scope == SCOPE_ENDPOINT ? endpoint
                                    : partial_hang_watch(live->partial_hangs, endpoint,
                                                         part_of(exchange, scope), now_ms);
        if (suspicion == NULL)
            continue;
        const uint64_t overdue_ms = overdue_ms_of(exchange, suspicion, limit_ms, now_ms);
        if (overdue_ms < first_ms)
            first_ms = overdue_ms;
        if (overdue_ms <= now_ms && (watch->counted & 1u << scope) == 0)
            count_overdue(exchange, scope, suspicion, is_class_known, now_ms);
    }
    if (now_ms >= first_ms)
        return plan_resend(exchange, limit_ms, now_ms);
    watch->due_ms = later_of(first_ms, earliest_ms);
    return BALANCE_NONE;
}
