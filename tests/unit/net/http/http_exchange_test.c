/* An outgoing request over HTTP/2, without a connection. */
#include "net/http/http_exchange.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static void an_http2_request_may_have_many_headers(void **state)
{
    struct http_exchange exchange;
    struct error err = ERROR_NONE;
    struct buffer headers;

    (void)state;
    buffer_init(&headers, 0);
    for (int i = 0; i < 200; i++)
        buffer_printf(&headers, "x-%d: value\r\n", i);
    buffer_printf(&headers, "x-last: ^^^^\r\n"); /* too long with Huffman coding */
    const struct http_request request = {.method = SLICE("GET"),
                                         .host = SLICE("hooks.test"),
                                         .path = SLICE("/"),
                                         .secret_headers = buffer_slice(&headers)};
    assert_int_equal(http_exchange_init(&exchange, &request, true, &err), GW_OK);
    assert_true(slice_ends_with(buffer_slice(&exchange.output), SLICE("^^^^")));
    http_exchange_deinit(&exchange);
    buffer_deinit(&headers);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_http2_request_may_have_many_headers),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
