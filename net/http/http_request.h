/* An outgoing request of the control plane, and its HTTP/1.1 form. No I/O; any thread.
 *
 * The HTTP client has these parts:
 *   http_request, http_response  write a request and read a response, without I/O
 *   http_exchange                one request and response over HTTP/1.1 or HTTP/2
 *   http_client                  on libuv: URLs, redirects, keep-alive and timeouts
 *   http_blocking                the same request and response on a blocking connection */
#ifndef GW_NET_HTTP_HTTP_REQUEST_H
#define GW_NET_HTTP_HTTP_REQUEST_H

#include "base/buffer.h"

#define HTTP_USER_AGENT "quorumgate"

/* Which response bodies are read. Otherwise the response ends with its headers. */
enum http_read_body { HTTP_READ_NO_BODY, HTTP_READ_2XX_BODY, HTTP_READ_ANY_BODY };

/* Everything is borrowed. */
struct http_request {
    struct slice method;
    bool is_https;
    struct slice host; /* the Host header */
    struct slice path;
    struct slice query; /* without '?'; data NULL: none */
    /* Both hold lines of the form "name: value\r\n". A secret header replaces an ordinary
     * one of the same name, and either replaces Host. Secret headers are not sent after a
     * redirect to another origin. */
    struct slice headers, secret_headers;
    struct slice body; /* data NULL: no body and no Content-Length */
    bool keeps_alive;  /* false sends "Connection: close" */

    enum http_read_body read_body;
    size_t body_max_bytes; /* of the response, after decompression; 0: no limit */
};

/* Appends the request line and the headers, but not the body. */
void http_request_write_head(const struct http_request *request, struct buffer *out);
/* Takes the next header from `lines`. Returns false at the end. */
bool http_request_next_header(struct slice *lines, struct slice *ret_name,
                              struct slice *ret_value);

#endif
