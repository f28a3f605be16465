/* Who is shut out just now, by the cluster or by this node: a set that never changes.
 * Control makes a new one with every change and hands it to the workers. */
#ifndef GW_NODE_POLICY_BAN_SET_H
#define GW_NODE_POLICY_BAN_SET_H

#include "node/policy/cidr_set.h"

#include <stdatomic.h>

struct banned {
    atomic_uint references;
    struct arena arena;
    const struct cidr_set *set;
    const struct cidr *clients; /* of the set, as they were given */
    size_t count;
    struct banned *throttled; /* shared: who gets 429 instead; NULL: nobody */
};

/* With one reference: `more`, NULL: nobody, and these. NULL: out of memory. */
struct banned *banned_new(const struct banned *more, const struct cidr *clients,
                          size_t count);
struct banned *banned_ref(struct banned *banned);
/* NULL is fine. */
void banned_unref(struct banned *banned);

#endif
