/* Fuzzes what the control plane's HTTP client reads. The first byte selects HTTP/1.1,
 * HTTP/2 or a gRPC health check, and the second where the input is cut in two. The body
 * must stay within its limit, and a redirect must yield a URL that is safe to request. */
#include "http/retry_after.h"
#include "http/uri.h"
#include "net/http/http_exchange.h"
#include "net/http/http_redirect.h"
#include "node/health/grpc_health.h"

#include "tests/fuzz/fuzz.h"

static enum result feed(struct http_exchange *exchange, const uint8_t *data, size_t size)
{
    char *copy = exact_copy(data, size);
    struct error err;
    const enum result result = http_exchange_feed(exchange, slice_of(copy, size), &err);

    free(copy);
    return result;
}

static void read_headers(const struct http_message *head)
{
    struct http_url from, to;
    struct buffer text;
    struct error err;

    CHECK(retry_after_read(head, 1767225600000, 300000) <= 300000);
    CHECK(http_url_parse(SLICE("https://a/b/c?d"), &from, &err) == GW_OK);
    buffer_init(&text, 256);
    if (http_redirect_resolve(head, HTTP_METHOD_GET, &from, 0, &text, &to, &err) == GW_OK)
        CHECK(to.is_https && to.path.data[0] == '/' &&
              uri_target_span(buffer_slice(&text)) == text.size);
    buffer_deinit(&text);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct http_request request = {.method = SLICE("GET"),
                                   .host = SLICE("a"),
                                   .path = SLICE("/"),
                                   .read_body = HTTP_READ_2XX_BODY,
                                   .body_max_bytes = 65536};
    struct http_exchange exchange;
    struct buffer body;
    struct error err;

    if (size < 2)
        return 0;
    const bool is_h2 = data[0] % 3 != 0, is_grpc = data[0] % 3 == 2;
    const size_t cut = data[1] * (size - 2) / 255;
    buffer_init(&body, 0);
    if (is_grpc)
        grpc_health_request(SLICE("cart"), &body, &request);
    CHECK(http_exchange_init(&exchange, &request, is_h2, &err) == GW_OK);
    enum result result = feed(&exchange, data + 2, cut);
    if (result == GW_AGAIN)
        result = feed(&exchange, data + 2 + cut, size - 2 - cut);
    if (result == GW_AGAIN)
        result = http_response_end(&exchange.response, &err);
    CHECK(exchange.response.body.size <= request.body_max_bytes);
    if (result == GW_OK) {
        CHECK(exchange.response.has_head && exchange.response.status > 100);
        read_headers(&exchange.response.head);
        if (is_grpc)
            grpc_health_check_response(&exchange.response, &err);
    }
    http_exchange_deinit(&exchange);
    buffer_deinit(&body);
    return 0;
}
