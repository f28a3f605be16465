/* Reads the HTTP/1.1 response to an outgoing request: skips 1xx responses, removes the
 * framing and decompresses gzip. Bytes go in as they arrive; there is no I/O. One thread.
 */
#ifndef GW_NET_HTTP_HTTP_RESPONSE_H
#define GW_NET_HTTP_HTTP_RESPONSE_H

#include "base/error.h"
#include "http/chunked.h"
#include "http/h1_parse.h"
#include "net/http/http_request.h"

#define HTTP_RESPONSE_HEAD_MAX    ((size_t)64 << 10)
#define HTTP_RESPONSE_INTERIM_MAX 100u

struct gunzip;

/* Must not move after http_response_init. */
struct http_response {
    /* Of the final response; 0 until its status line has been read. It stays set after a
     * later error, because it is all that a health check or a webhook needs. */
    unsigned status;
    bool has_head;
    struct http_message head; /* valid with has_head */
    struct buffer body;       /* to stream it, the caller may empty it between calls */
    bool is_reusable;         /* the connection can carry another request */

    /* Private to the client. */
    enum http_method method;
    enum http_read_body read_body;
    unsigned interim_count;
    struct buffer head_bytes;
    struct h1_parse parse;
    struct http_header headers[HTTP_HEADERS_MAX];
    struct chunked chunked;
    uint64_t left_bytes; /* of a body with a Content-Length */
    struct gunzip *gunzip;
};

void http_response_init(struct http_response *response, const struct http_request *request);
void http_response_deinit(struct http_response *response);
/* GW_AGAIN: more input is needed. GW_OK: everything that the request asked for has been
 * read. Otherwise `err` is set: GW_FAILED for invalid HTTP, GW_TOO_LARGE, GW_NO_MEMORY. */
enum result http_response_feed(struct http_response *response, struct slice data,
                               struct error *err);
/* The server has closed the connection. GW_OK if that ends the body; GW_UNKNOWN_OUTCOME if
 * the response is missing or cut short. */
enum result http_response_end(struct http_response *response, struct error *err);
/* Whether the request asked for the body of a response with this status. */
bool http_response_wants_body(const struct http_response *response);

#endif
