/* The way to the other nodes' gateways, as a compile takes it: who they are, and the TLS by
 * which nodes of the cluster know each other. And how busy each of them is, on the board.
 *
 * The control thread's; what a compile reads stands still while it is under way. */
#ifndef GW_NODE_CONTROL_PUBLISH_RELAYS_H
#define GW_NODE_CONTROL_PUBLISH_RELAYS_H

#include "node/control/util/nodes.h"
#include "node/snapshot/snapshot.h"

struct control;
struct tls_dial;
struct tls_serve;

struct relays {
    struct relay_gateway gateways[MEMBER_PEERS]; /* of the last compile */
    size_t count;
    struct node_entry nodes[MEMBER_PEERS]; /* whose texts they are */
    bool is_stale;                         /* the next compile has something new */
    struct tls_serve *serve;               /* owned references; NULL: none yet */
    struct tls_dial *dial;
};

/* This node's certificate, or who is believed, is another one. */
void relays_renew(struct control *control);
/* The node records have changed: compiles again where that matters. */
void relays_follow(struct control *control);
/* Before a compile. */
void relays_take(struct control *control);
/* Tells the workers how much room each node has; all the time. */
void relays_weigh(struct control *control, struct slice node, bool is_there, uint64_t busy);
void relays_close(struct control *control);

#endif
