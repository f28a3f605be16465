/* How routes fare, of those whose Policy watches for anomalies: what came since somebody
 * last looked, counted by all workers together.
 *
 * A table of fixed size; a route that finds no place is not watched. The busiest client is
 * found without a list of clients: they are dealt into eight boxes by their hash, and each
 * box keeps who has the majority there (Boyer and Moore), so who makes more than an eighth
 * of the calls is found, and his calls are told within an eighth. Any thread, without
 * locks.
 *
 * Clients of a route are counted one by one as well, in a second table of fixed size. Each
 * call adds to its client's weight, and that of a stranger takes from the lightest in his
 * line, whose place he gets at nothing (Misra and Gries): a million who come once push out
 * nobody who goes on. Calls that end just as a place changes hands may count for the other.
 */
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
    _Atomic uint64_t
        boxes[ROUTE_STAT_BOXES]; /* 40 bits of a client's hash, 24 of his lead */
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

/* What one client did on a route. */
struct route_stat_report {
    uint64_t key; /* another: the place has changed hands */
    uint64_t route;
    struct cidr client; /* of IPv6 his network of 64 bits */
    struct anomaly_sample sample;
};

/* A call has ended. `route` is not 0. */
void route_stats_add(struct route_stats *route_stats, uint64_t route, unsigned status,
                     uint64_t latency_us, uint64_t client);
/* One thread: takes what there is, and begins anew. False: nothing ever came. */
bool route_stats_take(struct route_stats *route_stats, uint64_t route,
                      struct anomaly_sample *ret_sample);
/* The same two, of the client at an address (4 or 16 bytes), and of a place below
 * ROUTE_STAT_CLIENTS. False: nobody is there. */
void route_stats_add_client(struct route_stats *route_stats, uint64_t route,
                            unsigned status, uint64_t latency_us, const uint8_t *ip,
                            bool is_ip6);
bool route_stats_take_client(struct route_stats *route_stats, uint32_t place,
                             struct route_stat_report *ret_report);
/* The route is watched no more. */
void route_stats_drop(struct route_stats *route_stats, uint64_t route);

#endif
