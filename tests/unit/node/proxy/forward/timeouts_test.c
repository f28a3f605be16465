/* Timeouts, slow readers and clients that close. The test plays the upstream itself, on the
 * socket `listening`. Times are short; tests/unit/model checks the defaults by value. */
#include "tests/unit/node/proxy/fixture.h"

#include "node/runtime_config/runtime_config_internal.h"
#include "tests/unit/node/proxy/h2_guest.h"
#include "tests/unit/node/proxy/h2_origin.h"

#include <dirent.h>

#define AT         "apiVersion: gw/v1\n"
#define OK         "HTTP/1.1 200 OK\r\nContent-Length: 0\r\n\r\n"
#define CHUNKED    "HTTP/1.1 200 OK\r\nTransfer-Encoding: chunked\r\n\r\n"
#define POST(size) "POST / HTTP/1.1\r\nHost: a\r\nContent-Length: " #size "\r\n\r\n"
#define LIMIT_MS   400 /* "400ms" below */
#define STEP_MS    20
#define LONG_STEPS (3 * LIMIT_MS / STEP_MS)

static struct gateway gateway;
static struct visitor client;
static struct guest guest;
static struct h2_origin remote;
static int listening, upstream;
static char request[4096]; /* as the upstream got it */

static int listen_small(void)
{
    const int size = 4096; /* so that its window opens in small steps */
    struct error err;
    int fd;

    assert_int_equal(listener_open_fd(SLICE("127.0.0.1:0"), &fd, &err), GW_OK);
    setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &size, sizeof size);
    return fd;
}

static int set_up(void **state)
{
    (void)state;
    listening = listen_small();
    upstream = -1;
    gateway_patch = NULL;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    visitor_close(&client);
    gateway_stop(&gateway);
    close(upstream);
    close(listening);
    return 0;
}

static void start_with(const char *limits, const char *service, const char *route)
{
    char yaml[2048];

    snprintf(yaml, sizeof yaml,
             AT "kind: Listener\nmetadata: {name: http}\n"
                "spec: {bind: \"127.0.0.1:8080\", limits: {%s}}\n---\n" AT
                "kind: Service\nmetadata: {name: one}\nspec: {%s}\n---\n" AT
                "kind: Route\nmetadata: {name: all}\nspec: {service: one, %s}\n",
             limits, service, route);
    gateway_start(&gateway, yaml);
    visitor_open(&client, gateway.port);
}

static const char *service_at(uint16_t port, const char *more)
{
    static char text[256];

    snprintf(text, sizeof text, "endpoints: [{name: a, address: \"127.0.0.1:%u\"}], %s",
             port, more);
    return text;
}

static void start(const char *limits, const char *route)
{
    start_with(limits, service_at(port_of(listening), ""), route);
}

static void shorten_defaults(struct runtime_config *runtime)
{
    struct plan_policy *policy =
        (struct plan_policy *)(uintptr_t)runtime_config_route_plan(runtime, SLICE("all"))
            ->policy;

    if (policy->progress.is_idle_default)
        policy->idle_ms = LIMIT_MS;
    if (policy->progress.is_header_timeout_default)
        policy->progress.header_timeout_ms = LIMIT_MS;
}

static bool has_event(int fd, short events, int wait_ms)
{
    return TEMP_FAILURE_RETRY(
               poll(&(struct pollfd){.fd = fd, .events = events}, 1, wait_ms)) == 1;
}

static bool is_closed_soon(int fd)
{
    return has_event(fd, POLLRDHUP, WAIT_S * 1000);
}

static size_t receive(int fd, void *to, size_t size)
{
    assert_true(has_event(fd, POLLIN, WAIT_S * 1000));
    const ssize_t got = recv(fd, to, size, 0);
    assert_true(got > 0);
    return (size_t)got;
}

static void accept_request(void)
{
    close(upstream);
    assert_true(has_event(listening, POLLIN, WAIT_S * 1000));
    upstream = accept(listening, NULL, NULL);
    request[receive(upstream, request, sizeof request - 1)] = '\0';
}

static void expect(int status, const char *reason)
{
    struct answer answer;

    visitor_read(&client, false, &answer);
    assert_int_equal(answer.status, status);
    assert_false(answer.is_torn);
    assert_header(&answer, "gw-reason", reason);
    answer_free(&answer);
}

/* Returns how many bytes the socket took before it was full. */
static size_t fill(int fd)
{
    static const char filler[65536];
    size_t total = 0;
    ssize_t sent;

    while (has_event(fd, POLLOUT, STEP_MS) &&
           (sent = send(fd, filler, sizeof filler, MSG_DONTWAIT | MSG_NOSIGNAL)) > 0)
        total += (size_t)sent;
    return total;
}

static double stalls(void)
{
    return gateway_metric(
        &gateway, "gw_connections_limited_total{listener=\"http\",limit=\"write_stall\"}");
}

/* ---- the upstream ---- */

static void the_wait_for_headers_begins_at_the_end_of_the_request(void **state)
{
    (void)state;
    start("", "responseHeaderTimeout: 400ms, idle: 0s");
    write_text(client.fd, POST(2) "a");
    accept_request();
    assert_null(strcasestr(request, "gw-timeout-ms"));
    assert_false(has_event(client.fd, POLLIN, 2 * LIMIT_MS));
    write_text(client.fd, "b");
    expect(504, "upstream_timeout");
}

static void a_configured_timeout_replaces_the_default_wait_for_headers(void **state)
{
    (void)state;
    gateway_patch = shorten_defaults;
    start("", "timeout: 5m");
    write_text(client.fd, GET("/"));
    accept_request();
    assert_false(has_event(client.fd, POLLIN, 2 * LIMIT_MS));
    write_text(upstream, OK);
    expect(200, NULL);
}

/* Over UNIX sockets, because for TCP the kernel also tells when the hedge was sent. */
static void a_hedge_has_its_own_wait_for_headers(void **state)
{
    char directory[] = "/tmp/gw-unix-XXXXXX", text[256];
    struct address addresses[2];
    int servers[2], links[2];
    (void)state;

    assert_non_null(mkdtemp(directory));
    for (int i = 0; i < 2; i++) {
        snprintf(text, sizeof text, "unix:%s/%d", directory, i);
        assert_true(address_parse_unix(slice_from_string(text), &addresses[i]));
        servers[i] = socket(AF_UNIX, SOCK_STREAM, 0);
        assert_int_equal(bind(servers[i], (struct sockaddr *)&addresses[i].local,
                              sizeof addresses[i].local),
                         0);
        assert_int_equal(listen(servers[i], 1), 0);
    }
    snprintf(
        text, sizeof text,
        "endpoints: [{name: a, address: 'unix:%s/0'}, {name: b, address: 'unix:%s/1'}]",
        directory, directory);
    start_with("", text,
               "responseHeaderTimeout: 1s, hedge: {after: 600ms, budget: '100%'}");
    write_text(client.fd, GET("/"));
    for (int i = 0; i < 2; i++) {
        assert_true(has_event(servers[i], POLLIN, WAIT_S * 1000));
        links[i] = accept(servers[i], NULL, NULL);
        close(servers[i]);
        unlink(addresses[i].local.sun_path);
    }
    rmdir(directory);
    eventually(has_event(links[0], POLLRDHUP, 0) || has_event(links[1], POLLRDHUP, 0));
    const int hedge = links[has_event(links[0], POLLRDHUP, 0)];
    assert_false(has_event(hedge, POLLRDHUP, 5 * STEP_MS));
    write_text(hedge, OK);
    expect(200, NULL);
    close(links[0]);
    close(links[1]);
}

static void a_response_lasts_until_it_is_silent(void **state)
{
    struct answer answer;
    (void)state;
    gateway_patch = shorten_defaults;
    start("", "");
    write_text(client.fd, GET("/"));
    accept_request();
    write_text(upstream, CHUNKED);
    for (int i = 0; i < LONG_STEPS; i++) {
        assert_false(has_event(upstream, POLLRDHUP, STEP_MS));
        write_text(upstream, "1\r\nx\r\n");
    }
    visitor_read(&client, false, &answer);
    assert_int_equal(answer.body_size, LONG_STEPS);
    assert_true(answer.is_torn);
    answer_free(&answer);
}

static void an_upload_lasts_until_the_upstream_stops_reading(void **state)
{
    (void)state;
    gateway_patch = shorten_defaults;
    start("bodyBytes: 0B", "");
    write_text(client.fd, POST(1000000000));
    accept_request();
    fill(client.fd);
    for (int i = 0; i < LONG_STEPS; i++) {
        receive(upstream, request, sizeof request);
        assert_false(has_event(client.fd, POLLIN, STEP_MS));
    }
    expect(504, "upstream_timeout");
}

/* With its accept queue full, a socket drops SYNs. Returns the connection that fills it. */
static int block_backlog(int fd)
{
    assert_int_equal(listen(fd, 0), 0);
    const int queued = dial(port_of(fd));
    assert_true(has_event(fd, POLLIN, WAIT_S * 1000));
    return queued;
}

static void only_the_last_endpoint_gets_the_whole_connect_timeout(void **state)
{
    char service[256];
    const int other = listen_small();
    const int queued[] = {block_backlog(listening), block_backlog(other)};
    (void)state;
    snprintf(service, sizeof service,
             "endpoints: [{name: a, address: \"127.0.0.1:%u\"}, {name: b, address: "
             "\"127.0.0.1:%u\"}]",
             port_of(listening), port_of(other));
    start_with("", service, "");
    write_text(client.fd, GET("/"));
    assert_false(has_event(client.fd, POLLIN, 2600));
    assert_int_equal(
        gateway_metric(&gateway, "gw_retries_total{service=\"one\",result=\"sent\"}"), 1);
    close(queued[0]);
    close(queued[1]);
    close(other);
}

/* ---- slow clients ---- */

/* Replaces a socket by one with a small receive buffer. */
static void redial_small(int fd)
{
    const int size = 4096, small = socket(AF_INET, SOCK_STREAM, 0);
    const struct sockaddr_in address = {.sin_family = AF_INET,
                                        .sin_port = htons(gateway.port),
                                        .sin_addr.s_addr = htonl(INADDR_LOOPBACK)};

    setsockopt(small, SOL_SOCKET, SO_RCVBUF, &size, sizeof size);
    assert_int_equal(connect(small, (const struct sockaddr *)&address, sizeof address), 0);
    dup2(small, fd);
    close(small);
}

/* Reads far too slowly for the gateway's socket to become writable, and then stops. */
static void read_slowly_then_stop(int fd)
{
    accept_request();
    write_text(upstream, "HTTP/1.1 200 OK\r\nContent-Length: 1000000000\r\n\r\n");
    fill(upstream);
    for (int i = 0; i < LONG_STEPS; i++) {
        receive(fd, request, sizeof request);
        assert_false(has_event(upstream, POLLRDHUP, STEP_MS));
    }
    assert_int_equal(stalls(), 0);
    eventually(stalls() == 1);
}

static void a_slow_reader_is_served_until_it_stops(void **state)
{
    (void)state;
    start("writeStall: 1s", "idle: 400ms");
    redial_small(client.fd);
    write_text(client.fd, GET("/"));
    read_slowly_then_stop(client.fd);
}

static void a_slow_http2_reader_is_served_until_it_stops(void **state)
{
    const nghttp2_settings_entry window = {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, 1 << 30};
    (void)state;
    start("writeStall: 1s", "idle: 400ms");
    guest_open(&guest, gateway.port);
    redial_small(guest.fd);
    nghttp2_submit_settings(guest.session, 0, &window, 1);
    nghttp2_submit_window_update(guest.session, 0, 0, 1 << 30);
    guest_ask(&guest, "GET", "/");
    guest_turn(&guest, 0);
    read_slowly_then_stop(guest.fd);
    guest_close(&guest);
}

static void an_upload_may_pause_while_its_average_rate_holds(void **state)
{
    (void)state;
    start("bodyGrace: 200ms", "");
    write_text(client.fd, POST(100000));
    write_filler(client.fd, 24); /* enough for 1.5 s */
    assert_false(has_event(client.fd, POLLIN, 2 * LIMIT_MS));
    expect(408, "request_timeout");
}

/* ---- clients that close ---- */

static void a_client_that_closes_cancels_its_request(void **state)
{
    (void)state;
    start("halfClose: 50ms", "timeout: 0s, idle: 0s");
    write_text(client.fd, GET("/"));
    accept_request();
    shutdown(client.fd, SHUT_WR);
    assert_true(is_closed_soon(upstream));

    const int streaming = dial(gateway.port);
    write_text(streaming, GET("/"));
    accept_request();
    write_text(upstream, CHUNKED);
    receive(streaming, request, sizeof request);
    close(streaming);
    assert_true(is_closed_soon(upstream));
}

static void a_close_is_noticed_while_the_body_is_not_read(void **state)
{
    const int queued = block_backlog(listening);
    (void)state;
    start_with("halfClose: 50ms", service_at(port_of(listening), "connectTimeout: 1m"), "");
    write_text(client.fd, POST(1000000));
    write_filler(client.fd, 70000); /* more than is held before there is a connection */
    assert_false(has_event(client.fd, POLLIN, 5 * STEP_MS));
    shutdown(client.fd, SHUT_WR);
    assert_true(is_closed_soon(client.fd));
    close(queued);
}

static void a_half_closed_client_gets_a_response_that_begins_in_time(void **state)
{
    (void)state;
    start("halfClose: 400ms", "");
    write_text(client.fd, GET("/"));
    shutdown(client.fd, SHUT_WR);
    accept_request();
    assert_false(has_event(upstream, POLLRDHUP, 2 * STEP_MS));
    write_text(upstream, CHUNKED);
    assert_false(has_event(upstream, POLLRDHUP, 2 * LIMIT_MS));
    write_text(upstream, "0\r\n\r\n");
    expect(200, NULL);
}

static void a_half_close_can_be_set_to_cancel_nothing(void **state)
{
    (void)state;
    start("halfClose: 0s", "");
    write_text(client.fd, GET("/"));
    shutdown(client.fd, SHUT_WR);
    accept_request();
    assert_false(has_event(upstream, POLLRDHUP, 2000)); /* above the default */
    write_text(upstream, OK);
    expect(200, NULL);
}

/* ---- body limits ---- */

/* Sends a byte in each step. False: the gateway has reset the connection. */
static bool keeps_sending(int steps)
{
    for (int i = 0; i < steps; i++)
        if (send(client.fd, "x", 1, MSG_NOSIGNAL) != 1 || has_event(client.fd, 0, STEP_MS))
            return false;
    return true;
}

static void an_oversized_body_is_discarded_for_as_long_as_the_listener_lingers(void **state)
{
    (void)state;
    start("bodyBytes: 1KiB, linger: 3s", "");
    write_text(client.fd, POST(1000000));
    assert_true(keeps_sending(20));
    const uint64_t until_ms = time_monotonic_ms() + 1800; /* past CLIENT_LINGER_MS */
    while (time_monotonic_ms() < until_ms)
        assert_true(keeps_sending(1));
    expect(413, "body_too_large");
    assert_false(keeps_sending(WAIT_S * 1000 / STEP_MS));
}

/* ---- gRPC ---- */

static struct guest_call *call_grpc(const char *timeout, const char *body, size_t size)
{
    const nghttp2_nv fields[] = {GUEST_NV("content-type", "application/grpc"),
                                 GUEST_NV("grpc-timeout", timeout)};
    struct guest_call *call =
        guest_ask_with(&guest, "POST", "/echo", NULL, size, fields, 2);

    call->body_text = body;
    guest_turn(&guest, 0);
    return call;
}

static void a_grpc_deadline_replaces_the_default_limits(void **state)
{
    (void)state;
    gateway_patch = shorten_defaults;
    start("", "");
    guest_open(&guest, gateway.port);
    struct guest_call *call = call_grpc("2S", "\0\0\0\0", 5);
    accept_request();
    assert_false(has_event(upstream, POLLRDHUP, 3 * LIMIT_MS / 2));
    write_text(upstream, CHUNKED);
    GUEST_WAIT(&guest, call->is_closed);
    assert_int_equal(call->error_code, NGHTTP2_NO_ERROR);
    assert_non_null(strstr(call->trailers, "grpc-status: 4\n"));
    guest_close(&guest);
}

#define MESSAGE_8 \
    "\0\0\0\0\10" \
    "abcdefgh"
#define MESSAGE_9 \
    "\0\0\0\0\11" \
    "abcdefghi"

static void grpc_to_http2_is_limited_per_message(void **state)
{
    (void)state;
    h2_origin_start(&remote, 0);
    start_with("bodyBytes: 8B", service_at(remote.port, "protocol: h2"), "");
    guest_open(&guest, gateway.port);
    struct guest_call *many = call_grpc("9S", MESSAGE_8 MESSAGE_8 MESSAGE_8, 39);
    struct guest_call *large = call_grpc("9S", MESSAGE_8 MESSAGE_9, 27);
    GUEST_WAIT(&guest, many->is_closed && large->is_closed);
    assert_int_equal(many->size, 39);
    assert_non_null(strstr(large->head, "grpc-status: 8\n"));
    guest_close(&guest);
    h2_origin_stop(&remote);
}

static void grpc_to_http1_is_limited_as_a_whole(void **state)
{
    (void)state;
    start("bodyBytes: 20B", "");
    guest_open(&guest, gateway.port);
    struct guest_call *call = call_grpc("9S", MESSAGE_8 MESSAGE_8, 26);
    GUEST_WAIT(&guest, call->is_closed);
    assert_non_null(strstr(call->head, "grpc-status: 8\n"));
    guest_close(&guest);
}

/* ---- tunnels ---- */

/* The sockets of this process, and so of the gateway, that probe after `idle_s`. */
static unsigned count_keep_alive(int idle_s)
{
    DIR *fds = opendir("/proc/self/fd");
    const struct dirent *entry;
    unsigned count = 0;

    assert_non_null(fds);
    while ((entry = readdir(fds)) != NULL) {
        const int fd = (int)strtol(entry->d_name, NULL, 10);
        int is_on = 0, seconds = 0;
        socklen_t size = sizeof is_on;
        getsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &is_on, &size);
        getsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &seconds, &size);
        count += is_on && seconds == idle_s;
    }
    closedir(fds);
    return count;
}

static void an_idle_tunnel_stays_open_with_tcp_keep_alive(void **state)
{
    (void)state;
    gateway_patch = shorten_defaults;
    start("", "tcpKeepAlive: 77s");
    write_text(
        client.fd,
        "GET / HTTP/1.1\r\nHost: a\r\nConnection: upgrade\r\nUpgrade: websocket\r\n\r\n");
    accept_request();
    write_text(upstream,
               "HTTP/1.1 101 OK\r\nConnection: upgrade\r\nUpgrade: websocket\r\n\r\n");
    receive(client.fd, request, sizeof request);
    assert_int_equal(count_keep_alive(77), 2);
    assert_false(has_event(client.fd, POLLRDHUP, 2 * LIMIT_MS));
    shutdown(client.fd, SHUT_WR); /* half closed, it has the limit of a response */
    assert_true(is_closed_soon(client.fd));
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(the_wait_for_headers_begins_at_the_end_of_the_request),
        TEST(a_configured_timeout_replaces_the_default_wait_for_headers),
        TEST(a_hedge_has_its_own_wait_for_headers),
        TEST(a_response_lasts_until_it_is_silent),
        TEST(an_upload_lasts_until_the_upstream_stops_reading),
        TEST(only_the_last_endpoint_gets_the_whole_connect_timeout),
        TEST(a_slow_reader_is_served_until_it_stops),
        TEST(a_slow_http2_reader_is_served_until_it_stops),
        TEST(an_upload_may_pause_while_its_average_rate_holds),
        TEST(a_client_that_closes_cancels_its_request),
        TEST(a_close_is_noticed_while_the_body_is_not_read),
        TEST(a_half_closed_client_gets_a_response_that_begins_in_time),
        TEST(a_half_close_can_be_set_to_cancel_nothing),
        TEST(an_oversized_body_is_discarded_for_as_long_as_the_listener_lingers),
        TEST(a_grpc_deadline_replaces_the_default_limits),
        TEST(grpc_to_http2_is_limited_per_message),
        TEST(grpc_to_http1_is_limited_as_a_whole),
        TEST(an_idle_tunnel_stays_open_with_tcp_keep_alive),
    };
    return cmocka_run_group_tests_name("timeouts", tests, NULL, NULL);
}
