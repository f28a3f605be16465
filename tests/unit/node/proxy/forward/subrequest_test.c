/* Forward authentication and mirroring, against a server whose response the test sets. */
#include "tests/unit/node/proxy/fixture.h"
#include "tests/unit/node/proxy/h2_origin.h"

static struct origin app;
static struct gateway gateway;

/* Serves one connection at a time, which is enough for requests sent one by one. */
static struct {
    int listen_fd;
    uint16_t port;
    pthread_t thread;
    pthread_mutex_t lock;
    char response[300000], request[8192];
    _Atomic unsigned requests, connections;
    _Atomic bool closes_when_reused, closes_after_response;
} stub = {.lock = PTHREAD_MUTEX_INITIALIZER};

static void stub_serve(int fd)
{
    char head[sizeof stub.request];

    for (unsigned nth = 0;; nth++) {
        size_t size = 0;
        while (size == 0 || memmem(head, size, "\r\n\r\n", 4) == NULL)
            if (!origin_fill(fd, head, &size, sizeof head - 1))
                return;
        head[size] = '\0';
        if (nth > 0 && stub.closes_when_reused)
            return;
        pthread_mutex_lock(&stub.lock);
        memcpy(stub.request, head, size + 1);
        stub.requests++;
        send(fd, stub.response, strlen(stub.response), MSG_NOSIGNAL);
        pthread_mutex_unlock(&stub.lock);
        if (stub.closes_after_response)
            return;
    }
}

static void *stub_run(void *argument)
{
    for (int fd; (fd = accept(stub.listen_fd, NULL, NULL)) >= 0; close(fd)) {
        stub.connections++;
        stub_serve(fd);
    }
    return argument;
}

static void stub_responds(const char *response)
{
    pthread_mutex_lock(&stub.lock);
    snprintf(stub.response, sizeof stub.response, "%s", response);
    pthread_mutex_unlock(&stub.lock);
}

static bool stub_saw(const char *text)
{
    pthread_mutex_lock(&stub.lock);
    const bool is_there = strcasestr(stub.request, text) != NULL;
    pthread_mutex_unlock(&stub.lock);
    return is_there;
}

#define RESPONSE(status, headers) \
    "HTTP/1.1 " status " X\r\n" headers "Content-Length: 0\r\n\r\n"
#define WITH(headers)        "GET /head?q=1 HTTP/1.1\r\nHost: app.example\r\n" headers "\r\n"
#define FORWARD(more)        "auth: {forward: {service: side" more "}}"
#define MIRROR               "mirror: {service: side}"
#define SIDE(family, labels) gateway_metric(&gateway, family "{service=\"side\"" labels "}")
#define SUCCESSES \
    SIDE("gw_upstream_requests_total", ",endpoint=\"a\",region=\"\",outcome=\"success\"")

static int set_up(void **state)
{
    struct error err;
    (void)state;
    origin_start(&app, "app");
    assert_int_equal(listener_open_fd(SLICE("127.0.0.1:0"), &stub.listen_fd, &err), GW_OK);
    stub.port = port_of(stub.listen_fd);
    fcntl(stub.listen_fd, F_SETFL, 0);
    return pthread_create(&stub.thread, NULL, stub_run, NULL);
}

static int tear_down(void **state)
{
    (void)state;
    shutdown(stub.listen_fd, SHUT_RDWR);
    pthread_join(stub.thread, NULL);
    close(stub.listen_fd);
    origin_stop(&app);
    return 0;
}

static void start_with(const char *route, const char *side)
{
    char yaml[2048];

    snprintf(yaml, sizeof yaml,
             "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
             "spec: {bind: \"127.0.0.1:8080\", protocols: [http/1.1]}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: app}\n"
             "spec: {endpoints: [{name: a, address: \"127.0.0.1:%u\"}]}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: side}\nspec: {%s}\n---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: all}\n"
             "spec: {match: {path: {prefix: /}}, service: app, %s}\n",
             (unsigned)app.port, side, route);
    stub.requests = stub.connections = 0;
    stub.closes_when_reused = stub.closes_after_response = false;
    stub_responds(RESPONSE("200", ""));
    gateway_start(&gateway, yaml);
}

static void start(const char *route)
{
    char side[128];

    snprintf(side, sizeof side, "endpoints: [{name: a, address: \"127.0.0.1:%u\"}]",
             (unsigned)stub.port);
    start_with(route, side);
}

static struct answer last;

static void expect(const char *request, int status)
{
    answer_free(&last);
    ask(gateway.port, request, &last);
    assert_int_equal(last.status, status);
}

static int stop(void **state)
{
    (void)state;
    answer_free(&last);
    memset(&last, 0, sizeof last);
    gateway_stop(&gateway);
    return 0;
}

static bool client_saw(const char *text)
{
    return strcasestr(last.head, text) != NULL;
}

/* ---- forward authentication ---- */

static void the_auth_service_learns_about_the_request(void **state)
{
    (void)state;
    start(FORWARD(", path: /verify, send: [content-length, host]"));
    expect("POST /echo?q=1 HTTP/1.1\r\nHost: app.example\r\nAccept: text/html\r\n"
           "X-Forwarded-Uri: /forged\r\nX-Forwarded-Host: forged\r\nContent-Length: "
           "2\r\n\r\nhi",
           200);
    assert_true(stub_saw("GET /verify HTTP/1.1\r\nhost: app.example\r\n"
                         "x-forwarded-method: POST\r\nx-forwarded-uri: /echo?q=1\r\n"
                         "x-forwarded-host: app.example\r\nx-forwarded-proto: http\r\n"
                         "x-forwarded-for: 127.0.0.1\r\naccept: text/html\r\n\r\n"));
}

static void expect_path(const char *sent, const char *wanted)
{
    char text[128];

    snprintf(text, sizeof text, "GET %s HTTP/1.1\r\nHost: app.example\r\n\r\n", sent);
    expect(text, 200);
    snprintf(text, sizeof text, "\r\nx-forwarded-uri: %s\r\n", wanted);
    assert_true(stub_saw(text));
    snprintf(text, sizeof text, "GET /head?%s HTTP/1.1\r\n", wanted);
    assert_non_null(strstr(last.body, text));
}

static void the_auth_service_and_the_upstream_get_the_same_path(void **state)
{
    (void)state;
    start(FORWARD("") ", rewrite: {path: '/head?${path}'}");
    expect_path("/img/https://a/%7e\xe9", "/img/https://a/%7e\xe9");
    expect_path("/a/../b//c", "/b/c");
    expect_path("//admin", "/admin");
    expect_path("/%61dmin", "/admin");
}

static void the_host_can_be_that_of_the_endpoint(void **state)
{
    char host[64];
    (void)state;
    start(FORWARD(", host: endpoint"));
    expect(WITH(""), 200);
    snprintf(host, sizeof host, "\r\nhost: 127.0.0.1:%u\r\n", (unsigned)stub.port);
    assert_true(stub_saw(host));
}

static void an_endpoint_with_a_name_gets_the_clients_host_only_on_request(void **state)
{
    char side[128], host[64];
    snprintf(side, sizeof side, "endpoints: [{name: a, address: \"localhost:%u\"}]",
             (unsigned)stub.port);
    snprintf(host, sizeof host, "\r\nhost: localhost:%u\r\n", (unsigned)stub.port);
    start_with(FORWARD(""), side);
    expect(WITH(""), 200);
    assert_true(stub_saw(host));
    stop(state);
    start_with(FORWARD(", host: client"), side);
    expect(WITH(""), 200);
    assert_true(stub_saw("\r\nhost: app.example\r\n"));
}

#define LOGIN \
    "Location: https://login.example/?rd=x\r\nSet-Cookie: a=1\r\nSet-Cookie: b=2\r\n"

static void a_login_redirect_reaches_the_client_with_all_cookies(void **state)
{
    (void)state;
    start(FORWARD(", onError: allow, timeout: 20s, cache: 1h"));
    stub_responds("HTTP/1.1 103 Hints\r\n\r\n" RESPONSE("302", LOGIN));
    for (unsigned i = 1; i <= 2; i++) {
        expect(WITH(""), 302);
        assert_true(client_saw(LOGIN));
        assert_int_equal(stub.requests, i);
    }
}

static void a_broken_redirect_never_lets_a_request_pass(void **state)
{
    (void)state;
    start(FORWARD(", onError: allow, timeout: 20s"));
    stub.closes_after_response = true;
    stub_responds("HTTP/1.1 302 X\r\n" LOGIN "Content-Length: 99\r\n\r\nshort");
    expect(WITH(""), 302);
    stub_responds("HTTP/1.1 302 X\r\nContent-Length: 1\r\nContent-Length: 2\r\n\r\n");
    expect(WITH(""), 403);
}

static void a_denial_keeps_its_challenge_and_page(void **state)
{
    (void)state;
    start(FORWARD(", take: [remote-user], cache: 1h"));
    stub_responds(
        "HTTP/1.1 401 X\r\nWWW-Authenticate: Basic realm=x\r\nRemote-User: ann\r\n"
        "Content-Type: text/html\r\nTransfer-Encoding: chunked\r\n\r\n"
        "3\r\nlog\r\n2\r\nin\r\n0\r\n\r\n");
    for (int i = 0; i < 2; i++) {
        expect(WITH(""), 401);
        assert_header(&last, "www-authenticate", "Basic realm=x");
        assert_header(&last, "content-type", "text/html");
        assert_false(client_saw("remote-user") || client_saw("Unknown"));
        assert_string_equal(last.body, "login");
    }
    assert_int_equal(stub.requests, 1);
}

static void no_challenge_is_invented_for_the_auth_service(void **state)
{
    static const char *const responses[] = {RESPONSE("304", ""), RESPONSE("300", ""),
                                            RESPONSE("401", "")};
    (void)state;
    start(FORWARD(""));
    for (size_t i = 0; i < sizeof responses / sizeof *responses; i++) {
        stub_responds(responses[i]);
        expect(WITH(""), 401);
        assert_false(client_saw("www-authenticate"));
    }
}

static void a_page_above_the_limit_is_replaced(void **state)
{
    static char response[200100];
    (void)state;
    start(FORWARD(""));
    for (int size = 120000; size <= 200000; size += 80000) {
        snprintf(response, sizeof response,
                 "HTTP/1.1 403 X\r\nSet-Cookie: a=1\r\nContent-Length: %d\r\n\r\n%*s", size,
                 size, "");
        stub_responds(response);
        expect(WITH(""), 403);
        assert_header(&last, "set-cookie", "a=1");
        assert_int_equal(last.body_size == (size_t)size, size == 120000);
        assert_int_equal(client_saw("problem+json"), size != 120000);
    }
}

static void without_relay_the_gateway_responds_by_itself(void **state)
{
    (void)state;
    start(FORWARD(", relay: false"));
    stub_responds(RESPONSE("302", LOGIN));
    expect(WITH(""), 401);
    assert_false(client_saw("location") || client_saw("set-cookie"));
    stub_responds(RESPONSE("200", LOGIN));
    expect(WITH(""), 200);
    assert_false(client_saw("set-cookie"));
}

static void refreshed_cookies_reach_one_client_and_are_not_cached(void **state)
{
    char response[9000];
    (void)state;
    start(FORWARD(", cache: 1h"));
    snprintf(response, sizeof response,
             RESPONSE("202", "Set-Cookie: s0=%04000d\r\nSet-Cookie: s1=%04000d\r\n"), 0, 1);
    stub_responds(response);
    expect(WITH(""), 200);
    assert_true(client_saw("set-cookie: s0=000") && client_saw("0001\r\n"));
    assert_null(strstr(last.body, "s0="));
    expect(WITH(""), 200);
    assert_false(client_saw("set-cookie"));
    assert_int_equal(stub.requests, 1);
}

static void identity_headers_come_from_the_auth_service_alone(void **state)
{
    (void)state;
    start(FORWARD(", take: [remote-user, remote-groups, authorization]"));
    stub_responds(RESPONSE(
        "200", "Remote-Groups: a\r\nRemote-Groups: b\r\nAuthorization: Bearer id\r\n"));
    expect(WITH("Remote-User: root\r\nRemote_Groups: root\r\nAuthorization: root\r\n"
                "Connection: remote-groups\r\n"),
           200);
    assert_null(strstr(last.body, "root"));
    assert_non_null(strstr(
        last.body, "remote-groups: a\r\nremote-groups: b\r\nauthorization: Bearer id\r\n"));
}

static void a_connection_bound_login_is_neither_shared_nor_cached(void **state)
{
    (void)state;
    start(FORWARD(", cache: 1h"));
    for (unsigned i = 1; i <= 2; i++) {
        expect(WITH("Authorization: NTLM abcd\r\n"), 200);
        assert_int_equal(stub.connections, i);
    }
}

/* ---- what both have in common ---- */

static void assert_all_arrive(const char *request)
{
    for (int i = 1; i <= 6; i++) {
        expect(request, 200);
        eventually(SUCCESSES == i);
    }
}

static void a_check_is_resent_when_a_kept_connection_closes(void **state)
{
    (void)state;
    start(FORWARD(""));
    stub.closes_when_reused = true;
    assert_all_arrive(WITH(""));
}

#define POST "POST /echo HTTP/1.1\r\nHost: a\r\nContent-Length: 0\r\n\r\n"

static void a_copy_is_resent_only_if_it_is_idempotent(void **state)
{
    (void)state;
    start(MIRROR);
    stub.closes_when_reused = true;
    assert_all_arrive(WITH(""));
    expect(POST, 200);
    eventually(SIDE("gw_upstream_requests_total",
                    ",endpoint=\"a\",region=\"\",outcome=\"reset\"") == 1);
    assert_int_equal(stub.requests, 6);
}

static void a_copy_with_a_connection_bound_login_closes_its_connection(void **state)
{
    (void)state;
    start(MIRROR);
    assert_all_arrive(WITH("Authorization: Negotiate abcd\r\n"));
    assert_int_equal(stub.connections, 6);
}

static void dead_endpoints_are_passed_over(void **state)
{
    char side[256];
    snprintf(side, sizeof side,
             "balance: round-robin, endpoints: [{name: b, address: \"127.0.0.2:%u\"}, "
             "{name: c, address: "
             "\"127.0.0.3:%u\"}, "
             "{name: a, address: \"localhost:%u\"}]",
             (unsigned)stub.port, (unsigned)stub.port, (unsigned)stub.port);
    start_with(FORWARD(""), side);
    assert_all_arrive(POST);
    stop(state);
    start_with(MIRROR, side);
    assert_all_arrive(POST);
}

static void subrequests_speak_http2(void **state)
{
    static struct h2_origin origin;
    char side[128];
    h2_origin_start(&origin, 100);
    snprintf(side, sizeof side,
             "protocol: h2, endpoints: [{name: a, address: \"127.0.0.1:%u\"}]",
             (unsigned)origin.port);
    start_with(FORWARD(""), side);
    assert_all_arrive(POST);
    stop(state);
    start_with(MIRROR, side);
    assert_all_arrive(POST);
    stop(state);
    h2_origin_stop(&origin);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_teardown(the_auth_service_learns_about_the_request, stop),
        cmocka_unit_test_teardown(the_auth_service_and_the_upstream_get_the_same_path,
                                  stop),
        cmocka_unit_test_teardown(the_host_can_be_that_of_the_endpoint, stop),
        cmocka_unit_test_teardown(
            an_endpoint_with_a_name_gets_the_clients_host_only_on_request, stop),
        cmocka_unit_test_teardown(a_login_redirect_reaches_the_client_with_all_cookies,
                                  stop),
        cmocka_unit_test_teardown(a_broken_redirect_never_lets_a_request_pass, stop),
        cmocka_unit_test_teardown(a_denial_keeps_its_challenge_and_page, stop),
        cmocka_unit_test_teardown(no_challenge_is_invented_for_the_auth_service, stop),
        cmocka_unit_test_teardown(a_page_above_the_limit_is_replaced, stop),
        cmocka_unit_test_teardown(without_relay_the_gateway_responds_by_itself, stop),
        cmocka_unit_test_teardown(refreshed_cookies_reach_one_client_and_are_not_cached,
                                  stop),
        cmocka_unit_test_teardown(identity_headers_come_from_the_auth_service_alone, stop),
        cmocka_unit_test_teardown(a_connection_bound_login_is_neither_shared_nor_cached,
                                  stop),
        cmocka_unit_test_teardown(a_check_is_resent_when_a_kept_connection_closes, stop),
        cmocka_unit_test_teardown(a_copy_is_resent_only_if_it_is_idempotent, stop),
        cmocka_unit_test_teardown(
            a_copy_with_a_connection_bound_login_closes_its_connection, stop),
        cmocka_unit_test_teardown(dead_endpoints_are_passed_over, stop),
        cmocka_unit_test(subrequests_speak_http2),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
