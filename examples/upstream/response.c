#include "examples/upstream/response.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>

static const char *reason_of(unsigned status)
{
    switch (status) {
    case 200:
        return "OK";
    case 204:
        return "No Content";
    case 304:
        return "Not Modified";
    case 404:
        return "Not Found";
    case 500:
        return "Internal Server Error";
    case 502:
        return "Bad Gateway";
    case 503:
        return "Service Unavailable";
    default:
        return "Status";
    }
}

static void tell_request(const struct request *request, const char *name_of_server,
                         const struct text *head, struct text *body)
{
    struct span name, value;
    bool is_first = true;

    text_string(body, "{\"name\":");
    text_json(body, (struct span){name_of_server, strlen(name_of_server)});
    text_string(body, ",\"method\":");
    text_json(body, request->method);
    text_string(body, ",\"path\":");
    text_json(body, request->target);
    text_string(body, ",\"headers\":{");
    for (size_t at = head_first_header(head); next_header(head, &at, &name, &value);) {
        char lower[256];
        size_t size = name.size < sizeof lower ? name.size : sizeof lower;
        for (size_t i = 0; i < size; i++)
            lower[i] = (char)(name.data[i] >= 'A' && name.data[i] <= 'Z' ? name.data[i] + 32
                                                                         : name.data[i]);
        if (!is_first)
            text_string(body, ",");
        is_first = false;
        text_json(body, (struct span){lower, size});
        text_string(body, ":");
        text_json(body, value);
    }
    text_string(body, "},\"bodySize\":");
    text_number(body, request->body_size);
    text_string(body, "}\n");
}

static void add_filler(struct text *out, uint64_t size)
{
    char filler[4096];

    memset(filler, 'x', sizeof filler);
    while (size > 0) {
        size_t part = size < sizeof filler ? (size_t)size : sizeof filler;
        text_add(out, filler, part);
        size -= part;
    }
}

static void add_chunked(struct text *out, const char *data, size_t size)
{
    while (size > 0) {
        size_t part = size < 8192 ? size : 8192;
        char line[24];
        text_add(out, line, (size_t)snprintf(line, sizeof line, "%zx\r\n", part));
        text_add(out, data, part);
        text_string(out, "\r\n");
        data += part;
        size -= part;
    }
    text_string(out, "0\r\n\r\n");
}

void write_response(struct text *out, const struct identity *identity,
                    const struct request *request, const struct text *head,
                    const struct text *kept)
{
    struct text body = {0};
    unsigned status = request->status;
    bool has_body = !request->is_head && status != 204 && status != 304 && status >= 200;
    uint64_t size;
    const char *type = "application/octet-stream";

    if (request->health) {
        text_string(&body, "ok\n");
        type = "text/plain";
    } else if (identity->file.size > 0) {
        text_add(&body, identity->file.data, identity->file.size);
        type = "application/json";
    } else if (request->echo) {
        text_add(&body, kept->data, kept->size);
    } else if (!request->has_size || request->chunked) {
        if (request->has_size)
            add_filler(&body, request->size);
        else {
            tell_request(request, identity->name, head, &body);
            type = "application/json";
        }
    }
    size = request->has_size && !request->chunked && !request->health && !request->echo &&
                   identity->file.size == 0
               ? request->size
               : body.size;

    out->size = 0;
    text_string(out, "HTTP/1.1 ");
    text_number(out, status);
    text_string(out, " ");
    text_string(out, reason_of(status));
    text_string(out, "\r\nx-upstream: ");
    text_string(out, identity->name);
    text_string(out, "\r\ncontent-type: ");
    text_string(out, type);
    if (status != 204 && status != 304 && status >= 200) {
        if (request->chunked && !request->is_http10) {
            text_string(out, "\r\ntransfer-encoding: chunked");
        } else {
            text_string(out, "\r\ncontent-length: ");
            text_number(out, size);
        }
    }
    if (!request->keep_alive || request->close)
        text_string(out, "\r\nconnection: close");
    text_string(out, "\r\n\r\n");
    if (has_body) {
        if (request->chunked && !request->is_http10)
            add_chunked(out, body.data, body.size);
        else if (body.size > 0)
            text_add(out, body.data, body.size);
        else
            add_filler(out, size);
    }
    free(body.data);
}
