/* HTTP/1.1 is http_request and http_response as they are. HTTP/2 is an nghttp2 client
 * session with a single stream, which fills in the same struct http_response. */
#include "net/http/http_exchange.h"

#include "base/arena.h"
#include "net/stream/stream.h"
#include "pki/key.h"

#include <nghttp2/nghttp2.h>
#include <stdlib.h>

struct http_exchange_h2 {
    nghttp2_session *session;
    int32_t stream_id;
    struct arena arena;  /* the request's path and body, and the response's fields */
    struct slice unsent; /* of the request body */
    size_t field_bytes;
    enum result result; /* GW_AGAIN until the outcome is known */
    struct error failure;
};

/* ---- HTTP/2: response ---- */

/* The first outcome counts: a reset after a complete response changes nothing. */
static void h2_finish(struct http_exchange_h2 *h2, enum result result, const char *what,
                      const char *detail)
{
    if (h2->result == GW_AGAIN)
        h2->result = error_set(&h2->failure, result, "%s%s", what, detail);
}

static int on_header(nghttp2_session *session, const nghttp2_frame *frame,
                     const uint8_t *name_data, size_t name_size, const uint8_t *value_data,
                     size_t value_size, uint8_t flags, void *owner)
{
    struct http_exchange *exchange = owner;
    struct http_exchange_h2 *h2 = exchange->h2;
    struct http_response *response = &exchange->response;
    struct slice name = slice_of(name_data, name_size),
                 value = slice_of(value_data, value_size);
    uint64_t status;

    (void)session, (void)flags;
    if (frame->hd.stream_id != h2->stream_id || h2->result != GW_AGAIN)
        return 0;
    h2->field_bytes += name.size + value.size;
    if (h2->field_bytes > HTTP_RESPONSE_HEAD_MAX ||
        response->head.header_count == response->head.header_capacity) {
        h2_finish(h2, GW_TOO_LARGE, "the response headers are too large", "");
    } else if (slice_equal(name, SLICE(":status"))) {
        if (slice_parse_u64(value, &status) && status >= 200)
            response->status = response->head.status = (unsigned)status;
    } else if (response->status != 0) {
        name = arena_copy(&h2->arena, name);
        value = arena_copy(&h2->arena, value);
        if (name.size != name_size || value.size != value_size)
            h2_finish(h2, GW_NO_MEMORY, "out of memory", "");
        else
            message_add(&response->head, name, value);
    }
    return 0;
}

static int on_data(nghttp2_session *session, uint8_t flags, int32_t stream_id,
                   const uint8_t *data, size_t size, void *owner)
{
    struct http_exchange *exchange = owner;

    (void)session, (void)flags, (void)stream_id;
    if (exchange->h2->result == GW_AGAIN &&
        !buffer_append(&exchange->response.body, data, size))
        h2_finish(exchange->h2, GW_TOO_LARGE, "the response body is too large", "");
    return 0;
}

static int on_frame(nghttp2_session *session, const nghttp2_frame *frame, void *owner)
{
    struct http_exchange *exchange = owner;
    struct http_response *response = &exchange->response;

    (void)session;
    /* A GOAWAY that covers the stream is a graceful shutdown: the response still comes. */
    if (frame->hd.type == NGHTTP2_GOAWAY &&
        frame->goaway.last_stream_id < exchange->h2->stream_id)
        h2_finish(exchange->h2, GW_FAILED, "the server refused the request with GOAWAY: ",
                  nghttp2_http2_strerror(frame->goaway.error_code));
    if (response->status == 0 ||
        (frame->hd.type != NGHTTP2_HEADERS && frame->hd.type != NGHTTP2_DATA))
        return 0;
    response->has_head = true;
    if (!http_response_wants_body(response) || (frame->hd.flags & NGHTTP2_FLAG_END_STREAM))
        h2_finish(exchange->h2, GW_OK, "", "");
    return 0;
}

static int on_stream_close(nghttp2_session *session, int32_t stream_id, uint32_t code,
                           void *owner)
{
    struct http_exchange *exchange = owner;

    (void)session, (void)stream_id;
    h2_finish(exchange->h2, GW_FAILED,
              "the HTTP/2 stream was reset: ", nghttp2_http2_strerror(code));
    return 0;
}

/* ---- HTTP/2: request ---- */

static ssize_t read_request_body(nghttp2_session *session, int32_t stream_id, uint8_t *out,
                                 size_t out_size, uint32_t *flags,
                                 nghttp2_data_source *source, void *owner)
{
    struct http_exchange_h2 *h2 = source->ptr;
    const struct slice piece = slice_sub(h2->unsent, 0, out_size);

    (void)session, (void)stream_id, (void)owner;
    memcpy(out, piece.data, piece.size);
    h2->unsent = slice_from(h2->unsent, piece.size);
    if (h2->unsent.size == 0)
        *flags |= NGHTTP2_DATA_FLAG_EOF;
    return (ssize_t)piece.size;
}

/* nghttp2 copies both parts. */
static nghttp2_nv field_of(struct slice name, struct slice value)
{
    return (nghttp2_nv){(uint8_t *)(uintptr_t)name.data, (uint8_t *)(uintptr_t)value.data,
                        name.size, value.size, NGHTTP2_NV_FLAG_NONE};
}

static bool h2_submit(struct http_exchange_h2 *h2, const struct http_request *request)
{
    const nghttp2_settings_entry no_push = {NGHTTP2_SETTINGS_ENABLE_PUSH, 0};
    const nghttp2_data_provider body = {.source.ptr = h2,
                                        .read_callback = read_request_body};
    const struct slice target =
        request->query.data == NULL
            ? request->path
            : arena_printf(&h2->arena, "%.*s?%.*s", SLICE_ARG(request->path),
                           SLICE_ARG(request->query));
    struct slice lines[] = {request->headers, request->secret_headers}, name, value;
    size_t count = 0, capacity = 4; /* the pseudo-headers */

    for (size_t i = 0; i < 2; i++)
        for (struct slice rest = lines[i]; http_request_next_header(&rest, &name, &value);)
            capacity++;
    nghttp2_nv *fields = arena_alloc(&h2->arena, capacity * sizeof *fields);
    if (fields == NULL)
        return false;
    fields[count++] = field_of(SLICE(":method"), request->method);
    fields[count++] =
        field_of(SLICE(":scheme"), request->is_https ? SLICE("https") : SLICE("http"));
    fields[count++] = field_of(SLICE(":authority"), request->host);
    fields[count++] = field_of(SLICE(":path"), target);
    for (size_t i = 0; i < 2; i++)
        while (http_request_next_header(&lines[i], &name, &value))
            fields[count++] = field_of(name, value);
    h2->unsent = arena_copy(&h2->arena, request->body);
    if (target.size == 0 || h2->unsent.size != request->body.size ||
        nghttp2_submit_settings(h2->session, NGHTTP2_FLAG_NONE, &no_push, 1) != 0)
        return false;
    h2->stream_id = nghttp2_submit_request(h2->session, NULL, fields, count,
                                           h2->unsent.size > 0 ? &body : NULL, NULL);
    return h2->stream_id > 0;
}

static bool h2_collect_output(struct http_exchange *exchange)
{
    const uint8_t *data;
    ssize_t size;

    while ((size = nghttp2_session_mem_send(exchange->h2->session, &data)) > 0)
        buffer_append(&exchange->output, data, (size_t)size);
    return size == 0 && !exchange->output.failed;
}

static bool h2_begin(struct http_exchange *exchange, const struct http_request *request)
{
    struct http_exchange_h2 *h2 = calloc(1, sizeof *h2);
    nghttp2_session_callbacks *callbacks;

    if (h2 == NULL)
        return false;
    exchange->h2 = h2;
    h2->result = GW_AGAIN;
    arena_init(&h2->arena, 0, 0);
    if (nghttp2_session_callbacks_new(&callbacks) != 0)
        return false;
    nghttp2_session_callbacks_set_on_header_callback(callbacks, on_header);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, on_data);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, on_frame);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, on_stream_close);
    const int rc = nghttp2_session_client_new(&h2->session, callbacks, exchange);
    nghttp2_session_callbacks_del(callbacks);
    return rc == 0 && h2_submit(h2, request) && h2_collect_output(exchange);
}

static enum result h2_feed(struct http_exchange *exchange, struct slice data,
                           struct error *err)
{
    struct http_exchange_h2 *h2 = exchange->h2;

    /* After a protocol error nghttp2 sends GOAWAY and stops reading. */
    if (nghttp2_session_mem_recv(h2->session, (const uint8_t *)data.data, data.size) < 0 ||
        !h2_collect_output(exchange) || !nghttp2_session_want_read(h2->session))
        h2_finish(h2, GW_FAILED, "invalid HTTP/2 response", "");
    if (h2->result == GW_OK) {
        nghttp2_session_terminate_session(h2->session, NGHTTP2_NO_ERROR);
        h2_collect_output(exchange);
    } else if (h2->result != GW_AGAIN) {
        *err = h2->failure;
    }
    return h2->result;
}

/* ---- both protocols ---- */

enum result http_exchange_init(struct http_exchange *exchange,
                               const struct http_request *request, bool is_h2,
                               struct error *err)
{
    exchange->has_input = false;
    exchange->h2 = NULL;
    http_response_init(&exchange->response, request);
    buffer_init(&exchange->output, 0);
    if (is_h2)
        return h2_begin(exchange, request)
                   ? GW_OK
                   : error_set(err, GW_FAILED, "cannot build the HTTP/2 request");
    http_request_write_head(request, &exchange->output);
    buffer_append_slice(&exchange->output, request->body);
    return exchange->output.failed ? error_set(err, GW_NO_MEMORY, "out of memory") : GW_OK;
}

void http_exchange_deinit(struct http_exchange *exchange)
{
    if (exchange->h2 != NULL) {
        nghttp2_session_del(exchange->h2->session);
        arena_deinit(&exchange->h2->arena);
        free(exchange->h2);
    }
    http_response_deinit(&exchange->response);
    buffer_wipe(&exchange->output);
    memset(exchange, 0, sizeof *exchange);
}

enum result http_exchange_feed(struct http_exchange *exchange, struct slice data,
                               struct error *err)
{
    exchange->has_input = true;
    return exchange->h2 != NULL ? h2_feed(exchange, data, err)
                                : http_response_feed(&exchange->response, data, err);
}

void http_exchange_flush(struct http_exchange *exchange, struct stream *stream)
{
    if (exchange->output.size > 0)
        stream_write(stream, buffer_slice(&exchange->output));
    buffer_wipe(&exchange->output);
}
