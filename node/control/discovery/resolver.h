/* Resolves the DNS names of Services once per region. The leader grants a lease to one node
 * in each region (resolver_lease.h) and announces it in its status. That node queries the
 * name servers and reports changes. The leader records them if the node holds the lease,
 * and every node serves the recorded addresses (discover_record.h). Leases and unchanged
 * results need no log entry, so a quiet cluster writes nothing.
 *
 * A node resolves for itself after DISCOVER_ALONE_MS without a leader. It also does so when
 * results cannot be recorded: while the leader is low on disk space, or runs a version
 * without this feature. Control thread only. */
#ifndef GW_NODE_CONTROL_DISCOVERY_RESOLVER_H
#define GW_NODE_CONTROL_DISCOVERY_RESOLVER_H

#include "base/buffer.h"
#include "node/control/discovery/resolver_lease.h"

struct control;
struct resolver_state {
    struct resolver_leases leases; /* as granted here, or from the leader's last status */
    uint64_t named_ms;             /* when this region was last known to have a resolver */
    bool is_telling;               /* a report to the leader is in flight */
    uint64_t again_ms;             /* no further report before this time */
    uint64_t read_index;           /* of the records at the last read */
    uint64_t read_region_hash;     /* of this node's region then */
    bool is_writing;               /* on the leader: an entry is in flight */
    uint64_t tidied_revision;      /* the configuration that records were compared with */
    size_t tidied_nodes;
    uint64_t tidied_ms, tidied_names_removed;
};

enum resolver_availability { RESOLVER_UNKNOWN, RESOLVER_CAN, RESOLVER_AILS };

/* Reports new results to the leader, if there are any. */
void resolver_report(struct control *control);
/* Reads the records of new names. Call it when the set of names changes. */
void resolver_read(struct control *control);

/* Returns the module's state. */
struct resolver_state *resolver_state(const struct control *control);

#endif
