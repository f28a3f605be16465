/* State that the steering source files share. Control thread only. */
#ifndef GW_NODE_CONTROL_TRAFFIC_STEERING_INTERNAL_H
#define GW_NODE_CONTROL_TRAFFIC_STEERING_INTERNAL_H

#include "net/dns/address_lookup.h"
#include "node/control/core/control_internal.h"
#include "node/control/traffic/steering.h"
#include "node/steer/headroom.h"

struct steering {
    struct responder *responder; /* NULL: no port is open */
    uint64_t retry_ms;           /* when to try to open them again */
    bool has_complained;
    struct headroom headroom;
    unsigned weight; /* 0 while not ready */
    uint64_t ready_ms;
    bool is_ready, has_started, is_seasoned, has_settled;

    bool is_suspect;      /* only this node cannot reach an upstream */
    bool is_stranded;     /* it sees no quorum, and its upstreams fail */
    uint64_t doubt_ms;    /* when to evaluate both again */
    uint64_t clear_index; /* log index at which no node was a suspect */

    struct node_table published, next; /* the responder's table, and the one being built */
    struct node_table_node own;        /* this node's addresses */
    char told_line[RESPONDER_LINE], line[RESPONDER_LINE];
    double in_flight, shares; /* of the region's ready nodes */

    struct job job; /* builds `steer_config` */
    struct catalog_version *catalog_version;
    struct steer_config *steer_config;
    uint64_t followed; /* fingerprint of the resources behind `steer_config` */
    bool is_mapping, map_again;

    struct address_lookup lookup; /* of peer.advertise, where that is a name */
    bool is_looking_up;
    uint64_t look_up_ms;
};

/* The status of a peer that is up or in a hot restart; empty for any other. Borrowed. */
struct slice steering_peer_status(const struct control *control,
                                  const struct member_peer *peer);

/* steering_penalty.c: sets is_suspect and is_stranded. */
void steering_penalty(struct control *control, uint64_t now_ms);

/* steering_status.c */
/* Adds an address such as "10.0.0.1" or "fd00::1". Ignores invalid and excess addresses. */
void steering_add_address(struct node_table_node *node, struct slice text);
void steering_forget_addresses(struct node_table_node *node);
/* Lists this node's open listeners. `ports` must have capacity for the maximum number of
 * ports. */
unsigned steering_ports(const struct control *control, struct node_table_port *ports);
/* A peer's load, from its status. Keys that an older version omits leave the values
 * unchanged. */
struct steering_load {
    uint64_t in_flight, busy; /* busy: see headroom.h */
};
void steering_read(struct slice status, struct node_table_node *node,
                   struct steering_load *ret_load);

#endif
