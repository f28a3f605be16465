/* The rule over votes: when do enough nodes of a region say the same?
 *
 * Used twice: by the leader, to know what to propose, and by every state machine, to see
 * that the entry bears it out. Pure. */
#ifndef GW_RESILIENCE_BREAKER_VOTE_TALLY_H
#define GW_RESILIENCE_BREAKER_VOTE_TALLY_H

#include "resilience/breaker/rules.h"
#include "resilience/breaker/vote.h"

struct tally_region {
    unsigned nodes;    /* that it has, alive or not */
    uint64_t now_ms;   /* log time */
    uint64_t after_ms; /* what was seen before does not count: the present state's begin */
};

struct tally {
    unsigned live, bad, well, idle;
    unsigned stale;   /* bad once, but older than rules.confirm_ms; not in `bad` */
    unsigned failing; /* those of `bad` whose checks fail */
    bool is_open;     /* enough say bad */
    bool is_down;     /* enough would, by checks alone */
    /* It would be open if the stale ones looked again … */
    bool wants_stale;
    /* … or if idle ones did: a sole observer among several live nodes. */
    bool wants_idle;
    uint64_t dissenter; /* says bad, alone against others, of whom it is a minority: its own
                           way there is suspect. 0: nobody */
};

/* How this vote counts: as itself, or as idle because what it saw is too old.
 * *ret_is_stale: it would count if its node saw the same again. */
enum vote tally_vote(const struct node_vote *vote, const struct breaker_rules *rules,
                     const struct tally_region *region, bool *ret_is_stale);
/* `votes`: one for each live node of the region, idle ones included. */
struct tally tally_votes(const struct node_vote *votes, size_t count,
                         const struct breaker_rules *rules,
                         const struct tally_region *region);

/* A service is open everywhere: in most of the regions that see traffic for it, and in at
 * least two. */
bool tally_everywhere(unsigned open_regions, unsigned observing_regions);

/* With so many of its endpoints out, less than `below` (in 1/10,000) of a service is left.
 */
bool tally_panic(uint64_t out, uint64_t endpoints, uint32_t below);

#endif
