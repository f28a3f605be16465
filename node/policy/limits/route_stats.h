/* Traffic statistics for anomaly detection, of the routes whose Policy enables it. All
 * workers add to them, and reading resets them.
 *
 * The table has a fixed size; a route that finds no slot is not watched. The busiest client
 * is found without a list of clients. Clients are hashed into eight buckets, and each
 * bucket tracks its majority client (Boyer-Moore vote). This finds a client with more than
 * an eighth of the requests, and estimates its share to within an eighth. Any thread,
 * without locks.
 *
 * A second fixed-size table counts a route's clients individually. Each request adds to its
 * client's weight. A request of an untracked client lowers the smallest weight in its set,
 * and takes that slot when the weight reaches 0 (Misra-Gries). So a million one-time
 * clients do not evict a persistent one. A request that ends while a slot is reassigned may
 * count for the other client. */
#ifndef GW_NODE_POLICY_LIMITS_ROUTE_STATS_H
#define GW_NODE_POLICY_LIMITS_ROUTE_STATS_H

#include "model/formats/types.h"
#include "resilience/traffic/anomaly.h"

#include <stdatomic.h>
#include <stdbool.h>

#define ROUTE_STATS_MAX    32768u
#define ROUTE_STAT_BOXES   8u
#define ROUTE_STAT_CLIENTS 8192u /* of all routes together */

struct route_stat_counts {
    _Atomic uint64_t requests, errors, denials, latency_us;
};

struct route_stat {
    _Atomic uint64_t route; /* 0: free */
    struct route_stat_counts counts;
    _Atomic uint64_t boxes[ROUTE_STAT_BOXES]; /* 40 bits of client hash, 24 of its lead */
};

struct route_stat_client {
    _Atomic uint64_t key; /* hash of the next two; 0: free */
    _Atomic uint64_t route, address;
    _Atomic uint64_t weight;
    struct route_stat_counts counts;
};

struct route_stats {
    struct route_stat items[ROUTE_STATS_MAX];
    struct route_stat_client clients[ROUTE_STAT_CLIENTS];
};

/* One client's statistics on a route. */
struct route_stat_report {
    uint64_t key; /* changes when the slot is reassigned */
    uint64_t route;
    struct cidr client; /* for IPv6, its /64 network */
    struct anomaly_sample sample;
};

/* Records a completed request. `route` is not 0. */
void route_stats_add(struct route_stats *route_stats, uint64_t route, unsigned status,
                     uint64_t latency_us, uint64_t client);
/* One thread. Returns the statistics and resets them. False: the route has had no
 * request. */
bool route_stats_take(struct route_stats *route_stats, uint64_t route,
                      struct anomaly_sample *ret_sample);
/* The same two functions for clients: add by address (4 or 16 bytes), and take by a slot
 * index below ROUTE_STAT_CLIENTS. False: the slot is empty. */
void route_stats_add_client(struct route_stats *route_stats, uint64_t route,
                            unsigned status, uint64_t latency_us, const uint8_t *ip,
                            bool is_ip6);
bool route_stats_take_client(struct route_stats *route_stats, uint32_t place,
                             struct route_stat_report *ret_report);
/* Stops watching the route. */
void route_stats_drop(struct route_stats *route_stats, uint64_t route);

#endif
