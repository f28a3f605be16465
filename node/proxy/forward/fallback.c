/* Route fallback. The fallback service is used as if the route had named it, with its own
 * retry budget, bulkhead and endpoints. Its hash key is not computed, because the request
 * head is no longer available. */
#include "node/proxy/forward/fallback.h"

#include "node/proxy/balancer/breaker_track.h"
#include "node/proxy/forward/bulkhead_queue.h"
#include "node/proxy/forward/local_reply.h"
#include "node/proxy/forward/peer_relay_out.h"

bool fallback_prepare(struct exchange *exchange, const struct template_vars *vars)
{
    const struct plan_fallback *fallback = exchange->plan->options->fallback;

    if (fallback == NULL || fallback->respond == NULL)
        return true;
    const struct plan_response *respond = fallback->respond;
    const uint32_t count = respond->header_count;
    if (count == 0 && respond->body_template == NULL)
        return true;
    struct slice *values = arena_alloc(&exchange->arena, (count + 1) * sizeof *values);
    if (values == NULL)
        return false;
    if (respond->body_template != NULL &&
        (values[count] = plan_body(respond, vars, &exchange->arena)).data == NULL)
        return false;
    for (uint32_t i = 0; i < count; i++) {
        struct slice value =
            template_expand(respond->headers[i].value, vars, &exchange->arena);
        if (value.data == NULL)
            return false;
        /* The template may have returned a slice of the read buffer. */
        values[i] = arena_copy(&exchange->arena, value);
        if (values[i].data == NULL)
            values[i] = SLICE("");
    }
    exchange->reply_values = values;
    return true;
}

void fallback_change(struct exchange *exchange, struct worker_config_service *service)
{
    struct service_live *before = exchange->service->live;

    if (exchange->is_retrying) {
        exchange->is_retrying = false;
        retry_budget_give(&before->budget);
    }
    retry_budget_leave(&before->budget);
    breaker_track_leave(exchange);
    bulkhead_queue_leave_service(exchange);
    exchange->service = service;
    retry_budget_enter(&exchange->service->live->budget);
    exchange->affinity.has_key = false;
    exchange->affinity.sticky_id = 0;
    exchange->tried_count = 0;
}

bool fallback_take(struct exchange *exchange, enum reason reason)
{
    const struct plan_fallback *fallback = exchange->plan->options->fallback;

    if (fallback == NULL || exchange->is_fallback ||
        (exchange->is_raw &&
         fallback->service == NULL)) /* TCP cannot carry a fixed response */
        return false;
    const struct worker_config_service *first =
        exchange_is_relayed_out(exchange) ? exchange->relay_out_for : exchange->service;
    struct worker_config_service *service = NULL;
    if (fallback->service != NULL) {
        service = exchange_pin_service(exchange, fallback->service);
        if (service == NULL)
            return false;
        service = service_cache_secondary(first->target, service);
    }
    /* With no endpoint in the region, the first failure is more informative. */
    if (service != NULL && first->target->is_strictly_local &&
        service->target->balance_set.member_count == 0)
        return false;
    exchange->is_fallback = true;
    peer_relay_out_leave(exchange);
    if (service != NULL) {
        fallback_change(exchange, service);
        bulkhead_queue_enter(exchange);
        return true;
    }
    exchange->reason = (uint8_t)reason;
    exchange->reply = fallback->respond;
    exchange->body_discard = true;
    local_reply_plan(exchange, NULL);
    return true;
}
