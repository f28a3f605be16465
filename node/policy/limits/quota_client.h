/* Requests grants from owners for the keys of quota_table.h that need one.
 *
 * A grant is requested when a key's floor runs short, then every 0.4 s by default, and
 * sooner when requests are rejected. It is returned with its unused tokens when the key
 * becomes idle. So clients far below their limit cost no messages. One thread; it owns
 * everything except the table. */
#ifndef GW_NODE_POLICY_LIMITS_QUOTA_CLIENT_H
#define GW_NODE_POLICY_LIMITS_QUOTA_CLIENT_H

#include "node/policy/limits/quota_table.h"
#include "resilience/quota/quota_owner.h"

#define QUOTA_ASKED_KEYS (1u << 16) /* further keys get only their floors */

struct quota_client;

/* NULL: out of memory. `region` is the hash of this node's region. */
struct quota_client *quota_client_new(struct quota_table *table, uint64_t node);
void quota_client_free(struct quota_client *client);
void quota_client_region(struct quota_client *client, uint64_t region);
/* Returns the grant requests that are due. A key is due again only after its response has
 * arrived or timed out. */
uint32_t quota_client_take(struct quota_client *client, uint64_t now_ms,
                           struct quota_ask *asks, uint32_t most);
/* Handles the response to the grant request sent at `asked_ms`. */
void quota_client_granted(struct quota_client *client, const struct quota_grant *grant,
                          uint64_t asked_ms, uint64_t now_ms);
/* An owner needs this node's floor. The node then requests grants for the key even without
 * demand, which lets the owner lend the floor to other nodes. */
void quota_client_lend_floor(struct quota_client *client, const struct quota_ask *ask,
                             uint64_t now_ms);
/* There is no owner to ask: empties the queue of keys. */
void quota_client_rest(struct quota_client *client);
/* The number of keys for which it requests grants. */
uint32_t quota_client_count(const struct quota_client *client);

#endif
