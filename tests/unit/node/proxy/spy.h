/* An upstream that records what it receives. Its single thread reads all available data
 * on every connection before it sends any response. */
#ifndef GW_TESTS_UNIT_NODE_PROXY_SPY_H
#define GW_TESTS_UNIT_NODE_PROXY_SPY_H

#include "tests/unit/node/proxy/talk.h"

#include <poll.h>
#include <pthread.h>

#define SPY_TEXT_MAX    ((size_t)256 << 10)
#define SPY_CLIENTS_MAX 32

struct spy_client {
    int fd;
    char *data;
    size_t size;
    bool is_told; /* that it holds part of a request */
};

struct spy {
    int listen_fd, wake_fd, end_fd;
    uint16_t port;
    pthread_t thread;
    pthread_mutex_t lock;
    struct spy_client clients[SPY_CLIENTS_MAX];
    char *seen; /* of whole requests, in the form of the corpus */
    size_t seen_size, taken_size;
    bool has_unfinished; /* a connection ended with an incomplete request */
    _Atomic bool is_over;
};

static struct spy spy;

static void spy_add(const char *data, size_t size)
{
    assert_true(spy.seen_size + size < SPY_TEXT_MAX);
    memcpy(spy.seen + spy.seen_size, data, size);
    spy.seen_size += size;
    spy.seen[spy.seen_size] = '\0';
}

static void spy_line(const char *mark, const char *data, size_t size)
{
    spy_add(mark, strlen(mark));
    spy_add(data, size);
    spy_add("\n", 1);
}

static bool spy_is_usual(const char *line, size_t size)
{
    static const char *const usual[] = {
        "x-forwarded-", "x-request-id:", "gw-timeout-ms:", "via: 1.", "via: 2 "};
    for (size_t i = 0; i < sizeof usual / sizeof usual[0]; i++)
        if (size > strlen(usual[i]) && strncasecmp(line, usual[i], strlen(usual[i])) == 0)
            return true;
    return size == 15 && memcmp(line, "host: a.example", 15) == 0;
}

/* Parses one request from the front, as a simple HTTP/1.1 reader would. Returns 0 if it
 * is incomplete. */
static size_t spy_request(const char *data, size_t size)
{
    static char body[SPY_TEXT_MAX];
    const char *end = size == 0 ? NULL : memmem(data, size, "\r\n\r\n", 4);
    size_t body_size = 0, used, left = 0;
    const char *trailers = NULL, *trailers_end = NULL;
    bool is_chunked = false;
    if (end == NULL)
        return 0;
    used = (size_t)(end - data) + 4;
    char *head = strndup(data, used);
    char *length = strcasestr(head, "\r\ncontent-length: ");
    if (length != NULL)
        left = strtoul(length + 18, NULL, 10);
    is_chunked = strcasestr(head, "\r\ntransfer-encoding: chunked\r\n") != NULL;
    free(head);
    if (is_chunked) {
        for (;;) {
            const char *line =
                used >= size ? NULL : memmem(data + used, size - used, "\r\n", 2);
            if (line == NULL)
                return 0;
            size_t chunk = strtoul(data + used, NULL, 16);
            used = (size_t)(line - data) + 2;
            if (chunk == 0)
                break;
            if (size < used + chunk + 2)
                return 0;
            memcpy(body + body_size, data + used, chunk);
            body_size += chunk;
            used += chunk + 2;
        }
        /* The trailers: lines up to the empty one. */
        trailers = data + used;
        for (;;) {
            const char *line =
                used >= size ? NULL : memmem(data + used, size - used, "\r\n", 2);
            if (line == NULL)
                return 0;
            bool is_last = line == data + used;
            trailers_end = data + used;
            used = (size_t)(line - data) + 2;
            if (is_last)
                break;
        }
    } else {
        if (size < used + left)
            return 0;
        memcpy(body, data + used, left);
        body_size = left;
        used += left;
    }
    for (const char *at = data; at < end;) {
        const char *line_end = memmem(at, (size_t)(end - at) + 2, "\r\n", 2);
        if (at == data || !spy_is_usual(at, (size_t)(line_end - at)))
            spy_line("", at, (size_t)(line_end - at));
        at = line_end + 2;
    }
    if (body_size > 0)
        spy_line("=", body, body_size);
    for (const char *at = trailers; at < trailers_end;) {
        const char *line_end = memmem(at, (size_t)(trailers_end - at), "\r\n", 2);
        spy_line("+", at, (size_t)(line_end - at));
        at = line_end + 2;
    }
    return used;
}

static void spy_end(struct spy_client *client)
{
    spy.has_unfinished |= client->size > 0 && !client->is_told;
    close(client->fd);
    free(client->data);
    *client = (struct spy_client){.fd = -1};
}

static void spy_read(struct spy_client *client)
{
    for (;;) {
        client->data = realloc(client->data, client->size + 65536);
        ssize_t got = recv(client->fd, client->data + client->size, 65536, MSG_DONTWAIT);
        if (got > 0) {
            client->size += (size_t)got;
            continue;
        }
        if (got == 0 || (errno != EAGAIN && errno != EINTR))
            spy_end(client);
        return;
    }
}

static void *spy_run(void *argument)
{
    (void)argument;
    while (!spy.is_over) {
        struct pollfd polls[SPY_CLIENTS_MAX + 2] = {{.fd = spy.listen_fd, .events = POLLIN},
                                                    {.fd = spy.wake_fd, .events = POLLIN}};
        for (unsigned i = 0; i < SPY_CLIENTS_MAX; i++)
            polls[i + 2] = (struct pollfd){.fd = spy.clients[i].fd, .events = POLLIN};
        poll(polls, SPY_CLIENTS_MAX + 2, -1);
        pthread_mutex_lock(&spy.lock);
        for (int fd; (fd = accept4(spy.listen_fd, NULL, NULL, SOCK_NONBLOCK)) >= 0;) {
            unsigned i = 0;
            while (i < SPY_CLIENTS_MAX && spy.clients[i].fd >= 0)
                i++;
            assert_true(i < SPY_CLIENTS_MAX);
            spy.clients[i].fd = fd;
        }
        for (unsigned i = 0; i < SPY_CLIENTS_MAX; i++)
            if (spy.clients[i].fd >= 0)
                spy_read(&spy.clients[i]);
        for (unsigned i = 0; i < SPY_CLIENTS_MAX; i++) {
            struct spy_client *client = &spy.clients[i];
            size_t used;
            while (client->fd >= 0 && client->size > 0 &&
                   (used = spy_request(client->data, client->size)) > 0) {
                bool is_head = client->size > 4 && memcmp(client->data, "HEAD", 4) == 0;
                memmove(client->data, client->data + used, client->size - used);
                client->size -= used;
                write_text(client->fd, "HTTP/1.1 200 OK\r\nContent-Length: 2\r\n\r\n%s",
                           is_head ? "" : "ok");
            }
        }
        pthread_mutex_unlock(&spy.lock);
    }
    return NULL;
}

static int spy_start(void)
{
    struct error err;
    int pipe_fds[2];
    spy.seen = calloc(1, SPY_TEXT_MAX);
    pthread_mutex_init(&spy.lock, NULL);
    for (unsigned i = 0; i < SPY_CLIENTS_MAX; i++)
        spy.clients[i].fd = -1;
    assert_int_equal(listener_open_fd(SLICE("127.0.0.1:0"), &spy.listen_fd, &err), GW_OK);
    spy.port = port_of(spy.listen_fd);
    assert_int_equal(pipe2(pipe_fds, O_CLOEXEC), 0);
    spy.wake_fd = pipe_fds[0];
    spy.end_fd = pipe_fds[1];
    return pthread_create(&spy.thread, NULL, spy_run, NULL);
}

static void spy_stop(void)
{
    spy.is_over = true;
    close(spy.end_fd);
    pthread_join(spy.thread, NULL);
    for (unsigned i = 0; i < SPY_CLIENTS_MAX; i++)
        if (spy.clients[i].fd >= 0)
            spy_end(&spy.clients[i]);
    close(spy.listen_fd);
    close(spy.wake_fd);
    free(spy.seen);
}

/* Returns what was received since the last call, without the request that ends each
 * case. The caller frees it. Returns NULL if that request was not the last. */
static char *spy_take(bool *ret_is_unfinished)
{
    static const char last[] = "GET /last HTTP/1.1\n";
    char *seen = NULL;
    pthread_mutex_lock(&spy.lock);
    for (unsigned i = 0; i < SPY_CLIENTS_MAX; i++) {
        struct spy_client *client = &spy.clients[i];
        bool is_part = client->fd >= 0 && client->size > 0 && !client->is_told;
        spy.has_unfinished |= is_part;
        client->is_told |= is_part;
    }
    *ret_is_unfinished = spy.has_unfinished;
    size_t size = spy.seen_size - (sizeof last - 1);
    if (spy.seen_size >= sizeof last - 1 &&
        memcmp(spy.seen + size, last, sizeof last - 1) == 0) {
        seen = malloc(size + 1);
        memcpy(seen, spy.seen, size);
        seen[size] = '\0';
        spy.taken_size = size;
    }
    spy.seen_size = 0;
    spy.has_unfinished = false;
    pthread_mutex_unlock(&spy.lock);
    return seen;
}

#endif
