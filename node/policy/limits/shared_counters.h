/* The counters that all workers of a node share, so that limits apply to the node as a
 * whole. A connection belongs to one worker, so dividing a limit among workers would give
 * most clients only a fraction of it. Any thread. */
#ifndef GW_NODE_POLICY_LIMITS_SHARED_COUNTERS_H
#define GW_NODE_POLICY_LIMITS_SHARED_COUNTERS_H

#include "node/policy/limits/failure_table.h"
#include "node/policy/limits/failure_times.h"
#include "node/policy/limits/in_flight_table.h"
#include "node/policy/limits/limit_hits.h"
#include "node/policy/limits/quota_table.h"
#include "node/policy/limits/rate_table.h"
#include "node/policy/limits/route_stats.h"
#include "node/policy/limits/shared_zone.h"
#include "node/policy/limits/token_stock.h"

struct shared_counters {
    struct rate_table rates;        /* of handshakes */
    struct usage_table usage;       /* of rate limits and calendar quotas */
    struct token_stock tokens;      /* of strict limits */
    struct quota_table quotas;      /* the same before stored format 7 */
    _Atomic unsigned quota_waiting; /* requests that wait for a grant in `quotas` */
    struct in_flight_table in_flight;
    struct in_flight_table addresses; /* open connections by client address and Listener */
    struct limit_hits limit_hits;
    struct failure_times failure_times;
    struct failure_table failures;
    struct route_stats route_stats;
    struct shared_zone shared_zone; /* counters by resource name, and wake-ups */
    _Atomic uint32_t
        connection_waiters;        /* requests without a connection: endpoint_limit.h */
    _Atomic uint64_t sockets;      /* open sockets */
    _Atomic uint64_t buffer_bytes; /* in use, see memory_limit.h */
    _Atomic uint64_t window_bytes; /* promised to HTTP/2 peers, see h2_window.h */
    _Atomic uint64_t busy_sockets, busy_bytes; /* held by requests: worker/headroom.h */
};

/* NULL: out of memory. */
struct shared_counters *shared_counters_new(void);
/* Once all workers have ended. Accepts NULL. */
void shared_counters_free(struct shared_counters *shared_counters);

#endif
