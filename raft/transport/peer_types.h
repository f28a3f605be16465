/* Limits and plain structs that the transport shares with the member and its users. */
#ifndef GW_RAFT_TRANSPORT_PEER_TYPES_H
#define GW_RAFT_TRANSPORT_PEER_TYPES_H

#include "base/cluster/cluster_size.h"
#include "raft/rules/membership_plan.h"

#include <stdint.h>

#define PEER_MAX          CLUSTER_MEMBERS_MAX
#define PEER_ADDRESS_SIZE 272
#define PEER_SEEDS_MAX    32
#define PEER_FAILURE_SIZE 200

struct member_counters { /* all monotonic */
    uint64_t frames_in, frames_out, bytes_in, bytes_out, malformed, links_opened,
        links_refused, dropped_over_limit, forwards_in, forwards_out, joins;
};

/* The parts of a node record that dialling and membership changes need. */
struct member_node {
    uint64_t id;
    char address[PEER_ADDRESS_SIZE]; /* "host:port" */
    enum membership_plan_request wish;
    uint64_t region; /* hash of the region's name */
};

#endif
