/* The HTTP client for programs without a loop: one request on a blocking connection, which
 * is not used again. It follows no redirect and never resends. One thread. */
#ifndef GW_NET_HTTP_HTTP_BLOCKING_H
#define GW_NET_HTTP_HTTP_BLOCKING_H

#include "net/http/http_response.h"
#include "net/stream/blocking.h"

/* Must not move after http_blocking_init. */
struct http_blocking {
    struct http_response response;
    struct blocking *connection; /* borrowed */
    struct buffer head;
    struct slice unsent[2]; /* of the request's head and body */
};

/* Borrows the request's body until http_blocking_deinit. */
void http_blocking_init(struct http_blocking *http, struct blocking *connection,
                        const struct http_request *request);
void http_blocking_deinit(struct http_blocking *http);
/* Sends the request until the next piece of the response has been read, so a response that
 * comes early is seen. Call it again after GW_AGAIN. Otherwise it returns the result of
 * http_response_feed, http_response_end or blocking_read. */
enum result http_blocking_step(struct http_blocking *http, uint64_t deadline_ms,
                               struct error *err);

#endif
