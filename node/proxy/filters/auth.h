/* Who calls, and whether he may: a route's auth and authorize, before anything is done for
 * the call. What cannot be found out is refused. The worker's thread only. */
#ifndef GW_NODE_PROXY_FILTERS_AUTH_H
#define GW_NODE_PROXY_FILTERS_AUTH_H

#include "node/proxy/exchange/exchange.h"
#include "node/runtime_config/dry_run_result.h"

struct auth_state; /* what a worker needs for it, made at the first such call; owned */

/* REASON_NONE: he may. Then query->message and query->query are what goes on: without the
 * credentials that end here, and with who he is; and `vars` and the exchange know him. Only
 * for a plan with a guard. */
enum reason auth_admit(struct exchange *exchange, struct route_query *query,
                       struct template_vars *vars);
/* What auth_admit would say; see dry_run.h. Any thread. */
enum reason auth_dry_run(const struct plan_guard *guard,
                         struct dry_run_result *observation);
/* What forward_auth.c keeps here: answers, by a hash of what was asked. */
#define AUTH_HASH 32u
struct forward_auth_answer;
bool auth_hash(struct worker *worker, struct slice text, uint8_t ret_hash[AUTH_HASH]);
void auth_remember(struct worker *worker, const uint8_t hash[AUTH_HASH],
                   const struct forward_auth_answer *answer, uint64_t until_ms);
/* False: it is not known, or no longer. */
bool auth_recall(struct worker *worker, const uint8_t hash[AUTH_HASH], struct arena *arena,
                 struct forward_auth_answer *ret_answer);
/* NULL is fine. */
void auth_state_free(struct auth_state *state);

#endif
