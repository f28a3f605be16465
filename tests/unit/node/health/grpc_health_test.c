/* gRPC and HTTP/2 health checks, from raw frames fed in three bytes at a time. */
#include "node/health/grpc_health.h"

#include "net/http/http_exchange.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define SETTINGS                 "\0\0\0\4\0\0\0\0\0"
#define FRAME(size, type, flags) "\0\0" size type flags "\0\0\0\1"
#define HEADERS(size, flags)     FRAME(size, "\1", flags)
#define STATUS_200               HEADERS("\1", "\4") "\x88"
#define MESSAGE(status)          FRAME("\7", "\0", "\0") "\0\0\0\0\2\10" status
#define GRPC_STATUS(code)        "\0\13grpc-status\1" code
#define TRAILERS(code)           HEADERS("\17", "\5") GRPC_STATUS(code)
#define GOAWAY(last_stream)      "\0\0\10\7\0\0\0\0\0\0\0\0" last_stream "\0\0\0\0"

static struct error err;
static unsigned status;

/* Returns the error, "" for success, or "incomplete". */
static const char *run(bool is_grpc, struct slice input)
{
    struct http_request request = {
        .method = SLICE("GET"), .host = SLICE("a"), .path = SLICE("/")};
    struct http_exchange exchange;
    enum result result = GW_AGAIN;
    struct buffer body;

    err = ERROR_NONE;
    buffer_init(&body, 0);
    if (is_grpc)
        grpc_health_request(SLICE(""), &body, &request);
    assert_int_equal(http_exchange_init(&exchange, &request, true, &err), GW_OK);
    for (size_t i = 0; i < input.size && result == GW_AGAIN; i += 3)
        result = http_exchange_feed(&exchange, slice_sub(input, i, 3), &err);
    if (result == GW_OK && is_grpc)
        grpc_health_check_response(&exchange.response, &err);
    status = exchange.response.status;
    http_exchange_deinit(&exchange);
    buffer_deinit(&body);
    return result == GW_AGAIN ? "incomplete" : err.text;
}
#define GRPC(frames) run(true, SLICE(SETTINGS frames))

static unsigned status_of(struct slice input)
{
    assert_string_equal(run(false, input), "");
    return status;
}

static void the_status_is_read_in_any_encoding(void **state)
{
    (void)state;
    assert_int_equal(status_of(SLICE(SETTINGS STATUS_200)), 200);
    assert_int_equal(status_of(SLICE(SETTINGS HEADERS("\5", "\4") "\x08\003503")), 503);
    /* Huffman; after a table size update; with padding and priority; in a CONTINUATION. */
    assert_int_equal(status_of(SLICE(SETTINGS HEADERS("\5", "\4") "\x48\x83\x6c\x0c\xff")),
                     503);
    assert_int_equal(
        status_of(SLICE(SETTINGS HEADERS("\7", "\4") "\x3f\xe1\x1f\x48\x82\x10\x03")), 201);
    assert_int_equal(
        status_of(SLICE(SETTINGS HEADERS("\11", "\x2c") "\2\0\0\0\0\0\x88\0\0")), 200);
    assert_int_equal(status_of(SLICE(SETTINGS HEADERS("\2", "\0") "\x48\x82" FRAME(
                         "\2", "\11", "\4") "\x10\x03")),
                     201);
    assert_string_equal(run(false, SLICE("HTTP/1.1 400 Bad Request\r\n")),
                        "invalid HTTP/2 response");
}

static void only_serving_is_healthy(void **state)
{
    (void)state;
    assert_string_equal(GRPC(STATUS_200 MESSAGE("\1") TRAILERS("0")), "");
    assert_string_equal(GRPC(STATUS_200 MESSAGE("\2") TRAILERS("0")),
                        "gRPC health status NOT_SERVING");
    assert_string_equal(GRPC(STATUS_200 MESSAGE("\1") TRAILERS("2")),
                        "gRPC status 2: no message");
    assert_string_equal(GRPC(STATUS_200 MESSAGE("\1")), "incomplete");
    assert_string_equal(GRPC(HEADERS("\1", "\5") "\x88"), "invalid gRPC health response");
    assert_string_equal(GRPC(HEADERS("\1", "\5") "\x8d"), "unexpected HTTP status 404");
}

static void a_message_may_span_frames_and_have_unknown_fields(void **state)
{
    (void)state;
    assert_string_equal(GRPC(STATUS_200 FRAME("\5", "\0", "\0") "\0\0\0\0\5" FRAME(
                            "\5", "\0", "\0") "\22\1x\10\1" TRAILERS("0")),
                        "");
}

static void a_trailers_only_response_gives_its_status(void **state)
{
    (void)state;
    assert_string_equal(GRPC(HEADERS("\20", "\5") "\x88" GRPC_STATUS("5")),
                        "gRPC status 5: no message");
}

static void goaway_fails_the_check_only_if_it_refuses_the_stream(void **state)
{
    (void)state;
    assert_string_equal(GRPC(GOAWAY("\1") STATUS_200 MESSAGE("\1") TRAILERS("0")), "");
    assert_non_null(strstr(GRPC(GOAWAY("\0")), "GOAWAY"));
    assert_non_null(strstr(GRPC(FRAME("\4", "\3", "\0") "\0\0\0\7"), "REFUSED_STREAM"));
}

static void the_request_names_one_service_or_none(void **state)
{
    static const char long_name[200];
    const struct slice services[] = {
        SLICE(""), SLICE("cart"), {long_name, sizeof long_name}};
    const struct slice starts[] = {SLICE("\0\0\0\0\0"), SLICE("\0\0\0\0\6\12\4cart"),
                                   SLICE("\0\0\0\0\xcb\12\xc8\1")};
    (void)state;

    for (size_t i = 0; i < 3; i++) {
        struct http_request request = {0};
        struct buffer body;
        buffer_init(&body, 0);
        grpc_health_request(services[i], &body, &request);
        assert_true(slice_starts_with(request.body, starts[i]));
        assert_int_equal(request.body.size, 5 + (uint8_t)starts[i].data[4]);
        buffer_deinit(&body);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_status_is_read_in_any_encoding),
        cmocka_unit_test(only_serving_is_healthy),
        cmocka_unit_test(a_message_may_span_frames_and_have_unknown_fields),
        cmocka_unit_test(a_trailers_only_response_gives_its_status),
        cmocka_unit_test(goaway_fails_the_check_only_if_it_refuses_the_stream),
        cmocka_unit_test(the_request_names_one_service_or_none),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
