/* Asks for grants of the keys that need one, while they do.
 *
 * A key is asked for when its floor runs short, then twice in a second, at once where calls
 * are refused; and given back, with what is left, when nobody calls any more. So callers
 * far from their limit cost no message. One thread; all but the table is its own. */
#ifndef GW_NODE_POLICY_LIMITS_QUOTA_CLIENT_H
#define GW_NODE_POLICY_LIMITS_QUOTA_CLIENT_H

#include "node/policy/limits/quota_table.h"
#include "resilience/quota/quota_owner.h"

#define QUOTA_ASKED_KEYS (1u << 16) /* the others have to do with their floors */

struct quota_client;

/* NULL: out of memory. `region`: hash of this node's. */
struct quota_client *quota_client_new(struct quota_table *table, uint64_t node);
void quota_client_free(struct quota_client *asker);
void quota_client_region(struct quota_client *asker, uint64_t region);
/* What there is to ask now; a key again once its answer came, or is overdue. */
uint32_t quota_client_take(struct quota_client *asker, uint64_t now_ms,
                           struct quota_ask *asks, uint32_t most);
/* The answer to what was asked at `asked_ms`. */
void quota_client_granted(struct quota_client *asker, const struct quota_grant *grant,
                          uint64_t asked_ms, uint64_t now_ms);
/* An owner needs this node's floor: it asks for nothing, and says that nothing came. */
void quota_client_pleaded(struct quota_client *asker, const struct quota_ask *ask,
                          uint64_t now_ms);
/* There is nobody to ask: whoever is in line leaves it. */
void quota_client_rest(struct quota_client *asker);
/* How many keys it asks for. */
uint32_t quota_client_count(const struct quota_client *asker);

#endif
