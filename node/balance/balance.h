/* Which endpoint takes an attempt.
 *
 * A set is compiled once with the service: its members in tiers of locality,
 * each with its weights added up, so that a draw by weight is a binary search.
 * The board says who is up, the caller's live state how each is doing. Pure:
 * time and chance are arguments; nothing is allocated.
 *
 * A tier is used while any of its members is eligible: up, not suspected, of weight above
 * 0, not yet tried by this request, and below its limit. Then the next tier is. When
 * nothing is eligible, the caller may ask again with fewer conditions. */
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
    uint64_t weight_upto;                   /* of the members of this tier up to this one */
    uint64_t id;                            /* of the endpoint, the same everywhere */
    uint64_t region;                        /* its bit on the board; 0: none */
};

struct balance_tier {
    uint32_t begin, end; /* of members */
    uint64_t weight;     /* of all */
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
    const struct balance_id *ids; /* of members, in order */
    uint32_t member_count, tier_count;
    uint64_t regions; /* bits of all members */
};

/* An endpoint as the set is built from it. */
struct balance_input {
    const struct health_slot *health_state;
    uint32_t weight;
    uint32_t rank;   /* of locality: 0 is nearest; UINT32_MAX: never */
    uint64_t id;     /* for hashes and cookies; 0: none */
    uint64_t region; /* its bit on the board; 0: none */
};

/* Builds in the arena, which then owns the set; rings only if they are wanted. False:
 * out of memory. */
bool balance_set_build(struct arena *arena, const struct balance_input *inputs,
                       uint32_t count, bool with_rings, struct balance_set *ret_set);
/* The member with this id, or BALANCE_NONE: gone, out of reach, or of weight 0. */
uint32_t balance_set_find(const struct balance_set *set, uint64_t id);

/* Which suspicions (suspicion.h) make a member ineligible. Each includes those above it. */
enum balance_avoid {
    BALANCE_AVOID_NOTHING,
    BALANCE_AVOID_REFUSING,
    BALANCE_AVOID_HUNG,
    BALANCE_AVOID_OVERDUE, /* it has any overdue request */
};

struct balance_call {
    const struct balance_set *set;
    enum balance method;
    /* By index of endpoint; an entry, or the whole, may be NULL: no calls yet. */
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
    uint32_t spill_factor; /* of the healthy share that stays near, in 1/10,000 */
    uint64_t avoided;      /* bits of regions that are called only when nobody else is up */
    bool only_remote;      /* and only tiers that are not in panic themselves */
    uint32_t panic_below;  /* their share of members that are up, in 1/10,000 */
    bool takes_down;       /* members that are down too, but never draining ones */
    bool spares_held;      /* nor those that an operator holds down */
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

/* The index of the endpoint, or BALANCE_NONE. Two draws in the common case;
 * passes over a tier when most of it is not eligible, for round-robin, where weights
 * differ and cost decides, and for hash when the key's endpoint is busy. */
uint32_t balance_pick(const struct balance_call *call);
/* Whether balance_pick would find a member if none were at its limit. */
bool balance_has_candidate(const struct balance_call *call);
/* Whether the request is the trial that this endpoint is due. */
bool balance_is_trial(const struct balance_call *call, const struct endpoint_live *live);
/* How many could take a call that has tried none: 0 means 503. */
uint32_t balance_available(const struct balance_set *set);
/* None is available, and not just because all are drained. */
bool balance_is_down(const struct balance_set *set);
/* Whether one that is up has not been tried. */
bool balance_has_untried(const struct balance_set *set, const uint32_t *tried,
                         uint32_t tried_count);

#endif
