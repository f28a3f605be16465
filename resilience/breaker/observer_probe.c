/* Schedules single probes (trial requests or health checks) to a key that is out, and
 * records their outcomes.
 *
 * A key has one probe at a time, and a leased probe replaces any other. A lease holder
 * starts only within BREAKER_SLACK_MS of its claim, by a clock that keeps running during
 * suspend, so its probe ends before the lease is granted again.
 *
 * From stored format 7 on, observer_series.c decides the probes of Services, routes and
 * endpoints. The single probes here remain for the egress breaker and for older formats. */
#include "resilience/breaker/observer_internal.h"

#define CALL_FIRST_MS \
    500                /* a request may take the probe for this long, then a check does */
#define OTHERS_MS 2000 /* a node that is not a prober claims this much later */

static bool was_asked(const struct observer *observer, const struct observed *observed,
                      uint64_t now_ms)
{
    uint64_t asked_ms = observer->hooks.asked_ms(observer->hooks.owner, observed->tag);

    return asked_ms != 0 && now_ms < asked_ms + OBSERVER_CLAIM_MS;
}

/* `begin_ms`: how long from now it may begin. */
static void begin(struct observer *observer, struct observed *observed, struct probe probe,
                  uint64_t begin_ms, const struct observer_time *time)
{
    enum observer_check check = observed->config.check;
    bool is_trial = probe.kind == PROBE_TRIAL || probe.kind == PROBE_FLOOR;
    bool has_check = !is_trial && check != OBSERVER_CHECK_NONE;
    struct observer_probe order = {.number = ++observer->numbers,
                                   .barred = observed->barred,
                                   .until_ms = time->now_ms + begin_ms + probe.timeout_ms};

    /* One dead endpoint must not make this node vote against its Service. */
    order.checks_all = probe.kind == PROBE_LOOK && observed->config.has_series;
    if (has_check)
        order.check_ms = time->now_ms + begin_ms;
    if (probe.is_call)
        order.call_ms = time->now_ms +
                        (has_check && begin_ms > CALL_FIRST_MS ? CALL_FIRST_MS : begin_ms);
    probe.number = order.number;
    probe.call_ms = order.call_ms;
    probe.until_ms = order.until_ms;
    observed->probe = probe;
    observer->counters.probes++;
    observer->hooks.probe(observer->hooks.owner, observed->tag, &order);
}

/* A request is better evidence than a connection check. Checks that send a request are
 * sufficient. */
static bool wants_call(const struct observer *observer, const struct observed *observed,
                       uint64_t now_ms)
{
    return observed->config.check != OBSERVER_CHECK_REQUEST &&
           was_asked(observer, observed, now_ms);
}

static uint32_t timeout_of(const struct observed *observed, bool is_call)
{
    return is_call ? observed->config.request_ms : observed->config.rules->probe_timeout_ms;
}

/* ---- leases ---- */

const struct claim *probe_claim(struct observer *observer, struct observed *observed,
                                uint32_t timeout_ms, bool is_call,
                                const struct observer_time *time)
{
    struct claim *claim = &observed->claims[observed->claim_count++ % OBSERVER_CLAIMS];

    *claim = (struct claim){.number = ++observer->numbers,
                            .boot_ms = time->boot_ms,
                            .timeout_ms = timeout_ms,
                            .is_call = is_call};
    observer->counters.claims++;
    return claim;
}

static const struct claim *find_claim(const struct observed *observed, uint64_t number)
{
    for (size_t i = 0; observed->claims != NULL && i < OBSERVER_CLAIMS; i++) {
        if (observed->claims[i].number == number && number != 0)
            return &observed->claims[i];
    }
    return NULL;
}

static void report(struct observer *observer, struct observed *observed, uint64_t epoch,
                   bool is_good)
{
    observed->result.epoch = epoch;
    observed->result.is_good = is_good;
    observed_mark_for_report(observer, observed, TELL_PROBED);
}

void probe_follow(struct observer *observer, struct observed *observed,
                  const struct observer_time *time)
{
    static const struct breaker_lease none;
    const struct breaker_lease *lease =
        observed->record == NULL ? &none : &observed->record->lease;

    if (observed->result.epoch != 0 && observed->result.epoch != lease->epoch) {
        observed->result.epoch = 0; /* it was heard, or came too late */
        observed->tell &= ~(unsigned)TELL_PROBED;
    }
    if (observed_has_series(observed)) {
        observed_series_follow(observer, observed, find_claim(observed, lease->claim),
                               time);
        return;
    }
    observed->lease.epoch = 0;
    if (lease->epoch == 0 || lease->node != observer->node ||
        lease->epoch == observed->epoch_done)
        return;
    observed->epoch_done = lease->epoch;
    if (lease->is_void) { /* nothing was sent, so the slot is free */
        report(observer, observed, lease->epoch, false);
        return;
    }
    const struct claim *claim = find_claim(observed, lease->claim);
    if (claim == NULL || time->boot_ms > claim->boot_ms + BREAKER_SLACK_MS) {
        observer->counters.declined++;
        return;
    }
    begin(observer, observed,
          (struct probe){.kind = PROBE_LEASE,
                         .epoch = lease->epoch,
                         .timeout_ms = claim->timeout_ms,
                         .is_call = claim->is_call},
          claim->boot_ms + BREAKER_SLACK_MS - time->boot_ms, time);
}

/* A node claims if it has a request waiting or is a prober of the key. If those nodes are
 * silent, any node with a health check claims. */
static void turn_claim(struct observer *observer, struct observed *observed,
                       const struct observer_time *time)
{
    const struct breaker *record = observed->record;

    if (time->now_ms < observed->claim_ms ||
        !breaker_grants(record, observer->node, time->log_ms))
        return;
    bool is_call = wants_call(observer, observed, time->now_ms);
    bool is_late = time->log_ms >= record->next_ms + OTHERS_MS;
    if (!is_call && !was_asked(observer, observed, time->now_ms) &&
        (observed->config.check == OBSERVER_CHECK_NONE ||
         !(is_late || observer->hooks.is_prober(observer->hooks.owner, observed->tag))))
        return;
    observed->claim_ms = time->now_ms + OBSERVER_CLAIM_MS;
    probe_claim(observer, observed, timeout_of(observed, is_call), is_call, time);
    observed_mark_for_report(observer, observed, TELL_CLAIM);
}

/* ---- the others ---- */

/* A trial is offered only if requests are arriving. */
static void turn_trial(struct observer *observer, struct observed *observed,
                       const struct observer_time *time)
{
    struct probe probe = {
        .kind = PROBE_TRIAL, .timeout_ms = observed->config.request_ms, .is_call = true};
    bool is_ramp =
        observed_state(observed) == BREAKER_RECOVERING ||
        (observed->is_alone && observed->alone.state == LOCAL_BREAKER_RECOVERING);
    bool has_local_eject =
        observed->is_shut && local_eject_is_on(&observed->local_eject, time->now_ms);
    bool is_shut = has_local_eject || observed->is_cut;

    /* The egress probe may be using this Service. */
    if (observed->is_cut && observer->path->probe.kind != PROBE_NONE)
        return;
    if ((!is_shut && !is_ramp) || !was_asked(observer, observed, time->now_ms))
        return;
    if (time->now_ms < observed->floor_ms ||
        (has_local_eject && !local_eject_try(&observed->local_eject, time->now_ms)))
        return;
    observed->floor_ms = time->now_ms + LOCAL_EJECT_TRIAL_MS;
    if (!is_shut)
        probe.kind = PROBE_FLOOR;
    begin(observer, observed, probe, LOCAL_EJECT_TRIAL_MS, time);
}

static void turn_alone(struct observer *observer, struct observed *observed,
                       const struct observer_time *time)
{
    bool is_call = wants_call(observer, observed, time->now_ms);

    if (!local_breaker_wants_probe(&observed->alone, time->now_ms) ||
        (!is_call && observed->config.check == OBSERVER_CHECK_NONE))
        return;
    begin(observer, observed,
          (struct probe){.kind = PROBE_ALONE,
                         .timeout_ms = timeout_of(observed, is_call),
                         .is_call = is_call},
          BREAKER_SLACK_MS, time);
}

void probe_look(struct observer *observer, struct observed *observed,
                const struct observer_time *time)
{
    observed->is_look_due = observed->probe.is_of_series;
    if (observed->config.check == OBSERVER_CHECK_NONE || observed->probe.kind != PROBE_NONE)
        return;
    begin(observer, observed,
          (struct probe){.kind = PROBE_LOOK,
                         .timeout_ms = observed->config.rules->probe_timeout_ms},
          LOCAL_EJECT_TRIAL_MS, time);
}

/* ---- outcomes ---- */

static void look_ended(struct observer *observer, struct observed *observed,
                       enum observer_outcome outcome, const struct observer_time *time)
{
    if (outcome == OBSERVER_VOID)
        return;
    observed->check = outcome == OBSERVER_GOOD ? CHECK_WELL : CHECK_FAILS;
    observed->check_until_ms = time->now_ms + observed->config.rules->evidence_ms;
    if (outcome == OBSERVER_BAD)
        observed->failed_ms = time->now_ms;
    observed_mark_for_report(observer, observed, TELL_VOTE);
}

static void lease_ended(struct observer *observer, struct observed *observed,
                        const struct probe *probe, enum observer_outcome outcome)
{
    if (outcome == OBSERVER_VOID)
        return; /* it lapses, which is no failure */
    observed->result.timeout_ms = probe->timeout_ms;
    observed->result.is_call = probe->is_call;
    report(observer, observed, probe->epoch, outcome == OBSERVER_GOOD);
}

static void trial_ended(struct observer *observer, struct observed *observed,
                        enum observer_outcome outcome, const struct observer_time *time)
{
    const uint64_t now_ms = time->now_ms;

    if (observed->is_cut && outcome == OBSERVER_VOID)
        observed->barred = 0; /* no other client came, and it may be blocked for long */
    if (observed->is_cut && outcome == OBSERVER_GOOD) {
        egress_release_service(observer, observed, time);
        return;
    }
    if (outcome == OBSERVER_VOID || !local_eject_is_on(&observed->local_eject, now_ms))
        return;
    if (outcome == OBSERVER_BAD)
        observed->failed_ms = now_ms;
    local_eject_tried(&observed->local_eject, observed->config.rules,
                      outcome == OBSERVER_GOOD, now_ms);
    if (!local_eject_is_on(&observed->local_eject, now_ms)) {
        uint64_t came_ms = observed->came_ms;
        observed_reset_outcomes(observed);
        observed->came_ms = came_ms;
    }
}

static void end(struct observer *observer, struct observed *observed,
                enum observer_outcome outcome, uint64_t client,
                const struct observer_time *time)
{
    struct probe probe = observed->probe;

    observed->probe = (struct probe){.kind = PROBE_NONE};
    if (outcome != OBSERVER_VOID)
        observed->barred =
            outcome == OBSERVER_BAD && !observed->sum.is_one_client ? client : 0;
    if (!probe.is_call && outcome != OBSERVER_VOID) {
        const bool is_back = outcome == OBSERVER_GOOD && series_is_down(&observed->series);
        observed->is_check_unreachable = outcome == OBSERVER_UNREACHABLE;
        observed->back_ms = is_back ? time->now_ms : 0;
    }
    if (probe.is_of_series)
        observed_series_ended(observer, observed, &probe, outcome, time);
    if (probe.kind != PROBE_LOOK && observed_has_series(observed))
        return;
    if (outcome == OBSERVER_UNREACHABLE)
        outcome = OBSERVER_BAD;
    switch (probe.kind) {
    case PROBE_TRIAL:
        trial_ended(observer, observed, outcome, time);
        return;
    case PROBE_LEASE:
        lease_ended(observer, observed, &probe, outcome);
        return;
    case PROBE_ALONE:
        if (outcome == OBSERVER_VOID || !observed->is_alone)
            return;
        local_breaker_probed(&observed->alone, observed->config.rules,
                             outcome == OBSERVER_GOOD, &observer->rng, time->now_ms);
        if (observed->alone.state == LOCAL_BREAKER_RECOVERING)
            observed_reset_outcomes(observed);
        return;
    case PROBE_LOOK:
        look_ended(observer, observed, outcome, time);
        return;
    case PROBE_FLOOR:
    case PROBE_NONE:
        return;
    }
}

void observer_probed(struct observer *observer, struct slice name, uint64_t number,
                     enum observer_outcome outcome, uint64_t client,
                     const struct observer_time *time)
{
    struct observed *observed = observed_find(observer, name);

    if (observed == NULL || observed->probe.kind == PROBE_NONE ||
        observed->probe.number != number) {
        observer->counters.late++;
        return;
    }
    end(observer, observed, outcome, client, time);
}

void probe_turn(struct observer *observer, struct observed *observed,
                const struct observer_time *time)
{
    if (observed_has_series(observed)) {
        observed_series_turn(observer, observed, time);
        return;
    }
    if (observed->probe.kind != PROBE_NONE) {
        if (time->now_ms < observed->probe.until_ms)
            return;
        end(observer, observed, OBSERVER_BAD, 0, time);
    }
    if (observed->is_alone && observed->alone.state == LOCAL_BREAKER_OPEN)
        turn_alone(observer, observed, time);
    else if (!observed->is_alone && observed->record != NULL &&
             breaker_is_out(observed->record))
        turn_claim(observer, observed, time);
    else
        turn_trial(observer, observed, time);
}
