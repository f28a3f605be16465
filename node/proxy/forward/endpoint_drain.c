/* No message announces a drained endpoint, so a sweep reads the health state. It visits
 * only the endpoints of Services that have requests in flight. */
#include "node/proxy/forward/endpoint_drain.h"

#include "node/proxy/exchange/exchange.h"
#include "node/proxy/forward/exchange_lifecycle.h"
#include "node/proxy/upstream/service_cache.h"

static void cut(struct endpoint *endpoint)
{
    struct worker *worker = endpoint->worker;
    struct list_link *link;

    endpoint->retire_ms = 0;
    while ((link = list_take_first(&endpoint->exchanges)) != NULL) {
        struct exchange *exchange = container_of(link, struct exchange, at_endpoint);
        struct service_live *live = exchange->service->live;
        worker_metrics_drain_cut(&worker->counts, &live->counts, live->name);
        limit_report(worker, LIMIT_KIND_SERVICE_DRAIN, live->name);
        exchange_cut(exchange);
    }
}

/* A request of an older configuration can reach an endpoint after its removal. The drain
 * time then starts here. */
static bool is_removal_due(struct endpoint *endpoint, uint64_t now_ms)
{
    if (endpoint->retire_ms == 0)
        endpoint->retire_ms = now_ms + endpoint->drain_ms;
    return now_ms >= endpoint->retire_ms;
}

static bool is_drain_due(const struct endpoint *endpoint, const struct health_slot *slot,
                         uint64_t now_ms)
{
    const uint64_t drained_ms = slot == NULL ? 0 : health_slot_drained_ms(slot);

    return drained_ms != 0 && now_ms >= drained_ms + endpoint->drain_ms;
}

static void collect_due(const struct worker_config_service *service, uint64_t now_ms,
                        struct list_link *due)
{
    for (uint32_t i = 0; service->pins > 0 && i < service->endpoint_count; i++) {
        struct endpoint *endpoint = service->endpoints[i];
        const struct target_service *target = service->target;

        if (list_is_empty(&endpoint->exchanges) || list_is_linked(&endpoint->in_due))
            continue;
        /* The slot of a relay's endpoint describes a node, which does not drain this way.
         */
        if (endpoint->owner == NULL
                ? is_removal_due(endpoint, now_ms)
                : target->handle != NULL &&
                      is_drain_due(endpoint, target->endpoints[i].health_state, now_ms))
            list_append(due, &endpoint->in_due);
    }
}

void endpoint_drain_sweep(struct worker *worker)
{
    struct worker_service_cache *cache = &worker->pool.service_cache;
    const uint64_t now_ms = worker_now_ms(worker);
    struct list_link due, *first;

    /* Ending a request may free entries, so the endpoints are collected first. */
    list_init(&due);
    list_each (&cache->entries, link)
        collect_due(container_of(link, struct worker_config_service, link), now_ms, &due);
    list_each (&cache->retired, link)
        collect_due(container_of(link, struct worker_config_service, link), now_ms, &due);
    while ((first = list_take_first(&due)) != NULL)
        cut(container_of(first, struct endpoint, in_due));
}
