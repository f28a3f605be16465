/* A breaker that one node runs alone: without a quorum, from where the last
 * verdict stood and with doubled times; or always, where Service.breaker.scope is node.
 *
 * Times are of the node's own clock. Chance comes from a generator of its own, so that
 * nodes that lost the quorum together do not probe together. */
#ifndef GW_VERDICT_BREAKER_ALONE_H
#define GW_VERDICT_BREAKER_ALONE_H

#include "base/rng.h"
#include "verdict/breaker/breaker.h"

enum alone_state {
    ALONE_CLOSED,
    ALONE_OPEN, /* probes may go once next_ms is past; successes in a row end it */
    ALONE_RECOVERING,
    ALONE_FORCED_OPEN,
    ALONE_FORCED_CLOSED
};

struct alone { /* all zero: closed, and times as they are */
    enum alone_state state;
    uint32_t level;          /* doublings of the time open */
    uint32_t successes;      /* of probes, in a row */
    uint32_t step;           /* of the ramp */
    uint32_t requests, good; /* since the step began */
    uint64_t next_ms;        /* OPEN: the next probe not before; FORCED: it ends */
    uint64_t
        since_ms; /* of the step; CLOSED: of the time that counts towards a lower level */
    bool is_doubled;
};

/* `verdict` NULL: closed. `log_ms`: log time as this node guesses it. */
void alone_begin(struct alone *alone, const struct breaker_rules *rules,
                 const struct breaker *verdict, uint64_t log_ms, struct rng *rng,
                 uint64_t now_ms);
/* Share of requests let through, in 1/10,000. */
uint32_t alone_share(const struct alone *alone, const struct breaker_rules *rules);
/* A probe may go, if none is under way. */
bool alone_wants_probe(const struct alone *alone, uint64_t now_ms);
void alone_probed(struct alone *alone, const struct breaker_rules *rules, bool is_good,
                  struct rng *rng, uint64_t now_ms);
/* A series of probes has passed: the ramp begins. `was_down`: the upstream was unreachable
 * or unhealthy, which is no reason for backoff. */
void alone_recover(struct alone *alone, bool was_down, uint64_t now_ms);
/* What came of calls; then what time does. `is_bad`: the window has crossed the threshold.
 */
void alone_count(struct alone *alone, uint32_t good, uint32_t bad);
void alone_turn(struct alone *alone, const struct breaker_rules *rules, bool is_bad,
                struct rng *rng, uint64_t now_ms);

#endif
