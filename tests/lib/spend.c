/* Sends requests to several gateways that share one rate limit, and measures how many
 * they admit.
 *
 *   spend PER_SECOND BURST SECONDS HOST:PORT=CALLS_PER_SECOND...
 *
 * At the end it prints one line:
 *   {"seconds":N,"admitted":N,"refused":N,"failed":N,"share":PERCENT,"peak":CALLS}
 * `share` is relative to PER_SECOND x SECONDS. `peak` is the largest excess over the
 * rate in any window; a value above BURST means that the limit was violated. A failed
 * request is retried on another connection.
 *
 * SIGUSR1 prints such a line for the time since the previous one, and SIGTERM ends the
 * run early. Windows span lines. */
#include <arpa/inet.h>
#include <netinet/tcp.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/time.h>
#include <time.h>
#include <unistd.h>

#define CONNECTIONS 8 /* per gateway */
#define SPANS_MAX   4000000

static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static double per_s;
static struct span {
    uint64_t sent_us, answered_us;
} spans[SPANS_MAX]; /* of all that were admitted */
static size_t span_count;
static _Atomic uint64_t end_us;
static uint64_t told_us, admitted, refused, failed;

struct target {
    struct sockaddr_in address;
    double calls_per_s;
};

static uint64_t now_us(void)
{
    struct timespec now;

    clock_gettime(CLOCK_MONOTONIC, &now);
    return (uint64_t)now.tv_sec * 1000000 + (uint64_t)now.tv_nsec / 1000;
}

static void record(int status, uint64_t sent_us)
{
    pthread_mutex_lock(&lock);
    if (status == 200) {
        if (span_count == SPANS_MAX)
            abort();
        spans[span_count++] = (struct span){sent_us, now_us()};
        admitted++;
    } else if (status == 429) {
        refused++;
    } else {
        failed++;
    }
    pthread_mutex_unlock(&lock);
}

static int dial(const struct target *target)
{
    const struct timeval patience = {.tv_usec = 500000};
    int fd = socket(AF_INET, SOCK_STREAM, 0), one = 1;

    setsockopt(fd, SOL_SOCKET, SO_RCVTIMEO, &patience, sizeof patience);
    setsockopt(fd, SOL_SOCKET, SO_SNDTIMEO, &patience, sizeof patience);
    setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
    if (connect(fd, (const struct sockaddr *)&target->address, sizeof target->address) == 0)
        return fd;
    close(fd);
    return -1;
}

/* Returns the status, or 0 without a complete response. */
static int call(int fd)
{
    static const char request[] = "GET /spend HTTP/1.1\r\nHost: spend\r\n\r\n";
    char answer[16384], *body = NULL, *length;
    size_t size = 0;

    if (send(fd, request, sizeof request - 1, MSG_NOSIGNAL) != sizeof request - 1)
        return 0;
    while (size < sizeof answer - 1) {
        ssize_t got = recv(fd, answer + size, sizeof answer - 1 - size, 0);
        if (got <= 0)
            return 0;
        size += (size_t)got;
        answer[size] = '\0';
        if (body == NULL && (body = strstr(answer, "\r\n\r\n")) != NULL)
            body += 4;
        if (body == NULL)
            continue;
        if ((length = strcasestr(answer, "content-length:")) == NULL)
            return 0;
        if (answer + size >= body + strtoul(length + 15, NULL, 10))
            return atoi(answer + 9);
    }
    return 0;
}

static void *run(void *argument)
{
    const struct target *target = argument;
    uint64_t step_us = (uint64_t)(1e6 * CONNECTIONS / target->calls_per_s);
    uint64_t next_us = now_us() + (uint64_t)rand() % (step_us + 1);
    int fd = -1;

    while (next_us < end_us) {
        uint64_t at_us = now_us();
        if (at_us < next_us)
            usleep((useconds_t)(next_us - at_us));
        else if (at_us > next_us + 200000) /* skip requests that are overdue */
            next_us = at_us;
        next_us += step_us;
        if (fd < 0 && (fd = dial(target)) < 0) {
            record(0, 0);
            continue;
        }
        const uint64_t sent_us = now_us();
        int status = call(fd);
        record(status, sent_us);
        if (status == 0) {
            close(fd);
            fd = -1;
        }
    }
    if (fd >= 0)
        close(fd);
    return NULL;
}

static int by_sending(const void *a, const void *b)
{
    const struct span *left = a, *right = b;

    return (left->sent_us > right->sent_us) - (left->sent_us < right->sent_us);
}

/* A window lasts from its first request to its last response, because the exact time of
 * admission is unknown and delayed responses arrive in bursts. */
static double peak(void)
{
    double paid = 0, end = 0, most = 0; /* times, in units of requests */

    qsort(spans, span_count, sizeof *spans, by_sending);
    for (size_t i = 0; i < span_count; i++) {
        const double sent = (double)spans[i].sent_us * per_s / 1e6;
        const double answered = (double)spans[i].answered_us * per_s / 1e6;
        paid = (paid > sent ? paid : sent) + 1;
        end = end > answered ? end : answered;
        most = most > paid - end ? most : paid - end;
    }
    return most;
}

static void tell(const char *burst)
{
    pthread_mutex_lock(&lock);
    uint64_t at_us = now_us();
    double seconds = (double)(at_us - told_us) / 1e6;
    printf("{\"seconds\":%.1f,\"admitted\":%llu,\"refused\":%llu,\"failed\":%llu,"
           "\"share\":%.1f,\"peak\":%.0f,\"burst\":%s}\n",
           seconds, (unsigned long long)admitted, (unsigned long long)refused,
           (unsigned long long)failed, (double)admitted * 100 / (per_s * seconds), peak(),
           burst);
    fflush(stdout);
    told_us = at_us;
    admitted = refused = failed = 0;
    pthread_mutex_unlock(&lock);
}

int main(int argc, char **argv)
{
    static struct target targets[16];
    pthread_t threads[16 * CONNECTIONS];
    sigset_t signals;
    int count = 0;

    if (argc < 5 || argc > 20) {
        fprintf(stderr, "usage: spend PER_SECOND BURST SECONDS HOST:PORT=CALLS...\n");
        return 2;
    }
    double seconds = atof(argv[3]);
    per_s = atof(argv[1]);
    sigemptyset(&signals);
    sigaddset(&signals, SIGUSR1);
    sigaddset(&signals, SIGTERM);
    pthread_sigmask(SIG_BLOCK, &signals, NULL);
    told_us = now_us();
    end_us = told_us + (uint64_t)(seconds * 1e6);
    for (int i = 4; i < argc; i++) {
        char host[64];
        unsigned port;
        struct target *target = &targets[i - 4];
        if (sscanf(argv[i], "%63[^:]:%u=%lf", host, &port, &target->calls_per_s) != 3 ||
            inet_pton(AF_INET, host, &target->address.sin_addr) != 1)
            return 2;
        target->address.sin_family = AF_INET;
        target->address.sin_port = htons((uint16_t)port);
        for (int k = 0; k < CONNECTIONS; k++)
            if (pthread_create(&threads[count++], NULL, run, target) != 0)
                return 1;
    }
    while (now_us() < end_us) {
        int came = sigtimedwait(&signals, NULL, &(struct timespec){.tv_nsec = 10000000});
        if (came == SIGUSR1)
            tell(argv[2]);
        if (came == SIGTERM)
            end_us = 0;
    }
    while (count > 0)
        pthread_join(threads[--count], NULL);
    tell(argv[2]);
    return 0;
}
