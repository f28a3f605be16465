/* One outgoing request and its response, over HTTP/1.1 or HTTP/2. There is no I/O: the
 * owner writes `output` to the connection after each call, and feeds in what it reads.
 * An HTTP/2 exchange has its connection to itself. One thread. */
#ifndef GW_NET_HTTP_HTTP_EXCHANGE_H
#define GW_NET_HTTP_HTTP_EXCHANGE_H

#include "net/http/http_response.h"

struct http_exchange_h2;
struct stream;

/* Must not move after http_exchange_init. All zero is valid for http_exchange_deinit. */
struct http_exchange {
    struct http_response response; /* over HTTP/2, `head` also holds the trailers */
    struct buffer output;
    bool has_input; /* the server has sent at least one byte */
    struct http_exchange_h2 *h2;
};

/* Copies what it needs of `request`. Call http_exchange_deinit after a failure too. */
enum result http_exchange_init(struct http_exchange *exchange,
                               const struct http_request *request, bool is_h2,
                               struct error *err);
void http_exchange_deinit(struct http_exchange *exchange);
/* Returns what http_response_feed does. For a closed connection see http_response_end. */
enum result http_exchange_feed(struct http_exchange *exchange, struct slice data,
                               struct error *err);
/* Writes `output` to an open stream and wipes it. The stream reports a failure itself. */
void http_exchange_flush(struct http_exchange *exchange, struct stream *stream);

#endif
