/* Finds the node on this machine, for commands without an endpoint or a context. */
#ifndef GW_CLI_LOCAL_NODE_H
#define GW_CLI_LOCAL_NODE_H

#include "base/arena.h"
#include "base/error.h"

/* "unix:PATH" of the admin socket of the default data directory, allocated in `arena`.
 * GW_FORBIDDEN: this user may not open it. GW_UNREACHABLE: there is no such directory. */
enum result local_node_find(struct arena *arena, struct slice *ret_endpoint,
                            struct error *err);

#endif
