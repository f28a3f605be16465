/* Exact counts for each Service would cost every request. Instead, what a Service holds is
 * estimated near a limit: its requests on the node times the cost of a sample of them. */
#include "node/proxy/worker/headroom.h"

#include "model/kinds/kind_service.h"
#include "node/proxy/downstream/client.h"
#include "node/proxy/downstream/h2_stream.h"
#include "node/proxy/exchange/exchange.h"
#include "node/proxy/upstream/upstream_conn.h"
#include "node/proxy/upstream/upstream_h2_stream.h"

#define FREE_FACTOR 8u
#define SPARED_PART 4u /* a Service that holds less than a quarter is never refused */
#define SAMPLE_MAX  16u
#define VISITS_MAX  64u

struct usage {
    uint64_t sockets, bytes;
};

static uint64_t lesser_of(uint64_t a, uint64_t b)
{
    return a < b ? a : b;
}

/* ---- the node ---- */

/* 0: no limit. Memory ends where load shedding would begin to refuse all Services. */
static struct usage limits_of(const struct worker *worker)
{
    return (struct usage){worker->sockets.node_limit == 0 ? 0 : worker->sockets.full,
                          worker->budget.limit_bytes / 100 * OVERLOAD_BUFFERS_FINE};
}

/* Assumes that each request has a connection of its own on both sides, if there is one. */
static struct usage busy_on(const struct worker *worker)
{
    const uint64_t requests = worker->exchange_count, open = worker->flows.socket_count;
    const uint64_t clients = lesser_of(worker->client_count, open);
    const uint64_t busy =
        lesser_of(clients, requests) + lesser_of(open - clients, requests);
    const uint64_t connection_bytes =
        clients * sizeof(struct client) + worker->tls.used_bytes;

    return (struct usage){busy, worker->blocks.used_bytes + worker->h2_memory.used_bytes +
                                    requests * sizeof(struct exchange) +
                                    (open == 0 ? 0 : connection_bytes / open * busy)};
}

static void publish(struct worker *worker, struct usage usage)
{
    struct headroom *headroom = &worker->headroom;

    if (usage.sockets != headroom->sockets)
        atomic_fetch_add(&worker->shared_counters->busy_sockets,
                         usage.sockets - headroom->sockets);
    if (usage.bytes != headroom->bytes)
        atomic_fetch_add(&worker->shared_counters->busy_bytes,
                         usage.bytes - headroom->bytes);
    headroom->sockets = usage.sockets;
    headroom->bytes = usage.bytes;
}

void headroom_update(struct worker *worker, uint64_t open_sockets)
{
    const struct usage limits = limits_of(worker);

    worker->headroom.is_low =
        (limits.sockets > 0 && open_sockets >= limits.sockets / 2) ||
        (limits.bytes > 0 && memory_limit_used(worker) >= limits.bytes / 2);
    publish(worker, worker->headroom.is_low ? busy_on(worker) : (struct usage){0});
}

void headroom_deinit(struct worker *worker)
{
    publish(worker, (struct usage){0});
}

static struct usage busy_on_node(const struct worker *worker)
{
    const struct usage own = busy_on(worker);

    return (struct usage){own.sockets +
                              atomic_load(&worker->shared_counters->busy_sockets) -
                              worker->headroom.sockets,
                          own.bytes + atomic_load(&worker->shared_counters->busy_bytes) -
                              worker->headroom.bytes};
}

/* ---- a Service ---- */

static uint64_t chain_bytes(const struct block *block)
{
    uint64_t bytes = 0;

    for (; block != NULL; block = block->next)
        bytes += block->capacity;
    return bytes;
}

static void add_connection(struct usage *sum, const struct conn *conn)
{
    sum->sockets++;
    sum->bytes +=
        chain_bytes(conn->queue) + (conn_is_secure(conn) ? CONN_TLS_REST_BYTES : 0);
}

static void add_request(struct usage *sum, const struct exchange *exchange)
{
    struct downstream *downstream = exchange->downstream;
    struct upstream *upstream = exchange->upstream;

    sum->bytes += sizeof *exchange + chain_bytes(exchange->held.first);
    if (downstream->type->protocol.size == 0) {
        add_connection(sum, downstream->peer->conn);
        sum->bytes += sizeof(struct client);
    } else {
        const struct h2_stream *stream =
            container_of(downstream, struct h2_stream, downstream);
        sum->bytes += chain_bytes(stream->carry) + chain_bytes(stream->out);
    }
    if (upstream == NULL) {
        sum->sockets += exchange->service->target->protocol == SERVICE_HTTP_1_1;
    } else if (upstream->type->is_http2) {
        const struct upstream_h2_stream *call =
            container_of(upstream, struct upstream_h2_stream, upstream);
        sum->bytes += chain_bytes(call->out) + chain_bytes(call->in);
    } else {
        add_connection(sum, &upstream_conn_of_http1(upstream)->conn);
    }
}

/* Tunnels are left out: they do not end sooner if requests are refused. */
static struct usage held_by_service(const struct exchange *exchange)
{
    const struct worker_config_service *service = exchange->service;
    struct usage sum = {0};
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
    return (struct usage){sum.sockets * requests / count, sum.bytes * requests / count};
}

static bool is_too_much(uint64_t held, uint64_t busy, uint64_t limit)
{
    return limit > 0 && held >= limit / SPARED_PART &&
           lesser_of(held, busy) > FREE_FACTOR * (limit - lesser_of(busy, limit));
}

bool headroom_refuses(struct exchange *exchange)
{
    struct worker *worker = exchange->worker;
    const struct usage limits = limits_of(worker), busy = busy_on_node(worker);

    if (exchange->serving->service_count < 2 || /* there is no other Service to protect */
        (!is_too_much(busy.sockets, busy.sockets, limits.sockets) &&
         !is_too_much(busy.bytes, busy.bytes, limits.bytes)))
        return false;
    const struct usage held = held_by_service(exchange);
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
