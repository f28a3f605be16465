/* The replicated node records, with the cluster's name, the stored format, and the applied
 * index, revision and digest. They are copied in a read transaction of a few microseconds.
 * Control thread only. */
#ifndef GW_NODE_CONTROL_UTIL_NODES_H
#define GW_NODE_CONTROL_UTIL_NODES_H

#include "model/catalog/catalog.h"
#include "raft/fsm/node_record.h"
#include "raft/member/member.h"

struct node_entry {
    uint64_t id;
    char name[64], region[64], zone[64], role[16], version[64];
    char peer[NODE_ADDRESS_LIMIT + 1], admin[NODE_ADDRESS_LIMIT + 1];
    uint64_t joined_ms;
};

struct nodes {
    struct record_state state; /* at the time of the read */
    size_t count;
    char cluster_name[64];
    uint64_t format;                   /* the stored format */
    struct node_entry items[PEER_MAX]; /* last: only the first `count` are initialized */
};

/* Returns GW_OK or the store's error. */
enum result nodes_read(struct env *env, struct nodes *ret_nodes);
const struct node_entry *nodes_by_id(const struct nodes *nodes, uint64_t id);
const struct node_entry *nodes_by_name(const struct nodes *nodes, struct slice name);
bool nodes_is_witness(const struct node_entry *node);
/* Counts either the witnesses or the other nodes of a region. */
unsigned nodes_count_in(const struct nodes *nodes, struct slice region, bool are_witnesses);
/* Lists the nodes that `cluster recover` excluded. */
size_t nodes_stale_peers(struct env *env, struct member_stale_peer *out, size_t max);
/* Passes the peers' addresses and requested roles to the Raft member. */
void nodes_configure_member(const struct nodes *nodes, struct member *member);
/* Which nodes count as voters: the current ones, or also every gateway that may become
 * one. */
enum nodes_votes { NODES_VOTING, NODES_WILLING };
/* Lists each node's name, region and vote. The strings are borrowed from `nodes`.
 * `view` may be NULL. */
size_t nodes_regions(const struct nodes *nodes, const struct member_view *view,
                     enum nodes_votes votes, struct member_region *out, size_t max);

#endif
