/* Clients are not kept in order of idleness, as that would cost every request. Their list
 * is scanned instead. A short scan closes one client, to keep latency low; a long scan
 * closes several, to pay for itself. */
#include "node/proxy/downstream/reclaim.h"

#include "node/proxy/downstream/client.h"
#include "node/proxy/downstream/h2_session.h"
#include "node/proxy/downstream/h2_stream.h"
#include "node/proxy/exchange/exchange.h"
#include "node/proxy/upstream/connection_pool.h"

/* One more client is closed for each so many that were scanned. */
#define STEPS_EACH 512u
/* The newest clients, one in so many, are spared: they have had no time to send. */
#define SPARED_PART           8u
#define JSON_SCAN_INTERVAL_MS 100u
#define WAKE_INTERVAL_MS      5u

/* ---- sockets ---- */

/* Trailers do not count: they belong to a request in flight. */
static bool is_in_head(const struct client *client)
{
    if (client->session == NULL)
        return client->state == CLIENT_HEAD;
    return client->session->in_head != NULL && !client->session->in_head->has_head;
}

static bool has_request(const struct client *client)
{
    const struct h2_session *session = client->session;

    if (conn_is_writing(&client->conn))
        return true;
    if (session == NULL)
        return client->state == CLIENT_EXCHANGE;
    return session->pending_count > 0 || session->stream_count > is_in_head(client);
}

/* On HTTP/1 the deadline shows how long the client has been idle; without one, it counts
 * as idle. On HTTP/2 any byte moves the deadline, so it cannot be used. */
static bool is_long_idle(const struct client *client)
{
    const struct runtime_config_listener *config = client->peer.listener->config;
    const uint64_t now_ms = worker_now_ms(client->downstream.worker);

    if (client->conn.is_ready && !client->conn.is_suspect)
        return false; /* its next request is about to be read */
    if (client->session != NULL)
        return client->session->ended_ms + RECLAIM_IDLE_MS <= now_ms;
    uint64_t allowed_ms = config->idle_ms;
    if (client->state == CLIENT_LINGER)
        allowed_ms = CLIENT_LINGER_MS;
    else if (client->served == 0 || is_in_head(client))
        allowed_ms = config->header_timeout_ms;
    return client->deadline.due_ms == UINT64_MAX ||
           client->deadline.due_ms + RECLAIM_IDLE_MS <= now_ms + allowed_ms;
}

static bool is_new(const struct client *client)
{
    return client->served == 0 && client->state != CLIENT_LINGER;
}

static bool is_suspect(const struct client *client)
{
    if (client->conn.is_suspect && client->state != CLIENT_LINGER)
        return true;
    return is_new(client) && (is_in_head(client) || is_long_idle(client));
}

/* `steps`: how many clients were scanned so far. */
static bool is_enough(struct worker *worker, uint64_t steps)
{
    return fd_limit_publish(worker) + steps / STEPS_EACH < worker->fd_limit.full;
}

/* Scans from the oldest client. The boundary of the spared ones moves from the newest. */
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
        if (has_request(client) || !may_go(client))
            continue;
        /* A closed socket resets on input, and drops the rest of the response. */
        if (client->served > 0 && conn_unsent_bytes(&client->conn) > 0)
            continue;
        conn_limit_count(acceptor_of(&client->peer), CONN_LIMIT_DISPLACED);
        client_close(client);
    }
}

/* A worker can close only its own connections. Those with at least an even share do. */
static bool has_even_share(const struct worker *worker)
{
    return worker->io.socket_count >= worker->fd_limit.full / worker->count;
}

/* Wakes the other workers to make room. Meanwhile, new clients may use half of the reserve
 * for upstream connections. */
static bool borrow_from_reserve(struct worker *worker)
{
    struct fd_limit *sockets = &worker->fd_limit;
    const bool has_room = fd_limit_publish(worker) <
                          sockets->full + (sockets->node_limit - sockets->full) / 2;

    if (worker_now_ms(worker) >= sockets->next_call_ms) {
        sockets->next_call_ms = worker_now_ms(worker) + WAKE_INTERVAL_MS;
        shared_zone_wake(&worker->shared_counters->shared_zone, &worker->waker);
    }
    return has_room;
}

void reclaim_excess_sockets(struct worker *worker)
{
    if (fd_limit_publish(worker) > worker->fd_limit.full && has_even_share(worker))
        reclaim_socket(worker);
}

bool reclaim_socket(struct worker *worker)
{
    uint64_t steps = 0;

    if (is_enough(worker, 0))
        return true;
    if (!has_even_share(worker))
        return borrow_from_reserve(worker);
    if (worker_now_ms(worker) < worker->fd_limit.next_look_ms)
        return false;
    displace(worker, is_suspect, &steps);
    if (!is_enough(worker, steps))
        connection_pool_close_expired(worker, RECLAIM_IDLE_MS);
    displace(worker, is_long_idle, &steps);
    displace(worker, is_new, &steps);
    if (!is_enough(worker, steps))
        worker->fd_limit.next_look_ms = worker_now_ms(worker) + JSON_SCAN_INTERVAL_MS;
    return is_enough(worker, 0);
}

/* ---- memory ---- */

static size_t held_idle(const struct client *client)
{
    if (client->state != CLIENT_IDLE || client->served == 0)
        return 0;
    return sizeof *client + (conn_is_secure(&client->conn) ? CONN_TLS_REST_BYTES : 0);
}

/* Closes idle connections if that frees enough for requests. Otherwise a node that is full
 * of them would serve no request until their idle timeout. */
static void close_idle_clients(struct worker *worker)
{
    const uint64_t low = BACKPRESSURE_LOW(worker->memory_limit.limit_bytes);
    const uint64_t used = memory_limit_used(worker);
    if (used <= low)
        return;
    /* Each worker frees its proportional part of the excess. */
    const double part = (double)memory_limit_own_bytes(worker) / (double)used;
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
        conn_limit_count(acceptor_of(&client->peer), CONN_LIMIT_MEMORY);
        client_close(client);
        if (held >= wanted)
            return;
        wanted -= held;
    }
}

/* Just below the limit every request is rejected too, since it would exceed the limit. */
static bool has_room_for_request(const struct worker *worker)
{
    const uint64_t limit = worker->memory_limit.limit_bytes,
                   used = memory_limit_used(worker);
    const size_t request =
        sizeof(struct client) + sizeof(struct exchange) + CONN_TLS_HANDSHAKE_BYTES;

    return limit == 0 || used <= BACKPRESSURE_LOW(limit) || used + request <= limit;
}

void reclaim_memory(struct worker *worker)
{
    if (memory_limit_is_spent(worker) || !has_room_for_request(worker))
        close_idle_clients(worker);
}
