/* The client's state determines what an expired deadline means. The reason for which it was
 * set is not stored. */
#include "node/proxy/downstream/client_timeouts.h"

#include "node/proxy/downstream/h2_session.h"
#include "node/proxy/exchange/exchange.h"
#include "node/proxy/forward/attempt.h"
#include "node/proxy/forward/exchange_lifecycle.h"

enum conn_result client_timeouts_watch_stall(struct client *client, enum conn_result result)
{
    if (result == CONN_QUEUED)
        deadline_set(&client->deadline,
                     worker_deadline_after(client->downstream.worker,
                                           client->peer.listener->config->write_stall_ms));
    return result;
}

static bool awaits_body(const struct client *client)
{
    const struct exchange *exchange = client->downstream.exchange;

    return exchange != NULL && !exchange->body_done && !exchange->is_raw &&
           exchange->phase != PHASE_TUNNEL && client->peer.listener->config->body_rate > 0;
}

static void begin_window(struct client *client)
{
    deadline_set(&client->deadline,
                 worker_deadline_after(client->downstream.worker,
                                       min_body_rate_window_ms(
                                           client->peer.listener->config->body_grace_ms)));
}

void client_timeouts_watch_body(struct client *client)
{
    if (!awaits_body(client))
        return;
    min_body_rate_begin(&client->pace, worker_now_ms(client->downstream.worker));
    min_body_rate_add(&client->pace,
                      client->downstream.exchange->body_size); /* read with the head */
    if (client->deadline.due_ms == UINT64_MAX)
        begin_window(client);
}

void client_timeouts_watch_drained(struct client *client)
{
    if (awaits_body(client))
        begin_window(client);
}

void client_timeouts_watch_half_close(struct client *client)
{
    const struct exchange *exchange = client->downstream.exchange;
    const uint32_t wait_ms = client->peer.listener->config->half_close_ms;

    if (exchange == NULL || exchange->is_raw || exchange->phase == PHASE_TUNNEL ||
        exchange->phase == PHASE_UPLOAD || wait_ms == 0 ||
        client->half_close != HALF_CLOSE_NONE)
        return;
    if (conn_is_writing(&client->conn)) {
        client->half_close = HALF_CLOSE_RESPONDED;
        return;
    }
    client->half_close = HALF_CLOSE_TIMED;
    deadline_set(&client->deadline,
                 worker_deadline_after(client->downstream.worker, wait_ms));
}

void client_timeouts_linger(struct client *client)
{
    const uint64_t now_ms = worker_now_ms(client->downstream.worker);

    if (!client->downstream.has_unread_body) {
        deadline_set(&client->deadline, now_ms + CLIENT_LINGER_MS);
        return;
    }
    if (client->linger_until_ms == 0)
        client->linger_until_ms = now_ms + client->peer.listener->config->linger_ms;
    const uint64_t due_ms = now_ms + CLIENT_LINGER_BODY_MS;
    deadline_set(&client->deadline,
                 due_ms < client->linger_until_ms ? due_ms : client->linger_until_ms);
}

/* If a drain began after a response's head was sent, the next response announces the close.
 * The wait for that request is shorter than the usual idle timeout. */
static uint64_t idle_due_ms(const struct client *client)
{
    const struct worker *worker = client->downstream.worker;
    const struct acceptor *acceptor = acceptor_of(&client->peer);
    const uint64_t due_ms =
        worker_deadline_after(worker, acceptor->listener.config->idle_ms);

    if (!acceptor->listener.is_closing)
        return due_ms;
    const uint64_t last_ms =
        worker_now_ms(worker) + (worker->drain.phase >= DRAIN_CLOSED
                                     ? CLIENT_LINGER_MS
                                     : acceptor->listener.config->drain_ms);
    return last_ms < due_ms ? last_ms : due_ms;
}

void client_timeouts_watch_idle(struct client *client)
{
    client->is_close_unannounced = client->downstream.worker->drain.phase != DRAIN_NONE;
    deadline_set(&client->deadline, idle_due_ms(client));
}

void client_timeouts_dismiss(struct client *client)
{
    /* A newly accepted client has its header timeout to send a request. */
    if (client->state != CLIENT_IDLE || client->served == 0)
        return;
    if (client->is_close_unannounced)
        deadline_set(&client->deadline, idle_due_ms(client));
    else if (!client->awaits_delivery || conn_unsent_bytes(&client->conn) == 0)
        client_close(client);
}

/* Checks the rate of the body at the end of a window. */
static void check_body_rate(struct client *client, uint64_t now_ms)
{
    struct exchange *exchange = client->downstream.exchange;
    const struct runtime_config_listener *config = client->peer.listener->config;
    if (!awaits_body(client))
        return;
    if (client->downstream.is_blocked || exchange_excuses_slow_body(exchange) ||
        client->conn.has_held)
        min_body_rate_excuse(&client->pace);
    min_body_rate_discount(
        &client->pace,
        stall_detect_since_ms(&client->downstream.worker->stalls, client->pace.began_ms),
        config->body_grace_ms, now_ms);
    client->conn.has_held = conn_is_held(&client->conn);
    if (min_body_rate_holds(&client->pace, config->body_rate, config->body_grace_ms,
                            now_ms)) {
        begin_window(client);
        return;
    }
    conn_limit_count(acceptor_of(&client->peer), CONN_LIMIT_BODY_RATE);
    attempt_cancel(exchange);
    exchange_fail(exchange, REASON_BODY_TOO_SLOW);
}

/* The request goes on while its body still moves to the upstream. */
static void check_half_close(struct client *client, uint64_t now_ms)
{
    const struct exchange *exchange = client->downstream.exchange;
    const uint64_t due_ms =
        exchange->active_ms + client->peer.listener->config->half_close_ms;

    if (exchange->phase == PHASE_TUNNEL) /* the upgrade was accepted meanwhile */
        return;
    if (due_ms > now_ms)
        deadline_set(&client->deadline, due_ms);
    else
        client_close(client);
}

/* Sets the deadline again if the client has accepted bytes within `writeStall`. */
static bool waits_for_reader(struct client *client, uint64_t now_ms)
{
    const uint64_t due_ms = conn_delivered_ms(&client->conn, now_ms) +
                            client->peer.listener->config->write_stall_ms;

    if (due_ms <= now_ms)
        return false;
    deadline_set(&client->deadline, due_ms);
    return true;
}

void client_timeouts_due(struct deadline *deadline, uint64_t now_ms)
{
    struct client *client = container_of(deadline, struct client, deadline);
    if (client->session != NULL) {
        h2_session_due(client->session, now_ms);
        return;
    }
    if (client->state == CLIENT_EXCHANGE && !conn_is_writing(&client->conn)) {
        if (client->half_close == HALF_CLOSE_TIMED && client->downstream.exchange != NULL)
            check_half_close(client, now_ms);
        else
            check_body_rate(client, now_ms);
        return;
    }
    if (client->state == CLIENT_EXCHANGE ||
        (client->state == CLIENT_LINGER && conn_is_writing(&client->conn))) {
        if (waits_for_reader(client, now_ms))
            return;
        conn_limit_count(acceptor_of(&client->peer), CONN_LIMIT_WRITE_STALL);
        client->peer.end_reason = REASON_WRITE_STALL;
        client_abort(client);
        return;
    }
    if (client->state == CLIENT_HEAD || client->state == CLIENT_HELLO ||
        (client->state == CLIENT_IDLE && client->served == 0)) {
        conn_limit_count(acceptor_of(&client->peer), CONN_LIMIT_HEADER_TIMEOUT);
        conn_expire(&client->conn);
        return;
    }
    if (client->awaits_delivery && conn_unsent_bytes(&client->conn) > 0 &&
        waits_for_reader(client, now_ms))
        return;
    if (client->state == CLIENT_IDLE)
        conn_limit_count(acceptor_of(&client->peer), CONN_LIMIT_IDLE);
    client_close(client);
}
