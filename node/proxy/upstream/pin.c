/* A client's list is short and ordered by last use, so every lookup is a scan. An HTTP/1
 * client has one pinned connection per service. An HTTP/2 client has more if its streams
 * overlap: queueing them on one connection would let a slow response block the others. */
#include "node/proxy/upstream/pin.h"

#include "http/connection_auth.h"
#include "node/proxy/exchange/exchange.h"
#include "node/proxy/upstream/h2_outlet.h"
#include "node/proxy/upstream/pool.h"

static bool sets_credentials(const struct plan *plan)
{
    for (uint32_t i = 0; i < plan->request_header_count; i++)
        if (connection_auth_is_credentials_header(plan->request_headers[i].name))
            return true;
    return false;
}

void pin_read_request(struct exchange *exchange, const struct http_message *message)
{
    exchange->has_connection_auth =
        (connection_auth_in_message(message, HTTP_HEADER_AUTHORIZATION) ||
         sets_credentials(exchange->plan)) &&
        connection_auth_in_lines(exchange->head);
}

void pin_read_response(struct exchange *exchange, const struct http_message *message)
{
    struct outlet *outlet = outlet_of_http1(exchange->upstream);

    if (outlet == NULL)
        return;
    outlet->pin.is_challenged = message->status == 401;
    if (connection_auth_in_message(message, HTTP_HEADER_WWW_AUTHENTICATE))
        pin_set(outlet, &(struct pool_call){.peer = exchange->caller->peer,
                                            .client = exchange->forwarded_client});
}

void pin_set(struct outlet *outlet, const struct pool_call *call)
{
    if (outlet->pin.is_set)
        return;
    outlet->pin.is_set = true;
    outlet->pin.client = call->client;
    outlet->peer = call->is_copy ? NULL : call->peer;
    list_remove(&outlet->in_peer);
    if (outlet->peer != NULL)
        list_prepend(&outlet->peer->kept, &outlet->in_peer);
}

static bool is_idle(const struct outlet *outlet)
{
    return outlet->h2 == NULL ? list_is_linked(&outlet->idle)
                              : outlet->h2->call_count == 0 && !outlet->h2->is_leaving;
}

void pin_keep(struct outlet *outlet)
{
    const struct acceptor *acceptor = outlet->peer->acceptor;
    unsigned count = 0;

    list_each (&outlet->peer->kept, link) {
        struct outlet *other = container_of(link, struct outlet, in_peer);
        if (!other->pin.is_set || !is_idle(other) || ++count <= PIN_IDLE_MAX)
            continue;
        limit_report(acceptor->worker, LIMIT_KIND_PINNED,
                     slice_from_string(acceptor->name));
        if (other->h2 == NULL)
            outlet_close(other);
        else
            h2_outlet_leave(other->h2);
    }
}

/* Credentials continue a login that was challenged. A request without them needs a
 * connection that is logged in. */
static bool is_preferred(const struct outlet *outlet, bool has_connection_auth)
{
    return outlet->pin.is_challenged == has_connection_auth;
}

struct outlet *pin_find(const struct endpoint *endpoint, const struct pool_call *call,
                        bool allows_http2)
{
    struct outlet *found = NULL;

    if (call->peer == NULL || call->is_copy)
        return NULL;
    list_each (&call->peer->kept, link) {
        struct outlet *outlet = container_of(link, struct outlet, in_peer);
        if (!outlet->pin.is_set || outlet->pin.client != call->client ||
            outlet->upstream.endpoint != endpoint)
            continue;
        if (outlet->h2 == NULL ? !list_is_linked(&outlet->idle)
                               : !allows_http2 || !h2_outlet_is_available(outlet->h2))
            continue;
        if (is_preferred(outlet, call->has_connection_auth))
            return outlet;
        if (found == NULL)
            found = outlet;
    }
    return found;
}

static uint32_t index_of(const struct serving_service *service,
                         const struct endpoint *endpoint)
{
    for (uint32_t i = 0; i < service->target->endpoint_count; i++)
        if (service->endpoints[i] == endpoint)
            return i;
    return BALANCE_NONE;
}

uint32_t pin_endpoint(const struct exchange *exchange,
                      const struct serving_service *service)
{
    uint32_t found = BALANCE_NONE;

    list_each (&exchange->caller->peer->kept, link) {
        const struct outlet *outlet = container_of(link, struct outlet, in_peer);
        if (!outlet->pin.is_set || outlet->pin.client != exchange->forwarded_client)
            continue;
        uint32_t index = index_of(service, outlet->upstream.endpoint);
        if (index != BALANCE_NONE && is_preferred(outlet, exchange->has_connection_auth))
            return index;
        if (found == BALANCE_NONE)
            found = index;
    }
    return found;
}
