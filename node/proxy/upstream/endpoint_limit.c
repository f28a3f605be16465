/* No wake-up is lost: a request is counted as waiting (shared_counters.h) before its last
 * look for a free connection. A worker that closes one reads that count afterwards, and
 * wakes all workers. */
#include "node/proxy/upstream/endpoint_limit.h"

#include "model/kinds/kind_service.h"
#include "node/proxy/upstream/connection_pool.h"
#include "node/proxy/upstream/upstream_conn.h"
#include "node/proxy/upstream/upstream_h2.h"

static void count_connections(struct endpoint *endpoint, bool is_common)
{
    struct endpoint_node *node = endpoint->node;

    if (is_common == endpoint->is_common)
        return;
    endpoint->is_common = is_common;
    if (is_common) {
        atomic_fetch_add(&node->connections, endpoint->placed_count);
        atomic_fetch_add(&node->idle, endpoint->idle_count);
    } else {
        atomic_fetch_sub(&node->connections, endpoint->placed_count);
        atomic_fetch_sub(&node->idle, endpoint->idle_count);
    }
}

void endpoint_limit_configure(struct endpoint *endpoint, uint32_t calls,
                              uint32_t connections)
{
    struct worker *worker = endpoint->worker;
    const bool limits_requests = calls > 0;
    const bool limits_connections = connections > 0;

    endpoint->connection_limit = connections;
    if (endpoint->node == NULL && (limits_requests || limits_connections))
        endpoint->node = shared_zone_ref(&worker->shared_counters->shared_zone, 'e',
                                         endpoint->key, sizeof *endpoint->node);
    if (endpoint->node == NULL) /* without memory each worker counts alone */
        return;
    endpoint_live_count_in(&endpoint->live,
                           limits_requests ? &endpoint->node->calls : NULL);
    count_connections(endpoint, limits_connections);
}

void endpoint_limit_deinit(struct endpoint *endpoint)
{
    if (endpoint->node == NULL)
        return;
    endpoint_live_count_in(&endpoint->live, NULL);
    count_connections(endpoint, false);
    shared_zone_unref(&endpoint->worker->shared_counters->shared_zone, endpoint->node);
    endpoint->node = NULL;
}

static bool needs_first_h2(const struct endpoint *endpoint)
{
    return endpoint->placed_count == 0 &&
           (endpoint->protocol == SERVICE_H2 ||
            (endpoint->protocol == SERVICE_AUTO && atomic_load(&endpoint->node->chose_h2)));
}

void endpoint_limit_chose_h2(struct endpoint *endpoint)
{
    if (endpoint->is_common && !atomic_exchange(&endpoint->node->chose_h2, true))
        shared_zone_wake(&endpoint->worker->shared_counters->shared_zone, NULL);
}

/* Whether a connection may be opened after `closed` others have been closed. */
static bool is_free(const struct endpoint *endpoint, unsigned closed)
{
    const uint32_t most = endpoint->connection_limit;

    if (most == 0)
        return true;
    if (!endpoint->is_common)
        return endpoint->open_count - closed < most;
    return atomic_load(&endpoint->node->connections) < most + closed ||
           needs_first_h2(endpoint);
}

bool endpoint_limit_is_free(const struct endpoint *endpoint)
{
    return is_free(endpoint, 0);
}

bool endpoint_limit_has_capacity(const struct endpoint *endpoint)
{
    /* Idle connections that are reserved for another client may be closed. */
    return is_free(endpoint, endpoint->proxy_protocol_version != 0
                                 ? endpoint->idle_count
                                 : endpoint->pinned_count) ||
           upstream_h2_find_idle(endpoint) != NULL;
}

bool endpoint_limit_take(struct upstream_conn *upstream_conn)
{
    struct endpoint *endpoint = upstream_conn->upstream.endpoint;

    if (endpoint->is_common) {
        uint32_t now = atomic_load(&endpoint->node->connections);
        do {
            if (now >= endpoint->connection_limit && !needs_first_h2(endpoint))
                return false;
        } while (
            !atomic_compare_exchange_weak(&endpoint->node->connections, &now, now + 1));
    }
    endpoint->placed_count++;
    upstream_conn->has_slot = true;
    return true;
}

void endpoint_limit_release(struct upstream_conn *upstream_conn)
{
    struct endpoint *endpoint = upstream_conn->upstream.endpoint;

    if (!upstream_conn->has_slot)
        return;
    upstream_conn->has_slot = false;
    endpoint->placed_count--;
    if (!endpoint->is_common)
        return;
    atomic_fetch_sub(&endpoint->node->connections, 1);
    if (atomic_load(&endpoint->worker->shared_counters->connection_waiters) > 0)
        shared_zone_wake(&endpoint->worker->shared_counters->shared_zone, NULL);
}

void endpoint_limit_idle(struct endpoint *endpoint, int change)
{
    if (endpoint->is_common)
        atomic_fetch_add(&endpoint->node->idle, (uint32_t)change);
}

bool endpoint_limit_is_wanted(const struct endpoint *endpoint)
{
    return endpoint->is_common &&
           atomic_load(&endpoint->worker->shared_counters->connection_waiters) > 0 &&
           atomic_load(&endpoint->node->connections) >= endpoint->connection_limit;
}

void endpoint_limit_close_wanted(struct worker *worker)
{
    list_each (&worker->pool.with_idle, at) {
        struct endpoint *endpoint = container_of(at, struct endpoint, in_idle);
        if (endpoint_limit_is_wanted(endpoint))
            upstream_conn_close_oldest(endpoint);
    }
}
