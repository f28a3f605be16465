/* `rewrite.location`: maps the URLs in Location, Content-Location and Refresh from the
 * upstream's view back to the client's, like nginx's proxy_redirect. The worker's thread
 * only. */
#ifndef GW_NODE_PROXY_EXCHANGE_LOCATION_H
#define GW_NODE_PROXY_EXCHANGE_LOCATION_H

#include "node/proxy/exchange/exchange.h"

/* Sets exchange->location while the request head is still there. `upstream_host` is the
 * Host that the upstream gets. False: out of memory. */
bool location_prepare(struct exchange *exchange, const struct http_message *message,
                      struct slice upstream_host);

/* Writes the response header with its URL mapped. Returns false, and writes nothing, for
 * another header or a URL that points elsewhere. Needs exchange->location. */
bool location_write(struct h1_write *out, const struct exchange *exchange,
                    const struct http_header *header);

#endif
