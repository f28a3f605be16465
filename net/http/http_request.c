/* Callers validate what goes into a request; this file only lays it out. */
#include "net/http/http_request.h"

bool http_request_next_header(struct slice *lines, struct slice *ret_name,
                              struct slice *ret_value)
{
    struct slice line;

    if (!slice_next(lines, '\n', &line))
        return false;
    line = slice_sub(line, 0, slice_find_byte(line, '\r'));
    *ret_name = slice_sub(line, 0, slice_find_byte(line, ':'));
    *ret_value = slice_trim(slice_from(line, ret_name->size + 1));
    return true;
}

static bool has_header(struct slice lines, struct slice wanted)
{
    struct slice name, value;

    while (http_request_next_header(&lines, &name, &value))
        if (slice_equal_nocase(name, wanted))
            return true;
    return false;
}

void http_request_write_head(const struct http_request *request, struct buffer *out)
{
    struct slice lines = request->headers, name, value;

    buffer_printf(out, "%.*s %.*s", SLICE_ARG(request->method), SLICE_ARG(request->path));
    if (request->query.data != NULL)
        buffer_printf(out, "?%.*s", SLICE_ARG(request->query));
    buffer_append_slice(out, SLICE(" HTTP/1.1\r\n"));
    if (!has_header(request->headers, SLICE("host")) &&
        !has_header(request->secret_headers, SLICE("host")))
        buffer_printf(out, "host: %.*s\r\n", SLICE_ARG(request->host));
    while (http_request_next_header(&lines, &name, &value))
        if (!has_header(request->secret_headers, name))
            buffer_printf(out, "%.*s: %.*s\r\n", SLICE_ARG(name), SLICE_ARG(value));
    buffer_append_slice(out, request->secret_headers);
    if (request->body.data != NULL)
        buffer_printf(out, "content-length: %zu\r\n", request->body.size);
    if (!request->keeps_alive)
        buffer_append_slice(out, SLICE("connection: close\r\n"));
    buffer_append_slice(out, SLICE("\r\n"));
}
