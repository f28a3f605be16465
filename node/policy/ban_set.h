/* An immutable, reference-counted set of the clients that the cluster or this node has
 * banned. The control thread builds a new set on every change and passes it to the
 * workers. */
#ifndef GW_NODE_POLICY_BAN_SET_H
#define GW_NODE_POLICY_BAN_SET_H

#include "node/policy/cidr_set.h"

#include <stdatomic.h>

struct ban_set {
    atomic_uint references;
    struct arena arena;
    const struct cidr_set *set;
    const struct cidr *clients; /* of the set, as they were given */
    size_t count;
    struct ban_set *throttled; /* a reference; clients that get 429 instead; NULL: none */
};

/* Returns one reference to the union of `more`, which may be NULL, and `clients`. NULL: out
 * of memory. */
struct ban_set *ban_set_new(const struct ban_set *more, const struct cidr *clients,
                            size_t count);
struct ban_set *ban_set_ref(struct ban_set *banned);
/* Accepts NULL. */
void ban_set_unref(struct ban_set *banned);

#endif
