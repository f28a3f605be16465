/* A circuit breaker that one node runs alone. Without a quorum it continues from the last
 * verdict with doubled times. It is always used if Service.breaker.scope is node.
 *
 * Times are on the node's own clock. Each node has its own random jitter, so nodes that
 * lost the quorum together do not probe together. Used on the observer's thread. */
#ifndef GW_RESILIENCE_BREAKER_LOCAL_BREAKER_H
#define GW_RESILIENCE_BREAKER_LOCAL_BREAKER_H

#include "base/rng.h"
#include "resilience/breaker/breaker.h"

enum local_breaker_state {
    LOCAL_BREAKER_CLOSED,
    LOCAL_BREAKER_OPEN, /* probes start at next_ms; consecutive successes end it */
    LOCAL_BREAKER_RECOVERING,
    LOCAL_BREAKER_FORCED_OPEN,
    LOCAL_BREAKER_FORCED_CLOSED
};

struct local_breaker { /* all zero: closed, with times not doubled */
    enum local_breaker_state state;
    uint32_t level;          /* backoff: doublings of the open time */
    uint32_t successes;      /* of probes, in a row */
    uint32_t step;           /* of the ramp */
    uint32_t requests, good; /* since the step began */
    uint64_t next_ms; /* OPEN: the earliest next probe; FORCED: when the state ends */
    uint64_t
        since_ms; /* of the step; CLOSED: of the time that counts towards a lower level */
    bool is_doubled;
};

/* A NULL `verdict` means closed. `log_ms` is this node's estimate of the log time. */
void local_breaker_begin(struct local_breaker *alone, const struct breaker_rules *rules,
                         const struct breaker *verdict, uint64_t log_ms, struct rng *rng,
                         uint64_t now_ms);
/* Share of requests let through, in 1/10,000. */
uint32_t local_breaker_share(const struct local_breaker *alone,
                             const struct breaker_rules *rules);
/* Whether a probe is due. The caller checks that none is in flight. */
bool local_breaker_wants_probe(const struct local_breaker *alone, uint64_t now_ms);
void local_breaker_probed(struct local_breaker *alone, const struct breaker_rules *rules,
                          bool is_good, struct rng *rng, uint64_t now_ms);
/* A series of probes has passed: the ramp begins. `was_down`: the upstream was unreachable
 * or unhealthy, which is no reason for backoff. */
void local_breaker_recover(struct local_breaker *alone, bool was_down, uint64_t now_ms);
/* Counts request outcomes, and then applies timed transitions. `is_bad`: the window has
 * crossed the threshold. */
void local_breaker_count(struct local_breaker *alone, uint32_t good, uint32_t bad);
void local_breaker_turn(struct local_breaker *alone, const struct breaker_rules *rules,
                        bool is_bad, struct rng *rng, uint64_t now_ms);

#endif
