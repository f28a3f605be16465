/* Anomalies on the routes whose Policy watches for them (resilience/traffic/anomaly.h has
 * the rule).
 *
 * Each node looks at what its own workers have seen, every five seconds, and tells the
 * leader, who makes an event of it: one for a route and signal within ten minutes, whoever
 * saw it. That a client floods is evidence for a ban too (bans.h), where the Policy says
 * so. Loop's thread. */
#ifndef GW_NODE_CONTROL_TRAFFIC_ANOMALIES_H
#define GW_NODE_CONTROL_TRAFFIC_ANOMALIES_H

#include "base/table.h"

#include <stdint.h>

struct control;
struct watched_client;

#define ANOMALIES_TOLD 64

struct anomaly_state {
    struct table routes;            /* struct watched_route by id; owned */
    struct watched_client *clients; /* owned, or NULL; indexed as in struct route_stats */
    uint32_t learnt;                /* routes that are past their warm-up */
    uint64_t away; /* a hash of the regions that do not take all their traffic */
    uint64_t looked_ms;
    uint64_t found, dropped;
    struct {
        uint64_t what, at_ms;
    } told[ANOMALIES_TOLD]; /* the leader's: events of late */
    unsigned next_told;
};

/* Returns the module's state. */
struct anomaly_state *anomaly_state(const struct control *control);

#endif
