/* Load balancing: picks the endpoint for an attempt.
 *
 * A set is compiled once with its Service. It holds the members in locality tiers, with
 * cumulative weights, so a weighted draw is a binary search. The health state shows which
 * members are up, and the caller's live state how each performs. Time and randomness are
 * arguments, and picking allocates nothing. Any worker may read a set.
 *
 * A tier is used while any of its members is eligible: up, not suspected, of weight above
 * 0, not yet tried by this request, and below its limit. Otherwise the next tier is used.
 * When nothing is eligible, the caller may try again with fewer conditions. */
#ifndef GW_NODE_BALANCE_BALANCE_H
#define GW_NODE_BALANCE_BALANCE_H

#include "base/arena.h"
#include "base/rng.h"
#include "model/kinds/kind_service.h"
#include "node/balance/endpoint_live.h"
#include "node/balance/hash_ring.h"
#include "node/balance/spill.h"
#include "node/health_state/health_state.h"

#define BALANCE_NONE      UINT32_MAX
#define BALANCE_TRIED_MAX 16u
#define BALANCE_REMOTE    128u /* ranks from here on are of other regions */

struct balance_member {
    const struct health_slot *health_state; /* borrowed; NULL: up */
    uint32_t index;                         /* of the endpoint within its service */
    uint32_t weight;                        /* above 0 */
    uint64_t weight_upto; /* cumulative weight in the tier, up to this member */
    uint64_t id;          /* of the endpoint; the same on all nodes */
    uint64_t region;      /* its bit in the health state; 0: none */
};

struct balance_tier {
    uint32_t begin, end; /* indexes into `members` */
    uint64_t weight;     /* of all its members */
    bool same_weights, is_remote;
    struct ring ring; /* for hash; owners count from `begin` */
};

struct balance_id {
    uint64_t id;
    uint32_t member;
};

struct balance_set {
    const struct balance_member *members; /* by tier; none with weight 0 */
    const struct balance_tier *tiers;
    const struct balance_id *ids; /* of the members, sorted by ID */
    uint32_t member_count, tier_count;
    uint64_t regions; /* bits of all members */
};

/* An endpoint, as input to balance_set_build. */
struct balance_input {
    const struct health_slot *health_state;
    uint32_t weight;
    uint32_t rank;   /* of locality: 0 is nearest; UINT32_MAX: never */
    uint64_t id;     /* for hashes and cookies; 0: none */
    uint64_t region; /* its bit in the health state; 0: none */
};

/* Builds the set in `arena`, which owns it. False: out of memory. */
bool balance_set_build(struct arena *arena, const struct balance_input *inputs,
                       uint32_t count, bool with_rings, struct balance_set *ret_set);
/* The member with this ID, or BALANCE_NONE if it is removed, unreachable or of weight 0. */
uint32_t balance_set_find(const struct balance_set *set, uint64_t id);

/* Which suspicions (suspicion.h) make a member ineligible. Each includes those above it. */
enum balance_avoid {
    BALANCE_AVOID_NOTHING,
    BALANCE_AVOID_REFUSING,
    BALANCE_AVOID_HUNG,
    BALANCE_AVOID_OVERDUE, /* it has any overdue request */
};

struct balance_request {
    const struct balance_set *set;
    enum balance method;
    /* By endpoint index. An entry, or the array, may be NULL: no requests yet. */
    struct endpoint_live *const *live;
    const uint32_t *tried; /* indices */
    uint32_t tried_count;
    uint32_t in_flight_max; /* per endpoint; 0: unlimited */
    uint64_t now_us;
    uint64_t decay_ms;
    uint32_t slow_for_ms, slow_from; /* slow start; 0: none. Share in 1/10,000 */
    uint32_t sticky;                 /* 1 + the member taken if eligible; 0: none */
    bool has_key;                    /* for hash; without one it draws like p2c-ewma */
    uint64_t key;
    uint32_t bound;        /* of load, for hash, in 1/10,000 of the average; 0: none */
    struct spill *spill;   /* NULL: nothing is spilled */
    uint32_t spill_factor; /* see spill_stays; in 1/10,000 */
    uint64_t avoided;      /* bits of regions used only if nothing else is up */
    bool only_remote;      /* and only tiers that are not in panic themselves */
    uint32_t panic_below;  /* panic below this share of members up, in 1/10,000 */
    bool takes_down;       /* members that are down too, but never draining ones */
    bool spares_held;      /* except those that an operator holds down */
    enum balance_avoid avoid;
    uint64_t client; /* see suspicion_is_hung_for */
    /* Whether the request is a safe trial for a member that may hang; called only if there
     * is one. NULL: the request is never a trial. */
    bool (*is_safe_trial)(const void *request);
    /* The suspicion that applies to the request at an endpoint that has partial ones
     * (partial_hang.h). NULL: always the endpoint's own. */
    struct suspicion *(*suspicion_for)(const void *request, struct suspicion *endpoint);
    const void *request;
    struct rng *rng;
};

/* Returns the endpoint's index, or BALANCE_NONE. The common case takes two draws. It scans
 * a tier if most members are ineligible, for round robin, if weights differ and cost
 * decides, and for hash if the key's endpoint is busy. */
uint32_t balance_pick(const struct balance_request *request);
/* Makes round robin begin, in every tier, at a member that is drawn by weight. `lives` is
 * indexed by endpoint. */
void balance_start_at_random(const struct balance_set *set,
                             struct endpoint_live *const *lives, struct rng *rng);
/* Whether balance_pick would find a member if none were at its limit. */
bool balance_has_candidate(const struct balance_request *request);
/* Whether the request is the trial that this endpoint is due. */
bool balance_is_trial(const struct balance_request *request,
                      const struct endpoint_live *live);
/* How many members could take a first attempt; 0 means 503. */
uint32_t balance_available(const struct balance_set *set);
/* Whether no member is available, for a reason other than that all are drained. */
bool balance_is_down(const struct balance_set *set);
/* Whether a member that is up has not been tried. */
bool balance_has_untried(const struct balance_set *set, const uint32_t *tried,
                         uint32_t tried_count);

#endif
