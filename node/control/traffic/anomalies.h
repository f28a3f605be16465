/* Anomaly detection for routes whose Policy enables it (resilience/traffic/anomaly.h has
 * the rule). Every five seconds, each node evaluates its own workers' counts and reports
 * anomalies to the leader. The leader records at most one event per route and signal in ten
 * minutes. If the Policy enables it, a flooding client is also reported as evidence for a
 * ban (bans.h). Control thread only. */
#ifndef GW_NODE_CONTROL_TRAFFIC_ANOMALIES_H
#define GW_NODE_CONTROL_TRAFFIC_ANOMALIES_H

#include "base/table.h"

#include <stdint.h>

struct control;
struct watched_client;

#define ANOMALIES_RECENT 64

struct anomaly_state {
    struct table routes;            /* struct watched_route by id; owned */
    struct watched_client *clients; /* owned, or NULL; indexed as in struct route_stats */
    uint32_t learnt;                /* routes that are past their warm-up */
    uint64_t away; /* a hash of the regions that do not take all their traffic */
    uint64_t looked_ms;
    uint64_t found, dropped;
    struct {
        uint64_t what, at_ms;
    } told[ANOMALIES_RECENT]; /* on the leader: recent events */
    unsigned next_told;
};

/* Returns the module's state. */
struct anomaly_state *anomaly_state(const struct control *control);

#endif
