/* The node's limit on buffered bytes: what is rejected above it, which reads pause, and
 * that traffic resumes even if no memory is freed. */
#include "tests/unit/node/proxy/fixture.h"

#include "node/proxy/downstream/client.h"
#include "node/proxy/exchange/exchange.h"
#include "tests/unit/node/proxy/h2_guest.h"
#include "tests/unit/node/proxy/h2_origin.h"

#define MEMORY_BYTES ((uint64_t)100 << 20) /* 1 %: 1 MiB for buffers */
#define LIMIT_BYTES  ((size_t)1 << 20)
/* A head in pieces: a block of its bytes, another of its parser. */
#define FILLER_BYTES (BLOCK_SMALL + BLOCK_MEDIUM + sizeof(struct client))
#define FILLERS      (LIMIT_BYTES / FILLER_BYTES + 1)

static struct origin origin;
static struct h2_origin h2_origin;
static struct gateway gateway;
static int fillers[FILLERS];

static int set_up(void **state)
{
    (void)state;
    origin_start(&origin, "one");
    h2_origin_start(&h2_origin, 0);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    h2_origin_stop(&h2_origin);
    origin_stop(&origin);
    return 0;
}

static void begin_with(uint64_t memory_bytes, const char *protocol)
{
    static char yaml[4096];
    bool is_h2 = strcmp(protocol, "h2") == 0;
    snprintf(
        yaml, sizeof yaml,
        "apiVersion: gw/v1\nkind: Cluster\nmetadata: {name: c}\n"
        "spec: {overload: {bufferMemory: \"1%%\"}}\n---\n"
        "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
        "spec: {bind: \"127.0.0.1:8080\", protocols: [http/1.1, h2], "
        "limits: {headerTimeout: 60s}}\n---\n"
        "apiVersion: gw/v1\nkind: Service\nmetadata: {name: one}\n"
        "spec: {protocol: %s, endpoints: [{name: a, address: \"127.0.0.1:%u\"}]}\n---\n"
        "apiVersion: gw/v1\nkind: Route\nmetadata: {name: all}\n"
        "spec: {match: {path: {prefix: /}}, service: one}\n",
        protocol, (unsigned)(is_h2 ? h2_origin.port : origin.port));
    gateway_memory_bytes = memory_bytes;
    gateway_start(&gateway, yaml);
    gateway_memory_bytes = 0;
}

static void begin(const char *protocol)
{
    begin_with(MEMORY_BYTES, protocol);
}

static double metric(const char *series)
{
    return gateway_metric(&gateway, series);
}

/* The first chunk arrives before there is an upstream connection, and needs a block that is
 * larger than the whole budget. */
static void a_body_that_cannot_be_kept_is_rejected_not_sent_in_part(void **state)
{
    static char request[BLOCK_SMALL * 2];
    struct answer answer;
    (void)state;

    begin_with(100 * (uint64_t)BLOCK_MEDIUM / 2, "http/1.1");
    snprintf(request, sizeof request,
             "POST /count HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n"
             "%x\r\n%0*d\r\n0\r\n\r\n",
             (unsigned)BLOCK_SMALL + 1, (int)BLOCK_SMALL + 1, 0);
    ask(gateway.port, request, &answer);
    assert_int_equal(answer.status, 503);
    assert_header(&answer, "gw-reason", "overloaded");
    answer_free(&answer);
    gateway_stop(&gateway);
}

static void fill_one(size_t i)
{
    fillers[i] = dial(gateway.port);
    write_text(fillers[i], "GET / HTTP/1.1\r\nHost: a\r\nX: %0*d", (int)BLOCK_TINY, 0);
}

/* Heads that do not end take all there is, and stay. */
static void fill(void)
{
    for (size_t i = 0; i < FILLERS; i++)
        fill_one(i);
    eventually(metric("gw_buffer_bytes") > metric("gw_buffer_limit_bytes"));
}

static void empty(void)
{
    for (size_t i = 0; i < FILLERS; i++)
        close(fillers[i]);
    eventually(metric("gw_buffer_bytes") < 0.8 * metric("gw_buffer_limit_bytes"));
    eventually(metric("gw_reads_waiting") == 0);
}

static void new_work_is_refused_until_there_is_memory(void **state)
{
    struct visitor kept;
    struct answer answer;
    (void)state;
    begin("http/1.1");
    visitor_open(&kept, gateway.port);
    write_text(kept.fd, GET("/head"));
    visitor_read(&kept, false, &answer);
    assert_int_equal(answer.status, 200);
    answer_free(&answer);
    fill();
    assert_int_equal(ask_status(gateway.port, GET("/head")), 503);
    assert_int_equal(
        metric("gw_connections_limited_total{listener=\"http\",limit=\"memory\"}"), 1);
    write_text(kept.fd, GET("/head"));
    visitor_read(&kept, false, &answer);
    assert_int_equal(answer.status, 503);
    assert_string_equal(header_of(&answer, "gw-reason"), "overloaded");
    answer_free(&answer);
    visitor_close(&kept);
    empty();
    assert_int_equal(ask_status(gateway.port, GET("/head")), 200);
    gateway_stop(&gateway);
}

#define READER_MEMORY ((uint64_t)30 << 20) /* 1 %: 300 KiB */
#define READERS       512 /* more than there is room for: each holds 4 KiB at least */

static void clients_that_do_not_read_cannot_exhaust_buffer_memory(void **state)
{
    static int readers[READERS];
    int count = 0;
    (void)state;
    gateway_unread_bytes = 4096;
    begin_with(READER_MEMORY, "http/1.1");
    gateway_unread_bytes = 0;
    /* One more for as long as there is room: of many at once some would be refused for
     * what others hold for a moment only. */
    while (count < READERS && ask_status(gateway.port, GET("/head")) == 200) {
        int little = 4096;
        readers[count] = dial(gateway.port);
        setsockopt(readers[count], SOL_SOCKET, SO_RCVBUF, &little, sizeof little);
        write_text(readers[count++], GET("/endless")); /* and never reads */
    }
    assert_true(count < READERS);
    eventually(metric("gw_buffer_bytes") > 0); /* told once a second */
    assert_true(metric("gw_buffer_bytes") <=
                1.25 * metric("gw_buffer_limit_bytes") +
                    (size_t)(count + 1) *
                        (sizeof(struct client) + sizeof(struct exchange)));
    for (int i = 0; i < count; i++)
        close(readers[i]);
    eventually(ask_status(gateway.port, GET("/head")) == 200);
    gateway_stop(&gateway);
}

#define RESTING_MEMORY ((uint64_t)5 << 20) /* 1 %: 51 KiB */
#define RESTING        200                 /* of half a kilobyte each: more than that */

/* Their clients hold them for as long as allowed, and no other client would be served. */
static void connections_that_rest_give_way(void **state)
{
    static struct visitor resting[RESTING];
    struct answer answer = {.status = 200};
    int count = 0;
    (void)state;
    begin_with(RESTING_MEMORY, "http/1.1");
    for (; count < RESTING && answer.status == 200; count++) {
        visitor_open(&resting[count], gateway.port);
        write_text(resting[count].fd, GET("/head"));
        visitor_read(&resting[count], false, &answer);
        answer_free(&answer);
    }
    assert_int_equal(answer.status, 503);
    assert_true(count > 50);
    eventually(ask_status(gateway.port, GET("/head")) == 200);
    for (int i = 0; i < count; i++)
        visitor_close(&resting[i]);
    gateway_stop(&gateway);
}

#define HALF ((size_t)512 << 10)

/* With nothing becoming free, a body comes by turns; with room, as ever. */
static void a_body_is_not_read_while_memory_is_used_up(void **state)
{
    struct visitor visitor;
    struct answer answer;
    (void)state;
    begin("http/1.1");
    unsigned before = origin.requests;
    visitor_open(&visitor, gateway.port);
    write_text(visitor.fd, "POST /count HTTP/1.1\r\nHost: a\r\nContent-Length: %zu\r\n\r\n",
               2 * HALF);
    eventually(origin.requests > before);
    fill();
    write_filler(visitor.fd, HALF);
    eventually(metric("gw_reads_waited_total") > 0);
    eventually(metric("gw_reads_in_turn_total") > 0);
    empty();
    double turns = metric("gw_reads_in_turn_total");
    write_filler(visitor.fd, HALF);
    visitor_read(&visitor, false, &answer);
    assert_int_equal(answer.status, 200);
    assert_int_equal(strtoul(answer.body, NULL, 10), 2 * HALF);
    assert_int_equal(metric("gw_reads_in_turn_total"), turns);
    answer_free(&answer);
    visitor_close(&visitor);
    gateway_stop(&gateway);
}

static void a_body_ends_though_nothing_becomes_free(void **state)
{
    struct visitor visitor;
    struct answer answer;
    (void)state;
    begin("http/1.1");
    unsigned before = origin.requests;
    visitor_open(&visitor, gateway.port);
    write_text(visitor.fd, "POST /count HTTP/1.1\r\nHost: a\r\nContent-Length: %zu\r\n\r\n",
               HALF);
    eventually(origin.requests > before);
    fill();
    write_filler(visitor.fd, HALF);
    visitor_read(&visitor, false, &answer);
    assert_int_equal(answer.status, 200);
    assert_true(metric("gw_reads_in_turn_total") > 0);
    assert_int_equal(metric("gw_buffers_denied_total"), 0);
    answer_free(&answer);
    visitor_close(&visitor);
    empty();
    gateway_stop(&gateway);
}

/* Takes `size` bytes, or until `series` counts. */
static void take(int fd, size_t size, const char *series)
{
    static char bytes[65536];
    while (size > 0 && (series == NULL || metric(series) == 0)) {
        ssize_t got = TEMP_FAILURE_RETRY(
            recv(fd, bytes, size < sizeof bytes ? size : sizeof bytes, 0));
        assert_true(got > 0);
        size -= (size_t)got;
    }
}

static void a_response_is_not_read_while_memory_is_used_up(const char *protocol,
                                                           const char *request)
{
    begin(protocol);
    int fd = dial(gateway.port);
    write_all(fd, request, strlen(request));
    take(fd, 4096, NULL);
    fill();
    /* Fillers are refused for what the answer holds, and that is free when it next asks, or
     * while it waits. Only when they alone take all there is does it come to a turn. */
    for (size_t i = 0; metric("gw_reads_in_turn_total") == 0; i = (i + 1) % FILLERS) {
        char byte;
        if (recv(fillers[i], &byte, 1, MSG_DONTWAIT) >= 0 || errno != EAGAIN) {
            close(fillers[i]);
            fill_one(i);
        }
        take(fd, 65536, "gw_reads_in_turn_total");
    }
    assert_true(metric("gw_reads_waited_total") > 0);
    empty();
    double turns = metric("gw_reads_in_turn_total");
    take(fd, 16 * HALF, NULL);
    assert_int_equal(metric("gw_reads_in_turn_total"), turns);
    close(fd);
    gateway_stop(&gateway);
}

static void a_response_by_http1_waits(void **state)
{
    (void)state;
    a_response_is_not_read_while_memory_is_used_up("http/1.1", GET("/endless"));
}

static void a_response_by_http2_waits(void **state)
{
    (void)state;
    a_response_is_not_read_while_memory_is_used_up("h2", GET("/size/900000000"));
}

/* A stream's window stays shut; it is opened by turns, and the call ends. */
static void a_stream_waits_and_ends(void **state)
{
    static struct guest guest;
    (void)state;
    begin("http/1.1");
    guest_open(&guest, gateway.port);
    assert_int_equal(guest_get(&guest, "/head")->status, 200);
    fill();
    /* New calls are refused, by a stream too. */
    assert_int_equal(guest_get(&guest, "/head")->status, 503);
    empty();
    struct guest_call *call = guest_ask_with(&guest, "POST", "/count", NULL, HALF, NULL, 0);
    GUEST_WAIT(&guest, call->body_left < HALF);
    fill();
    GUEST_WAIT(&guest, call->is_closed);
    assert_int_equal(call->status, 200);
    assert_true(metric("gw_reads_in_turn_total") > 0);
    guest_close(&guest);
    empty();
    gateway_stop(&gateway);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_body_that_cannot_be_kept_is_rejected_not_sent_in_part),
        cmocka_unit_test(new_work_is_refused_until_there_is_memory),
        cmocka_unit_test(clients_that_do_not_read_cannot_exhaust_buffer_memory),
        cmocka_unit_test(connections_that_rest_give_way),
        cmocka_unit_test(a_body_is_not_read_while_memory_is_used_up),
        cmocka_unit_test(a_body_ends_though_nothing_becomes_free),
        cmocka_unit_test(a_response_by_http1_waits),
        cmocka_unit_test(a_response_by_http2_waits),
        cmocka_unit_test(a_stream_waits_and_ends),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
