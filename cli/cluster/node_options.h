/* The options that describe a node, shared by cluster init, cluster join and snapshot
 * restore. */
#ifndef GW_CLI_CLUSTER_NODE_OPTIONS_H
#define GW_CLI_CLUSTER_NODE_OPTIONS_H

#include "cli/core/command.h"
#include "node/setup/offline.h"

#define OPTIONS_NODE                                                                \
    {"--name", 0, "NAME", "Set the node's name."},                                  \
        {"--region", 0, "REGION", "Set the node's region."},                        \
        {"--zone", 0, "ZONE", "Set the node's zone."},                              \
        {"--peer", 0, "HOST:PORT",                                                  \
         "Advertise this address to other nodes (default: 127.0.0.1:7000)."},       \
        {"--peer-listen", 0, "HOST:PORT",                                           \
         "Listen for other nodes here (default: the --peer address)."},             \
        {"--admin", 0, "HOST:PORT",                                                 \
         "Serve the admin API here (default: 127.0.0.1:7001)."},                    \
        {"--health", 0, "HOST:PORT",                                                \
         "Serve health checks and metrics here (default: 127.0.0.1:7002)."},        \
        {"--listener", 0, "NAME=BIND",                                              \
         "Override a Listener's bind address on this node. May be repeated."},      \
    {                                                                               \
        "--if-needed", 0, NULL, "Succeed if the directory already holds this node." \
    }

/* Reads the options, none of which is required. The array of listeners is static. Returns
 * an exit code, after printing any error. */
int node_options_read(const struct invocation *invocation,
                      struct offline_options *ret_options);

#endif
