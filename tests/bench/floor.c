/* A minimal keep-alive HTTP/1.1 proxy, which benchmarks use as the lower bound on cost.
 * It has no routes, headers, chunks or timeouts.
 *
 *     floor PORT UPSTREAM_PORT [CERTIFICATE KEY]
 *
 * One thread, epoll edge-triggered, each descriptor registered once, one static buffer;
 * a small request costs recv, send, recv, send. With a certificate clients speak TLS. It
 * looks for the end of a head and Content-Length only. */
#include "tests/bench/sockets.h"

#include <errno.h>
#include <openssl/err.h>
#include <openssl/ssl.h>
#include <signal.h>
#include <stdbool.h>
#include <string.h>
#include <strings.h>
#include <sys/epoll.h>

#define BUFFER_BYTES 65536

struct side {
    int fd;
    bool is_upstream, is_dead, is_blocked;
    bool in_head;      /* the next bytes read are a head's */
    struct side *peer; /* for the length of one exchange */
    uint64_t left;     /* bytes of the body still to come from here */
    char *queue;       /* what this socket did not take; owned */
    size_t queue_at, queue_size;
    char *part; /* a begun head; owned */
    size_t part_size;
    struct side *next; /* of the pool, or of the dead */
    SSL *tls;
};

static int epoll;
static struct sockaddr_in upstream_address;
static struct side *pool, *dead;
static SSL_CTX *context;
static char buffer[BUFFER_BYTES];

static struct side *side_new(int fd, bool is_upstream)
{
    struct side *side = calloc(1, sizeof *side);
    struct epoll_event event = {.events = EPOLLIN | EPOLLOUT | EPOLLRDHUP | EPOLLET,
                                .data.ptr = side};

    if (side == NULL)
        abort();
    side->fd = fd;
    side->is_upstream = is_upstream;
    side->in_head = true;
    set_option(fd, IPPROTO_TCP, TCP_NODELAY, 1);
    if (!is_upstream && context != NULL) {
        side->tls = SSL_new(context);
        SSL_set_fd(side->tls, fd);
        SSL_set_accept_state(side->tls);
    }
    epoll_ctl(epoll, EPOLL_CTL_ADD, fd, &event);
    return side;
}

static void side_drop(struct side *side)
{
    if (side->is_dead)
        return;
    side->is_dead = true;
    if (side->is_upstream && side->peer == NULL) {
        struct side **at = &pool;
        while (*at != NULL && *at != side)
            at = &(*at)->next;
        if (*at != NULL)
            *at = side->next;
    }
    SSL_free(side->tls);
    side->tls = NULL;
    close(side->fd);
    side->next = dead;
    dead = side;
    if (side->peer != NULL) {
        struct side *peer = side->peer;
        side->peer = peer->peer = NULL;
        side_drop(peer);
    }
}

static void bury(void)
{
    while (dead != NULL) {
        struct side *side = dead;
        dead = side->next;
        free(side->queue);
        free(side->part);
        free(side);
    }
}

/* OpenSSL's answer as a system call would give it. */
static ssize_t tls_result(const struct side *side, int rc)
{
    if (rc > 0)
        return rc;
    const int error = SSL_get_error(side->tls, rc);
    ERR_clear_error();
    if (error == SSL_ERROR_ZERO_RETURN)
        return 0;
    errno = error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE ? EAGAIN : EIO;
    return -1;
}

static ssize_t side_read(struct side *side, char *data, size_t size)
{
    if (side->tls == NULL)
        return recv(side->fd, data, size, 0);
    return tls_result(side, SSL_read(side->tls, data, (int)size));
}

static ssize_t side_write(struct side *side, const char *data, size_t size)
{
    if (side->tls == NULL)
        return send(side->fd, data, size, MSG_NOSIGNAL);
    return tls_result(side, SSL_write(side->tls, data, (int)size));
}

/* Sends, or queues what the socket does not take; then its peer is not read. */
static void side_put(struct side *side, const char *data, size_t size)
{
    size_t at = 0;

    while (side->queue_size == 0 && at < size) {
        const ssize_t sent = side_write(side, data + at, size - at);
        if (sent <= 0 && errno == EAGAIN)
            break;
        if (sent <= 0) {
            side_drop(side);
            return;
        }
        at += (size_t)sent;
    }
    if (at == size)
        return;
    char *queue = realloc(side->queue, side->queue_at + side->queue_size + size - at);
    if (queue == NULL)
        abort();
    memcpy(queue + side->queue_at + side->queue_size, data + at, size - at);
    side->queue = queue;
    side->queue_size += size - at;
    side->is_blocked = true;
}

static struct side *upstream_take(void)
{
    if (pool != NULL) {
        struct side *side = pool;
        pool = side->next;
        return side;
    }
    const int fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);
    if (fd < 0)
        return NULL;
    if (connect(fd, (struct sockaddr *)&upstream_address, sizeof upstream_address) != 0 &&
        errno != EINPROGRESS) {
        close(fd);
        return NULL;
    }
    return side_new(fd, true);
}

/* Bytes of the head with its empty line, 0 while it is not whole. */
static size_t head_size(const char *data, size_t size, uint64_t *ret_body)
{
    const char *end = memmem(data, size, "\r\n\r\n", 4);

    if (end == NULL)
        return 0;
    *ret_body = 0;
    for (const char *line = (const char *)memchr(data, '\r', size) + 2; line < end;) {
        if ((*line | 32) == 'c' && strncasecmp(line, "content-length:", 15) == 0) {
            *ret_body = strtoull(line + 15, NULL, 10);
            break;
        }
        line = (const char *)memchr(line, '\r', (size_t)(end + 2 - line)) + 2;
    }
    return (size_t)(end + 4 - data);
}

/* Takes the head at the buffer's start; false: it is not whole, or has nowhere to go. */
static bool take_head(struct side *side, size_t *size)
{
    uint64_t body;
    const size_t head = head_size(buffer, *size, &body);

    if (head == 0) {
        if (*size == BUFFER_BYTES) {
            side_drop(side);
            return false;
        }
        side->part = realloc(side->part, BUFFER_BYTES);
        if (side->part == NULL)
            abort();
        memcpy(side->part, buffer, *size);
        side->part_size = *size;
        return false;
    }
    if (!side->is_upstream) {
        struct side *upstream = upstream_take();
        if (upstream == NULL) {
            side_drop(side);
            return false;
        }
        upstream->peer = side;
        side->peer = upstream;
        upstream->in_head = true;
        upstream->left = 0;
    }
    side->left = head + body > *size ? head + body - *size : 0;
    side->in_head = side->left == 0;
    if (head + body < *size)
        *size = (size_t)(head + body);
    return true;
}

/* The answer went: its connection is the next request's. */
static void exchange_end(struct side *upstream)
{
    upstream->peer->peer = NULL;
    upstream->peer = NULL;
    upstream->next = pool;
    pool = upstream;
}

static void pump(struct side *side)
{
    while (!side->is_dead && (side->peer == NULL || !side->peer->is_blocked)) {
        if (!side->is_upstream && side->peer != NULL && side->in_head && side->left == 0)
            return; /* the answer is due first */
        if (side->is_upstream && side->peer == NULL) {
            const ssize_t size = recv(side->fd, buffer, 1, MSG_PEEK);
            if (size == 0 || (size < 0 && errno != EAGAIN))
                side_drop(side);
            return;
        }
        const size_t kept = side->part_size;
        if (kept > 0)
            memcpy(buffer, side->part, kept);
        const ssize_t got = side_read(side, buffer + kept, BUFFER_BYTES - kept);
        if (got < 0 && errno == EAGAIN)
            return;
        if (got <= 0) {
            side_drop(side);
            return;
        }
        const bool is_full = (size_t)got == BUFFER_BYTES - kept;
        size_t size = kept + (size_t)got;
        side->part_size = 0;
        if (side->in_head) {
            if (!take_head(side, &size)) {
                if (side->tls != NULL || is_full)
                    continue;
                return;
            }
        } else {
            size = size > side->left ? (size_t)side->left : size;
            side->left -= size;
            side->in_head = side->left == 0;
        }
        side_put(side->peer, buffer, size);
        if (side->is_dead)
            return;
        if (side->is_upstream && side->in_head && side->left == 0) {
            exchange_end(side);
            return;
        }
        /* Less than there was room for is all there was, and the next edge comes. */
        if (!is_full && (side->tls == NULL || !SSL_has_pending(side->tls)))
            return;
    }
}

static void drain(struct side *side)
{
    while (side->queue_size > 0) {
        const ssize_t sent =
            side_write(side, side->queue + side->queue_at, side->queue_size);
        if (sent <= 0 && errno == EAGAIN)
            return;
        if (sent <= 0) {
            side_drop(side);
            return;
        }
        side->queue_at += (size_t)sent;
        side->queue_size -= (size_t)sent;
    }
    side->is_blocked = false;
    side->queue_at = 0;
    if (side->peer != NULL)
        pump(side->peer);
}

static void serve(struct side *side, uint32_t events)
{
    if (!side->is_dead && (events & EPOLLOUT) && side->is_blocked)
        drain(side);
    if (!side->is_dead && (events & (EPOLLIN | EPOLLRDHUP | EPOLLHUP | EPOLLERR)))
        pump(side);
}

static SSL_CTX *context_new(const char *certificate, const char *key)
{
    SSL_CTX *made = SSL_CTX_new(TLS_server_method());

    if (SSL_CTX_use_certificate_chain_file(made, certificate) != 1 ||
        SSL_CTX_use_PrivateKey_file(made, key, SSL_FILETYPE_PEM) != 1) {
        fprintf(stderr, "floor: cannot use %s and %s\n", certificate, key);
        exit(1);
    }
    SSL_CTX_set_read_ahead(made, 1);
    SSL_CTX_set_mode(made, SSL_MODE_ENABLE_PARTIAL_WRITE |
                               SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER |
                               SSL_MODE_RELEASE_BUFFERS);
    SSL_CTX_set_num_tickets(made, 1);
    SSL_CTX_set_session_id_context(made, (const unsigned char *)"floor", 5);
    return made;
}

int main(int argc, char **argv)
{
    struct epoll_event events[512], accepts = {.events = EPOLLIN};
    int fd;

    if (argc < 3) {
        fprintf(stderr, "usage: floor PORT UPSTREAM_PORT [CERTIFICATE KEY]\n");
        return 2;
    }
    signal(SIGPIPE, SIG_IGN);
    raise_descriptors();
    upstream_address = loopback(atoi(argv[2]));
    if (argc > 4)
        context = context_new(argv[3], argv[4]);
    const int listener = listen_on(atoi(argv[1]));
    epoll = epoll_create1(EPOLL_CLOEXEC);
    epoll_ctl(epoll, EPOLL_CTL_ADD, listener, &accepts);
    for (;;) {
        const int count = epoll_wait(epoll, events, 512, -1);
        for (int i = 0; i < count; i++) {
            if (events[i].data.ptr != NULL)
                serve(events[i].data.ptr, events[i].events);
            else
                while ((fd = accept4(listener, NULL, NULL, SOCK_NONBLOCK | SOCK_CLOEXEC)) >=
                       0)
                    side_new(fd, false);
        }
        bury();
    }
}
