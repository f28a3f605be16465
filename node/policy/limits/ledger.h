/* What the workers of a node count together, so that a limit is the node's whatever
 * connections a caller has: one connection is one worker's, and a share of the limit for
 * each worker would be a fraction of it for most callers. Shared by all; any thread. */
#ifndef GW_NODE_POLICY_LIMITS_LEDGER_H
#define GW_NODE_POLICY_LIMITS_LEDGER_H

#include "node/policy/limits/commons.h"
#include "node/policy/limits/crowd.h"
#include "node/policy/limits/failure_times.h"
#include "node/policy/limits/limit_hits.h"
#include "node/policy/limits/pulses.h"
#include "node/policy/limits/quota_table.h"
#include "node/policy/limits/rate_table.h"
#include "node/policy/limits/strikes.h"
#include "node/policy/limits/token_stock.h"

struct ledger {
    struct rate_table rates;        /* of handshakes */
    struct usage_table usage;       /* of rate limits and calendar quotas */
    struct token_stock tokens;      /* of strict limits */
    struct quota_table quotas;      /* the same before stored format 7 */
    _Atomic unsigned quota_waiting; /* calls that wait for a grant of those */
    struct crowd crowd;
    struct crowd addresses; /* open connections by client address and Listener */
    struct limit_hits limit_hits;
    struct failure_times failure_times;
    struct strikes strikes;
    struct pulses pulses;
    struct commons commons;        /* counters by resource name, and wake-ups */
    _Atomic uint32_t placeless;    /* calls that wait for a connection, see places.h */
    _Atomic uint64_t sockets;      /* open, see sockets.h */
    _Atomic uint64_t buffer_bytes; /* in use, see budget.h */
    _Atomic uint64_t window_bytes; /* promised to HTTP/2 peers, see h2_window.h */
    _Atomic uint64_t busy_sockets, busy_bytes; /* held by requests, see headroom.h */
};

/* NULL: out of memory. */
struct ledger *ledger_new(void);
/* Once all workers have ended. NULL is fine. */
void ledger_free(struct ledger *ledger);

#endif
