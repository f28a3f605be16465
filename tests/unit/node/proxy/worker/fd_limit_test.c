/* A worker that runs out of sockets: which connections are evicted, which never are, and
 * that no endpoint is blamed. */
#include "tests/unit/node/proxy/fixture.h"

#include "node/proxy/downstream/reclaim.h"
#include "node/proxy/worker/fd_limit.h"
#include "tests/unit/node/proxy/h2_guest.h"

#include <netinet/tcp.h>

#define DESCRIPTORS 64
#define LIMIT       48 /* three quarters of them */
#define FULL        36 /* and of those */
#define MANY        (3 * DESCRIPTORS)

static struct origin origin;
static struct gateway gateway;

static int set_up(void **state)
{
    (void)state;
    origin_start(&origin, "one");
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    origin_stop(&origin);
    return 0;
}

static void begin(void)
{
    static char yaml[2048];
    snprintf(yaml, sizeof yaml,
             "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
             "spec: {bind: \"127.0.0.1:8080\", protocols: [http/1.1, h2], "
             "limits: {headerTimeout: 120s, idle: 120s}}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: one}\n"
             "spec: {endpoints: [{name: a, address: \"127.0.0.1:%u\"}]}\n---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: all}\n"
             "spec: {match: {path: {prefix: /}}, service: one, timeout: 120s}\n---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: guarded}\n"
             "spec: {match: {path: {prefix: /guarded}}, service: one, "
             "auth: {forward: {service: one, timeout: 50ms, onError: allow}}}\n",
             (unsigned)origin.port);
    gateway_descriptors = DESCRIPTORS;
    gateway_start(&gateway, yaml);
    assert_int_equal(gateway_metric(&gateway, "gw_sockets_limit"), LIMIT);
}

static double limited(const char *limit)
{
    char series[128];
    snprintf(series, sizeof series,
             "gw_connections_limited_total{listener=\"http\",limit=\"%s\"}", limit);
    return gateway_metric(&gateway, series);
}

static int status_on(struct visitor *visitor)
{
    struct answer answer;
    write_text(visitor->fd, GET("/head"));
    visitor_read(visitor, false, &answer);
    answer_free(&answer);
    return answer.status;
}

static bool is_ended(int fd)
{
    char byte;
    const ssize_t got = recv(fd, &byte, 1, MSG_DONTWAIT);
    return got == 0 || (got < 0 && errno == ECONNRESET);
}

static void close_all(const int *fds, size_t count)
{
    for (size_t i = 0; i < count; i++)
        close(fds[i]);
}

static void only_the_oldest_connections_with_incomplete_headers_are_closed(void **state)
{
    static struct guest guest;
    struct visitor kept;
    int slow[MANY];
    (void)state;
    begin();
    visitor_open(&kept, gateway.port);
    assert_int_equal(status_on(&kept), 200);
    unsigned before = origin.requests;
    int hanging = dial(gateway.port);
    write_text(hanging, GET("/hang"));
    guest_open(&guest, gateway.port);
    struct guest_call *call = guest_ask_with(&guest, "GET", "/hang", NULL, 0, NULL, 0);
    GUEST_WAIT(&guest, origin.requests == before + 2);

    for (size_t i = 0; i < MANY; i++) {
        slow[i] = dial(gateway.port);
        write_text(slow[i], i % 2 == 0 ? "GET / HTTP/1.1\r\nX: " : "P");
        assert_int_equal(status_on(&kept), 200); /* and the earlier ones have been read */
    }
    assert_int_equal(ask_status(gateway.port, GET("/head")), 200);
    assert_true(limited("displaced") >= MANY - FULL);
    assert_int_equal(limited("sockets"), 0);
    eventually(is_ended(slow[0]) && is_ended(slow[1]));
    assert_false(is_ended(slow[MANY - 1]));
    assert_int_equal(status_on(&kept), 200);
    assert_false(is_ended(hanging));
    assert_int_equal(guest_get(&guest, "/head")->status, 200);
    assert_false(call->is_closed);
    close_all(slow, MANY);
    close(hanging);
    guest_close(&guest);
    visitor_close(&kept);
    gateway_stop(&gateway);
}

/* Its one stream is no call yet. */
static void a_head_of_http2_that_does_not_end_makes_way(void **state)
{
    static const char begun[] = "PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
                                "\0\0\0\4\0\0\0\0\0"      /* SETTINGS */
                                "\0\1\0\1\5\0\0\0\1\x82"; /* HEADERS, 1 byte of 256 */
    int slow[MANY];
    char first; /* of its settings: it has read what came */
    (void)state;
    begin();
    for (size_t i = 0; i < MANY; i++) {
        slow[i] = dial(gateway.port);
        write_all(slow[i], begun, sizeof begun - 1);
        assert_int_equal(TEMP_FAILURE_RETRY(recv(slow[i], &first, 1, 0)), 1);
    }
    assert_int_equal(ask_status(gateway.port, GET("/head")), 200);
    assert_int_equal(limited("sockets"), 0);
    close_all(slow, MANY);
    gateway_stop(&gateway);
}

static void a_keep_alive_connection_is_reclaimed_only_after_an_idle_time(void **state)
{
    static struct visitor resting[FULL - 1]; /* and one to the origin */
    (void)state;
    begin();
    const uint64_t begun_ms = time_monotonic_ms();
    for (size_t i = 0; i < FULL - 1; i++) {
        visitor_open(&resting[i], gateway.port);
        assert_int_equal(status_on(&resting[i]), 200);
    }
    eventually(ask_status(gateway.port, GET("/head")) == 200);
    /* Never sooner, but for the loop's clock being that of its turn's beginning. */
    assert_true(time_monotonic_ms() - begun_ms >= RECLAIM_IDLE_MS / 2);
    eventually(is_ended(resting[0].fd));
    assert_int_equal(status_on(&resting[FULL - 2]), 200);
    for (size_t i = 0; i < FULL - 1; i++)
        visitor_close(&resting[i]);
    gateway_stop(&gateway);
}

static void with_all_at_work_requests_are_refused_and_no_endpoint_is_blamed(void **state)
{
    static struct guest guest;
    struct answer answer;
    (void)state;
    begin();
    unsigned before = origin.requests;
    guest_open(&guest, gateway.port);
    for (size_t i = 0; i < LIMIT - 1; i++)
        guest_ask_with(&guest, "GET", "/hang", NULL, 0, NULL, 0);
    GUEST_WAIT(&guest, origin.requests == before + LIMIT - 1);

    const struct guest_call *call = guest_get(&guest, "/head");
    assert_int_equal(call->status, 503);
    assert_non_null(strstr(call->head, "overloaded"));
    ask(gateway.port, GET("/head"), &answer);
    assert_int_equal(answer.status, 503);
    assert_header(&answer, "gw-reason", "overloaded");
    answer_free(&answer);
    assert_int_equal(limited("sockets"), 1);
    eventually(gateway_metric(&gateway, "gw_sockets_denied_total") == 1);
    assert_int_equal(gateway_metric(&gateway, "gw_sockets_open"), LIMIT);
    assert_int_equal(gateway_metric(&gateway,
                                    "gw_upstream_requests_total{service=\"one\",endpoint="
                                    "\"a\",region=\"\",outcome=\"cancelled\"}"),
                     1);
    assert_int_equal(guest_get(&guest, "/guarded")->status, 403);

    guest_close(&guest);
    eventually(ask_status(gateway.port, GET("/head")) == 200);
    eventually(gateway_metric(&gateway, "gw_sockets_open") == 1);
    gateway_stop(&gateway);
}

/* Otherwise a spike would block all new clients for as long as `pool.idle`. */
static void idle_connections_to_endpoints_make_way(void **state)
{
    static struct guest guest;
    const struct guest_call *calls[LIMIT - 1];
    (void)state;
    begin();
    guest_open(&guest, gateway.port);
    /* In one write, so that none is over before the last has its connection. */
    for (size_t i = 0; i < LIMIT - 1; i++)
        calls[i] = guest_ask_with(&guest, "GET", "/head", NULL, 0, NULL, 0);
    const int on = 1, off = 0;
    setsockopt(guest.fd, IPPROTO_TCP, TCP_CORK, &on, sizeof on);
    guest_turn(&guest, 0);
    setsockopt(guest.fd, IPPROTO_TCP, TCP_CORK, &off, sizeof off);
    for (size_t i = 0; i < LIMIT - 1; i++)
        GUEST_WAIT(&guest, calls[i]->is_closed);
    guest_close(&guest);
    eventually(ask_status(gateway.port, GET("/head")) == 200);
    gateway_stop(&gateway);
}

/* Sends a byte on each connection, then a request from a new client. */
static bool drip(const struct guest *guests, size_t count)
{
    for (size_t i = 0; i < count; i++)
        send(guests[i].fd, "a", 1, MSG_NOSIGNAL);
    ask_status(gateway.port, GET("/head"));
    return true;
}

/* Frames that ask for nothing put off `idle`, but are no call. */
static void http2_rests_though_bytes_come(void **state)
{
    static struct guest guests[FULL - 1];
    (void)state;
    begin();
    for (size_t i = 0; i < FULL - 1; i++) {
        guest_open(&guests[i], gateway.port);
        assert_int_equal(guest_get(&guests[i], "/head")->status, 200);
        guest_turn(&guests[i], 0);
        /* A frame of no known type and 16,000 bytes. */
        send(guests[i].fd, "\0\x3e\x80\xf0\0\0\0\0\0", 9, MSG_NOSIGNAL);
    }
    eventually(drip(guests, FULL - 1) && limited("displaced") > 0);
    for (size_t i = 0; i < FULL - 1; i++)
        guest_close(&guests[i]);
    gateway_stop(&gateway);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(only_the_oldest_connections_with_incomplete_headers_are_closed),
        cmocka_unit_test(a_head_of_http2_that_does_not_end_makes_way),
        cmocka_unit_test(a_keep_alive_connection_is_reclaimed_only_after_an_idle_time),
        cmocka_unit_test(with_all_at_work_requests_are_refused_and_no_endpoint_is_blamed),
        cmocka_unit_test(idle_connections_to_endpoints_make_way),
        cmocka_unit_test(http2_rests_though_bytes_come),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
