/* Each endpoint has a stack of idle connections. As in HAProxy and nginx, LIFO order keeps
 * the busy ones warm and lets the rest time out. */
#include "node/proxy/upstream/upstream_conn.h"

#include "model/kinds/kind_service.h"
#include "node/proxy/client_info/proxy_protocol.h"
#include "node/proxy/upstream/connection_pool.h"
#include "node/proxy/upstream/resolve.h"
#include "node/proxy/upstream/tls_report.h"
#include "node/proxy/upstream/upstream_h2_stream.h"

#include <stdlib.h>

#define RESPONSE_HEAD_BYTES ((size_t)64 << 10)

static struct upstream_conn *upstream_conn_of(struct conn *conn)
{
    return container_of(conn, struct upstream_conn, conn);
}

static struct upstream_conn *of(struct upstream *upstream)
{
    return container_of(upstream, struct upstream_conn, upstream);
}

/* ---- responses ---- */

static void begin_body(struct upstream_conn *upstream_conn,
                       const struct http_message *message)
{
    upstream_conn->is_in_body = true;
    conn_set_bulk(&upstream_conn->conn, true);
    upstream_conn->is_tunnel = message->status == 101;
    upstream_conn->framing = message->framing;
    upstream_conn->left = message->content_length;
    upstream_conn->keep_alive = message->keep_alive && !upstream_conn->is_tunnel &&
                                message->framing != HTTP_FRAMING_UNTIL_CLOSE;
    chunked_init_response(&upstream_conn->chunked);
    upstream_conn->chunked.gives_trailers = upstream_conn->upstream.gives_trailers;
}

/* Parses interim responses and the final head. */
static void take_heads(struct upstream_conn *upstream_conn, struct slice data)
{
    struct upstream *upstream = &upstream_conn->upstream;
    struct buffer_pool *blocks = &upstream->worker->blocks;
    const struct head_reader_rules rules = {
        .limits = {.head_bytes = RESPONSE_HEAD_BYTES, .target_bytes = 0},
        .header_count = HTTP_HEADERS_MAX,
        .is_response = true,
        .method = (enum http_method)upstream->method,
    };
    /* Keeps alive the blocks that `data` and the message may point into. */
    struct head_reader old = {NULL, NULL};

    upstream->has_responded = true;
    do {
        const struct http_message *message;
        struct slice rest;
        enum h1_result result =
            head_reader_feed(&upstream_conn->head_reader, blocks,
                             upstream->worker->response, &rules, data, &message, &rest);
        if (result == H1_MORE)
            break;
        if (result != H1_DONE) {
            upstream->events->ended(upstream, UPSTREAM_INVALID);
            break;
        }
        if (!head_reader_is_empty(
                &upstream_conn->head_reader)) { /* only the first head can span reads */
            old = upstream_conn->head_reader;
            upstream_conn->head_reader = (struct head_reader){NULL, NULL};
        }
        data = rest;
        upstream_conn->is_irregular |= message->is_irregular;
        if (message->status >= 200 || message->status == 101) {
            begin_body(upstream_conn, message);
            upstream->events->responded(upstream, message, rest);
            break;
        }
        upstream->events->responded(upstream, message, (struct slice){NULL, 0});
    } while (upstream->user != NULL && data.size > 0);
    head_reader_reset(&old, blocks);
}

static enum upstream_part piece(struct upstream *upstream, struct slice *data,
                                struct slice *ret_piece)
{
    struct upstream_conn *upstream_conn = of(upstream);

    *ret_piece = (struct slice){NULL, 0};
    switch (upstream_conn->framing) {
    case HTTP_FRAMING_NONE:
        return UPSTREAM_LAST;
    case HTTP_FRAMING_LENGTH: {
        size_t size =
            data->size < upstream_conn->left ? data->size : (size_t)upstream_conn->left;
        *ret_piece = slice_sub(*data, 0, size);
        *data = slice_from(*data, size);
        upstream_conn->left -= size;
        return upstream_conn->left == 0 ? UPSTREAM_LAST : UPSTREAM_MORE;
    }
    case HTTP_FRAMING_CHUNKED:
        switch (chunked_next(&upstream_conn->chunked, data, ret_piece)) {
        case CHUNKED_MORE:
        case CHUNKED_DATA:
            return UPSTREAM_MORE;
        case CHUNKED_TRAILER:
            return UPSTREAM_TRAILER;
        case CHUNKED_DONE:
            return UPSTREAM_LAST;
        default:
            return UPSTREAM_BAD;
        }
    default:
        *ret_piece = *data;
        *data = slice_from(*data, data->size);
        return UPSTREAM_MORE;
    }
}

/* ---- the connection ---- */

/* `otherwise` is the cause if TLS itself names none; it may be NULL. */
static void note_tls_failure(struct upstream_conn *upstream_conn, const char *otherwise)
{
    const struct slice failure = conn_tls_failure(&upstream_conn->conn);
    const char *cause = failure.size > 0 ? failure.data : otherwise;

    upstream_conn->upstream.tls_failure = cause;
    if (cause != NULL)
        tls_report_failure(upstream_conn->upstream.endpoint, cause);
}

static void on_read(struct conn *conn, struct slice data, int error)
{
    struct upstream_conn *upstream_conn = upstream_conn_of(conn);
    struct upstream *upstream = &upstream_conn->upstream;

    if (error != 0) {
        note_tls_failure(upstream_conn, NULL);
        upstream->has_local_error |= conn->is_torn || tcp_socket_is_shortage(-error);
    }
    if (upstream_conn->h2 != NULL) {
        upstream_h2_received(upstream_conn->h2, data, error);
    } else if (upstream->user == NULL) {
        upstream_conn_close(upstream_conn);
    } else if (conn->put_off_bytes >
               0) { /* it predates the request: the upstream is closing */
        upstream->has_sent = false;
        upstream->events->ended(upstream, UPSTREAM_RESET);
    } else if (error != 0) {
        bool is_end =
            (error == UV_EOF || conn_tls_lacks_close_notify(conn)) &&
            (upstream->is_raw || (upstream_conn->is_in_body &&
                                  (upstream_conn->is_tunnel ||
                                   upstream_conn->framing == HTTP_FRAMING_UNTIL_CLOSE)));
        upstream->tls_failed = conn_tls_is_refused(conn);
        upstream->events->ended(upstream, is_end ? UPSTREAM_EOF : UPSTREAM_RESET);
    } else if (upstream_conn->is_in_body || upstream->is_raw) {
        upstream->events->received(upstream, data);
    } else {
        take_heads(upstream_conn, data);
    }
}

static void on_drained(struct conn *conn, int error)
{
    struct upstream_conn *upstream_conn = upstream_conn_of(conn);
    if (conn->is_unsent)
        upstream_conn->upstream.has_sent = false;
    if (upstream_conn->h2 != NULL)
        upstream_h2_drained(upstream_conn->h2, error);
    else if (upstream_conn->upstream.user == NULL)
        upstream_conn_close(upstream_conn);
    else
        upstream_conn->upstream.events->drained(&upstream_conn->upstream, error != 0);
}

/* Whether the endpoint's settings are unchanged since this connection was opened. */
static bool has_current_settings(const struct upstream_conn *upstream_conn)
{
    const struct endpoint *endpoint = upstream_conn->upstream.endpoint;

    return endpoint->refs > 0 && upstream_conn->tls_key == endpoint->tls_key &&
           upstream_conn->generation == endpoint->generation &&
           upstream_conn->proxy_protocol_version == endpoint->proxy_protocol_version;
}

/* ALPN chose HTTP/2. The waiting request becomes the first stream, and also the last if the
 * configuration has changed meanwhile. */
static void change_protocol(struct upstream_conn *upstream_conn)
{
    struct upstream *from = &upstream_conn->upstream;
    struct upstream_h2 *h2 = upstream_h2_open(upstream_conn);
    struct upstream_h2_stream *stream = h2 == NULL ? NULL : upstream_h2_open_stream(h2);
    upstream_conn->h2 = h2;
    endpoint_limit_chose_h2(from->endpoint);
    if (stream == NULL) {
        from->has_local_error = true;
        from->events->connected(from, false);
        return;
    }
    upstream_use(&stream->upstream, from->events, from->user,
                 (enum http_method)from->method);
    stream->upstream.gives_trailers = from->gives_trailers;
    from->user = NULL;
    stream->upstream.is_connected = false;
    if (!has_current_settings(upstream_conn) ||
        upstream_conn->upstream.endpoint->protocol == SERVICE_HTTP_1_1)
        upstream_h2_leave(h2);
    upstream_h2_connected(h2, true);
}

static void on_connected(struct conn *conn, int error)
{
    struct upstream_conn *upstream_conn = upstream_conn_of(conn);
    upstream_conn->upstream.is_connected = error == 0 && conn_read(conn);
    upstream_conn->upstream.has_local_error =
        error == 0 ? !upstream_conn->upstream.is_connected : tcp_socket_is_shortage(-error);
    upstream_conn->upstream.tls_failed = error != 0 && conn_tls_has_begun(conn);
    conn_set_bulk(conn, upstream_conn->upstream.is_raw);
    struct slice protocol = conn_tls_protocol(conn);
    bool is_h2 = slice_equal(protocol, SLICE("h2"));
    if (upstream_conn->upstream.tls_failed)
        note_tls_failure(upstream_conn, "the connection closed during the handshake");
    if (error == 0 && upstream_conn->h2 != NULL && conn_is_secure(conn) && !is_h2) {
        upstream_conn->upstream.is_connected = false;
        note_tls_failure(upstream_conn, "the upstream did not select HTTP/2 by ALPN");
    }
    if (upstream_conn->h2 != NULL)
        upstream_h2_connected(upstream_conn->h2, upstream_conn->upstream.is_connected);
    else if (upstream_conn->upstream.user == NULL)
        upstream_conn_close(upstream_conn);
    else if (upstream_conn->upstream.is_connected && is_h2)
        change_protocol(upstream_conn);
    else
        upstream_conn->upstream.events->connected(&upstream_conn->upstream,
                                                  upstream_conn->upstream.is_connected);
}

static void on_closed(struct conn *conn)
{
    struct upstream_conn *upstream_conn = upstream_conn_of(conn);
    if (upstream_conn->h2 != NULL)
        upstream_h2_closed(upstream_conn->h2);
    upstream_conn->next_free = upstream_conn->upstream.worker->pool.free_conns;
    upstream_conn->upstream.worker->pool.free_conns = upstream_conn;
}

static const struct conn_events events = {
    .read = on_read, .drained = on_drained, .connected = on_connected, .closed = on_closed};

static enum conn_result send_out(struct upstream *upstream, struct send_vec *send_vec)
{
    unsigned count;
    size_t sent = 0;
    uv_buf_t *bufs = send_vec_frame(send_vec, &count);
    if (count == 0) /* the end of a body with a Content-Length */
        return conn_is_writing(&of(upstream)->conn) ? CONN_QUEUED : CONN_SENT;
    enum conn_result result = send_vec_is_whole(send_vec)
                                  ? conn_send_whole(&of(upstream)->conn, bufs, count, &sent)
                                  : conn_send(&of(upstream)->conn, bufs, count, &sent);
    if (sent > 0 || result == CONN_QUEUED)
        upstream->has_sent = true;
    upstream->has_local_error |= of(upstream)->conn.is_torn;
    return result;
}

static bool is_writing(const struct upstream *upstream)
{
    return conn_is_writing(&((const struct upstream_conn *)(const void *)upstream)->conn);
}

static bool read_on(struct upstream *upstream)
{
    return conn_read(&of(upstream)->conn);
}

static void pause_reading(struct upstream *upstream)
{
    conn_pause(&of(upstream)->conn);
}

static void shut_down(struct upstream *upstream)
{
    conn_shutdown(&of(upstream)->conn);
}

/* Session tickets have arrived by the end of the first response. */
static void keep_session(struct upstream_conn *upstream_conn)
{
    struct endpoint *endpoint = upstream_conn->upstream.endpoint;
    SSL_SESSION *session = conn_tls_session(&upstream_conn->conn);

    if (session != NULL && upstream_conn->tls_key == endpoint->tls_key) {
        SSL_SESSION_free(endpoint->session);
        endpoint->session = session;
    } else {
        SSL_SESSION_free(session);
    }
}

static void give(struct upstream *upstream, bool is_clean)
{
    struct upstream_conn *upstream_conn = of(upstream);
    struct endpoint *endpoint = upstream->endpoint;
    struct worker *worker = upstream->worker;

    if (upstream_conn->served++ == 0)
        keep_session(upstream_conn);
    head_reader_reset(&upstream_conn->head_reader, &worker->blocks);
    if (!is_clean || !upstream_conn->keep_alive || upstream_conn->is_irregular ||
        upstream_conn->chunked.is_irregular || !has_current_settings(upstream_conn) ||
        upstream_conn_is_single_use(upstream_conn) || worker->is_stopping ||
        conn_is_writing(&upstream_conn->conn) ||
        (endpoint->request_limit > 0 && !upstream_conn->pin.is_set &&
         upstream_conn->served >= endpoint->request_limit) ||
        endpoint_limit_is_wanted(endpoint) || !conn_read(&upstream_conn->conn)) {
        upstream_conn_close(upstream_conn);
        return;
    }
    upstream_conn->is_in_body = false;
    conn_set_bulk(&upstream_conn->conn, false);
    upstream_conn->idle_since_ms = worker_now_ms(worker);
    list_prepend(upstream_conn->pin.is_set ? &endpoint->pinned : &endpoint->idle,
                 &upstream_conn->idle);
    endpoint->pinned_count += upstream_conn->pin.is_set;
    list_remove(&upstream_conn->in_peer);
    if (upstream_conn->peer != NULL)
        list_prepend(&upstream_conn->peer->kept, &upstream_conn->in_peer);
    endpoint_limit_idle(endpoint, 1);
    if (endpoint->idle_count++ == 0)
        list_append(&worker->pool.with_idle, &endpoint->in_idle);
    if (upstream_conn->pin.is_set)
        pin_keep(upstream_conn);
}

static void close_it(struct upstream *upstream)
{
    upstream_conn_close(of(upstream));
}

static uint64_t progress_ms(struct upstream *upstream, uint64_t now_ms)
{
    struct conn *conn = &of(upstream)->conn;

    return conn_is_held(conn) ? now_ms : conn_delivered_ms(conn, now_ms);
}

static const struct upstream_type http1 = {
    .progress_ms = progress_ms,
    .send = send_out,
    .is_writing = is_writing,
    .is_sending = is_writing,
    .read = read_on,
    .pause = pause_reading,
    .piece = piece,
    .give = give,
    .close = close_it,
    .shutdown = shut_down,
};

struct upstream_conn *upstream_conn_of_http1(struct upstream *upstream)
{
    return upstream->type == &http1 ? of(upstream) : NULL;
}

/* ---- opening, keeping, closing ---- */

static struct upstream_conn *upstream_conn_new(struct worker *worker)
{
    struct upstream_conn *upstream_conn = worker->pool.free_conns;
    if (upstream_conn != NULL) {
        worker->pool.free_conns = upstream_conn->next_free;
    } else {
        upstream_conn = malloc(sizeof *upstream_conn);
        if (upstream_conn == NULL)
            return NULL;
        worker->allocated++;
    }
    *upstream_conn = (struct upstream_conn){.upstream = {.type = &http1, .worker = worker}};
    conn_init(&upstream_conn->conn, &worker->io, &events);
    return upstream_conn;
}

static bool secure(struct upstream_conn *upstream_conn,
                   const struct connection_request *request)
{
    static const unsigned char offer[] = "\x08http/1.1";
    struct endpoint *endpoint = upstream_conn->upstream.endpoint;
    SSL *session = tls_upstream_session(endpoint->tls, endpoint->server_name);

    upstream_conn->tls_key = endpoint->tls_key;
    if (session != NULL && request->is_raw) /* the client's protocol is not known */
        SSL_set_alpn_protos(session, NULL, 0);
    else if (session != NULL && connection_request_needs_http1(request) &&
             endpoint->protocol == SERVICE_AUTO)
        SSL_set_alpn_protos(session, offer, sizeof offer - 1);
    if (session != NULL && endpoint->session != NULL)
        SSL_set_session(session, endpoint->session); /* a failure means a full handshake */
    return conn_secure_client(&upstream_conn->conn, &upstream_conn->upstream.worker->tls,
                              session);
}

struct upstream_conn *upstream_conn_connect(struct endpoint *endpoint,
                                            const struct address *address,
                                            const struct connection_request *request)
{
    struct upstream_conn *upstream_conn = upstream_conn_new(endpoint->worker);
    if (upstream_conn == NULL)
        return NULL;
    upstream_conn->upstream.endpoint = endpoint;
    endpoint->open_count++;
    upstream_conn->generation = endpoint->generation;
    upstream_conn->proxy_protocol_version = endpoint->proxy_protocol_version;
    if (upstream_conn->proxy_protocol_version != 0 && !request->is_copy)
        upstream_conn->peer = request->peer;
    if (request->has_connection_auth)
        pin_set(upstream_conn, request);
    if (!endpoint_limit_take(upstream_conn)) {
        upstream_conn_close(upstream_conn);
        return NULL;
    }
    if (endpoint->protocol == SERVICE_H2 && !request->is_raw) {
        upstream_conn->h2 = upstream_h2_open(upstream_conn);
        if (upstream_conn->h2 == NULL) {
            upstream_conn_close(upstream_conn);
            return NULL;
        }
    }
    if ((endpoint->tls != NULL && !secure(upstream_conn, request)) ||
        (upstream_conn->proxy_protocol_version != 0 &&
         !proxy_protocol_write(&upstream_conn->conn, upstream_conn->proxy_protocol_version,
                               request->peer)) ||
        !resolver_connect(endpoint->resolver, &upstream_conn->conn, address,
                          &upstream_conn->race)) {
        upstream_conn_close(upstream_conn);
        return NULL;
    }
    return upstream_conn;
}

void upstream_conn_take(struct upstream_conn *upstream_conn)
{
    struct endpoint *endpoint = upstream_conn->upstream.endpoint;
    if (!list_is_linked(&upstream_conn->idle))
        return;
    list_remove(&upstream_conn->idle);
    if (upstream_conn->pin.is_set)
        endpoint->pinned_count--;
    else
        list_remove(&upstream_conn->in_peer);
    endpoint_limit_idle(endpoint, -1);
    if (--endpoint->idle_count == 0)
        list_remove(&endpoint->in_idle);
}

/* A client's own list is short: about one connection per endpoint that it has used. */
static struct upstream_conn *find_idle(const struct endpoint *endpoint,
                                       const struct client_info *peer)
{
    if (list_is_empty(&endpoint->idle) ||
        (endpoint->proxy_protocol_version != 0 && peer == NULL))
        return NULL;
    if (endpoint->proxy_protocol_version == 0)
        return container_of(endpoint->idle.next, struct upstream_conn, idle);
    list_each (&peer->kept, link) {
        struct upstream_conn *upstream_conn =
            container_of(link, struct upstream_conn, in_peer);
        if (upstream_conn->upstream.endpoint == endpoint && !upstream_conn->pin.is_set &&
            list_is_linked(&upstream_conn->idle))
            return upstream_conn;
    }
    return NULL;
}

bool upstream_conn_has_idle(const struct endpoint *endpoint, const struct client_info *peer)
{
    return find_idle(endpoint, peer) != NULL;
}

struct upstream_conn *upstream_conn_take_idle(struct endpoint *endpoint,
                                              const struct client_info *peer)
{
    struct upstream_conn *upstream_conn = find_idle(endpoint, peer);
    if (upstream_conn != NULL)
        upstream_conn_take(upstream_conn);
    return upstream_conn;
}

void upstream_conn_close_oldest(struct endpoint *endpoint)
{
    struct list_link *idle =
        list_is_empty(&endpoint->idle) ? &endpoint->pinned : &endpoint->idle;

    upstream_conn_close(container_of(idle->prev, struct upstream_conn, idle));
}

void upstream_conn_close_for_peer(struct client_info *peer)
{
    struct list_link *link;
    while ((link = list_take_first(&peer->kept)) != NULL) {
        struct upstream_conn *upstream_conn =
            container_of(link, struct upstream_conn, in_peer);
        upstream_conn->peer = NULL;
        if (upstream_conn->h2 != NULL)
            upstream_h2_leave(upstream_conn->h2);
        else if (upstream_conn->upstream.user ==
                 NULL) /* else it closes after the response */
            upstream_conn_close(upstream_conn);
    }
}

static void close_idle_of(struct list_link *idle, uint64_t since_ms)
{
    while (!list_is_empty(idle)) {
        struct upstream_conn *oldest = container_of(idle->prev, struct upstream_conn, idle);
        if (oldest->idle_since_ms > since_ms)
            break;
        upstream_conn_close(oldest);
    }
}

void upstream_conn_close_idle(struct endpoint *endpoint, uint64_t since_ms)
{
    close_idle_of(&endpoint->idle, since_ms);
    close_idle_of(&endpoint->pinned, since_ms);
}

void upstream_conn_close(struct upstream_conn *upstream_conn)
{
    struct upstream *upstream = &upstream_conn->upstream;
    if (upstream->endpoint == NULL)
        return;
    upstream_conn_take(upstream_conn);
    list_remove(&upstream_conn->in_peer);
    endpoint_limit_release(upstream_conn);
    upstream->endpoint->open_count--;
    upstream->endpoint = NULL;
    upstream->user = NULL;
    head_reader_reset(&upstream_conn->head_reader, &upstream->worker->blocks);
    resolver_abandon(upstream_conn->race);
    if (upstream_conn->h2 != NULL) /* still linked if connecting failed at once */
        upstream_h2_unlink(upstream_conn->h2);
    if (upstream->closes_with_reset)
        conn_reset(&upstream_conn->conn);
    else
        conn_close(&upstream_conn->conn);
}

void upstream_conn_free_all(struct worker *worker)
{
    struct upstream_conn *upstream_conn;
    while ((upstream_conn = worker->pool.free_conns) != NULL) {
        worker->pool.free_conns = upstream_conn->next_free;
        free(upstream_conn);
    }
}
