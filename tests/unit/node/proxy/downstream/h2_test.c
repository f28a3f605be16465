/* Downstream HTTP/2: streams, bodies in both directions with back-pressure, rejections,
 * limits and shutdown. */
#include "tests/unit/node/proxy/fixture.h"

#include "base/time.h"

#include "node/proxy/downstream/client.h"
#include "node/proxy/worker/worker_internal.h"
#include "tests/unit/node/proxy/h2_guest.h"

static struct origin origin;
static struct gateway gateway;
static struct guest guest;
static int still_fd; /* never accepts */
static const char *http2 = "connectionWindow: 128KiB, resets: 100/10s";

static const char *yaml_of(uint16_t port)
{
    static char yaml[4096];
    snprintf(yaml, sizeof yaml,
             "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
             "spec: {bind: \"127.0.0.1:8080\", limits: {headerBytes: 4KiB, writeStall: "
             "300ms, targetBytes: 200B, headerCount: 100}, http2: {%s}}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: one}\n"
             "spec: {endpoints: [{name: one-1, address: \"127.0.0.1:%u\"}]}\n---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: all}\n"
             "spec: {match: {path: {prefix: /}}, service: one}\n---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: here}\n"
             "spec: {match: {path: {prefix: /here}}, respond: {status: 203, body: "
             "{inline: hello}}}\n---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: small}\n"
             "spec: {match: {path: {prefix: /small}}, service: one, bodyBytes: 1KiB}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: still}\n"
             "spec: {endpoints: [{name: still-1, address: \"127.0.0.1:%u\"}]}\n---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: still}\n"
             "spec: {match: {path: {prefix: /still}}, service: still, bodyBytes: "
             "100MiB}\n",
             http2, (unsigned)port, (unsigned)port_of(still_fd));
    return yaml;
}

static int set_up(void **state)
{
    (void)state;
    struct error err = ERROR_NONE;
    origin_start(&origin, "one");
    assert_int_equal(listener_open_fd(SLICE("127.0.0.1:0"), &still_fd, &err), GW_OK);
    listen(still_fd, 8);
    gateway_start(&gateway, yaml_of(origin.port));
    guest_open(&guest, gateway.port);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    guest_close(&guest);
    gateway_stop(&gateway);
    origin_stop(&origin);
    close(still_fd);
    return 0;
}

static void a_stream_is_a_request(void **state)
{
    (void)state;
    struct guest_call *call = guest_get(&guest, "/head?a=b");
    assert_int_equal(call->status, 200);
    assert_non_null(strstr(call->head, "x-upstream: one\n"));
    assert_non_null(strstr(call->head, "x-request-id: "));
    assert_null(strstr(call->head, "connection"));
    assert_null(strstr(call->head, "x-hop"));
    assert_memory_equal(call->body, "GET /head?a=b HTTP/1.1\r\n", 24);
    assert_non_null(strstr(call->body, "\r\nhost: example.org\r\n"));
    assert_int_equal(guest_get(&guest, "/here")->status, 203);
    assert_string_equal(guest.calls[1].body, "hello");
    assert_int_equal(
        (int)gateway_metric(&gateway,
                            "gw_connections_active{listener=\"http\",protocol=\"h2\"}"),
        1);
}

static void http1_goes_on_beside_it(void **state)
{
    struct visitor visitor;
    struct answer answer;
    (void)state;
    visitor_open(&visitor, gateway.port);
    write_all(visitor.fd, "P", 1);
    usleep(1000);
    write_all(visitor.fd, "UT / HTTP/1.1\r\nHost: a\r\nContent-Length: 0\r\n\r\n", 45);
    visitor_read(&visitor, false, &answer);
    assert_int_equal(answer.status, 200);
    answer_free(&answer);
    visitor_close(&visitor);
}

static void answers_without_a_body_end_with_their_head(void **state)
{
    (void)state;
    assert_int_equal(guest_get(&guest, "/status/204")->status, 204);
    assert_int_equal(guest_get(&guest, "/status/304")->status, 304);
    struct guest_call *call = guest_ask(&guest, "HEAD", "/size/100");
    GUEST_WAIT(&guest, call->is_closed);
    assert_int_equal(call->status, 200);
    assert_int_equal(call->size, 0);
    assert_non_null(strstr(call->head, "content-length: 100\n"));
}

static void bodies_of_any_framing_come_whole(void **state)
{
    static const char *const paths[] = {"/size/1000000", "/chunks/1000000",
                                        "/close/1000000"};
    (void)state;
    for (size_t i = 0; i < 3; i++)
        guest_ask(&guest, "GET", paths[i]);
    for (size_t i = 0; i < 3; i++) {
        GUEST_WAIT(&guest, guest.calls[i].is_closed);
        assert_int_equal(guest.calls[i].error_code, 0);
        assert_int_equal(guest.calls[i].size, 1000000);
    }
}

static void request_bodies_go_on_with_and_without_a_length(void **state)
{
    const nghttp2_nv length = GUEST_NV("content-length", "300000");
    (void)state;
    struct guest_call *call =
        guest_ask_with(&guest, "POST", "/count", NULL, 300000, NULL, 0);
    struct guest_call *told =
        guest_ask_with(&guest, "PUT", "/count", NULL, 300000, &length, 1);
    struct guest_call *none = guest_ask_with(&guest, "POST", "/count", "", 0, NULL, 0);
    struct guest_call *echo =
        guest_ask_with(&guest, "POST", "/echo", "some words", 0, NULL, 0);
    GUEST_WAIT(&guest,
               call->is_closed && told->is_closed && none->is_closed && echo->is_closed);
    assert_string_equal(call->body, "300000");
    assert_string_equal(told->body, "300000");
    assert_string_equal(none->body, "0");
    assert_string_equal(echo->body, "some words");
}

static void trailers_go_both_ways(void **state)
{
    const nghttp2_nv late[] = {GUEST_NV("x-sum", "12"), GUEST_NV("authorization", "no")};
    const nghttp2_nv te = GUEST_NV("te", "trailers");
    (void)state;
    struct guest_call *call =
        guest_ask_with(&guest, "POST", "/echo/trailers", "body", 0, NULL, 0);
    call->late = late;
    call->late_count = 2;
    GUEST_WAIT(&guest, call->is_closed);
    assert_string_equal(call->body, "body+x-sum: 12");
    call = guest_ask_with(&guest, "GET", "/chunks/10", NULL, SIZE_MAX, &te, 1);
    GUEST_WAIT(&guest, call->is_closed);
    assert_int_equal(call->size, 10);
    assert_string_equal(call->trailers, "x-trailer: late\nset-cookie: a=b\n");
    call = guest_get(&guest, "/chunks/10");
    assert_string_equal(call->trailers, "x-trailer: late\nset-cookie: a=b\n");
}

static void interim_answers_come_first(void **state)
{
    const nghttp2_nv expect = GUEST_NV("expect", "100-continue");
    (void)state;
    struct guest_call *call = guest_get(&guest, "/interim");
    assert_int_equal(call->status, 200);
    assert_int_equal(call->interims, 1);
    call = guest_ask_with(&guest, "POST", "/count", NULL, 10, &expect, 1);
    GUEST_WAIT(&guest, call->is_closed);
    assert_string_equal(call->body, "10");
}

static void an_early_answer_ends_the_stream_without_error(void **state)
{
    (void)state;
    struct guest_call *call =
        guest_ask_with(&guest, "POST", "/early", NULL, 10000000, NULL, 0);
    GUEST_WAIT(&guest, call->is_closed);
    assert_int_equal(call->status, 403);
    assert_string_equal(call->body, "no");
    assert_int_equal(call->error_code, NGHTTP2_NO_ERROR);
    call = guest_ask_with(&guest, "POST", "/small", NULL, 100000, NULL, 0);
    GUEST_WAIT(&guest, call->is_closed);
    assert_int_equal(call->status, 413);
    assert_int_equal(guest_get(&guest, "/")->status, 200);
}

/* Some take it for a failure if they hear at once that the rest is not wanted. */
static void an_early_answer_is_heard_before_the_request_is_cut(void **state)
{
    unsigned in_time = 0;
    (void)state;
    for (int i = 0; i < 150; i++) {
        struct guest_call *call =
            guest_ask_with(&guest, "POST", "/small", NULL, 100000, NULL, 0);
        GUEST_WAIT(&guest, call->size > 0);
        assert_int_equal(call->status, 413);
        in_time += !call->is_closed;
        nghttp2_submit_rst_stream(guest.session, 0, call->id, NGHTTP2_CANCEL);
    }
    assert_true(in_time > 0); /* all, but on a machine that stands still */
    /* A client that then resets the stream itself is not flooding. */
    assert_int_equal(guest_get(&guest, "/")->status, 200);
    assert_int_equal(guest.goaways, 0);
}

/* The worker writes meanwhile: what is read may be old, which does no harm here. */
__attribute__((no_sanitize("thread"))) static size_t used_bytes(void)
{
    return gateway.worker->blocks.used_bytes;
}

static void an_upstream_that_takes_nothing_keeps_the_window_shut(void **state)
{
    (void)state;
    struct guest_call *call =
        guest_ask_with(&guest, "POST", "/still", NULL, 30000000, NULL, 0);
    size_t before = 0;
    for (unsigned still = 0; still < 5;) { /* until the windows are used up */
        still = call->body_left == before ? still + 1 : 0;
        before = call->body_left;
        guest_turn(&guest, 10);
    }
    assert_true(call->body_left > 10000000);
    assert_true(used_bytes() < 500000);
    assert_int_equal(guest_get(&guest, "/")->status, 200); /* others have not waited */
    nghttp2_submit_rst_stream(guest.session, 0, call->id, NGHTTP2_CANCEL);
    assert_int_equal(guest_get(&guest, "/")->status, 200);
    assert_true(used_bytes() < 100000);
}

static void a_client_that_takes_nothing_stops_the_upstream(void **state)
{
    (void)state;
    guest.takes_nothing = true;
    struct guest_call *call = guest_ask(&guest, "GET", "/endless");
    uint64_t before = 1;
    GUEST_WAIT(&guest, call->size == 65535);
    for (unsigned still = 0; still < 5;) { /* until the origin can write no more */
        uint64_t now = origin.written;
        still = now == before ? still + 1 : 0;
        before = now;
        guest_turn(&guest, 10);
    }
    assert_true(used_bytes() < 1000000);
    /* And is given up when it stays so; others have not waited. */
    assert_int_equal(guest_get(&guest, "/status/204")->status, 204);
    GUEST_WAIT(&guest, call->is_closed);
    assert_int_equal(call->error_code, NGHTTP2_CANCEL);
    GUEST_WAIT(&guest, origin.gone);
}

static void a_response_cut_short_is_an_error_of_its_stream(void **state)
{
    (void)state;
    struct guest_call *call = guest_get(&guest, "/short");
    assert_int_equal(call->error_code, NGHTTP2_INTERNAL_ERROR);
    assert_int_equal(guest_get(&guest, "/")->status, 200);
}

static void a_reset_stops_the_upstream(void **state)
{
    (void)state;
    struct guest_call *call = guest_ask(&guest, "GET", "/hang");
    GUEST_WAIT(&guest, origin.requests == 1);
    nghttp2_submit_rst_stream(guest.session, 0, call->id, NGHTTP2_CANCEL);
    GUEST_WAIT(&guest, origin.gone);
    assert_int_equal(guest_get(&guest, "/")->status, 200);
}

static void what_is_over_a_limit_is_answered(void **state)
{
    static char long_value[5000], long_path[300];
    (void)state;
    memset(long_value, 'a', sizeof long_value - 1);
    memset(long_path, 'a', sizeof long_path - 1);
    long_path[0] = '/';
    const nghttp2_nv large = GUEST_NV("x-large", long_value);
    nghttp2_nv many[120];
    for (size_t i = 0; i < 120; i++)
        many[i] = GUEST_NV("x", "y");
    struct guest_call *call = guest_ask_with(&guest, "GET", "/", NULL, SIZE_MAX, &large, 1);
    GUEST_WAIT(&guest, call->is_closed);
    assert_int_equal(call->status, 431);
    call = guest_ask_with(&guest, "GET", "/", NULL, SIZE_MAX, many, 120);
    GUEST_WAIT(&guest, call->is_closed);
    assert_int_equal(call->status, 431);
    assert_int_equal(guest_get(&guest, long_path)->status, 414);
    call = guest_ask(&guest, "CONNECT", NULL);
    GUEST_WAIT(&guest, call->is_closed);
    assert_int_equal(call->status, 405);
    assert_int_equal(guest_get(&guest, "/")->status, 200);
}

static void malformed_requests_reset_their_stream_and_go_nowhere(void **state)
{
    const struct {
        const char *name, *value;
    } bad[] = {{"x", "a\r\nb: c"},      {"transfer-encoding", "chunked"},
               {"connection", "close"}, {"a b", "c"},
               {"host", "elsewhere"},   {"content-length", "-1"},
               {"te", "gzip"},          {":path", "/again"}};
    (void)state;
    for (size_t i = 0; i < sizeof bad / sizeof bad[0]; i++) {
        const nghttp2_nv field = GUEST_NV(bad[i].name, bad[i].value);
        struct guest_call *call =
            guest_ask_with(&guest, "GET", "/", NULL, SIZE_MAX, &field, 1);
        GUEST_WAIT(&guest, call->is_closed);
        assert_int_equal(call->status, 0);
        assert_int_equal(call->error_code, NGHTTP2_PROTOCOL_ERROR);
    }
    struct guest_call *call = guest_ask(&guest, "GET / HTTP/1.1\r\nX: y", "/");
    GUEST_WAIT(&guest, call->is_closed);
    call = guest_get(&guest, "/ HTTP/1.1");
    assert_int_equal(call->error_code, NGHTTP2_PROTOCOL_ERROR);
    call = guest_get(&guest, "http://elsewhere/");
    assert_int_equal(call->error_code, NGHTTP2_PROTOCOL_ERROR);
    assert_int_equal(origin.requests, 0);
    assert_int_equal(guest_get(&guest, "/")->status, 200);
}

static void grpc_is_refused_in_its_own_words(void **state)
{
    const nghttp2_nv type = GUEST_NV("content-type", "application/grpc+proto");
    (void)state;
    struct guest_call *call =
        guest_ask_with(&guest, "POST", "/reset", "words", 0, &type, 1);
    GUEST_WAIT(&guest, call->is_closed);
    assert_int_equal(call->status, 200);
    assert_int_equal(call->size, 0);
    assert_non_null(strstr(call->head, "grpc-status: 14\n"));
    assert_non_null(strstr(call->head, "grpc-message: the upstream closed"));
    assert_non_null(strstr(call->head, "content-type: application/grpc\n"));
    assert_int_equal(
        (int)gateway_metric(
            &gateway, "gw_http_requests_total{route=\"all\",method=\"POST\",code=\"502\"}"),
        1);
}

static void a_deadline_of_grpc_is_kept(void **state)
{
    const nghttp2_nv fields[] = {GUEST_NV("content-type", "application/grpc"),
                                 GUEST_NV("grpc-timeout", "400m")};
    (void)state;
    struct guest_call *call =
        guest_ask_with(&guest, "POST", "/hang", "words", 0, fields, 2);
    GUEST_WAIT(&guest, call->is_closed);
    assert_int_equal(call->status, 200);
    assert_non_null(strstr(call->head, "grpc-status: 4\n"));
    /* An answer that goes on may outlast the route's timeout, not the caller's. */
    uint64_t begun_ms = time_monotonic_ms();
    call = guest_ask_with(&guest, "POST", "/endless", "words", 0, fields, 2);
    GUEST_WAIT(&guest, call->is_closed);
    assert_int_equal(call->status, 200);
    assert_true(time_monotonic_ms() - begun_ms >= 400);
    assert_int_not_equal(call->error_code, 0);
}

static void expect_calm(const char *of)
{
    char series[100];
    GUEST_WAIT(&guest, guest.is_closed);
    assert_int_equal(guest.goaway_code, NGHTTP2_ENHANCE_YOUR_CALM);
    snprintf(series, sizeof series, "gw_http2_excesses_total{of=\"%s\"}", of);
    assert_int_equal((int)gateway_metric(&gateway, series), 1);
}

/* Go's client has a large window, and says for each 4 KiB that its caller has read that
 * there is room again: of the stream and of the connection. */
static void a_client_that_reads_in_small_sips_is_served(void **state)
{
    (void)state;
    const nghttp2_settings_entry large = {NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, 4 << 20};
    guest.sip = 4096;
    nghttp2_submit_settings(guest.session, 0, &large, 1);
    nghttp2_submit_window_update(guest.session, 0, 0, 1 << 30);
    for (int i = 0; i < 40; i++) {
        struct guest_call *call = guest_get(&guest, "/size/200000");
        assert_int_equal(call->status, 200);
        assert_int_equal(call->size, 200000);
    }
    assert_int_equal(guest.goaways, 0);
}

static void rapid_resets_end_the_connection(void **state)
{
    (void)state;
    for (int i = 0; i < 200 && !guest.is_closed; i++) {
        struct guest_call *call = guest_ask(&guest, "GET", "/hang");
        guest_turn(&guest, 0);
        nghttp2_submit_rst_stream(guest.session, 0, call->id, NGHTTP2_CANCEL);
        guest_turn(&guest, 0);
    }
    expect_calm("resets");
}

static void a_flood_of_pings_ends_the_connection(void **state)
{
    (void)state;
    for (int i = 0; i < 200; i++)
        nghttp2_submit_ping(guest.session, 0, NULL);
    expect_calm("control_frames");
}

static void a_flood_of_settings_ends_the_connection(void **state)
{
    (void)state;
    for (int i = 0; i < 200; i++)
        nghttp2_submit_settings(guest.session, 0, NULL, 0);
    expect_calm("control_frames");
}

static void a_listener_has_its_own_limits(void **state)
{
    const char *usual = http2;
    (void)state;
    http2 = "streams: 7, streamWindow: 100KiB, connectionWindow: 200KiB, "
            "controlFrames: 20/10s";
    guest_close(&guest);
    gateway_publish(&gateway, yaml_of(origin.port), 2);
    http2 = usual;
    guest_open(&guest, gateway.port);
    assert_int_equal(guest_get(&guest, "/here")->status, 203);
    assert_int_equal(nghttp2_session_get_remote_settings(
                         guest.session, NGHTTP2_SETTINGS_MAX_CONCURRENT_STREAMS),
                     7);
    assert_int_equal(nghttp2_session_get_remote_settings(
                         guest.session, NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE),
                     100 << 10);
    assert_int_equal(nghttp2_session_get_remote_window_size(guest.session), 200 << 10);
    for (int i = 0; i < 50; i++) /* half of what is usual */
        nghttp2_submit_ping(guest.session, 0, NULL);
    expect_calm("control_frames");
}

static void a_listener_says_how_many_streams_may_be_reset(void **state)
{
    const char *usual = http2;
    (void)state;
    http2 = "resets: 3/1h";
    guest_close(&guest);
    gateway_publish(&gateway, yaml_of(origin.port), 2);
    http2 = usual;
    guest_open(&guest, gateway.port);
    for (unsigned i = 1; i <= 4; i++) {
        struct guest_call *call = guest_ask(&guest, "GET", "/hang");
        GUEST_WAIT(&guest, origin.requests == i); /* still served so far */
        nghttp2_submit_rst_stream(guest.session, 0, call->id, NGHTTP2_CANCEL);
    }
    expect_calm("resets");
}

static void resets_that_are_provoked_count_too(void **state)
{
    (void)state;
    const nghttp2_nv field = GUEST_NV("connection", "close");
    for (int i = 0; i < 200 && !guest.is_closed; i++) {
        guest_ask_with(&guest, "GET", "/", NULL, SIZE_MAX, &field, 1);
        guest_turn(&guest, 0);
    }
    expect_calm("resets");
}

static void draining_lets_streams_finish(void **state)
{
    (void)state;
    struct guest_call *call = guest_ask(&guest, "GET", "/slow/300");
    GUEST_WAIT(&guest, origin.requests == 1);
    worker_drain(gateway.worker, 100, 5000);
    GUEST_WAIT(&guest, guest.is_closed);
    assert_int_equal(call->status, 200);
    assert_string_equal(call->body, "slow");
    assert_int_equal(guest.goaways, 2);
    assert_int_equal(guest.goaway_id, call->id);
    assert_int_equal(guest.goaway_code, NGHTTP2_NO_ERROR);
    uint64_t until_ms = time_monotonic_ms() + 1000u * WAIT_S;
    while (!gateway.drained && time_monotonic_ms() < until_ms)
        uv_run(&gateway.loop, UV_RUN_NOWAIT);
    assert_true(gateway.drained);
}

enum { HELD_BYTES = 300000 }; /* more than the client's kernel takes, less than both do */

/* With a `writeStall` that no test reaches. */
static struct guest_call *ask_patiently(void)
{
    char yaml[2048];

    snprintf(yaml, sizeof yaml,
             "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
             "spec: {bind: \"127.0.0.1:8080\"}\n%s",
             strstr(plain_yaml(origin.port), "---\n"));
    gateway_publish(&gateway, yaml, 2);
    guest.takes_nothing = true;
    struct guest_call *call = guest_ask(&guest, "GET", "/size/300000");
    GUEST_WAIT(&guest, call->size == NGHTTP2_INITIAL_WINDOW_SIZE);
    return call;
}

static void let_all_come_unread(const struct guest_call *call)
{
    const uint8_t *data;
    ssize_t size;

    nghttp2_submit_window_update(guest.session, 0, call->id, HELD_BYTES);
    nghttp2_submit_window_update(guest.session, 0, 0, HELD_BYTES);
    while ((size = nghttp2_session_mem_send(guest.session, &data)) > 0)
        write_all(guest.fd, data, (size_t)size);
    eventually(gateway_metric(&gateway, "gw_http_requests_total{route=\"all\","
                                        "method=\"GET\",code=\"200\"}") == 1);
}

static void read_in_sips(const struct guest_call *call)
{
    nghttp2_submit_window_update(guest.session, 0, 0, 1);
    guest.sip = 16384;
    GUEST_WAIT(&guest, call->is_closed || guest.is_closed);
    assert_int_equal(call->size, HELD_BYTES);
}

static void draining_waits_for_a_response_that_the_kernel_holds(void **state)
{
    int fd;
    (void)state;
    const struct guest_call *call = ask_patiently();
    let_all_come_unread(call);
    worker_drain(gateway.worker, 1, 60000);
    eventually((fd = dial(gateway.port)) < 0 || close(fd) != 0);
    read_in_sips(call);
}

static void so_does_the_end_behind_the_last_goaway(void **state)
{
    (void)state;
    const struct guest_call *call = ask_patiently();
    worker_drain(gateway.worker, 1, 60000);
    GUEST_WAIT(&guest, guest.goaways == 2);
    let_all_come_unread(call);
    usleep((CLIENT_LINGER_MS + 300) * 1000); /* in which nothing is to happen */
    read_in_sips(call);
}

static void a_listener_that_goes_says_so(void **state)
{
    static char yaml[4096];
    (void)state;
    assert_int_equal(guest_get(&guest, "/")->status, 200);
    strcpy(yaml, strstr(yaml_of(origin.port), "---\n"));
    gateway_publish(&gateway, yaml, 2);
    GUEST_WAIT(&guest, guest.is_closed);
    assert_true(guest.goaways > 0);
    assert_int_equal(guest.goaway_code, NGHTTP2_NO_ERROR);
}

__attribute__((no_sanitize("thread"))) static uint64_t allocated(void)
{
    return gateway.worker->allocated + gateway.worker->blocks.allocated +
           gateway.worker->h2_memory.allocated;
}

static void a_warm_worker_allocates_nothing(void **state)
{
    (void)state;
    uint64_t before = 0;
    /* Many at once, so that there is enough of everything; how many there were is a matter
     * of luck, so what is measured comes one by one. */
    for (unsigned i = 0; i < 50; i++)
        guest_ask(&guest, "GET", "/chunks/5000");
    for (unsigned i = 0; i < guest.count; i++)
        GUEST_WAIT(&guest, guest.calls[i].is_closed);
    for (unsigned i = 0; i < 200; i++) {
        if (i == 100)
            before = allocated();
        struct guest_call *call =
            i % 2 == 0 ? guest_ask(&guest, "GET", "/chunks/5000")
                       : guest_ask_with(&guest, "POST", "/count", NULL, 3000, NULL, 0);
        GUEST_WAIT(&guest, call->is_closed);
    }
    /* The table of header compression, 4 KiB, fills by two or three entries per hundred
     * requests, and is full after some 2,700. All else is to be nothing. */
    assert_in_range(allocated() - before, 0, 12);
    /* A connection may come before the worker has seen the last one go. */
    struct guest other, another;
    guest_open(&other, gateway.port);
    guest_get(&other, "/");
    guest_open(&another, gateway.port);
    guest_get(&another, "/");
    guest_close(&another);
    guest_close(&other);
    guest_get(&guest, "/");
    before = allocated();
    for (unsigned round = 0; round < 10; round++) {
        guest_open(&other, gateway.port);
        guest_get(&other, "/");
        guest_close(&other);
    }
    assert_in_range(allocated() - before, 0, 9); /* less than one each */
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
        TEST(a_stream_is_a_request),
        TEST(http1_goes_on_beside_it),
        TEST(answers_without_a_body_end_with_their_head),
        TEST(bodies_of_any_framing_come_whole),
        TEST(request_bodies_go_on_with_and_without_a_length),
        TEST(trailers_go_both_ways),
        TEST(interim_answers_come_first),
        TEST(an_early_answer_ends_the_stream_without_error),
        TEST(an_early_answer_is_heard_before_the_request_is_cut),
        TEST(an_upstream_that_takes_nothing_keeps_the_window_shut),
        TEST(a_client_that_takes_nothing_stops_the_upstream),
        TEST(a_response_cut_short_is_an_error_of_its_stream),
        TEST(a_reset_stops_the_upstream),
        TEST(what_is_over_a_limit_is_answered),
        TEST(malformed_requests_reset_their_stream_and_go_nowhere),
        TEST(grpc_is_refused_in_its_own_words),
        TEST(a_deadline_of_grpc_is_kept),
        TEST(a_client_that_reads_in_small_sips_is_served),
        TEST(rapid_resets_end_the_connection),
        TEST(a_flood_of_pings_ends_the_connection),
        TEST(a_flood_of_settings_ends_the_connection),
        TEST(a_listener_has_its_own_limits),
        TEST(resets_that_are_provoked_count_too),
        TEST(draining_lets_streams_finish),
        TEST(draining_waits_for_a_response_that_the_kernel_holds),
        TEST(so_does_the_end_behind_the_last_goaway),
        TEST(a_listener_that_goes_says_so),
        TEST(a_warm_worker_allocates_nothing),
        TEST(a_listener_says_how_many_streams_may_be_reset),
    };
    return cmocka_run_group_tests_name("h2", tests, NULL, NULL);
}
