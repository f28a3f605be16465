/* Nobody is forgotten: who waits is counted (shared_counters.h) before it looks for a place
 * for the last time, and who gives one back looks for that afterwards, and calls all. Who
 * then finds the place taken waits again while there are idle ones, a few times at most. */
#include "node/proxy/upstream/endpoint_limit.h"

#include "model/kinds/kind_service.h"
#include "node/proxy/attempt/pick_endpoint.h"
#include "node/proxy/exchange/exchange.h"
#include "node/proxy/upstream/connection_pool.h"
#include "node/proxy/upstream/upstream_h2.h"

#define WAITS_MAX 8u
/* An answer is there a moment before its connection is idle: who asks another worker in
 * that moment is not to be refused for it. */
#define GRACE_MS 50u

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

void endpoint_limit_limit(struct endpoint *endpoint, uint32_t calls, uint32_t connections)
{
    struct worker *worker = endpoint->worker;
    const bool common_calls = calls > 0;
    const bool common_connections = connections > 0;

    endpoint->connection_limit = connections;
    if (endpoint->node == NULL && (common_calls || common_connections))
        endpoint->node = shared_zone_ref(&worker->shared_counters->shared_zone, 'e',
                                         endpoint->key, sizeof *endpoint->node);
    if (endpoint->node == NULL) /* without memory each worker counts alone */
        return;
    endpoint_live_count_in(&endpoint->live, common_calls ? &endpoint->node->calls : NULL);
    count_connections(endpoint, common_connections);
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
        shared_zone_call(&endpoint->worker->shared_counters->shared_zone, NULL);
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

bool endpoint_limit_has_room(const struct endpoint *endpoint)
{
    /* Those that are idle for another client may be closed for this one's. */
    return is_free(endpoint, endpoint->introduces != 0 ? endpoint->idle_count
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
    upstream_conn->has_place = true;
    return true;
}

void endpoint_limit_give(struct upstream_conn *upstream_conn)
{
    struct endpoint *endpoint = upstream_conn->upstream.endpoint;

    if (!upstream_conn->has_place)
        return;
    upstream_conn->has_place = false;
    endpoint->placed_count--;
    if (!endpoint->is_common)
        return;
    atomic_fetch_sub(&endpoint->node->connections, 1);
    if (atomic_load(&endpoint->worker->shared_counters->placeless) > 0)
        shared_zone_call(&endpoint->worker->shared_counters->shared_zone, NULL);
}

void endpoint_limit_idle(struct endpoint *endpoint, int change)
{
    if (endpoint->is_common)
        atomic_fetch_add(&endpoint->node->idle, (uint32_t)change);
}

bool endpoint_limit_is_wanted(const struct endpoint *endpoint)
{
    return endpoint->is_common &&
           atomic_load(&endpoint->worker->shared_counters->placeless) > 0 &&
           atomic_load(&endpoint->node->connections) >= endpoint->connection_limit;
}

/* Whether an attempt has a chance by now. */
static bool may_go_on(const struct exchange *exchange)
{
    const struct worker_config_service *service = exchange->service;

    for (uint32_t i = 0; i < service->target->endpoint_count; i++)
        if (pick_endpoint_has_connection(service, i, exchange->downstream->peer))
            return true;
    return false;
}

bool endpoint_limit_wait(struct exchange *exchange, uint32_t tried_count)
{
    struct worker *worker = exchange->worker;
    const struct worker_config_service *service = exchange->service;
    bool has_idle = false, has_others = false;

    if (worker->count == 1 || exchange->place_waits >= WAITS_MAX)
        return false;
    for (uint32_t i = 0; i < service->target->endpoint_count && !has_idle; i++) {
        const struct endpoint *endpoint = service->endpoints[i];
        if (!endpoint->is_common)
            continue;
        has_idle = atomic_load(&endpoint->node->idle) > endpoint->idle_count;
        has_others |= atomic_load(&endpoint->node->connections) > endpoint->placed_count;
    }
    if (!has_idle && !has_others)
        return false;
    if (has_idle)
        exchange->place_waits++;
    else
        exchange->place_waits = WAITS_MAX;
    exchange->is_placeless = true;
    if (exchange->tried_count > tried_count)
        exchange->tried_count = tried_count;
    exchange->phase = PHASE_WAIT;
    exchange->try_due_ms =
        core_after(worker, has_idle ? service->target->connect_timeout_ms : GRACE_MS);
    list_append(&worker->placeless, &exchange->in_queue);
    exchange_rearm(exchange);
    atomic_fetch_add(&worker->shared_counters->placeless, 1);
    shared_zone_call(&worker->shared_counters->shared_zone, NULL);
    return true;
}

void endpoint_limit_leave(struct exchange *exchange)
{
    if (!exchange->is_placeless)
        return;
    exchange->is_placeless = false;
    list_remove(&exchange->in_queue);
    atomic_fetch_sub(&exchange->worker->shared_counters->placeless, 1);
}

void endpoint_limit_called(struct worker *worker)
{
    list_each (&worker->with_idle, at) {
        struct endpoint *endpoint = container_of(at, struct endpoint, in_idle);
        if (endpoint_limit_is_wanted(endpoint))
            upstream_conn_close_oldest(endpoint);
    }
    list_each (&worker->placeless, waiting) {
        if (!may_go_on(container_of(waiting, struct exchange, in_queue)))
            continue;
        list_remove(waiting);
        list_append(&worker->through_gates, waiting);
    }
}
