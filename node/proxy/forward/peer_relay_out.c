/* The other gateway gets the request for the upstream with three more header lines:
 * "gw-relay: REGION/SERVICE;TIER;IDLE_MS", "gw-relay: HEADER_TIMEOUT_MS" and
 * "gw-relay: CLIENT;ROUTE", by which its breakers tell clients and routes apart. A last
 * line "gw-relay: short-deadline" says that a timeout is no evidence (evidence.h). They are
 * separate lines because nodes of peer protocol 2 may know only the first, and drop the
 * rest. A response that the other gateway generates has its reason in the same header. */
#include "node/proxy/forward/peer_relay_out.h"

#include "base/time.h"
#include "node/proxy/balancer/evidence.h"
#include "node/proxy/exchange/auth_pin.h"
#include "node/proxy/exchange/deadline_header.h"
#include "node/proxy/forward/attempt.h"
#include "node/proxy/forward/bulkhead_queue.h"
#include "node/proxy/forward/fallback.h"
#include "node/proxy/forward/peer_relay_in.h"

static bool was_tried(const struct exchange *exchange, uint32_t index)
{
    for (uint32_t i = 0; i < exchange->tried_count; i++)
        if (exchange->tried[i] == index)
            return true;
    return false;
}

/* Whoever is half busy has enough to do. */
#define SURPLUS_ROOM     (HEALTH_STATE_ALL / 2)
#define SURPLUS_PART     10u   /* of calls under way, one may be another node's to serve */
#define SURPLUS_PAUSE_MS 1000u /* after a refusal */

#define FAILURE_US 4000000.0 /* the cost of a gateway that always fails */

/* Expected time until an answer, and more for who is busy: all gateways are looked at, as
 * they are few. */
static double cost_of(const struct worker_config_service *relay, uint32_t index,
                      uint64_t now_us)
{
    const struct target_service *target = relay->target;
    uint32_t room = health_slot_share(target->endpoints[index].health_state);
    const struct endpoint_live *live = relay->lives[index];

    return (1 + endpoint_live_cost(live, now_us, target->ewma_decay_ms) +
            endpoint_live_failures(live, now_us, target->ewma_decay_ms) * FAILURE_US) *
           HEALTH_STATE_ALL / room;
}

/* Whether the breakers of the Service and of the request's route are closed in `region`. */
static bool is_well_in(const struct exchange *exchange,
                       const struct target_service *service, unsigned region)
{
    const struct health_slot *route = plan_route_health_state(exchange->plan, service);

    return health_slot_is_well_in(service->health_state, region) &&
           (route == NULL || health_slot_is_well_in(route, region));
}

static uint32_t pick(const struct exchange *exchange, const struct target_service *service,
                     uint64_t now_us)
{
    const struct worker_config_service *relay = &exchange->serving->relay;
    const struct runtime_config_relay *ways =
        runtime_config_relay(exchange->serving->runtime);
    const uint32_t pinned = auth_pin_endpoint(exchange, relay);
    uint32_t best = BALANCE_NONE;
    double least = 0;

    for (uint32_t i = 0; i < relay->target->endpoint_count; i++) {
        unsigned region = ways->regions[i];
        uint32_t room = health_slot_share(relay->target->endpoints[i].health_state);
        if (was_tried(exchange, i) || room == 0 ||
            (exchange->is_surplus && room < SURPLUS_ROOM) ||
            (region != RELAY_HERE && service->is_strictly_local) ||
            (region == RELAY_HERE ? !exchange->is_surplus
                                  : !is_well_in(exchange, service, region)))
            continue;
        if (i == pinned)
            return i;
        /* The least busy one takes what is too much here. */
        double cost =
            exchange->is_surplus ? HEALTH_STATE_ALL - room : cost_of(relay, i, now_us);
        if (best == BALANCE_NONE || cost < least) {
            best = i;
            least = cost;
        }
    }
    return best;
}

uint32_t peer_relay_out_pick(const struct exchange *exchange, uint64_t now_us)
{
    return pick(exchange, exchange->relay_out_for->target, now_us);
}

static bool is_well_elsewhere(const struct exchange *exchange)
{
    const struct runtime_config_relay *ways =
        runtime_config_relay(exchange->serving->runtime);

    if (exchange->service->target->is_strictly_local)
        return false;
    for (uint32_t i = 0; i < ways->service.endpoint_count; i++)
        if (ways->regions[i] != RELAY_HERE &&
            is_well_in(exchange, exchange->service->target, ways->regions[i]))
            return true;
    return false;
}

/* What is under way as bytes cannot say where it wants to go. */
static bool may_be_relayed(const struct exchange *exchange)
{
    return exchange->serving->relay.target != NULL && !exchange->is_raw &&
           !exchange->is_guest && !peer_relay_out_is_taken(exchange) &&
           exchange->held_is_all;
}

static bool address_it(struct exchange *exchange)
{
    char text[3 * 64 + 160], terms[96];
    struct h1_write out;
    const struct slice head = exchange->head;
    char *end = exchange->head_end;

    h1_write_init(&out, text, sizeof text);
    h1_write_literal(&out, "gw-relay: ");
    struct slice region = runtime_config_node_region(exchange->serving->runtime);
    h1_write_bytes(&out, region.data, region.size);
    h1_write_literal(&out, "/");
    struct slice name = exchange->service->target->name;
    h1_write_bytes(&out, name.data, name.size);
    const uint32_t idle_ms = exchange->upgrade.size > 0
                                 ? exchange->plan->progress.tunnel_idle_ms
                                 : exchange->idle_ms;
    int size =
        snprintf(terms, sizeof terms, ";%u;%u\r\ngw-relay: %u\r\ngw-relay: %llu;",
                 exchange->tier, (unsigned)idle_ms, (unsigned)exchange->header_timeout_ms,
                 (unsigned long long)exchange->client);
    h1_write_bytes(&out, terms, (size_t)size);
    h1_write_bytes(&out, exchange->plan->route.data, exchange->plan->route.size);
    h1_write_literal(&out, "\r\n");
    if (evidence_is_deadline_short(exchange, core_now_ms(exchange->worker)))
        h1_write_literal(&out, "gw-relay: short-deadline\r\n");
    if (out.failed || !deadline_header_add(exchange, h1_write_slice(&out)))
        return false;
    exchange->direct_head = head;
    exchange->direct_end = end;
    return true;
}

static enum peer_relay_out take(struct exchange *exchange)
{
    struct worker_config_service *service = exchange->service;
    struct worker_metrics *counts = &exchange->worker->counts;

    /* Endpoints that were tried are none of the gateways. */
    exchange->tried_count = 0;
    if (pick(exchange, service->target, time_monotonic_us()) == BALANCE_NONE ||
        !address_it(exchange)) {
        worker_metrics_relay(counts, RELAY_OUT_NO_GATEWAY);
        return PEER_RELAY_OUT_CLOSED;
    }
    exchange->relay_out_for = service;
    exchange->is_counted_surplus = exchange->is_surplus;
    exchange->worker->surplus_count += exchange->is_surplus;
    worker_metrics_relay(counts, exchange->is_surplus ? RELAY_OUT_SURPLUS : RELAY_OUT);
    fallback_change(exchange, &exchange->serving->relay);
    bulkhead_queue_enter(exchange);
    return PEER_RELAY_OUT_TAKEN;
}

enum peer_relay_out peer_relay_out_take(struct exchange *exchange)
{
    return may_be_relayed(exchange) && is_well_elsewhere(exchange) ? take(exchange)
                                                                   : PEER_RELAY_OUT_NONE;
}

bool peer_relay_out_has_room(const struct exchange *exchange)
{
    const struct worker_config_service *relay = &exchange->serving->relay;
    const struct worker *worker = exchange->worker;

    if (!may_be_relayed(exchange) || exchange->plan->action != PLAN_PROXY ||
        core_now_ms(worker) < worker->surplus_from_ms ||
        worker->surplus_count > worker->exchange_count / SURPLUS_PART)
        return false;
    for (uint32_t i = 0; i < relay->target->endpoint_count; i++)
        if (health_slot_share(relay->target->endpoints[i].health_state) >= SURPLUS_ROOM)
            return true;
    return false;
}

static void shed(struct exchange *exchange)
{
    exchange_count_shed(exchange);
    exchange_fail(exchange, REASON_SHED);
}

void peer_relay_out_take_surplus(struct exchange *exchange)
{
    if (!may_be_relayed(exchange) || take(exchange) != PEER_RELAY_OUT_TAKEN)
        shed(exchange);
}

void peer_relay_out_end(struct exchange *exchange)
{
    exchange->worker->surplus_count -= exchange->is_counted_surplus;
    exchange->is_counted_surplus = false;
}

void peer_relay_out_leave(struct exchange *exchange)
{
    if (!peer_relay_out_is_taken(exchange))
        return;
    peer_relay_out_end(exchange);
    exchange->is_surplus = false;
    exchange->relay_out_for = NULL;
    exchange->told_reason = REASON_NONE;
    exchange->head = exchange->direct_head;
    exchange->head_end = exchange->direct_end;
}

bool peer_relay_out_answered(struct exchange *exchange, const struct http_message *message)
{
    const struct http_header *header = message_header(message, HTTP_HEADER_GW_RELAY);
    char word[32];

    exchange->told_reason = REASON_NONE;
    if (header == NULL || header->value.size >= sizeof word)
        return false;
    memcpy(word, header->value.data, header->value.size);
    word[header->value.size] = '\0';
    enum reason reason = reason_from_word(word);
    exchange->told_reason = (uint8_t)reason;
    if (exchange->is_surplus && (reason == REASON_REGION_PATH || reason == REASON_SHED ||
                                 reason == REASON_OVERLOADED)) { /* it has no room */
        exchange->worker->surplus_from_ms =
            core_now_ms(exchange->worker) + SURPLUS_PAUSE_MS;
        attempt_cancel(exchange);
        shed(exchange);
        return true;
    }
    if ((message->status != 503 && !exchange->is_grpc) || !exchange->held_is_all ||
        exchange->plan->fallback == NULL || exchange->is_fallback)
        return false;
    attempt_cancel(exchange);
    return fallback_take(exchange, reason);
}

enum reason peer_relay_out_reason(struct exchange *exchange, enum reason reason)
{
    switch (reason) {
    case REASON_UPSTREAM_CONNECT:
    case REASON_UPSTREAM_TLS:
    case REASON_UPSTREAM_RESET:
    case REASON_UPSTREAM_INVALID:
    case REASON_NO_ENDPOINT:
    case REASON_OVERLOADED:
        worker_metrics_relay(&exchange->worker->counts, RELAY_OUT_UNREACHABLE);
        if (exchange->is_surplus)
            exchange_count_shed(exchange);
        return exchange->is_surplus ? REASON_SHED : REASON_REGION_PATH;
    default:
        return reason;
    }
}
