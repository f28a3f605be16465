/* HTTP/2 on both sides, as with gRPC: how a downstream stream maps to an upstream stream
 * when the endpoint refuses it, goes away, or either side stalls. */
#include "tests/unit/node/proxy/fixture.h"

#include "tests/unit/node/proxy/h2_guest.h"
#include "tests/unit/node/proxy/h2_origin.h"

#define GRPC GUEST_NV("content-type", "application/grpc")

static struct h2_origin origin, faulty;
static struct gateway gateway;
static struct guest guest;

/* The origin is the first endpoint. `second_port` 0: the origin is the second one too. */
static void begin_at(unsigned endpoints, uint16_t second_port, const char *policy)
{
    static char yaml[4096], second[128];
    h2_origin_start(&origin, 0);
    snprintf(second, sizeof second, "    - {name: second, address: \"127.0.0.1:%u\"}\n",
             (unsigned)(second_port != 0 ? second_port : origin.port));
    snprintf(yaml, sizeof yaml,
             "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
             "spec: {bind: \"127.0.0.1:8080\", http2: {streamWindow: 64KiB}}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: one}\n"
             "spec:\n  protocol: h2\n  endpoints:\n"
             "    - {name: first, address: \"127.0.0.1:%u\"}\n%s---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: all}\n"
             "spec:\n  match: {path: {prefix: /}}\n  service: one\n%s",
             (unsigned)origin.port, endpoints > 1 ? second : "", policy);
    gateway_start(&gateway, yaml);
    guest_open(&guest, gateway.port);
}

static void begin_with(unsigned endpoints, const char *policy)
{
    begin_at(endpoints, 0, policy);
}

static void begin_with_fault(enum h2_origin_fault fault, const char *policy)
{
    h2_origin_start(&faulty, 0);
    faulty.fault = fault;
    begin_at(2, faulty.port, policy);
}

static void begin(const char *policy)
{
    begin_with(1, policy);
}

static void end(void)
{
    guest_close(&guest);
    gateway_stop(&gateway);
    h2_origin_stop(&origin);
}

static struct guest_call *call_grpc(const char *path)
{
    const nghttp2_nv type = GRPC;
    struct guest_call *call = guest_ask_with(&guest, "POST", path, "words", 0, &type, 1);
    GUEST_WAIT(&guest, call->is_closed);
    return call;
}

/* Its library may have forgotten "te"; without its status the call would have failed. */
static void grpc_gets_its_status_in_trailers(void **state)
{
    (void)state;
    begin("");
    struct guest_call *call = call_grpc("/trailers");
    assert_int_equal(call->status, 200);
    assert_string_equal(call->body, "words");
    assert_non_null(strstr(call->head, "x-te: trailers\n"));
    assert_non_null(strstr(call->trailers, "grpc-status: 0\n"));
    end();
}

static void a_status_may_be_all_there_is(void **state)
{
    (void)state;
    begin("");
    struct guest_call *call = call_grpc("/trailers-only/5");
    assert_int_equal(call->status, 200);
    assert_non_null(strstr(call->head, "grpc-status: 5\n"));
    assert_non_null(strstr(call->head, "x-request-id: upstream\n"));
    assert_false(call->has_trailers);
    assert_int_equal(call->error_code, NGHTTP2_NO_ERROR);
    end();
}

static void grpc_unavailable_is_retried_if_the_route_says_so(void **state)
{
    (void)state;
    begin_with(2, "");
    assert_non_null(strstr(call_grpc("/unavailable")->head, "grpc-status: 14\n"));
    assert_int_equal(origin.requests, 1);
    end();

    begin_with(2, "  retry: {max: 1, when: [grpc-unavailable]}\n");
    struct guest_call *call = call_grpc("/unavailable");
    assert_int_equal(call->status, 200);
    assert_null(strstr(call->head, "grpc-status"));
    assert_string_equal(call->body, "words");
    assert_int_equal(origin.requests, 2);
    /* Another status is an answer, and so is this one when there are no tries left. */
    assert_non_null(strstr(call_grpc("/trailers-only/5")->head, "grpc-status: 5\n"));
    assert_int_equal(origin.requests, 3);
    assert_non_null(strstr(call_grpc("/trailers-only/14")->head, "grpc-status: 14\n"));
    assert_int_equal(origin.requests, 5);
    end();
}

static void hints_pass(void **state)
{
    (void)state;
    begin("");
    struct guest_call *call = guest_get(&guest, "/hint");
    assert_int_equal(call->interims, 1);
    assert_int_equal(call->status, 200);
    end();
}

static void response_trailers_lose_only_hop_by_hop_and_configured_fields(void **state)
{
    (void)state;
    begin("");
    assert_string_equal(call_grpc("/metadata")->trailers,
                        "authorization: a\nset-cookie: b\nx-request-id: d\nlocation: f\n"
                        "cache-control: g\npragma: h\n");
    end();
    begin("  headers: {response: {set: {cache-control: private}, remove: [set-cookie]}}\n");
    assert_string_equal(call_grpc("/metadata")->trailers,
                        "authorization: a\nx-request-id: d\nlocation: f\npragma: h\n");
    end();
}

static void trailers_of_a_request_pass(void **state)
{
    const nghttp2_nv late = GUEST_NV("x-last", "end");
    (void)state;
    begin("");
    struct guest_call *call = guest_ask_with(&guest, "POST", "/echo", "words", 0, NULL, 0);
    call->late = &late;
    call->late_count = 1;
    GUEST_WAIT(&guest, call->is_closed);
    assert_string_equal(call->body, "words|end");
    end();
}

/* RFC 9113 §6.8: those that it still answers stay; what it did not see goes elsewhere. */
static void an_endpoint_that_goes_away_finishes_what_it_has(void **state)
{
    (void)state;
    begin("  retry: {max: 0}\n");
    struct guest_call *early = guest_ask(&guest, "GET", "/wait");
    GUEST_WAIT(&guest, origin.open_streams == 1);
    struct guest_call *late =
        guest_ask_with(&guest, "POST", "/goaway", "words", 0, NULL, 0);
    GUEST_WAIT(&guest, late->is_closed);
    assert_int_equal(late->status, 200);
    assert_string_equal(late->body, "words");
    assert_non_null(strstr(late->head, "x-connection: 2\n"));
    assert_false(early->is_closed);
    origin.is_released = true;
    GUEST_WAIT(&guest, early->is_closed);
    assert_int_equal(early->status, 200);
    assert_non_null(strstr(early->head, "x-connection: 1\n"));
    end();
}

/* Of what either side does not take, the gateway holds a window or two, and no more. */
static void a_stalled_side_applies_backpressure_to_the_other(void **state)
{
    (void)state;
    begin("");
    struct guest_call *call =
        guest_ask_with(&guest, "POST", "/stall", NULL, 9000000, NULL, 0);
    GUEST_WAIT(&guest, origin.taken == 65535);
    for (int i = 0; i < 50; i++)
        guest_turn(&guest, 5);
    assert_int_equal(origin.taken, 65535);
    assert_true(9000000 - call->body_left <= 65535 + 4 * 65536);
    assert_int_equal(guest_get(&guest, "/size/3")->status, 200);

    guest.takes_nothing = true;
    struct guest_call *large = guest_ask(&guest, "GET", "/size/9000000");
    GUEST_WAIT(&guest, large->size == 65535 - 3);
    double held = gateway_metric(&gateway, "gw_buffer_bytes");
    assert_true(held <= 1 << 20);
    end();
}

static void errors_in_trailers_and_refused_streams_cost_traffic(void **state)
{
    (void)state;
    for (enum h2_origin_fault fault = H2_ORIGIN_UNAVAILABLE; fault <= H2_ORIGIN_REFUSING;
         fault++) {
        begin_with_fault(fault, "");
        /* Nagle's algorithm would add 40 ms to each call. */
        setsockopt(guest.fd, IPPROTO_TCP, TCP_NODELAY, &(int){1}, sizeof(int));
        origin.is_corked = faulty.is_corked = true;
        for (unsigned i = 0; i < 100; i++)
            assert_int_equal(call_grpc("/trailers")->status, 200);
        assert_in_range(faulty.requests, 2, 30);
        end();
        h2_origin_stop(&faulty);
    }
}

static void a_hedge_that_wins_keeps_its_trailers(void **state)
{
    (void)state;
    begin_with_fault(H2_ORIGIN_SILENT, "  hedge: {after: 10ms, budget: 100%}\n");
    origin.is_corked = true;
    while (gateway_metric(&gateway, "gw_hedges_total{service=\"one\",result=\"won\"}") <
           1) {
        struct answer answer;
        ask(gateway.port,
            "GET /trailers HTTP/1.1\r\nHost: a\r\nTE: trailers\r\nConnection: te\r\n\r\n",
            &answer);
        assert_non_null(strstr(answer.trailers, "x-late: yes"));
        answer_free(&answer);
    }
    end();
    h2_origin_stop(&faulty);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(grpc_gets_its_status_in_trailers),
        cmocka_unit_test(a_status_may_be_all_there_is),
        cmocka_unit_test(grpc_unavailable_is_retried_if_the_route_says_so),
        cmocka_unit_test(errors_in_trailers_and_refused_streams_cost_traffic),
        cmocka_unit_test(a_hedge_that_wins_keeps_its_trailers),
        cmocka_unit_test(hints_pass),
        cmocka_unit_test(response_trailers_lose_only_hop_by_hop_and_configured_fields),
        cmocka_unit_test(trailers_of_a_request_pass),
        cmocka_unit_test(an_endpoint_that_goes_away_finishes_what_it_has),
        cmocka_unit_test(a_stalled_side_applies_backpressure_to_the_other),
    };
    return cmocka_run_group_tests_name("h2_both", tests, NULL, NULL);
}
