/* Maps a failure reason to a limit. Runs only for an exchange that was rejected or
 * failed. */
#include "node/proxy/exchange/limit_cause.h"

#include "node/proxy/exchange/exchange.h"

static bool has_full_endpoint(const struct worker_config_service *service)
{
    const struct target_service *target = service->target;

    for (uint32_t i = 0; i < target->endpoint_count; i++)
        if (endpoint_live_is_full(service->lives[i], target->endpoint_in_flight))
            return true;
    return false;
}

/* Several limits share the reason `overloaded`. Finds the one that applies. */
static enum limit_kind overload_cause(const struct exchange *exchange)
{
    const struct worker *worker = exchange->worker;
    const struct worker_config_service *service = exchange->service;

    if (slice_equal(exchange->reason_detail, SLICE("password_queue")))
        return LIMIT_KIND_PASSWORD_QUEUE;
    if (service == NULL || memory_limit_is_spent(worker) ||
        slice_equal(exchange->reason_detail, SLICE("memory")))
        return LIMIT_KIND_MEMORY;
    if (worker->io.socket_count >= worker->io.socket_limit)
        return LIMIT_KIND_SOCKETS;
    if (service->target->pool_connections > 0 && !has_full_endpoint(service))
        return LIMIT_KIND_POOL_CONNECTIONS;
    return service->target->endpoint_in_flight > 0 ? LIMIT_KIND_ENDPOINT_IN_FLIGHT
                                                   : LIMIT_KIND_SOCKETS;
}

static void report_overload(struct exchange *exchange)
{
    const enum limit_kind kind = overload_cause(exchange);

    if (kind == LIMIT_KIND_MEMORY || kind == LIMIT_KIND_SOCKETS ||
        kind == LIMIT_KIND_PASSWORD_QUEUE)
        limit_report_node(exchange->worker, kind);
    else
        limit_report(exchange->worker, kind, exchange->service->target->name);
    if (exchange->reason_detail.size == 0)
        exchange->reason_detail = slice_from_string(limit_hits_describe(kind)->word);
}

void limit_cause_report(struct exchange *exchange)
{
    struct worker *worker = exchange->worker;

    if (exchange->reason == exchange->relay_reason) /* the limit of another gateway */
        return;
    switch (exchange->reason) {
    case REASON_BODY_TOO_LARGE:
        limit_report(worker, LIMIT_KIND_BODY_SIZE, exchange->route->route);
        break;
    case REASON_RATE_LIMITED:
        limit_report(worker, LIMIT_KIND_RATE, exchange->route->route);
        break;
    case REASON_IN_FLIGHT_LIMIT:
        limit_report(worker, LIMIT_KIND_IN_FLIGHT, exchange->route->route);
        break;
    case REASON_SHED:
        limit_report_node(worker, LIMIT_KIND_SHED);
        break;
    case REASON_OVERLOADED:
        report_overload(exchange);
        break;
    default:
        break;
    }
}
