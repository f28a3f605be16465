/* What a deadline that has passed means is told by the client's state: nothing is kept
 * about why it was set. */
#include "node/proxy/client_time.h"

#include "node/proxy/attempt.h"
#include "node/proxy/exchange.h"
#include "node/proxy/h2_session.h"

enum flow_result client_time_watch_stall(struct client *client, enum flow_result result)
{
    if (result == FLOW_QUEUED) {
        client->stall_bytes = flow_queued_bytes(&client->flow);
        deadline_set(&client->deadline,
                     core_after(client->caller.worker,
                                client->peer.acceptor->config->write_stall_ms));
    }
    return result;
}

void client_time_watch_body(struct client *client)
{
    const struct exchange *exchange = client->caller.exchange;
    const uint64_t now_ms = core_now_ms(client->caller.worker);
    if (exchange == NULL || exchange->body_done || exchange->phase == PHASE_TUNNEL ||
        client->peer.acceptor->config->body_rate == 0 ||
        client->deadline.due_ms != UINT64_MAX)
        return;
    pace_begin(&client->pace, now_ms);
    deadline_set(&client->deadline, now_ms + PACE_WINDOW_MS);
}

/* Where a drain began behind the head of an answer, the next one tells the client; but
 * that is not waited for as long as ever. */
static uint64_t idle_due_ms(const struct client *client)
{
    const struct worker *worker = client->caller.worker;
    const struct acceptor *acceptor = client->peer.acceptor;
    const uint64_t due_ms = core_after(worker, acceptor->config->idle_ms);

    if (!acceptor->is_closing)
        return due_ms;
    const uint64_t last_ms =
        core_now_ms(worker) +
        (worker->drain >= DRAIN_CLOSED ? CLIENT_LINGER_MS : acceptor->config->drain_ms);
    return last_ms < due_ms ? last_ms : due_ms;
}

void client_time_watch_idle(struct client *client)
{
    client->is_untold = client->caller.worker->drain != DRAIN_NONE;
    deadline_set(&client->deadline, idle_due_ms(client));
}

void client_time_dismiss(struct client *client)
{
    /* Fresh from the queue: it has its header timeout to say something. */
    if (client->state != CLIENT_IDLE || client->served == 0)
        return;
    if (client->is_untold)
        deadline_set(&client->deadline, idle_due_ms(client));
    else if (!client->is_seen_out || flow_unsent_bytes(&client->flow) == 0)
        client_close(client);
}

/* The window of a body is over. Who waits for our 100 sends nothing rightly, and an answer
 * that came early ends the connection by itself. */
static void judge_body(struct client *client, uint64_t now_ms)
{
    struct exchange *exchange = client->caller.exchange;
    if (exchange == NULL || exchange->body_done || exchange->phase == PHASE_TUNNEL)
        return;
    if (client->caller.is_blocked || exchange->expects || exchange->answer_started ||
        client->flow.has_held)
        pace_excuse(&client->pace);
    client->flow.has_held = flow_is_held(&client->flow);
    if (pace_holds(&client->pace, client->peer.acceptor->config->body_rate, now_ms)) {
        deadline_set(&client->deadline, now_ms + PACE_WINDOW_MS);
        return;
    }
    door_count(client->peer.acceptor, DOOR_BODY_RATE);
    attempt_cancel(exchange);
    exchange_fail(exchange, REASON_BODY_TOO_SLOW);
}

/* Whether something is left, and less than the last time: it is slow, but not still. */
static bool waits_on(struct client *client, size_t left_bytes)
{
    if (left_bytes == 0 || left_bytes >= client->stall_bytes)
        return false;
    client->stall_bytes = left_bytes;
    deadline_set(
        &client->deadline,
        core_after(client->caller.worker, client->peer.acceptor->config->write_stall_ms));
    return true;
}

void client_time_due(struct deadline *deadline, uint64_t now_ms)
{
    struct client *client = container_of(deadline, struct client, deadline);
    if (client->session != NULL) {
        h2_session_due(client->session, now_ms);
        return;
    }
    if (client->state == CLIENT_EXCHANGE && !flow_is_writing(&client->flow)) {
        judge_body(client, now_ms);
        return;
    }
    if (client->state == CLIENT_EXCHANGE ||
        (client->state == CLIENT_LINGER && flow_is_writing(&client->flow))) {
        if (waits_on(client, flow_queued_bytes(&client->flow)))
            return;
        door_count(client->peer.acceptor, DOOR_WRITE_STALL);
        client_abort(client);
        return;
    }
    if (client->state == CLIENT_HEAD || client->state == CLIENT_HELLO ||
        (client->state == CLIENT_IDLE && client->served == 0)) {
        door_count(client->peer.acceptor, DOOR_HEADER_TIMEOUT);
        flow_expire(&client->flow);
        return;
    }
    if (client->is_seen_out && waits_on(client, flow_unsent_bytes(&client->flow)))
        return;
    if (client->state == CLIENT_IDLE)
        door_count(client->peer.acceptor, DOOR_IDLE);
    client_close(client);
}
