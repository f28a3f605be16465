/* Request buffering (`Service.bufferRequests`): the whole body is read before an upstream
 * is contacted, and is sent with Content-Length. Until then the request holds no upstream
 * connection and no bulkhead slot.
 *
 * The body is kept in memory, in the exchange's `held` chain. The worker's thread only. */
#ifndef GW_NODE_PROXY_FORWARD_REQUEST_BUFFER_H
#define GW_NODE_PROXY_FORWARD_REQUEST_BUFFER_H

#include "node/proxy/exchange/exchange.h"

/* Whether the request's service, or its fallback, wants this request buffered. */
bool request_buffer_is_wanted(const struct exchange *exchange);
/* Sends 100 Continue, since no upstream can. False: the client is gone, and the exchange
 * is over. */
bool request_buffer_continue(struct exchange *exchange);
/* Whether the memory budget allows `size` more bytes of this body. */
bool request_buffer_has_capacity(const struct exchange *exchange, size_t size);
/* The body is complete: changes chunked framing in the upstream head to Content-Length. */
void request_buffer_end(struct exchange *exchange);
/* Replaces the Transfer-Encoding line of a request that the gateway wrote with
 * Content-Length, in place. Returns by how many bytes the request became shorter. */
size_t request_buffer_unchunk(char *request, size_t size, uint32_t body_size);

#endif
