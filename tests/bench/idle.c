/* Holds idle connections, to measure what each costs a proxy.
 *
 *     idle PORT COUNT SECONDS [tls]
 *
 * Opens COUNT connections one after the other, makes one GET on each, and holds them.
 * Prints "ready OK FAILED" when all are up and "alive N" after SECONDS. */
#include "tests/bench/sockets.h"

#include <errno.h>
#include <openssl/ssl.h>
#include <signal.h>
#include <stdbool.h>

static const char request[] =
    "GET / HTTP/1.1\r\nHost: bench.example\r\nUser-Agent: idle\r\nAccept: */*\r\n\r\n";

/* The descriptor once it has had an answer, or -1. */
static int open_one(const struct sockaddr_in *address, SSL_CTX *context)
{
    const struct timeval patience = {.tv_sec = 3};
    char answer[16384];
    bool is_good = false;

    const int fd = socket(AF_INET, SOCK_STREAM, 0);
    if (fd < 0)
        return -1;
    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
    set_option(fd, IPPROTO_TCP, TCP_NODELAY, 1);
    if (connect(fd, (const struct sockaddr *)address, sizeof *address) != 0) {
        close(fd);
        return -1;
    }
    if (context == NULL) {
        is_good = send(fd, request, sizeof request - 1, MSG_NOSIGNAL) > 0 &&
                  recv(fd, answer, sizeof answer, 0) > 0;
    } else {
        SSL *tls = SSL_new(context); /* kept until the end */
        SSL_set_fd(tls, fd);
        is_good = SSL_connect(tls) == 1 &&
                  SSL_write(tls, request, sizeof request - 1) > 0 &&
                  SSL_read(tls, answer, sizeof answer) > 0;
    }
    if (!is_good) {
        close(fd);
        return -1;
    }
    return fd;
}

int main(int argc, char **argv)
{
    char rest[16384];
    int alive = 0, opened = 0;

    if (argc < 4) {
        fprintf(stderr, "usage: idle PORT COUNT SECONDS [tls]\n");
        return 2;
    }
    const int count = atoi(argv[2]);
    const struct sockaddr_in address = loopback(atoi(argv[1]));
    SSL_CTX *context = argc > 4 ? SSL_CTX_new(TLS_client_method()) : NULL;
    if (context != NULL) {
        SSL_CTX_set_mode(context, SSL_MODE_RELEASE_BUFFERS);
        SSL_CTX_set1_groups_list(context, BENCH_GROUPS);
    }
    signal(SIGPIPE, SIG_IGN);
    raise_descriptors();

    int *fds = calloc((size_t)count, sizeof *fds);
    if (fds == NULL)
        return 1;
    for (int i = 0; i < count; i++) {
        fds[i] = open_one(&address, context);
        opened += fds[i] >= 0;
    }
    printf("ready %d %d\n", opened, count - opened);
    fflush(stdout);
    sleep((unsigned)atoi(argv[3]));
    for (int i = 0; i < count; i++) {
        ssize_t size = 1;
        while (fds[i] >= 0 && size > 0)
            size = recv(fds[i], rest, sizeof rest, MSG_DONTWAIT);
        alive += fds[i] >= 0 && size < 0 && errno == EAGAIN;
    }
    printf("alive %d\n", alive);
    free(fds);
    return 0;
}
