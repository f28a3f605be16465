/* Handles the events of the current attempt's upstream, and relays its response. */
#include "node/proxy/forward/response.h"

#include "base/prefetch.h"
#include "node/proxy/balancer/breaker_track.h"
#include "node/proxy/balancer/evidence.h"
#include "node/proxy/balancer/hang.h"
#include "node/proxy/exchange/auth_pin.h"
#include "node/proxy/exchange/filter.h"
#include "node/proxy/exchange/header_rewrite.h"
#include "node/proxy/exchange/trailers.h"
#include "node/proxy/forward/attempt.h"
#include "node/proxy/forward/body_stream.h"
#include "node/proxy/forward/bulkhead_queue.h"
#include "node/proxy/forward/exchange_lifecycle.h"
#include "node/proxy/forward/hedge.h"
#include "node/proxy/forward/interim.h"
#include "node/proxy/forward/peer_relay_out.h"
#include "node/proxy/forward/retry.h"
#include "node/proxy/forward/tunnel.h"
#include "node/proxy/forward/upload.h"
#include "node/proxy/upstream/connection_pool.h"
#include "node/proxy/upstream/upstream.h"

static void relay_body(struct exchange *exchange, struct slice head, struct slice data)
{
    struct downstream *downstream = exchange->downstream;
    enum body_stream_result result = body_stream_response(exchange, head, &data);
    switch (result) {
    case BODY_STREAM_OK:
    case BODY_STREAM_BLOCKED:
        if (exchange->response_done) {
            /* Bytes after the response must not be read as the next response. */
            exchange->upstream_unclean = data.size > 0;
            exchange_finish(exchange, result == BODY_STREAM_BLOCKED);
        } else if (result == BODY_STREAM_BLOCKED) {
            exchange->was_read_slowly = true;
            upstream_pause(exchange->upstream);
        }
        break;
    case BODY_STREAM_FAILED:
        exchange_client_gone(exchange);
        downstream_close(downstream);
        break;
    default:
        attempt_end(exchange, OUTCOME_INVALID, false);
        exchange_fail(exchange, REASON_UPSTREAM_INVALID);
        break;
    }
}

static uint8_t read_grpc_status(const struct http_message *message)
{
    const struct http_header *header = message_find(message, SLICE("grpc-status"), NULL);
    uint64_t status;

    return header != NULL && slice_parse_u64(header->value, &status) && status <= UINT8_MAX
               ? (uint8_t)status
               : 0;
}

static void record_response(struct exchange *exchange, const struct http_message *message)
{
    struct service_live *live = exchange->service->live;
    uint64_t now_us = io_batch_now_us(&exchange->worker->io);
    exchange->took_us = now_us > exchange->attempt_us ? now_us - exchange->attempt_us : 1;
    stall_detect_check(exchange->worker, &exchange->worker->stalls, now_us / 1000);
    evidence_read_response(exchange, message);
    exchange->grpc_status = exchange->is_grpc ? read_grpc_status(message) : 0;
    hang_read_response(exchange, message->status);
    if (exchange->is_latency_sample)
        bulkhead_queue_record_latency(exchange, exchange->took_us, now_us);
    worker_metrics_upstream_duration(&exchange->worker->counts, &live->counts, live->name,
                                     exchange->took_us);
    if (exchange->is_response_evidence)
        breaker_track_responded(exchange, message->status);
}

/* A gRPC call that fails before its first message has its status in the head. */
static bool is_unavailable(const struct exchange *exchange,
                           const struct http_message *message)
{
    const struct http_header *status;
    if (!exchange->is_grpc || !exchange->plan->policy->retry.grpc_unavailable)
        return false;
    status = message_find(message, SLICE("grpc-status"), NULL);
    return status != NULL && slice_equal(status->value, SLICE("14"));
}

/* Handles the final response head: retries the request, or starts to relay. */
static void begin(struct exchange *exchange, const struct http_message *message,
                  struct slice rest)
{
    struct worker *worker = exchange->worker;
    struct service_live *live = exchange->service->live;
    struct h1_write out;

    exchange->status = message->status;
    auth_pin_read_response(exchange, message);
    if (exchange_is_relayed_out(exchange) &&
        peer_relay_out_read_response(exchange, message))
        return;
    exchange->is_unavailable = is_unavailable(exchange, message);
    retry_read_response(exchange);
    if (retry_covers_response(exchange) && exchange->held_is_all &&
        retry_is_planned(exchange, OUTCOME_ERROR_STATUS)) {
        /* The response is discarded only if a retry is scheduled. */
        if (exchange->is_retrying) { /* the next attempt reuses this one's budget */
            exchange->is_retrying = false;
            retry_budget_give(&live->budget);
        }
        if (retry_later(exchange, OUTCOME_ERROR_STATUS,
                        retry_after_ms(exchange, message))) {
            exchange->is_retrying = false; /* attempt_end() must not release it */
            attempt_end(exchange, OUTCOME_ERROR_STATUS, false);
            exchange->is_retrying = true;
            return;
        }
    }
    exchange->reason = exchange->relay_reason;
    exchange->client_chunked = false;
    if (message->framing == HTTP_FRAMING_CHUNKED ||
        message->framing == HTTP_FRAMING_STREAM ||
        message->framing == HTTP_FRAMING_UNTIL_CLOSE) {
        if (exchange->minor >= 1)
            exchange->client_chunked = true;
        else
            exchange->downstream->wants_close = true; /* the close ends the body */
    }
    if (filter_chain_has(exchange, FILTER_HOOKS_RESPONSE))
        filter_chain_response(exchange, message);

    h1_write_init(&out, worker->head, WORKER_HEAD_BYTES);
    header_rewrite_response(&out, exchange, message);
    if (out.failed) {
        attempt_end(exchange, OUTCOME_INVALID, false);
        exchange_fail(exchange, REASON_UPSTREAM_INVALID);
        return;
    }
    exchange->phase = PHASE_RELAY;
    if (exchange->is_grpc) /* only the client's deadline bounds a stream */
        exchange->total_due_ms = exchange->grpc_due_ms;
    /* No retry is possible from here on. Unsent body bytes are still forwarded. */
    exchange->held_is_all = exchange->keep_held = false;
    if (exchange->body_buffer.next == NULL)
        body_buffer_drop(&exchange->body_buffer, &worker->blocks);
    worker_metrics_expect(exchange->route);
    relay_body(exchange, h1_write_slice(&out), rest);
    if (exchange->phase == PHASE_RELAY) {
        bulkhead_queue_response_streams(exchange);
        exchange_rearm(exchange);
    }
}

static void on_response(struct upstream *upstream, const struct http_message *message,
                        struct slice rest)
{
    struct exchange *exchange = upstream->user;
    bool is_switch = message->status == 101;

    prefetch(exchange->plan, sizeof *exchange->plan);
    prefetch(exchange->route, offsetof(struct route_counts, route));
    if (is_switch && !tunnel_accepts(exchange, message)) {
        attempt_fail(exchange, OUTCOME_INVALID);
        return;
    }
    if (message->status < 200 && !is_switch) {
        exchange_touch(exchange);
        if (interim_relay(exchange, message) == INTERIM_TOO_MANY)
            attempt_fail(exchange, OUTCOME_INVALID);
        return;
    }
    hedge_cancel(exchange);
    record_response(exchange, message);
    if (is_switch)
        tunnel_begin(exchange, message, rest);
    else
        begin(exchange, message, rest);
}

static void on_received(struct upstream *upstream, struct slice data)
{
    struct exchange *exchange = upstream->user;

    if (exchange->phase == PHASE_TUNNEL)
        tunnel_from_upstream(exchange, data);
    else if (exchange->phase == PHASE_UPLOAD) /* bytes after the response are dropped */
        exchange->upstream_unclean = true;
    else
        relay_body(exchange, (struct slice){NULL, 0}, data);
}

void response_ended(struct exchange *exchange, enum upstream_end end)
{
    struct downstream *downstream = exchange->downstream;
    if (exchange->phase == PHASE_TUNNEL && end == UPSTREAM_EOF) {
        tunnel_upstream_ended(exchange);
        return;
    }
    if (exchange->phase == PHASE_UPLOAD) {
        upload_upstream_ended(exchange);
        return;
    }
    exchange->is_unprocessed = end == UPSTREAM_UNPROCESSED;
    if (exchange->phase != PHASE_RELAY) {
        attempt_fail(exchange, end == UPSTREAM_INVALID          ? OUTCOME_INVALID
                               : exchange->upstream->tls_failed ? OUTCOME_TLS_FAILURE
                                                                : OUTCOME_RESET);
        return;
    }
    if (end != UPSTREAM_EOF) {
        attempt_end(exchange, OUTCOME_RESET, false);
        exchange_fail(exchange, REASON_UPSTREAM_RESET);
        return;
    }
    enum body_stream_result result = body_stream_response_end(exchange);
    if (result == BODY_STREAM_FAILED) {
        exchange_client_gone(exchange);
        downstream_close(downstream);
        return;
    }
    exchange->upstream_broken |= upload_is_unfinished(exchange);
    exchange_finish(exchange, result == BODY_STREAM_BLOCKED);
}

static void on_trailers(struct upstream *upstream, struct slice lines)
{
    struct exchange *exchange = upstream->user;
    trailers_add(exchange, &exchange->response_trailers,
                 lines); /* dropped if out of memory */
}

static void on_ended(struct upstream *upstream, enum upstream_end end)
{
    response_ended(upstream->user, end);
}

static void on_drained(struct upstream *upstream, bool is_broken)
{
    struct exchange *exchange = upstream->user;
    if (exchange->phase == PHASE_UPLOAD) {
        upload_upstream_drained(exchange, is_broken);
        return;
    }
    if (is_broken && exchange->phase == PHASE_TUNNEL) { /* reading may be paused */
        attempt_fail(exchange, OUTCOME_RESET);
        return;
    }
    if (is_broken) {
        /* The response, or the end of the connection, is still to be read. */
        exchange->upstream_broken = true;
        return;
    }
    if (exchange->phase == PHASE_TUNNEL) {
        tunnel_upstream_drained(exchange);
        return;
    }
    exchange_touch(exchange);
    body_stream_sent(exchange);
    enum body_stream_result held = body_stream_held(exchange);
    if (held == BODY_STREAM_FAILED)
        exchange->upstream_broken = true;
    if (held == BODY_STREAM_OK && !exchange->body_done)
        downstream_unblock(exchange->downstream);
}

static void on_connected(struct upstream *upstream, bool is_connected)
{
    attempt_connected(upstream->user, upstream, is_connected);
}

const struct upstream_events response_events = {.connected = on_connected,
                                                .responded = on_response,
                                                .received = on_received,
                                                .trailers = on_trailers,
                                                .ended = on_ended,
                                                .drained = on_drained};
