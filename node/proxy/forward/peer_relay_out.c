/* The other gateway gets the request for the upstream with three more header lines:
 * "gw-relay: REGION/SERVICE;TIER;IDLE_MS", "gw-relay: HEADER_TIMEOUT_MS" and "gw-relay:
 * CLIENT;ROUTE", by which its breakers distinguish clients and routes. A last line
 * "gw-relay: short-deadline" means that a timeout is not evidence (evidence.h). They are
 * separate lines because nodes of peer protocol 2 may know only the first, and drop the
 * rest. A response that the other gateway generates has its reason in the same header. */
#include "node/proxy/forward/peer_relay_out.h"

#include "base/time.h"
#include "node/proxy/balancer/evidence.h"
#include "node/proxy/balancer/pick_gateway.h"
#include "node/proxy/exchange/deadline_header.h"
#include "node/proxy/forward/attempt.h"
#include "node/proxy/forward/bulkhead_queue.h"
#include "node/proxy/forward/exchange_lifecycle.h"
#include "node/proxy/forward/fallback.h"
#include "node/proxy/forward/peer_relay_in.h"

#define SURPLUS_PART     10u   /* one in this many requests may go to another node */
#define SURPLUS_PAUSE_MS 1000u /* after a rejection */

/* A TCP connection cannot be relayed, because it has no header to name the service. */
static bool may_be_relayed(const struct exchange *exchange)
{
    return exchange->worker_config->relay != NULL && !exchange->is_raw &&
           !exchange->is_relayed_in && !exchange_is_relayed_out(exchange) &&
           exchange->held_is_all;
}

static bool add_relay_headers(struct exchange *exchange)
{
    char text[3 * 64 + 160], terms[96];
    struct h1_write out;
    const struct slice head = exchange->head;
    char *end = exchange->head_end;

    h1_write_init(&out, text, sizeof text);
    h1_write_literal(&out, "gw-relay: ");
    struct slice region = runtime_config_node_region(exchange->worker_config->runtime);
    h1_write_bytes(&out, region.data, region.size);
    h1_write_literal(&out, "/");
    struct slice name = exchange->service->target->name;
    h1_write_bytes(&out, name.data, name.size);
    const uint32_t idle_ms = exchange->upgrade.size > 0
                                 ? exchange->plan->policy->progress.tunnel_idle_ms
                                 : exchange->idle_ms;
    int size =
        snprintf(terms, sizeof terms, ";%u;%u\r\ngw-relay: %u\r\ngw-relay: %llu;",
                 exchange->tier, (unsigned)idle_ms, (unsigned)exchange->header_timeout_ms,
                 (unsigned long long)exchange->client);
    h1_write_bytes(&out, terms, (size_t)size);
    h1_write_bytes(&out, exchange->plan->route.data, exchange->plan->route.size);
    h1_write_literal(&out, "\r\n");
    if (evidence_is_deadline_short(exchange, worker_now_ms(exchange->worker)))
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

    /* The tried list holds indexes of endpoints, not of gateways. */
    exchange->tried_count = 0;
    if (pick_gateway(exchange, service->target, time_monotonic_us()) == BALANCE_NONE ||
        !add_relay_headers(exchange)) {
        worker_metrics_relay(counts, RELAY_OUT_NO_GATEWAY);
        return PEER_RELAY_OUT_CLOSED;
    }
    exchange->relay_out_for = service;
    exchange->is_counted_surplus = exchange->is_surplus;
    exchange->worker->surplus_count += exchange->is_surplus;
    worker_metrics_relay(counts, exchange->is_surplus ? RELAY_OUT_SURPLUS : RELAY_OUT);
    fallback_change(exchange, exchange->worker_config->relay);
    bulkhead_queue_enter(exchange);
    return PEER_RELAY_OUT_TAKEN;
}

enum peer_relay_out peer_relay_out_take(struct exchange *exchange)
{
    return may_be_relayed(exchange) && pick_gateway_is_healthy_elsewhere(exchange)
               ? take(exchange)
               : PEER_RELAY_OUT_NONE;
}

bool peer_relay_out_has_capacity(const struct exchange *exchange)
{
    const struct worker_config_service *relay = exchange->worker_config->relay;
    const struct worker *worker = exchange->worker;

    if (!may_be_relayed(exchange) || exchange->plan->action != PLAN_PROXY ||
        worker_now_ms(worker) < worker->surplus_from_ms ||
        worker->surplus_count > worker->exchange_count / SURPLUS_PART)
        return false;
    for (uint32_t i = 0; i < relay->target->endpoint_count; i++)
        if (health_slot_share(relay->target->endpoints[i].health_state) >=
            PICK_GATEWAY_SURPLUS_SPARE)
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
    if (!exchange_is_relayed_out(exchange))
        return;
    peer_relay_out_end(exchange);
    exchange->is_surplus = false;
    exchange->relay_out_for = NULL;
    exchange->relay_reason = REASON_NONE;
    exchange->head = exchange->direct_head;
    exchange->head_end = exchange->direct_end;
}

bool peer_relay_out_read_response(struct exchange *exchange,
                                  const struct http_message *message)
{
    const struct http_header *header = message_header(message, HTTP_HEADER_GW_RELAY);
    char word[32];

    exchange->relay_reason = REASON_NONE;
    if (header == NULL || header->value.size >= sizeof word)
        return false;
    memcpy(word, header->value.data, header->value.size);
    word[header->value.size] = '\0';
    enum reason reason = reason_from_name(word);
    exchange->relay_reason = (uint8_t)reason;
    if (exchange->is_surplus && (reason == REASON_REGION_PATH || reason == REASON_SHED ||
                                 reason == REASON_OVERLOADED)) { /* it has no capacity */
        exchange->worker->surplus_from_ms =
            worker_now_ms(exchange->worker) + SURPLUS_PAUSE_MS;
        attempt_cancel(exchange);
        shed(exchange);
        return true;
    }
    if ((message->status != 503 && !exchange->is_grpc) || !exchange->held_is_all ||
        exchange->plan->options->fallback == NULL || exchange->is_fallback)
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
