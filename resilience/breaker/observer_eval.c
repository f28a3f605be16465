/* The observer's turn: it evaluates endpoints and routes first, then their Services.
 *
 * Only new failures are evaluated. So a key trips at the moment it fails, never later
 * through the passing of time, and a turn without failures costs a few comparisons per
 * key. */
#include "resilience/breaker/observer_internal.h"

#include "resilience/breaker/trip.h"
#include "resilience/breaker/vote_tally.h"

#define FORGET_MS 600000 /* a few failures followed by silence expire after this */

/* After the last connection failure, if no request succeeds. */
#define OUTAGE_OVER_MS 1000

/* A node without a quorum ends the drain by its own clock. */
bool observed_is_drained(const struct observed *observed)
{
    return observed->record != NULL && breaker_is_drained(observed->record) &&
           (!observed->is_alone || observed->alone.state == LOCAL_BREAKER_FORCED_OPEN);
}

void observer_checked(struct observer *observer, struct slice name, enum vote_check check,
                      const struct observer_time *time)
{
    struct observed *observed =
        check == CHECK_FAILS ? observed_get(observer, name) : observed_find(observer, name);

    if (observed == NULL)
        return;
    observed->check = check;
    observed->check_until_ms = time->now_ms + observed->config.rules->evidence_ms;
    if (check == CHECK_FAILS) {
        observed->failed_ms = time->now_ms;
        observed->back_ms = 0;
    }
}

/* ---- local decisions ---- */

bool observed_is_kept_away(const struct observed *observed, uint64_t now_ms)
{
    return observed_is_out(observed) ||
           (observed->is_shut && local_eject_is_on(&observed->local_eject, now_ms));
}

static bool may_shut(const struct observed *observed, uint64_t now_ms)
{
    return !observed_is_endpoint(observed) || trip_may_eject(observed, now_ms);
}

bool observed_has_fallen(const struct observed *observed, uint64_t now_ms)
{
    return observed->check == CHECK_FAILS && now_ms < observed->check_until_ms;
}

static void begin_local_eject(struct observed *observed, enum trip trip, bool is_by_check,
                              uint64_t now_ms)
{
    local_eject_begin(&observed->local_eject, observed->config.rules, now_ms);
    observed->is_by_check = is_by_check;
    observed->is_diverted = trip == TRIP_DIVERT;
    observed->is_shut = trip != TRIP_VOTE && observed->config.rules->local_eject_ms > 0 &&
                        may_shut(observed, now_ms);
    if (observed->is_shut && observed_is_endpoint(observed) && !is_by_check &&
        !observed->is_unreachable)
        trip_blame_endpoint(observed);
}

static void turn_local_eject(struct observed *observed, enum trip trip, uint64_t now_ms)
{
    enum breaker_state state = observed_state(observed);
    bool is_on = local_eject_is_on(&observed->local_eject, now_ms);

    if (state != BREAKER_CLOSED && state != BREAKER_RECOVERING)
        return;
    if (is_on && observed->probe.kind == PROBE_TRIAL && now_ms > observed->probe.call_ms &&
        observed->local_eject.until_ms < now_ms + LOCAL_EJECT_TRIAL_MS)
        observed->local_eject.until_ms =
            now_ms + LOCAL_EJECT_TRIAL_MS; /* until its outcome is reported */
    if (is_on && observed->is_by_check) {
        if (!observed_has_fallen(observed, now_ms))
            observed->local_eject = (struct local_eject){0};
        else
            observed->local_eject.until_ms = observed->check_until_ms;
    } else if (trip != TRIP_NONE && (!is_on || !observed->is_shut)) {
        begin_local_eject(observed, trip, false, now_ms);
    } else if (trip == TRIP_FULL && observed->is_diverted) {
        observed->is_diverted = false;
    } else if (!is_on && observed_has_fallen(observed, now_ms)) {
        begin_local_eject(observed, TRIP_FULL, true, now_ms);
    } else if (is_on && !observed->is_shut && observed->good + observed->bad > 0) {
        observed->local_eject =
            (struct local_eject){0}; /* requests continued, and enough succeed */
    }
}

static void turn_alone(struct observer *observer, struct observed *observed, bool is_bad,
                       const struct observer_time *time)
{
    const struct breaker_rules *rules = observed->config.rules;
    enum local_breaker_state before = observed->alone.state;
    /* As in a verdict, failed health checks eject any number of endpoints. */
    bool is_down =
        observed_is_endpoint(observed) && observed_has_fallen(observed, time->now_ms);

    local_breaker_count(&observed->alone, observed->good, observed->bad);
    local_breaker_turn(&observed->alone, rules,
                       is_down || (is_bad && may_shut(observed, time->now_ms)),
                       &observer->rng, time->now_ms);
    if (observed->alone.state == before)
        return;
    if (is_bad && observed_is_endpoint(observed) && !observed->is_unreachable)
        trip_blame_endpoint(observed);
    observed_reset_outcomes(observed);
}

/* Chooses between the cluster's breaker and the local one for this key. */
static void choose_side(struct observer *observer, struct observed *observed, bool *is_bad,
                        const struct observer_time *time)
{
    const struct breaker_rules *rules = observed->config.rules;
    enum breaker_state state = observed_state(observed);
    bool is_forced = state == BREAKER_FORCED_OPEN || state == BREAKER_FORCED_CLOSED;
    bool is_alone = observer->is_alone || (!rules->is_shared && !is_forced);

    if (is_alone == observed->is_alone)
        return;
    observed->is_alone = is_alone;
    if (is_alone) {
        *is_bad =
            *is_bad || local_eject_is_bad(&observed->local_eject, rules, time->now_ms);
        local_breaker_begin(&observed->alone, rules, observed->record, time->log_ms,
                            &observer->rng, time->now_ms);
        observed->local_eject = (struct local_eject){0};
        observed->is_shut = false;
    } else {
        /* What was seen without contact is no evidence against the key. */
        observed_reset_outcomes(observed);
        if (local_breaker_share(&observed->alone, rules) > 0)
            observed_series_pass(observer, observed, time->now_ms);
    }
}

/* ---- decisions for the workers ---- */

static bool is_panic(const struct observed *observed)
{
    return observed_is_service(observed) &&
           tally_panic(observed->out_count,
                       observed->config.rules->endpoints - observed->config.remote_count,
                       observed->config.panic_below);
}

static uint64_t next_of(const struct breaker *record, const struct observer_time *time)
{
    return time->now_ms +
           (record->next_ms > time->log_ms ? record->next_ms - time->log_ms : 0);
}

static struct observer_decision word_of(const struct observer *observer,
                                        const struct observed *observed,
                                        const struct observer_time *time)
{
    const struct breaker *record = observed->record;
    struct observer_decision word = {.share = GW_SHARE_ALL,
                                     .is_panic = is_panic(observed),
                                     .is_drained = observed_is_drained(observed)};

    if (record != NULL) {
        word.verdict = record->index;
        word.share = breaker_share(record);
        if (record->state == BREAKER_FORCED_OPEN || record->state == BREAKER_FORCED_CLOSED)
            word.by = OBSERVER_BY_OPERATOR;
        if (record->next_ms > 0)
            word.next_ms = next_of(record, time);
    }
    if (observed->is_alone) {
        word.share = local_breaker_share(&observed->alone, observed->config.rules);
        word.by = OBSERVER_BY_NODE;
        word.next_ms = observed->alone.next_ms;
    } else if (observed->is_cut && word.share == GW_SHARE_ALL &&
               word.by != OBSERVER_BY_OPERATOR) {
        record = observer->path->record;
        word.share = 0;
        word.verdict = record->index;
        word.next_ms = next_of(record, time);
    } else if (observed->is_shut &&
               local_eject_is_on(&observed->local_eject, time->now_ms)) {
        word.share = 0;
        word.by = OBSERVER_BY_NODE;
        word.verdict = 0;
        word.next_ms = observed->local_eject.until_ms;
    }
    if (word.share == 0 && observed_series_share(observed, time->now_ms) > 0) {
        word.share = observed_series_share(observed, time->now_ms);
        word.by = OBSERVER_BY_NODE;
    }
    /* An operator who holds a Service closed wants its routes served too. */
    if (observed_is_route(observed) && word.by != OBSERVER_BY_OPERATOR &&
        observed_state(observed->service) == BREAKER_FORCED_CLOSED)
        word.share = GW_SHARE_ALL;
    if (word.share == GW_SHARE_ALL && word.by != OBSERVER_BY_OPERATOR)
        word.by = OBSERVER_BY_CLUSTER;
    word.allows_extra_trials = observed_allows_extra_trials(observed, word.share);
    return word;
}

/* The remaining time is estimated in every turn, so a difference of a second is not a
 * change. */
static bool is_same_decision(const struct observer_decision *a,
                             const struct observer_decision *b)
{
    uint64_t apart_ms =
        a->next_ms > b->next_ms ? a->next_ms - b->next_ms : b->next_ms - a->next_ms;

    return a->share == b->share && a->is_panic == b->is_panic && a->by == b->by &&
           a->is_drained == b->is_drained &&
           a->allows_extra_trials == b->allows_extra_trials && a->verdict == b->verdict &&
           (apart_ms < 1000 || a->share == GW_SHARE_ALL);
}

static void say(struct observer *observer, struct observed *observed,
                const struct observer_time *time)
{
    struct observer_decision word = word_of(observer, observed, time);

    if (observed->has_said && is_same_decision(&word, &observed->word))
        return;
    observed->word = word;
    observed->has_said = true;
    observer->hooks.say(observer->hooks.owner, observed->tag, &word);
}

/* ---- the turn ---- */

static bool is_at_rest(const struct observer *observer, const struct observed *observed,
                       uint64_t now_ms)
{
    const struct breaker_rules *rules = observed->config.rules;
    const bool is_crowded =
        observed_is_route(observed) && observer->route_count > OBSERVER_ROUTES_MAX / 2;
    uint64_t keep_ms =
        observed->window.run > 0 && !is_crowded ? FORGET_MS : rules->window_ms;

    return observed->record == NULL && observed->tell == 0 &&
           observed->vote.vote == VOTE_IDLE && observed->probe.kind == PROBE_NONE &&
           !local_eject_is_on(&observed->local_eject, now_ms) &&
           observed->check != CHECK_FAILS && observed->word.share == GW_SHARE_ALL &&
           !observed->word.is_panic && !observed->is_cut &&
           (!observed->is_alone || (observed->alone.state == LOCAL_BREAKER_CLOSED &&
                                    observed->alone.level == 0)) &&
           now_ms >= observed->came_ms + keep_ms && list_is_empty(&observed->endpoints) &&
           list_is_empty(&observed->routes);
}

void observed_decay(struct observed *observed, uint64_t now_ms)
{
    uint32_t decay_ms = observed->config.rules->decay_ms;

    if (observed->record == NULL || observed->record->state != BREAKER_CLOSED ||
        observed->good == 0)
        return;
    if (decay_ms == 0)
        observed->decays = UINT32_MAX;
    else if (now_ms >= observed->closed_ms + decay_ms) {
        observed->decays++;
        observed->closed_ms = now_ms;
    }
}

/* Whether its own verdict or an operator has readmitted it, which voids earlier
 * evidence. */
static bool is_let_in(const struct observed *observed)
{
    enum breaker_state state = observed_state(observed);

    return state == BREAKER_RECOVERING || state == BREAKER_FORCED_CLOSED;
}

/* Whether the window has only one client's errors, and connection failures that have
 * ended. That outage is over, so it does not confirm the errors. */
static bool is_one_client_after_outage(const struct observed *observed, uint64_t now_ms)
{
    const struct breaker_rules *rules = observed->config.rules;
    const struct observed *service =
        observed_is_service(observed) ? observed : observed->service;
    const uint64_t outage_ms = observed->unreachable_ms;
    const uint64_t other_ms = observed->errors.other_ms;

    return !observed->is_unreachable && rules->client_share < GW_SHARE_ALL &&
           outage_ms != 0 && now_ms < outage_ms + rules->window_ms &&
           (observed->good_ms > outage_ms || now_ms >= outage_ms + OUTAGE_OVER_MS) &&
           service->survey.down == 0 &&
           (other_ms == 0 || now_ms >= other_ms + rules->window_ms);
}

static enum trip trip_of(struct observer *observer, struct observed *observed,
                         uint64_t now_ms)
{
    if (observed->bad == 0)
        return TRIP_NONE;
    const enum trip trip = trip_evaluate(observer, observed, now_ms);
    return !observed_is_endpoint(observed) && is_one_client_after_outage(observed, now_ms)
               ? TRIP_NONE
               : trip;
}

static void turn_key(struct observer *observer, struct observed *observed,
                     const struct observer_time *time)
{
    const enum trip trip = trip_of(observer, observed, time->now_ms);
    bool is_bad = trip != TRIP_NONE;

    if (observed->bad > 0)
        observed->back_ms = 0;
    observed_decay(observed, time->now_ms);
    choose_side(observer, observed, &is_bad, time);
    if (observed->is_alone)
        turn_alone(observer, observed, is_bad, time);
    else
        turn_local_eject(observed, trip, time->now_ms);
    if (observed_is_service(observed)) {
        bool is_out =
            egress_is_open(observer) && !observed->is_alone && !is_let_in(observed);
        observed->is_cut =
            is_out && (observed->is_cut || egress_cuts_off(observed, time->now_ms));
    }
    observed->step_requests += observed->good + observed->bad;
    observed->step_failures += observed->bad;
    probe_turn(observer, observed, time);
    vote_turn(observer, observed, time);
    if (observed_is_endpoint(observed))
        observed->service->out_count +=
            observed_is_out(observed) && !observed->config.is_remote;
    else if (observed_is_service(observed))
        observer->served += observed->good;
    say(observer, observed, time);
    observed->good = observed->bad = 0;
    observed->out_count = 0;
}

void observer_turn(struct observer *observer, const struct observer_time *time)
{
    observer->turn++;
    if (observer->lost_ms == 0)
        observer->lost_ms = time->now_ms;
    if (observer->leader == 0 && time->now_ms >= observer->lost_ms + OBSERVER_ALONE_MS)
        observer->is_alone = true;
    observer->open_count = observer->open_counted;
    observer->open_counted = 0;
    list_each (&observer->endpoints, endpoint)
        turn_key(observer, container_of(endpoint, struct observed, link), time);
    list_each (&observer->services, service)
        turn_key(observer, container_of(service, struct observed, link), time);
    egress_turn(observer, time);
    list_each (&observer->endpoints, endpoint) {
        struct observed *observed = container_of(endpoint, struct observed, link);
        if (is_at_rest(observer, observed, time->now_ms))
            observed_drop(observer, observed);
    }
    list_each (&observer->services, service) {
        struct observed *observed = container_of(service, struct observed, link);
        if (is_at_rest(observer, observed, time->now_ms))
            observed_drop(observer, observed);
    }
}
