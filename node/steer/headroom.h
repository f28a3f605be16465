/* Node headroom: a weight from 0 to 100 for DNS steering and load balancers, and a
 * utilisation for scaling decisions.
 *
 * The weight is the lowest of three measures: the workers' loop lag against the lag at
 * which they shed; the request rate against `entry.capacity`, if set; and the requests in
 * flight compared with the region's other nodes. A node that joins others ramps up
 * gradually. Load alone never makes the weight 0. Values are smoothed over seconds, because
 * clients follow with the delay of a TTL. Pure: time is an argument. */
#ifndef GW_NODE_STEER_HEADROOM_H
#define GW_NODE_STEER_HEADROOM_H

#include "model/formats/types.h"

#define HEADROOM_LEAST    10
#define HEADROOM_START_MS 30000

struct headroom {
    double lag_ms, in_flight, per_second, processor, buffers; /* smoothed */
    uint64_t requests, processor_us, at_ms;                   /* of the last sample */
    uint64_t since_ms; /* when the node became ready; 0: no ramp in progress */
};

struct headroom_sample {
    uint64_t lag_ms;       /* the worst worker's */
    uint64_t in_flight;    /* requests, of all workers */
    uint64_t requests;     /* admitted or shed since the start, by all workers */
    uint64_t processor_us; /* CPU time of all workers since the start */
    unsigned workers;
    unsigned buffers; /* the fullest worker's, in percent of the shedding limit */
};

struct headroom_limits {
    uint64_t lag_ms;      /* Cluster.overload.loopLag */
    struct rate capacity; /* entry.capacity; per_ms 0: not given */
    /* The mean of the requests in flight at the region's ready nodes, including this one,
     * scaled to this node's share; 0: it is alone. */
    double others;
};

void headroom_take(struct headroom *headroom, const struct headroom_sample *sample,
                   uint64_t now_ms);
/* The node has become ready. `slowly`: other nodes carry the load, so it ramps up. */
void headroom_start(struct headroom *headroom, bool slowly, uint64_t now_ms);
/* The weight in steps of 5, so that a steady load causes no updates. */
unsigned headroom_weight(const struct headroom *headroom,
                         const struct headroom_limits *limits, uint64_t now_ms);

#define HEADROOM_BUSY_ALL 10000u
/* The highest utilisation among CPU, lag, buffers and request rate against `capacity`. The
 * node begins to reject requests at HEADROOM_BUSY_ALL. The maximum is twice that. */
unsigned headroom_busy(const struct headroom *headroom,
                       const struct headroom_limits *limits);

/* A node's load report. */
struct load_report {
    bool is_ready; /* and takes traffic */
    bool has_busy; /* older releases do not report it */
    uint64_t busy;
    uint64_t rate;     /* requests a second */
    uint64_t capacity; /* the same; 0: not given */
};

#endif
