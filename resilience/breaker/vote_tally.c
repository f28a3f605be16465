/* A dead node has no vote, and a live node that has not voted is idle. So the majority is
 * taken over the nodes that see traffic and could have objected. */
#include "resilience/breaker/vote_tally.h"

#include "base/injected_bug.h"

enum vote tally_vote(const struct node_vote *vote, const struct breaker_rules *rules,
                     const struct tally_region *region, bool *ret_is_stale)
{
    uint64_t age_ms = vote->at_ms < region->now_ms ? region->now_ms - vote->at_ms : 0;

    *ret_is_stale = false;
    if (vote->vote != VOTE_BAD)
        return vote->vote;
    if (vote->at_ms < region->after_ms || age_ms > rules->evidence_ms)
        return VOTE_IDLE;
    if (age_ms <= rules->confirm_ms || vote->check == CHECK_FAILS)
        return VOTE_BAD;
    *ret_is_stale = true;
    return VOTE_IDLE;
}

static bool is_enough(unsigned bad, const struct tally *tally,
                      const struct tally_region *region)
{
    if (region->nodes == 1)
        return bad >= 1;
    if (GW_INJECTED_BUG("verdict-alone"))
        return bad >= 1;
    return bad >= 2 && bad * 2 > bad + tally->well;
}

struct tally tally_votes(const struct node_vote *votes, size_t count,
                         const struct breaker_rules *rules,
                         const struct tally_region *region)
{
    struct tally tally = {.live = (unsigned)count};
    uint64_t bad_node = 0;

    for (size_t i = 0; i < count; i++) {
        bool is_stale;
        enum vote vote = tally_vote(&votes[i], rules, region, &is_stale);

        tally.stale += is_stale;
        tally.well += vote == VOTE_WELL;
        tally.idle += vote == VOTE_IDLE;
        if (vote != VOTE_BAD)
            continue;
        tally.bad++;
        tally.failing += votes[i].check == CHECK_FAILS;
        bad_node = votes[i].node;
    }
    tally.is_open = is_enough(tally.bad, &tally, region);
    tally.is_down = is_enough(tally.failing, &tally, region);
    tally.wants_stale = !tally.is_open && tally.stale > 0 &&
                        is_enough(tally.bad + tally.stale, &tally, region);
    tally.wants_idle = !tally.is_open && tally.bad == 1 && tally.well == 0 &&
                       tally.stale == 0 && tally.idle > 0;
    if (tally.bad == 1 && tally.stale == 0 && tally.well > 0 && tally.live > 2)
        tally.dissenter = bad_node;
    return tally;
}

bool tally_everywhere(unsigned open_regions, unsigned observing_regions)
{
    return open_regions >= 2 && open_regions * 2 > observing_regions;
}

bool tally_panic(uint64_t out, uint64_t endpoints, uint32_t below)
{
    return (out < endpoints ? endpoints - out : 0) * GW_SHARE_ALL < endpoints * below;
}
