/* Exact counts for each Service would cost every request. Instead, what a Service holds is
 * estimated near a limit: its requests on the node times the cost of a sample of them. */
#include "node/proxy/forward/service_headroom.h"

#include "model/kinds/kind_service.h"
#include "node/proxy/exchange/exchange.h"
#include "node/proxy/forward/exchange_lifecycle.h"
#include "node/proxy/upstream/upstream_conn.h"
#include "node/proxy/upstream/upstream_h2_stream.h"

#define FREE_FACTOR 8u
#define SPARED_PART 4u /* a Service that holds less than a quarter is never refused */
#define SAMPLE_MAX  16u
#define VISITS_MAX  64u

static void add_connection(struct headroom_usage *sum, const struct conn *conn)
{
    sum->sockets++;
    sum->bytes += block_chain_capacity(conn->queue) +
                  (conn_is_secure(conn) ? CONN_TLS_REST_BYTES : 0);
}

static void add_request(struct headroom_usage *sum, const struct exchange *exchange)
{
    struct downstream *downstream = exchange->downstream;
    struct upstream *upstream = exchange->upstream;

    sum->bytes += sizeof *exchange + block_chain_capacity(exchange->body_buffer.first);
    sum->bytes += downstream->type->held_bytes(downstream);
    if (downstream->type->protocol.size == 0)
        add_connection(sum, downstream->peer->conn);
    if (upstream == NULL) {
        sum->sockets += exchange->service->target->protocol == SERVICE_HTTP_1_1;
    } else if (upstream->type->is_http2) {
        const struct upstream_h2_stream *stream =
            container_of(upstream, struct upstream_h2_stream, upstream);
        sum->bytes += block_chain_capacity(stream->out) + block_chain_capacity(stream->in);
    } else {
        add_connection(sum, &upstream_conn_of_http1(upstream)->conn);
    }
}

/* Tunnels are left out: they do not end sooner if requests are refused. */
static struct headroom_usage held_by_service(const struct exchange *exchange)
{
    const struct worker_config_service *service = exchange->service;
    struct headroom_usage sum = {0};
    uint64_t count = 0, visits = 0;

    for (uint32_t i = 0; i < service->target->endpoint_count && count < SAMPLE_MAX; i++) {
        list_each (&service->endpoints[i]->exchanges, link) {
            const struct exchange *other = container_of(link, struct exchange, at_endpoint);
            if (count == SAMPLE_MAX || ++visits > VISITS_MAX)
                break;
            if (other->phase > PHASE_RELAY)
                continue;
            add_request(&sum, other);
            count++;
        }
    }
    if (count == 0) {
        add_request(&sum, exchange);
        count = 1;
    }
    const uint64_t requests = retry_budget_active(&service->live->budget);
    return (struct headroom_usage){sum.sockets * requests / count,
                                   sum.bytes * requests / count};
}

static bool is_too_much(uint64_t held, uint64_t busy, uint64_t limit)
{
    return limit > 0 && held >= limit / SPARED_PART &&
           (held < busy ? held : busy) > FREE_FACTOR * (busy < limit ? limit - busy : 0);
}

bool service_headroom_refuses(struct exchange *exchange)
{
    struct worker *worker = exchange->worker;
    const struct headroom_usage limits = headroom_node_limits(worker),
                                busy = headroom_node_busy(worker);

    if (runtime_config_service_count(exchange->worker_config->runtime) <
            2 || /* there is no other Service to protect */
        (!is_too_much(busy.sockets, busy.sockets, limits.sockets) &&
         !is_too_much(busy.bytes, busy.bytes, limits.bytes)))
        return false;
    const struct headroom_usage held = held_by_service(exchange);
    const bool lacks_sockets = is_too_much(held.sockets, busy.sockets, limits.sockets);
    if (!lacks_sockets && !is_too_much(held.bytes, busy.bytes, limits.bytes))
        return false;
    limit_report(worker, LIMIT_KIND_SERVICE_BULKHEAD, exchange->service->target->name);
    limit_report_node(worker, lacks_sockets ? LIMIT_KIND_SOCKETS : LIMIT_KIND_MEMORY);
    exchange->reason_detail = lacks_sockets ? SLICE("sockets") : SLICE("memory");
    exchange->downstream->wants_close = true; /* or idle clients would take what is free */
    exchange_fail(exchange, REASON_BULKHEAD_FULL);
    return true;
}
