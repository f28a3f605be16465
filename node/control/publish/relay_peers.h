/* The way to the other nodes' gateways, as a compile takes it: who they are, and the TLS by
 * which nodes of the cluster know each other. And how busy each of them is, on the board.
 *
 * The control thread's; what a compile reads stands still while it is under way. */
#ifndef GW_NODE_CONTROL_PUBLISH_RELAY_PEERS_H
#define GW_NODE_CONTROL_PUBLISH_RELAY_PEERS_H

#include "node/control/util/nodes.h"
#include "node/runtime_config/runtime_config.h"

struct control;
struct tls_upstream;
struct tls_server;

struct relay_peers {
    struct relay_gateway gateways[MEMBER_PEERS]; /* of the last compile */
    size_t count;
    struct node_entry nodes[MEMBER_PEERS]; /* whose texts they are */
    bool is_stale;                         /* the next compile has something new */
    struct tls_server *serve;              /* owned references; NULL: none yet */
    struct tls_upstream *dial;
};

/* Replaces the TLS contexts of relay connections. Takes one reference of each. */
void relay_peers_set_tls(struct control *control, struct tls_server *serve,
                         struct tls_upstream *dial);
/* The node records have changed: compiles again where that matters. */
void relay_peers_follow(struct control *control);
/* Before a compile. */
void relay_peers_take(struct control *control);
/* Tells the workers how much room each node has; all the time. */
void relay_peers_weigh(struct control *control, struct slice node, bool is_there,
                       uint64_t busy);
void relay_peers_close(struct control *control);

#endif
