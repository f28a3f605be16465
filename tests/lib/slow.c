/* Slow clients that tie up a gateway's connections.
 *
 *   slow KIND COUNT ADDRESS:PORT FROM HOSTNAME PATH [PROTOCOL]
 *
 * KIND is head (an endless header, a byte at a time), body (a POST body, a byte at a
 * time) or read (a GET whose response is never read). FROM is the source address.
 * PROTOCOL is http (the default), https or h2 (HTTP/2 over TLS, where `read` never opens
 * the stream's window).
 *
 * It keeps COUNT connections, and reopens each when the gateway closes it or its stream.
 * On a signal it prints {"opened":N,"refused":N,"ended":N}. A refused connection was
 * closed before any of its data was accepted. */
#include <arpa/inet.h>
#include <errno.h>
#include <fcntl.h>
#include <netinet/in.h>
#include <openssl/ssl.h>
#include <signal.h>
#include <stdbool.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#define TURN_MS 100 /* SLOW_TURN_MS overrides it */

enum kind { KIND_HEAD, KIND_BODY, KIND_READ };

struct visit {
    int fd; /* -1: none */
    SSL *tls;
    int turns;
    uint8_t frame[9]; /* header of the incoming frame */
    unsigned frame_size, frame_left;
};

static volatile sig_atomic_t stopping;
static struct sockaddr_in target, from;
static enum kind kind;
static SSL_CTX *tls; /* NULL: plain */
static bool is_h2;
static char begun[1024]; /* the first bytes that each client sends */
static size_t begun_size;

static void on_signal(int number)
{
    (void)number;
    stopping = 1;
}

static bool parse(char *text, struct sockaddr_in *ret_address)
{
    char *colon = strrchr(text, ':');
    *ret_address = (struct sockaddr_in){.sin_family = AF_INET};
    if (colon != NULL) {
        *colon = '\0';
        ret_address->sin_port = htons((uint16_t)atoi(colon + 1));
    }
    return inet_pton(AF_INET, text, &ret_address->sin_addr) == 1;
}

/* ---- the first bytes ---- */

static void say(const void *bytes, size_t size)
{
    memcpy(begun + begun_size, bytes, size);
    begun_size += size;
}

static void say_frame(size_t size, uint8_t type, uint8_t flags, uint8_t stream)
{
    const uint8_t header[9] = {
        0, (uint8_t)(size >> 8), (uint8_t)size, type, flags, 0, 0, 0, stream};
    say(header, sizeof header);
}

/* Fields of the static table (RFC 7541); texts below 127 bytes. */
static void begin_h2(const char *host, const char *path)
{
    /* x: and a value of 7,000 bytes, of which one comes now and then */
    static const uint8_t endless[] = {0x00, 1, 'x', 0x7f, 0xd9, 0x35};
    const uint8_t method[] = {kind == KIND_READ ? 0x82 : 0x83, 0x87};
    const uint8_t authority[] = {0x01, (uint8_t)strlen(host)};
    const uint8_t target_path[] = {0x04, (uint8_t)strlen(path)};
    size_t size = sizeof method + 4 + strlen(host) + strlen(path);

    say("PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n", 24);
    say_frame(0, 4, 0, 0); /* SETTINGS */
    say_frame(kind == KIND_HEAD ? size + sizeof endless + 7000 : size, 1,
              kind == KIND_BODY ? 4 : 5, 1); /* HEADERS, all; of a GET the end, too */
    say(method, sizeof method);
    say(authority, sizeof authority);
    say(host, strlen(host));
    say(target_path, sizeof target_path);
    say(path, strlen(path));
    if (kind == KIND_HEAD)
        say(endless, sizeof endless);
}

static void begin_h1(const char *host, const char *path)
{
    begun_size = (size_t)snprintf(begun, sizeof begun, "%s %s HTTP/1.1\r\nHost: %s\r\n%s",
                                  kind == KIND_READ ? "GET" : "POST", path, host,
                                  kind == KIND_READ   ? "\r\n"
                                  : kind == KIND_BODY ? "Content-Length: 1000000\r\n\r\n"
                                                      : "X-Never: ");
}

/* ---- a connection ---- */

static void end(struct visit *visit)
{
    SSL_free(visit->tls);
    close(visit->fd);
    *visit = (struct visit){.fd = -1};
}

static bool send_bytes(struct visit *visit, const void *bytes, size_t size)
{
    if (visit->tls == NULL)
        return send(visit->fd, bytes, size, MSG_NOSIGNAL) >= 0 || errno == EAGAIN;
    int result = SSL_write(visit->tls, bytes, (int)size);
    return result > 0 || SSL_get_error(visit->tls, result) == SSL_ERROR_WANT_WRITE;
}

static bool start(struct visit *visit)
{
    const int small = 4096;
    const struct timeval patience = {.tv_sec = 5};
    *visit = (struct visit){.fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0)};
    if (visit->fd < 0)
        return false;
    if (kind == KIND_READ && !is_h2)
        setsockopt(visit->fd, SOL_SOCKET, SO_RCVBUF, &small, sizeof small);
    setsockopt(visit->fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
    bool is_fine = bind(visit->fd, (struct sockaddr *)&from, sizeof from) == 0 &&
                   connect(visit->fd, (struct sockaddr *)&target, sizeof target) == 0;
    if (is_fine && tls != NULL) {
        visit->tls = SSL_new(tls);
        is_fine = visit->tls != NULL && SSL_set_fd(visit->tls, visit->fd) == 1 &&
                  SSL_connect(visit->tls) == 1;
    }
    if (!is_fine || !send_bytes(visit, begun, begun_size)) {
        end(visit);
        return false;
    }
    fcntl(visit->fd, F_SETFL, O_NONBLOCK);
    return true;
}

/* Whether frames say that the connection, or its one stream, is over. */
static bool says_goodbye(struct visit *visit, const uint8_t *bytes, size_t size)
{
    for (size_t i = 0; i < size;) {
        if (visit->frame_left > 0) {
            size_t skipped = size - i < visit->frame_left ? size - i : visit->frame_left;
            visit->frame_left -= (unsigned)skipped;
            i += skipped;
            continue;
        }
        visit->frame[visit->frame_size++] = bytes[i++];
        if (visit->frame_size < sizeof visit->frame)
            continue;
        visit->frame_size = 0;
        visit->frame_left = (unsigned)visit->frame[1] << 8 | visit->frame[2];
        const uint8_t type = visit->frame[3]; /* RST_STREAM, GOAWAY, an early answer */
        if (type == 3 || type == 7 || (type == 1 && kind != KIND_READ))
            return true;
    }
    return false;
}

/* Whether the gateway has closed it. An HTTP/1 `read` client only peeks. */
static bool is_over(struct visit *visit)
{
    uint8_t bytes[16384];
    if (kind == KIND_READ && !is_h2) {
        const ssize_t size = recv(visit->fd, bytes, 1, MSG_PEEK);
        return size == 0 || (size < 0 && errno != EAGAIN);
    }
    if (visit->tls == NULL) {
        const ssize_t size = recv(visit->fd, bytes, 1, 0);
        return size == 0 || (size < 0 && errno != EAGAIN);
    }
    for (;;) {
        const int size = SSL_read(visit->tls, bytes, sizeof bytes);
        if (size <= 0)
            return SSL_get_error(visit->tls, size) != SSL_ERROR_WANT_READ;
        if (!is_h2 || says_goodbye(visit, bytes, (size_t)size))
            return true;
    }
}

static bool drip(struct visit *visit)
{
    static const uint8_t data[] = {0, 0, 1, 0, 0, 0, 0, 0, 1, 'a'}; /* DATA of a byte */
    if (kind == KIND_READ)
        return true;
    return is_h2 && kind == KIND_BODY ? send_bytes(visit, data, sizeof data)
                                      : send_bytes(visit, "a", 1);
}

int main(int argc, char **argv)
{
    const char *turn = getenv("SLOW_TURN_MS");
    long turn_ms = turn == NULL ? TURN_MS : atol(turn);
    unsigned long opened = 0, refused = 0, ended = 0;
    const char *protocol = argc == 8 ? argv[7] : "http";

    if (argc < 7 || argc > 8 || !parse(argv[3], &target) || !parse(argv[4], &from)) {
        fprintf(stderr, "usage: slow head|body|read COUNT ADDRESS:PORT FROM HOST PATH "
                        "[http|https|h2]\n");
        return 2;
    }
    const int count = atoi(argv[2]);
    kind = strcmp(argv[1], "read") == 0   ? KIND_READ
           : strcmp(argv[1], "body") == 0 ? KIND_BODY
                                          : KIND_HEAD;
    is_h2 = strcmp(protocol, "h2") == 0;
    if (is_h2 || strcmp(protocol, "https") == 0) {
        tls = SSL_CTX_new(TLS_client_method());
        if (tls == NULL ||
            (is_h2 && SSL_CTX_set_alpn_protos(tls, (const unsigned char *)"\2h2", 3) != 0))
            return 1;
    }
    if (is_h2)
        begin_h2(argv[5], argv[6]);
    else
        begin_h1(argv[5], argv[6]);
    const struct sigaction action = {.sa_handler = on_signal};
    sigaction(SIGTERM, &action, NULL);
    sigaction(SIGINT, &action, NULL);
    signal(SIGPIPE, SIG_IGN); /* of TLS */
    struct visit *visits = calloc((size_t)count, sizeof *visits);
    if (visits == NULL)
        return 1;
    for (int i = 0; i < count; i++)
        visits[i].fd = -1;

    while (!stopping) {
        for (int i = 0; i < count && !stopping; i++) {
            struct visit *visit = &visits[i];
            if (visit->fd >= 0 && (is_over(visit) || !drip(visit))) {
                ended++;
                refused += visit->turns <= 1;
                end(visit);
            }
            if (visit->fd < 0)
                opened += start(visit);
            visit->turns++;
        }
        nanosleep(&(struct timespec){turn_ms / 1000, turn_ms % 1000 * 1000000}, NULL);
    }
    printf("{\"opened\":%lu,\"refused\":%lu,\"ended\":%lu}\n", opened, refused, ended);
    for (int i = 0; i < count; i++)
        if (visits[i].fd >= 0)
            end(&visits[i]);
    free(visits);
    SSL_CTX_free(tls);
    return 0;
}
