/* Nobody is forgotten: who waits is counted (ledger.h) before it looks for a place for the
 * last time, and who gives one back looks for that afterwards, and calls all. Who then
 * finds the place taken waits again while there are idle ones, a few times at most. */
#include "node/proxy/upstream/places.h"

#include "model/kinds/kind_service.h"
#include "node/proxy/attempt/choice.h"
#include "node/proxy/exchange/exchange.h"
#include "node/proxy/upstream/h2_outlet.h"
#include "node/proxy/upstream/pool.h"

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

void places_limit(struct endpoint *endpoint, uint32_t calls, uint32_t connections)
{
    struct worker *worker = endpoint->worker;
    const bool common_calls = calls > 0;
    const bool common_connections = connections > 0;

    endpoint->connection_limit = connections;
    if (endpoint->node == NULL && (common_calls || common_connections))
        endpoint->node = commons_ref(&worker->ledger->commons, 'e', endpoint->key,
                                     sizeof *endpoint->node);
    if (endpoint->node == NULL) /* without memory each worker counts alone */
        return;
    endpoint_live_count_in(&endpoint->live, common_calls ? &endpoint->node->calls : NULL);
    count_connections(endpoint, common_connections);
}

void places_deinit(struct endpoint *endpoint)
{
    if (endpoint->node == NULL)
        return;
    endpoint_live_count_in(&endpoint->live, NULL);
    count_connections(endpoint, false);
    commons_unref(&endpoint->worker->ledger->commons, endpoint->node);
    endpoint->node = NULL;
}

static bool needs_first_h2(const struct endpoint *endpoint)
{
    return endpoint->placed_count == 0 &&
           (endpoint->protocol == SERVICE_H2 ||
            (endpoint->protocol == SERVICE_AUTO && atomic_load(&endpoint->node->chose_h2)));
}

void places_chose_h2(struct endpoint *endpoint)
{
    if (endpoint->is_common && !atomic_exchange(&endpoint->node->chose_h2, true))
        commons_call(&endpoint->worker->ledger->commons, NULL);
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

bool places_is_free(const struct endpoint *endpoint)
{
    return is_free(endpoint, 0);
}

bool places_has_room(const struct endpoint *endpoint)
{
    /* Those that are idle for another client may be closed for this one's. */
    return is_free(endpoint, endpoint->introduces != 0 ? endpoint->idle_count
                                                       : endpoint->pinned_count) ||
           h2_outlet_find_idle(endpoint) != NULL;
}

bool places_take(struct outlet *outlet)
{
    struct endpoint *endpoint = outlet->upstream.endpoint;

    if (endpoint->is_common) {
        uint32_t now = atomic_load(&endpoint->node->connections);
        do {
            if (now >= endpoint->connection_limit && !needs_first_h2(endpoint))
                return false;
        } while (
            !atomic_compare_exchange_weak(&endpoint->node->connections, &now, now + 1));
    }
    endpoint->placed_count++;
    outlet->has_place = true;
    return true;
}

void places_give(struct outlet *outlet)
{
    struct endpoint *endpoint = outlet->upstream.endpoint;

    if (!outlet->has_place)
        return;
    outlet->has_place = false;
    endpoint->placed_count--;
    if (!endpoint->is_common)
        return;
    atomic_fetch_sub(&endpoint->node->connections, 1);
    if (atomic_load(&endpoint->worker->ledger->placeless) > 0)
        commons_call(&endpoint->worker->ledger->commons, NULL);
}

void places_idle(struct endpoint *endpoint, int change)
{
    if (endpoint->is_common)
        atomic_fetch_add(&endpoint->node->idle, (uint32_t)change);
}

bool places_is_wanted(const struct endpoint *endpoint)
{
    return endpoint->is_common && atomic_load(&endpoint->worker->ledger->placeless) > 0 &&
           atomic_load(&endpoint->node->connections) >= endpoint->connection_limit;
}

/* Whether an attempt has a chance by now. */
static bool may_go_on(const struct exchange *exchange)
{
    const struct serving_service *service = exchange->service;

    for (uint32_t i = 0; i < service->target->endpoint_count; i++)
        if (choice_has_connection(service, i, exchange->caller->peer))
            return true;
    return false;
}

bool places_wait(struct exchange *exchange, uint32_t tried_count)
{
    struct worker *worker = exchange->worker;
    const struct serving_service *service = exchange->service;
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
    atomic_fetch_add(&worker->ledger->placeless, 1);
    commons_call(&worker->ledger->commons, NULL);
    return true;
}

void places_leave(struct exchange *exchange)
{
    if (!exchange->is_placeless)
        return;
    exchange->is_placeless = false;
    list_remove(&exchange->in_queue);
    atomic_fetch_sub(&exchange->worker->ledger->placeless, 1);
}

void places_called(struct worker *worker)
{
    list_each (&worker->with_idle, at) {
        struct endpoint *endpoint = container_of(at, struct endpoint, in_idle);
        if (places_is_wanted(endpoint))
            outlet_close_oldest(endpoint);
    }
    list_each (&worker->placeless, waiting) {
        if (!may_go_on(container_of(waiting, struct exchange, in_queue)))
            continue;
        list_remove(waiting);
        list_append(&worker->through_gates, waiting);
    }
}
