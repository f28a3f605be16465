/* Functions shared by exchange_lifecycle.c, exchange_begin.c and upload.c. The worker's
 * thread only. */
#ifndef GW_NODE_PROXY_FORWARD_EXCHANGE_INTERNAL_H
#define GW_NODE_PROXY_FORWARD_EXCHANGE_INTERNAL_H

#include "node/proxy/exchange/exchange.h"

/* Begins an exchange for the client, with the current configuration. NULL: out of memory.
 */
struct exchange *exchange_take(struct downstream *downstream);
/* Releases all that it holds. The client may then begin another exchange. */
void exchange_release(struct exchange *exchange);
/* Releases only what the request does not need in order to discard its body. */
void exchange_release_slots(struct exchange *exchange);
/* Writes metrics and the access log. Only the first call counts. */
void exchange_account(struct exchange *exchange);
/* Reports the response's status to the filters. Only the first call counts. */
void exchange_report_done(struct exchange *exchange);
/* Ends the exchange: at once, or if `is_queued`, when the client's queue is empty. */
void exchange_close(struct exchange *exchange, bool is_queued);
/* Sends a request, whose upstream head is written, to its service. The exchange may be over
 * on return. */
void exchange_dispatch(struct exchange *exchange);
/* An HTTP/2 request with "content-length: 0" whose HEADERS did not end the stream. Its head
 * is a complete request for the upstream, so it is withheld until the stream ends. */
static inline bool exchange_is_empty_stream(const struct exchange *exchange)
{
    return exchange->framing == HTTP_FRAMING_STREAM &&
           exchange->upstream_framing == HTTP_FRAMING_NONE;
}

#endif
