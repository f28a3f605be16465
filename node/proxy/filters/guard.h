/* Who calls, and whether he may: a route's auth and authorize, before anything is done for
 * the call. What cannot be found out is refused. The worker's thread only. */
#ifndef GW_NODE_PROXY_FILTERS_GUARD_H
#define GW_NODE_PROXY_FILTERS_GUARD_H

#include "node/proxy/exchange/exchange.h"
#include "node/snapshot/foresight.h"

struct guard_desk; /* what a worker needs for it, made at the first such call; owned */

/* REASON_NONE: he may. Then query->message and query->query are what goes on: without the
 * credentials that end here, and with who he is; and `vars` and the exchange know him. Only
 * for a plan with a guard. */
enum reason guard_admit(struct exchange *exchange, struct route_query *query,
                        struct template_vars *vars);
/* What guard_admit would say; see foresee.h. Any thread. */
enum reason guard_foresee(const struct plan_guard *guard, struct foresight *sight);
/* What inquiry.c keeps here: answers, by a hash of what was asked. */
#define GUARD_HASH 32u
struct inquiry_answer;
bool guard_hash(struct worker *worker, struct slice text, uint8_t ret_hash[GUARD_HASH]);
void guard_remember(struct worker *worker, const uint8_t hash[GUARD_HASH],
                    const struct inquiry_answer *answer, uint64_t until_ms);
/* False: it is not known, or no longer. */
bool guard_recall(struct worker *worker, const uint8_t hash[GUARD_HASH],
                  struct arena *arena, struct inquiry_answer *ret_answer);
/* NULL is fine. */
void guard_desk_free(struct guard_desk *desk);

#endif
