/* What a name stands for here: what the cluster has agreed on, or, while this node is
 * alone, what it has found itself.
 *
 * Of each region one node asks the name servers; what it finds is served once it is agreed,
 * by itself too, so that all serve the same. Nothing is ever taken away: no answer and no
 * accord leave what there was. Pure. */
#ifndef GW_NODE_CONTROL_DISCOVERY_DNS_SELECT_H
#define GW_NODE_CONTROL_DISCOVERY_DNS_SELECT_H

#include "node/control/discovery/discover_set.h"

/* So long a node that is back with the others serves what it found alone, unless they agree
 * on something new before: what they had agreed on is the older one. */
#define DNS_SELECT_KEEP_MS 5000

enum discover_role {
    DISCOVER_ALONE,   /* asks, and goes by the answer */
    DISCOVER_FOLLOWS, /* asks nobody, and goes by what is agreed */
    DISCOVER_RESOLVES /* asks for its region, and goes by what is agreed */
};

struct dns_select {
    struct discover_set set; /* that is served */
    bool is_own;             /* found by this node, and not agreed */
    uint64_t own_until_ms;
    struct discover_set agreed;
    uint64_t index; /* of the entry that says so; 0: nothing is agreed */
    struct discover_set found;
    bool has_found; /* in this role, or before it while alone */
};

/* Each returns whether `set` is another one now. */
/* This node was given an answer. */
bool dns_select_find(struct dns_select *accord, enum discover_role role,
                     const struct discover_set *found);
/* This stands in the records. `index` 0: nothing does, and `agreed` may be NULL. */
bool dns_select_agree(struct dns_select *accord, enum discover_role role,
                      const struct discover_set *agreed, uint64_t index);
/* What was kept since this node was alone may have had its time. */
bool dns_select_look(struct dns_select *accord, enum discover_role role, uint64_t now_ms);

void dns_select_turn(struct dns_select *accord, enum discover_role before,
                     enum discover_role role, uint64_t now_ms);
/* What was found is not agreed, and this node is who tells it. */
bool dns_select_has_news(const struct dns_select *accord, enum discover_role role);

#endif
