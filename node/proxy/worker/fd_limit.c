/* Nothing is kept in order for this, as that would cost every request. The clients are
 * walked. After a short walk one goes, so that nobody waits for many closes; after a long
 * one several, to make up for it. */
#include "node/proxy/worker/fd_limit.h"

#include "node/proxy/downstream/client.h"
#include "node/proxy/downstream/h2_session.h"
#include "node/proxy/downstream/h2_stream.h"
#include "node/proxy/upstream/connection_pool.h"

/* For so many who were looked at one more goes: a walk's steps for each new client. */
#define STEPS_EACH 512u
/* The newest stay, one in so many: they have had no time to say anything. */
#define SPARED_PART 8u
#define LOOK_MS     100u
#define CALL_MS     5u

void fd_limit_init(struct worker *worker, struct metrics *metrics, uint64_t descriptors)
{
    const struct slice none = {NULL, 0};
    const int shard = (int)worker->number;

    worker->sockets = (struct fd_limit){
        .descriptors = descriptors,
        .full = UINT64_MAX,
        .open = metrics_gauge(metrics, "gw_sockets_open",
                              "Connections of clients and to endpoints.", none, shard),
        .limit = metrics_gauge(metrics, "gw_sockets_limit",
                               "How many may be open: the limit on open files, less a "
                               "reserve. 0: no limit.",
                               none, shard),
        .denied = metrics_counter(metrics, "gw_sockets_denied_total",
                                  "Connections to endpoints not made for want of a socket.",
                                  none, shard),
    };
}

static uint64_t reserve_of(uint64_t count)
{
    return count / 4 < FD_LIMIT_RESERVE ? count / 4 : FD_LIMIT_RESERVE;
}

uint64_t fd_limit_publish(struct worker *worker)
{
    struct fd_limit *sockets = &worker->sockets;
    const uint64_t own = worker->flows.socket_count;

    if (own != sockets->published)
        atomic_fetch_add(&worker->shared_counters->sockets, own - sockets->published);
    sockets->published = own;
    const uint64_t all = atomic_load(&worker->shared_counters->sockets), others = all - own;
    if (sockets->node_limit > 0)
        worker->flows.socket_limit =
            others < sockets->node_limit ? sockets->node_limit - others : 0;
    return all;
}

/* Listening sockets may fill half of the reserve, and the rest of them reduce the limit.
 * Control and a worker each hold a descriptor of every one. Listeners that are not open yet
 * count, so that idle connections make room for them. */
static uint64_t listening_excess(const struct worker *worker)
{
    const uint64_t descriptors = worker->sockets.descriptors;
    uint64_t held = 2 * (uint64_t)worker->count *
                    runtime_config_listener_count(worker->serving->runtime);

    if (held > descriptors / 2)
        held = descriptors / 2;
    return held > reserve_of(descriptors) / 2 ? held - reserve_of(descriptors) / 2 : 0;
}

void fd_limit_update(struct worker *worker)
{
    struct fd_limit *sockets = &worker->sockets;
    const uint64_t limit =
        sockets->descriptors - reserve_of(sockets->descriptors) - listening_excess(worker);

    if (limit == 0)
        return;
    sockets->node_limit = limit;
    sockets->full = limit - reserve_of(limit);
    fd_limit_publish(worker);
    metric_set(sockets->limit, limit / worker->count); /* shards are summed */
}

void fd_limit_deinit(struct worker *worker)
{
    if (worker->sockets.published > 0)
        atomic_fetch_sub(&worker->shared_counters->sockets, worker->sockets.published);
}

void fd_limit_sweep(struct worker *worker)
{
    metric_set(worker->sockets.open, worker->flows.socket_count);
    metric_set(worker->sockets.denied, worker->flows.denied_total);
}

/* ---- who makes way ---- */

/* Trailers are no head: they are of a call. */
static bool is_in_head(const struct client *client)
{
    if (client->session == NULL)
        return client->state == CLIENT_HEAD;
    return client->session->in_head != NULL && !client->session->in_head->has_head;
}

static bool has_call(const struct client *client)
{
    const struct h2_session *session = client->session;

    if (conn_is_writing(&client->conn))
        return true;
    if (session == NULL)
        return client->state == CLIENT_EXCHANGE;
    return session->pending_count > 0 || session->stream_count > is_in_head(client);
}

/* Of HTTP/1 the deadline tells since when; who has none may have rested for ever. That of
 * HTTP/2 moves with any byte. */
static bool has_rested(const struct client *client)
{
    const struct runtime_config_listener *config = client->peer.acceptor->config;
    const uint64_t now_ms = core_now_ms(client->downstream.worker);

    if (client->conn.is_ready && !client->conn.is_suspect)
        return false; /* his next request is about to be read */
    if (client->session != NULL)
        return client->session->ended_ms + FD_LIMIT_REST_MS <= now_ms;
    uint64_t allowed_ms = config->idle_ms;
    if (client->state == CLIENT_LINGER)
        allowed_ms = CLIENT_LINGER_MS;
    else if (client->served == 0 || is_in_head(client))
        allowed_ms = config->header_timeout_ms;
    return client->deadline.due_ms == UINT64_MAX ||
           client->deadline.due_ms + FD_LIMIT_REST_MS <= now_ms + allowed_ms;
}

static bool is_new(const struct client *client)
{
    return client->served == 0 && client->state != CLIENT_LINGER;
}

static bool is_suspect(const struct client *client)
{
    if (client->conn.is_suspect && client->state != CLIENT_LINGER)
        return true;
    return is_new(client) && (is_in_head(client) || has_rested(client));
}

/* `steps`: clients that were looked at for it. */
static bool is_enough(struct worker *worker, uint64_t steps)
{
    return fd_limit_publish(worker) + steps / STEPS_EACH < worker->sockets.full;
}

/* From the oldest on, while the first of those who are spared comes from the other end. */
static void displace(struct worker *worker, bool (*may_go)(const struct client *),
                     uint64_t *steps)
{
    const struct list_link *spared = worker->clients.prev;

    list_each (&worker->clients, link) {
        struct client *client = container_of(link, struct client, link);
        if (link == spared || is_enough(worker, *steps))
            return;
        if (++*steps % (SPARED_PART - 1) == 0 && (spared = spared->prev) == link)
            return;
        if (has_call(client) || !may_go(client))
            continue;
        /* A closed socket answers what comes by a reset, and drops the end of an answer. */
        if (client->served > 0 && conn_unsent_bytes(&client->conn) > 0)
            continue;
        conn_limit_count(client->peer.acceptor, CONN_LIMIT_DISPLACED);
        client_close(client);
    }
}

/* A worker can close only its own connections. Those with at least an even share do. */
static bool has_even_share(const struct worker *worker)
{
    return worker->flows.socket_count >= worker->sockets.full / worker->count;
}

/* Wakes the other workers to make room. Meanwhile, new clients may use half of the reserve
 * for upstream connections. */
static bool borrow_room(struct worker *worker)
{
    struct fd_limit *sockets = &worker->sockets;
    const bool has_room = fd_limit_publish(worker) <
                          sockets->full + (sockets->node_limit - sockets->full) / 2;

    if (core_now_ms(worker) >= sockets->next_call_ms) {
        sockets->next_call_ms = core_now_ms(worker) + CALL_MS;
        shared_zone_call(&worker->shared_counters->shared_zone, &worker->ear);
    }
    return has_room;
}

void fd_limit_settle(struct worker *worker)
{
    if (fd_limit_publish(worker) > worker->sockets.full && has_even_share(worker))
        fd_limit_make_room(worker);
}

bool fd_limit_make_room(struct worker *worker)
{
    uint64_t steps = 0;

    if (is_enough(worker, 0))
        return true;
    if (!has_even_share(worker))
        return borrow_room(worker);
    if (core_now_ms(worker) < worker->sockets.next_look_ms)
        return false;
    displace(worker, is_suspect, &steps);
    if (!is_enough(worker, steps))
        pool_close_rested(worker, FD_LIMIT_REST_MS);
    displace(worker, has_rested, &steps);
    displace(worker, is_new, &steps);
    if (!is_enough(worker, steps))
        worker->sockets.next_look_ms = core_now_ms(worker) + LOOK_MS;
    return is_enough(worker, 0);
}
