/* nghttp2 is not reentrant, and must not be freed while it is on the stack. Exchanges may
 * run inside its callbacks, so they only submit frames. The flush follows at the end of the
 * turn (worker.c), which also sends the responses of simultaneous requests together. */
#include "node/proxy/downstream/h2_session.h"

#include "node/proxy/downstream/h2_flood.h"
#include "node/proxy/downstream/h2_stream.h"
#include "node/proxy/io/h2_options.h"

#include <arpa/inet.h>
#include <stdlib.h>

/* A head may be decoded to this many times its limit before the connection ends. */
#define HEAD_EXCESS 8u
/* Refused streams whose RST_STREAM is not sent yet. Above this, nghttp2's limit applies. */
#define REFUSALS_QUEUED_MAX 4096u

#define FRAME_HEADER 9u

/* ---- incoming frames ---- */

static int on_begin_headers(nghttp2_session *nghttp2, const nghttp2_frame *frame,
                            void *user_data)
{
    struct h2_session *session = user_data;
    struct h2_stream *stream = h2_session_stream(nghttp2, frame->hd.stream_id);
    if (session->going == H2_ENDING)
        return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    if (stream == NULL && session->stream_count >= session->max_streams) {
        nghttp2_submit_rst_stream(nghttp2, NGHTTP2_FLAG_NONE, frame->hd.stream_id,
                                  NGHTTP2_REFUSED_STREAM);
        h2_flood_count_refusal(session, frame->hd.stream_id);
        return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
    }
    if (stream == NULL) {
        stream = h2_stream_open(session, frame->hd.stream_id);
        if (stream == NULL)
            return NGHTTP2_ERR_TEMPORAL_CALLBACK_FAILURE;
        nghttp2_session_set_stream_user_data(nghttp2, frame->hd.stream_id, stream);
        session->highest_id = frame->hd.stream_id;
    }
    session->in_head = stream;
    session->head_due_ms = worker_deadline_after(
        h2_session_worker(session), h2_session_config(session)->header_timeout_ms);
    return 0;
}

static int on_header(nghttp2_session *nghttp2, const nghttp2_frame *frame,
                     const uint8_t *name, size_t name_size, const uint8_t *value,
                     size_t value_size, uint8_t flags, void *user_data)
{
    struct h2_session *session = user_data;
    struct h2_stream *stream = h2_session_stream(nghttp2, frame->hd.stream_id);
    (void)flags;
    if (stream == NULL || session->going == H2_ENDING)
        return 0;
    h2_stream_field(stream, slice_of(name, name_size), slice_of(value, value_size));
    if (stream->decoded_bytes > HEAD_EXCESS * h2_session_config(session)->header_bytes)
        h2_flood_end_session(session, H2_EXCESS_HEAD);
    return 0;
}

static int on_frame(nghttp2_session *nghttp2, const nghttp2_frame *frame, void *user_data)
{
    struct h2_session *session = user_data;
    if (session->going == H2_ENDING)
        return 0;
    if (frame->hd.type == NGHTTP2_PING && (frame->hd.flags & NGHTTP2_FLAG_ACK) != 0 &&
        session->going == H2_NOTICE_SENT) {
        /* The client has read the GOAWAY notice, so all its earlier frames have arrived. */
        session->going = H2_GOAWAY_SENT;
        nghttp2_submit_goaway(nghttp2, NGHTTP2_FLAG_NONE,
                              nghttp2_session_get_last_proc_stream_id(nghttp2),
                              NGHTTP2_NO_ERROR, NULL, 0);
        return 0;
    }
    if (frame->hd.type != NGHTTP2_DATA && frame->hd.type != NGHTTP2_HEADERS)
        return 0;
    bool is_padding = frame->hd.type == NGHTTP2_DATA && frame->hd.length > 0 &&
                      frame->hd.length <= frame->data.padlen;
    if (is_padding && (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) == 0)
        h2_flood_count_control(session);
    struct h2_stream *stream = h2_session_stream(nghttp2, frame->hd.stream_id);
    if (stream == NULL || stream->is_reset || session->going == H2_ENDING)
        return 0;
    if (frame->hd.type == NGHTTP2_DATA && frame->hd.length > frame->data.padlen)
        h2_flood_note_data(session);
    bool is_end = (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
    if (frame->hd.type == NGHTTP2_HEADERS) {
        bool is_first = !stream->has_head;
        session->in_head = NULL;
        h2_stream_head(stream, is_end);
        if (is_first)
            return 0;
    }
    if (is_end)
        h2_stream_end(stream);
    return 0;
}

static int on_data(nghttp2_session *nghttp2, uint8_t flags, int32_t id, const uint8_t *data,
                   size_t size, void *user_data)
{
    struct h2_session *session = user_data;
    struct h2_stream *stream = h2_session_stream(nghttp2, id);
    (void)flags;
    if (stream != NULL && !stream->is_reset && session->going != H2_ENDING)
        h2_stream_data(stream, slice_of(data, size));
    else
        nghttp2_session_consume_connection(nghttp2, size);
    return 0;
}

/* Whether the gateway may have reset the stream, so that frames of it may be in flight. */
static bool was_reset(const struct h2_session *session, int32_t id)
{
    if (id <= session->tolerated_id)
        return true;
    for (unsigned i = 0; i < H2_RESETS_KEPT; i++)
        if (session->reset_ids[i] == id)
            return true;
    return false;
}

/* RFC 9113 §5.1 forbids frames on a stream that the client has ended. nghttp2 would ignore
 * them. */
static void check_frame(struct h2_session *session, int32_t id)
{
    if (id > session->highest_id || id == 0)
        return;
    const struct h2_stream *stream = h2_session_stream(session->nghttp2, id);
    bool may_come = stream == NULL ? was_reset(session, id)
                                   : stream->is_reset || !stream->request_ended;
    if (may_come)
        return;
    worker_metrics_reason(&h2_session_worker(session)->counts,
                          h2_session_worker(session)->counts.unmatched, REASON_BAD_REQUEST);
    nghttp2_session_terminate_session(session->nghttp2, NGHTTP2_STREAM_CLOSED);
    session->going = H2_ENDING;
}

/* nghttp2 resets the stream, or ends the connection, by itself. */
static int on_invalid_frame(nghttp2_session *nghttp2, const nghttp2_frame *frame,
                            int error_code, void *user_data)
{
    struct h2_session *session = user_data;
    struct h2_stream *stream = h2_session_stream(nghttp2, frame->hd.stream_id);
    struct worker_metrics *counts = &h2_session_worker(session)->counts;
    if (frame->hd.type == NGHTTP2_HEADERS && frame->hd.stream_id > session->highest_id &&
        session->stream_count >= session->max_streams) {
        if (error_code != NGHTTP2_ERR_REFUSED_STREAM) /* that ends only the stream */
            session->client->peer.end_reason = REASON_HTTP2_STREAMS;
        h2_flood_count_refusal(session, frame->hd.stream_id);
    } else {
        worker_metrics_reason(counts, counts->unmatched, REASON_BAD_REQUEST);
    }
    if (stream != NULL)
        session->in_head = session->in_head == stream ? NULL : session->in_head;
    return 0;
}

static int on_stream_close(nghttp2_session *nghttp2, int32_t id, uint32_t error_code,
                           void *user_data)
{
    struct h2_stream *stream = h2_session_stream(nghttp2, id);
    (void)error_code, (void)user_data;
    if (stream == NULL)
        return 0;
    nghttp2_session_set_stream_user_data(nghttp2, id, NULL);
    h2_stream_close(stream);
    return 0;
}

/* ---- outgoing frames ---- */

/* Whether the client caused a reset with this code. Refusals are already counted. */
static bool is_provoked(uint32_t error_code)
{
    switch (error_code) {
    case NGHTTP2_PROTOCOL_ERROR:
    case NGHTTP2_FLOW_CONTROL_ERROR:
    case NGHTTP2_STREAM_CLOSED:
    case NGHTTP2_FRAME_SIZE_ERROR:
        return true;
    default:
        return false;
    }
}

static int on_sent(nghttp2_session *nghttp2, const nghttp2_frame *frame, void *user_data)
{
    struct h2_session *session = user_data;
    if (frame->hd.type == NGHTTP2_RST_STREAM) {
        int32_t *oldest = &session->reset_ids[session->reset_count++ % H2_RESETS_KEPT];
        h2_flood_tolerate_up_to(session, *oldest);
        *oldest = frame->hd.stream_id;
        if (is_provoked(frame->rst_stream.error_code))
            h2_flood_count_reset(session);
    }
    if (frame->hd.type != NGHTTP2_DATA && frame->hd.type != NGHTTP2_HEADERS)
        return 0;
    struct h2_stream *stream = h2_session_stream(nghttp2, frame->hd.stream_id);
    h2_flood_note_sent(session, frame, stream);
    if ((frame->hd.flags & NGHTTP2_FLAG_END_STREAM) == 0)
        return 0;
    if (stream != NULL)
        h2_stream_response_sent(stream);
    return 0;
}

static int on_send_data(nghttp2_session *nghttp2, nghttp2_frame *frame,
                        const uint8_t *header, size_t size, nghttp2_data_source *source,
                        void *user_data)
{
    struct h2_session *session = user_data;
    struct worker *worker = h2_session_worker(session);
    struct h2_stream *stream = source->ptr;
    (void)nghttp2, (void)frame;
    if (H2_OUT_BYTES - worker->h2_server.out_size < 9 + size)
        return NGHTTP2_ERR_WOULDBLOCK; /* retried after the buffer is written */
    char *to = worker->h2_server.out + worker->h2_server.out_size;
    memcpy(to, header, 9);
    worker->h2_server.out_size += 9 + h2_stream_take(stream, to + 9, size);
    return 0;
}

/* Writes the collected frames to the connection. */
static bool write_out(struct h2_session *session)
{
    struct worker *worker = h2_session_worker(session);
    uv_buf_t buf = uv_buf_init(worker->h2_server.out, (unsigned)worker->h2_server.out_size);
    worker->h2_server.out_size = 0;
    return conn_send(&session->client->conn, &buf, 1, NULL) != CONN_FAILED;
}

/* Writes `http2.streams` into the first entry of the first frame, which is SETTINGS (RFC
 * 9113 §3.4). nghttp2 is given a higher limit, because it ends the whole connection when an
 * acknowledged limit is exceeded. RFC 9113 §5.1.2 asks for a stream error. */
static void announce_max_streams(struct h2_session *session, char *settings_frame)
{
    const uint32_t value = htonl(session->max_streams);

    memcpy(settings_frame + FRAME_HEADER + sizeof(uint16_t), &value, sizeof value);
    session->has_sent_settings = true;
}

/* False: the connection is broken. */
static bool gather_frames(struct h2_session *session)
{
    struct worker *worker = h2_session_worker(session);
    for (;;) {
        const uint8_t *data;
        ssize_t size = nghttp2_session_mem_send(session->nghttp2, &data);
        if (size < 0)
            return false;
        if (size > 0) {
            if ((size_t)size > H2_OUT_BYTES - worker->h2_server.out_size &&
                !write_out(session))
                return false;
            memcpy(worker->h2_server.out + worker->h2_server.out_size, data, (size_t)size);
            if (!session->has_sent_settings)
                announce_max_streams(session,
                                     worker->h2_server.out + worker->h2_server.out_size);
            worker->h2_server.out_size += (size_t)size;
            continue;
        }
        /* No more frames, or the next DATA frame does not fit. */
        if (worker->h2_server.out_size == 0)
            return true;
        if (!write_out(session))
            return false;
        if (conn_is_writing(&session->client->conn))
            return true; /* the rest follows when it drains */
    }
}

/* Resumes exchanges whose stream buffers have drained. */
static void wake(struct h2_session *session)
{
    list_each (&session->waiting, link) {
        h2_stream_drained(container_of(link, struct h2_stream, in_waiting));
    }
}

static void flush(struct h2_session *session)
{
    struct client *client = session->client;

    list_remove(&session->in_flush);
    if (!conn_is_writing(&client->conn)) {
        bool is_fine = gather_frames(session);
        if (!is_fine) {
            h2_session_worker(session)->h2_server.out_size = 0;
            client_close(client);
            return;
        }
        if (!list_is_empty(&session->waiting))
            wake(session);
    }
    /* After the GOAWAY notice nghttp2 looks finished, but the client may not have seen
     * it. */
    if (session->going != H2_NOTICE_SENT && !nghttp2_session_want_read(session->nghttp2) &&
        !nghttp2_session_want_write(session->nghttp2)) {
        session->going = H2_ENDING;
        client_end(client);
        return;
    }
    h2_session_rearm(session);
}

void h2_session_wants_flush(struct h2_session *session)
{
    if (!list_is_linked(&session->in_flush))
        list_append(&h2_session_worker(session)->h2_server.flushes, &session->in_flush);
}

void h2_session_flush_all(struct worker *worker)
{
    struct list_link *link;
    while ((link = list_take_first(&worker->h2_server.flushes)) != NULL)
        flush(container_of(link, struct h2_session, in_flush));
}

void h2_session_drained(struct h2_session *session)
{
    session->stall_due_ms = 0;
    flush(session);
}

/* Returns false if the session is closed or ending. */
static bool feed(struct h2_session *session, struct slice data)
{
    if (data.size == 0)
        return true;
    ssize_t used =
        nghttp2_session_mem_recv(session->nghttp2, (const uint8_t *)data.data, data.size);
    if (used == NGHTTP2_ERR_FLOODED) {
        h2_flood_end_session(session, H2_EXCESS_CONTROL);
    } else if (used < 0) {
        struct worker_metrics *counts = &h2_session_worker(session)->counts;
        worker_metrics_reason(counts, counts->unmatched, REASON_BAD_REQUEST);
        client_close(session->client);
        return false;
    }
    return session->going != H2_ENDING;
}

/* Tracks frame boundaries, to count each frame. DATA and HEADERS frames are checked once
 * nghttp2 has processed everything before them. */
void h2_session_receive(struct h2_session *session, struct slice data)
{
    size_t at = 0, fed = 0;
    struct client *client = session->client;

    while (at < data.size && session->going != H2_ENDING) {
        if (session->frame_left > 0) {
            size_t left = data.size - at;
            if (left > session->frame_left)
                left = session->frame_left;
            session->frame_left -= (uint32_t)left;
            at += left;
            continue;
        }
        uint8_t *header = session->frame_header;
        header[session->frame_header_size++] = (uint8_t)data.data[at++];
        if (session->frame_header_size < FRAME_HEADER)
            continue;
        session->frame_header_size = 0;
        session->frame_left =
            (uint32_t)header[0] << 16 | (uint32_t)header[1] << 8 | header[2];
        const int32_t id = (int32_t)(((uint32_t)header[5] << 24 | header[6] << 16 |
                                      header[7] << 8 | header[8]) &
                                     0x7fffffff);
        h2_flood_count_frame(session, session->frame_left, header[3], header[4], id);
        if (header[3] != NGHTTP2_DATA && header[3] != NGHTTP2_HEADERS)
            continue;
        size_t before = at < fed + FRAME_HEADER ? fed : at - FRAME_HEADER;
        if (!feed(session, slice_sub(data, fed, before - fed)))
            break;
        fed = before;
        check_frame(session, id);
    }
    if (client->session != session)
        return;
    if (session->going != H2_ENDING && !feed(session, slice_from(data, fed)) &&
        client->session != session)
        return;
    h2_session_wants_flush(session);
}

/* ---- time ---- */

/* Whether the header timeout applies: to the first header block, or to an incomplete one.
 * Further bytes do not extend it. */
static bool awaits_head(const struct h2_session *session)
{
    return session->in_head != NULL || session->highest_id == 0;
}

void h2_session_rearm(struct h2_session *session)
{
    struct client *client = session->client;
    const struct runtime_config_listener *config = h2_session_config(session);
    struct worker *worker = h2_session_worker(session);
    uint64_t due_ms = UINT64_MAX;

    client->state = session->stream_count == 0 ? CLIENT_IDLE : CLIENT_EXCHANGE;
    if (conn_is_writing(&client->conn) || session->pending_count > 0) {
        if (session->stall_due_ms == 0)
            session->stall_due_ms = worker_deadline_after(worker, config->write_stall_ms);
        due_ms = session->stall_due_ms;
    } else {
        session->stall_due_ms = 0;
        if (session->stream_count == 0)
            due_ms = worker_deadline_after(worker, config->idle_ms);
    }
    if (awaits_head(session) && session->head_due_ms < due_ms)
        due_ms = session->head_due_ms;
    deadline_set(&client->deadline, due_ms);
}

/* A client cannot open a stream's window before it has received the frames that used it up,
 * so the connection's progress counts until the socket is empty. A stream whose window is
 * open only waits for its turn among the others. */
static uint64_t stream_progress_ms(struct h2_stream *stream, uint64_t delivered_ms,
                                   bool is_socket_empty)
{
    const struct h2_session *session = stream->session;

    if ((!stream->is_delivered || !is_socket_empty) && delivered_ms > stream->moved_ms)
        stream->moved_ms = delivered_ms;
    stream->is_delivered = is_socket_empty;
    if (session->data_ms > stream->moved_ms &&
        nghttp2_session_get_stream_remote_window_size(session->nghttp2, stream->id) > 0)
        stream->moved_ms = session->data_ms;
    return stream->moved_ms;
}

/* Resets the connection, or single streams, if the client accepted nothing for
 * `writeStall`. */
static void check_write_stalls(struct h2_session *session, uint64_t now_ms)
{
    struct client *client = session->client;
    const uint32_t stall_ms = h2_session_config(session)->write_stall_ms;
    const uint64_t delivered_ms = conn_delivered_ms(&client->conn, now_ms);
    const bool is_socket_empty = conn_unsent_bytes(&client->conn) == 0;
    uint64_t oldest_ms = now_ms;

    if (conn_is_writing(&client->conn))
        oldest_ms = delivered_ms > session->data_ms ? delivered_ms : session->data_ms;
    if (oldest_ms + stall_ms <= now_ms) {
        conn_limit_count(acceptor_of(&client->peer), CONN_LIMIT_WRITE_STALL);
        client->peer.end_reason = REASON_WRITE_STALL;
        client_abort(client);
        return;
    }
    list_each (&session->streams, link) {
        struct h2_stream *stream = container_of(link, struct h2_stream, link);
        if (stream->out_bytes == 0 || stream->is_reset)
            continue;
        const uint64_t moved_ms = stream_progress_ms(stream, delivered_ms, is_socket_empty);
        if (moved_ms + stall_ms <= now_ms) {
            conn_limit_count(acceptor_of(&client->peer), CONN_LIMIT_WRITE_STALL);
            stream->downstream.end_reason = REASON_WRITE_STALL;
            h2_stream_reset(stream, NGHTTP2_CANCEL);
        } else if (moved_ms < oldest_ms) {
            oldest_ms = moved_ms;
        }
    }
    session->stall_due_ms = oldest_ms + stall_ms;
    h2_session_rearm(session);
}

void h2_session_due(struct h2_session *session, uint64_t now_ms)
{
    if (session->going == H2_ENDING) {
        client_close(session->client);
    } else if (session->stall_due_ms != 0 && session->stall_due_ms <= now_ms) {
        check_write_stalls(session, now_ms);
    } else if (session->stream_count > 0 &&
               !(awaits_head(session) && session->head_due_ms <= now_ms)) {
        h2_session_rearm(session); /* a stream began in this turn, before the flush */
    } else {
        /* The idle timeout or the header timeout has expired. */
        conn_limit_count(acceptor_of(&session->client->peer),
                         awaits_head(session) ? CONN_LIMIT_HEADER_TIMEOUT
                                              : CONN_LIMIT_IDLE);
        session->client->peer.end_reason = REASON_HEADER_TIMEOUT; /* idle: no requests */
        /* A slow reader may still be receiving its last response. */
        session->client->awaits_delivery |= !awaits_head(session);
        nghttp2_session_terminate_session(session->nghttp2, NGHTTP2_NO_ERROR);
        session->going = H2_ENDING;
        h2_session_wants_flush(session);
    }
}

void h2_session_drain(struct h2_session *session)
{
    static const uint8_t nothing[8] = {0};
    if (session->going != H2_OPEN)
        return;
    session->going = H2_NOTICE_SENT;
    session->client->awaits_delivery = true;
    nghttp2_submit_shutdown_notice(session->nghttp2);
    nghttp2_submit_ping(session->nghttp2, NGHTTP2_FLAG_NONE, nothing);
    h2_session_wants_flush(session);
}

/* ---- opening and closing ---- */

bool h2_session_open(struct client *client)
{
    struct worker *worker = client->downstream.worker;
    const struct runtime_config_listener *config = client->peer.listener->config;
    struct h2_session *session = worker->h2_server.free_sessions;
    uint32_t window = (uint32_t)config->h2_stream_window;
    int32_t connection_window = (int32_t)config->h2_connection_window;
    const nghttp2_settings_entry settings[] = {
        /* Must be first: see announce_max_streams(). */
        {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, config->h2_streams + REFUSALS_QUEUED_MAX},
        {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, window},
        {NGHTTP2_SETTINGS_MAX_HEADER_LIST_SIZE, (uint32_t)config->header_bytes},
    };

    if (worker->h2_server.out == NULL)
        worker->h2_server.out = malloc(H2_OUT_BYTES);
    if (worker->h2_server.out == NULL)
        return false;
    if (session != NULL) {
        worker->h2_server.free_sessions = session->next_free;
    } else {
        session = malloc(sizeof *session);
        if (session == NULL)
            return false;
        worker->allocated++;
    }
    *session = (struct h2_session){
        .client = client,
        .window_grants = H2_FLOOD_FIRST_GRANTS,
        .frame_left = (uint32_t)H2_PREFACE.size,
        .ended_ms = worker_now_ms(worker),
        .head_due_ms = worker_deadline_after(worker, config->header_timeout_ms)};
    session->max_streams = config->h2_streams;
    session->initial_window_bytes = window;
    /* nghttp2 reopens the connection's window only once half of it has been passed on, so
     * stalled streams must hold less than half. */
    if (config->h2_windows_grow)
        session->spare_window_bytes = (uint32_t)connection_window / 8 * 3;
    h2_options_set_limits(worker->h2_server.option, config->header_bytes,
                          config->h2_control_frames.count);
    list_init(&session->streams);
    list_init(&session->waiting);
    if (nghttp2_session_server_new3(&session->nghttp2, worker->h2_server.callbacks, session,
                                    worker->h2_server.option,
                                    &worker->h2_memory.calls) != 0 ||
        nghttp2_submit_settings(session->nghttp2, NGHTTP2_FLAG_NONE, settings,
                                sizeof settings / sizeof settings[0]) != 0) {
        nghttp2_session_del(session->nghttp2);
        session->next_free = worker->h2_server.free_sessions;
        worker->h2_server.free_sessions = session;
        return false;
    }
    nghttp2_session_set_local_window_size(session->nghttp2, NGHTTP2_FLAG_NONE, 0,
                                          connection_window);
    client->session = session;
    acceptor_of(&client->peer)->h2_count++;
    acceptor_count(acceptor_of(&client->peer));
    if (worker->drain.phase != DRAIN_NONE || client->peer.listener->is_closing)
        h2_session_drain(session);
    h2_session_wants_flush(session);
    return true;
}

void h2_session_close(struct h2_session *session)
{
    if (session == NULL)
        return;
    struct worker *worker = h2_session_worker(session);
    session->going = H2_ENDING;
    list_each (&session->streams, link) {
        h2_stream_close(container_of(link, struct h2_stream, link));
    }
    list_remove(&session->in_flush);
    nghttp2_session_del(session->nghttp2);
    session->nghttp2 = NULL;
    session->client->session = NULL;
    acceptor_of(&session->client->peer)->h2_count--;
    session->next_free = worker->h2_server.free_sessions;
    worker->h2_server.free_sessions = session;
}

bool h2_session_start_worker(struct worker *worker)
{
    nghttp2_session_callbacks *callbacks;
    list_init(&worker->h2_server.flushes);
    h2_memory_init(&worker->h2_memory);
    if (nghttp2_session_callbacks_new(&worker->h2_server.callbacks) != 0 ||
        nghttp2_option_new(&worker->h2_server.option) != 0)
        return false;
    callbacks = worker->h2_server.callbacks;
    nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, on_begin_headers);
    nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
    /* Otherwise nghttp2 would drop an invalid header and continue the request. */
    nghttp2_session_callbacks_set_on_invalid_header_callback(callbacks, on_header);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, on_frame);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
    nghttp2_session_callbacks_set_on_invalid_frame_recv_callback(callbacks,
                                                                 on_invalid_frame);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_stream_close);
    nghttp2_session_callbacks_set_on_frame_send_callback(callbacks, on_sent);
    nghttp2_session_callbacks_set_send_data_callback(callbacks, on_send_data);
    nghttp2_option_set_no_auto_window_update(worker->h2_server.option, 1);
    nghttp2_option_set_no_closed_streams(worker->h2_server.option, 1);
    nghttp2_option_set_max_send_header_block_length(worker->h2_server.option,
                                                    WORKER_HEAD_BYTES);
    return true;
}

void h2_session_stop_worker(struct worker *worker)
{
    struct h2_session *session;
    while ((session = worker->h2_server.free_sessions) != NULL) {
        worker->h2_server.free_sessions = session->next_free;
        free(session);
    }
    h2_stream_free_all(worker);
    nghttp2_session_callbacks_del(worker->h2_server.callbacks);
    nghttp2_option_del(worker->h2_server.option);
    h2_memory_deinit(&worker->h2_memory);
    free(worker->h2_server.out);
}
