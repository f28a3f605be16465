/* An upstream that counts concurrent connections, to tell one probe from two.
 *
 *   count PORT LATENCY_MS STATUS_FILE [ADDRESS]      (default: 127.0.0.1)
 *
 * After LATENCY_MS it responds to a request with the status in the file and closes the
 * connection. Each connection is therefore one request or one TCP health check. For
 * each, it prints the start time, the status, and the peak number of concurrent
 * connections, including this one:
 *
 *   1766313600123 503 1
 *   1766313600400 - 1 */
#include <arpa/inet.h>
#include <poll.h>
#include <signal.h>
#include <stdbool.h>
#include <stdint.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#define CALLS_MAX 1024

struct call {
    uint64_t began_ms, answer_ms; /* answer_ms 0: no request yet */
    char head[4096];
    size_t size;
    unsigned at_once;
};

static struct pollfd fds[CALLS_MAX + 1]; /* the listener, then the connections */
static struct call *calls[CALLS_MAX + 1];
static unsigned count; /* of connections */
static const char *status_file;

static uint64_t now_ms(void)
{
    struct timespec now;

    clock_gettime(CLOCK_REALTIME, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

static void end(unsigned i, const char *status)
{
    printf("%llu %s %u\n", (unsigned long long)calls[i]->began_ms, status,
           calls[i]->at_once);
    fflush(stdout);
    close(fds[i].fd);
    free(calls[i]);
    fds[i] = fds[count];
    calls[i] = calls[count--];
}

static void begin(void)
{
    int fd = accept(fds[0].fd, NULL, NULL);

    if (fd < 0)
        return;
    if (count == CALLS_MAX) {
        close(fd);
        return;
    }
    count++;
    fds[count] = (struct pollfd){.fd = fd, .events = POLLIN};
    calls[count] = calloc(1, sizeof *calls[count]);
    if (calls[count] == NULL)
        exit(1);
    calls[count]->began_ms = now_ms();
    for (unsigned i = 1; i <= count; i++)
        if (calls[i]->at_once < count)
            calls[i]->at_once = count;
}

static void answer(unsigned i)
{
    char status[16] = "200", text[128];
    FILE *file = fopen(status_file, "re");

    if (file != NULL) {
        if (fscanf(file, "%15s", status) != 1)
            snprintf(status, sizeof status, "200");
        fclose(file);
    }
    int size =
        snprintf(text, sizeof text,
                 "HTTP/1.1 %s X\r\ncontent-length: 0\r\nconnection: close\r\n\r\n", status);
    bool is_told = write(fds[i].fd, text, (size_t)size) == size;
    end(i, is_told ? status : "gone");
}

/* Returns false when the connection has ended. */
static bool take(unsigned i, uint64_t latency_ms)
{
    struct call *call = calls[i];
    ssize_t got =
        read(fds[i].fd, call->head + call->size, sizeof call->head - 1 - call->size);

    if (got <= 0) {
        end(i, call->size == 0 ? "-" : "gone");
        return false;
    }
    call->size += (size_t)got;
    call->head[call->size] = '\0';
    if (call->answer_ms == 0 && strstr(call->head, "\r\n\r\n") != NULL)
        call->answer_ms = now_ms() + latency_ms;
    return true;
}

int main(int argc, char **argv)
{
    struct sockaddr_in address = {.sin_family = AF_INET};
    const int one = 1;

    signal(SIGPIPE, SIG_IGN);
    if (argc != 4 && argc != 5)
        return 2;
    const uint64_t latency_ms = strtoull(argv[2], NULL, 10);
    status_file = argv[3];
    address.sin_port = htons((uint16_t)strtoul(argv[1], NULL, 10));
    if (inet_pton(AF_INET, argc == 5 ? argv[4] : "127.0.0.1", &address.sin_addr) != 1)
        return 2;
    fds[0] = (struct pollfd){.fd = socket(AF_INET, SOCK_STREAM | SOCK_CLOEXEC, 0),
                             .events = POLLIN};
    setsockopt(fds[0].fd, SOL_SOCKET, SO_REUSEADDR, &one, sizeof one);
    if (bind(fds[0].fd, (const struct sockaddr *)&address, sizeof address) != 0 ||
        listen(fds[0].fd, 256) != 0)
        return 1;
    for (;;) {
        poll(fds, count + 1, 5);
        /* Handle closes before accepts, or consecutive connections would seem to
         * overlap. */
        for (unsigned i = count; i > 0; i--)
            if ((fds[i].revents & (POLLIN | POLLHUP | POLLERR)) == 0 || take(i, latency_ms))
                if (calls[i]->answer_ms != 0 && calls[i]->answer_ms <= now_ms())
                    answer(i);
        if ((fds[0].revents & POLLIN) != 0)
            begin();
    }
}
