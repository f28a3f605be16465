/* One sum, looked at where something new would begin. Blocks that are kept for
 * their next use do not count: buffer_pool.c bounds them by itself. */
#include "node/proxy/worker/memory_limit.h"

#include "node/proxy/downstream/client.h"
#include "node/proxy/exchange/exchange.h"

/* Above the limit by so much (a quarter) nothing is given to anybody. */
#define BUDGET_HARD(limit) ((limit) + (limit) / 4)

/* Smaller changes are not published, so ordinary requests do not write to the shared sum.
 * The sum is thus wrong by at most this part of the limit. */
#define PUBLISH_PART 256u

static uint64_t own_bytes(const struct worker *worker)
{
    return worker->blocks.used_bytes + worker->tls.used_bytes +
           worker->h2_memory.used_bytes + worker->client_count * sizeof(struct client) +
           worker->exchange_count * sizeof(struct exchange);
}

static uint64_t others_bytes(const struct memory_limit *budget)
{
    return budget->node_bytes == NULL
               ? 0
               : atomic_load_explicit(budget->node_bytes, memory_order_relaxed) -
                     budget->published_bytes;
}

uint64_t memory_limit_used(const struct worker *worker)
{
    return own_bytes(worker) + others_bytes(&worker->budget);
}

static void publish(struct memory_limit *budget, uint64_t bytes)
{
    atomic_fetch_add_explicit(budget->node_bytes, bytes - budget->published_bytes,
                              memory_order_relaxed);
    budget->published_bytes = bytes;
}

void memory_limit_publish(struct worker *worker)
{
    struct memory_limit *budget = &worker->budget;

    budget->denials_seen = worker->blocks.denied;
    if (budget->limit_bytes == 0)
        return;
    const uint64_t own = own_bytes(worker), before = budget->published_bytes;
    const uint64_t change = own > before ? own - before : before - own;
    if (change * PUBLISH_PART * worker->count > budget->limit_bytes)
        publish(budget, own);
    const uint64_t hard = BUDGET_HARD(budget->limit_bytes), others = others_bytes(budget);
    worker->blocks.limit_bytes = others < hard ? hard - others : 1;
}

void memory_limit_deinit(struct worker *worker)
{
    if (worker->budget.node_bytes != NULL)
        publish(&worker->budget, 0);
}

bool memory_limit_take_denial(struct worker *worker)
{
    const bool was_denied = worker->budget.denials_seen != worker->blocks.denied;

    worker->budget.denials_seen = worker->blocks.denied;
    return was_denied;
}

bool memory_limit_is_spent(const struct worker *worker)
{
    return worker->overload.takes_nothing ||
           (worker->budget.limit_bytes > 0 &&
            memory_limit_used(worker) > worker->budget.limit_bytes);
}

void memory_limit_init(struct worker *worker, struct metrics *metrics,
                       uint64_t memory_bytes)
{
    const struct slice none = {NULL, 0};
    const int shard = (int)worker->number;
    worker->budget = (struct memory_limit){
        .memory_bytes = memory_bytes,
        .node_bytes = &worker->shared_counters->buffer_bytes,
        .used = metrics_gauge(metrics, "gw_buffer_bytes",
                              "Held by connections and by bytes that wait.", none, shard),
        .limit = metrics_gauge(metrics, "gw_buffer_limit_bytes",
                               "Above it new calls are refused; overload.bufferMemory. 0: "
                               "no limit.",
                               none, shard),
        .denied = metrics_counter(metrics, "gw_buffers_denied_total",
                                  "Calls cut short because memory for their bytes was "
                                  "used up.",
                                  none, shard),
    };
}

void memory_limit_update(struct worker *worker)
{
    struct memory_limit *budget = &worker->budget;
    const uint32_t share = runtime_config_settings(worker->serving->runtime)->buffer_memory;
    budget->limit_bytes = budget->memory_bytes / GW_SHARE_ALL * share;
    memory_limit_publish(worker);
    metric_set(budget->limit, budget->limit_bytes / worker->count); /* shards are summed */
}

static size_t held_idle(const struct client *client)
{
    if (client->state != CLIENT_IDLE || client->served == 0)
        return 0;
    return sizeof *client + (conn_is_secure(&client->conn) ? CONN_TLS_REST_BYTES : 0);
}

/* Connections that rest give way to calls, if that is enough to let those go on: a node
 * that they fill would serve nobody until they are idle for too long. */
static void make_room(struct worker *worker)
{
    const uint64_t low = MEMORY_LIMIT_LOW(worker->budget.limit_bytes);
    const uint64_t used = memory_limit_used(worker);
    if (used <= low)
        return;
    /* Each worker frees its proportional part of the excess. */
    const double part = (double)own_bytes(worker) / (double)used;
    uint64_t wanted = (uint64_t)((double)(used - low) * part), idle = 0;

    list_each (&worker->clients, link) {
        idle += held_idle(container_of(link, struct client, link));
    }
    if (idle < wanted)
        return;
    list_each (&worker->clients, link) {
        struct client *client = container_of(link, struct client, link);
        const size_t held = held_idle(client);
        if (held == 0)
            continue;
        conn_limit_count(client->peer.acceptor, CONN_LIMIT_MEMORY);
        client_close(client);
        if (held >= wanted)
            return;
        wanted -= held;
    }
}

/* Just below the limit every call is refused, too: it is itself what goes above. */
static bool has_room_for_a_call(const struct worker *worker)
{
    const uint64_t limit = worker->budget.limit_bytes, used = memory_limit_used(worker);
    const size_t call =
        sizeof(struct client) + sizeof(struct exchange) + CONN_TLS_HANDSHAKE_BYTES;

    return limit == 0 || used <= MEMORY_LIMIT_LOW(limit) || used + call <= limit;
}

void memory_limit_sweep(struct worker *worker)
{
    if (memory_limit_is_spent(worker) || !has_room_for_a_call(worker))
        make_room(worker);
    metric_set(worker->budget.used, own_bytes(worker));
    metric_set(worker->budget.denied, worker->blocks.denied);
}
