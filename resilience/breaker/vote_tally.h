/* Counts the votes of a region's nodes and decides whether enough of them agree.
 *
 * The leader uses it to choose what to propose, and every state machine uses it to verify
 * the entry. Pure; any thread. */
#ifndef GW_RESILIENCE_BREAKER_VOTE_TALLY_H
#define GW_RESILIENCE_BREAKER_VOTE_TALLY_H

#include "resilience/breaker/rules.h"
#include "resilience/breaker/vote.h"

struct tally_region {
    unsigned nodes;    /* in the region, live or not */
    uint64_t now_ms;   /* log time */
    uint64_t after_ms; /* the start of the current state; older evidence is ignored */
};

struct tally {
    unsigned live, bad, well, idle;
    unsigned stale;   /* bad once, but older than rules.confirm_ms; not in `bad` */
    unsigned failing; /* those of `bad` whose checks fail */
    bool is_open;     /* enough nodes vote bad */
    bool is_down;     /* enough would by their checks alone */
    /* It would be open if the stale voters checked again. */
    bool wants_stale;
    /* It would be open if idle nodes checked: only one of several live nodes has
     * traffic. */
    bool wants_idle;
    uint64_t dissenter; /* the only node that votes bad, against a majority; its own path is
                           suspect. 0: none */
};

/* Returns the vote as it counts: unchanged, or idle if its evidence is too old.
 * *ret_is_stale: it would count if its node confirmed it. */
enum vote tally_vote(const struct node_vote *vote, const struct breaker_rules *rules,
                     const struct tally_region *region, bool *ret_is_stale);
/* `votes`: one for each live node of the region, idle ones included. */
struct tally tally_votes(const struct node_vote *votes, size_t count,
                         const struct breaker_rules *rules,
                         const struct tally_region *region);

/* Whether a Service counts as open everywhere: it is open in most of the regions that have
 * traffic for it, and in at least two. */
bool tally_everywhere(unsigned open_regions, unsigned observing_regions);

/* Whether less than `below` (in 1/10,000) of a Service's endpoints are left. */
bool tally_panic(uint64_t out, uint64_t endpoints, uint32_t below);

#endif
