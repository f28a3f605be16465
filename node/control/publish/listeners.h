/* Opens the sockets of the Listeners, and passes them to the workers. Control thread only.
 */
#ifndef GW_NODE_CONTROL_PUBLISH_LISTENERS_H
#define GW_NODE_CONTROL_PUBLISH_LISTENERS_H

#include "node/control/core/control_internal.h"
#include "node/control/publish/listen_sockets.h"

enum listener_state { LISTENER_OPEN, LISTENER_FAILED };

struct listener_entry {
    char name[64];
    char bind[80];
    enum listener_state state;
    char why[256];
    struct listen_sockets
        *sockets;  /* owned; NULL if there are none, or they were released */
    char held[80]; /* the address of `sockets`; after a failure it may be the previous bind
                    */
    bool is_optional; /* added while the node was serving, and not open since */
    uint64_t create_revision;
    size_t age_rank;      /* 0: the oldest Listener of this node */
    bool has_new_sockets; /* the workers do not have them yet */
};

/* Gives each worker the runtime config and the sockets of its Listeners. */
void listeners_hand_over(struct control *control, struct runtime_config *runtime);

#endif
