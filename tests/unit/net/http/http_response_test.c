/* Reading responses, whole and one byte at a time; and the rules for redirects. No sockets.
 */
#include "net/http/http_response.h"

#include "http/gzip.h"
#include "net/http/http_redirect.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>
#include <stdio.h>

#define BODY_MAX 100000

/* Returns the start of the body, or the error. The connection closes after `input`. */
static const char *read_in_steps(struct slice input, size_t step)
{
    static struct error err;
    const struct http_request request = {.method = SLICE("GET"),
                                         .read_body = HTTP_READ_2XX_BODY,
                                         .body_max_bytes = BODY_MAX};
    struct http_response response;
    enum result result = GW_AGAIN;

    http_response_init(&response, &request);
    for (size_t at = 0; at < input.size && result == GW_AGAIN; at += step)
        result = http_response_feed(&response, slice_sub(input, at, step), &err);
    if (result == GW_AGAIN)
        result = http_response_end(&response, &err);
    if (result == GW_OK)
        snprintf(err.text, 100, "%.*s", (int)response.body.size,
                 response.body.size > 0 ? response.body.data : "");
    http_response_deinit(&response);
    return err.text;
}

static void expect(struct slice input, const char *wanted)
{
    assert_string_equal(read_in_steps(input, input.size), wanted);
    assert_string_equal(read_in_steps(input, 1), wanted);
}

#define OK "HTTP/1.1 200 OK\r\n"

static void every_framing_is_read(void **state)
{
    (void)state;
    expect(SLICE(OK "content-length: 2\r\n\r\nabEXTRA"), "ab");
    expect(
        SLICE(OK "transfer-encoding: chunked\r\n\r\n1\r\na\r\n1\r\nb\r\n0\r\nx: y\r\n\r\n"),
        "ab");
    expect(SLICE("HTTP/1.0 200 OK\r\n\r\nab"), "ab");
    expect(SLICE("HTTP/1.1 204 No Content\r\n\r\n"), "");
    expect(SLICE("HTTP/1.1 500 Oops\r\ncontent-length: 99\r\n\r\nunread"), "");
}

static void a_malformed_response_is_read_as_the_proxy_reads_it(void **state)
{
    (void)state;
    expect(SLICE("HTTP/1.1 200 OK\na: b\n c\ncontent-length: 2, 2\n\nab"), "ab");
    expect(SLICE(OK "transfer-encoding: chunked\r\n\r\n2 \nab\n0\n\n"), "ab");
}

static void what_the_proxy_tolerates_is_read(void **state)
{
    (void)state;
    expect(
        SLICE(
            "HTTP/1.1 100\n\nHTTP/1.1 200 OK\ntransfer-encoding: chunked\n\n2 \nab\n0\n\n"),
        "ab");
    expect(
        SLICE(OK "x: folded\r\n line\r\ncontent-length: 2\r\ncontent-length: 2\r\n\r\nab"),
        "ab");
}

static void a_truncated_or_invalid_response_is_an_error(void **state)
{
    (void)state;
    expect(SLICE(OK "content-length: 3\r\n\r\nab"),
           "the connection closed in the middle of the response");
    expect(SLICE(""), "the connection closed before a response");
    expect(SLICE("SSH-2.0-OpenSSH\r\n"), "invalid HTTP response");
    expect(SLICE(OK "transfer-encoding: chunked\r\n\r\nzz\r\n"),
           "invalid chunked encoding in the response");
}

static void interim_responses_are_skipped_up_to_a_limit(void **state)
{
    (void)state;
    for (unsigned count = 100; count <= 101; count++) {
        struct buffer input;
        buffer_init(&input, 0);
        for (unsigned i = 0; i < count; i++)
            buffer_printf(&input, "HTTP/1.1 %s\r\n\r\n",
                          i % 2 ? "100 Continue" : "103 Early Hints\r\nlink: </a>");
        buffer_append_slice(&input, SLICE(OK "\r\nab"));
        expect(buffer_slice(&input),
               count == 100 ? "ab" : "more than 100 interim (1xx) responses");
        buffer_deinit(&input);
    }
}

static void append_gzip(struct buffer *out, struct slice plain)
{
    struct gzip *gzip = gzip_new();
    size_t size;

    gzip_begin(gzip, 6, (struct gzip_position){0});
    assert_true(
        gzip_write(gzip, &plain, GZIP_FINISH, buffer_reserve(out, 4096), 4096, &size));
    buffer_commit(out, size);
    gzip_free(gzip);
}

static void gzip_is_decompressed_and_limited_afterwards(void **state)
{
    static const char zeros[BODY_MAX - 4];
    struct buffer input;
    (void)state;

    buffer_init(&input, 0);
    buffer_append_slice(&input, SLICE(OK "Content-Encoding: GZIP\r\n\r\n"));
    append_gzip(&input, SLICE("ab"));
    expect(buffer_slice(&input), "ab");
    expect(slice_of(input.data, input.size - 1),
           "truncated gzip data in the response body");
    append_gzip(&input, SLICE("cd"));
    append_gzip(&input, slice_of(zeros, sizeof zeros));
    expect(buffer_slice(&input), "abcd");
    append_gzip(&input, SLICE("!"));
    expect(buffer_slice(&input), "the response body is larger than 97 KiB");
    expect(SLICE(OK "content-encoding: gzip\r\n\r\nplain text"),
           "invalid gzip data in the response body");
    buffer_deinit(&input);
}

static bool follows(enum http_method method, unsigned status, const char *from,
                    const char *location)
{
    struct http_header header;
    struct http_message response;
    struct http_url base, url;
    struct buffer text;
    struct error err;

    message_init(&response, &header, 1);
    response.status = status;
    message_add(&response, SLICE("location"), slice_from_string(location));
    assert_int_equal(http_url_parse(slice_from_string(from), &base, &err), GW_OK);
    buffer_init(&text, 0);
    const bool is_followed =
        http_is_redirect(&response) &&
        http_redirect_resolve(&response, method, &base, 0, &text, &url, &err) == GW_OK;
    buffer_deinit(&text);
    return is_followed;
}

static void redirects_keep_the_method_and_the_encryption(void **state)
{
    (void)state;
    for (unsigned status = 300; status <= 309; status++) {
        const bool keeps_method = status == 307 || status == 308;
        assert_int_equal(follows(HTTP_METHOD_GET, status, "http://a", "/b"),
                         keeps_method || (status >= 301 && status <= 303));
        assert_int_equal(follows(HTTP_METHOD_POST, status, "http://a", "/b"), keeps_method);
    }
    assert_true(follows(HTTP_METHOD_GET, 302, "http://a", "https://b"));
    assert_false(follows(HTTP_METHOD_GET, 302, "https://a", "http://a"));
    assert_false(follows(HTTP_METHOD_GET, 302, "https://a", "https://me:pw@a"));
    assert_false(follows(HTTP_METHOD_GET, 302, "http://a", "unix:/run/a.sock"));
    assert_false(follows(HTTP_METHOD_GET, 302, "http://a", ""));
}

static bool may_lead(const char *from_text, const char *to_text)
{
    struct address from, to;
    struct error err;

    assert_int_equal(address_parse(slice_from_string(from_text), &from, &err), GW_OK);
    assert_int_equal(address_parse(slice_from_string(to_text), &to, &err), GW_OK);
    return http_redirect_check_address(&from, &to, &err) == GW_OK;
}

static void a_remote_server_cannot_redirect_to_a_local_address(void **state)
{
    static const char *const local[] = {"127.0.0.9:1",   "0.0.0.0:1",
                                        "[::1]:1",       "[::ffff:127.0.0.1]:1",
                                        "169.254.0.1:1", "[fe80::1]:1"};
    (void)state;

    for (size_t i = 0; i < sizeof local / sizeof local[0]; i++) {
        assert_false(may_lead("192.0.2.1:1", local[i]));
        assert_true(may_lead(local[i], local[i]));
        assert_true(may_lead(local[i], "192.0.2.1:1"));
    }
    assert_true(may_lead("127.0.0.1:1", "[::1]:2"));
    assert_false(may_lead("127.0.0.1:1", "169.254.0.1:1"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_framing_is_read),
        cmocka_unit_test(a_malformed_response_is_read_as_the_proxy_reads_it),
        cmocka_unit_test(what_the_proxy_tolerates_is_read),
        cmocka_unit_test(a_truncated_or_invalid_response_is_an_error),
        cmocka_unit_test(interim_responses_are_skipped_up_to_a_limit),
        cmocka_unit_test(gzip_is_decompressed_and_limited_afterwards),
        cmocka_unit_test(redirects_keep_the_method_and_the_encryption),
        cmocka_unit_test(a_remote_server_cannot_redirect_to_a_local_address),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
