/* Invariants of every verdict change, checked against the true state, which no machine
 * knows. */
#include "tests/sim/health.h"

#include "raft/fsm/node_record.h"
#include "raft/fsm/verdicts.h"

#include <limits.h>

/* Clocks run up to 3 in 1,000 fast. */
#define PERIOD_US  (health_rules.decay_ms * 990ull)
#define SETTLED_MS 7000 /* nothing is due till the run has ended */
#define NEWS_MS    500  /* till the leader knows that a node does */
#define DOUBT_US   (BREAKER_DOUBT_MS * 990ull)
#define NOT_LEARNT (UINT64_MAX / 2) /* in health_key.learnt_ms */

/* ---- the truth ---- */

void health_outcome(struct sim *sim, int key, int slot, bool is_good)
{
    struct health_key *truth = &sim->upstreams->keys[key];

    if (is_good)
        truth->good_us[slot] = sim->now_us;
    if (!is_good) {
        truth->failures[slot]++;
    } else if (sim->now_us >= truth->period_us) {
        truth->periods++;
        truth->period_us = sim->now_us + PERIOD_US;
    }
}

void health_probed(struct sim_node *node, const struct message_item *item)
{
    struct sim *sim = node->sim;
    const int name =
        health_name_of(slice_sub(item->key, 0, slice_find_byte(item->key, '@')));
    struct health_key *truth =
        &sim->upstreams->keys[name * HEALTH_REGIONS + health_region(sim, node->slot)];

    if (item->is_good) { /* maybe once more, or after a lie */
        truth->probes_passed += item->epoch != truth->told_epoch;
        truth->told_epoch = item->epoch;
        truth->failed_slot = 0;
        truth->is_confirmed = false;
        return;
    }
    truth->probes_failed++;
    if (truth->failed_slot == 0) {
        truth->failed_slot = node->slot;
        truth->failed_us = sim->now_us;
    } else if (truth->failed_slot != node->slot) {
        truth->is_confirmed = true;
    }
}

static void begin_state(struct sim *sim, struct health_key *truth)
{
    for (int i = 0; i <= SCHEDULE_SLOTS; i++) {
        /* A node that has missed the state that ends here has kept its earlier failures. */
        if (truth->learnt_ms[i] != NOT_LEARNT)
            truth->failures_before[i] = 0;
        truth->failures_before[i] += truth->failures[i];
        truth->failures[i] = 0;
        truth->learnt_ms[i] = NOT_LEARNT;
    }
    truth->periods = 0;
    truth->period_us = sim->now_us + PERIOD_US;
}

/* By region: what counts where verdicts are checked. */
static bool count_member(void *owner, struct slice key, const struct record *record)
{
    struct sim *sim = owner;
    struct node_record node;

    (void)key;
    for (int i = 0; i < HEALTH_REGIONS && node_record_unpack(record->value, &node); i++)
        sim->upstreams->members[i] += slice_equal(node.region, health_region_name(i));
    return true;
}

static bool is_late(const struct sim *sim, uint64_t at_us)
{
    return at_us == 0 || at_us + HEALTH_LATE_US <= sim->now_us;
}

/* A liar's word on this stands until it says something else. */
static bool has_liar(const struct breaker *breaker)
{
    for (size_t i = 0; i < breaker->vote_count; i++)
        if (breaker->votes[i].decays == UINT32_MAX)
            return true;
    return false;
}

/* Nothing is wrong but upstreams, and what is said of them. */
static bool is_calm(const struct sim *sim)
{
    for (size_t i = 0; i < sim->schedule->count; i++)
        if (sim->schedule->faults[i].kind < FAULT_UPSTREAM)
            return false;
    return true;
}

/* ---- openings ---- */

/* Machines of the region that had reason to complain lately, or lied. */
static unsigned plaintiffs(const struct sim *sim, int service, int region)
{
    unsigned count = 0;

    if (service == HEALTH_SERVICES) /* the way, of which each vote is looked at */
        return UINT_MAX;

    for (int i = 1; i <= SCHEDULE_SLOTS; i++)
        count += health_region(sim, i) == region &&
                 (!is_late(sim, sim->upstreams->failed_us[service][i]) ||
                  !is_late(sim, sim->upstreams->lied_us[i]));
    return count;
}

/* An old word is no evidence, nor is one about the state before. */
static bool is_fresh(const struct node_vote *vote, const struct breaker *before,
                     const struct breaker *after)
{
    const uint64_t for_ms =
        vote->check == CHECK_FAILS ? health_rules.evidence_ms : health_rules.confirm_ms;

    return vote->at_ms >= before->since_ms && vote->at_ms + for_ms >= after->since_ms;
}

/* By default, an endpoint with a flawless sibling is ejected if a fifth of `min_requests`
 * fail, or 3 in a row if no threshold is set (docs/guides/health-checks.md). Both are fewer
 * than `consecutive`. */
static unsigned least_failures(int number)
{
    const bool is_endpoint = number / HEALTH_REGIONS % (1 + HEALTH_ENDPOINTS) != 0;

    if (!is_endpoint || !health_rules.trip.has_default_ratio)
        return health_rules.consecutive;
    return health_rules.trip.has_default_run ? 3 : health_rules.min_requests / 5;
}

/* A node that votes bad must be in the region. It must also have seen as many failures in
 * this state as the rule requires, unless its health check fails or it lies. */
static void check_vote(struct sim *sim, int number, const struct node_vote *vote)
{
    const struct health_key *truth = &sim->upstreams->keys[number];
    const struct sim_node *node = sim_node_of(sim, vote->node);
    unsigned failures;
    char space[VERDICT_KEY_MAX];

    if (node == NULL)
        return;
    if (number / HEALTH_REGIONS == HEALTH_WAY) {
        way_check_vote(sim, number % HEALTH_REGIONS, vote);
        return;
    }
    failures = truth->failures[node->slot];
    /* It may not have heard of this state yet, or just now. */
    if (vote->at_ms < truth->learnt_ms[node->slot] + NEWS_MS)
        failures += truth->failures_before[node->slot];
    if (health_region(sim, node->slot) != number % HEALTH_REGIONS)
        sim_violation(sim, "n%d of another region votes on %.*s", node->slot,
                      SLICE_ARG(health_key(number, space)));
    if (vote->check != CHECK_FAILS && is_late(sim, sim->upstreams->lied_us[node->slot]) &&
        failures < least_failures(number))
        sim_violation(sim, "n%d says %.*s is bad after %u failures", node->slot,
                      SLICE_ARG(health_key(number, space)), failures);
}

static void check_evidence(struct sim *sim, int number, const struct breaker *breaker)
{
    const struct breaker *before = &sim->upstreams->keys[number].seen;
    const int region = number % HEALTH_REGIONS;
    char space[VERDICT_KEY_MAX];
    struct slice key = health_key(number, space);
    unsigned bad = 0, well = 0;

    for (size_t i = 0; i < breaker->vote_count; i++) {
        const struct node_vote *vote = &breaker->votes[i];
        well += vote->vote == VOTE_WELL;
        if (vote->vote != VOTE_BAD || !is_fresh(vote, before, breaker))
            continue;
        bad++;
        check_vote(sim, number, vote);
    }
    if (bad == 0 || (sim->upstreams->members[region] > 1 && (bad < 2 || bad <= well)))
        sim_violation(sim, "%.*s opens with %u bad votes and %u well", SLICE_ARG(key), bad,
                      well);
    if (sim->upstreams->members[region] > 1 &&
        plaintiffs(sim, health_service(number / HEALTH_REGIONS), region) < 2)
        sim_violation(sim, "%.*s opens though no two machines had reason to complain",
                      SLICE_ARG(key));
}

/* With checks, a series passes only if a probe or a request of the holder has succeeded.
 * After faults of the cluster, the holder may go by what it found without a quorum. */
static void check_series_passed(struct sim *sim, int number)
{
    const struct health_key *truth = &sim->upstreams->keys[number];
    const struct sim_node *holder = sim_node_of(sim, truth->seen.lease.node);
    char space[VERDICT_KEY_MAX];

    if (holder != NULL && is_calm(sim) &&
        upstreams_has_checks(sim, health_service(number / HEALTH_REGIONS)) &&
        truth->good_us[holder->slot] < truth->opened_us)
        sim_violation(sim, "%.*s recovers though nothing succeeded on n%d",
                      SLICE_ARG(health_key(number, space)), holder->slot);
}

/* A probe failed, and either another node's failed too or no other node probed in time. */
static void check_doubt(struct sim *sim, int number)
{
    const struct health_key *truth = &sim->upstreams->keys[number];
    char space[VERDICT_KEY_MAX];
    struct slice key = health_key(number, space);

    if (truth->probes_failed == 0)
        sim_violation(sim, "%.*s opens again though no probe failed", SLICE_ARG(key));
    else if (!truth->seen.rules.has_series && !truth->is_confirmed && is_calm(sim) &&
             sim->upstreams->members[number % HEALTH_REGIONS] > 1 &&
             sim->now_us < truth->failed_us + DOUBT_US)
        sim_violation(sim, "%.*s opens again on the word of n%d alone", SLICE_ARG(key),
                      truth->failed_slot);
}

static void check_opening(struct sim *sim, int number, const struct breaker *before,
                          const struct breaker *after)
{
    const struct health_key *truth = &sim->upstreams->keys[number];
    char space[VERDICT_KEY_MAX];
    struct slice key = health_key(number, space);

    sim->counts.openings++;
    sim_say(sim, "%.*s opens, by %s, level %u", SLICE_ARG(key),
            breaker_reason_name(after->reason), after->level);
    if (before->state == BREAKER_CLOSED || before->state == BREAKER_RECOVERING) {
        check_evidence(sim, number, after);
        if (number / HEALTH_REGIONS != HEALTH_WAY)
            way_check_other(sim, number, after);
        else
            sim->counts.ways++;
    }
    if (before->state == BREAKER_HALF_OPEN || before->state == BREAKER_OPEN)
        check_doubt(sim, number);
    if (before->state == BREAKER_OPEN && before->rules.has_series &&
        !before->rules.is_open_set)
        sim_violation(sim, "%.*s backs off though it passed no probe", SLICE_ARG(key));
    if (before->state == BREAKER_CLOSED && after->level + truth->periods < before->level &&
        !has_liar(after))
        sim_violation(sim, "%.*s forgets %u doublings after %llu periods with successes",
                      SLICE_ARG(key), before->level - after->level,
                      (unsigned long long)truth->periods);
}

/* ---- every change ---- */

static void check_change(struct sim *sim, int number, const struct breaker *after)
{
    struct health_key *truth = &sim->upstreams->keys[number];
    const struct breaker *before = &truth->seen;
    const int service = health_service(number / HEALTH_REGIONS);
    char space[VERDICT_KEY_MAX];
    struct slice key = health_key(number, space);

    /* A closed one's record goes once there is nothing to remember. */
    if (after->state == before->state && after->index <= before->index)
        return;
    if (after->state == BREAKER_OPEN)
        check_opening(sim, number, before, after);
    else
        sim_say(sim, "%.*s is %s", SLICE_ARG(key), breaker_state_name(after->state));
    /* The way has no ramp. With the last node of a region all its verdicts go. */
    if ((after->state == BREAKER_RECOVERING ||
         (service == HEALTH_SERVICES && before->state == BREAKER_HALF_OPEN &&
          after->state == BREAKER_CLOSED &&
          sim->upstreams->members[number % HEALTH_REGIONS] > 0)) &&
        truth->probes_passed < (before->rules.has_series ? 1 : health_rules.probes))
        sim_violation(sim, "%.*s recovers after %llu probes", SLICE_ARG(key),
                      (unsigned long long)truth->probes_passed);
    if (after->state == BREAKER_RECOVERING && before->rules.has_series)
        check_series_passed(sim, number);
    if (breaker_is_out(after) && !breaker_is_out(before))
        truth->opened_us = sim->now_us;
    if (after->state == BREAKER_OPEN && after->rules.has_series)
        truth->probes_passed = truth->probes_failed = 0;
    if (after->state == BREAKER_HALF_OPEN) {
        truth->probes_passed = truth->probes_failed = 0;
        truth->failed_slot = 0;
        truth->is_confirmed = false;
        if (before->state == BREAKER_OPEN && service < HEALTH_SERVICES &&
            !upstreams_has_checks(sim, service) &&
            is_late(sim, sim->upstreams->called_us[service][number % HEALTH_REGIONS]))
            sim_violation(sim, "%.*s is probed though it gets no requests", SLICE_ARG(key));
    }
    sim->counts.closings += after->state == BREAKER_CLOSED;
    begin_state(sim, truth);
}

void health_applied(struct sim_node *node, struct txn *txn, uint64_t index,
                    const struct command_header *header, struct slice body)
{
    struct sim *sim = node->sim;
    uint64_t changed;

    if (sim->upstreams == NULL || index <= sim->upstreams->applied)
        return;
    sim->upstreams->applied = index;
    if (node->members_changed_at == index) {
        memset(sim->upstreams->members, 0, sizeof sim->upstreams->members);
        record_walk(txn, NODE_PREFIX, count_member, sim);
    }
    regions_applied(sim, txn, index, header, body);
    if (verdicts_changed(txn, &changed) != GW_OK || changed != index)
        return;
    for (int i = 0; i < health_names(sim) * HEALTH_REGIONS; i++) {
        struct breaker breaker = {.state = BREAKER_CLOSED};
        char space[VERDICT_KEY_MAX], name[BREAKER_KEY_SIZE];
        struct record record;
        if (record_get(txn, breaker_record_key(health_key(i, space), name), &record) ==
            GW_OK)
            breaker_unpack(record.value, &breaker);
        check_change(sim, i, &breaker);
        sim->upstreams->keys[i].seen = breaker;
    }
}

bool health_is_settled(struct sim *sim, bool is_loud)
{
    const struct sim_node *leader = sim_leader(sim);
    const uint64_t log_ms = leader != NULL ? leader->view.log_ms : UINT64_MAX / 2;
    bool is_settled = true;

    for (uint32_t i = 0; sim->upstreams != NULL && i < sim->upstreams->regions.count; i++) {
        const struct region *region = &sim->upstreams->regions.items[i];
        if (region->phase == REGION_ACTIVE)
            continue;
        is_settled = false;
        if (is_loud)
            sim_violation(sim, "region %s is still %s although all faults ended",
                          region->name, region_phase_name(region->phase));
    }
    for (int i = 1; i <= SCHEDULE_SLOTS; i++) {
        const struct health_node *health = sim->nodes[i].health;
        for (int k = 0; health != NULL && k < health_names(sim); k++) {
            if (health->tags[k].word.share == GW_SHARE_ALL)
                continue;
            is_settled = false;
            if (is_loud)
                sim_violation(sim,
                              "n%d still keeps calls from %.*s although all faults ended",
                              i, SLICE_ARG(health_name(k)));
        }
    }
    for (int i = 0; sim->upstreams != NULL && i < health_names(sim) * HEALTH_REGIONS; i++) {
        const struct breaker *breaker = &sim->upstreams->keys[i].seen;
        char space[VERDICT_KEY_MAX];
        const uint64_t due_ms = breaker_due_ms(breaker);
        if (breaker->state == BREAKER_CLOSED &&
            (due_ms == 0 || due_ms > log_ms + SETTLED_MS))
            continue;
        is_settled = false;
        if (is_loud)
            sim_violation(sim, "%.*s is still %s although all faults ended",
                          SLICE_ARG(health_key(i, space)),
                          breaker_state_name(breaker->state));
    }
    return is_settled;
}
