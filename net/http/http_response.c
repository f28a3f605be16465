/* The head is collected in a buffer and parsed by http/h1_parse. The body is decoded piece
 * by piece, so the memory used is the head plus the limit on the decoded body. */
#include "net/http/http_response.h"

#include "http/gunzip.h"

void http_response_init(struct http_response *response, const struct http_request *request)
{
    *response = (struct http_response){.method = http_method_of(request->method),
                                       .read_body = request->read_body};
    buffer_init(&response->body, request->body_max_bytes);
    buffer_init(&response->head_bytes, 0);
    h1_parse_init(&response->parse, &response->head, response->headers, HTTP_HEADERS_MAX);
    chunked_init_response(&response->chunked);
}

void http_response_deinit(struct http_response *response)
{
    buffer_deinit(&response->body);
    buffer_deinit(&response->head_bytes);
    gunzip_free(response->gunzip);
    response->gunzip = NULL;
}

bool http_response_wants_body(const struct http_response *response)
{
    return response->read_body == HTTP_READ_ANY_BODY ||
           (response->read_body == HTTP_READ_2XX_BODY && response->status / 100 == 2);
}

/* ---- body ---- */

static bool is_gzip(const struct http_message *head)
{
    return message_lists(head, HTTP_HEADER_CONTENT_ENCODING, SLICE("gzip")) ||
           message_lists(head, HTTP_HEADER_CONTENT_ENCODING, SLICE("x-gzip"));
}

static enum result store(struct http_response *response, struct slice piece,
                         struct error *err)
{
    if (piece.size == 0 || !http_response_wants_body(response))
        return GW_OK;
    if (response->gunzip == NULL && is_gzip(&response->head)) {
        response->gunzip = gunzip_new();
        if (response->gunzip == NULL)
            return error_set(err, GW_NO_MEMORY, "out of memory");
    }
    if (response->gunzip == NULL)
        buffer_append_slice(&response->body, piece);
    else if (gunzip_write(response->gunzip, piece, &response->body) == GW_MALFORMED)
        return error_set(err, GW_FAILED, "invalid gzip data in the response body");
    if (response->body.failed)
        return error_set(err, GW_TOO_LARGE, "the response body is larger than %zu KiB",
                         response->body.limit >> 10);
    return GW_OK;
}

/* `extra` is the data after the response. If there is any, the connection is not
 * reusable. */
static enum result end_body(struct http_response *response, struct slice extra,
                            struct error *err)
{
    if (response->gunzip != NULL && !gunzip_is_complete(response->gunzip))
        return error_set(err, GW_FAILED, "truncated gzip data in the response body");
    response->is_reusable = response->head.keep_alive && !response->chunked.is_irregular &&
                            extra.size == 0 && response->status != 101;
    return GW_OK;
}

static enum result read_chunks(struct http_response *response, struct slice data,
                               struct error *err)
{
    enum chunked_result result;
    struct slice piece;

    while ((result = chunked_next(&response->chunked, &data, &piece)) == CHUNKED_DATA)
        if (store(response, piece, err) != GW_OK)
            return err->code;
    if (result == CHUNKED_DONE)
        return end_body(response, data, err);
    return result == CHUNKED_MORE
               ? GW_AGAIN
               : error_set(err, GW_FAILED, "invalid chunked encoding in the response");
}

static enum result read_body(struct http_response *response, struct slice data,
                             struct error *err)
{
    if (response->head.framing == HTTP_FRAMING_CHUNKED)
        return read_chunks(response, data, err);
    if (response->head.framing == HTTP_FRAMING_UNTIL_CLOSE)
        return store(response, data, err) == GW_OK ? GW_AGAIN : err->code;

    const struct slice piece = slice_sub(data, 0, response->left_bytes);
    response->left_bytes -= piece.size;
    if (store(response, piece, err) != GW_OK)
        return err->code;
    return response->left_bytes > 0 ? GW_AGAIN
                                    : end_body(response, slice_from(data, piece.size), err);
}

/* ---- head ---- */

/* Returns the status of a head that is incomplete or invalid after its first line, or 0. */
static unsigned read_status_line(struct slice data)
{
    char text[256];
    const size_t end = slice_find_byte(data, '\n');
    struct http_header header;
    struct http_message head;
    struct h1_parse parse;

    if (end > sizeof text - 3)
        return 0;
    memcpy(text, data.data, end + 1);
    text[end + 1] = '\r';
    text[end + 2] = '\n';
    h1_parse_init(&parse, &head, &header, 1);
    return h1_parse_response(&parse, &head, slice_of(text, end + 3), &H1_LIMITS_DEFAULT,
                             HTTP_METHOD_HEAD) == H1_DONE
               ? head.status
               : 0;
}

static enum result read_head(struct http_response *response, struct error *err)
{
    static const struct h1_limits limits = {.head_bytes = HTTP_RESPONSE_HEAD_MAX};
    struct http_message *head = &response->head;

    while (response->head_bytes.size > 0) {
        const enum h1_result result =
            h1_parse_response(&response->parse, head, buffer_slice(&response->head_bytes),
                              &limits, response->method);
        const unsigned status = result == H1_DONE
                                    ? head->status
                                    : read_status_line(buffer_slice(&response->head_bytes));
        /* No HTTP follows a 101, so it is the final response (RFC 9110 §15.2.2). */
        if (status >= 200 || status == 101)
            response->status = status;
        if (result == H1_MORE)
            break;
        if (result == H1_HEADER_TOO_LARGE)
            return error_set(err, GW_TOO_LARGE, "the response headers are too large");
        if (result != H1_DONE)
            return error_set(err, GW_FAILED, "invalid HTTP response");
        if (response->status != 0)
            return GW_OK;
        if (++response->interim_count > HTTP_RESPONSE_INTERIM_MAX)
            return error_set(err, GW_FAILED, "more than %u interim (1xx) responses",
                             HTTP_RESPONSE_INTERIM_MAX);
        buffer_consume(&response->head_bytes, head->head_size);
        h1_parse_init(&response->parse, head, response->headers, HTTP_HEADERS_MAX);
    }
    return GW_AGAIN;
}

enum result http_response_feed(struct http_response *response, struct slice data,
                               struct error *err)
{
    if (response->has_head)
        return read_body(response, data, err);
    if (!buffer_append_slice(&response->head_bytes, data))
        return error_set(err, GW_NO_MEMORY, "out of memory");
    enum result result = read_head(response, err);
    if (result != GW_OK)
        return result;
    response->has_head = true;
    if (response->head.framing == HTTP_FRAMING_LENGTH)
        response->left_bytes = response->head.content_length;
    data = slice_from(buffer_slice(&response->head_bytes), response->head.head_size);
    if (http_response_wants_body(response))
        return read_body(response, data, err);

    /* An unwanted body is never waited for. If it is already here, skipping it keeps the
     * connection reusable. */
    struct error ignored;
    read_body(response, data, &ignored);
    return GW_OK;
}

enum result http_response_end(struct http_response *response, struct error *err)
{
    if (response->has_head && response->head.framing == HTTP_FRAMING_UNTIL_CLOSE)
        return end_body(response, (struct slice){0}, err);
    return error_set(err, GW_UNKNOWN_OUTCOME, "the connection closed %s",
                     response->head_bytes.size == 0 ? "before a response"
                                                    : "in the middle of the response");
}
