/* CORS: answers preflight requests, and adds the headers that let scripts of allowed
 * origins read other responses. It rejects no request; the browser enforces the result. */
#ifndef GW_NODE_PROXY_FILTERS_CORS_H
#define GW_NODE_PROXY_FILTERS_CORS_H

#include "node/proxy/exchange/exchange.h"

/* Header changes that cors_add makes at most. */
#define CORS_CHANGES 6u

/* A preflight asks for another call: returns the plan of that one if it has cors; NULL: it
 * is no preflight, or is to be routed like any OPTIONS. */
const struct plan *cors_preflight_plan(const struct runtime_config *runtime,
                                       const struct route_query *query);
/* What cors of the exchange's plan, if any, makes of the answer, behind its changes, which
 * have room. */
void cors_add(struct exchange *exchange, const struct http_message *message,
              bool is_preflight);
/* Names the response's headers for `expose: ["*"]` with credentials, where a browser takes
 * "*" literally. The exchange's plan has `cors`. */
void cors_write_exposed(struct h1_write *out, const struct exchange *exchange,
                        const struct http_message *response);
/* Answers a preflight, its changes made. Ends the exchange. */
void cors_answer(struct exchange *exchange);

#endif
