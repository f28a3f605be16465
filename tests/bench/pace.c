/* Sends requests at a fixed rate, to compare the latency of proxies with different
 * throughput.
 *
 *     pace PORT RATE SECONDS CONNECTIONS
 *
 * A request is due on schedule regardless of earlier requests: one that finds all
 * connections taken waits, and its time counts from when it was due. Prints "result DONE
 * ERRORS P50 P90 P99 P999 MAX", times in microseconds. */
#include "tests/bench/sockets.h"

#include <errno.h>
#include <fcntl.h>
#include <signal.h>
#include <stdbool.h>
#include <string.h>
#include <sys/epoll.h>
#include <sys/prctl.h>

struct connection {
    int fd;
    struct connection *next_free;
    uint64_t due_ns;
    size_t got, wanted; /* of the answer; wanted 0: its head is not whole */
    char head[4096];
};

static const char request[] =
    "GET / HTTP/1.1\r\nHost: bench.example\r\nUser-Agent: pace\r\nAccept: */*\r\n\r\n";
static struct sockaddr_in address;
static struct connection *free_list;
static uint32_t *us;
static uint64_t done, errors;
static int epoll;

static void open_connection(struct connection *connection)
{
    const int fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0);
    struct epoll_event event = {.events = EPOLLIN, .data.ptr = connection};

    if (fd < 0 || connect(fd, (struct sockaddr *)&address, sizeof address) != 0) {
        perror("pace: connect");
        exit(1);
    }
    set_option(fd, IPPROTO_TCP, TCP_NODELAY, 1);
    fcntl(fd, F_SETFL, O_NONBLOCK);
    epoll_ctl(epoll, EPOLL_CTL_ADD, fd, &event);
    connection->fd = fd;
    connection->next_free = free_list;
    free_list = connection;
}

static void fail(struct connection *connection)
{
    errors++;
    close(connection->fd);
    open_connection(connection);
}

/* Whether the answer is whole; a bad one wants SIZE_MAX. */
static bool read_answer(struct connection *connection)
{
    char bytes[65536];
    const ssize_t got = recv(connection->fd, bytes, sizeof bytes, 0);

    if (got < 0 && errno == EAGAIN)
        return false;
    if (got <= 0) {
        connection->wanted = SIZE_MAX;
        return true;
    }
    if (connection->wanted == 0) {
        size_t room = sizeof connection->head - 1 - connection->got;
        room = room < (size_t)got ? room : (size_t)got;
        memcpy(connection->head + connection->got, bytes, room);
        connection->head[connection->got + room] = '\0';
        const char *end = strstr(connection->head, "\r\n\r\n");
        const char *length = strcasestr(connection->head, "\r\ncontent-length:");
        if (end != NULL)
            connection->wanted =
                strncmp(connection->head, "HTTP/1.1 200", 12) != 0 || length == NULL
                    ? SIZE_MAX
                    : (size_t)(end + 4 - connection->head) + strtoul(length + 17, NULL, 10);
    }
    connection->got += (size_t)got;
    return connection->wanted != 0 &&
           (connection->got >= connection->wanted || connection->wanted == SIZE_MAX);
}

static void answer(struct connection *connection, size_t samples)
{
    if (!read_answer(connection))
        return;
    if (connection->wanted == SIZE_MAX || connection->due_ns == 0) {
        fail(connection);
        return;
    }
    if (done < samples)
        us[done] = (uint32_t)((now_ns() - connection->due_ns) / 1000);
    done++;
    connection->due_ns = 0;
    connection->next_free = free_list;
    free_list = connection;
}

static void ask(uint64_t due_ns)
{
    struct connection *connection = free_list;

    free_list = connection->next_free;
    connection->due_ns = due_ns;
    connection->got = connection->wanted = 0;
    if (send(connection->fd, request, sizeof request - 1, MSG_NOSIGNAL) !=
        (ssize_t)sizeof request - 1)
        fail(connection);
}

int main(int argc, char **argv)
{
    struct epoll_event events[256];

    if (argc < 5) {
        fprintf(stderr, "usage: pace PORT RATE SECONDS CONNECTIONS\n");
        return 2;
    }
    const double rate = atof(argv[2]), seconds = atof(argv[3]);
    const size_t count = strtoul(argv[4], NULL, 10);
    const uint64_t requests = (uint64_t)(rate * seconds);
    address = loopback(atoi(argv[1]));
    signal(SIGPIPE, SIG_IGN);
    prctl(PR_SET_TIMERSLACK, 1);
    epoll = epoll_create1(EPOLL_CLOEXEC);
    us = calloc(requests + 1, sizeof *us);
    struct connection *all = calloc(count, sizeof *all);
    if (us == NULL || all == NULL || requests == 0) {
        free(all);
        return 1;
    }
    for (size_t i = 0; i < count; i++)
        open_connection(&all[i]);

    const uint64_t began_ns = now_ns();
    uint64_t sent = 0;
    while (done + errors < requests) {
        const uint64_t now = now_ns();
        uint64_t due_ns = 0;
        while (sent < requests && free_list != NULL) {
            due_ns = began_ns + (uint64_t)((double)sent * 1e9 / rate);
            if (due_ns > now)
                break;
            ask(due_ns);
            sent++;
        }
        /* Stop waiting for responses two seconds after the end. */
        if (now > began_ns + (uint64_t)((seconds + 2) * 1e9))
            break;
        const uint64_t wait_ns =
            sent < requests && due_ns > now && free_list != NULL ? due_ns - now : 100000000;
        const struct timespec wait = {.tv_nsec = (long)wait_ns};
        const int ready = epoll_pwait2(epoll, events, 256, &wait, NULL);
        for (int i = 0; i < ready; i++)
            answer(events[i].data.ptr, requests);
    }
    errors += requests - done - errors; /* those that never came */
    const size_t samples = done < requests ? done : requests;
    qsort(us, samples, sizeof *us, compare_us);
    printf("result %lu %lu %u %u %u %u %u\n", done, errors, quantile(us, samples, 0.5),
           quantile(us, samples, 0.9), quantile(us, samples, 0.99),
           quantile(us, samples, 0.999), quantile(us, samples, 1));
    return 0;
}
