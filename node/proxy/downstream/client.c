/* feed() is the only read loop. It passes bytes to the parser, or to the body of the
 * current exchange. Bytes that neither takes wait in `carry`. The loop continues when an
 * exchange ends inside it, so pipelined requests do not recurse. Reading pauses only while
 * `carry` is at its limit or the exchange is blocked. */
#include "node/proxy/downstream/client.h"

#include "model/kinds/kind_listener.h"
#include "net/tls/tls_server.h"
#include "node/proxy/client_info/proxy_protocol.h"
#include "node/proxy/downstream/client_timeouts.h"
#include "node/proxy/downstream/h2_session.h"
#include "node/proxy/downstream/revocation_scan.h"
#include "node/proxy/downstream/tls_passthrough.h"
#include "node/proxy/exchange/exchange.h"
#include "node/proxy/exchange/header_rewrite.h"
#include "node/proxy/forward/exchange_lifecycle.h"
#include "node/proxy/forward/local_reply.h"
#include "node/proxy/forward/tunnel.h"
#include "node/proxy/forward/upload.h"
#include "node/proxy/upstream/upstream_conn.h"

#include <assert.h>
#include <stdlib.h>
#include <unistd.h>

static struct client *client_of_conn(struct conn *conn)
{
    return container_of(conn, struct client, conn);
}

static struct client *client_of_downstream(struct downstream *downstream)
{
    return container_of(downstream, struct client, downstream);
}

/* ---- memory ---- */

static void on_closed(struct conn *conn)
{
    struct client *client = client_of_conn(conn);
    struct worker *worker = client->downstream.worker;
    struct acceptor *acceptor = acceptor_of(&client->peer);
    block_give(&worker->blocks, client->carry);
    block_give(&worker->blocks, client->hello);
    client->carry = client->hello = NULL;
    client_cert_free(client->peer.client_cert);
    client_cert_free(client->peer.unused_client_cert);
    client->peer.client_cert = client->peer.unused_client_cert = NULL;
    head_reader_reset(&client->head_reader, &worker->blocks);
    conn_limit_leave(worker, client->place);
    client->next_free = worker->free_clients;
    worker->free_clients = client;
    acceptor_client_gone(acceptor);
}

void client_free_all(struct worker *worker)
{
    struct client *client;
    while ((client = worker->free_clients) != NULL) {
        worker->free_clients = client->next_free;
        free(client);
    }
}

static void forget(struct client *client)
{
    h2_session_close(client->session);
    if (client->downstream.exchange != NULL)
        exchange_client_gone(client->downstream.exchange);
    upstream_conn_close_for_peer(&client->peer);
    deadline_stop(&client->deadline);
    revocation_forget(&client->downstream.worker->revocation, &client->link);
    list_remove(&client->link);
}

void client_close(struct client *client)
{
    if (!client->conn.is_open)
        return;
    forget(client);
    conn_close(&client->conn);
}

void client_abort(struct client *client)
{
    if (!client->conn.is_open)
        return;
    forget(client);
    conn_reset(&client->conn);
}

/* ---- sending ---- */

enum conn_result client_send(struct client *client, uv_buf_t *bufs, unsigned count)
{
    return client_timeouts_watch_stall(client, conn_send(&client->conn, bufs, count, NULL));
}

static enum conn_result send_raw(struct downstream *downstream, uv_buf_t *bufs,
                                 unsigned count)
{
    return client_send(client_of_downstream(downstream), bufs, count);
}

static void shut_down(struct downstream *downstream)
{
    struct client *client = client_of_downstream(downstream);

    conn_shutdown(&client->conn);
    client_timeouts_watch_stall(client,
                                conn_is_writing(&client->conn) ? CONN_QUEUED : CONN_SENT);
}

static enum conn_result send_response(struct downstream *downstream,
                                      struct send_vec *send_vec)
{
    struct client *client = client_of_downstream(downstream);
    unsigned count;
    uv_buf_t *bufs = send_vec_frame(send_vec, &count);
    /* A rejected client is read in the slow lane next time, unless it is a trusted
     * proxy. */
    if (downstream->exchange != NULL &&
        reason_shuts_out((enum reason)downstream->exchange->reason))
        client->conn.is_suspect = !header_rewrite_is_trusted(downstream);
    if (client->half_close == HALF_CLOSE_TIMED && count > 0)
        client->half_close = HALF_CLOSE_RESPONDED;
    if (count == 0) /* the end of a body with a Content-Length */
        return downstream->type->is_writing(downstream) ? CONN_QUEUED : CONN_SENT;
    if (send_vec_is_whole(send_vec) && downstream->exchange != NULL &&
        downstream->exchange->body_done)
        return client_timeouts_watch_stall(
            client, conn_send_whole(&client->conn, bufs, count, NULL));
    return client_send(client, bufs, count);
}

static bool is_writing(const struct downstream *downstream)
{
    const struct client *client =
        container_of((struct downstream *)(uintptr_t)downstream, struct client, downstream);
    return conn_is_writing(&client->conn);
}

/* A lingering close: further input is read and discarded for a while. */
void client_end(struct client *client)
{
    h2_session_close(client->session);
    client->state = CLIENT_LINGER;
    if (conn_is_writing(&client->conn))
        return; /* on_drained comes here again */
    if (client->downstream.is_at_end) {
        client_close(client);
        return;
    }
    conn_shutdown(&client->conn);
    conn_set_bulk(&client->conn, false);
    client_timeouts_linger(client);
    if (!conn_read(&client->conn))
        client_close(client);
}

static void on_drained(struct conn *conn, int error)
{
    struct client *client = client_of_conn(conn);
    if (error != 0) {
        client_close(client);
        return;
    }
    deadline_set(&client->deadline, UINT64_MAX);
    if (client->state == CLIENT_LINGER)
        client_end(client);
    else if (client->session != NULL)
        h2_session_drained(client->session);
    else if (client->downstream.exchange != NULL) {
        client_timeouts_watch_drained(client);
        exchange_drained(client->downstream.exchange);
    }
}

/* ---- reading ---- */

static size_t carry_size(const struct client *client)
{
    return client->carry == NULL ? 0 : client->carry->size - client->carry_at;
}

/* Keeps what was not used: a tail of the carry, or of the read buffer. */
static void keep(struct client *client, struct slice data)
{
    struct block *carry = client->carry;
    struct buffer_pool *blocks = &client->downstream.worker->blocks;
    if (data.size == 0) {
        block_give(blocks, carry);
        client->carry = NULL;
        return;
    }
    if (carry != NULL && data.data >= carry->data &&
        data.data < carry->data + carry->size) {
        client->carry_at = (size_t)(data.data - carry->data);
        return;
    }
    block_give(blocks, carry);
    client->carry = NULL;
    client->carry_at = 0;
    if (!block_append(blocks, &client->carry, data))
        client_close(client); /* out of memory */
}

/* Returns false if the available bytes allow no more progress. */
static bool parse(struct client *client, struct slice *data)
{
    struct worker *worker = client->downstream.worker;
    const struct runtime_config_listener *config = client->peer.listener->config;
    const struct head_reader_rules rules = {
        .limits = {.head_bytes = config->header_bytes,
                   .target_bytes = config->target_bytes},
        .header_count = config->header_count,
    };
    const struct http_message *message;
    struct slice rest;
    enum h1_result result =
        head_reader_feed(&client->head_reader, &worker->blocks, worker->request, &rules,
                         *data, &message, &rest);
    if (result == H1_MORE) {
        *data = (struct slice){NULL, 0};
        client->conn.is_suspect |= client->state == CLIENT_HEAD; /* a slow sender */
        if (client->state != CLIENT_HEAD) {
            client->state = CLIENT_HEAD;
            deadline_set(&client->deadline,
                         worker_deadline_after(worker, config->header_timeout_ms));
        }
        return false;
    }
    client->state = CLIENT_EXCHANGE;
    client->half_close = HALF_CLOSE_NONE;
    client->conn.is_suspect = false;
    deadline_set(&client->deadline, UINT64_MAX);
    if (result != H1_DONE) {
        *data = (struct slice){NULL, 0};
        local_reply_malformed(&client->downstream, (unsigned)h1_result_http_status(result),
                              reason_from_name(h1_result_reason(result)));
        return false;
    }
    struct block *state = client->head_reader.state;
    if (client->head_reader.bytes != NULL) {
        /* The head came in pieces: what follows it becomes the carry. */
        block_give(&worker->blocks, client->carry);
        client->carry = client->head_reader.bytes;
        client->carry_at = client->carry->size - rest.size;
        client->head_reader.bytes = client->head_reader.state = NULL;
    } else {
        state = NULL;
    }
    exchange_begin(&client->downstream, message, &rest);
    block_give(&worker->blocks, state);
    client_timeouts_watch_body(client);
    client->conn.will_respond =
        client->downstream.exchange != NULL && client->downstream.exchange->body_done;
    *data = rest;
    return true;
}

static void feed(struct client *client, struct slice data)
{
    assert(!client->is_feeding);
    client->is_feeding = true;
    while (data.size > 0 && client->conn.is_open && client->state != CLIENT_LINGER) {
        struct exchange *exchange = client->downstream.exchange;
        if (exchange == NULL) {
            if (!parse(client, &data))
                break;
            continue;
        }
        if (exchange->body_done || exchange->phase == PHASE_FLUSH ||
            client->downstream.is_blocked)
            break;
        const size_t before = data.size;
        exchange_body(exchange, &data);
        min_body_rate_add(&client->pace, before - data.size);
        if (client->downstream.is_blocked)
            min_body_rate_excuse(&client->pace);
    }
    client->is_feeding = false;
    if (!client->conn.is_open)
        return;
    if (client->state == CLIENT_LINGER)
        data.size = 0;
    keep(client, data);
}

/* Pauses or resumes reading, depending on the buffered input. */
static void set_reading(struct client *client)
{
    if (client->conn.has_fin || client->downstream.is_at_end)
        client_timeouts_watch_half_close(client);
    if (!client->conn.is_open || client->downstream.is_at_end ||
        client->state == CLIENT_LINGER)
        return;
    const struct exchange *exchange = client->downstream.exchange;
    bool body_waits = exchange != NULL && !exchange->body_done;
    /* Backpressure applies to pipelined requests too. Their first bytes are still read, to
     * notice a client that has closed. */
    conn_set_bulk(&client->conn, client->session == NULL && exchange != NULL &&
                                     !exchange->body_discard &&
                                     (body_waits || client->carry != NULL));
    if ((body_waits && client->downstream.is_blocked) ||
        carry_size(client) >= CLIENT_CARRY_BYTES)
        conn_pause(&client->conn);
    else if (!conn_read(&client->conn))
        client_close(client);
}

/* The end of input has come and nothing is under way: no request can follow. */
static void close_at_end(struct client *client)
{
    if (client->conn.is_open && client->downstream.is_at_end &&
        client->downstream.exchange == NULL && client->state != CLIENT_LINGER)
        client_close(client);
}

/* The client has stopped sending in the middle of a body whose response is complete. */
static bool has_cut_upload(const struct client *client)
{
    const struct exchange *exchange = client->downstream.exchange;

    return client->downstream.is_at_end && client->carry == NULL && exchange != NULL &&
           exchange->phase == PHASE_UPLOAD && !exchange->body_done;
}

/* Continues with the buffered input. */
static void resume(struct client *client)
{
    if (client->is_feeding || !client->conn.is_open)
        return;
    if (client->carry != NULL)
        feed(client, slice_from(block_slice(client->carry), client->carry_at));
    struct exchange *exchange = client->downstream.exchange;
    if (client->downstream.is_at_end && client->carry == NULL && exchange != NULL &&
        exchange->phase == PHASE_TUNNEL) /* the EOF may have preceded the tunnel */
        tunnel_client_ended(exchange);
    else if (has_cut_upload(client))
        upload_abort(exchange, REASON_CLIENT_CLOSED);
    close_at_end(client);
    set_reading(client);
}

static void unblock(struct downstream *downstream)
{
    struct client *client = client_of_downstream(downstream);
    client->downstream.is_blocked = false;
    resume(client);
}

static void exchange_done(struct downstream *downstream)
{
    struct client *client = client_of_downstream(downstream);
    client->served++;
    client->downstream.is_blocked = false;
    if (!client->conn.is_open)
        return;
    if (client->downstream.wants_close) {
        client_end(client);
        return;
    }
    client->state = CLIENT_IDLE;
    client_timeouts_watch_idle(client);
    resume(client);
}

static void abort_downstream(struct downstream *downstream)
{
    client_abort(client_of_downstream(downstream));
}

static void close_downstream(struct downstream *downstream)
{
    client_close(client_of_downstream(downstream));
}

static uint64_t held_bytes(const struct downstream *downstream)
{
    (void)downstream;
    return sizeof(struct client);
}

static const struct downstream_type downstream_type = {
    .send = send_response,
    .is_writing = is_writing,
    .unblock = unblock,
    .done = exchange_done,
    .abort = abort_downstream,
    .close = close_downstream,
    .send_raw = send_raw,
    .shutdown = shut_down,
    .held_bytes = held_bytes,
};

/* A client may close its sending side and still read the response (RFC 9112 §9.6). It may
 * cut its request short only if that is already rejected (§9.5). */
static bool needs_no_more(const struct exchange *exchange)
{
    return exchange->body_done || exchange->is_raw || exchange->phase == PHASE_FLUSH ||
           (exchange->response_started && exchange->status >= 300);
}

static void on_end(struct client *client, int error)
{
    client->downstream.is_at_end = true;
    struct exchange *exchange = client->downstream.exchange;
    if (error == UV_EOF && exchange != NULL && exchange->phase == PHASE_TUNNEL) {
        tunnel_client_ended(exchange);
        return;
    }
    if (error == UV_EOF && has_cut_upload(client)) {
        upload_abort(exchange, REASON_CLIENT_CLOSED);
        return;
    }
    if (error == UV_EOF && exchange != NULL && needs_no_more(exchange) &&
        client->state != CLIENT_LINGER) {
        client_timeouts_watch_half_close(client);
        return;
    }
    client_close(client);
}

/* A tunnel first passes on the bytes that it has not read yet. */
static void on_hung_up(struct conn *conn, bool has_failed)
{
    struct client *client = client_of_conn(conn);
    const struct exchange *exchange = client->downstream.exchange;

    if (exchange == NULL || exchange->is_raw || exchange->phase == PHASE_TUNNEL)
        return;
    if (has_failed)
        client_close(client);
    else
        client_timeouts_watch_half_close(client);
}

/* HTTP/2 with prior knowledge: whether the bytes so far match the client preface. */
static bool is_preface(struct slice data)
{
    return slice_starts_with(H2_PREFACE, slice_sub(data, 0, H2_PREFACE.size));
}

/* Detects HTTP/2 from the first bytes. Returns false if the caller must still process
 * `data` as HTTP/1. */
static bool begins_http2(struct client *client, struct slice data)
{
    const struct runtime_config_listener *config = client->peer.listener->config;
    struct slice all = data;
    if (client->carry != NULL) {
        if (!block_append(&client->downstream.worker->blocks, &client->carry, data)) {
            client_close(client);
            return true;
        }
        all = block_slice(client->carry);
    }
    if (config->speaks_http1 && !is_preface(all)) {
        client->is_fresh = false;
        if (client->carry == NULL)
            return false;
        feed(client, all);
        set_reading(client);
        return true;
    }
    if (config->speaks_http1 && all.size < H2_PREFACE.size) {
        client->state = CLIENT_HEAD;
        if (client->carry == NULL)
            keep(client, data);
        return true;
    }
    struct block *carry = client->carry;
    client->is_fresh = false;
    client->carry = NULL;
    if (h2_session_open(client))
        h2_session_receive(client->session, all);
    else
        client_close(client);
    block_give(&client->downstream.worker->blocks, carry);
    return true;
}

static void receive(struct client *client, struct slice data)
{
    if (client->session != NULL) {
        h2_session_receive(client->session, data);
        return;
    }
    if (client->is_fresh && begins_http2(client, data))
        return;
    if (client->carry == NULL) {
        feed(client, data);
    } else {
        struct block *carry = client->carry;
        if (client->carry_at > 0) {
            carry->size -= client->carry_at;
            memmove(carry->data, carry->data + client->carry_at, carry->size);
            client->carry_at = 0;
        }
        if (!block_append(&client->downstream.worker->blocks, &client->carry, data)) {
            client_close(client);
            return;
        }
        feed(client, block_slice(client->carry));
    }
    set_reading(client);
}

/* Starts the Listener's own protocol. Returns true for HTTP, which waits for input. */
static bool begins_http(struct client *client)
{
    const struct runtime_config_listener *config = client->peer.listener->config;
    if (config->mode == LISTENER_TLS_PASSTHROUGH)
        client->state = CLIENT_HELLO;
    if (config->tcp == NULL)
        return config->mode == LISTENER_HTTP;
    client->state = CLIENT_EXCHANGE;
    deadline_set(&client->deadline, UINT64_MAX);
    exchange_begin_raw(&client->downstream, config->tcp, SLICE("tcp"),
                       client->conn.tls == NULL ? (struct slice){NULL, 0}
                                                : conn_tls_server_name(&client->conn));
    return false;
}

/* Starts TLS if the Listener uses it. */
static bool begin_tls(struct client *client)
{
    const struct runtime_config_listener *config = client->peer.listener->config;
    return config->tls == NULL ||
           conn_secure_server(&client->conn, &client->downstream.worker->tls,
                              tls_server_session(config->tls));
}

static void read_hello(struct client *client, struct slice data)
{
    tls_passthrough_take(client, data);
    if (client->state == CLIENT_EXCHANGE) /* the carry may be over its limit */
        set_reading(client);
}

static void take(struct client *client, struct slice data)
{
    if (client->state == CLIENT_HELLO)
        read_hello(client, data);
    else if (client->state != CLIENT_LINGER)
        receive(client, data);
    else if (client->linger_until_ms != 0)
        client_timeouts_linger(client);
}

/* Processes the bytes after the PROXY protocol header as if they had just been read. */
static void begin_after_proxy_header(struct client *client, struct slice data)
{
    bool is_tls = client->peer.listener->config->tls != NULL;
    if (!begin_tls(client))
        client_close(client);
    else if (!is_tls)
        begins_http(client);
    while (data.size > 0 && client->conn.is_open) {
        struct slice piece = is_tls ? slice_sub(data, 0, CONN_TLS_READ_BYTES) : data;
        data = slice_from(data, piece.size);
        if (is_tls)
            conn_tls_received(&client->conn, piece, 0);
        else
            take(client, piece);
    }
}

static void read_proxy_header(struct client *client, struct slice data)
{
    struct worker *worker = client->downstream.worker;
    struct block *carry;
    if (client->carry != NULL) {
        if (!block_append(&worker->blocks, &client->carry, data)) {
            client_close(client);
            return;
        }
        data = block_slice(client->carry);
    }
    switch (proxy_protocol_read(worker, &client->peer, &data)) {
    case PROXY_PROTOCOL_MORE:
        keep(client, data);
        return;
    case PROXY_PROTOCOL_BAD:
        client_close(client);
        return;
    case PROXY_PROTOCOL_DONE:
        break;
    }
    carry = client->carry;
    client->carry = NULL;
    client->state = CLIENT_IDLE;
    begin_after_proxy_header(client, data);
    block_give(&worker->blocks, carry);
}

static void on_read(struct conn *conn, struct slice data, int error)
{
    struct client *client = client_of_conn(conn);
    if (error != 0)
        on_end(client, error);
    else if (client->state == CLIENT_PROXY_HEADER)
        read_proxy_header(client, data);
    else
        take(client, data);
}

static void on_connected(struct conn *conn, int error)
{
    (void)conn, (void)error; /* never: this side accepts */
}

static void on_secured(struct conn *conn, int error)
{
    struct client *client = client_of_conn(conn);
    struct worker *worker = client->downstream.worker;
    struct acceptor *acceptor = acceptor_of(&client->peer);
    X509 *certificate = error == 0 ? conn_tls_peer(conn) : NULL;

    if (certificate != NULL) {
        client->peer.client_cert = client_cert_new(certificate);
        if (client->peer.client_cert == NULL) /* never treat it as anonymous */
            error = UV_ENOMEM;
    }
    if (error == 0 && !revocation_admit_handshake(client))
        error = UV_EPROTO;
    worker_metrics_handshake(&worker->counts, acceptor->handshakes,
                             slice_from_string(acceptor->listener.name),
                             error != 0                  ? HANDSHAKE_FAILED
                             : conn_tls_is_resumed(conn) ? HANDSHAKE_RESUMED
                                                         : HANDSHAKE_FULL);
    if (error != 0) {
        client_close(client);
        return;
    }
    deadline_set(
        &client->deadline,
        worker_deadline_after(worker, acceptor->listener.config->header_timeout_ms));
    if (begins_http(client) && slice_equal(conn_tls_protocol(conn), SLICE("h2")) &&
        !h2_session_open(client))
        client_close(client);
}

static const struct conn_events events = {.read = on_read,
                                          .drained = on_drained,
                                          .connected = on_connected,
                                          .secured = on_secured,
                                          .hung_up = on_hung_up,
                                          .closed = on_closed};

/* ---- opening ---- */

void client_open(struct acceptor *acceptor, int fd)
{
    struct worker *worker = acceptor->listener.worker;
    const struct runtime_config_listener *config = acceptor->listener.config;
    if (worker->is_stopping || config->failure.size > 0) { /* never in plain text instead */
        close(fd);
        return;
    }
    struct conn_limit_slot *place;
    if (!conn_limit_admits(acceptor, fd, &place))
        return;
    struct client *client = worker->free_clients;
    if (client != NULL) {
        worker->free_clients = client->next_free;
    } else {
        client = malloc(sizeof *client);
        if (client == NULL) {
            conn_limit_leave(worker, place);
            close(fd);
            return;
        }
        worker->allocated++;
    }
    *client = (struct client){
        .peer = {.listener = &acceptor->listener, .conn = &client->conn}, .place = place};
    client->downstream = (struct downstream){
        .type = &downstream_type, .worker = worker, .peer = &client->peer};
    list_init(&client->peer.kept);
    deadline_init(&client->deadline, &worker->loop, client_timeouts_due);
    conn_init(&client->conn, &worker->io, &events);
    acceptor->client_count++;
    worker->client_count++;
    acceptor_count(acceptor);
    list_append(&worker->clients, &client->link);
    proxy_protocol_peer(&client->peer, fd);
    client->state =
        proxy_protocol_is_due(&client->peer) ? CLIENT_PROXY_HEADER : CLIENT_IDLE;
    conn_adopt(&client->conn, fd);
    if ((client->state != CLIENT_PROXY_HEADER && !begin_tls(client)) ||
        !conn_read(&client->conn)) {
        client_close(client);
        return;
    }
    client->is_fresh =
        config->tls == NULL && config->mode == LISTENER_HTTP && config->speaks_http2;
    deadline_set(&client->deadline,
                 worker_deadline_after(worker, config->header_timeout_ms));
    if (config->tls == NULL && client->state != CLIENT_PROXY_HEADER)
        begins_http(client);
}
