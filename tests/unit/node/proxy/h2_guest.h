/* An HTTP/2 test client built on nghttp2. It stores the response of each stream. */
#ifndef GW_TESTS_UNIT_NODE_PROXY_H2_GUEST_H
#define GW_TESTS_UNIT_NODE_PROXY_H2_GUEST_H

#include "tests/unit/node/proxy/visitor.h"

#include <nghttp2/nghttp2.h>
#include <poll.h>

#define GUEST_CALLS 600

struct guest_call {
    int32_t id;
    unsigned status, interims;
    char head[2048], trailers[512]; /* lines */
    size_t size;
    char body[256]; /* its beginning */
    bool is_closed, has_trailers;
    uint32_t error_code;
    /* What is sent. */
    size_t body_left;
    const char *body_text; /* NULL: filler */
    const nghttp2_nv *late;
    size_t late_count;
};

struct guest {
    int fd;
    nghttp2_session *session;
    struct guest_call calls[GUEST_CALLS];
    unsigned count;
    unsigned goaways;
    int32_t goaway_id;
    uint32_t goaway_code;
    bool is_closed, takes_nothing;
    size_t sip, thirst; /* windows are opened again after so many bytes; 0: by nghttp2 */
    size_t sent;
};

static struct guest_call *guest_call_of(struct guest *guest, int32_t id)
{
    for (unsigned i = 0; i < guest->count; i++)
        if (guest->calls[i].id == id)
            return &guest->calls[i];
    return NULL;
}

static int guest_on_header(nghttp2_session *session, const nghttp2_frame *frame,
                           const uint8_t *name, size_t name_size, const uint8_t *value,
                           size_t value_size, uint8_t flags, void *user_data)
{
    struct guest_call *call = guest_call_of(user_data, frame->hd.stream_id);
    (void)session, (void)flags;
    if (call == NULL)
        return 0;
    if (name_size == 7 && memcmp(name, ":status", 7) == 0) {
        unsigned status = (unsigned)strtoul((const char *)value, NULL, 10);
        if (status < 200)
            call->interims++;
        else
            call->status = status;
        return 0;
    }
    bool is_late = frame->headers.cat == NGHTTP2_HCAT_HEADERS && call->status != 0 &&
                   call->has_trailers;
    char *lines = is_late ? call->trailers : call->head;
    size_t room = is_late ? sizeof call->trailers : sizeof call->head;
    size_t size = strlen(lines);
    snprintf(lines + size, room - size, "%.*s: %.*s\n", (int)name_size, (const char *)name,
             (int)value_size, (const char *)value);
    return 0;
}

static int guest_on_begin(nghttp2_session *session, const nghttp2_frame *frame,
                          void *user_data)
{
    struct guest_call *call = guest_call_of(user_data, frame->hd.stream_id);
    (void)session;
    if (call != NULL && call->status != 0)
        call->has_trailers = true;
    return 0;
}

static int guest_on_data(nghttp2_session *session, uint8_t flags, int32_t id,
                         const uint8_t *data, size_t size, void *user_data)
{
    struct guest *guest = user_data;
    struct guest_call *call = guest_call_of(guest, id);
    (void)flags;
    if (call == NULL)
        return 0;
    for (size_t i = 0; i < size && call->size + i < sizeof call->body - 1; i++)
        call->body[call->size + i] = (char)data[i];
    call->size += size;
    for (guest->thirst += size; guest->sip > 0 && guest->thirst >= guest->sip;
         guest->thirst -= guest->sip) {
        nghttp2_submit_window_update(session, 0, id, (int32_t)guest->sip);
        nghttp2_submit_window_update(session, 0, 0, (int32_t)guest->sip);
    }
    if (!guest->takes_nothing && guest->sip == 0)
        nghttp2_session_consume(session, id, size);
    return 0;
}

static int guest_on_frame(nghttp2_session *session, const nghttp2_frame *frame,
                          void *user_data)
{
    struct guest *guest = user_data;
    (void)session;
    if (frame->hd.type == NGHTTP2_GOAWAY) {
        guest->goaways++;
        guest->goaway_id = frame->goaway.last_stream_id;
        guest->goaway_code = frame->goaway.error_code;
    }
    return 0;
}

static int guest_on_close(nghttp2_session *session, int32_t id, uint32_t error_code,
                          void *user_data)
{
    struct guest_call *call = guest_call_of(user_data, id);
    (void)session;
    if (call != NULL) {
        call->is_closed = true;
        call->error_code = error_code;
    }
    return 0;
}

static void guest_open(struct guest *guest, uint16_t port)
{
    nghttp2_session_callbacks *calls;
    nghttp2_option *option;
    memset(guest, 0, sizeof *guest);
    guest->fd = dial(port);
    nghttp2_session_callbacks_new(&calls);
    nghttp2_session_callbacks_set_on_header_callback(calls, guest_on_header);
    nghttp2_session_callbacks_set_on_begin_headers_callback(calls, guest_on_begin);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(calls, guest_on_data);
    nghttp2_session_callbacks_set_on_frame_recv_callback(calls, guest_on_frame);
    nghttp2_session_callbacks_set_on_stream_close_callback(calls, guest_on_close);
    nghttp2_option_new(&option);
    nghttp2_option_set_no_auto_window_update(option, 1);
    nghttp2_option_set_no_http_messaging(option, 1);
    nghttp2_option_set_peer_max_concurrent_streams(option, GUEST_CALLS);
    nghttp2_option_set_max_send_header_block_length(option, 1 << 20);
    nghttp2_session_client_new2(&guest->session, calls, guest, option);
    nghttp2_option_del(option);
    nghttp2_session_callbacks_del(calls);
    nghttp2_submit_settings(guest->session, NGHTTP2_FLAG_NONE, NULL, 0);
}

static void guest_close(struct guest *guest)
{
    nghttp2_session_del(guest->session);
    close(guest->fd);
}

/* Sends as much as the socket accepts, and reads what arrives within `wait_ms`. */
static void guest_turn(struct guest *guest, int wait_ms)
{
    static __thread char buffer[65536];
    const uint8_t *data;
    ssize_t size;
    while ((size = nghttp2_session_mem_send(guest->session, &data)) > 0) {
        if (!guest->is_closed && send(guest->fd, data, (size_t)size, MSG_NOSIGNAL) != size)
            guest->is_closed = true;
        guest->sent += (size_t)size;
    }
    struct pollfd poll_fd = {.fd = guest->fd, .events = POLLIN};
    if (guest->is_closed || poll(&poll_fd, 1, wait_ms) <= 0)
        return;
    size = read(guest->fd, buffer, sizeof buffer);
    if (size <= 0)
        guest->is_closed = true;
    else if (nghttp2_session_mem_recv(guest->session, (const uint8_t *)buffer,
                                      (size_t)size) < 0)
        guest->is_closed = true;
}

#define GUEST_WAIT(guest, condition)                               \
    do {                                                           \
        uint64_t until_ms_ = time_monotonic_ms() + 1000u * WAIT_S; \
        while (!(condition) && time_monotonic_ms() < until_ms_)    \
            guest_turn(guest, 5);                                  \
        assert_true(condition);                                    \
    } while (0)

static ssize_t guest_read_body(nghttp2_session *session, int32_t id, uint8_t *buf,
                               size_t length, uint32_t *flags, nghttp2_data_source *source,
                               void *user_data)
{
    struct guest_call *call = source->ptr;
    (void)user_data;
    if (length > call->body_left)
        length = call->body_left;
    if (call->body_text != NULL) {
        memcpy(buf, call->body_text, length);
        call->body_text += length;
    } else {
        memset(buf, 'x', length);
    }
    call->body_left -= length;
    if (call->body_left == 0) {
        *flags |= NGHTTP2_DATA_FLAG_EOF;
        if (call->late_count > 0) {
            *flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
            nghttp2_submit_trailer(session, id, call->late, call->late_count);
        }
    }
    return (ssize_t)length;
}

#define GUEST_NV(name_, value_)                            \
    ((nghttp2_nv){.name = (uint8_t *)(uintptr_t)(name_),   \
                  .value = (uint8_t *)(uintptr_t)(value_), \
                  .namelen = strlen(name_),                \
                  .valuelen = strlen(value_)})

/* `body` NULL: `size` bytes of filler; SIZE_MAX: no body. `more`: further fields. */
static struct guest_call *guest_ask_with(struct guest *guest, const char *method,
                                         const char *path, const char *body, size_t size,
                                         const nghttp2_nv *more, size_t more_count)
{
    nghttp2_nv fields[140];
    size_t count = 0;
    struct guest_call *call = &guest->calls[guest->count++];
    assert_true(guest->count <= GUEST_CALLS);
    fields[count++] = GUEST_NV(":method", method);
    if (path != NULL) {
        fields[count++] = GUEST_NV(":scheme", "http");
        fields[count++] = GUEST_NV(":path", path);
    }
    fields[count++] = GUEST_NV(":authority", "example.org");
    for (size_t i = 0; i < more_count; i++)
        fields[count++] = more[i];
    call->body_text = body;
    call->body_left = body != NULL ? strlen(body) : size;
    nghttp2_data_provider provider = {.source = {.ptr = call},
                                      .read_callback = guest_read_body};
    bool has_body = body != NULL || size != SIZE_MAX;
    call->id = nghttp2_submit_request(guest->session, NULL, fields, count,
                                      has_body ? &provider : NULL, NULL);
    assert_true(call->id > 0);
    return call;
}

static struct guest_call *guest_ask(struct guest *guest, const char *method,
                                    const char *path)
{
    return guest_ask_with(guest, method, path, NULL, SIZE_MAX, NULL, 0);
}

static UNUSED struct guest_call *guest_get(struct guest *guest, const char *path)
{
    struct guest_call *call = guest_ask(guest, "GET", path);
    GUEST_WAIT(guest, call->is_closed);
    return call;
}

#endif
