/* Selects the addresses that this node serves for a name: the replicated set, or its own
 * result while it is alone. One node per region resolves the name. Even that node serves a
 * result only after it is replicated, so that all nodes serve the same addresses. Without a
 * result or a record, the previous set stays. No I/O; any thread. */
#ifndef GW_NODE_CONTROL_DISCOVERY_DNS_SELECT_H
#define GW_NODE_CONTROL_DISCOVERY_DNS_SELECT_H

#include "node/control/discovery/discover_set.h"

/* How long a node that rejoins the cluster keeps its own result, which is newer than the
 * replicated one. A new record ends that earlier. */
#define DNS_SELECT_KEEP_MS 5000

enum discover_role {
    DISCOVER_ALONE,   /* resolves, and serves its own result */
    DISCOVER_FOLLOWS, /* does not resolve; serves the replicated set */
    DISCOVER_RESOLVES /* resolves for its region; serves the replicated set */
};

struct dns_select {
    struct discover_set set; /* the set that is served */
    bool is_own;             /* found by this node, and not replicated */
    uint64_t own_until_ms;
    struct discover_set agreed;
    uint64_t index; /* of the record's log entry; 0: no record */
    struct discover_set found;
    bool has_found; /* in this role, or before it while alone */
};

/* Each of these functions returns whether `set` changed. */
/* Takes a result of this node's own lookup. */
bool dns_select_find(struct dns_select *accord, enum discover_role role,
                     const struct discover_set *found);
/* Takes the replicated record. If `index` is 0 there is none, and `agreed` may be NULL. */
bool dns_select_agree(struct dns_select *accord, enum discover_role role,
                      const struct discover_set *agreed, uint64_t index);
/* Expires the result that was kept from when this node was alone. */
bool dns_select_update(struct dns_select *accord, enum discover_role role, uint64_t now_ms);

void dns_select_turn(struct dns_select *accord, enum discover_role before,
                     enum discover_role role, uint64_t now_ms);
/* Whether this node has a result that is not replicated and that it must report. */
bool dns_select_has_unrecorded(const struct dns_select *accord, enum discover_role role);

#endif
