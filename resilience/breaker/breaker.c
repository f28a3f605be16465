/* Every action is validated against the record at the time when its entry is applied,
 * because the proposer may have been slow, wrong or deposed.
 *
 * If the record changes while a probe is in flight, its lease becomes void: the result is
 * ignored, but no other node gets the lease until that probe must have ended. So there is
 * never more than one probe. After an edit, the next probe may have to wait for a full
 * probe timeout. */
#include "resilience/breaker/breaker.h"

#include "resilience/breaker/egress_breaker.h"
#include "resilience/breaker/vote_tally.h"

#include "base/injected_bug.h"

#include <stddef.h>
#include <stdlib.h>

#define STEP_REPORT_MS 2000 /* for the nodes to report the requests of a step */

_Static_assert(offsetof(struct breaker, votes) + VOTES_MAX * sizeof(struct node_vote) ==
                   sizeof(struct breaker),
               "the votes are the last member");

static size_t used_bytes(const struct breaker *breaker)
{
    return offsetof(struct breaker, votes) + breaker->vote_count * sizeof(struct node_vote);
}

void breaker_copy(struct breaker *to, const struct breaker *from)
{
    memcpy(to, from, used_bytes(from));
}

struct breaker *breaker_clone(const struct breaker *breaker)
{
    const size_t size = used_bytes(breaker);
    void *clone = malloc(size);

    return clone == NULL ? NULL : memcpy(clone, breaker, size);
}

static void move(struct breaker *breaker, enum breaker_state state,
                 const struct breaker_input *input)
{
    breaker->state = state;
    breaker->since_ms = breaker->stepped_ms = input->now_ms;
    breaker->index = input->index;
    breaker->next_ms = 0;
    breaker->successes = breaker->step = 0;
    breaker->doubted = 0;
}

static void open_for(struct breaker *breaker, enum breaker_reason reason,
                     const struct breaker_input *input)
{
    move(breaker, BREAKER_OPEN, input);
    breaker->reason = reason;
    breaker->next_ms = input->now_ms + rules_open_ms(&breaker->rules, breaker->level,
                                                     input->key, input->index);
}

/* Backoff is for an upstream that fails requests. One that is down is probed at once, or
 * after the open time that the user has set. */
static void skip_backoff(struct breaker *breaker, const struct breaker_input *input)
{
    breaker->next_ms = input->now_ms;
    if (breaker->rules.is_open_set)
        breaker->next_ms += rules_open_ms(&breaker->rules, 0, input->key, input->index);
}

static void raise_level(struct breaker *breaker)
{
    if (breaker->level < rules_level_max(&breaker->rules))
        breaker->level++;
}

static void forget_suspects(struct breaker *breaker, uint64_t now_ms)
{
    size_t kept = 0;

    for (size_t i = 0; i < breaker->suspect_count; i++)
        if (breaker->suspects[i].until_ms > now_ms)
            breaker->suspects[kept++] = breaker->suspects[i];
    breaker->suspect_count = kept;
}

/* If the list is full, the oldest suspect is dropped. */
static void suspect(struct breaker *breaker, uint64_t node, uint64_t now_ms)
{
    forget_suspects(breaker, now_ms);
    if (breaker->suspect_count == BREAKER_SUSPECTS) {
        memmove(breaker->suspects, breaker->suspects + 1,
                (BREAKER_SUSPECTS - 1) * sizeof breaker->suspects[0]);
        breaker->suspect_count--;
    }
    breaker->suspects[breaker->suspect_count++] =
        (struct breaker_suspect){node, now_ms + BREAKER_SUSPECT_MS};
}

/* A vote for an upstream stands for evidence_ms after the node's last request, so the first
 * node to notice an outage can look like the only one that fails. If the breaker opens
 * within that time, the node was right, and it must keep its entry weight and may probe. */
static void clear_recent_suspects(struct breaker *breaker, uint64_t now_ms)
{
    size_t kept = 0;

    for (size_t i = 0; i < breaker->suspect_count; i++)
        if (breaker->suspects[i].until_ms + breaker->rules.evidence_ms <
            now_ms + BREAKER_SUSPECT_MS)
            breaker->suspects[kept++] = breaker->suspects[i];
    breaker->suspect_count = kept;
}

static void grant(struct breaker *breaker, const struct breaker_act *act,
                  const struct breaker_input *input)
{
    uint64_t lapse_ms = act->timeout_ms + BREAKER_SLACK_MS;

    /* Clock rates differ by 1 % at most; the rest is a safety margin. */
    breaker->lease =
        (struct breaker_lease){.epoch = input->index,
                               .node = act->node,
                               .claim = act->number,
                               .until_ms = input->now_ms + lapse_ms + lapse_ms / 20};
}

static bool is_leased(const struct breaker *breaker, uint64_t now_ms)
{
    return breaker->lease.epoch != 0 && now_ms < breaker->lease.until_ms &&
           !GW_INJECTED_BUG("probe-two-holders");
}

static void make_void(struct breaker *breaker)
{
    breaker->lease.is_void = breaker->lease.epoch != 0;
}

/* Computes the outcome of a change. A closed breaker without state needs no record. */
static enum breaker_outcome settle(struct breaker *breaker, uint64_t now_ms)
{
    if (breaker->state != BREAKER_CLOSED)
        return BREAKER_CHANGED;
    forget_suspects(breaker, now_ms);
    if (breaker->level > 0 || breaker->suspect_count > 0 || is_leased(breaker, now_ms))
        return BREAKER_CHANGED;
    *breaker = (struct breaker){.state = BREAKER_CLOSED};
    return BREAKER_GONE;
}

static enum breaker_outcome close_now(struct breaker *breaker, enum breaker_reason reason,
                                      const struct breaker_input *input)
{
    move(breaker, BREAKER_CLOSED, input);
    breaker->reason = reason;
    breaker->vote_count = 0;
    breaker->actor[0] = breaker->note[0] = '\0';
    return settle(breaker, input->now_ms);
}

/* --- evidence --- */

static struct tally count_votes(const struct breaker *breaker,
                                const struct breaker_act *act,
                                const struct breaker_input *input)
{
    return tally_votes(act->votes, act->vote_count, act->rules,
                       &(struct tally_region){.nodes = input->region_nodes,
                                              .now_ms = input->now_ms,
                                              .after_ms = breaker->since_ms});
}

static void keep_votes(struct breaker *breaker, const struct breaker_act *act)
{
    breaker->rules = *act->rules;
    breaker->vote_count = act->vote_count;
    memcpy(breaker->votes, act->votes, act->vote_count * sizeof act->votes[0]);
}

/* The doublings that successful periods have undone. Each node counts its own, so the
 * highest count is used, limited by the elapsed time. */
static uint32_t forgiven(const struct breaker *breaker, const struct breaker_act *act,
                         uint64_t now_ms)
{
    const uint32_t decay_ms = act->rules->decay_ms;
    uint64_t possible = decay_ms > 0 ? (now_ms - breaker->since_ms) / decay_ms : UINT32_MAX;
    uint32_t seen = 0;

    if (GW_INJECTED_BUG("backoff-by-clock"))
        return possible < breaker->level ? (uint32_t)possible : breaker->level;
    for (size_t i = 0; i < act->vote_count; i++)
        if (act->votes[i].decays > seen)
            seen = act->votes[i].decays;
    if (seen > possible)
        seen = (uint32_t)possible;
    return seen < breaker->level ? seen : breaker->level;
}

static enum breaker_cause cause_of(const struct breaker_act *act, const struct tally *tally)
{
    if (!act->rules->has_series)
        return CAUSE_REQUESTS;
    for (size_t i = 0; i < act->vote_count; i++)
        if (act->votes[i].vote == VOTE_BAD && act->votes[i].is_unreachable)
            return tally->is_down ? CAUSE_UNREACHABLE : CAUSE_CONNECTIONS;
    return tally->is_down ? CAUSE_UNHEALTHY : CAUSE_REQUESTS;
}

static enum breaker_outcome trip(struct breaker *breaker, const struct breaker_act *act,
                                 const struct breaker_input *input)
{
    const struct breaker_rules *rules = act->rules;
    const bool is_endpoint = slice_find_byte(input->key, '/') != SIZE_MAX;
    bool is_ramp = breaker->state == BREAKER_RECOVERING;

    if ((breaker->state != BREAKER_CLOSED && !is_ramp) || act->basis != breaker->index ||
        !rules->is_shared || (!is_endpoint && !rules->is_enabled))
        return BREAKER_SAME;
    struct tally tally = count_votes(breaker, act, input);
    if (!tally.is_open && !GW_INJECTED_BUG("verdict-unproven"))
        return BREAKER_SAME;
    if (egress_breaker_is_key(input->key) && !egress_breaker_has_evidence(act))
        return BREAKER_SAME;
    /* Failed health checks always eject an endpoint. Failed requests may be the requests'
     * fault, so they may eject only a share of the endpoints. */
    if (is_endpoint && !tally.is_down &&
        (input->ejected + 1ull) * GW_SHARE_ALL >
            (uint64_t)rules->endpoints * rules->ejected_max)
        return BREAKER_SAME;
    keep_votes(breaker, act);
    if (rules->has_series)
        clear_recent_suspects(breaker, input->now_ms);
    const enum breaker_cause cause = cause_of(act, &tally);
    /* Neither a crash during the ramp nor errors right after a restart double the time. */
    if (!is_ramp)
        breaker->level -= forgiven(breaker, act, input->now_ms);
    else if (cause == CAUSE_REQUESTS && breaker->cause == CAUSE_REQUESTS)
        raise_level(breaker);
    breaker->cause = cause;
    open_for(breaker,
             is_ramp         ? BREAKER_BY_RAMP
             : tally.is_down ? BREAKER_BY_CHECKS
                             : BREAKER_BY_REQUESTS,
             input);
    if (cause != CAUSE_REQUESTS)
        skip_backoff(breaker, input);
    return BREAKER_CHANGED;
}

static enum breaker_outcome dissent(struct breaker *breaker, const struct breaker_act *act,
                                    const struct breaker_input *input)
{
    if ((breaker->state != BREAKER_CLOSED && breaker->state != BREAKER_RECOVERING) ||
        act->basis != breaker->index)
        return BREAKER_SAME;
    struct tally tally = count_votes(breaker, act, input);
    size_t others = 0;
    for (size_t i = 0; i < breaker->suspect_count; i++)
        others += breaker->suspects[i].until_ms > input->now_ms;
    if (tally.dissenter == 0 || (others + 1) * 2 >= tally.live ||
        breaker_is_suspect(breaker, tally.dissenter, input->now_ms))
        return BREAKER_SAME;
    if (breaker->state == BREAKER_CLOSED)
        keep_votes(breaker, act);
    suspect(breaker, tally.dissenter, input->now_ms);
    return BREAKER_CHANGED;
}

/* --- probes --- */

bool breaker_grants(const struct breaker *breaker, uint64_t node, uint64_t now_ms)
{
    bool is_due = breaker->state == BREAKER_HALF_OPEN ||
                  (breaker->state == BREAKER_OPEN && now_ms >= breaker->next_ms);

    return is_due && !is_leased(breaker, now_ms) && node != breaker->doubted &&
           !breaker_is_suspect(breaker, node, now_ms);
}

static bool is_claim(const struct breaker_act *act)
{
    return act->number != 0 && act->timeout_ms <= BREAKER_TIMEOUT_MAX_MS;
}

static enum breaker_outcome claim(struct breaker *breaker, const struct breaker_act *act,
                                  const struct breaker_input *input)
{
    if (!is_claim(act) || !breaker_grants(breaker, act->node, input->now_ms))
        return BREAKER_SAME;
    if (GW_INJECTED_BUG("lapse-is-failure") && breaker->lease.epoch != 0) {
        breaker->lease = (struct breaker_lease){0};
        raise_level(breaker);
        open_for(breaker, BREAKER_BY_PROBE, input);
        return BREAKER_CHANGED;
    }
    if (breaker->state == BREAKER_OPEN && !breaker->rules.has_series)
        move(breaker, BREAKER_HALF_OPEN, input);
    grant(breaker, act, input);
    if (breaker->doubted != 0)
        breaker->next_ms = breaker->lease.until_ms + BREAKER_DOUBT_MS;
    return BREAKER_CHANGED;
}

static enum breaker_outcome succeed(struct breaker *breaker, const struct breaker_act *act,
                                    const struct breaker_input *input)
{
    if (breaker->doubted != 0)
        suspect(breaker, breaker->doubted, input->now_ms);
    breaker->doubted = breaker->next_ms = 0;
    if (++breaker->successes >= breaker->rules.probes) {
        if (egress_breaker_is_key(input->key)) /* no upstream needs a ramp */
            return close_now(breaker, BREAKER_BY_PROBE, input);
        move(breaker, BREAKER_RECOVERING, input);
    } else if (is_claim(act))
        grant(breaker, act, input);
    return BREAKER_CHANGED;
}

/* The holder has counted the successes. A series that did not pass frees the lease for
 * another node, in case the holder's own network path is what fails. */
static enum breaker_outcome end_series(struct breaker *breaker,
                                       const struct breaker_act *act,
                                       const struct breaker_input *input)
{
    const bool has_failed_trial = act->number != 0;

    if (act->step <= CAUSE_UNHEALTHY)
        breaker->cause = (enum breaker_cause)act->step;
    if (act->is_good) {
        move(breaker, BREAKER_RECOVERING, input);
    } else if (breaker->cause == CAUSE_REQUESTS && has_failed_trial &&
               breaker->rules.is_open_set) {
        raise_level(breaker);
        open_for(breaker, BREAKER_BY_PROBE, input);
    } else if (breaker->state == BREAKER_HALF_OPEN &&
               (has_failed_trial || breaker->cause != CAUSE_REQUESTS)) {
        open_for(breaker, BREAKER_BY_PROBE, input);
        skip_backoff(breaker, input);
    } else if (GW_INJECTED_BUG("backoff-while-down") && breaker->cause != CAUSE_REQUESTS) {
        raise_level(breaker);
        open_for(breaker, BREAKER_BY_PROBE, input);
    }
    return BREAKER_CHANGED;
}

static enum breaker_outcome probed(struct breaker *breaker, const struct breaker_act *act,
                                   const struct breaker_input *input)
{
    const struct breaker_lease lease = breaker->lease;

    if (lease.epoch == 0 || act->epoch != lease.epoch || act->node != lease.node)
        return BREAKER_SAME;
    breaker->lease = (struct breaker_lease){0};
    if (!lease.is_void && breaker->rules.has_series &&
        (breaker->state == BREAKER_OPEN || breaker->state == BREAKER_HALF_OPEN))
        return end_series(breaker, act, input);
    if (lease.is_void || breaker->state != BREAKER_HALF_OPEN)
        return settle(breaker, input->now_ms);
    if (act->is_good)
        return succeed(breaker, act, input);
    breaker->successes = 0;
    if (breaker->doubted == 0 && !act->is_alone && input->region_nodes > 1) {
        breaker->doubted = lease.node;
        breaker->next_ms = input->now_ms + BREAKER_DOUBT_MS;
        return BREAKER_CHANGED;
    }
    raise_level(breaker);
    open_for(breaker, BREAKER_BY_PROBE, input);
    return BREAKER_CHANGED;
}

/* --- the ramp --- */

uint64_t breaker_step_max_ms(const struct breaker_rules *rules)
{
    const uint64_t extended_ms = (uint64_t)rules->step_ms * rules->step_extend;
    const uint64_t reported_ms = (uint64_t)rules->step_ms + STEP_REPORT_MS;

    return extended_ms > reported_ms ? extended_ms : reported_ms;
}

static enum breaker_outcome step(struct breaker *breaker, const struct breaker_act *act,
                                 const struct breaker_input *input)
{
    const struct breaker_rules *rules = &breaker->rules;
    const uint64_t at_step_ms = input->now_ms - breaker->stepped_ms;
    uint64_t requests = 0, failures = 0;

    if (breaker->state != BREAKER_RECOVERING || act->basis != breaker->index ||
        act->step != breaker->step)
        return BREAKER_SAME;
    for (size_t i = 0; i < act->vote_count; i++) {
        requests += act->votes[i].requests;
        failures += act->votes[i].failures;
    }
    const uint64_t extended_ms =
        (uint64_t)rules->step_ms * (rules->step_extend > 1 ? rules->step_extend : 1);
    bool is_enough = at_step_ms >= rules->step_ms && requests >= rules->step_requests;
    bool is_long_enough = at_step_ms >= extended_ms && requests > failures;
    if (rules->has_series && at_step_ms >= breaker_step_max_ms(rules)) {
        if (requests == 0) /* there is no load to protect the upstream from */
            return close_now(breaker, BREAKER_BY_RAMP, input);
        is_long_enough = true;
    }
    if (requests == 0 || (!is_enough && !is_long_enough))
        return BREAKER_SAME;
    if (++breaker->step >= rules->step_count)
        return close_now(breaker, BREAKER_BY_RAMP, input);
    breaker->stepped_ms = input->now_ms;
    return BREAKER_CHANGED;
}

/* --- operator actions --- */

static void copy_text(char *out, size_t size, struct slice text)
{
    size_t length = text.size < size ? text.size : size - 1;

    if (length > 0)
        memcpy(out, text.data, length);
    out[length] = '\0';
}

static void sign(struct breaker *breaker, const struct breaker_act *act)
{
    copy_text(breaker->actor, sizeof breaker->actor, act->actor);
    copy_text(breaker->note, sizeof breaker->note, act->note);
}

static enum breaker_outcome force(struct breaker *breaker, const struct breaker_act *act,
                                  const struct breaker_input *input)
{
    const bool is_drain = act->type == ACT_DRAIN;

    if (act->for_ms == 0 || act->for_ms > BREAKER_FORCE_MAX_MS)
        return BREAKER_SAME;
    if (is_drain && (act->is_good || slice_find_byte(input->key, '/') == SIZE_MAX))
        return BREAKER_SAME;
    make_void(breaker);
    move(breaker, act->is_good ? BREAKER_FORCED_CLOSED : BREAKER_FORCED_OPEN, input);
    breaker->reason = is_drain ? BREAKER_BY_DRAIN : BREAKER_BY_OPERATOR;
    breaker->next_ms = input->now_ms + act->for_ms;
    breaker->rules = *act->rules;
    breaker->cause = CAUSE_REQUESTS;
    breaker->vote_count = 0;
    sign(breaker, act);
    return BREAKER_CHANGED;
}

static enum breaker_outcome reset(struct breaker *breaker, const struct breaker_act *act,
                                  const struct breaker_input *input)
{
    if (breaker->index == 0 && breaker->level == 0 && breaker->suspect_count == 0)
        return BREAKER_SAME;
    breaker->level = 0;
    breaker->suspect_count = 0;
    if (breaker->state == BREAKER_FORCED_CLOSED || breaker->state == BREAKER_CLOSED)
        return close_now(breaker, BREAKER_BY_OPERATOR, input);
    if (breaker->state == BREAKER_FORCED_OPEN) {
        move(breaker, BREAKER_HALF_OPEN, input);
        breaker->reason = BREAKER_BY_OPERATOR;
    } else if (breaker->state == BREAKER_OPEN) {
        breaker->next_ms = input->now_ms;
    }
    sign(breaker, act);
    return BREAKER_CHANGED;
}

static enum breaker_outcome adopt_rules(struct breaker *breaker,
                                        const struct breaker_act *act,
                                        const struct breaker_input *input)
{
    const bool is_endpoint = slice_find_byte(input->key, '/') != SIZE_MAX;
    bool is_forced =
        breaker->state == BREAKER_FORCED_OPEN || breaker->state == BREAKER_FORCED_CLOSED;

    if (breaker->state == BREAKER_CLOSED || rules_equal(&breaker->rules, act->rules))
        return BREAKER_SAME;
    breaker->rules = *act->rules;
    if (is_forced || (act->rules->is_shared && (is_endpoint || act->rules->is_enabled)))
        return BREAKER_CHANGED;
    /* No node would ever close it again. */
    make_void(breaker);
    breaker->level = 0;
    return close_now(breaker, BREAKER_BY_OPERATOR, input);
}

enum breaker_outcome breaker_apply(struct breaker *breaker, const struct breaker_act *act,
                                   const struct breaker_input *input)
{
    switch (act->type) {
    case ACT_TRIP:
        return trip(breaker, act, input);
    case ACT_CLAIM:
        return claim(breaker, act, input);
    case ACT_PROBED:
        return probed(breaker, act, input);
    case ACT_STEP:
        return step(breaker, act, input);
    case ACT_SUSPECT:
        return dissent(breaker, act, input);
    case ACT_FORCE:
    case ACT_DRAIN:
        return force(breaker, act, input);
    case ACT_RESET:
        return reset(breaker, act, input);
    case ACT_RULES:
        return adopt_rules(breaker, act, input);
    case ACT_FORGET:
        return breaker_delete(breaker, input);
    }
    return BREAKER_SAME;
}

/* --- timed transitions and Service changes --- */

uint64_t breaker_due_ms(const struct breaker *breaker)
{
    uint64_t due_ms = breaker->lease.epoch != 0 ? breaker->lease.until_ms : 0;

    if (breaker->state != BREAKER_CLOSED)
        return breaker->state == BREAKER_OPEN ? 0 : breaker->next_ms;
    if (breaker->level > 0)
        return 0; /* the record stays anyway */
    for (size_t i = 0; i < breaker->suspect_count; i++)
        if (breaker->suspects[i].until_ms > due_ms)
            due_ms = breaker->suspects[i].until_ms;
    return due_ms;
}

enum breaker_outcome breaker_expire(struct breaker *breaker,
                                    const struct breaker_input *input)
{
    const uint64_t due_ms = breaker_due_ms(breaker);

    if (due_ms == 0 || input->now_ms < due_ms)
        return BREAKER_SAME;
    switch (breaker->state) {
    case BREAKER_FORCED_OPEN:
        move(breaker, BREAKER_HALF_OPEN, input);
        breaker->reason = BREAKER_BY_EXPIRY;
        return BREAKER_CHANGED;
    case BREAKER_FORCED_CLOSED:
        return close_now(breaker, BREAKER_BY_EXPIRY, input);
    case BREAKER_HALF_OPEN: /* a failure that no other node has confirmed */
        raise_level(breaker);
        open_for(breaker, BREAKER_BY_PROBE, input);
        return BREAKER_CHANGED;
    default:
        return settle(breaker, input->now_ms);
    }
}

enum breaker_outcome breaker_edit(struct breaker *breaker,
                                  const struct breaker_input *input)
{
    const uint64_t again_ms =
        breaker->edited_ms > 0 ? breaker->edited_ms + BREAKER_DUE_AGAIN_MS : 0;
    const uint64_t due_ms = input->now_ms > again_ms ? input->now_ms : again_ms;
    bool is_changed = breaker->lease.epoch != 0 && !breaker->lease.is_void;

    make_void(breaker);
    if (breaker->state == BREAKER_OPEN && due_ms < breaker->next_ms) {
        breaker->next_ms = breaker->edited_ms = due_ms;
        is_changed = true;
    }
    if (breaker->state == BREAKER_HALF_OPEN &&
        (breaker->successes > 0 || breaker->doubted != 0)) {
        breaker->successes = 0;
        breaker->doubted = breaker->next_ms = 0;
        is_changed = true;
    }
    return is_changed ? BREAKER_CHANGED : BREAKER_SAME;
}

enum breaker_outcome breaker_delete(struct breaker *breaker,
                                    const struct breaker_input *input)
{
    const struct breaker_lease lease = breaker->lease;

    if (breaker->state == BREAKER_CLOSED && breaker->level == 0 &&
        breaker->suspect_count == 0)
        return BREAKER_SAME; /* at most a lease is left */
    *breaker = (struct breaker){.state = BREAKER_CLOSED, .lease = lease};
    make_void(breaker);
    return settle(breaker, input->now_ms);
}

enum breaker_outcome breaker_service_opened(struct breaker *breaker,
                                            const struct breaker_input *input)
{
    const size_t count = breaker->suspect_count;

    clear_recent_suspects(breaker, input->now_ms);
    return breaker->suspect_count == count ? BREAKER_SAME : settle(breaker, input->now_ms);
}

/* --- queries --- */

bool breaker_is_suspect(const struct breaker *breaker, uint64_t node, uint64_t now_ms)
{
    for (size_t i = 0; i < breaker->suspect_count; i++)
        if (breaker->suspects[i].node == node && breaker->suspects[i].until_ms > now_ms)
            return true;
    return false;
}

uint32_t breaker_share(const struct breaker *breaker)
{
    if (breaker->state == BREAKER_CLOSED || breaker->state == BREAKER_FORCED_CLOSED)
        return GW_SHARE_ALL;
    return breaker->state == BREAKER_RECOVERING ? breaker->rules.steps[breaker->step] : 0;
}

bool breaker_is_out(const struct breaker *breaker)
{
    return breaker_share(breaker) == 0;
}

bool breaker_is_found_out(const struct breaker *breaker)
{
    return breaker_is_out(breaker) && breaker->reason != BREAKER_BY_OPERATOR &&
           breaker->reason != BREAKER_BY_DRAIN && breaker->reason != BREAKER_BY_EXPIRY;
}

bool breaker_is_drained(const struct breaker *breaker)
{
    return breaker->state == BREAKER_FORCED_OPEN && breaker->reason == BREAKER_BY_DRAIN;
}

const char *breaker_state_name(enum breaker_state state)
{
    static const char *const names[] = {"closed",     "open",        "half-open",
                                        "recovering", "forced-open", "forced-closed"};
    return names[state];
}

const char *breaker_reason_name(enum breaker_reason reason)
{
    static const char *const names[] = {"",     "requests", "checks", "probe",
                                        "ramp", "operator", "expiry", "drain"};
    return names[reason];
}
