/* The gateways of other nodes to which requests can be relayed: their addresses and
 * the cluster's TLS contexts, as input to a compile, and their load, in the health
 * state.
 *
 * Control thread only. What a compile reads does not change while it runs. */
#ifndef GW_NODE_CONTROL_PUBLISH_RELAY_PEERS_H
#define GW_NODE_CONTROL_PUBLISH_RELAY_PEERS_H

#include "node/control/util/nodes.h"
#include "node/runtime_config/runtime_config.h"

struct control;
struct tls_upstream;
struct tls_server;

struct relay_peers {
    struct relay_gateway gateways[PEER_MAX]; /* of the last compile */
    size_t count;
    struct node_entry nodes[PEER_MAX]; /* own the strings of `gateways` */
    bool is_stale;                     /* changed since the last compile */
    struct tls_server *serve;          /* owned references; NULL: none yet */
    struct tls_upstream *dial;
};

/* Replaces the TLS contexts of relay connections. Takes one reference of each. */
void relay_peers_set_tls(struct control *control, struct tls_server *serve,
                         struct tls_upstream *dial);
/* Call it when the node records have changed. Compiles again if a gateway has changed. */
void relay_peers_follow(struct control *control);
/* Updates the gateways. Call it before a compile. */
void relay_peers_take(struct control *control);
/* Publishes a node's spare capacity to the workers. It needs no compile. */
void relay_peers_set_load(struct control *control, struct slice node, bool is_there,
                          uint64_t busy);
void relay_peers_close(struct control *control);

#endif
