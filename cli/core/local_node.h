/* Finds the node on this machine, for commands without an endpoint or a context. */
#ifndef GW_CLI_CORE_LOCAL_NODE_H
#define GW_CLI_CORE_LOCAL_NODE_H

#include "base/arena.h"
#include "base/error.h"

/* How long local_node_find() waits for a node that is starting. */
struct local_node_wait {
    uint64_t limit_ms; /* 0: do not wait */
    bool needs_leader;
};

/* "unix:PATH" of the admin socket of the default data directory, allocated in `arena`.
 * GW_FORBIDDEN: this user may not open it. GW_UNREACHABLE: there is no such directory. */
enum result local_node_find(struct arena *arena, struct local_node_wait wait,
                            struct slice *ret_endpoint, struct error *err);

#endif
