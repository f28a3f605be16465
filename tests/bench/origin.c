/* The upstream for benchmarks: a minimal HTTP/1.1 server that leaves most of its core to
 * the load generator.
 *
 *     origin PORT [PORTS [SIZE [NAME]]]
 *
 * Listens on PORTS ports from PORT on and answers everything with 200 and SIZE bytes
 * (1024); `size=N` in the target overrides the size. Takes bodies with a length and in
 * chunks, and returns NAME in `x-origin`. Responses are built once per size. */
#include "tests/bench/sockets.h"

#include <errno.h>
#include <signal.h>
#include <stdbool.h>
#include <string.h>
#include <strings.h>
#include <sys/epoll.h>

#define DESCRIPTORS 65536
#define READ_BYTES  65536
#define ANSWERS     32

struct answer {
    size_t body_size, size;
    char *bytes;
};

struct connection {
    uint64_t body_left; /* of the request, still to be swallowed */
    bool is_chunked, closes;
    const struct answer *due;     /* once the request's body is over */
    const struct answer *sending; /* with `sent` of its bytes gone */
    size_t sent;
    char *kept; /* begun head, or what was sent ahead */
    size_t kept_size;
};

static struct connection *connections[DESCRIPTORS];
static struct answer answers[ANSWERS];
static size_t answer_count, default_size = 1024;
static const char *name = "origin";
static int epoll;

static const struct answer *answer_of(size_t body_size)
{
    for (size_t i = 0; i < answer_count; i++)
        if (answers[i].body_size == body_size)
            return &answers[i];
    if (answer_count == ANSWERS || body_size > (size_t)64 << 20)
        return &answers[0];

    char head[512];
    const int size = snprintf(head, sizeof head,
                              "HTTP/1.1 200 OK\r\nServer: bench-origin\r\n"
                              "Content-Type: text/plain\r\nX-Origin: %s\r\n"
                              "Cache-Control: no-store\r\nContent-Length: %zu\r\n\r\n",
                              name, body_size);
    struct answer *answer = &answers[answer_count++];
    answer->body_size = body_size;
    answer->size = (size_t)size + body_size;
    answer->bytes = malloc(answer->size);
    if (answer->bytes == NULL)
        abort();
    memcpy(answer->bytes, head, (size_t)size);
    memset(answer->bytes + size, 'x', body_size);
    return answer;
}

static void watch(int fd, int what, uint32_t events)
{
    struct epoll_event event = {.events = events, .data.fd = fd};

    epoll_ctl(epoll, what, fd, &event);
}

static void drop(int fd)
{
    close(fd);
    free(connections[fd]->kept);
    free(connections[fd]);
    connections[fd] = NULL;
}

/* False: the connection is gone. */
static bool flush(int fd, struct connection *connection)
{
    while (connection->sent < connection->sending->size) {
        const ssize_t sent =
            send(fd, connection->sending->bytes + connection->sent,
                 connection->sending->size - connection->sent, MSG_NOSIGNAL);
        if (sent < 0 && errno == EAGAIN) {
            watch(fd, EPOLL_CTL_MOD, EPOLLIN | EPOLLOUT);
            return true;
        }
        if (sent < 0) {
            drop(fd);
            return false;
        }
        connection->sent += (size_t)sent;
    }
    connection->sending = NULL;
    connection->sent = 0;
    if (connection->closes)
        drop(fd);
    return !connection->closes;
}

/* Reads a head of `size` bytes, with the empty line. */
static void read_head(struct connection *connection, const char *head, size_t size)
{
    const char *end = head + size - 2, *line = memchr(head, '\r', size);
    const char *wanted = memmem(head, (size_t)(line - head), "size=", 5);

    connection->due =
        answer_of(wanted == NULL ? default_size : strtoul(wanted + 5, NULL, 10));
    for (line += 2; line < end;) {
        const char *next = (const char *)memchr(line, '\r', (size_t)(end - line) + 1) + 2;
        if (strncasecmp(line, "content-length:", 15) == 0)
            connection->body_left = strtoull(line + 15, NULL, 10);
        else if (strncasecmp(line, "transfer-encoding:", 18) == 0)
            connection->is_chunked = true;
        else if (strncasecmp(line, "connection: close", 17) == 0)
            connection->closes = true;
        line = next;
    }
}

/* How many of the bytes are used up; `*ret_alive` false: the connection is gone. */
static size_t take(int fd, struct connection *connection, const char *data, size_t size,
                   bool *ret_alive)
{
    size_t at = 0;

    while (at < size && connection->sending == NULL) {
        if (connection->is_chunked) {
            const char *end = memmem(data + at, size - at, "0\r\n\r\n", 5);
            if (end == NULL)
                return size - at > 4 ? size - 4 : at;
            at = (size_t)(end + 5 - data);
            connection->is_chunked = false;
        } else if (connection->body_left > 0) {
            const size_t left = size - at;
            const size_t piece =
                left < connection->body_left ? left : (size_t)connection->body_left;
            at += piece;
            connection->body_left -= piece;
        } else {
            const char *end = memmem(data + at, size - at, "\r\n\r\n", 4);
            if (end == NULL)
                return at;
            read_head(connection, data + at, (size_t)(end + 4 - data) - at);
            at = (size_t)(end + 4 - data);
        }
        if (connection->due != NULL && connection->body_left == 0 &&
            !connection->is_chunked) {
            connection->sending = connection->due;
            connection->due = NULL;
            if (!flush(fd, connection)) {
                *ret_alive = false;
                return at;
            }
        }
    }
    return at;
}

static void feed(int fd, struct connection *connection, char *data, size_t size)
{
    char *joined = NULL;
    bool alive = true;

    if (connection->kept_size > 0) {
        joined = realloc(connection->kept, connection->kept_size + size);
        if (joined == NULL)
            abort();
        memcpy(joined + connection->kept_size, data, size);
        data = joined;
        size += connection->kept_size;
        connection->kept = NULL;
        connection->kept_size = 0;
    }
    const size_t used = take(fd, connection, data, size, &alive);
    if (alive && used < size) {
        connection->kept_size = size - used;
        connection->kept = malloc(connection->kept_size);
        if (connection->kept == NULL)
            abort();
        memcpy(connection->kept, data + used, connection->kept_size);
    }
    free(joined);
}

static void accept_all(int listener)
{
    int fd;

    while ((fd = accept4(listener, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC)) >= 0) {
        if (fd >= DESCRIPTORS) {
            close(fd);
            continue;
        }
        set_option(fd, IPPROTO_TCP, TCP_NODELAY, 1);
        connections[fd] = calloc(1, sizeof *connections[fd]);
        if (connections[fd] == NULL)
            abort();
        watch(fd, EPOLL_CTL_ADD, EPOLLIN);
    }
}

static void serve(int fd, uint32_t events)
{
    static char buffer[READ_BYTES];
    struct connection *connection = connections[fd];

    if (connection == NULL)
        return;
    if ((events & EPOLLOUT) && connection->sending != NULL) {
        if (!flush(fd, connection))
            return;
        if (connection->sending == NULL) {
            watch(fd, EPOLL_CTL_MOD, EPOLLIN);
            feed(fd, connection, buffer, 0);
        }
        return;
    }
    const ssize_t size = recv(fd, buffer, sizeof buffer, 0);
    if (size > 0)
        feed(fd, connection, buffer, (size_t)size);
    else if (size == 0 || errno != EAGAIN)
        drop(fd);
}

int main(int argc, char **argv)
{
    struct epoll_event events[256];

    if (argc < 2) {
        fprintf(stderr, "usage: origin PORT [PORTS [SIZE [NAME]]]\n");
        return 2;
    }
    const int first = atoi(argv[1]), ports = argc > 2 ? atoi(argv[2]) : 1;
    if (argc > 3)
        default_size = strtoul(argv[3], NULL, 10);
    if (argc > 4)
        name = argv[4];
    signal(SIGPIPE, SIG_IGN);
    raise_descriptors();
    answer_of(default_size);

    epoll = epoll_create1(EPOLL_CLOEXEC);
    int listeners = 0;
    for (int i = 0; i < ports; i++) {
        listeners = listen_on(first + i); /* descriptors count up from the epoll's own */
        watch(listeners, EPOLL_CTL_ADD, EPOLLIN);
    }
    for (;;) {
        const int count = epoll_wait(epoll, events, 256, -1);
        for (int i = 0; i < count; i++) {
            if (events[i].data.fd <= listeners)
                accept_all(events[i].data.fd);
            else
                serve(events[i].data.fd, events[i].events);
        }
    }
}
