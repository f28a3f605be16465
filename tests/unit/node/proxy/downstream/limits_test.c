/* A Listener's limits: which connections are rejected or closed, and that each is
 * counted. Memory limits are in memory_test.c. */
#include "tests/unit/node/proxy/fixture.h"

#include "node/proxy/downstream/client.h"
#include "tests/unit/node/proxy/h2_guest.h"

#include <poll.h>
#include <sys/resource.h>

static struct origin origin;
static struct gateway gateway;

static int set_up(void **state)
{
    struct rlimit limit;
    (void)state;
    if (getrlimit(RLIMIT_NOFILE, &limit) == 0) {
        limit.rlim_cur = limit.rlim_max < 8192 ? limit.rlim_max : 8192;
        setrlimit(RLIMIT_NOFILE, &limit);
    }
    origin_start(&origin, "one");
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    origin_stop(&origin);
    return 0;
}

/* `listener`: more of its spec, as ", limits: {…}". */
static const char *yaml_of(const char *listener, const char *cluster)
{
    static char yaml[4096];
    snprintf(yaml, sizeof yaml,
             "apiVersion: gw/v1\nkind: Cluster\nmetadata: {name: c}\nspec: {%s}\n---\n"
             "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
             "spec: {bind: \"127.0.0.1:8080\", protocols: [http/1.1]%s}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: one}\n"
             "spec: {endpoints: [{name: a, address: \"127.0.0.1:%u\"}]}\n---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: all}\n"
             "spec: {match: {path: {prefix: /}}, service: one}\n",
             cluster, listener, (unsigned)origin.port);
    return yaml;
}

static double limited(const char *limit)
{
    char series[128];
    snprintf(series, sizeof series,
             "gw_connections_limited_total{listener=\"http\",limit=\"%s\"}", limit);
    return gateway_metric(&gateway, series);
}

/* Whether the other side ended the connection. */
static bool is_ended(int fd)
{
    char byte;
    ssize_t got = TEMP_FAILURE_RETRY(recv(fd, &byte, 1, 0));
    return got == 0 || (got < 0 && errno != EAGAIN);
}

static bool is_served(int fd)
{
    char answer[4096];
    write_text(fd, GET("/head"));
    ssize_t size = TEMP_FAILURE_RETRY(recv(fd, answer, sizeof answer, 0));
    return size > 12 && memcmp(answer, "HTTP/1.1 200", 12) == 0;
}

static void a_client_has_no_more_connections_than_it_may(void **state)
{
    (void)state;
    gateway_start(&gateway, yaml_of(", limits: {addressConnections: 2}", ""));
    int one = dial(gateway.port), two = dial(gateway.port), three = dial(gateway.port);
    assert_true(is_served(one));
    assert_true(is_served(two));
    assert_true(is_ended(three));
    assert_int_equal(limited("address_connections"), 1);

    close(one);
    bool is_let_in = false;
    for (int i = 0; i < 1000 && !is_let_in; i++) {
        close(three);
        three = dial(gateway.port);
        is_let_in = is_served(three);
    }
    assert_true(is_let_in);
    close(two);
    close(three);
    gateway_stop(&gateway);
}

static void a_trusted_proxy_is_many_clients(void **state)
{
    (void)state;
    gateway_start(&gateway, yaml_of(", trustedProxies: [127.0.0.0/8], limits: "
                                    "{addressConnections: 1}",
                                    ""));
    int one = dial(gateway.port), two = dial(gateway.port);
    assert_true(is_served(one));
    assert_true(is_served(two));
    close(one);
    close(two);
    gateway_stop(&gateway);
}

static void a_full_listener_says_so(void **state)
{
    (void)state;
    gateway_start(&gateway, yaml_of(", limits: {connections: 1}", ""));
    int one = dial(gateway.port);
    assert_true(is_served(one));
    assert_int_equal(ask_status(gateway.port, GET("/head")), 503);
    assert_int_equal(limited("connections"), 1);
    close(one);
    gateway_stop(&gateway);
}

static void a_head_must_come_in_time(void **state)
{
    (void)state;
    gateway_start(&gateway, yaml_of(", limits: {headerTimeout: 50ms}", ""));
    int silent = dial(gateway.port), slow = dial(gateway.port);
    write_text(slow, "GET / HTTP/1.1\r\nHost: a\r\n");
    assert_true(is_ended(silent));
    assert_true(is_ended(slow));
    assert_int_equal(limited("header_timeout"), 2);
    close(silent);
    close(slow);
    gateway_stop(&gateway);
}

static void a_body_must_come_as_fast_as_the_listener_says(void **state)
{
    struct visitor visitor;
    struct answer answer;
    (void)state;
    gateway_start(&gateway, yaml_of(", limits: {bodyRate: 1MiB}", ""));
    visitor_open(&visitor, gateway.port);
    unsigned before = origin.requests;
    write_text(visitor.fd, "POST /count HTTP/1.1\r\nHost: a\r\n"
                           "Content-Length: 120000\r\n\r\n");
    eventually(origin.requests > before);
    /* Ten times what is asked for by default, until there is an answer. */
    struct pollfd answered = {.fd = visitor.fd, .events = POLLIN};
    for (int i = 0; i < 120 && TEMP_FAILURE_RETRY(poll(&answered, 1, 100)) == 0; i++)
        write_filler(visitor.fd, 1000);
    visitor_read(&visitor, false, &answer);
    assert_int_equal(answer.status, 408);
    assert_string_equal(header_of(&answer, "gw-reason"), "request_timeout");
    answer_free(&answer);
    assert_true(is_ended(visitor.fd));
    assert_int_equal(limited("body_rate"), 1);
    visitor_close(&visitor);
    gateway_stop(&gateway);
}

/* Says a little of its body, and then nothing for long. */
static ssize_t read_little(nghttp2_session *session, int32_t id, uint8_t *buf,
                           size_t length, uint32_t *flags, nghttp2_data_source *source,
                           void *user_data)
{
    bool *has_said = source->ptr;
    (void)session, (void)id, (void)length, (void)flags, (void)user_data;
    if (*has_said)
        return NGHTTP2_ERR_DEFERRED;
    *has_said = true;
    memcpy(buf, "begun", 5);
    return 5;
}

static struct guest_call *begin_body(struct guest *guest, bool *has_said, const char *type)
{
    const nghttp2_nv fields[] = {
        GUEST_NV(":method", "POST"),    GUEST_NV(":scheme", "http"),
        GUEST_NV(":authority", "a"),    GUEST_NV(":path", "/count"),
        GUEST_NV("content-type", type),
    };
    nghttp2_data_provider provider = {.source = {.ptr = has_said},
                                      .read_callback = read_little};
    struct guest_call *call = &guest->calls[guest->count++];
    call->id = nghttp2_submit_request(guest->session, NULL, fields, 5, &provider, NULL);
    return call;
}

static void so_must_the_body_of_a_stream(void **state)
{
    static struct guest guest, held;
    static char yaml[4096];
    bool has_said = false, has_said_too = false;
    struct error err = ERROR_NONE;
    int still_fd; /* never accepts */
    (void)state;
    assert_int_equal(listener_open_fd(SLICE("127.0.0.1:0"), &still_fd, &err), GW_OK);
    listen(still_fd, 8);
    snprintf(yaml, sizeof yaml,
             "%s---\napiVersion: gw/v1\nkind: Service\nmetadata: {name: still}\n"
             "spec: {endpoints: [{name: a, address: \"127.0.0.1:%u\"}]}\n---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: still}\n"
             "spec: {match: {path: {prefix: /still}}, service: still, bodyBytes: 100MiB}\n",
             yaml_of(", limits: {bodyRate: 1KiB}", ""), (unsigned)port_of(still_fd));
    memcpy(strstr(yaml, "protocols: [http/1.1]"), "protocols: [h2]      ", 21);
    gateway_start(&gateway, yaml);
    guest_open(&guest, gateway.port);
    guest_open(&held, gateway.port);
    struct guest_call *slow = begin_body(&guest, &has_said, "text/plain");
    struct guest_call *grpc = begin_body(&guest, &has_said_too, "application/grpc");
    /* It is the upstream that does not take this one. */
    struct guest_call *blocked =
        guest_ask_with(&held, "POST", "/still", NULL, 30000000, NULL, 0);
    uint64_t until_ms = time_monotonic_ms() + 1000u * WAIT_S;
    while (!slow->is_closed && time_monotonic_ms() < until_ms) {
        guest_turn(&guest, 5);
        guest_turn(&held, 5);
    }
    assert_int_equal(slow->status, 408);
    assert_non_null(strstr(slow->head, "gw-reason: request_timeout\n"));
    assert_int_equal(limited("body_rate"), 1);
    /* Only that stream. */
    assert_int_equal(guest_get(&guest, "/head")->status, 200);
    assert_false(grpc->is_closed);
    assert_int_equal(guest_get(&held, "/head")->status, 200);
    assert_false(blocked->is_closed);
    guest_close(&guest);
    guest_close(&held);
    gateway_stop(&gateway);
    close(still_fd);
}

static void a_client_that_does_not_read_is_ended(void **state)
{
    char byte;
    (void)state;
    gateway_start(&gateway, yaml_of(", limits: {writeStall: 100ms}", ""));
    int fd = dial(gateway.port);
    write_text(fd, GET("/endless"));
    eventually(limited("write_stall") == 1);
    while (TEMP_FAILURE_RETRY(recv(fd, &byte, 1, 0)) > 0)
        ;
    close(fd);
    gateway_stop(&gateway);
}

static void a_connection_may_be_idle_for_so_long(void **state)
{
    struct visitor visitor;
    struct answer answer;
    (void)state;
    gateway_start(&gateway, yaml_of(", limits: {idle: 50ms}", ""));
    visitor_open(&visitor, gateway.port);
    write_text(visitor.fd, GET("/"));
    visitor_read(&visitor, false, &answer);
    assert_int_equal(answer.status, 200);
    assert_header(&answer, "connection", NULL);
    answer_free(&answer);
    assert_true(visitor_is_closed(&visitor));
    assert_int_equal(limited("idle"), 1);
    visitor_close(&visitor);
    gateway_stop(&gateway);
}

#define FIVE_BYTES(path) \
    "POST " path " HTTP/1.1\r\nHost: a\r\nContent-Length: 5\r\n\r\nhello"

static void a_route_may_take_a_larger_body_than_its_listener(void **state)
{
    char yaml[8192];
    (void)state;
    snprintf(yaml, sizeof yaml,
             "%s---\napiVersion: gw/v1\nkind: Route\nmetadata: {name: large}\n"
             "spec: {match: {path: {prefix: /echo}}, service: one, bodyBytes: 5B}\n",
             yaml_of(", limits: {bodyBytes: 4B}", ""));
    gateway_start(&gateway, yaml);
    assert_int_equal(ask_status(gateway.port, FIVE_BYTES("/count")), 413);
    assert_int_equal(ask_status(gateway.port, FIVE_BYTES("/echo")), 200);
    gateway_stop(&gateway);
}

#define IDLE 1000

static void idle_connections_hold_no_buffers(void **state)
{
    static int idle[IDLE];
    (void)state;
    gateway_start(&gateway, yaml_of("", ""));
    for (int i = 0; i < IDLE; i++) {
        idle[i] = dial(gateway.port);
        assert_true(is_served(idle[i]));
    }
    /* Nothing but what each connection itself is, which is less than a kilobyte. */
    assert_true(sizeof(struct client) < 1024);
    eventually(gateway_metric(&gateway, "gw_buffer_bytes") == IDLE * sizeof(struct client));
    for (int i = 0; i < IDLE; i++)
        close(idle[i]);
    eventually(gateway_metric(&gateway, "gw_buffer_bytes") == 0);
    gateway_stop(&gateway);
}

/* What may be configured holds. */
static void the_largest_head_that_a_listener_may_take_goes_through(void **state)
{
    struct answer answer;
    struct visitor visitor;
    char value[400];
    (void)state;
    gateway_start(&gateway,
                  yaml_of(", limits: {headerBytes: 112KiB, headerCount: 240}", ""));
    visitor_open(&visitor, gateway.port);
    memset(value, 'v', sizeof value);
    write_text(visitor.fd, "GET /count HTTP/1.1\r\nHost: a\r\n");
    for (int i = 0; i < 239; i++)
        write_text(visitor.fd, "X-%d: %.*s\r\n", i, (int)sizeof value, value);
    write_text(visitor.fd, "\r\n");
    visitor_read(&visitor, false, &answer);
    assert_int_equal(answer.status, 200);
    answer_free(&answer);
    visitor_close(&visitor);
    gateway_stop(&gateway);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_client_has_no_more_connections_than_it_may),
        cmocka_unit_test(a_trusted_proxy_is_many_clients),
        cmocka_unit_test(a_full_listener_says_so),
        cmocka_unit_test(a_head_must_come_in_time),
        cmocka_unit_test(a_body_must_come_as_fast_as_the_listener_says),
        cmocka_unit_test(so_must_the_body_of_a_stream),
        cmocka_unit_test(a_client_that_does_not_read_is_ended),
        cmocka_unit_test(the_largest_head_that_a_listener_may_take_goes_through),
        cmocka_unit_test(idle_connections_hold_no_buffers),
        cmocka_unit_test(a_connection_may_be_idle_for_so_long),
        cmocka_unit_test(a_route_may_take_a_larger_body_than_its_listener),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
