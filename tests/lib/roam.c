/* Simulates internet clients, for tests in which whole regions fail. Each resolves the
 * gateway by DNS, tries the next address when one does not respond, and retries once.
 *
 *   roam SERVER[,SERVER…] ZONE PORT PATH [CLIENTS [PAUSE_MS]]
 *
 * The SERVERs are name servers (ADDRESS:PORT), queried in turn. A client keeps its
 * connection and its addresses for the TTL, and beyond it until a new DNS response
 * arrives (RFC 8767). The first DNS responses have varied ages, as if cached, so that
 * some client is always about to resolve again. Connects and responses time out after a
 * second. On SIGTERM it prints a line "MS OK FAILED RETRIED LONGEST_MS" (MS is Unix
 * time) for each 100 ms in which a request began, then a summary. */
#include "tests/lib/dns_reader.h"

#include <errno.h>
#include <fcntl.h>
#include <netinet/tcp.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <sys/socket.h>
#include <time.h>
#include <unistd.h>

#define SERVERS_MAX   8
#define ADDRESSES_MAX 16
#define SLOTS         36000 /* an hour */
#define PATIENCE_MS   1000

struct slot {
    unsigned ok, failed, retried, longest_ms;
};

struct client {
    struct in_addr addresses[ADDRESSES_MAX];
    unsigned count, at; /* of `addresses`: the one in use */
    uint64_t ask_ms;    /* when the addresses expire */
    unsigned aged;      /* percent of the next TTL that has already elapsed */
    int fd;             /* -1: no connection */
    unsigned server;
    int question_fd; /* -1: none is under way */
    uint64_t asked_ms;
};

static struct sockaddr_in servers[SERVERS_MAX];
static unsigned server_count;
static const char *zone;
static uint16_t port;
static char request[1024];
static unsigned pause_ms = 50;
static uint64_t begun_ms;
static struct slot slots[SLOTS];
static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
static atomic_bool is_over;
static char why[200];

static uint64_t wall_ms(void)
{
    struct timespec now;

    clock_gettime(CLOCK_REALTIME, &now);
    return (uint64_t)now.tv_sec * 1000 + (uint64_t)now.tv_nsec / 1000000;
}

static bool is_ready(int fd, short events, int limit_ms)
{
    struct pollfd poll_fd = {.fd = fd, .events = events};

    return poll(&poll_fd, 1, limit_ms) == 1;
}

/* ---- DNS resolution ---- */

/* "gw.test 20 A 10.0.0.1", a line each. */
static void take_addresses(struct client *client, char *lines)
{
    char name[256], text[64];
    unsigned ttl = 0, least = 60;

    client->count = client->at = 0;
    for (char *rest, *line = strtok_r(lines, "\n", &rest); line != NULL;
         line = strtok_r(NULL, "\n", &rest)) {
        if (sscanf(line, "%255s %u A %63s", name, &ttl, text) != 3 ||
            client->count == ADDRESSES_MAX ||
            inet_pton(AF_INET, text, &client->addresses[client->count]) != 1)
            continue;
        client->count++;
        least = ttl < least ? ttl : least;
    }
    client->ask_ms = wall_ms() + 10ull * (100 - client->aged) * least;
    client->aged = 0;
}

static void ask(struct client *client)
{
    const struct sockaddr_in *server = &servers[client->server];
    struct dns_asking asking = {.name = zone, .type = "A", .edns = 1232};
    uint8_t question[600];

    if (client->question_fd >= 0)
        close(client->question_fd);
    client->question_fd = socket(AF_INET, SOCK_DGRAM, 0);
    client->asked_ms = wall_ms();
    asking.id = (uint16_t)client->asked_ms;
    size_t size = dns_ask(&asking, question);
    if (connect(client->question_fd, (const struct sockaddr *)server, sizeof *server) == 0)
        send(client->question_fd, question, size, 0);
}

/* Finishes the query. If it got no response, the next one goes to another server. */
static bool hear(struct client *client, int limit_ms)
{
    struct dns_reading *reading = malloc(sizeof *reading);
    uint8_t got[4096];
    ssize_t count = 0;

    if (is_ready(client->question_fd, POLLIN, limit_ms))
        count = recv(client->question_fd, got, sizeof got, 0);
    close(client->question_fd);
    client->question_fd = -1;
    bool is_answered = reading != NULL && count > 0 &&
                       dns_read(got, (size_t)count, reading) &&
                       reading->id == (uint16_t)client->asked_ms;
    if (is_answered)
        take_addresses(client, reading->sections[0]);
    else
        client->server = (client->server + 1) % server_count;
    free(reading);
    return is_answered;
}

static void resolve(struct client *client)
{
    for (unsigned tries = 0; tries < server_count; tries++) {
        ask(client);
        if (hear(client, PATIENCE_MS))
            return;
    }
}

/* ---- requests ---- */

static void hang_up(struct client *client)
{
    if (client->fd >= 0)
        close(client->fd);
    client->fd = -1;
}

/* Follows a new DNS response, without waiting for one. */
static void refresh(struct client *client)
{
    if (client->fd < 0 || wall_ms() < client->ask_ms)
        return;
    if (client->question_fd < 0)
        ask(client);
    else if ((is_ready(client->question_fd, POLLIN, 0) ||
              wall_ms() >= client->asked_ms + PATIENCE_MS) &&
             hear(client, 0))
        hang_up(client);
}

static bool dial(struct client *client)
{
    struct sockaddr_in address = {.sin_family = AF_INET,
                                  .sin_port = htons(port),
                                  .sin_addr = client->addresses[client->at]};
    int error = 0, one = 1;
    socklen_t size = sizeof error;

    client->fd = socket(AF_INET, SOCK_STREAM | SOCK_NONBLOCK, 0);
    setsockopt(client->fd, IPPROTO_TCP, TCP_NODELAY, &one, sizeof one);
    if (connect(client->fd, (const struct sockaddr *)&address, sizeof address) == 0)
        return true;
    if (errno == EINPROGRESS && is_ready(client->fd, POLLOUT, PATIENCE_MS) &&
        getsockopt(client->fd, SOL_SOCKET, SO_ERROR, &error, &size) == 0 && error == 0)
        return true;
    hang_up(client);
    return false;
}

/* Tries each address, starting with the current one. Resolves again if all fail. */
static bool reach(struct client *client)
{
    for (unsigned round = 0; round < 2; round++) {
        if (client->count == 0 || round > 0)
            resolve(client);
        for (unsigned tries = 0; tries < client->count; tries++) {
            if (dial(client))
                return true;
            client->at = (client->at + 1) % client->count;
        }
    }
    return false;
}

static bool fail(const char *what, const char *more)
{
    pthread_mutex_lock(&lock);
    snprintf(why, sizeof why, "%s %.100s", what, more);
    why[strcspn(why, "\r\n")] = '\0';
    pthread_mutex_unlock(&lock);
    return false;
}

static bool exchange(struct client *client)
{
    char in[16384];
    size_t size = 0, want = 0;

    if (client->fd < 0 && !reach(client))
        return fail("no address answers", "");
    if (send(client->fd, request, strlen(request), MSG_NOSIGNAL) < 0)
        return fail("send:", strerror(errno));
    while (want == 0 || size < want) {
        if (!is_ready(client->fd, POLLIN, PATIENCE_MS))
            return fail("no answer", "");
        ssize_t got = recv(client->fd, in + size, sizeof in - 1 - size, 0);
        if (got <= 0)
            return fail("recv:", got == 0 ? "closed" : strerror(errno));
        size += (size_t)got;
        in[size] = '\0';
        char *end = strstr(in, "\r\n\r\n"), *length = strcasestr(in, "\r\ncontent-length:");
        if (end != NULL && want == 0)
            want = (size_t)(end - in) + 4 +
                   (length != NULL && length < end ? strtoul(length + 17, NULL, 10) : 0);
    }
    if (strcasestr(in, "\r\nconnection: close") != NULL)
        hang_up(client);
    return atoi(in + 9) < 500 || fail("status", in + 9);
}

/* After a failure, the retry or the next request uses another address. */
static bool try_once(struct client *client)
{
    if (exchange(client))
        return true;
    hang_up(client);
    client->at = client->count == 0 ? 0 : (client->at + 1) % client->count;
    return false;
}

static void *run(void *aged)
{
    struct client client = {.fd = -1, .question_fd = -1, .aged = *(unsigned *)aged};

    while (!atomic_load(&is_over)) {
        refresh(&client);
        uint64_t started_ms = wall_ms();
        bool is_retried = !try_once(&client), is_ok = !is_retried || try_once(&client);
        uint64_t took_ms = wall_ms() - started_ms, place = (started_ms - begun_ms) / 100;
        pthread_mutex_lock(&lock);
        struct slot *slot = &slots[place < SLOTS ? place : SLOTS - 1];
        slot->ok += is_ok;
        slot->failed += !is_ok;
        slot->retried += is_retried;
        if (took_ms > slot->longest_ms)
            slot->longest_ms = (unsigned)took_ms;
        pthread_mutex_unlock(&lock);
        usleep(1000 * pause_ms);
    }
    hang_up(&client);
    return NULL;
}

static bool take_servers(char *list)
{
    for (char *rest, *item = strtok_r(list, ",", &rest); item != NULL;
         item = strtok_r(NULL, ",", &rest)) {
        char *colon = strrchr(item, ':');
        if (colon == NULL || server_count == SERVERS_MAX)
            return false;
        *colon = '\0';
        servers[server_count].sin_family = AF_INET;
        servers[server_count].sin_port = htons((uint16_t)atoi(colon + 1));
        if (inet_pton(AF_INET, item, &servers[server_count++].sin_addr) != 1)
            return false;
    }
    return server_count > 0;
}

int main(int argc, char **argv)
{
    int clients = argc > 5 ? atoi(argv[5]) : 8, signal_number;
    struct slot all = {0};
    pthread_t threads[64];
    unsigned aged[64];
    sigset_t set;

    if (argc < 5 || !take_servers(argv[1]) || clients < 1 || clients > 64) {
        fprintf(stderr,
                "usage: roam SERVER[,SERVER] ZONE PORT PATH [CLIENTS [PAUSE_MS]]\n");
        return 2;
    }
    zone = argv[2];
    port = (uint16_t)atoi(argv[3]);
    if (argc > 6)
        pause_ms = (unsigned)atoi(argv[6]);
    snprintf(request, sizeof request, "GET %s HTTP/1.1\r\nhost: demo.example\r\n\r\n",
             argv[4]);
    begun_ms = wall_ms() / 100 * 100;
    sigemptyset(&set);
    sigaddset(&set, SIGTERM);
    sigaddset(&set, SIGINT);
    pthread_sigmask(SIG_BLOCK, &set, NULL);
    for (int i = 0; i < clients; i++) {
        aged[i] = (unsigned)(100 * i / clients);
        pthread_create(&threads[i], NULL, run, &aged[i]);
    }
    sigwait(&set, &signal_number);
    atomic_store(&is_over, true);
    for (int i = 0; i < clients; i++)
        pthread_join(threads[i], NULL);
    for (unsigned i = 0; i < SLOTS; i++) {
        const struct slot *slot = &slots[i];
        if (slot->ok + slot->failed == 0)
            continue;
        printf("%llu %u %u %u %u\n", (unsigned long long)(begun_ms + 100ull * i), slot->ok,
               slot->failed, slot->retried, slot->longest_ms);
        all.ok += slot->ok;
        all.failed += slot->failed;
        all.retried += slot->retried;
    }
    printf("# %u served, %u of them at the second try, %u failed; last trouble: %s\n",
           all.ok, all.retried > all.failed ? all.retried - all.failed : 0, all.failed,
           why[0] == '\0' ? "none" : why);
    return 0;
}
