/* Request mirroring: sends a copy of a request to a second Service and discards the
 * response.
 *
 * The copy is sent once the whole request has arrived, and shares nothing with the original
 * after that, so a slow mirror never delays the client. A copy that exceeds a limit is
 * dropped and counted. Upgrade requests are not mirrored. The worker's thread only. */
#ifndef GW_NODE_PROXY_FILTERS_MIRROR_H
#define GW_NODE_PROXY_FILTERS_MIRROR_H

#include "base/slice.h"

struct exchange;
struct mirror;
struct template_vars;
struct worker;

/* Above this a request's body is not copied. */
#define MIRROR_BODY_BYTES ((size_t)64 << 10)
/* Longest life of a copy whose route has no timeout. */
#define MIRROR_MAX_MS 60000u

/* The head is written: begins a copy, if the plan wants one of this request. */
void mirror_begin(struct exchange *exchange, const struct template_vars *vars);
/* A piece of the body, as the client sent it. */
void mirror_body(struct exchange *exchange, struct slice piece);
/* The body is whole: the copy goes. */
void mirror_send(struct exchange *exchange);
/* The exchange is over: a copy that is not whole is dropped. */
void mirror_drop(struct exchange *exchange);

/* At the end of the worker: those under way are given up. */
void mirror_close_all(struct worker *worker);
void mirror_free_all(struct worker *worker);

#endif
