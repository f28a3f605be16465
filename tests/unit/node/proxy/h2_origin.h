/* A cleartext HTTP/2 upstream built on nghttp2. The request path selects its response.
 * It runs in the test process, with one accepting thread and one thread per connection. */
#ifndef GW_TESTS_UNIT_NODE_PROXY_H2_ORIGIN_H
#define GW_TESTS_UNIT_NODE_PROXY_H2_ORIGIN_H

#include "tests/unit/node/proxy/talk.h"

#include <netinet/tcp.h>
#include <nghttp2/nghttp2.h>
#include <poll.h>
#include <pthread.h>
#include <stdatomic.h>

#define H2_ORIGIN_VISITS 8192 /* total connections */

/* A fault that applies to every request, whatever its path. */
enum h2_origin_fault {
    H2_ORIGIN_HEALTHY,
    H2_ORIGIN_UNAVAILABLE, /* /trailers ends with the gRPC status 14 */
    H2_ORIGIN_REFUSING,
    H2_ORIGIN_SILENT,
};

struct h2_origin {
    int listen_fd;
    uint16_t port;
    uint32_t streams; /* MAX_CONCURRENT_STREAMS; 0: not sent */
    pthread_t thread;
    _Atomic unsigned connections, requests, open_streams, most_streams, refused, resets;
    _Atomic bool is_released; /* /wait responds once this is set */
    _Atomic bool is_ending;
    _Atomic bool is_corked; /* sends the frames of a response in one segment */
    _Atomic enum h2_origin_fault fault;
    _Atomic uint64_t taken; /* bytes of bodies */
};

struct h2_origin_stream {
    int32_t id;
    char path[128], te[32], timeout[32], authority[64], method[16], scheme[8];
    char body[70000];
    size_t body_size, sent, total;
    bool is_waiting, takes_nothing;
    struct h2_origin_stream *next;
};

struct h2_origin_visit {
    struct h2_origin *origin;
    nghttp2_session *session;
    int fd;
    unsigned number; /* of the connection, from 1 */
    bool is_cut, is_deaf;
    struct h2_origin_stream *streams;
};

static struct h2_origin_stream *h2_origin_stream_of(struct h2_origin_visit *visit,
                                                    int32_t id)
{
    return nghttp2_session_get_stream_user_data(visit->session, id);
}

static nghttp2_nv h2_origin_nv(const char *name, const char *value)
{
    return (nghttp2_nv){.name = (uint8_t *)(uintptr_t)name,
                        .namelen = strlen(name),
                        .value = (uint8_t *)(uintptr_t)value,
                        .valuelen = strlen(value)};
}

static ssize_t h2_origin_body(nghttp2_session *session, int32_t id, uint8_t *to,
                              size_t size, uint32_t *flags, nghttp2_data_source *source,
                              void *user)
{
    struct h2_origin_stream *stream = source->ptr;
    size_t left = stream->total - stream->sent;
    const struct h2_origin_visit *visit = user;
    if (size > left)
        size = left;
    for (size_t i = 0; i < size; i++, stream->sent++)
        to[i] = stream->sent < stream->body_size ? (uint8_t)stream->body[stream->sent]
                                                 : (uint8_t)('a' + stream->sent % 26);
    if (stream->sent == stream->total) {
        *flags |= NGHTTP2_DATA_FLAG_EOF;
        if (strcmp(stream->path, "/metadata") == 0) {
            nghttp2_nv trailers[] = {h2_origin_nv("authorization", "a"),
                                     h2_origin_nv("set-cookie", "b"),
                                     h2_origin_nv("trailer", "c"),
                                     h2_origin_nv("x-request-id", "d"),
                                     h2_origin_nv("proxy-authenticate", "e"),
                                     h2_origin_nv("location", "f"),
                                     h2_origin_nv("cache-control", "g"),
                                     h2_origin_nv("pragma", "h")};
            *flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
            nghttp2_submit_trailer(session, id, trailers,
                                   sizeof trailers / sizeof *trailers);
        } else if (strncmp(stream->path, "/trailers", 9) == 0) {
            nghttp2_nv trailers[] = {
                h2_origin_nv("grpc-status",
                             visit->origin->fault == H2_ORIGIN_UNAVAILABLE ? "14" : "0"),
                h2_origin_nv("x-late", "yes")};
            *flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
            nghttp2_submit_trailer(session, id, trailers, 2);
        }
    }
    return (ssize_t)size;
}

static void h2_origin_answer(struct h2_origin_visit *visit, struct h2_origin_stream *stream)
{
    nghttp2_data_provider provider = {.source.ptr = stream,
                                      .read_callback = h2_origin_body};
    char number[32], connection[16];
    nghttp2_nv fields[10];
    size_t count = 0;
    bool has_length = strncmp(stream->path, "/size/", 6) == 0;

    stream->total = stream->body_size;
    if (has_length)
        stream->total = strtoul(stream->path + 6, NULL, 10);
    if (strncmp(stream->path, "/big/", 5) == 0)
        stream->total = strtoul(stream->path + 5, NULL, 10);
    snprintf(number, sizeof number, "%zu", stream->total);
    snprintf(connection, sizeof connection, "%u", visit->number);
    fields[count++] = h2_origin_nv(":status", "200");
    fields[count++] = h2_origin_nv("x-connection", connection);
    fields[count++] = h2_origin_nv("x-authority", stream->authority);
    fields[count++] = h2_origin_nv("x-method", stream->method);
    fields[count++] = h2_origin_nv("x-te", stream->te);
    fields[count++] = h2_origin_nv("x-timeout", stream->timeout);
    if (has_length)
        fields[count++] = h2_origin_nv("content-length", number);
    if (strncmp(stream->path, "/trailers-only/", 15) == 0) {
        fields[count++] = h2_origin_nv("content-type", "application/grpc");
        fields[count++] = h2_origin_nv("grpc-status", stream->path + 15);
        fields[count++] = h2_origin_nv("x-request-id", "upstream");
        nghttp2_submit_response(visit->session, stream->id, fields, count, NULL);
        return;
    }
    if (strncmp(stream->path, "/hint", 5) == 0) {
        nghttp2_nv hint[] = {h2_origin_nv(":status", "103"), h2_origin_nv("link", "</a>")};
        nghttp2_submit_headers(visit->session, NGHTTP2_FLAG_NONE, stream->id, NULL, hint, 2,
                               NULL);
    }
    nghttp2_submit_response(visit->session, stream->id, fields, count, &provider);
}

static void h2_origin_decide(struct h2_origin_visit *visit, struct h2_origin_stream *stream)
{
    struct h2_origin *origin = visit->origin;
    unsigned nth = ++origin->requests;

    if (origin->fault == H2_ORIGIN_SILENT || strncmp(stream->path, "/wait", 5) == 0) {
        stream->is_waiting = true;
    } else if (origin->fault == H2_ORIGIN_REFUSING ||
               strcmp(stream->path, "/refuse-always") == 0 ||
               (strncmp(stream->path, "/refuse", 7) == 0 && origin->refused++ % 2 == 0)) {
        nghttp2_submit_rst_stream(visit->session, 0, stream->id, NGHTTP2_REFUSED_STREAM);
    } else if (strncmp(stream->path, "/rst", 4) == 0) {
        nghttp2_submit_rst_stream(visit->session, 0, stream->id, NGHTTP2_INTERNAL_ERROR);
    } else if (strncmp(stream->path, "/goaway", 7) == 0 && origin->refused++ == 0) {
        nghttp2_submit_goaway(visit->session, 0, stream->id - 2, NGHTTP2_NO_ERROR, NULL, 0);
    } else if (strncmp(stream->path, "/unavailable", 12) == 0 && origin->refused++ == 0) {
        strcpy(stream->path, "/trailers-only/14");
        h2_origin_answer(visit, stream);
    } else if (strncmp(stream->path, "/nonsense", 9) == 0) {
        /* Sends DATA on stream 0, then ignores everything that it receives. */
        visit->is_deaf = send(visit->fd, "\0\0\0\0\0\0\0\0\0", 9, MSG_NOSIGNAL) == 9;
    } else if (strncmp(stream->path, "/cut", 4) == 0 && origin->refused++ == 0) {
        visit->is_cut = true;
    } else {
        if (strncmp(stream->path, "/half", 5) == 0)
            visit->is_cut = true; /* once written */
        h2_origin_answer(visit, stream);
    }
    (void)nth;
}

static int h2_origin_on_begin(nghttp2_session *session, const nghttp2_frame *frame,
                              void *user)
{
    struct h2_origin_visit *visit = user;
    struct h2_origin_stream *stream;
    if (frame->headers.cat != NGHTTP2_HCAT_REQUEST)
        return 0;
    stream = calloc(1, sizeof *stream);
    stream->id = frame->hd.stream_id;
    stream->next = visit->streams;
    visit->streams = stream;
    nghttp2_session_set_stream_user_data(session, stream->id, stream);
    unsigned open = ++visit->origin->open_streams;
    if (open > visit->origin->most_streams)
        visit->origin->most_streams = open;
    return 0;
}

static int h2_origin_on_header(nghttp2_session *session, const nghttp2_frame *frame,
                               const uint8_t *name, size_t name_size, const uint8_t *value,
                               size_t value_size, uint8_t flags, void *user)
{
    struct h2_origin_stream *stream = h2_origin_stream_of(user, frame->hd.stream_id);
    (void)session, (void)flags, (void)name_size, (void)value_size;
    if (stream == NULL)
        return 0;
    const char *key = (const char *)name, *text = (const char *)value;
    if (strcmp(key, ":path") == 0)
        snprintf(stream->path, sizeof stream->path, "%s", text);
    if (strcmp(key, ":authority") == 0)
        snprintf(stream->authority, sizeof stream->authority, "%s", text);
    if (strcmp(key, ":method") == 0)
        snprintf(stream->method, sizeof stream->method, "%s", text);
    if (strcmp(key, "te") == 0)
        snprintf(stream->te, sizeof stream->te, "%s", text);
    if (strcmp(key, "grpc-timeout") == 0)
        snprintf(stream->timeout, sizeof stream->timeout, "%s", text);
    if (strcmp(key, "x-last") == 0) { /* a trailer: becomes part of the echo */
        snprintf(stream->body + stream->body_size, 64, "|%s", text);
        stream->body_size += 1 + strlen(text);
    }
    return 0;
}

static int h2_origin_on_data(nghttp2_session *session, uint8_t flags, int32_t id,
                             const uint8_t *data, size_t size, void *user)
{
    struct h2_origin_visit *visit = user;
    struct h2_origin_stream *stream = h2_origin_stream_of(visit, id);
    (void)flags;
    nghttp2_session_consume_connection(session, size);
    visit->origin->taken += size;
    if (stream == NULL)
        return 0;
    if (strncmp(stream->path, "/sips", 5) == 0) /* returns window for each read */
        nghttp2_submit_window_update(session, NGHTTP2_FLAG_NONE, id, (int32_t)size);
    else if (strncmp(stream->path, "/stall", 6) != 0) /* its window stays used up */
        nghttp2_session_consume_stream(session, id, size);
    for (size_t i = 0; i < size && stream->body_size < sizeof stream->body - 100; i++)
        stream->body[stream->body_size++] = (char)data[i];
    return 0;
}

static int h2_origin_on_frame(nghttp2_session *session, const nghttp2_frame *frame,
                              void *user)
{
    struct h2_origin_stream *stream = h2_origin_stream_of(user, frame->hd.stream_id);
    (void)session;
    if (stream == NULL ||
        (frame->hd.type != NGHTTP2_HEADERS && frame->hd.type != NGHTTP2_DATA))
        return 0;
    bool is_early = strncmp(stream->path, "/early", 6) == 0;
    if (is_early ? frame->hd.type == NGHTTP2_HEADERS
                 : (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0)
        h2_origin_decide(user, stream);
    return 0;
}

static int h2_origin_on_close(nghttp2_session *session, int32_t id, uint32_t error,
                              void *user)
{
    struct h2_origin_visit *visit = user;
    struct h2_origin_stream **at = &visit->streams;
    (void)session;
    if (error == NGHTTP2_CANCEL)
        visit->origin->resets++;
    while (*at != NULL && (*at)->id != id)
        at = &(*at)->next;
    if (*at != NULL) {
        struct h2_origin_stream *stream = *at;
        *at = stream->next;
        free(stream);
        visit->origin->open_streams--;
    }
    return 0;
}

static bool h2_origin_write(struct h2_origin_visit *visit)
{
    const uint8_t *data;
    const bool is_corked = visit->origin->is_corked;
    ssize_t size;
    if (is_corked)
        setsockopt(visit->fd, IPPROTO_TCP, TCP_CORK, &(int){1}, sizeof(int));
    while ((size = nghttp2_session_mem_send(visit->session, &data)) > 0)
        while (size > 0) {
            ssize_t sent =
                TEMP_FAILURE_RETRY(send(visit->fd, data, (size_t)size, MSG_NOSIGNAL));
            if (sent <= 0)
                return false;
            data += sent;
            size -= sent;
        }
    if (is_corked)
        setsockopt(visit->fd, IPPROTO_TCP, TCP_CORK, &(int){0}, sizeof(int));
    return size == 0;
}

static void *h2_origin_serve(void *argument)
{
    struct h2_origin_visit *visit = argument;
    struct h2_origin *origin = visit->origin;
    nghttp2_session_callbacks *callbacks;
    nghttp2_option *option;
    nghttp2_settings_entry settings[] = {
        {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, 65535},
        {NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS, origin->streams}};
    char buffer[16384];

    nghttp2_option_new(&option);
    nghttp2_option_set_no_auto_window_update(option, 1);
    nghttp2_session_callbacks_new(&callbacks);
    nghttp2_session_callbacks_set_on_begin_headers_callback(callbacks, h2_origin_on_begin);
    nghttp2_session_callbacks_set_on_header_callback(callbacks, h2_origin_on_header);
    nghttp2_session_callbacks_set_on_data_chunk_recv_callback(callbacks, h2_origin_on_data);
    nghttp2_session_callbacks_set_on_frame_recv_callback(callbacks, h2_origin_on_frame);
    nghttp2_session_callbacks_set_on_stream_close_callback(callbacks, h2_origin_on_close);
    nghttp2_session_server_new2(&visit->session, callbacks, visit, option);
    nghttp2_submit_settings(visit->session, 0, settings, origin->streams > 0 ? 2 : 1);
    while (!origin->is_ending && h2_origin_write(visit)) {
        struct pollfd poll_fd = {.fd = visit->fd, .events = POLLIN};
        if (visit->is_cut || (nghttp2_session_want_read(visit->session) == 0 &&
                              nghttp2_session_want_write(visit->session) == 0))
            break;
        if (origin->is_released)
            for (struct h2_origin_stream *at = visit->streams; at != NULL; at = at->next)
                if (at->is_waiting) {
                    at->is_waiting = false;
                    h2_origin_answer(visit, at);
                }
        if (poll(&poll_fd, 1, 5) <= 0)
            continue;
        ssize_t got = recv(visit->fd, buffer, sizeof buffer, 0);
        if (got <= 0 ||
            (!visit->is_deaf &&
             nghttp2_session_mem_recv(visit->session, (uint8_t *)buffer, (size_t)got) < 0))
            break;
    }
    close(visit->fd);
    while (visit->streams != NULL) {
        struct h2_origin_stream *stream = visit->streams;
        visit->streams = stream->next;
        free(stream);
        origin->open_streams--;
    }
    nghttp2_session_del(visit->session);
    nghttp2_session_callbacks_del(callbacks);
    nghttp2_option_del(option);
    free(visit);
    return NULL;
}

static void *h2_origin_accept(void *argument)
{
    struct h2_origin *origin = argument;
    pthread_t threads[H2_ORIGIN_VISITS];
    unsigned count = 0;
    for (;;) {
        int fd = accept(origin->listen_fd, NULL, NULL);
        if (fd < 0 || count == H2_ORIGIN_VISITS)
            break;
        struct h2_origin_visit *visit = calloc(1, sizeof *visit);
        visit->origin = origin;
        visit->fd = fd;
        visit->number = ++origin->connections;
        pthread_create(&threads[count++], NULL, h2_origin_serve, visit);
    }
    for (unsigned i = 0; i < count; i++)
        pthread_join(threads[i], NULL);
    return NULL;
}

static void h2_origin_start(struct h2_origin *origin, uint32_t streams)
{
    struct sockaddr_in address = {.sin_family = AF_INET};
    memset(origin, 0, sizeof *origin);
    origin->streams = streams;
    inet_pton(AF_INET, "127.0.0.1", &address.sin_addr);
    origin->listen_fd = socket(AF_INET, SOCK_STREAM, 0);
    assert_int_equal(bind(origin->listen_fd, (struct sockaddr *)&address, sizeof address),
                     0);
    listen(origin->listen_fd, 128);
    origin->port = port_of(origin->listen_fd);
    pthread_create(&origin->thread, NULL, h2_origin_accept, origin);
}

static void h2_origin_stop(struct h2_origin *origin)
{
    origin->is_ending = true;
    shutdown(origin->listen_fd, SHUT_RDWR);
    pthread_join(origin->thread, NULL);
    close(origin->listen_fd);
}

#endif
