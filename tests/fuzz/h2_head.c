/* Fuzzes HTTP/2 heads. The input is lines of "name TAB value LF" with arbitrary bytes.
 * The first byte selects whether a body follows and whether it is a request. An accepted
 * head, written as HTTP/1, must parse strictly as the same message. */
#include "http/h2_head.h"
#include "http/fields.h"
#include "http/h1_write.h"
#include "tests/fuzz/fuzz.h"

#define HEADERS 64

static struct http_header headers[HEADERS], headers_again[HEADERS];
static struct h2_field fields_out[HEADERS + H2_HEAD_EXTRA];
static char memory[16384], text[32768];

static struct slice write_head(const struct http_message *message, bool is_request)
{
    struct h1_write out;
    h1_write_init(&out, text, sizeof text);
    if (is_request) {
        h1_write_request_line(&out, message->method_name, message->target,
                              (struct slice){NULL, 0});
        h1_write_header(&out, SLICE("host"), message->host);
    } else {
        h1_write_status_line(&out, message->status, (struct slice){NULL, 0});
    }
    for (size_t i = 0; i < message->header_count; i++) {
        const struct http_header *header = &message->headers[i];
        CHECK(fields_is_token(header->name) && fields_is_value(header->value));
        if (header->id != HTTP_HEADER_HOST && header->id != HTTP_HEADER_CONTENT_LENGTH &&
            (is_request || (header->flags & HTTP_HEADER_HOP_BY_HOP) == 0))
            h1_write_header(&out, header->name, header->value);
    }
    if (message->has_length)
        h1_write_header_u64(&out, SLICE("content-length"), message->content_length);
    if (message->framing == HTTP_FRAMING_STREAM && !message->has_length)
        h1_write_literal(&out, "transfer-encoding: chunked\r\n");
    h1_write_end(&out);
    CHECK(!out.failed);
    return h1_write_slice(&out);
}

static void check(const struct http_message *message, bool is_request)
{
    struct h1_parse parse;
    struct http_message again;
    static const struct h1_limits limits = {.head_bytes = 32768, .target_bytes = 8192};
    struct slice head = write_head(message, is_request);
    h1_parse_init(&parse, &again, headers_again, HEADERS);
    enum h1_result result =
        is_request ? h1_parse_request(&parse, &again, head, &limits)
                   : h1_parse_response(&parse, &again, head, &limits, HTTP_METHOD_GET);
    CHECK(result == H1_DONE && again.head_size == head.size && !again.is_irregular);
    CHECK(again.has_length == message->has_length &&
          again.content_length == message->content_length);
    unsigned status;
    size_t count =
        is_request
            ? h2_head_of_request(head, SLICE("http"), fields_out, HEADERS + H2_HEAD_EXTRA)
            : h2_head_of_response(head, fields_out, HEADERS + H2_HEAD_EXTRA, &status);
    CHECK(count > 0);
    if (is_request) {
        CHECK(slice_equal(again.host, message->host) &&
              slice_equal(again.path, message->path) && again.method == message->method);
        CHECK(slice_equal(fields_out[2].value, message->host));
    } else {
        CHECK(status == message->status);
    }
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    struct h2_fields fields;
    struct http_message message;
    struct slice rest, lines;

    if (size == 0 || size > 8000)
        return 0;
    bool has_body = (data[0] & 1) != 0, is_request = (data[0] & 2) != 0;
    rest = slice_of(data + 1, size - 1);
    for (int trailers = 0; trailers < 2; trailers++) {
        h2_fields_init(&fields, memory, sizeof memory);
        struct slice all = rest, line;
        while (slice_next(&all, '\n', &line)) {
            size_t tab = slice_find_byte(line, '\t');
            struct slice value = tab == SIZE_MAX ? SLICE("") : slice_from(line, tab + 1);
            if (!h2_fields_add(&fields, slice_sub(line, 0, tab), value))
                break;
        }
        if (trailers) {
            if (h2_head_trailers(&fields, !is_request, &lines))
                h2_head_of_trailers(lines, fields_out, HEADERS);
            break;
        }
        message_init(&message, headers, HEADERS - 1);
        enum h1_result result =
            is_request ? h2_head_request(&fields, &message, 300, has_body)
                       : h2_head_response(&fields, &message, HTTP_METHOD_GET, has_body);
        if (result == H1_DONE)
            check(&message, is_request);
    }
    return 0;
}
