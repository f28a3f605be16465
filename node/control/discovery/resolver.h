/* Names of Services, resolved once for each region: this node's part in it.
 *
 * Whoever leads names a node for each region (resolver_lease.h), in its status. That one
 * asks the name servers and tells the leader what is new; the leader records it, if the
 * node has the lease, and every node serves what is recorded (discover_record.h). A lease
 * is no entry, nor is an answer that says the same: a quiet cluster writes nothing.
 *
 * A node that hears of no leader for DISCOVER_ALONE_MS asks for itself. So it is, too,
 * where nobody could write down what was found: while the leader's disk is low, or it is of
 * a version that knows nothing of this. Loop's thread. */
#ifndef GW_NODE_CONTROL_DISCOVERY_RESOLVER_H
#define GW_NODE_CONTROL_DISCOVERY_RESOLVER_H

#include "base/buffer.h"
#include "node/control/discovery/resolver_lease.h"

struct control;
struct resolver_state {
    struct resolver_leases leases; /* as given, or as the leader said last */
    uint64_t named_ms;             /* when somebody was known to resolve for this region */
    bool is_telling;               /* news are on their way to the leader */
    uint64_t again_ms;             /* and others not before */
    uint64_t read_index;           /* of the records, as they were read last */
    bool is_writing;               /* at the leader: an entry is under way */
    uint64_t tidied_revision;      /* the configuration that records were compared with */
    size_t tidied_nodes;
};

enum resolver_word { RESOLVER_UNKNOWN, RESOLVER_CAN, RESOLVER_AILS };

/* Something was found: perhaps it has to be told. */
void resolver_tell(struct control *control);
/* Other names are asked for than before. */
void resolver_read(struct control *control);

/* Returns the module's state. */
struct resolver_state *resolver_state(const struct control *control);

#endif
