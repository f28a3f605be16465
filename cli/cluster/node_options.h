/* The options that say what a node is: of init, join and restore. */
#ifndef GW_CLI_CLUSTER_NODE_OPTIONS_H
#define GW_CLI_CLUSTER_NODE_OPTIONS_H

#include "cli/core/command.h"
#include "node/setup/offline.h"

#define OPTIONS_NODE                                                                     \
    {"--name", 0, "NAME", "The node's name."}, {"--region", 0, "REGION", "Its region."}, \
        {"--zone", 0, "ZONE", "Its zone."},                                              \
        {"--peer", 0, "HOST:PORT", "Where other nodes reach it."},                       \
        {"--peer-listen", 0, "HOST:PORT", "Where it listens for them; as --peer."},      \
        {"--admin", 0, "HOST:PORT", "The admin API; 127.0.0.1:7001."},                   \
        {"--health", 0, "HOST:PORT", "Health and metrics; 127.0.0.1:7002."},             \
        {"--listener", 0, "NAME=BIND",                                                   \
         "Bind a Listener elsewhere on this node. May be repeated."},                    \
    {                                                                                    \
        "--if-needed", 0, NULL, "Succeed when the directory already is that node."       \
    }

/* What was given; none of it is asked for. The listeners' array lives as long as the
 * process. After a sentence returns an exit code. */
int node_options_read(const struct invocation *invocation,
                      struct offline_options *ret_options);

#endif
