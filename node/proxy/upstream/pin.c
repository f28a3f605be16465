/* A client's list is short and ordered by last use, so every lookup is a scan. An HTTP/1
 * client has one pinned connection per service. An HTTP/2 client has more if its streams
 * overlap: queueing them on one connection would let a slow response block the others. */
#include "node/proxy/upstream/pin.h"

#include "node/proxy/client_info/client_info.h"
#include "node/proxy/upstream/connection_pool.h"
#include "node/proxy/upstream/service_cache.h"
#include "node/proxy/upstream/upstream_h2.h"

void pin_set(struct upstream_conn *upstream_conn, const struct connection_request *request)
{
    if (upstream_conn->pin.is_set)
        return;
    upstream_conn->pin.is_set = true;
    upstream_conn->pin.client = request->client;
    upstream_conn->peer = request->is_copy ? NULL : request->peer;
    list_remove(&upstream_conn->in_peer);
    if (upstream_conn->peer != NULL)
        list_prepend(&upstream_conn->peer->kept, &upstream_conn->in_peer);
}

static bool is_idle(const struct upstream_conn *upstream_conn)
{
    return upstream_conn->h2 == NULL
               ? list_is_linked(&upstream_conn->idle)
               : upstream_conn->h2->stream_count == 0 && !upstream_conn->h2->is_leaving;
}

void pin_keep(struct upstream_conn *upstream_conn)
{
    const struct worker_listener *listener = upstream_conn->peer->listener;
    unsigned count = 0;

    list_each (&upstream_conn->peer->kept, link) {
        struct upstream_conn *other = container_of(link, struct upstream_conn, in_peer);
        if (!other->pin.is_set || !is_idle(other) || ++count <= PIN_IDLE_MAX)
            continue;
        limit_report(listener->worker, LIMIT_KIND_PINNED,
                     slice_from_string(listener->name));
        if (other->h2 == NULL)
            upstream_conn_close(other);
        else
            upstream_h2_leave(other->h2);
    }
}

/* Credentials continue a login that was challenged. A request without them needs a
 * connection that is logged in. */
static bool is_preferred(const struct upstream_conn *upstream_conn,
                         bool has_connection_auth)
{
    return upstream_conn->pin.is_challenged == has_connection_auth;
}

struct upstream_conn *pin_find(const struct endpoint *endpoint,
                               const struct connection_request *request, bool allows_http2)
{
    struct upstream_conn *found = NULL;

    if (request->peer == NULL || request->is_copy)
        return NULL;
    list_each (&request->peer->kept, link) {
        struct upstream_conn *upstream_conn =
            container_of(link, struct upstream_conn, in_peer);
        if (!upstream_conn->pin.is_set || upstream_conn->pin.client != request->client ||
            upstream_conn->upstream.endpoint != endpoint)
            continue;
        if (upstream_conn->h2 == NULL
                ? !list_is_linked(&upstream_conn->idle)
                : !allows_http2 || !upstream_h2_is_available(upstream_conn->h2))
            continue;
        if (is_preferred(upstream_conn, request->has_connection_auth))
            return upstream_conn;
        if (found == NULL)
            found = upstream_conn;
    }
    return found;
}

static uint32_t index_of(const struct worker_config_service *service,
                         const struct endpoint *endpoint)
{
    for (uint32_t i = 0; i < service->target->endpoint_count; i++)
        if (service->endpoints[i] == endpoint)
            return i;
    return BALANCE_NONE;
}

uint32_t pin_find_endpoint(const struct worker_config_service *service,
                           const struct connection_request *request)
{
    uint32_t found = BALANCE_NONE;

    list_each (&request->peer->kept, link) {
        const struct upstream_conn *upstream_conn =
            container_of(link, struct upstream_conn, in_peer);
        if (!upstream_conn->pin.is_set || upstream_conn->pin.client != request->client)
            continue;
        uint32_t index = index_of(service, upstream_conn->upstream.endpoint);
        if (index != BALANCE_NONE &&
            is_preferred(upstream_conn, request->has_connection_auth))
            return index;
        if (found == BALANCE_NONE)
            found = index;
    }
    return found;
}
