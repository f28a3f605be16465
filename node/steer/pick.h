/* Selects the gateway addresses returned to a DNS client, from the state of the nodes, the
 * client's region and a random source.
 *
 * - Only healthy nodes are used: those heard from in the last few seconds that report
 *   being ready. If there are none, last-resort nodes (weight 0) are used, and failing
 *   that all nodes. A wrong address costs an attempt, but no address fails the request.
 * - The region whose `clients` include the client comes first, then its failover list,
 *   then the others, drawn by weight. Without such a region, all are drawn.
 * - An answer spans two regions if there are two. The first gets all records but one.
 * - A region that is closed to entry traffic counts as weight 0. One that is reopening in
 *   steps appears in the share of answers that its step gives.
 * - Within a region, nodes are drawn by weight. A node with less than half the region's
 *   best weight appears in proportionally fewer answers. Listing it last would have no
 *   effect, because most resolvers shuffle the records.
 *
 * Pure; any thread. */
#ifndef GW_NODE_STEER_PICK_H
#define GW_NODE_STEER_PICK_H

#include "base/cluster/cluster_size.h"
#include "base/rng.h"
#include "node/steer/config.h"

#define NODE_TABLE_NODES     CLUSTER_MEMBERS_MAX
#define NODE_TABLE_ADDRESSES 4  /* of a node, of each family */
#define NODE_TABLE_PORTS     64 /* listeners of a node that have SRV records */

struct node_table_port {
    char listener[64];
    uint16_t port;
};

struct node_table_node {
    uint64_t id;
    char name[64], region[64];
    bool is_heard, is_ready;
    bool has_dns;    /* it serves DNS, like this node */
    uint16_t weight; /* by its load: 0–100 */
    uint16_t share;  /* by its settings: 0–1000 */
    uint8_t open;    /* the percentage of its traffic that its region accepts */
    uint8_t ip4_count, ip6_count, port_count;
    uint8_t ip4[NODE_TABLE_ADDRESSES][4], ip6[NODE_TABLE_ADDRESSES][16];
    struct node_table_port ports[NODE_TABLE_PORTS];
};

#define NODE_TABLE_SILENCE_MS 3000
/* Whether a node counts as alive: it is connected and has sent something recently. */
static inline bool node_table_is_heard(bool is_connected, uint64_t seen_ms, uint64_t now_ms)
{
    return is_connected && seen_ms != 0 && now_ms < seen_ms + NODE_TABLE_SILENCE_MS;
}

/* The state of all nodes except witnesses. */
struct node_table {
    bool is_stranded; /* this node is cut off and unusable: silent nodes may be healthy */
    size_t count;
    struct node_table_node nodes[NODE_TABLE_NODES];
};

/* The bytes of a table that are in use. The whole table has a megabyte. */
static inline size_t node_table_size(const struct node_table *node_table)
{
    return offsetof(struct node_table, nodes) +
           node_table->count * sizeof node_table->nodes[0];
}

enum pick_for { PICK_IP4, PICK_IP6, PICK_PORT };

_Static_assert(NODE_TABLE_NODES <= UINT8_MAX, "a pick has one byte for its node");

struct pick {
    uint8_t node;      /* index in the node table */
    uint8_t address;   /* of the family asked for */
    uint16_t priority; /* 0: the nearest */
    uint16_t weight;   /* among those of a priority; 1 at least */
};

/* `home` is the client's region, or GEO_MAP_NONE. With PICK_PORT, only nodes that have
 * `listener` are picked. Writes at most `answers` (≤ STEER_CONFIG_ANSWERS) picks, nearest
 * first, and returns their number. That is 0 only if no node has such an address or
 * port. */
size_t pick_nodes(const struct steer_config *steer_config,
                  const struct node_table *node_table, uint32_t home, enum pick_for what,
                  struct slice listener, unsigned answers, struct rng *rng,
                  struct pick *ret_picks);

const struct node_table_port *node_table_port(const struct node_table_node *node,
                                              struct slice listener);

#endif
