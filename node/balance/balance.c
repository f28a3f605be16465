/* Picks an endpoint, by the power of two choices (P2C) or a simpler method.
 *
 * P2C draws two different members by weight and takes the one with the lower expected cost
 * [Mitzenmacher 2001; Finagle's peak EWMA]. That is nearly as good as knowing the best
 * member, and avoids herding on stale data. A draw that hits an ineligible member is
 * repeated a few times. After that the tier is scanned once, so a mostly dead tier costs
 * O(members).
 *
 * Two draws cannot honour weights when cost decides: with two endpoints, the second draw is
 * always the other one. So if weights differ, each member is picked with a probability
 * proportional to weight / cost [Envoy, least request]. That follows the weights exactly
 * while all perform equally, and gives a slow or busy member little. It costs two passes
 * over the tier.
 *
 * A new or recovered endpoint starts slowly: a draw that hits it is accepted with the
 * probability of its share [Envoy, slow start, aggression 1]. Slow start does not apply to
 * the hash ring, because a key cannot be split.
 *
 * A member that the health state limits to a share is picked as usual and then skipped at
 * random, so it gets that share of its normal traffic. With hashing, the same keys stay
 * away until the share grows.
 *
 * An endpoint that fails fast looks idle. So the load-based methods skip a member in
 * proportion to how much more often it fails than another one of its tier. A 4xx may be the
 * correct response, so a member that returns more of them is only held to its weight.
 *
 * Nearer tiers come first, and keep the share that spill.h computes.
 *
 * `hash` walks the ring from the key's position to the first endpoint whose load is below
 * the bound [Mirrokni, Thorup, Zadimoghaddam 2016]: at most ceil(bound x average) requests
 * including the new one, scaled by weight. The load is this worker's own. A small average
 * makes keys move early, which the bound allows for. */
#include "node/balance/balance.h"

#define DRAWS_MAX 8u
/* Ring points to try before scanning all members. */
#define WALK_MAX 32u
/* Endpoints that one request may skip because they admit only a share. */
#define PASSED_MAX 4u
/* Members that one with recent failures is compared with. */
#define COMPARED_MAX 16u

static struct endpoint_live *live_of(const struct balance_request *request,
                                     const struct balance_member *member)
{
    return request->live == NULL ? NULL : request->live[member->index];
}

static bool takes_state(const struct balance_request *request,
                        const struct balance_member *member, enum health_status state)
{
    return state == HEALTH_STATE_UP ||
           (request->takes_down && state == HEALTH_STATE_DOWN &&
            !(request->spares_held &&
              health_slot_by(member->health_state) == HEALTH_STATE_BY_OPERATOR));
}

/* Notes which members are down, so that they start slowly when they return. Workers get no
 * notification, so a member that this worker never saw down returns at full weight. */
static bool is_up(const struct balance_request *request,
                  const struct balance_member *member, struct endpoint_live *live)
{
    enum health_status state = member->health_state == NULL
                                   ? HEALTH_STATE_UP
                                   : health_slot_state(member->health_state);

    if (live != NULL && state == HEALTH_STATE_DOWN) {
        live->was_down = true;
    } else if (live != NULL && live->was_down && state == HEALTH_STATE_UP) {
        live->was_down = false;
        /* Unless the health state ramps it up itself. */
        if (health_slot_share(member->health_state) == HEALTH_STATE_ALL)
            live->since_us = request->now_us;
    }
    return takes_state(request, member, state);
}

/* The admitted share of the requests that balancing would give the member. */
static uint32_t allowed_of(const struct balance_request *request,
                           const struct balance_member *member)
{
    return member->health_state == NULL || request->takes_down
               ? HEALTH_STATE_ALL
               : health_slot_share(member->health_state);
}

static bool is_tried(const struct balance_member *member, const uint32_t *tried,
                     uint32_t tried_count)
{
    for (uint32_t i = 0; i < tried_count; i++)
        if (tried[i] == member->index)
            return true;
    return false;
}

static const struct suspicion *hang_of(const struct balance_request *request,
                                       const struct endpoint_live *live)
{
    return request->suspicion_for != NULL &&
                   suspicion_has_parts(live->suspicion, request->now_us / 1000)
               ? request->suspicion_for(request->request, live->suspicion)
               : live->suspicion;
}

bool balance_is_trial(const struct balance_request *request,
                      const struct endpoint_live *live)
{
    const uint64_t now_ms = request->now_us / 1000;

    if (live->suspicion == NULL || request->is_safe_trial == NULL)
        return false;
    const struct suspicion *hang = hang_of(request, live);
    return suspicion_hang(hang) != HANG_NONE && suspicion_wants_trial(hang, true, now_ms) &&
           (suspicion_wants_trial(hang, false, now_ms) ||
            request->is_safe_trial(request->request));
}

static bool is_avoided(const struct balance_request *request,
                       const struct endpoint_live *live)
{
    if (live == NULL || live->suspicion == NULL || request->avoid == BALANCE_AVOID_NOTHING)
        return false;
    if (suspicion_is_refusing(live->suspicion, request->now_us / 1000))
        return true;
    const struct suspicion *hang = hang_of(request, live);
    if (request->avoid == BALANCE_AVOID_REFUSING || suspicion_hang(hang) == HANG_NONE)
        return false;
    return request->avoid == BALANCE_AVOID_OVERDUE ||
           (suspicion_is_hung_for(hang, request->client) &&
            !balance_is_trial(request, live));
}

static bool is_eligible(const struct balance_request *request,
                        const struct balance_member *member)
{
    struct endpoint_live *live = live_of(request, member);

    if (!is_up(request, member, live) || (member->region & request->avoided) != 0 ||
        is_tried(member, request->tried, request->tried_count) || is_avoided(request, live))
        return false;
    return live == NULL || !endpoint_live_is_full(live, request->in_flight_max);
}

static uint32_t share_of(const struct balance_request *request,
                         const struct balance_member *member)
{
    const struct endpoint_live *live = live_of(request, member);

    return live == NULL ? ENDPOINT_SHARE_ALL
                        : endpoint_live_share(live, request->now_us, request->slow_for_ms,
                                              request->slow_from);
}

/* Whether a request that maps to the member by key or cookie may go there. */
static bool may_keep(const struct balance_request *request,
                     const struct balance_member *member, uint64_t key)
{
    uint32_t allowed = allowed_of(request, member);

    return allowed == HEALTH_STATE_ALL ||
           ring_affinity(key, member->id) % HEALTH_STATE_ALL < allowed;
}

/* Any member, by weight. */
static const struct balance_member *draw(const struct balance_request *request,
                                         const struct balance_tier *tier)
{
    const struct balance_member *members = request->set->members;

    if (tier->same_weights)
        return &members[tier->begin + rng_below(request->rng, tier->end - tier->begin)];
    uint64_t at = rng_below(request->rng, tier->weight);
    uint32_t low = tier->begin, high = tier->end - 1;
    while (low < high) {
        uint32_t middle = low + (high - low) / 2;
        if (members[middle].weight_upto > at)
            high = middle;
        else
            low = middle + 1;
    }
    return &members[low];
}

/* An eligible member other than `besides`, by weight; NULL: there is none. */
static const struct balance_member *draw_eligible(const struct balance_request *request,
                                                  const struct balance_tier *tier,
                                                  const struct balance_member *besides)
{
    for (unsigned i = 0; i < DRAWS_MAX; i++) {
        const struct balance_member *member = draw(request, tier);
        if (member == besides || !is_eligible(request, member))
            continue;
        uint32_t share = share_of(request, member);
        if (share == ENDPOINT_SHARE_ALL ||
            rng_below(request->rng, ENDPOINT_SHARE_ALL) < share)
            return member;
    }
    /* Weighted reservoir sampling, in one pass. A share of 0 still gets a small weight,
     * because a new member is better than none. */
    const struct balance_member *chosen = NULL;
    uint64_t weight = 0;
    for (uint32_t i = tier->begin; i < tier->end; i++) {
        const struct balance_member *member = &request->set->members[i];
        if (member == besides || !is_eligible(request, member))
            continue;
        uint64_t own = (uint64_t)member->weight * share_of(request, member);
        if (own == 0)
            own = 1;
        weight += own;
        if (rng_below(request->rng, weight) < own)
            chosen = member;
    }
    return chosen;
}

/* An endpoint that only fails has no current latency. */
static bool is_failing(const struct endpoint_live *live)
{
    return live != NULL && live->run >= 2;
}

static double cost_of(const struct balance_request *request,
                      const struct balance_member *member, bool is_by_load)
{
    const struct endpoint_live *live = live_of(request, member);

    if (live != NULL &&
        balance_is_trial(request, live)) /* its load would keep trials away */
        return 0;
    if (is_by_load)
        return live == NULL ? 1 : live->in_flight + 1.0;
    return live == NULL ? 0 : endpoint_live_cost(live, request->now_us, request->decay_ms);
}

/* Never 0, because a new member is better than none. */
static double warm_weight_of(const struct balance_request *request,
                             const struct balance_member *member)
{
    return (double)member->weight * (share_of(request, member) + 1);
}

/* The load of a tier's eligible members, their weight, and their best latency. */
struct tier_load {
    uint64_t calls, weight;
    double warm_weight; /* scaled by each member's slow start share */
    double fastest_us;  /* 0: no member has a sample */
};

static struct tier_load tier_load_of(const struct balance_request *request,
                                     const struct balance_tier *tier)
{
    struct tier_load tier_load = {0};

    for (uint32_t i = tier->begin; i < tier->end; i++) {
        const struct balance_member *member = &request->set->members[i];
        if (!is_eligible(request, member))
            continue;
        const struct endpoint_live *live = live_of(request, member);
        tier_load.calls += live == NULL ? 0 : live->in_flight;
        tier_load.weight += member->weight;
        tier_load.warm_weight += warm_weight_of(request, member);
        if (live != NULL && live->has_sample && !is_failing(live) &&
            (tier_load.fastest_us == 0 || live->ewma_us < tier_load.fastest_us))
            tier_load.fastest_us = live->ewma_us;
    }
    return tier_load;
}

/* Latencies up to this multiple of the best count as equal. Peak averages differ that much
 * at random, and a member with more requests has more peaks. */
#define ALIKE 2.0

/* How many times slower than the best member, at least 1. An average decays without
 * requests. The lower bound keeps a member with a small weight, and so few requests, from
 * looking fast. */
static double slowness_of(const struct balance_request *request,
                          const struct endpoint_live *live,
                          const struct tier_load *tier_load)
{
    if (request->method == BALANCE_LEAST_REQUEST || live == NULL || !live->has_sample ||
        is_failing(live) || tier_load->fastest_us <= 0)
        return 1;
    double slower = endpoint_live_latency(live, request->now_us, request->decay_ms) /
                    (ALIKE * tier_load->fastest_us);
    return slower <= 1 ? 1 : slower;
}

/* Weight divided by cost. Requests in flight count by how far they exceed the member's
 * share of the total. */
static double merit_of(const struct balance_request *request,
                       const struct balance_member *member,
                       const struct tier_load *tier_load)
{
    const struct endpoint_live *live = live_of(request, member);
    double calls = live == NULL ? 0 : live->in_flight;
    double weight = warm_weight_of(request, member);
    double due = (double)tier_load->calls * weight / tier_load->warm_weight;

    return weight * (due + 1) / ((calls + 1) * slowness_of(request, live, tier_load));
}

static double fraction(struct rng *rng)
{
    return (double)(rng_next(rng) >> 11) * 0x1p-53;
}

static const struct balance_member *pick_by_merit(const struct balance_request *request,
                                                  const struct balance_tier *tier)
{
    const struct tier_load tier_load = tier_load_of(request, tier);
    const struct balance_member *chosen = NULL;
    double all = 0;

    for (uint32_t i = tier->begin; i < tier->end; i++) {
        const struct balance_member *member = &request->set->members[i];
        if (!is_eligible(request, member))
            continue;
        double own = merit_of(request, member, &tier_load);
        all += own;
        if (fraction(request->rng) * all < own)
            chosen = member;
    }
    return chosen;
}

static const struct balance_member *pick_of_two(const struct balance_request *request,
                                                const struct balance_tier *tier)
{
    if (!tier->same_weights)
        return pick_by_merit(request, tier);
    const struct balance_member *first = draw_eligible(request, tier, NULL);
    if (first == NULL || tier->end - tier->begin == 1)
        return first;
    const struct balance_member *second = draw_eligible(request, tier, first);
    if (second == NULL)
        return first;
    const bool is_by_load = request->method == BALANCE_LEAST_REQUEST ||
                            is_failing(live_of(request, first)) ||
                            is_failing(live_of(request, second));
    const double first_cost = cost_of(request, first, is_by_load);
    const double second_cost = cost_of(request, second, is_by_load);
    if (second_cost >= first_cost)
        return first;
    /* Among few members, the second draw finds a new one whatever its share, and it is the
     * idlest. So it must be cheaper by the factor by which its share is smaller. */
    return second_cost * share_of(request, first) < first_cost * share_of(request, second)
               ? second
               : first;
}

static double excess_rejections(const struct balance_request *request,
                                const struct balance_member *member,
                                const struct balance_member *other)
{
    const struct endpoint_live *live = live_of(request, member);

    return live == NULL ? 0
                        : endpoint_live_excess_rejections(live, live_of(request, other));
}

/* A member that returns 4xx at once looks fast and idle. It keeps a request only if a draw
 * by weight finds no member with fewer 4xx, which limits it to its share by weight. */
static const struct balance_member *pick_cheapest(const struct balance_request *request,
                                                  const struct balance_tier *tier)
{
    const struct balance_member *member = pick_of_two(request, tier);
    const struct endpoint_live *live = member == NULL ? NULL : live_of(request, member);

    if (live == NULL || endpoint_live_excess_rejections(live, NULL) == 0 ||
        balance_is_trial(request, live))
        return member;
    const struct balance_member *drawn = draw_eligible(request, tier, NULL);
    return drawn != NULL && excess_rejections(request, member, drawn) > 0 ? drawn : member;
}

/* Whether `member` gives up this request because it fails more often than `other`. It does
 * not if `other` would return a 4xx instead. */
static bool yields_to(const struct balance_request *request,
                      const struct balance_member *member,
                      const struct balance_member *other)
{
    static const struct endpoint_live unused = {0};
    const struct endpoint_live *live = live_of(request, member),
                               *better = live_of(request, other);

    return live != NULL && live->failures > excess_rejections(request, other, member) &&
           fraction(request->rng) >=
               endpoint_live_keeps(live, better != NULL ? better : &unused, request->now_us,
                                   request->decay_ms);
}

/* The eligible member with the fewest recent failures, of a random stretch of the tier. */
static const struct balance_member *
find_least_failing(const struct balance_request *request, const struct balance_tier *tier)
{
    const uint32_t count = tier->end - tier->begin;
    const uint32_t from = (uint32_t)rng_below(request->rng, count);
    const struct balance_member *soundest = NULL;
    double least = 2;

    for (uint32_t i = 0, seen = 0; i < count && seen < COMPARED_MAX && least > 0; i++) {
        const struct balance_member *member =
            &request->set->members[tier->begin + (from + i) % count];
        if (!is_eligible(request, member))
            continue;
        const struct endpoint_live *live = live_of(request, member);
        const double failures =
            live == NULL ? 0
                         : endpoint_live_failures(live, request->now_us, request->decay_ms);
        seen++;
        if (failures < least) {
            least = failures;
            soundest = member;
        }
    }
    return soundest;
}

static const struct balance_member *pick_by_load(const struct balance_request *request,
                                                 const struct balance_tier *tier)
{
    const struct balance_member *member = pick_cheapest(request, tier);
    const struct endpoint_live *live = member == NULL ? NULL : live_of(request, member);

    if (live == NULL || live->failures == 0 || balance_is_trial(request, live))
        return member;
    const struct balance_member *soundest = find_least_failing(request, tier);
    uint32_t tried[BALANCE_TRIED_MAX + 2 * PASSED_MAX];
    struct balance_request again = *request;

    for (uint32_t i = 0; i < request->tried_count; i++)
        tried[i] = request->tried[i];
    again.tried = tried;
    for (unsigned i = 0; i < PASSED_MAX && member != NULL; i++) {
        if (soundest == NULL || !yields_to(request, member, soundest))
            return member;
        tried[again.tried_count++] = member->index;
        member = pick_cheapest(&again, tier);
    }
    return soundest;
}

/* Smooth weighted round robin [nginx]: every member gains its weight, and the one with the
 * highest count is picked and loses the sum of all weights.
 * Weights 5:1:1 give a a b a c a a. */
static const struct balance_member *pick_round_robin(const struct balance_request *request,
                                                     const struct balance_tier *tier)
{
    const struct balance_member *chosen = NULL;
    int64_t total = 0, most = INT64_MIN;

    for (uint32_t i = tier->begin; i < tier->end; i++) {
        const struct balance_member *member = &request->set->members[i];
        if (!is_eligible(request, member))
            continue;
        struct endpoint_live *live = live_of(request, member);
        if (live == NULL) { /* it has had no request yet */
            return member;
        }
        int64_t own = (int64_t)member->weight * share_of(request, member);
        live->round += own;
        total += own;
        if (live->round > most) {
            most = live->round;
            chosen = member;
        }
    }
    if (chosen != NULL)
        live_of(request, chosen)->round -= total;
    return chosen;
}

void balance_start_at_random(const struct balance_set *set,
                             struct endpoint_live *const *lives, struct rng *rng)
{
    const struct balance_request request = {.set = set, .rng = rng};

    for (uint32_t t = 0; t < set->tier_count; t++) {
        const struct balance_tier *tier = &set->tiers[t];
        const uint32_t count = tier->end - tier->begin;
        const struct balance_member *first = draw(&request, tier);
        const uint32_t offset = (uint32_t)(first - set->members) - tier->begin;
        /* These amounts are too small to do more than break ties. */
        for (uint32_t i = 0; i < count; i++)
            lives[set->members[tier->begin + (offset + i) % count].index]->round =
                count - i;
        if (!tier->same_weights)
            lives[first->index]->round += (int64_t)tier->weight * ENDPOINT_SHARE_ALL;
    }
}

/* Whether one more request keeps the member within the bound. A single request always does,
 * so the tier's load is summed only when the first choice is busy. */
static bool is_within_bound(const struct balance_request *request,
                            const struct balance_tier *tier,
                            const struct balance_member *member,
                            struct tier_load *tier_load)
{
    const struct endpoint_live *live = live_of(request, member);

    if (request->bound == 0 || live == NULL || live->in_flight == 0)
        return true;
    if (tier_load->weight == 0)
        *tier_load = tier_load_of(request, tier);
    /* in_flight + 1 <= ceil(bound x (calls + 1) x weight / all weights) */
    double most = (double)request->bound / 10000.0 * (double)(tier_load->calls + 1) *
                  (double)member->weight / (double)tier_load->weight;
    return (double)live->in_flight < most;
}

/* Rendezvous hashing over all members. It is as stable as the ring, and takes one pass
 * however many are down. */
static const struct balance_member *pick_by_affinity(const struct balance_request *request,
                                                     const struct balance_tier *tier,
                                                     struct tier_load *tier_load)
{
    const struct balance_member *chosen = NULL, *any = NULL;
    uint64_t most = 0, most_of_any = 0;

    for (uint32_t i = tier->begin; i < tier->end; i++) {
        const struct balance_member *member = &request->set->members[i];
        if (!is_eligible(request, member))
            continue;
        uint64_t affinity = ring_affinity(request->key, member->id);
        if (any == NULL || affinity > most_of_any) {
            any = member;
            most_of_any = affinity;
        }
        if ((chosen == NULL || affinity > most) &&
            may_keep(request, member, request->key) &&
            is_within_bound(request, tier, member, tier_load)) {
            chosen = member;
            most = affinity;
        }
    }
    return chosen != NULL ? chosen : any;
}

static const struct balance_member *pick_by_key(const struct balance_request *request,
                                                const struct balance_tier *tier)
{
    struct tier_load tier_load = {0};

    if (!request->has_key || tier->ring.count == 0)
        return pick_by_load(request, tier);
    const struct balance_member *home = NULL; /* the key's member, but over the bound */
    uint32_t at = hash_ring_find(&tier->ring, request->key);
    for (uint32_t i = 0; i < WALK_MAX && i < tier->ring.count; i++) {
        const struct balance_member *member =
            &request->set->members[tier->begin + tier->ring.points[at].owner];
        at = at + 1 == tier->ring.count ? 0 : at + 1;
        if (!is_eligible(request, member) || !may_keep(request, member, request->key))
            continue;
        if (is_within_bound(request, tier, member, &tier_load))
            return home != NULL && (excess_rejections(request, member, home) > 0 ||
                                    yields_to(request, member, home))
                       ? home
                       : member;
        if (home == NULL)
            home = member;
    }
    return pick_by_affinity(request, tier, &tier_load);
}

static const struct balance_member *pick_in(const struct balance_request *request,
                                            const struct balance_tier *tier)
{
    switch (request->method) {
    case BALANCE_P2C_EWMA:
    case BALANCE_LEAST_REQUEST:
        return pick_by_load(request, tier);
    case BALANCE_ROUND_ROBIN:
        return pick_round_robin(request, tier);
    case BALANCE_RANDOM:
        return draw_eligible(request, tier, NULL);
    case BALANCE_HASH:
        return pick_by_key(request, tier);
    }
    return NULL;
}

static bool is_admitted(const struct balance_request *request,
                        const struct balance_member *member)
{
    uint32_t allowed = allowed_of(request, member);

    return allowed == HEALTH_STATE_ALL ||
           (request->method == BALANCE_HASH && request->has_key) ||
           rng_below(request->rng, HEALTH_STATE_ALL) < allowed;
}

/* Picks a member other than `first`, which is skipped this time. Returns `first` if there
 * is none. */
static const struct balance_member *pick_besides(const struct balance_request *request,
                                                 const struct balance_tier *tier,
                                                 const struct balance_member *first)
{
    uint32_t tried[BALANCE_TRIED_MAX + PASSED_MAX];
    struct balance_request again = *request;
    const struct balance_member *member = first;

    for (uint32_t i = 0; i < request->tried_count; i++)
        tried[i] = request->tried[i];
    again.tried = tried;
    for (unsigned i = 0; i < PASSED_MAX; i++) {
        tried[again.tried_count++] = member->index;
        member = pick_in(&again, tier);
        if (member == NULL)
            return first;
        if (is_admitted(request, member))
            return member;
    }
    return first;
}

/* Whether the request stays in the tier instead of spilling. With hashing, the same keys
 * always spill. */
static bool is_kept(const struct balance_request *request, uint32_t tier)
{
    if (request->spill == NULL || tier + 1 == request->set->tier_count ||
        request->takes_down)
        return true;
    uint32_t stays = spill_stays(request->spill, request->set, tier, request->spill_factor,
                                 request->now_us);
    if (stays == HEALTH_STATE_ALL)
        return true;
    uint64_t draw =
        request->has_key ? ring_affinity(request->key, tier) : rng_next(request->rng);
    return draw % HEALTH_STATE_ALL < stays;
}

static bool is_available(const struct balance_member *member)
{
    return member->health_state == NULL ||
           health_slot_state(member->health_state) == HEALTH_STATE_UP;
}

/* Two regions in panic would otherwise swap their traffic. */
static bool can_help_out(const struct balance_request *request,
                         const struct balance_tier *tier)
{
    uint64_t up = 0;

    for (uint32_t i = tier->begin; tier->is_remote && i < tier->end; i++)
        up += is_available(&request->set->members[i]);
    return up > 0 && up * HEALTH_STATE_ALL >=
                         (uint64_t)(tier->end - tier->begin) * request->panic_below;
}

static uint32_t pick_by_tier(const struct balance_request *request, bool may_spill)
{
    for (uint32_t i = 0; i < request->set->tier_count; i++) {
        const struct balance_tier *tier = &request->set->tiers[i];
        if ((request->only_remote && !can_help_out(request, tier)) ||
            (may_spill && !is_kept(request, i)))
            continue;
        const struct balance_member *member = pick_in(request, tier);
        if (member != NULL)
            return is_admitted(request, member)
                       ? member->index
                       : pick_besides(request, tier, member)->index;
    }
    return BALANCE_NONE;
}

static uint32_t pick(const struct balance_request *request)
{
    if (request->sticky > 0) {
        const struct balance_member *member = &request->set->members[request->sticky - 1];
        const struct endpoint_live *live = live_of(request, member);
        struct balance_request sticky = *request;
        if (request->avoid == BALANCE_AVOID_HUNG && live != NULL &&
            live->suspicion != NULL &&
            suspicion_may_be_pause(hang_of(request, live), request->now_us / 1000))
            sticky.avoid = BALANCE_AVOID_REFUSING;
        if (is_eligible(&sticky, member) &&
            may_keep(request, member, rng_next(request->rng)))
            return member->index;
    }
    uint32_t index = pick_by_tier(request, true);
    return index == BALANCE_NONE && request->spill != NULL ? pick_by_tier(request, false)
                                                           : index;
}

uint32_t balance_pick(const struct balance_request *request)
{
    uint32_t index = pick(request);

    if (index != BALANCE_NONE || (request->avoided & request->set->regions) == 0)
        return index;
    struct balance_request again = *request;
    again.only_remote = false;
    if (request->only_remote && (index = pick(&again)) != BALANCE_NONE)
        return index;
    again.avoided = 0;
    return pick(&again);
}

bool balance_has_candidate(const struct balance_request *request)
{
    for (uint32_t i = 0; i < request->set->member_count; i++) {
        const struct balance_member *member = &request->set->members[i];
        if ((member->health_state == NULL ||
             takes_state(request, member, health_slot_state(member->health_state))) &&
            !is_tried(member, request->tried, request->tried_count) &&
            !is_avoided(request, live_of(request, member)))
            return true;
    }
    return false;
}

uint32_t balance_available(const struct balance_set *set)
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < set->member_count; i++)
        count += is_available(&set->members[i]);
    return count;
}

bool balance_is_down(const struct balance_set *set)
{
    bool is_any_down = false;

    for (uint32_t i = 0; i < set->member_count; i++) {
        if (is_available(&set->members[i]))
            return false;
        is_any_down |= health_slot_state(set->members[i].health_state) == HEALTH_STATE_DOWN;
    }
    return is_any_down;
}

bool balance_has_untried(const struct balance_set *set, const uint32_t *tried,
                         uint32_t tried_count)
{
    for (uint32_t i = 0; i < set->member_count; i++)
        if (is_available(&set->members[i]) &&
            !is_tried(&set->members[i], tried, tried_count))
            return true;
    return false;
}
