/* Writes the request head for the upstream and the response head for the client.
 * Hop-by-hop headers are removed and the gateway's own are added. The module has no state.
 * The worker's thread only. */
#ifndef GW_NODE_PROXY_EXCHANGE_HEADER_REWRITE_H
#define GW_NODE_PROXY_EXCHANGE_HEADER_REWRITE_H

#include "node/proxy/exchange/exchange.h"

/* Whether the peer is trusted to report where a request came from. */
bool header_rewrite_is_trusted(const struct downstream *downstream);
/* The client's address. Behind a trusted proxy it is the last address that is not itself
 * trusted, from the first of X-Forwarded-For, Forwarded and X-Real-IP that is present. */
struct slice header_rewrite_client_ip(const struct downstream *downstream,
                                      const struct http_message *message);
struct slice header_rewrite_scheme(const struct downstream *downstream,
                                   const struct http_message *message);
/* The host that the client asked for, with its port if it has one. */
struct slice header_rewrite_host(const struct downstream *downstream,
                                 const struct http_message *message, bool is_trusted);
/* Whether `name` is another spelling of a known header, such as "X_Forwarded_For". */
bool header_rewrite_is_known_alias(struct slice name);
/* Whether the configuration sets or removes the header, so that the received one is
 * dropped. */
bool header_rewrite_is_changed(const struct exchange *exchange, struct slice name,
                               bool is_request);
/* Writes one of the gateway's own response headers, unless the configuration sets or
 * removes it. */
void header_rewrite_add_own(struct h1_write *out, const struct exchange *exchange,
                            struct slice name, struct slice value);
/* Writes the request head for the upstream, with this target and Host. Check
 * out->failed. */
void header_rewrite_request(struct h1_write *out, const struct exchange *exchange,
                            const struct http_message *message, struct slice target,
                            struct slice host, struct template_vars *vars);
/* Writes the response head for the client, with the exchange's framing. */
void header_rewrite_response(struct h1_write *out, struct exchange *exchange,
                             const struct http_message *message);

/* Writes the head of a 101 response. */
void header_rewrite_switch(struct h1_write *out, const struct exchange *exchange,
                           const struct http_message *message);
/* Writes the head of any other 1xx response. */
void header_rewrite_interim(struct h1_write *out, const struct exchange *exchange,
                            const struct http_message *message);

#endif
