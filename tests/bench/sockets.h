/* What the programs of this folder share: addresses of loopback, clocks, and the
 * quantiles of a list of microseconds. Header only: each program is one file. */
#ifndef GW_TESTS_BENCH_SOCKETS_H
#define GW_TESTS_BENCH_SOCKETS_H

#include <arpa/inet.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/resource.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

/* What clients offer, in OpenSSL's usual order. A machine may prefer P-384, which costs
 * every proxy five times as much and hides what differs between them. */
#define BENCH_GROUPS "X25519:P-256:P-384"

static inline struct sockaddr_in loopback(int port)
{
    return (struct sockaddr_in){.sin_family = AF_INET,
                                .sin_port = htons((uint16_t)port),
                                .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};
}

static inline void set_option(int fd, int level, int name, int value)
{
    setsockopt(fd, level, name, &value, sizeof value);
}

/* A socket that listens on loopback and does not block; ends the program without one. */
static inline int listen_on(int port)
{
    const struct sockaddr_in address = loopback(port);
    int fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0);

    set_option(fd, SOL_SOCKET, SO_REUSEADDR, 1);
    if (bind(fd, (const struct sockaddr *)&address, sizeof address) != 0 ||
        listen(fd, 4096) != 0) {
        perror("listen");
        exit(1);
    }
    return fd;
}

/* As many descriptors as the machine lets us have. */
static inline void raise_descriptors(void)
{
    struct rlimit limit;

    if (getrlimit(RLIMIT_NOFILE, &limit) != 0)
        return;
    limit.rlim_cur = limit.rlim_max < 65536 ? limit.rlim_max : 65536;
    setrlimit(RLIMIT_NOFILE, &limit);
}

static inline uint64_t now_ns(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000000u + (uint64_t)now.tv_nsec;
}

static inline int compare_us(const void *a, const void *b)
{
    const uint32_t x = *(const uint32_t *)a, y = *(const uint32_t *)b;

    return x < y ? -1 : x > y;
}

/* Of a sorted list; 0 when it is empty. */
static inline uint32_t quantile(const uint32_t *us, size_t count, double share)
{
    return count == 0 ? 0 : us[(size_t)((double)(count - 1) * share)];
}

#endif
