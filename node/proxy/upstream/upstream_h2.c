/* A request uses the endpoint's first connection that has capacity, which keeps the number
 * of connections low. Until SETTINGS arrive, the stream limit is assumed to be 100, as in
 * nghttp2. */
#include "node/proxy/upstream/upstream_h2.h"

#include "node/proxy/client_info/client_info.h"
#include "node/proxy/io/h2_options.h"
#include "node/proxy/upstream/connection_pool.h"
#include "node/proxy/upstream/upstream_h2_stream.h"

#include <stdlib.h>

/* The windows of the streams bound the memory, so this one only must not limit them. */
#define CONNECTION_WINDOW ((int32_t)1 << 30)
#define GUESSED_STREAMS   100u
#define OUT_BYTES         ((size_t)128 << 10) /* of one write; one buffer per worker */
/* The most that nghttp2 returns at once. No SETTINGS make its frames larger. */
#define FRAME_MAX       ((size_t)17 << 10)
#define SEND_HEAD_BYTES ((size_t)256 << 10)

static struct worker *worker_of(const struct upstream_h2 *h2)
{
    return h2->upstream_conn->upstream.worker;
}

static struct upstream_h2_stream *stream_of(struct upstream_h2 *h2, int32_t id)
{
    return id == 0 ? NULL : nghttp2_session_get_stream_user_data(h2->session, id);
}

static struct slice slice_of_bytes(const uint8_t *data, size_t size)
{
    return slice_of((const char *)data, size);
}

/* ---- nghttp2 ---- */

static int on_header(nghttp2_session *session, const nghttp2_frame *frame,
                     const uint8_t *name, size_t name_size, const uint8_t *value,
                     size_t value_size, uint8_t flags, void *user)
{
    struct upstream_h2_stream *stream = stream_of(user, frame->hd.stream_id);
    (void)session, (void)flags;
    if (frame->hd.type == NGHTTP2_HEADERS && stream != NULL)
        upstream_h2_stream_field(stream, slice_of_bytes(name, name_size),
                                 slice_of_bytes(value, value_size));
    return 0;
}

static int on_frame(nghttp2_session *session, const nghttp2_frame *frame, void *user)
{
    struct upstream_h2 *h2 = user;
    struct upstream_h2_stream *stream = stream_of(h2, frame->hd.stream_id);

    (void)session;
    switch (frame->hd.type) {
    case NGHTTP2_SETTINGS:
        h2->is_settled = true;
        if ((frame->hd.flags & NGHTTP2_FLAG_ACK) != 0)
            h2->round_trip_ms =
                (uint32_t)(worker_now_ms(worker_of(h2)) - h2->settings_sent_ms);
        break;
    case NGHTTP2_GOAWAY: /* nghttp2 closes what was not processed as refused */
        upstream_h2_leave(h2);
        break;
    case NGHTTP2_HEADERS:
        if (stream != NULL)
            upstream_h2_stream_fields_end(stream);
        /* fall through */
    case NGHTTP2_DATA:
        stream =
            stream_of(h2, frame->hd.stream_id); /* an interim response may have ended it */
        if (stream != NULL && (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0)
            upstream_h2_stream_end(stream);
        break;
    default:
        break;
    }
    return 0;
}

static int on_data(nghttp2_session *session, uint8_t flags, int32_t id, const uint8_t *data,
                   size_t size, void *user)
{
    struct upstream_h2_stream *stream = stream_of(user, id);
    (void)flags;
    nghttp2_session_consume_connection(session, size);
    if (stream != NULL && !upstream_h2_stream_data(stream, slice_of_bytes(data, size))) {
        stream->upstream.has_local_error = true;
        nghttp2_submit_rst_stream(session, NGHTTP2_FLAG_NONE, id, NGHTTP2_INTERNAL_ERROR);
    }
    return 0;
}

static int on_close(nghttp2_session *session, int32_t id, uint32_t error_code, void *user)
{
    struct upstream_h2_stream *stream = stream_of(user, id);
    (void)session;
    if (stream != NULL)
        upstream_h2_stream_closed(stream, error_code);
    return 0;
}

static int on_sent(nghttp2_session *session, const nghttp2_frame *frame, void *user)
{
    struct upstream_h2 *h2 = user;
    struct upstream_h2_stream *stream = stream_of(h2, frame->hd.stream_id);
    (void)session;
    if (frame->hd.type == NGHTTP2_SETTINGS && (frame->hd.flags & NGHTTP2_FLAG_ACK) == 0)
        h2->settings_sent_ms = worker_now_ms(worker_of(h2));
    if (stream != NULL && frame->hd.type == NGHTTP2_HEADERS)
        stream->upstream.has_sent = true;
    return 0;
}

static int on_not_sent(nghttp2_session *session, const nghttp2_frame *frame, int error,
                       void *user)
{
    struct upstream_h2_stream *stream = stream_of(user, frame->hd.stream_id);
    (void)session, (void)error;
    if (stream != NULL && frame->hd.type == NGHTTP2_HEADERS && !stream->is_closed)
        upstream_h2_stream_closed(stream, NGHTTP2_REFUSED_STREAM);
    return 0;
}

bool upstream_h2_start_worker(struct worker *worker)
{
    nghttp2_session_callbacks *callbacks;
    nghttp2_option *option;

    list_init(&worker->h2_client.conns);
    list_init(&worker->h2_client.flushes);
    list_init(&worker->h2_client.pending);
    if (nghttp2_session_callbacks_new(&callbacks) != 0)
        return false;
    worker->h2_client.callbacks = callbacks;
    nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, on_frame);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_close);
    nghttp2_session_callbacks_set_on_frame_send_callback(callbacks, on_sent);
    nghttp2_session_callbacks_set_on_frame_not_send_callback(callbacks, on_not_sent);
    if (nghttp2_option_new(&option) != 0)
        return false;
    worker->h2_client.option = option;
    nghttp2_option_set_no_auto_window_update(option, 1);
    nghttp2_option_set_no_closed_streams(option, 1);
    /* nghttp2 would reset a stream for whitespace around a value. h2_head.c checks the
     * fields instead, and upstream_h2_stream.c the order of frames and the body's length.
     */
    nghttp2_option_set_no_http_messaging(option, 1);
    nghttp2_option_set_max_send_header_block_length(option, SEND_HEAD_BYTES);
    h2_options_set_limits(option, SEND_HEAD_BYTES, 0);
    return true;
}

/* ---- opening and closing ---- */

struct upstream_h2 *upstream_h2_open(struct upstream_conn *upstream_conn)
{
    struct worker *worker = upstream_conn->upstream.worker;
    const nghttp2_settings_entry settings[] = {
        {NGHTTP2_SETTINGS_ENABLE_PUSH, 0},
        {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, UPSTREAM_H2_STREAM_WINDOW},
        {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, 64u << 10},
    };
    struct upstream_h2 *h2 = worker->h2_client.free_conns;
    if (worker->h2_client.out == NULL)
        worker->h2_client.out = malloc(OUT_BYTES);
    if (worker->h2_client.out == NULL)
        return NULL;
    if (h2 != NULL) {
        worker->h2_client.free_conns = h2->next_free;
    } else {
        h2 = malloc(sizeof *h2);
        if (h2 == NULL)
            return NULL;
        worker->allocated++;
    }
    *h2 = (struct upstream_h2){.upstream_conn = upstream_conn,
                               .idle_since_ms = worker_now_ms(worker)};
    list_init(&h2->streams);
    if (nghttp2_session_client_new3(&h2->session, worker->h2_client.callbacks, h2,
                                    worker->h2_client.option,
                                    &worker->h2_memory.calls) != 0)
        goto fail;
    if (nghttp2_submit_settings(h2->session, NGHTTP2_FLAG_NONE, settings,
                                sizeof settings / sizeof settings[0]) != 0 ||
        nghttp2_session_set_local_window_size(h2->session, NGHTTP2_FLAG_NONE, 0,
                                              CONNECTION_WINDOW) != 0) {
        nghttp2_session_del(h2->session);
        goto fail;
    }
    if (upstream_conn->pin
            .is_set) /* last, so that the search for a shared one stays short */
        list_append(&upstream_conn->upstream.endpoint->h2, &h2->in_endpoint);
    else
        list_prepend(&upstream_conn->upstream.endpoint->h2, &h2->in_endpoint);
    list_append(&worker->h2_client.conns, &h2->in_worker);
    if (upstream_conn->peer != NULL && !upstream_conn->pin.is_set)
        list_prepend(&upstream_conn->peer->kept, &upstream_conn->in_peer);
    return h2;

fail:
    h2->next_free = worker->h2_client.free_conns;
    worker->h2_client.free_conns = h2;
    return NULL;
}

void upstream_h2_closed(struct upstream_h2 *h2)
{
    struct worker *worker = worker_of(h2);
    nghttp2_session_del(h2->session);
    h2->next_free = worker->h2_client.free_conns;
    worker->h2_client.free_conns = h2;
}

void upstream_h2_unlink(struct upstream_h2 *h2)
{
    list_remove(&h2->in_endpoint);
    list_remove(&h2->in_worker);
    list_remove(&h2->in_flush);
}

/* The connection has failed: notifies all streams. */
static void fail_connection(struct upstream_h2 *h2)
{
    if (!list_is_linked(&h2->in_worker))
        return;
    bool is_refused = conn_tls_is_refused(&h2->upstream_conn->conn);
    h2->is_leaving = true;
    upstream_h2_unlink(h2);
    while (!list_is_empty(&h2->streams)) {
        struct upstream_h2_stream *stream =
            container_of(h2->streams.next, struct upstream_h2_stream, link);
        stream->upstream.tls_failed = is_refused;
        stream->upstream.tls_failure = h2->upstream_conn->upstream.tls_failure;
        stream->upstream.has_local_error |= h2->upstream_conn->upstream.has_local_error;
        upstream_h2_stream_lost(stream);
    }
    upstream_conn_close(h2->upstream_conn);
}

/* Whether the session has ended, after GOAWAY or a protocol error. nghttp2 then discards
 * further input, so streams would wait in vain. */
static bool is_over(const struct upstream_h2 *h2)
{
    return nghttp2_session_want_read(h2->session) == 0 &&
           nghttp2_session_want_write(h2->session) == 0;
}

static void write_out(struct upstream_h2 *h2);

/* Closes an unused connection. Sends GOAWAY if the kernel accepts it at once. */
static void close_gracefully(struct upstream_h2 *h2)
{
    if (h2->upstream_conn->upstream.is_connected) {
        nghttp2_session_terminate_session(h2->session, NGHTTP2_NO_ERROR);
        write_out(h2);
    }
    upstream_h2_unlink(h2);
    upstream_conn_close(h2->upstream_conn);
}

void upstream_h2_settle(struct upstream_h2 *h2)
{
    if (!list_is_linked(&h2->in_worker) || h2->stream_count > 0)
        return;
    h2->idle_since_ms = worker_now_ms(worker_of(h2));
    /* Closed by the end of the turn: nghttp2, or a user, may be on the stack. */
    if (h2->is_leaving || !h2->upstream_conn->upstream.is_connected)
        upstream_h2_wants_flush(h2);
}

void upstream_h2_leave(struct upstream_h2 *h2)
{
    h2->is_leaving = true;
    list_remove(&h2->in_endpoint);
    upstream_h2_settle(h2);
}

/* ---- streams ---- */

static bool has_capacity(const struct upstream_h2 *h2)
{
    const struct endpoint *endpoint = h2->upstream_conn->upstream.endpoint;
    uint32_t most = nghttp2_session_get_remote_settings(
        h2->session, NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS);
    if (!h2->is_settled && most > GUESSED_STREAMS)
        most = GUESSED_STREAMS;
    return h2->stream_count < most &&
           (endpoint->request_limit == 0 || h2->begun < endpoint->request_limit) &&
           nghttp2_session_check_request_allowed(h2->session) != 0;
}

bool upstream_h2_is_available(const struct upstream_h2 *h2)
{
    return list_is_linked(&h2->in_endpoint) && has_capacity(h2);
}

struct upstream_h2 *upstream_h2_find_idle(const struct endpoint *endpoint)
{
    list_each (&endpoint->h2, link) {
        struct upstream_h2 *h2 = container_of(link, struct upstream_h2, in_endpoint);
        if (h2->stream_count == 0)
            return h2;
    }
    return NULL;
}

/* Searches the connections that are reserved for the peer. */
static struct upstream_h2 *find_available_for(const struct endpoint *endpoint,
                                              const struct client_info *peer,
                                              bool is_pinned)
{
    list_each (&peer->kept, link) {
        struct upstream_conn *upstream_conn =
            container_of(link, struct upstream_conn, in_peer);
        if (upstream_conn->upstream.endpoint == endpoint && upstream_conn->h2 != NULL &&
            upstream_conn->pin.is_set == is_pinned &&
            upstream_h2_is_available(upstream_conn->h2))
            return upstream_conn->h2;
    }
    return NULL;
}

static struct upstream_h2 *find_available(const struct endpoint *endpoint,
                                          const struct client_info *peer)
{
    if (endpoint->proxy_protocol_version != 0)
        return peer == NULL ? NULL : find_available_for(endpoint, peer, false);
    list_each (&endpoint->h2, link) {
        struct upstream_h2 *h2 = container_of(link, struct upstream_h2, in_endpoint);
        if (h2->upstream_conn->pin.is_set)
            break;
        if (has_capacity(h2))
            return h2;
    }
    return NULL;
}

bool upstream_h2_has_capacity(const struct endpoint *endpoint,
                              const struct client_info *peer)
{
    return find_available(endpoint, peer) != NULL;
}

bool upstream_h2_has_pinned(const struct endpoint *endpoint, const struct client_info *peer)
{
    return peer != NULL && find_available_for(endpoint, peer, true) != NULL;
}

struct upstream_h2_stream *upstream_h2_open_stream(struct upstream_h2 *h2)
{
    struct endpoint *endpoint = h2->upstream_conn->upstream.endpoint;
    struct upstream_h2_stream *stream = upstream_h2_stream_new(h2);
    bool is_for_one = upstream_conn_is_single_use(h2->upstream_conn);
    if (stream != NULL && (++h2->begun >= endpoint->request_limit || is_for_one) &&
        (endpoint->request_limit > 0 || is_for_one)) {
        h2->is_leaving = true; /* this is its last */
        list_remove(&h2->in_endpoint);
    }
    return stream;
}

struct upstream *upstream_h2_take(struct endpoint *endpoint, const struct client_info *peer)
{
    struct upstream_h2 *h2 = find_available(endpoint, peer);
    struct upstream_h2_stream *stream = h2 == NULL ? NULL : upstream_h2_open_stream(h2);
    return stream == NULL ? NULL : &stream->upstream;
}

/* ---- the connection ---- */

void upstream_h2_connected(struct upstream_h2 *h2, bool is_connected)
{
    struct list_link *link, *next;
    if (!is_connected) {
        upstream_h2_unlink(h2);
        h2->is_leaving = true;
        while (!list_is_empty(&h2->streams)) {
            struct upstream_h2_stream *stream =
                container_of(h2->streams.next, struct upstream_h2_stream, link);
            stream->upstream.tls_failed = h2->upstream_conn->upstream.tls_failed;
            stream->upstream.tls_failure = h2->upstream_conn->upstream.tls_failure;
            stream->upstream.has_local_error = h2->upstream_conn->upstream.has_local_error;
            upstream_h2_stream_connected(stream, false);
        }
        upstream_conn_close(h2->upstream_conn);
        return;
    }
    h2->heard_ms = worker_now_ms(worker_of(h2));
    upstream_h2_wants_flush(h2);
    for (link = h2->streams.next; link != &h2->streams; link = next) {
        next = link->next;
        struct upstream_h2_stream *stream =
            container_of(link, struct upstream_h2_stream, link);
        if (!stream->upstream.is_connected)
            upstream_h2_stream_connected(stream, true);
    }
}

void upstream_h2_received(struct upstream_h2 *h2, struct slice data, int error)
{
    struct worker *worker = worker_of(h2);
    if (error == 0) {
        h2->heard_ms = worker_now_ms(worker);
        ssize_t took =
            nghttp2_session_mem_recv(h2->session, (const uint8_t *)data.data, data.size);
        error = took < 0 ? UV_EPROTO : 0;
        upstream_h2_wants_flush(h2);
    }
    upstream_h2_stream_deliver_all(worker);
    if (error != 0 || is_over(h2))
        fail_connection(h2);
    upstream_h2_stream_deliver_all(worker);
}

void upstream_h2_drained(struct upstream_h2 *h2, int error)
{
    if (error == 0)
        upstream_h2_wants_flush(h2);
    /* the next read reports an error */
}

void upstream_h2_wants_flush(struct upstream_h2 *h2)
{
    if (list_is_linked(&h2->in_worker) && !list_is_linked(&h2->in_flush))
        list_append(&worker_of(h2)->h2_client.flushes, &h2->in_flush);
}

/* Writes as many frames as the kernel accepts. */
static void write_out(struct upstream_h2 *h2)
{
    struct worker *worker = worker_of(h2);
    ssize_t more = 1;

    while (more > 0 && !conn_is_writing(&h2->upstream_conn->conn)) {
        const uint8_t *frames;
        size_t size = 0;
        while (size + FRAME_MAX <= OUT_BYTES) {
            more = nghttp2_session_mem_send(h2->session, &frames);
            if (more <= 0 || (size_t)more > FRAME_MAX)
                break;
            memcpy(worker->h2_client.out + size, frames, (size_t)more);
            size += (size_t)more;
        }
        uv_buf_t buf = uv_buf_init(worker->h2_client.out, (unsigned)size);
        if (size > 0 && conn_send(&h2->upstream_conn->conn, &buf, 1, NULL) == CONN_FAILED)
            return; /* the next read reports it */
        if (more > (ssize_t)FRAME_MAX)
            return;
    }
}

bool upstream_h2_flush_all(struct worker *worker)
{
    bool has_done = false;
    while (!list_is_empty(&worker->h2_client.pending) ||
           !list_is_empty(&worker->h2_client.flushes)) {
        has_done = true;
        upstream_h2_stream_deliver_all(worker);
        while (!list_is_empty(&worker->h2_client.flushes)) {
            struct upstream_h2 *h2 =
                container_of(worker->h2_client.flushes.next, struct upstream_h2, in_flush);
            list_remove(&h2->in_flush);
            if (h2->stream_count == 0 &&
                (h2->is_leaving || !h2->upstream_conn->upstream.is_connected))
                close_gracefully(h2);
            else if (h2->upstream_conn->upstream.is_connected)
                write_out(h2);
            if (list_is_linked(&h2->in_worker) && is_over(h2)) {
                upstream_h2_stream_deliver_all(worker);
                fail_connection(h2);
            }
        }
    }
    upstream_h2_stream_recycle(worker);
    return has_done;
}

/* ---- all connections ---- */

void upstream_h2_leave_all(struct endpoint *endpoint)
{
    while (!list_is_empty(&endpoint->h2))
        upstream_h2_leave(container_of(endpoint->h2.next, struct upstream_h2, in_endpoint));
}

void upstream_h2_sweep(struct worker *worker, uint32_t most_ms)
{
    uint64_t now_ms = worker_now_ms(worker);
    list_each (&worker->h2_client.conns, link) {
        struct upstream_h2 *h2 = container_of(link, struct upstream_h2, in_worker);
        uint32_t idle_ms =
            connection_pool_idle_ms(h2->upstream_conn->upstream.endpoint, most_ms);
        if (h2->stream_count == 0 && idle_ms > 0 && now_ms - h2->idle_since_ms >= idle_ms)
            upstream_h2_leave(h2);
    }
}

void upstream_h2_stop(struct worker *worker)
{
    while (!list_is_empty(&worker->h2_client.conns))
        fail_connection(
            container_of(worker->h2_client.conns.next, struct upstream_h2, in_worker));
}

void upstream_h2_free_all(struct worker *worker)
{
    struct upstream_h2 *h2;
    while ((h2 = worker->h2_client.free_conns) != NULL) {
        worker->h2_client.free_conns = h2->next_free;
        free(h2);
    }
    upstream_h2_stream_free_all(worker);
    nghttp2_session_callbacks_del(worker->h2_client.callbacks);
    nghttp2_option_del(worker->h2_client.option);
    free(worker->h2_client.out);
}
