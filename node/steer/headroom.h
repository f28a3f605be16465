/* How much of its traffic a node is fit for, 0 to 100: what DNS weighs it by, and what
 * load balancers are told; and how busy it is, by which nodes are added and taken away.
 *
 * The least of: how far the workers' loops are from the lag at which they shed; how far the
 * requests are from `entry.capacity`, where it is given; and how many are in flight beside
 * the region's other nodes. A node that comes to others takes load by and by. Load alone
 * never makes it 0. Smoothed over seconds, as clients follow with the delay of a TTL; pure,
 * time is an argument. */
#ifndef GW_NODE_STEER_HEADROOM_H
#define GW_NODE_STEER_HEADROOM_H

#include "model/formats/types.h"

#define HEADROOM_LEAST    10
#define HEADROOM_START_MS 30000

struct headroom {
    double lag_ms, in_flight, per_second, processor, buffers; /* smoothed */
    uint64_t requests, processor_us, at_ms;                   /* of the last sample */
    uint64_t since_ms; /* when the node became ready; 0: it starts no more */
};

struct headroom_sample {
    uint64_t lag_ms;       /* the worst worker's */
    uint64_t in_flight;    /* requests, of all workers */
    uint64_t requests;     /* let in or shed since the start, of all workers */
    uint64_t processor_us; /* that the workers took since the start, in all */
    unsigned workers;
    unsigned buffers; /* percent of what they may hold before calls are shed; the fullest */
};

struct headroom_limits {
    uint64_t lag_ms;      /* Cluster.overload.loopLag */
    struct rate capacity; /* entry.capacity; per_ms 0: not given */
    /* Requests in flight at the region's nodes that are ready, this one among them, in the
     * mean for one of this node's share; 0: alone. */
    double others;
};

void headroom_take(struct headroom *headroom, const struct headroom_sample *sample,
                   uint64_t now_ms);
/* The node is ready from now on; `slowly`: others have the load. */
void headroom_start(struct headroom *headroom, bool slowly, uint64_t now_ms);
/* In steps of 5, so that a steady load has nothing to tell. */
unsigned headroom_weight(const struct headroom *headroom,
                         const struct headroom_limits *limits, uint64_t now_ms);

#define HEADROOM_BUSY_ALL 10000u
/* The most of: processors, lag, buffers, requests against `capacity`; of HEADROOM_BUSY_ALL,
 * at which it begins to refuse, up to twice that. */
unsigned headroom_busy(const struct headroom *headroom,
                       const struct headroom_limits *limits);

/* What a node tells of its load. */
struct headroom_word {
    bool is_ready; /* and takes traffic */
    bool has_busy; /* older programs do not tell */
    uint64_t busy;
    uint64_t rate;     /* requests a second */
    uint64_t capacity; /* the same; 0: not given */
};

#endif
