/* The DNS responder thread, queried over loopback. */
#include "node/steer/responder.h"

#include "tests/lib/dns_reader.h"
#include "tests/unit/node/steer/fixture.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <unistd.h>

static struct responder *responder;
static char dns_listen[64], agent_listen[64];
static uint16_t dns_port, agent_port;
static struct node_table node_table;
static struct dns_reading reading;

static struct sockaddr_in at(uint16_t port)
{
    struct sockaddr_in address = {.sin_family = AF_INET, .sin_port = htons(port)};
    address.sin_addr.s_addr = htonl(INADDR_LOOPBACK);
    return address;
}

/* A port that was free for both TCP and UDP a moment ago. */
static uint16_t free_port(void)
{
    struct sockaddr_in address = at(0);
    socklen_t size = sizeof address;
    int fd = socket(AF_INET, SOCK_STREAM, 0);

    assert_int_equal(bind(fd, (struct sockaddr *)&address, size), 0);
    assert_int_equal(getsockname(fd, (struct sockaddr *)&address, &size), 0);
    close(fd);
    return ntohs(address.sin_port);
}

static int setup(void **state)
{
    struct error err = ERROR_NONE;
    (void)state;

    signal(SIGPIPE, SIG_IGN);
    for (int tries = 0; tries < 20; tries++) {
        dns_port = free_port();
        agent_port = free_port();
        snprintf(dns_listen, sizeof dns_listen, ":%u", dns_port);
        snprintf(agent_listen, sizeof agent_listen, "127.0.0.1:%u", agent_port);
        const struct responder_options options = {dns_listen, agent_listen};
        err = ERROR_NONE;
        if (responder_open(&options, &responder, &err) == GW_OK)
            return 0;
    }
    print_message("%s\n", err.text);
    return 1;
}

static int teardown(void **state)
{
    (void)state;
    responder_close(responder);
    return 0;
}

static void tell(const char *line)
{
    cast_nodes(&node_table, "eu-1 us-1");
    assert_true(responder_set_steer_config(responder, cast_steer_config(CAST_CLUSTER)));
    assert_true(responder_set_node_table(responder, &node_table, line));
}

static int dial(int type, uint16_t port)
{
    const struct sockaddr_in address = at(port);
    int fd = socket(AF_INET, type, 0);

    assert_int_equal(connect(fd, (const struct sockaddr *)&address, sizeof address), 0);
    return fd;
}

static size_t dns_query(uint8_t *out)
{
    return dns_ask(&(struct dns_asking){.name = "gw.test", .type = "A"}, out);
}

/* Until there is an answer: datagrams may get lost. */
static void ask(int fd)
{
    uint8_t sent[600], got[4096];
    size_t size = dns_query(sent);
    struct pollfd waiting = {.fd = fd, .events = POLLIN};

    for (int tries = 0; tries < 100; tries++) {
        assert_int_equal(send(fd, sent, size, 0), size);
        if (poll(&waiting, 1, 200) == 1) {
            ssize_t count = recv(fd, got, sizeof got, 0);
            assert_true(count > 0 && dns_read(got, (size_t)count, &reading));
            return;
        }
    }
    fail_msg("no answer");
}

static void answers_datagrams(void **state)
{
    int fd = dial(SOCK_DGRAM, dns_port);
    (void)state;

    ask(fd);
    assert_int_equal(reading.code, 2); /* nothing is known yet */
    tell("up");
    do /* the mail is on its way */
        ask(fd);
    while (reading.code != 0);
    assert_int_equal(reading.counts[0], 2);
    close(fd);
}

static void read_all(int fd, void *out, size_t size)
{
    for (size_t got = 0; got < size;) {
        ssize_t count = read(fd, (char *)out + got, size - got);
        assert_true(count > 0);
        got += (size_t)count;
    }
}

static void read_answer(int fd)
{
    uint8_t size[2], got[8192];

    read_all(fd, size, 2);
    read_all(fd, got, (size_t)size[0] << 8 | size[1]);
    assert_true(dns_read(got, (size_t)size[0] << 8 | size[1], &reading));
}

static void answers_many_questions_of_a_connection_however_cut(void **state)
{
    uint8_t sent[1200];
    size_t size = dns_query(sent + 2);
    int fd = dial(SOCK_STREAM, dns_port);
    (void)state;

    sent[0] = 0;
    sent[1] = (uint8_t)size;
    size += 2;
    memcpy(sent + size, sent, size);
    for (size_t i = 0; i < size + 1; i++)
        assert_int_equal(write(fd, sent + i, 1), 1);
    assert_int_equal(write(fd, sent + size + 1, size - 1), size - 1);
    read_answer(fd);
    read_answer(fd);
    assert_int_equal(reading.code, 2);
    close(fd);
}

static bool is_closed(int fd)
{
    struct pollfd waiting = {.fd = fd, .events = POLLIN};
    char byte;

    return poll(&waiting, 1, 5000) == 1 && read(fd, &byte, 1) <= 0;
}

static void ends_connections_that_ask_nothing_sensible(void **state)
{
    static const char *const sent[] = {"\xff\xff", "GET / HTTP/1.1\r\n\r\n", "\0\5abcde",
                                       "\0\0\0\0"};
    static const size_t sizes[] = {2, 18, 7, 4};
    (void)state;

    for (int i = 0; i < 4; i++) {
        int fd = dial(SOCK_STREAM, dns_port);
        assert_int_equal(write(fd, sent[i], sizes[i]), sizes[i]);
        assert_true(is_closed(fd));
        close(fd);
    }
}

static void idle_connections_do_not_block_a_new_client(void **state)
{
    int idle[300];
    uint8_t sent[600];
    size_t size = dns_query(sent + 2);
    (void)state;

    for (int i = 0; i < 300; i++)
        idle[i] = dial(SOCK_STREAM, dns_port);
    int fd = dial(SOCK_STREAM, dns_port);
    sent[0] = 0;
    sent[1] = (uint8_t)size;
    assert_int_equal(write(fd, sent, size + 2), size + 2);
    read_answer(fd);
    assert_true(is_closed(idle[0]));
    assert_true(atomic_load(&responder_counts(responder)->evicted) >= 170);
    close(fd);
    for (int i = 0; i < 300; i++)
        close(idle[i]);
}

/* What the agent says, all of it. */
static void agent(const char *send, char *out, size_t room)
{
    int fd = dial(SOCK_STREAM, agent_port);
    size_t got = 0;
    ssize_t count;

    if (send != NULL)
        assert_int_equal(write(fd, send, strlen(send)), strlen(send));
    while ((count = read(fd, out + got, room - 1 - got)) > 0)
        got += (size_t)count;
    assert_int_equal(count, 0); /* an end, not a reset */
    out[got] = '\0';
    close(fd);
}

static void tells_load_balancers_a_line(void **state)
{
    char said[200];
    (void)state;

    agent(NULL, said, sizeof said);
    assert_string_equal(said, "down\n");
    tell("ready up 80%");
    do
        agent("backend/server\n", said, sizeof said);
    while (strcmp(said, "down\n") == 0);
    assert_string_equal(said, "ready up 80%\n");
}

static void a_flood_is_limited_and_counted(void **state)
{
    const struct responder_counts *counts = responder_counts(responder);
    uint8_t sent[600];
    size_t size = dns_query(sent);
    int fd = dial(SOCK_DGRAM, dns_port);
    (void)state;

    tell("up");
    while (atomic_load(&counts->limited) < 100 || atomic_load(&counts->shortened) < 100)
        send(fd, sent, size, MSG_DONTWAIT);
    close(fd);
    fd = dial(SOCK_STREAM, dns_port); /* TCP cannot be forged */
    memmove(sent + 2, sent, size);
    sent[0] = 0;
    sent[1] = (uint8_t)size;
    assert_int_equal(write(fd, sent, size + 2), size + 2);
    read_answer(fd);
    assert_int_equal(reading.code, 0);
    assert_int_equal(reading.counts[0], 2);
    close(fd);
}

static void a_network_gets_as_many_answers_as_the_cluster_says(void **state)
{
    const struct responder_counts *counts = responder_counts(responder);
    int fd = dial(SOCK_DGRAM, dns_port);
    unsigned whole = 0;
    (void)state;

    tell("up");
    assert_true(responder_set_steer_config(
        responder,
        cast_steer_config("apiVersion: gw/v1\nkind: Cluster\nmetadata: {name: shop}\n"
                          "spec: {dns: {zone: gw.test, rate: 5/1h}}\n")));
    for (int i = 0; i < 20 && atomic_load(&counts->shortened) == 0; i++) {
        ask(fd);
        whole += reading.counts[0] > 0;
    }
    assert_true(atomic_load(&counts->shortened) > 0);
    assert_in_range(whole, 1, 5);
    close(fd);
}

static void a_port_in_use_is_said_so(void **state)
{
    struct responder *second = NULL;
    struct error err = ERROR_NONE;
    char other[64];
    (void)state;

    const struct responder_options both = {dns_listen, NULL};
    assert_int_equal(responder_open(&both, &second, &err), GW_LOCKED);
    assert_non_null(strstr(err.text, "open the DNS port"));
    snprintf(other, sizeof other, "127.0.0.1:%u", free_port());
    const struct responder_options agent_only = {other, agent_listen};
    err = ERROR_NONE;
    assert_int_equal(responder_open(&agent_only, &second, &err), GW_LOCKED);
    assert_null(second);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define T(test) cmocka_unit_test_setup_teardown(test, setup, teardown)
        T(answers_datagrams),
        T(answers_many_questions_of_a_connection_however_cut),
        T(ends_connections_that_ask_nothing_sensible),
        T(idle_connections_do_not_block_a_new_client),
        T(tells_load_balancers_a_line),
        T(a_flood_is_limited_and_counted),
        T(a_network_gets_as_many_answers_as_the_cluster_says),
        T(a_port_in_use_is_said_so),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
