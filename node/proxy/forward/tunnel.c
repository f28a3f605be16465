/* Tunnels. A tunnel queues only the part of one read that a socket did not accept, and the
 * other side is not read until that has been sent. An EOF is forwarded after all the bytes
 * before it. */
#include "node/proxy/forward/tunnel.h"

#include "base/time.h"
#include "http/fields.h"
#include "node/proxy/exchange/header_rewrite.h"
#include "node/proxy/forward/attempt.h"
#include "node/proxy/forward/bulkhead_queue.h"
#include "node/proxy/forward/exchange_lifecycle.h"
#include "node/proxy/forward/peer_relay_in.h"
#include "node/proxy/upstream/upstream.h"
#include "node/proxy/upstream/upstream_conn.h"

/* ---- negotiation ---- */

/* A protocol is a token with an optional "/version", also a token (RFC 9110 §7.8). */
static bool is_protocol(struct slice protocol, struct slice *ret_name)
{
    size_t slash = slice_find_byte(protocol, '/');
    *ret_name = slice_sub(protocol, 0, slash);
    return fields_is_token(*ret_name) &&
           (slash == SIZE_MAX || fields_is_token(slice_from(protocol, slash + 1)));
}

static bool is_allowed(const struct plan *plan, struct slice protocol)
{
    struct slice name;
    if (!is_protocol(protocol, &name))
        return false;
    if (plan->any_upgrade)
        return true;
    for (uint32_t i = 0; i < plan->upgrade_count; i++)
        if (slice_equal_nocase(plan->upgrades[i], name) ||
            slice_equal_nocase(plan->upgrades[i], protocol))
            return true;
    return false;
}

struct slice tunnel_wanted(struct exchange *exchange, const struct http_message *message)
{
    const struct http_header *header = message_header(message, HTTP_HEADER_UPGRADE);
    size_t size = 0;
    char *text = NULL;

    if (!message->upgrade || !exchange->body_done)
        return (struct slice){NULL, 0};
    for (; header != NULL; header = message_find(message, SLICE("upgrade"), header)) {
        struct slice list = header->value, protocol;
        while (fields_list_next(&list, &protocol)) {
            if (!is_allowed(exchange->plan, protocol))
                continue;
            if (text == NULL) /* the list is no longer than the head */
                text = arena_alloc(&exchange->arena, message->head_size);
            if (text == NULL)
                return (struct slice){NULL, 0};
            if (size > 0)
                size += (size_t)(stpcpy(text + size, ", ") - (text + size));
            memcpy(text + size, protocol.data, protocol.size);
            size += protocol.size;
        }
    }
    return slice_of(text, size);
}

bool tunnel_accepts(const struct exchange *exchange, const struct http_message *message)
{
    struct slice list = message_value(message, HTTP_HEADER_UPGRADE), protocol;
    bool is_any = false;
    if (exchange->upgrade.size == 0 || !message->upgrade)
        return false;
    while (fields_list_next(&list, &protocol)) {
        if (!fields_list_has(exchange->upgrade, protocol))
            return false;
        is_any = true;
    }
    return is_any;
}

/* ---- closing ---- */

static void close_client(struct exchange *exchange)
{
    struct downstream *downstream = exchange->downstream;
    exchange_client_gone(exchange);
    downstream_close(downstream);
}

static void finish(struct exchange *exchange)
{
    exchange->downstream->wants_close = true;
    attempt_done(exchange);
    exchange_finish(exchange, conn_is_writing(exchange->downstream->peer->conn));
}

/* Forwards each side's EOF, and ends the tunnel once both have been forwarded. */
static void forward_eof(struct exchange *exchange)
{
    struct conn *client = exchange->downstream->peer->conn;
    struct upstream *upstream = exchange->upstream;
    bool is_client_flushed = !conn_is_writing(client);
    bool is_upstream_flushed = !upstream_is_writing(upstream);

    /* The long default is for connections that both sides keep open. */
    if ((exchange->upstream_ended || exchange->downstream->is_at_end) &&
        !exchange->is_relayed_in) {
        exchange->idle_ms = exchange->plan->policy->idle_ms;
        exchange_rearm(exchange);
    }
    if (exchange->upstream_ended && is_client_flushed)
        downstream_shutdown(exchange->downstream);
    if (exchange->downstream->is_at_end && is_upstream_flushed)
        upstream_shutdown(upstream);
    if (exchange->upstream_ended && exchange->downstream->is_at_end && is_client_flushed &&
        is_upstream_flushed)
        finish(exchange);
}

void tunnel_expire(struct exchange *exchange)
{
    if (exchange->reason == REASON_NONE)
        exchange->reason = REASON_TUNNEL_IDLE;
    finish(exchange);
}

/* ---- data transfer ---- */

/* The retry budget is a share of the requests in flight. A tunnel that stays open for
 * hours would allow retries that no traffic justifies. */
static void leave_budget(struct exchange *exchange)
{
    struct retry_budget_state *budget = &exchange->service->live->budget;
    if (exchange->is_retrying)
        retry_budget_give(budget);
    if (exchange->is_in_budget)
        retry_budget_leave(budget);
    exchange->is_retrying = exchange->is_in_budget = false;
}

/* A tunnel may be silent for long, so TCP keep-alive detects a peer that has vanished. */
static void set_idle_limits(struct exchange *exchange)
{
    const struct progress_plan *progress = &exchange->plan->policy->progress;

    if (!exchange->is_relayed_in)
        exchange->idle_ms = progress->tunnel_idle_ms;
    tcp_socket_keep_alive(exchange->downstream->peer->conn->fd,
                          progress->tcp_keep_alive_ms);
    upstream_conn_keep_alive(exchange->upstream, progress->tcp_keep_alive_ms);
}

void tunnel_begin(struct exchange *exchange, const struct http_message *message,
                  struct slice rest)
{
    struct worker *worker = exchange->worker;
    struct downstream *downstream = exchange->downstream;
    struct h1_write out;

    h1_write_init(&out, worker->head, WORKER_HEAD_BYTES);
    header_rewrite_switch(&out, exchange, message);
    if (out.failed) {
        attempt_fail(exchange, OUTCOME_INVALID);
        return;
    }
    exchange->phase = PHASE_TUNNEL;
    set_idle_limits(exchange);
    exchange->status = message->status;
    exchange->reason = REASON_NONE;
    exchange->response_started = true;
    exchange->body_done = false; /* client bytes are now tunnel data */
    exchange->held_is_all = false;
    exchange->total_due_ms = UINT64_MAX;
    worker_metrics_tunnel(&worker->counts, exchange->route, true);
    leave_budget(exchange);
    bulkhead_queue_leave(exchange); /* tunnels may last for hours */
    peer_relay_in_leave(exchange);
    exchange_touch(exchange);

    uv_buf_t bufs[2] = {uv_buf_init(out.data, (unsigned)out.size), conn_buf(rest)};
    exchange->response_size += rest.size;
    switch (downstream_send_raw(downstream, bufs, rest.size > 0 ? 2 : 1)) {
    case CONN_FAILED:
        close_client(exchange);
        return;
    case CONN_QUEUED:
        upstream_pause(exchange->upstream);
        break;
    case CONN_SENT:
        break;
    }
    exchange_rearm(exchange);
    downstream_unblock(downstream);
}

void tunnel_begin_raw(struct exchange *exchange)
{
    exchange->took_us = time_monotonic_us() - exchange->attempt_us;
    exchange->phase = PHASE_TUNNEL;
    set_idle_limits(exchange);
    exchange->reason = REASON_NONE;
    exchange->response_started = true;
    leave_budget(exchange);
    exchange_touch(exchange);
    exchange_rearm(exchange);
    downstream_unblock(exchange->downstream);
}

void tunnel_from_client(struct exchange *exchange, struct slice *data)
{
    struct upstream *upstream = exchange->upstream;
    struct send_vec send_vec;

    if (upstream_is_writing(upstream)) {
        exchange->downstream->is_blocked = true;
        return;
    }
    exchange_touch(exchange);
    exchange->body_size += data->size;
    send_vec_init(&send_vec, (struct slice){NULL, 0}, false);
    send_vec_piece(&send_vec, *data);
    *data = slice_from(*data, data->size);
    switch (upstream_send(upstream, &send_vec)) {
    case CONN_FAILED:
        attempt_fail(exchange, OUTCOME_RESET);
        break;
    case CONN_QUEUED:
        exchange->downstream->is_blocked = true;
        break;
    case CONN_SENT:
        break;
    }
}

void tunnel_from_upstream(struct exchange *exchange, struct slice data)
{
    uv_buf_t buf = conn_buf(data);

    exchange_touch(exchange);
    exchange->response_size += data.size;
    switch (downstream_send_raw(exchange->downstream, &buf, 1)) {
    case CONN_FAILED:
        close_client(exchange);
        break;
    case CONN_QUEUED:
        upstream_pause(exchange->upstream);
        break;
    case CONN_SENT:
        break;
    }
}

void tunnel_client_drained(struct exchange *exchange)
{
    exchange_touch(exchange);
    if (!exchange->upstream_ended && !upstream_read(exchange->upstream)) {
        close_client(exchange);
        return;
    }
    forward_eof(exchange);
}

void tunnel_upstream_drained(struct exchange *exchange)
{
    exchange_touch(exchange);
    downstream_unblock(exchange->downstream); /* also reports a pending EOF */
}

void tunnel_client_ended(struct exchange *exchange)
{
    exchange_touch(exchange);
    forward_eof(exchange);
}

void tunnel_upstream_ended(struct exchange *exchange)
{
    exchange->upstream_ended = true;
    exchange_touch(exchange);
    forward_eof(exchange);
}
