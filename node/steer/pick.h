/* Who is answered to whom: the rules of entry steering, as a function of what is known of
 * the nodes, of whose client asks, and of chance.
 *
 * - Healthy nodes only: heard of within the last seconds, and ready by their own word.
 * Where there are none, those that are to get traffic last of all (a weight of 0); where
 * there are none of these either, everybody: a wrong address costs a try, no address the
 * call.
 * - The region that has the client among its `clients` comes first, then those of its
 *   failover list, then the others, drawn by weight. Without such a region all are drawn.
 * - An answer is over two regions where there are two. The first has all places but one.
 * - A region that is closed to entry traffic counts like a weight of 0; one that is opened
 * again by steps takes part in as many answers as its step says.
 * - Within a region nodes are drawn by their weight. One with less than half the weight of
 * its region's best is in as many answers as its share of that: most resolvers shuffle what
 * they pass on, so that to be named late would change nothing.
 *
 * Pure; any thread. */
#ifndef GW_NODE_STEER_PICK_H
#define GW_NODE_STEER_PICK_H

#include "base/rng.h"
#include "node/steer/config.h"

#define CHART_NODES     32
#define CHART_ADDRESSES 4  /* of a node, of each family */
#define CHART_PORTS     64 /* listeners of a node that have SRV records */

struct chart_port {
    char listener[64];
    uint16_t port;
};

struct chart_node {
    uint64_t id;
    char name[64], region[64];
    bool is_heard, is_ready;
    bool has_dns;    /* it answers questions as this node does */
    uint16_t weight; /* by its load: 0–100 */
    uint16_t share;  /* by its settings: 0–1000 */
    uint8_t open;    /* how much of its traffic its region takes: 0–100 */
    uint8_t ip4_count, ip6_count, port_count;
    uint8_t ip4[CHART_ADDRESSES][4], ip6[CHART_ADDRESSES][16];
    struct chart_port ports[CHART_PORTS];
};

#define CHART_SILENCE_MS 3000
/* Whether a node counts as there: the link to it stands, and something came lately. */
static inline bool chart_is_heard(bool is_connected, uint64_t seen_ms, uint64_t now_ms)
{
    return is_connected && seen_ms != 0 && now_ms < seen_ms + CHART_SILENCE_MS;
}

/* All nodes but witnesses. */
struct chart {
    bool
        is_stranded; /* its writer is cut off and of no use: the unheard may well be fine */
    size_t count;
    struct chart_node nodes[CHART_NODES];
};

enum pick_for { PICK_IP4, PICK_IP6, PICK_PORT };

struct pick {
    uint8_t node;      /* place in the chart */
    uint8_t address;   /* of the family asked for */
    uint16_t priority; /* 0: the nearest */
    uint16_t weight;   /* among those of a priority; 1 at least */
};

/* `home`: the client's region, or GEO_MAP_NONE. `listener`: of PICK_PORT, whose picks are
 * nodes that listen there. At most `answers` (≤ STEER_CONFIG_ANSWERS) picks, nearest first.
 * Returns how many: 0 only where no node has such an address, or such a port. */
size_t pick_nodes(const struct steer_config *steer_config, const struct chart *chart,
                  uint32_t home, enum pick_for what, struct slice listener,
                  unsigned answers, struct rng *rng, struct pick *ret_picks);

const struct chart_port *chart_port(const struct chart_node *node, struct slice listener);

#endif
