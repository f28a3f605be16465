/* A woken request may find the connection taken again. It then waits again while other
 * workers have idle connections, up to WAITS_MAX times. */
#include "node/proxy/forward/endpoint_wait.h"

#include "node/proxy/balancer/pick_endpoint.h"
#include "node/proxy/exchange/exchange.h"
#include "node/proxy/forward/exchange_lifecycle.h"
#include "node/proxy/upstream/endpoint_limit.h"

#define WAITS_MAX 8u
/* A client has its response a moment before the upstream connection is idle. Its next
 * request must not be rejected because it reaches another worker in that moment. */
#define GRACE_MS 50u

/* Whether any endpoint now has a connection for the request. */
static bool has_connection(const struct exchange *exchange)
{
    const struct worker_config_service *service = exchange->service;

    for (uint32_t i = 0; i < service->target->endpoint_count; i++)
        if (pick_endpoint_has_connection(service, i, exchange->downstream->peer))
            return true;
    return false;
}

bool endpoint_wait_begin(struct exchange *exchange, uint32_t tried_count)
{
    struct worker *worker = exchange->worker;
    const struct worker_config_service *service = exchange->service;
    bool has_idle = false, has_others = false;

    if (worker->count == 1 || exchange->connection_waits >= WAITS_MAX)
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
        exchange->connection_waits++;
    else
        exchange->connection_waits = WAITS_MAX;
    exchange->awaits_connection = true;
    if (exchange->tried_count > tried_count)
        exchange->tried_count = tried_count;
    exchange->phase = PHASE_WAIT;
    exchange->try_due_ms = worker_deadline_after(
        worker, has_idle ? service->target->connect_timeout_ms : GRACE_MS);
    list_append(&worker->queues.for_connection, &exchange->in_queue);
    exchange_rearm(exchange);
    atomic_fetch_add(&worker->shared_counters->connection_waiters, 1);
    shared_zone_wake(&worker->shared_counters->shared_zone, NULL);
    return true;
}

void endpoint_wait_end(struct exchange *exchange)
{
    if (!exchange->awaits_connection)
        return;
    exchange->awaits_connection = false;
    list_remove(&exchange->in_queue);
    atomic_fetch_sub(&exchange->worker->shared_counters->connection_waiters, 1);
}

void endpoint_wait_run(struct worker *worker)
{
    endpoint_limit_close_wanted(worker);
    list_each (&worker->queues.for_connection, waiting) {
        if (!has_connection(container_of(waiting, struct exchange, in_queue)))
            continue;
        list_remove(waiting);
        list_append(&worker->queues.ready, waiting);
    }
}
