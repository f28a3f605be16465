/* Each adopted configuration has a number, which worker_config.c stamps on its endpoints.
 * All endpoints are scanned once per configuration, and when a drain time ends. No message
 * announces a drained endpoint, so that costs one load per endpoint and second. */
#include "node/proxy/forward/endpoint_drain.h"

#include "node/proxy/exchange/exchange.h"
#include "node/proxy/forward/exchange_lifecycle.h"
#include "node/proxy/upstream/worker_config.h"

static void schedule_scan(struct worker *worker, uint64_t at_ms)
{
    if (worker->pool.retire_ms == 0 || at_ms < worker->pool.retire_ms)
        worker->pool.retire_ms = at_ms;
}

void endpoint_drain_others(struct worker *worker)
{
    uint64_t now_ms = worker_now_ms(worker);
    struct table_slot *slot;
    size_t position = 0;

    while ((slot = table_next(&worker->pool.endpoints, &position)) != NULL) {
        struct endpoint *endpoint = slot->value;
        if (endpoint->joined == worker->pool.joined || endpoint->retire_ms != 0 ||
            list_is_empty(&endpoint->exchanges))
            continue;
        endpoint->retire_ms = now_ms + endpoint->drain_ms;
        schedule_scan(worker, endpoint->retire_ms);
    }
}

static void cut(struct endpoint *endpoint)
{
    struct worker *worker = endpoint->worker;
    struct list_link *link;

    while ((link = list_take_first(&endpoint->exchanges)) != NULL) {
        struct exchange *exchange = container_of(link, struct exchange, at_endpoint);
        struct service_live *live = exchange->service->live;
        worker_metrics_drain_cut(&worker->counts, &live->counts, live->name);
        limit_report(worker, LIMIT_KIND_SERVICE_DRAIN, live->name);
        exchange_cut(exchange);
    }
}

static void cut_drained(const struct worker_config_service *service, uint64_t now_ms)
{
    const struct target_service *target = service->target;

    for (uint32_t i = 0; i < target->endpoint_count; i++) {
        const struct health_slot *slot = target->endpoints[i].health_state;
        uint64_t drained_ms = slot == NULL ? 0 : health_slot_drained_ms(slot);
        if (drained_ms != 0 && now_ms >= drained_ms + target->drain_ms)
            cut(service->endpoints[i]);
    }
}

void endpoint_drain_sweep(struct worker *worker)
{
    uint64_t now_ms = worker_now_ms(worker);
    struct table_slot *slot;
    size_t position = 0;

    for (uint32_t i = 0;
         worker->worker_config != NULL && i < worker->worker_config->service_count; i++)
        cut_drained(&worker->worker_config->services[i], now_ms);
    if (worker->pool.retire_ms == 0 || now_ms < worker->pool.retire_ms)
        return;
    worker->pool.retire_ms = 0;
    while ((slot = table_next(&worker->pool.endpoints, &position)) != NULL) {
        struct endpoint *endpoint = slot->value;
        if (endpoint->retire_ms == 0)
            continue;
        if (endpoint->retire_ms <= now_ms)
            cut(endpoint);
        else
            schedule_scan(worker, endpoint->retire_ms);
    }
}
