/* Copies into the exchange's arena what a later check of the request needs. */
#include "node/proxy/exchange/grant.h"

#include "node/proxy/exchange/paused_request.h"
#include "node/runtime_config/router/router.h"

static struct grant *grant_of(struct exchange *exchange)
{
    if (exchange->grant == NULL)
        exchange->grant = arena_zalloc(&exchange->arena, sizeof *exchange->grant);
    return exchange->grant;
}

bool grant_keep_credentials(struct exchange *exchange,
                            const struct grant_credentials *credentials)
{
    if (grant_of(exchange) == NULL)
        return false;
    exchange->grant->credentials = *credentials;
    if (credentials->api_key != NULL)
        revocation_note_expiry(&exchange->worker->revocation,
                               credentials->api_key->until_ms);
    return true;
}

static bool keep_text(struct arena *arena, struct slice text, struct slice *ret_copy)
{
    *ret_copy = text.size == 0 ? SLICE("") : arena_copy(arena, text);
    return ret_copy->data != NULL;
}

bool grant_keep_target(struct exchange *exchange, const struct route_query *query)
{
    struct grant *grant = grant_of(exchange);
    struct arena *arena = &exchange->arena;

    if (grant == NULL)
        return false;
    grant->has_target =
        keep_text(arena, query->host, &grant->host) &&
        keep_text(arena, query->path, &grant->path) &&
        (exchange->is_raw || keep_text(arena, query->message->method_name, &grant->method));
    return grant->has_target;
}

static bool matches_on_head(const struct plan *plan)
{
    return plan->match != NULL && (plan->match->details->conditions.header_count > 0 ||
                                   plan->match->details->conditions.query_count > 0);
}

bool grant_keep_head(struct exchange *exchange, const struct http_message *message)
{
    const struct plan *plan = exchange->plan;

    if (!message->upgrade && !exchange->accepts_events &&
        (plan->policy->auth == NULL || !matches_on_head(plan)))
        return true;
    struct http_message *head = arena_alloc(&exchange->arena, sizeof *head);
    if (head == NULL || grant_of(exchange) == NULL ||
        !paused_request_copy_head(&exchange->arena, message, head))
        return false;
    exchange->grant->head = head;
    return true;
}
