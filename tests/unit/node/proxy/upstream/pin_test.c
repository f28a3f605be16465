/* NTLM and Negotiate: an authenticated upstream connection serves only its client. The test
 * plays the upstreams itself, so it sees which connection carries each request. */
#include "tests/unit/node/proxy/fixture.h"
#include "tests/unit/node/proxy/h2_guest.h"
#include "tests/unit/node/proxy/h2_origin.h"

#include "node/proxy/upstream/pin.h"
#include "node/proxy/worker/worker_internal.h"

#define SERVERS   3
#define LINKS_MAX 64
#define OK        "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"
#define CHALLENGE                                                                  \
    "HTTP/1.1 401 No\r\nWWW-Authenticate: Basic realm=a, NTLM\r\nContent-Length: " \
    "0\r\n\r\n"
#define LOGIN "Authorization: NTLM abcd\r\n"

static struct gateway gateway;
/* The servers' listening sockets, then the connections that they accepted. */
static struct pollfd sockets[SERVERS + LINKS_MAX];
static unsigned socket_count;

static const char *yaml_of(const char *service, const char *route)
{
    static char yaml[4096];
    snprintf(yaml, sizeof yaml,
             "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
             "spec: {bind: \"127.0.0.1:8080\", trustedProxies: [127.0.0.1]}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: one}\n"
             "spec: {endpoints: [{name: a, address: \"127.0.0.1:%u\"},"
             " {name: b, address: \"127.0.0.1:%u\"}]%s}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: two}\n"
             "spec: {endpoints: [{name: c, address: \"127.0.0.1:%u\"}],"
             " pool: {connections: 1}}\n---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: two}\n"
             "spec: {match: {path: {prefix: /two}}, service: two}\n---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: all}\nspec: {%s}\n",
             port_of(sockets[0].fd), port_of(sockets[1].fd), service,
             port_of(sockets[2].fd), route);
    return yaml;
}

static int set_up(void **state)
{
    struct error err;
    (void)state;
    for (socket_count = 0; socket_count < SERVERS; socket_count++) {
        sockets[socket_count].events = POLLIN;
        assert_int_equal(
            listener_open_fd(SLICE("127.0.0.1:0"), &sockets[socket_count].fd, &err), GW_OK);
    }
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    gateway_stop(&gateway);
    while (socket_count > 0)
        close(sockets[--socket_count].fd);
    return 0;
}

/* Reads the next request at any server, and returns its connection. */
static int next_request(void)
{
    for (;;) {
        assert_true(TEMP_FAILURE_RETRY(poll(sockets, socket_count, WAIT_S * 1000)) > 0);
        for (unsigned i = 0, count = socket_count; i < count; i++) {
            char head[4096];
            if ((sockets[i].revents & POLLIN) == 0)
                continue;
            if (i < SERVERS) {
                assert_true(socket_count < SERVERS + LINKS_MAX);
                sockets[socket_count++] = (struct pollfd){
                    .fd = accept(sockets[i].fd, NULL, NULL), .events = POLLIN};
            } else if (read(sockets[i].fd, head, sizeof head) > 0) {
                return sockets[i].fd;
            } else {
                sockets[i].events = 0;
            }
        }
    }
}

static bool is_closed(int fd)
{
    char byte;
    return recv(fd, &byte, 1, MSG_DONTWAIT | MSG_PEEK) == 0;
}

static void read_response(struct visitor *client)
{
    struct answer answer;
    visitor_read(client, false, &answer);
    assert_true(answer.status == 200 || answer.status == 401);
    answer_free(&answer);
}

/* Returns the upstream connection that carried the request. */
static int get(struct visitor *client, const char *path, const char *headers,
               const char *response)
{
    write_text(client->fd, "GET %s HTTP/1.1\r\nHost: a\r\n%s\r\n", path, headers);
    int fd = next_request();
    write_text(fd, "%s", response);
    read_response(client);
    return fd;
}

/* Only `owner` uses the connection, and it closes with `owner`. */
static void assert_pinned(struct visitor *owner, int fd)
{
    struct visitor other;
    visitor_open(&other, gateway.port);
    for (int i = 0; i < 8; i++) {
        assert_int_not_equal(get(&other, "/", "", OK), fd);
        assert_int_equal(get(owner, "/", "", OK), fd);
    }
    visitor_close(&other);
    visitor_close(owner);
    eventually(is_closed(fd));
}

static void credentials_of_every_such_scheme_pin_the_connection(void **state)
{
    static const char *const headers[] = {LOGIN, "authorization: nEgOtIaTe YII=\r\n",
                                          "Authorization: Kerberos YII=\r\n",
                                          ("Authorization: Basic YTpi\r\n" LOGIN)};
    (void)state;
    gateway_start(&gateway, yaml_of(", pool: {requests: 5}", "service: one"));
    for (size_t i = 0; i < sizeof headers / sizeof headers[0]; i++) {
        struct visitor client;
        visitor_open(&client, gateway.port);
        assert_pinned(&client, get(&client, "/", headers[i], OK));
    }
}

static void a_challenge_pins_the_connection(void **state)
{
    struct visitor client;
    (void)state;
    gateway_start(&gateway, yaml_of("", "service: one"));
    visitor_open(&client, gateway.port);
    assert_pinned(&client, get(&client, "/", "", CHALLENGE));
}

static void credentials_that_a_policy_sets_pin_the_connection(void **state)
{
    struct visitor client;
    (void)state;
    gateway_start(&gateway, yaml_of("", "service: one, headers: {request: {set: "
                                        "{authorization: \"${header.x-login}\"}}}"));
    visitor_open(&client, gateway.port);
    assert_pinned(&client, get(&client, "/", "x-login: NTLM abcd\r\n", OK));
}

static void other_schemes_share_connections(void **state)
{
    struct visitor first, second;
    (void)state;
    gateway_start(&gateway, yaml_of("", "service: one"));
    visitor_open(&first, gateway.port);
    visitor_open(&second, gateway.port);
    int fd = get(&first, "/two", "Authorization: Bearer ntlm\r\n", OK);
    assert_int_equal(get(&second, "/two", "", OK), fd);
    visitor_close(&first);
    visitor_close(&second);
}

static void logins_at_two_services_outlast_a_configuration_change(void **state)
{
    struct visitor client;
    (void)state;
    gateway_start(&gateway, yaml_of("", "service: one"));
    visitor_open(&client, gateway.port);
    int one = get(&client, "/", LOGIN, OK), two = get(&client, "/two", LOGIN, OK);
    gateway_publish(&gateway, yaml_of("", "service: one, timeout: 9s"), 2);
    for (int i = 0; i < 4; i++) {
        assert_int_equal(get(&client, "/", "", OK), one);
        assert_int_equal(get(&client, "/two", "", OK), two);
    }
    visitor_close(&client);
}

static void a_weighted_split_keeps_the_service_of_the_login(void **state)
{
    struct visitor client;
    (void)state;
    gateway_start(&gateway, yaml_of("", "split: [{service: one, weight: 1}, "
                                        "{service: two, weight: 1}]"));
    visitor_open(&client, gateway.port);
    int fd = get(&client, "/", LOGIN, OK);
    for (int i = 0; i < 20; i++)
        assert_int_equal(get(&client, "/", "", OK), fd);
    visitor_close(&client);
}

static void a_request_on_a_pinned_connection_is_not_hedged(void **state)
{
    struct visitor client, other;
    (void)state;
    gateway_start(&gateway, yaml_of("", "service: one, hedge: {after: 1ms, budget: 100%}"));
    visitor_open(&client, gateway.port);
    visitor_open(&other, gateway.port);
    int fd = get(&client, "/", LOGIN, OK);
    write_text(client.fd, "GET / HTTP/1.1\r\nHost: a\r\n\r\n");
    assert_int_equal(next_request(), fd);
    /* A later request is hedged, so the time for this one's hedge has passed. */
    write_text(other.fd, "GET / HTTP/1.1\r\nHost: a\r\n\r\n");
    next_request();
    write_text(next_request(), OK);
    read_response(&other);
    write_text(fd, OK);
    read_response(&client);
    assert_true(
        gateway_metric(&gateway, "gw_hedges_total{service=\"one\",result=\"sent\"}") == 1);
    visitor_close(&client);
    visitor_close(&other);
}

static void an_idle_pinned_connection_is_closed_at_the_pool_limit(void **state)
{
    struct visitor first, second;
    (void)state;
    gateway_start(&gateway, yaml_of("", "service: one"));
    visitor_open(&first, gateway.port);
    visitor_open(&second, gateway.port);
    int fd = get(&first, "/two", LOGIN, OK);
    assert_int_not_equal(get(&second, "/two", "", OK), fd);
    eventually(is_closed(fd));
    visitor_close(&first);
    visitor_close(&second);
}

static void clients_behind_one_proxy_connection_are_kept_apart(void **state)
{
    struct visitor proxy;
    char headers[128];
    (void)state;
    gateway_start(&gateway, yaml_of("", "service: one"));
    visitor_open(&proxy, gateway.port);
    int fd = get(&proxy, "/", "X-Forwarded-For: 10.0.0.1\r\n" LOGIN, OK);
    assert_int_not_equal(get(&proxy, "/", "X-Forwarded-For: 10.0.0.2\r\n", OK), fd);
    assert_int_equal(get(&proxy, "/", "X-Forwarded-For: 10.0.0.1\r\n", OK), fd);
    for (unsigned i = 0; i < 32; i++) {
        assert_false(is_closed(fd));
        snprintf(headers, sizeof headers, "X-Forwarded-For: 10.0.1.%u\r\n" LOGIN, i);
        get(&proxy, "/", headers, OK);
    }
    eventually(is_closed(fd));
    visitor_close(&proxy);
}

static void a_mirrored_login_does_not_enter_the_pool(void **state)
{
    struct visitor client;
    (void)state;
    gateway_start(&gateway, yaml_of("", "service: one, mirror: {service: two}"));
    visitor_open(&client, gateway.port);
    write_text(client.fd, "GET / HTTP/1.1\r\nHost: a\r\n" LOGIN "\r\n");
    for (int i = 0; i < 2; i++)
        write_text(next_request(), OK);
    read_response(&client);
    for (unsigned i = SERVERS; i < socket_count; i++)
        if (port_of(sockets[i].fd) == port_of(sockets[2].fd))
            eventually(is_closed(sockets[i].fd));
    visitor_close(&client);
}

static void a_login_at_the_forward_auth_service_is_not_shared(void **state)
{
    struct visitor clients[2];
    int fds[2];
    (void)state;
    gateway_start(&gateway, yaml_of("", "service: one, auth: {forward: {service: two}}"));
    for (int i = 0; i < 2; i++) {
        visitor_open(&clients[i], gateway.port);
        fds[i] = get(&clients[i], "/", i == 0 ? LOGIN : "", CHALLENGE);
    }
    assert_int_not_equal(fds[0], fds[1]);
    visitor_close(&clients[0]);
    visitor_close(&clients[1]);
}

static int h2_request(struct guest *client)
{
    guest_ask(client, "GET", "/");
    guest_turn(client, 0);
    return next_request();
}

static void h2_respond(struct guest *client, int fd, unsigned call, const char *response)
{
    write_text(fd, "%s", response);
    eventually((guest_turn(client, 1), client->calls[call].is_closed));
}

static void overlapping_streams_return_to_the_connection_that_is_logged_in(void **state)
{
    static struct guest client;
    (void)state;
    gateway_start(&gateway, yaml_of("", "service: one"));
    guest_open(&client, gateway.port);
    int fd = h2_request(&client);
    h2_respond(&client, fd, 0, CHALLENGE);
    assert_int_equal(h2_request(&client), fd);
    int second = h2_request(&client);
    assert_int_equal(port_of(second), port_of(fd));
    h2_respond(&client, fd, 1, OK);
    h2_respond(&client, second, 2, CHALLENGE);
    assert_int_equal(h2_request(&client), fd);
    guest_close(&client);
    eventually(is_closed(fd) && is_closed(second));
}

static void a_decision_on_a_pinned_connection_is_not_cached(void **state)
{
    static struct guest client;
    struct visitor other;
    (void)state;
    gateway_start(&gateway, yaml_of("", "respond: {status: 200}, "
                                        "auth: {forward: {service: two, cache: 1m}}"));
    guest_open(&client, gateway.port);
    guest_ask_with(&client, "GET", "/", NULL, SIZE_MAX,
                   &GUEST_NV("authorization", "NTLM abcd"), 1);
    guest_ask(&client, "GET", "/");
    guest_turn(&client, 0);
    for (unsigned call = 0; call < 2; call++) /* in either order */
        write_text(next_request(), OK);
    eventually(
        (guest_turn(&client, 1), client.calls[0].is_closed && client.calls[1].is_closed));
    visitor_open(&other, gateway.port);
    write_text(other.fd, "GET / HTTP/1.1\r\nHost: example.org\r\n\r\n");
    write_text(next_request(), CHALLENGE);
    read_response(&other);
    visitor_close(&other);
    guest_close(&client);
}

static void count_pinned_hits(void *owner, const struct limit_hit *hit)
{
    *(unsigned *)owner += hit->kind == LIMIT_KIND_PINNED;
}

static void idle_connections_above_the_limit_are_closed_and_reported(void **state)
{
    struct visitor proxy;
    int fds[PIN_IDLE_MAX + 1];
    unsigned hits = 0;
    char headers[128];
    (void)state;
    gateway_start(&gateway, yaml_of("", "service: one"));
    visitor_open(&proxy, gateway.port);
    for (unsigned i = 0; i <= PIN_IDLE_MAX; i++) {
        snprintf(headers, sizeof headers, LOGIN "X-Forwarded-For: 192.0.2.%u\r\n", i + 1);
        fds[i] = get(&proxy, "/", headers, OK);
    }
    eventually(is_closed(fds[0]));
    assert_false(is_closed(fds[1]));
    limit_hits_each_recent(&gateway.worker->shared_counters->limit_hits,
                           time_monotonic_ms(), count_pinned_hits, &hits);
    assert_int_equal(hits, 1);
    visitor_close(&proxy);
}

static void an_http2_upstream_connection_is_pinned_too(void **state)
{
    static struct h2_origin origin;
    struct visitor clients[2];
    char yaml[1024];
    (void)state;
    h2_origin_start(&origin, 100);
    snprintf(
        yaml, sizeof yaml,
        "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
        "spec: {bind: \"127.0.0.1:8080\"}\n---\n"
        "apiVersion: gw/v1\nkind: Service\nmetadata: {name: one}\n"
        "spec: {protocol: h2, endpoints: [{name: a, address: \"127.0.0.1:%u\"}]}\n---\n"
        "apiVersion: gw/v1\nkind: Route\nmetadata: {name: all}\n"
        "spec: {service: one}\n",
        origin.port);
    gateway_start(&gateway, yaml);
    for (unsigned i = 0; i < 6; i++) {
        if (i < 2)
            visitor_open(&clients[i], gateway.port);
        write_text(clients[i % 2].fd, "GET /size/1 HTTP/1.1\r\nHost: a\r\n%s\r\n",
                   i == 0 ? LOGIN : "");
        read_response(&clients[i % 2]);
        assert_int_equal(origin.connections, i == 0 ? 1 : 2);
    }
    visitor_close(&clients[0]);
    visitor_close(&clients[1]);
    gateway_publish(&gateway, yaml_of("", "service: one"), 2);
    h2_origin_stop(&origin);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(credentials_of_every_such_scheme_pin_the_connection),
        TEST(a_challenge_pins_the_connection),
        TEST(credentials_that_a_policy_sets_pin_the_connection),
        TEST(other_schemes_share_connections),
        TEST(logins_at_two_services_outlast_a_configuration_change),
        TEST(a_weighted_split_keeps_the_service_of_the_login),
        TEST(a_request_on_a_pinned_connection_is_not_hedged),
        TEST(an_idle_pinned_connection_is_closed_at_the_pool_limit),
        TEST(clients_behind_one_proxy_connection_are_kept_apart),
        TEST(a_mirrored_login_does_not_enter_the_pool),
        TEST(a_login_at_the_forward_auth_service_is_not_shared),
        TEST(overlapping_streams_return_to_the_connection_that_is_logged_in),
        TEST(a_decision_on_a_pinned_connection_is_not_cached),
        TEST(idle_connections_above_the_limit_are_closed_and_reported),
        TEST(an_http2_upstream_connection_is_pinned_too),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
