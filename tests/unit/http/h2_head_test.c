/* HTTP/2 heads: validation of incoming fields, and conversion of outgoing heads to
 * fields. */
#include "http/h2_head.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static char memory[4096];
static struct h2_fields fields;
static struct http_header headers[64];
static struct http_message message;

/* Name and value in turn, to a NULL. */
static void given(const char *name, ...)
{
    va_list more;
    h2_fields_init(&fields, memory, sizeof memory);
    va_start(more, name);
    while (name != NULL) {
        const char *value = va_arg(more, const char *);
        assert_true(
            h2_fields_add(&fields, slice_from_string(name), slice_from_string(value)));
        name = va_arg(more, const char *);
    }
    va_end(more);
}

static enum h1_result request(bool has_body)
{
    message_init(&message, headers, 64);
    return h2_head_request(&fields, &message, 100, has_body);
}

#define GET ":method", "GET", ":scheme", "https", ":path", "/a?b=c"
#define AT  ":authority", "example.org"

#define REFUSED(...)                                     \
    do {                                                 \
        given(__VA_ARGS__, (const char *)NULL);          \
        assert_int_equal(request(false), (int)(H1_BAD)); \
    } while (0)

static void a_request_becomes_a_message(void **state)
{
    (void)state;
    given(GET, AT, "accept", "*/*", "te", "trailers", NULL);
    assert_int_equal(request(false), H1_DONE);
    assert_int_equal(message.method, HTTP_METHOD_GET);
    assert_true(slice_equal(message.path, SLICE("/a")));
    assert_true(slice_equal(message.query, SLICE("b=c")));
    assert_true(slice_equal(message.host, SLICE("example.org")));
    assert_true(slice_equal(message.host_name, SLICE("example.org")));
    assert_true(
        slice_equal(message_value(&message, HTTP_HEADER_HOST), SLICE("example.org")));
    assert_int_equal(message.framing, HTTP_FRAMING_NONE);
    assert_true(message.te_trailers && message.te_listed && message.keep_alive);
    assert_int_equal(message.minor, 1);
}

static void cookies_in_crumbs_become_one(void **state)
{
    (void)state;
    given(GET, AT, "cookie", "a=1", "x-first", "one", "cookie", "b=2", "x-last", "two",
          "cookie", "c=3", NULL);
    assert_int_equal(request(false), H1_DONE);
    assert_true(
        slice_equal(message_value(&message, HTTP_HEADER_COOKIE), SLICE("a=1; b=2; c=3")));
    assert_true(
        slice_equal(message_find(&message, SLICE("x-last"), NULL)->value, SLICE("two")));
    assert_int_equal(message.header_count, 4); /* with the host */
    assert_int_equal(fields.count, 7);
}

static void the_number_of_cookie_crumbs_is_bounded(void **state)
{
    static char room[16 * H2_CRUMBS_MAX];
    (void)state;
    h2_fields_init(&fields, room, sizeof room);
    for (unsigned i = 0; i <= H2_CRUMBS_MAX; i++)
        assert_true(h2_fields_add(&fields, SLICE("cookie"), SLICE("a=1")));
    assert_false(h2_fields_add(&fields, SLICE("cookie"), SLICE("a=1")));
}

static void bodies_have_a_length_or_end_with_the_stream(void **state)
{
    (void)state;
    given(":method", "POST", ":scheme", "http", ":path", "/", AT, NULL);
    assert_int_equal(request(true), H1_DONE);
    assert_int_equal(message.framing, HTTP_FRAMING_STREAM);
    given(":method", "POST", ":scheme", "http", ":path", "/", AT, "content-length", "5",
          NULL);
    assert_int_equal(request(true), H1_DONE);
    assert_int_equal(message.framing, HTTP_FRAMING_LENGTH);
    assert_int_equal(message.content_length, 5);
    assert_int_equal(request(false), H1_BAD); /* five bytes that do not come */
    given(":method", "POST", ":scheme", "http", ":path", "/", AT, "content-length", "0",
          NULL);
    assert_int_equal(request(true), H1_DONE);
    assert_int_equal(message.framing, HTTP_FRAMING_STREAM); /* its end is still to come */
    assert_true(message.has_length);
    REFUSED(GET, AT, "content-length", "0 ");
    REFUSED(GET, AT, "content-length", "0", "content-length", "0");
    REFUSED(GET, AT, "content-length", "+0");
    REFUSED(GET, AT, "content-length", "0, 0");
    REFUSED(GET, AT, "content-length", "9223372036854775808");
}

static void pseudo_headers_are_known_single_and_first(void **state)
{
    (void)state;
    REFUSED(":method", "GET", ":scheme", "https", AT);
    REFUSED(":method", "GET", ":path", "/", AT);
    REFUSED(":scheme", "https", ":path", "/", AT);
    REFUSED(GET);
    REFUSED(GET, AT, ":method", "GET");
    REFUSED(GET, AT, ":path", "/");
    REFUSED(GET, AT, AT);
    REFUSED(GET, AT, ":status", "200");
    REFUSED(GET, AT, ":protocol", "websocket");
    REFUSED(GET, AT, ":", "x");
    REFUSED(":method", "GET", ":scheme", "https", "accept", "*/*", ":path", "/", AT);
}

static void names_and_values_hold_nothing_that_http1_reads_otherwise(void **state)
{
    (void)state;
    REFUSED(GET, AT, "Accept", "x");
    REFUSED(GET, AT, "", "x");
    REFUSED(GET, AT, "a b", "x");
    REFUSED(GET, AT, "a:b", "x");
    REFUSED(GET, AT, "a\r\nb", "x");
    REFUSED(GET, AT, "a\x80", "x");
    REFUSED(GET, AT, "a", "x\r\ny: z");
    REFUSED(GET, AT, "a", "x\ny");
    REFUSED(GET, AT, "a", "x\ry");
    given(GET, AT, "a", " x\t", "cookie", "a=1 ", "cookie", " b=2", NULL);
    assert_int_equal(request(false), H1_DONE);
    assert_true(slice_equal(message.headers[0].value, SLICE("x")));
    assert_true(slice_equal(message.headers[1].value, SLICE("a=1; b=2")));
    h2_fields_init(&fields, memory, sizeof memory);
    given(GET, AT, NULL);
    assert_true(h2_fields_add(&fields, SLICE("a"), SLICE("x\0y")));
    assert_int_equal(request(false), H1_BAD);
}

static void fields_of_a_connection_are_refused(void **state)
{
    (void)state;
    REFUSED(GET, AT, "connection", "close");
    REFUSED(GET, AT, "keep-alive", "5");
    REFUSED(GET, AT, "proxy-connection", "x");
    REFUSED(GET, AT, "transfer-encoding", "chunked");
    REFUSED(GET, AT, "upgrade", "h2c");
    REFUSED(GET, AT, "te", "gzip");
    REFUSED(GET, AT, "te", "trailers, gzip");
}

static void the_target_is_a_path_of_this_host(void **state)
{
    (void)state;
    REFUSED(":method", "GET", ":scheme", "http", ":path", "", AT);
    REFUSED(":method", "GET", ":scheme", "http", ":path", "a", AT);
    REFUSED(":method", "GET", ":scheme", "http", ":path", "*", AT);
    REFUSED(":method", "GET", ":scheme", "http", ":path", "http://other/", AT);
    REFUSED(":method", "GET", ":scheme", "http", ":path", "/ HTTP/1.1\r\nx: y", AT);
    REFUSED(":method", "GET", ":scheme", "http", ":path", "/a b", AT);
    REFUSED(":method", "GET", ":scheme", "http", ":path", "/a#b", AT);
    REFUSED(":method", "GET /x HTTP/1.1", ":scheme", "http", ":path", "/", AT);
    REFUSED(":method", "G\r\nX", ":scheme", "http", ":path", "/", AT);
    REFUSED(":method", "", ":scheme", "http", ":path", "/", AT);
    REFUSED(":method", "GET", ":scheme", "f/p", ":path", "/", AT);
    REFUSED(":method", "GET", ":scheme", "http://x/", ":path", "/", AT);
    given(":method", "OPTIONS", ":scheme", "http", ":path", "*", AT, NULL);
    assert_int_equal(request(false), H1_DONE);
    assert_int_equal(message.target_form, HTTP_TARGET_ASTERISK);
    memset(memory + 3000, 'a', 200);
    memory[3000] = '/', memory[3200] = '\0';
    given(":method", "GET", ":scheme", "http", AT, ":path", memory + 3000, NULL);
    assert_int_equal(request(false), H1_TARGET_TOO_LONG);
}

static void the_host_is_one(void **state)
{
    (void)state;
    REFUSED(GET, ":authority", "");
    REFUSED(GET, ":authority", "user@host");
    REFUSED(GET, ":authority", "a b");
    REFUSED(GET, AT, "host", "other");
    REFUSED(GET, AT, "host", "example.org", "host", "example.org");
    REFUSED(GET, AT, "host", "");
    given(GET, AT, "host", "EXAMPLE.org:443", NULL);
    assert_int_equal(request(false), H1_DONE);
    given(GET, "host", "only.host", NULL);
    assert_int_equal(request(false), H1_DONE);
    assert_true(slice_equal(message.host, SLICE("only.host")));
    assert_true(slice_equal(message.host_name, SLICE("only.host")));
}

static void connect_and_long_methods_are_answered(void **state)
{
    (void)state;
    given(":method", "CONNECT", ":authority", "a:1", NULL);
    assert_int_equal(request(false), H1_CONNECT);
    REFUSED(":method", "CONNECT", ":scheme", "http", ":authority", "a:1");
    REFUSED(":method", "CONNECT", ":path", "/", ":authority", "a:1");
    char method[HTTP_METHOD_BYTES_MAX + 2] = {0};
    memset(method, 'M', HTTP_METHOD_BYTES_MAX + 1);
    given(":method", method, ":scheme", "http", ":path", "/", AT, NULL);
    assert_int_equal(request(false), H1_NOT_IMPLEMENTED);
}

static void what_does_not_fit_changes_nothing(void **state)
{
    (void)state;
    for (size_t capacity = 0; capacity < 60; capacity++) {
        h2_fields_init(&fields, memory, capacity);
        memory[capacity] = '#';
        bool first = h2_fields_add(&fields, SLICE("cookie"), SLICE("a=1"));
        assert_int_equal(first, capacity >= 17);
        bool second = h2_fields_add(&fields, SLICE("cookie"), SLICE("b=2"));
        bool third = h2_fields_add(&fields, SLICE("x"), SLICE("y"));
        assert_int_equal(fields.count, (first || second) + third);
        assert_true(fields.size <= capacity);
        assert_int_equal(memory[capacity], '#');
    }
}

static enum h1_result response(enum http_method method, bool has_body)
{
    message_init(&message, headers, 64);
    return h2_head_response(&fields, &message, method, has_body);
}

static void responses_need_a_status_and_a_consistent_length(void **state)
{
    (void)state;
    given(":status", "200", "content-length", "3", NULL);
    assert_int_equal(response(HTTP_METHOD_GET, true), H1_DONE);
    assert_int_equal(message.status, 200);
    assert_int_equal(message.framing, HTTP_FRAMING_LENGTH);
    assert_int_equal(response(HTTP_METHOD_GET, false), H1_BAD);
    assert_int_equal(response(HTTP_METHOD_HEAD, false), H1_DONE);
    assert_int_equal(message.framing, HTTP_FRAMING_NONE);
    given(":status", "103", "link", "x", NULL);
    assert_int_equal(response(HTTP_METHOD_GET, true), H1_DONE);
    assert_int_equal(response(HTTP_METHOD_GET, false), H1_BAD);
    given(":status", "101", NULL);
    assert_int_equal(response(HTTP_METHOD_GET, true), H1_BAD);
    given(":status", "20", NULL);
    assert_int_equal(response(HTTP_METHOD_GET, true), H1_BAD);
    given("a", "b", ":status", "200", NULL);
    assert_int_equal(response(HTTP_METHOD_GET, true), H1_BAD);
    given(":status", "200", ":status", "200", NULL);
    assert_int_equal(response(HTTP_METHOD_GET, true), H1_BAD);
    given(":status", "200", "transfer-encoding", "chunked", NULL);
    assert_int_equal(response(HTTP_METHOD_GET, true), H1_DONE);
    assert_int_equal(message.headers[0].flags, HTTP_HEADER_HOP_BY_HOP);
    given(":status", "200", "a", "b\r\nc: d", NULL);
    assert_int_equal(response(HTTP_METHOD_GET, true), H1_BAD);
    given(":status", "200", NULL);
    assert_int_equal(response(HTTP_METHOD_GET, true), H1_DONE);
    assert_int_equal(message.framing, HTTP_FRAMING_STREAM);
}

static void trailers_become_lines(void **state)
{
    struct slice lines;
    (void)state;
    given("grpc-status", "0", "grpc-message", "", "x", "yz", NULL);
    assert_true(h2_head_trailers(&fields, false, &lines));
    assert_true(slice_equal(lines, SLICE("grpc-status: 0\r\ngrpc-message: \r\nx: yz\r\n")));
    given("a", "b", ":path", "/", NULL);
    assert_false(h2_head_trailers(&fields, false, &lines));
    given("connection", "close", NULL);
    assert_false(h2_head_trailers(&fields, false, &lines));
    given("a", "b\r\nc: d", NULL);
    assert_false(h2_head_trailers(&fields, false, &lines));
    given("a", "b\r\nc: d", "grpc-message", " no user: ", NULL);
    assert_true(h2_head_trailers(&fields, true, &lines));
    assert_true(slice_equal(lines, SLICE("grpc-message: no user:\r\n")));
}

static struct h2_field out[8];

static void expect(size_t i, const char *name, const char *value)
{
    assert_true(slice_equal(out[i].name, slice_from_string(name)));
    assert_true(slice_equal(out[i].value, slice_from_string(value)));
}

static struct slice text(const char *from)
{
    size_t size = strlen(from);
    memcpy(memory, from, size);
    return slice_of(memory, size);
}

static void an_answers_head_becomes_fields(void **state)
{
    unsigned status;
    (void)state;
    assert_int_equal(
        h2_head_of_response(text("HTTP/1.1 200 OK\r\nServer:  a b \r\nX-Empty: \r\n"
                                 "Transfer-Encoding: chunked\r\nconnection: close\r\n"
                                 "keep-alive: 1\r\nte: trailers\r\n\r\n"),
                            out, 8, &status),
        3);
    assert_int_equal(status, 200);
    expect(0, ":status", "200");
    expect(1, "server", "a b");
    expect(2, "x-empty", "");
    assert_int_equal(h2_head_of_response(text("HTTP/1.1 299 \r\n\r\n"), out, 8, &status),
                     1);
    assert_int_equal(status, 299);
    assert_int_equal(h2_head_of_response(text("HTTP/1.1 200 OK\r\na: 1\r\nb: 1\r\nc: 1\r\n"
                                              "d: 1\r\ne: 1\r\n\r\n"),
                                         out, 5, &status),
                     0);
}

static void a_requests_head_becomes_fields(void **state)
{
    (void)state;
    assert_int_equal(h2_head_of_request(text("POST /a?b HTTP/1.1\r\nHost: h:1\r\n"
                                             "TE: trailers\r\nconnection: te\r\n"
                                             "Content-Length: 3\r\n\r\n"),
                                        SLICE("https"), out, 8),
                     6);
    expect(0, ":method", "POST");
    expect(1, ":scheme", "https");
    expect(2, ":authority", "h:1");
    expect(3, ":path", "/a?b");
    expect(4, "te", "trailers");
    expect(5, "content-length", "3");
    assert_int_equal(
        h2_head_of_request(text("GET / HTTP/1.1\r\n\r\n"), SLICE("http"), out, 8), 0);
    assert_int_equal(h2_head_of_trailers(text("A: b\r\nc: d\r\n"), out, 8), 2);
    expect(0, "a", "b");
    expect(1, "c", "d");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_request_becomes_a_message),
        cmocka_unit_test(cookies_in_crumbs_become_one),
        cmocka_unit_test(the_number_of_cookie_crumbs_is_bounded),
        cmocka_unit_test(bodies_have_a_length_or_end_with_the_stream),
        cmocka_unit_test(pseudo_headers_are_known_single_and_first),
        cmocka_unit_test(names_and_values_hold_nothing_that_http1_reads_otherwise),
        cmocka_unit_test(fields_of_a_connection_are_refused),
        cmocka_unit_test(the_target_is_a_path_of_this_host),
        cmocka_unit_test(the_host_is_one),
        cmocka_unit_test(connect_and_long_methods_are_answered),
        cmocka_unit_test(what_does_not_fit_changes_nothing),
        cmocka_unit_test(responses_need_a_status_and_a_consistent_length),
        cmocka_unit_test(trailers_become_lines),
        cmocka_unit_test(an_answers_head_becomes_fields),
        cmocka_unit_test(a_requests_head_becomes_fields),
    };
    return cmocka_run_group_tests_name("h2_head", tests, NULL, NULL);
}
