/* The wall clocks of the other nodes, measured from their status messages, and what follows
 * for certificates. The cluster's time is the median of the reachable nodes' clocks.
 * Control thread, unless a function says otherwise. */
#ifndef GW_NODE_CONTROL_CLUSTER_CLOCKS_H
#define GW_NODE_CONTROL_CLUSTER_CLOCKS_H

#include "pki/certificate.h"
#include "raft/member/member.h"

#include <stdatomic.h>

struct control;
struct findings;

struct peer_clock {
    uint64_t id;
    uint64_t reported_ms;    /* the last wall time in its status */
    int64_t offset_ms;       /* its wall time minus this node's monotonic time */
    uint64_t lower_since_ms; /* since when samples have been lower; 0: they are not */
};

struct clocks {
    struct peer_clock peers[PEER_MAX];
    unsigned count;
    uint64_t stale_ms[PEER_MAX]; /* by index in the view: reported before a link closed */
    _Atomic int64_t signing_shift_ms; /* see clocks_signing_ms() */
};

/* Whether every connected peer has sent a status, and with it its time. */
bool clocks_are_measured(const struct control *control);
/* Sets gw_clock_skew_seconds. */
void clocks_gauges(struct control *control);

/* The cluster's time minus this node's. */
int64_t clocks_correction_ms(const struct control *control);
uint64_t clocks_cluster_ms(const struct control *control);
/* The time by which join tokens expire: the cluster's, or this node's if the difference is
 * within the error of the measurement. */
uint64_t clocks_token_ms(const struct control *control);
/* The time with which to sign: that of the slowest clock that is not an outlier, so that
 * every node accepts the certificate at once. Any thread. */
uint64_t clocks_signing_ms(const struct control *control);
/* GW_INVALID if this node or its peers would reject the certificate for its dates. */
enum result clocks_check_certificate(const struct control *control, X509 *certificate,
                                     struct error *err);

/* Adds the findings of this module. */
void clocks_check(struct findings *findings);

/* Returns the module's state. */
struct clocks *clocks_state(const struct control *control);

#endif
