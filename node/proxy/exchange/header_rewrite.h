/* Heads as they are sent on: to the upstream and back to the client, without
 * what concerns one hop only, with what the gateway adds. */
#ifndef GW_NODE_PROXY_EXCHANGE_HEADER_REWRITE_H
#define GW_NODE_PROXY_EXCHANGE_HEADER_REWRITE_H

#include "node/proxy/exchange/exchange.h"

/* Whether the peer is believed about where a request came from. */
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
/* "X_Forwarded_For" and its like. */
bool header_rewrite_is_disguised(struct slice name);
/* Whether the configuration sets or removes the header, so that what came goes. */
bool header_rewrite_is_changed(const struct exchange *exchange, struct slice name,
                               bool is_request);
/* A header of the gateway's own in an answer: left out where the configuration sets or
 * removes it. */
void header_rewrite_ours(struct h1_write *out, const struct exchange *exchange,
                         struct slice name, struct slice value);
/* The request's head for the upstream, with this target and Host. Check out->failed. */
void header_rewrite_request(struct h1_write *out, const struct exchange *exchange,
                            const struct http_message *message, struct slice target,
                            struct slice host, struct template_vars *vars);
/* The answer's head for the client, by the exchange's framing. */
void header_rewrite_answer(struct h1_write *out, struct exchange *exchange,
                           const struct http_message *message);

/* The head of the 101 that ends HTTP on the connection. */
void header_rewrite_switch(struct h1_write *out, const struct exchange *exchange,
                           const struct http_message *message);
/* The head of another 1xx for the client. */
void header_rewrite_interim(struct h1_write *out, const struct exchange *exchange,
                            const struct http_message *message);

#endif
