/* Runs a series of probes (resilience/breaker/probe_series.h) for each key that gets no
 * traffic, under the region's lease or after a local decision.
 *
 * A holder begins only a probe that ends before its lease does, by a clock that keeps
 * running during suspend. So leased probes of one key never overlap. A node probes without
 * the lease if the holder is silent or no lease is granted in time. It also does while it
 * is in doubt (series.is_in_doubt), and in the case of tries_connections(). */
#include "resilience/breaker/observer_internal.h"

#define LEASE_MIN_MS     5000
#define LEASE_MAX_MS     60000
#define LEASE_PER_KEY_MS 100 /* 2 actions per lease: 20 a second, up to 600 keys */
#define MANY_KEYS        200

#define HANDOVER_MS       200 /* the last holder claims this much later than the others */
#define EARLY_CLAIM_MS    1000
#define CLAIM_SPREAD_MS   60
#define SECOND_CHOICE_MS  500  /* a node without requests or regular checks claims later */
#define NO_LEASE_MS       1500 /* after this wait, a node probes without a lease */
#define QUIET_MS          1000 /* without requests for this long, a node is in doubt */
#define ENDPOINT_QUIET_MS 10000
#define FIRST_TRIAL_MS    250  /* after a local ejection has begun */
#define BACK_MS           1500 /* a passed check outweighs a late verdict for this long */

/* Why the key gets no traffic. */
enum source { SOURCE_NONE, SOURCE_RECORD, SOURCE_ALONE, SOURCE_LOCAL_EJECT };

static enum source source_of(const struct observed *observed, uint64_t now_ms)
{
    const enum breaker_state state = observed_state(observed);

    if (observed->is_alone)
        return observed->alone.state == LOCAL_BREAKER_OPEN ? SOURCE_ALONE : SOURCE_NONE;
    if (state == BREAKER_OPEN || state == BREAKER_HALF_OPEN)
        return SOURCE_RECORD;
    if (state == BREAKER_FORCED_OPEN)
        return SOURCE_NONE;
    /* An endpoint that is down is probed even if too many are out for this node to avoid
     * it. Otherwise the vote against it would stand until the next regular check. */
    const bool is_probed =
        observed->is_shut || (observed->is_by_check && observed_is_endpoint(observed));
    return observed->is_cut ||
                   (is_probed && local_eject_is_on(&observed->local_eject, now_ms))
               ? SOURCE_LOCAL_EJECT
               : SOURCE_NONE;
}

bool observed_has_series(const struct observed *observed)
{
    if (!observed->is_alone && observed->record != NULL && breaker_is_out(observed->record))
        return observed->record->rules.has_series;
    return observed->config.has_series;
}

/* The balancer skips an endpoint that is out instead of rejecting requests, so its
 * Service's requests count. */
static uint64_t last_request_ms(const struct observer *observer,
                                const struct observed *observed)
{
    const uint64_t asked_ms =
        observer->hooks.asked_ms(observer->hooks.owner, observed->tag);
    const uint64_t came_ms =
        observed_is_endpoint(observed) ? observed->service->came_ms : observed->came_ms;

    return asked_ms > came_ms ? asked_ms : came_ms;
}

static struct series_context context_of(const struct observer *observer,
                                        const struct observed *observed, uint64_t now_ms)
{
    const bool is_endpoint = observed_is_endpoint(observed);
    const uint64_t request_ms = last_request_ms(observer, observed);
    const uint64_t wanted_until_ms =
        request_ms == 0 ? 0 : request_ms + (is_endpoint ? ENDPOINT_QUIET_MS : QUIET_MS);

    return (struct series_context){.config = &observed->config,
                                   .is_endpoint = is_endpoint,
                                   .is_wanted = wanted_until_ms > now_ms,
                                   .is_one_of_many = observer->open_count > MANY_KEYS,
                                   .now_ms = now_ms};
}

static bool has_check(const struct observed *observed)
{
    return observed->config.check != OBSERVER_CHECK_NONE;
}

/* ---- the series ---- */

static void begin_series(struct observed *observed, enum source source,
                         const struct series_context *context)
{
    enum breaker_cause cause =
        observed->is_unreachable ? CAUSE_CONNECTIONS : CAUSE_REQUESTS;
    uint64_t trial_ms = context->now_ms + FIRST_TRIAL_MS;
    /* The verdict on the region's path is no evidence against one Service, and the checks
     * that it rests on may be seconds old. */
    const bool is_only_cut = source == SOURCE_LOCAL_EJECT && observed->is_cut &&
                             !observed_is_kept_away(observed, context->now_ms);

    if (source == SOURCE_RECORD) {
        cause = observed->record->cause;
        trial_ms = context->now_ms;
        if (observed->record->state == BREAKER_HALF_OPEN) /* nothing is known to fail */
            cause = CAUSE_UNHEALTHY;
    } else if (source == SOURCE_ALONE && cause == CAUSE_REQUESTS) {
        trial_ms = observed->alone.next_ms;
    } else if (is_only_cut) {
        cause = CAUSE_UNREACHABLE;
    } else if (source == SOURCE_LOCAL_EJECT && observed->is_by_check) {
        cause = observed->is_check_unreachable ? CAUSE_UNREACHABLE : CAUSE_UNHEALTHY;
    }
    series_begin(&observed->series, cause, trial_ms, context);
    observed->series.is_in_doubt = is_only_cut;
    observed->lease.waiting_ms = 0;
    observed->lease.quiet_ms = context->now_ms + QUIET_MS;
}

void observed_series_pass(struct observer *observer, struct observed *observed,
                          uint64_t now_ms)
{
    const struct series_context context = context_of(observer, observed, now_ms);

    if (source_of(observed, now_ms) != SOURCE_RECORD || !observed_has_series(observed))
        return;
    begin_series(observed, SOURCE_RECORD, &context);
    observed->series.has_passed = true;
}

/* If this node's checks have confirmed the connection failures behind a verdict, one passed
 * check still ends the outage. Waiting for a trial as well would delay the recovery. */
void observed_series_resume(struct observer *observer, struct observed *observed,
                            const struct series *before, uint64_t now_ms)
{
    if (before->failed_checks == 0 || !series_is_down(before) ||
        source_of(observed, now_ms) != SOURCE_RECORD || !observed_has_series(observed) ||
        observed->record->cause != CAUSE_CONNECTIONS)
        return;
    const struct series_context context = context_of(observer, observed, now_ms);
    begin_series(observed, SOURCE_RECORD, &context);
    series_set_cause(&observed->series, before->cause, &context);
}

static void run_series(struct observer *observer, struct observed *observed,
                       enum probe_kind kind, const struct series_context *context)
{
    struct series_probe next;

    if (observed->probe.kind != PROBE_NONE ||
        !series_next(&observed->series, context, &next))
        return;
    /* A single client that is barred must not hold up the series. */
    if (next.is_trial && observed->barred != 0 && next.offer_ms > FIRST_TRIAL_MS)
        next.offer_ms = FIRST_TRIAL_MS;
    const uint64_t begin_by_ms =
        context->now_ms + (next.is_trial ? next.offer_ms : SERIES_OFFER_MS);
    const struct observer_probe order = {.number = ++observer->numbers,
                                         .call_ms = next.is_trial ? begin_by_ms : 0,
                                         .barred = observed->barred,
                                         .check_ms = next.is_trial ? 0 : begin_by_ms,
                                         .until_ms = begin_by_ms + next.timeout_ms,
                                         .connect_ms = next.connect_ms,
                                         .checks_all = true};

    observed->probe = (struct probe){.kind = kind,
                                     .number = order.number,
                                     .epoch = observed->lease.epoch,
                                     .call_ms = order.call_ms,
                                     .until_ms = order.until_ms,
                                     .timeout_ms = next.timeout_ms,
                                     .is_call = next.is_trial,
                                     .is_of_series = true};
    observer->counters.probes++;
    observer->hooks.probe(observer->hooks.owner, observed->tag, &order);
}

/* Whether a key without a check gets traffic again once it is idle. A Service stays open,
 * and in doubt, since nothing suggests that it is back. */
static bool passes_unchecked(const struct observed *observed, enum source source,
                             const struct series_context *context)
{
    if (has_check(observed) || !series_is_idle(&observed->series, context->now_ms))
        return false;
    return source == SOURCE_LOCAL_EJECT || observed_is_route(observed) ||
           (context->is_endpoint && context->is_wanted);
}

/* A node without recent requests knows nothing of an upstream that fails only requests. If
 * it refused the next ones, it might refuse a whole batch that the upstream would serve. */
static void begin_doubt(struct observed *observed, const struct series_context *context)
{
    const enum breaker_cause cause = observed->series.cause;

    if (context->is_endpoint || context->is_wanted || observed->config.rules->is_open_set ||
        context->now_ms < observed->lease.quiet_ms ||
        (has_check(observed) && (cause == CAUSE_CONNECTIONS || cause == CAUSE_UNREACHABLE)))
        return;
    observed->series.is_in_doubt = true;
}

/* Errors open a Service when its routes with traffic fail. That says nothing about a route
 * that was quiet then, and the failing routes would take nearly all trials from it. So by
 * default the Service only diverts, and the breakers of the failing routes refuse. */
static bool leaves_refusal_to_routes(const struct observed *observed)
{
    return !list_is_empty(&observed->routes) &&
           series_takes_any_success(&observed->series,
                                    &(struct series_context){.config = &observed->config});
}

bool observed_allows_extra_trials(const struct observed *observed, uint32_t share)
{
    if (share == GW_SHARE_ALL || !observed_has_series(observed) ||
        !series_has_default_rules(observed->config.rules))
        return false;
    if (share > 0) /* the ramp of a Service or a route refuses nothing */
        return observed_is_endpoint(observed);
    return observed->series.has_begun && observed->series.cause == CAUSE_REQUESTS;
}

/* A verdict may be committed after the outage has ended. A node that has seen it end serves
 * while the lease holder finds out. */
static bool is_back(const struct observed *observed, uint64_t now_ms)
{
    const struct breaker_rules *rules = observed->config.rules;

    return observed->back_ms != 0 && now_ms < observed->back_ms + BACK_MS &&
           source_of(observed, now_ms) == SOURCE_RECORD && observed_has_series(observed) &&
           series_is_down(&observed->series) && rules->probes_down == 1 &&
           !rules->is_open_set;
}

uint32_t observed_series_share(const struct observed *observed, uint64_t now_ms)
{
    const struct breaker_rules *rules = observed->config.rules;

    if (observed->series.has_passed || is_back(observed, now_ms))
        return rules->step_count > 0 ? rules->steps[0] : GW_SHARE_ALL;
    if (leaves_refusal_to_routes(observed) ||
        (observed->series.has_begun && observed->is_cut && !rules->is_enabled))
        return OBSERVER_SHARE_DOUBT;
    return observed->series.is_in_doubt && !observed_is_endpoint(observed)
               ? OBSERVER_SHARE_DOUBT
               : 0;
}

/* ---- under the lease ---- */

static void release(struct observer *observer, struct observed *observed, uint64_t epoch)
{
    const struct series *series = &observed->series;
    enum breaker_cause cause = series->has_begun ? series->cause : observed->record->cause;

    /* The check connects, so the other nodes must not wait for it to notice a change. */
    if (cause == CAUSE_CONNECTIONS && has_check(observed) && series->has_passed_check &&
        !series->has_passed)
        cause = CAUSE_REQUESTS;
    observed->result.epoch = epoch;
    observed->result.is_good = series->has_passed;
    observed->result.cause = cause;
    observed->result.has_failed_trial = observed->lease.has_failed_trial;
    observed->lease.epoch = observed->lease.repeat_ms = 0;
    observed->lease.has_failed_trial = false;
    observed_mark_for_report(observer, observed, TELL_PROBED);
}

/* Whether this node's checks have confirmed what the record has only from requests. */
static bool knows_more(const struct series *series, enum breaker_cause recorded)
{
    return recorded == CAUSE_CONNECTIONS && series->cause == CAUSE_UNREACHABLE;
}

void observed_series_follow(struct observer *observer, struct observed *observed,
                            const struct claim *claim, const struct observer_time *time)
{
    const struct breaker *record = observed->record;
    const struct series_context context = context_of(observer, observed, time->now_ms);
    const bool was_own = observed->lease.seen_epoch == observed->epoch_done;
    const uint64_t epoch = record != NULL ? record->lease.epoch : 0;

    if (epoch == observed->lease.seen_epoch)
        return;
    observed->lease.seen_epoch = epoch;
    observed->lease.epoch = 0;
    observed->lease.has_failed_trial = false;
    /* The arbiter prefers the oldest claim, so a new one would lose the early one's
     * position. */
    if (epoch == 0 && observed->series.has_served)
        return;
    if (epoch == 0) {
        /* An edit of the Service voids the lease and its result. A node whose series has
         * passed goes first, or the next holder would begin again. */
        observed->claim_ms = time->now_ms;
        if (!observed->series.has_passed)
            observed->claim_ms +=
                was_own ? HANDOVER_MS : rng_below(&observer->rng, CLAIM_SPREAD_MS);
        if (observed->series.has_begun && observed_state(observed) == BREAKER_OPEN &&
            !knows_more(&observed->series, record->cause))
            series_set_cause(&observed->series, record->cause, &context);
        return;
    }
    if (record->lease.node != observer->node)
        return;
    observed->epoch_done = record->lease.epoch;
    if (claim == NULL) { /* of this node's previous process, whose probes ended with it */
        observer->counters.declined++;
        release(observer, observed, record->lease.epoch);
        return;
    }
    observed->lease.epoch = record->lease.epoch;
    observed->lease.until_boot_ms = claim->boot_ms + BREAKER_SLACK_MS + claim->timeout_ms;
    observed->series.is_check_due = true;
    if (observed->probe.kind != PROBE_LEASE) /* the first leased probe replaces it */
        observed->probe = (struct probe){.kind = PROBE_NONE};
}

/* Without checks, only requests can find out that connections work again, and the holder
 * may have too few. Every node then sends its own trials, which do not reach the upstream
 * while it is down. */
static bool tries_connections(const struct observed *observed)
{
    return !has_check(observed) && observed->series.cause == CAUSE_CONNECTIONS &&
           !observed->series.has_passed;
}

/* Whether this node could find out anything with the lease. */
static bool has_use_for_lease(const struct observed *observed,
                              const struct series_context *context)
{
    const struct series *series = &observed->series;

    if (tries_connections(observed))
        return false;
    if (context->is_wanted || series->has_passed)
        return true;
    return has_check(observed) &&
           (series_is_down(series) || series_is_idle(series, context->now_ms) ||
            series->cause == CAUSE_CONNECTIONS);
}

static void hold_lease(struct observer *observer, struct observed *observed,
                       const struct series_context *context,
                       const struct observer_time *time)
{
    const struct series *series = &observed->series;
    const bool backs_off = observed->lease.has_failed_trial &&
                           series->cause == CAUSE_REQUESTS &&
                           observed->config.rules->is_open_set;

    if (observed->probe.kind == PROBE_LEASE)
        return;
    if (!series->has_begun || series->has_passed || backs_off || observed->is_alone ||
        observed->record->lease.is_void || !has_use_for_lease(observed, context) ||
        time->boot_ms + SERIES_OFFER_MS + series_longest_ms(context) >
            observed->lease.until_boot_ms)
        release(observer, observed, observed->lease.epoch);
    else
        run_series(observer, observed, PROBE_LEASE, context);
}

static uint64_t series_length_ms(const struct observer *observer)
{
    const uint64_t length_ms = (uint64_t)observer->open_count * LEASE_PER_KEY_MS;

    return length_ms < LEASE_MIN_MS   ? LEASE_MIN_MS
           : length_ms < LEASE_MAX_MS ? length_ms
                                      : LEASE_MAX_MS;
}

static void claim_lease(struct observer *observer, struct observed *observed,
                        const struct series_context *context,
                        const struct observer_time *time)
{
    const uint64_t lease_ms = series_length_ms(observer) + series_longest_ms(context);

    if (context->now_ms < observed->claim_ms)
        return;
    observed->claim_ms = context->now_ms + OBSERVER_CLAIM_MS;
    probe_claim(observer, observed,
                lease_ms < BREAKER_TIMEOUT_MAX_MS ? (uint32_t)lease_ms
                                                  : BREAKER_TIMEOUT_MAX_MS,
                false, time);
    observed_mark_for_report(observer, observed, TELL_CLAIM);
}

static bool is_next_prober(const struct observer *observer, const struct observed *observed)
{
    return series_is_down(&observed->series) &&
           observer->hooks.is_prober(observer->hooks.owner, observed->tag);
}

/* The arbiter keeps a claim briefly, and grants it as soon as the holder releases the
 * lease. So an early claim leaves no gap between two series of checks. Until the release,
 * only the holder knows that a check has confirmed connection failures. */
static bool claims_early(const struct observer *observer, const struct observed *observed,
                         const struct series_context *context,
                         const struct observer_time *time)
{
    const uint64_t ahead_ms = series_longest_ms(context) + SERIES_OFFER_MS +
                              EARLY_CLAIM_MS + series_length_ms(observer) / 20;

    if (observed->series.has_served) /* its result ends the refusals on all nodes */
        return true;
    if (time->log_ms + ahead_ms < observed->record->lease.until_ms)
        return false;
    if (has_check(observed) && observed->series.cause == CAUSE_CONNECTIONS)
        return observer->hooks.is_prober(observer->hooks.owner, observed->tag);
    return is_next_prober(observer, observed);
}

static bool claims_now(const struct observer *observer, const struct observed *observed,
                       const struct series_context *context,
                       const struct observer_time *time)
{
    /* No node has requests for such an endpoint, so there is no better holder to wait for.
     */
    const bool is_service_out = context->is_endpoint && observed_is_out(observed->service);

    return observed->lease.waiting_ms != 0 &&
           breaker_grants(observed->record, observer->node, time->log_ms) &&
           (context->is_wanted || observed->series.has_passed || is_service_out ||
            time->now_ms >= observed->lease.waiting_ms + SECOND_CHOICE_MS ||
            is_next_prober(observer, observed));
}

static bool is_held_elsewhere(const struct observer *observer,
                              const struct observed *observed,
                              const struct observer_time *time)
{
    const struct breaker_lease *lease = &observed->record->lease;
    const struct observer_hooks *hooks = &observer->hooks;

    return lease->epoch != 0 && lease->node != observer->node &&
           time->log_ms < lease->until_ms &&
           (hooks->is_live == NULL || hooks->is_live(hooks->owner, lease->node));
}

/* How long a node waits for the lease before it probes without. A silent holder does not
 * release its lease, and no other is granted until it expires, so waiting would only delay
 * the recovery. */
static uint64_t lease_wait_ms(const struct observer *observer,
                              const struct observed *observed,
                              const struct observer_time *time)
{
    const struct breaker_lease *lease = &observed->record->lease;
    const bool is_holder_silent = lease->epoch != 0 && lease->node != observer->node &&
                                  time->log_ms < lease->until_ms &&
                                  !is_held_elsewhere(observer, observed, time);

    return is_holder_silent ? 0 : NO_LEASE_MS;
}

/* If the release were lost, the other nodes would wait for the end of the lease. */
static void repeat_release(struct observer *observer, struct observed *observed,
                           uint64_t now_ms)
{
    if (observed->result.epoch == 0 || now_ms < observed->lease.repeat_ms)
        return;
    if (observed->lease.repeat_ms != 0)
        observed_mark_for_report(observer, observed, TELL_PROBED);
    observed->lease.repeat_ms = now_ms + OBSERVER_CLAIM_MS;
}

static void await_lease(struct observer *observer, struct observed *observed,
                        const struct series_context *context,
                        const struct observer_time *time)
{
    const struct breaker *record = observed->record;
    struct series *series = &observed->series;
    const bool is_due = record->state != BREAKER_OPEN || time->log_ms >= record->next_ms;
    const bool is_held = is_held_elsewhere(observer, observed, time);

    /* Idle time counts only while this node could have sent a trial. */
    if ((is_held || !is_due) && series->active_ms < time->now_ms)
        series->active_ms = time->now_ms;
    if (!is_due || is_held || !has_use_for_lease(observed, context))
        observed->lease.waiting_ms = 0;
    else if (observed->lease.waiting_ms == 0)
        observed->lease.waiting_ms = time->now_ms;
    if (is_held ? claims_early(observer, observed, context, time)
                : claims_now(observer, observed, context, time))
        claim_lease(observer, observed, context, time);
    /* In doubt, a request that could go elsewhere must get the chance to be a trial. */
    if ((observed->lease.waiting_ms != 0 &&
         time->now_ms >=
             observed->lease.waiting_ms + lease_wait_ms(observer, observed, time)) ||
        (is_due && series->is_in_doubt && !series_is_down(series)) ||
        (is_due && tries_connections(observed)))
        run_series(observer, observed, PROBE_ALONE, context);
}

/* ---- after a local decision ---- */

static void turn_alone(struct observer *observer, struct observed *observed,
                       const struct series_context *context)
{
    if (observed->series.has_passed) {
        local_breaker_recover(&observed->alone, observed->series.cause != CAUSE_REQUESTS,
                              context->now_ms);
        observed_reset_outcomes(observed);
    } else if (!observed->config.rules->is_open_set ||
               local_breaker_wants_probe(&observed->alone, context->now_ms)) {
        run_series(observer, observed, PROBE_ALONE, context);
    } else {
        observed->series.active_ms = context->now_ms;
    }
}

static void end_local_eject(struct observer *observer, struct observed *observed,
                            const struct observer_time *time)
{
    const uint64_t came_ms = observed->came_ms;

    if (observed->is_cut) {
        egress_release_service(observer, observed, time);
        return;
    }
    observed_reset_outcomes(observed);
    observed->came_ms = came_ms;
}

/* Probes keep the local ejection and its vote up to date. */
static void update_local_eject(struct observer *observer, struct observed *observed,
                               bool is_good, const struct observer_time *time)
{
    if (observed->is_by_check || !local_eject_is_on(&observed->local_eject, time->now_ms))
        return;
    if (!is_good)
        observed->failed_ms = time->now_ms;
    local_eject_tried(&observed->local_eject, observed->config.rules, is_good,
                      time->now_ms);
    if (is_good && !local_eject_is_on(&observed->local_eject, time->now_ms))
        end_local_eject(observer, observed, time);
}

/* The Service has responded, so from now on only its own verdict keeps it out. */
static void end_cut(struct observed *observed, enum source source, uint64_t now_ms)
{
    if (source != SOURCE_RECORD || !observed->is_cut)
        return;
    observed->is_cut = false;
    observed->freed_ms = now_ms;
}

/* ---- the turn ---- */

void observed_series_ended(struct observer *observer, struct observed *observed,
                           const struct probe *probe, enum observer_outcome outcome,
                           const struct observer_time *time)
{
    const struct series_context context = context_of(observer, observed, time->now_ms);
    const enum source source = source_of(observed, time->now_ms);
    const bool has_failed = outcome == OBSERVER_BAD || outcome == OBSERVER_UNREACHABLE;

    if (outcome == OBSERVER_BAD && probe->is_call && observed->is_unreachable)
        outcome = OBSERVER_UNREACHABLE;
    if (outcome == OBSERVER_VOID || outcome == OBSERVER_UNREACHABLE)
        observed->barred = 0;
    if (!observed->series.has_begun)
        return;
    if (!probe->is_call) {
        series_checked(&observed->series, outcome, &context);
        if (source == SOURCE_LOCAL_EJECT && outcome == OBSERVER_UNREACHABLE)
            update_local_eject(observer, observed, false, time);
        return;
    }
    series_tried(&observed->series, outcome, &context);
    /* Any response shows that the region's path reaches the Service. */
    if (outcome == OBSERVER_GOOD || outcome == OBSERVER_BAD) {
        if (source == SOURCE_LOCAL_EJECT && observed->is_cut)
            observed->series.has_passed = true;
        end_cut(observed, source, time->now_ms);
    }
    if (probe->kind == PROBE_LEASE && has_failed)
        observed->lease.has_failed_trial = true;
    if (source == SOURCE_LOCAL_EJECT && outcome != OBSERVER_VOID)
        update_local_eject(observer, observed, !has_failed, time);
    if (source == SOURCE_ALONE && has_failed && observed->series.cause == CAUSE_REQUESTS &&
        observed->config.rules->is_open_set)
        local_breaker_probed(&observed->alone, observed->config.rules, false,
                             &observer->rng, time->now_ms);
}

/* A check has its own timeout, so one that is overdue was held up by this node. */
static void end_overdue(struct observer *observer, struct observed *observed,
                        const struct series_context *context,
                        const struct observer_time *time)
{
    const struct probe probe = observed->probe;

    observed->probe = (struct probe){.kind = PROBE_NONE};
    if (!probe.is_of_series || !probe.is_call || !observed->series.has_begun)
        return;
    if (probe.timeout_ms >= observed->config.request_ms) {
        observed_series_ended(observer, observed, &probe, OBSERVER_BAD, time);
        return;
    }
    series_abandon(&observed->series, context);
    if (source_of(observed, time->now_ms) == SOURCE_LOCAL_EJECT)
        update_local_eject(observer, observed, false, time);
}

/* Regular checks pause while a Service is out, so their last results are about the outage.
 * An endpoint that this node has ejected has its own series. The votes are withdrawn in
 * this turn, or the arbiter might still eject an endpoint on them. */
static void forget_endpoint_checks(struct observer *observer, struct observed *service,
                                   const struct observer_time *time)
{
    list_each (&service->endpoints, link) {
        struct observed *endpoint = container_of(link, struct observed, sibling);
        if (!endpoint->series.has_begun) {
            /* If the withdrawal comes too late, is_back() outweighs the verdict. */
            if (endpoint->vote.vote == VOTE_BAD)
                endpoint->back_ms = time->now_ms;
            endpoint->check = CHECK_NONE;
            endpoint->local_eject = (struct local_eject){0};
            vote_turn(observer, endpoint, time);
        }
    }
}

void observed_series_turn(struct observer *observer, struct observed *observed,
                          const struct observer_time *time)
{
    const enum source source = source_of(observed, time->now_ms);
    struct series *series = &observed->series;

    if (observed->is_look_due && observed->probe.kind == PROBE_NONE &&
        observed->lease.epoch == 0)
        probe_look(observer, observed, time);
    if (source == SOURCE_NONE && observed->was_out)
        forget_endpoint_checks(observer, observed, time);
    observed->was_out = source != SOURCE_NONE;
    if (source == SOURCE_NONE)
        *series = (struct series){0};
    if (source == SOURCE_NONE && observed->lease.epoch == 0 &&
        observed->probe.kind == PROBE_NONE)
        return;
    const struct series_context context = context_of(observer, observed, time->now_ms);
    if (observed->probe.kind != PROBE_NONE && time->now_ms >= observed->probe.until_ms)
        end_overdue(observer, observed, &context, time);
    if (source != SOURCE_NONE) {
        const bool has_just_tripped = !series->has_begun && source == SOURCE_LOCAL_EJECT;
        if (!series->has_begun)
            begin_series(observed, source, &context);
        /* Requests that were let through in doubt stand in for trials. */
        if (series->is_in_doubt &&
            (observed->good > 0 || (observed->bad > 0 && !observed->is_unreachable)))
            end_cut(observed, source, time->now_ms);
        /* The trip rules have already weighed the successes of that turn. */
        if (!has_just_tripped || !series_takes_any_success(series, &context))
            series_count(series, observed->good, observed->bad, observed->is_unreachable,
                         &context);
        if (context.is_wanted && !context.is_endpoint)
            series_expect_trial(series, time->now_ms);
        if (passes_unchecked(observed, source, &context))
            series->has_passed = true;
        begin_doubt(observed, &context);
    }
    observer->open_counted += source == SOURCE_RECORD;
    if (observed->lease.epoch != 0) {
        observed->lease.waiting_ms = 0;
        hold_lease(observer, observed, &context, time);
    } else if (source == SOURCE_RECORD) {
        repeat_release(observer, observed, time->now_ms);
        await_lease(observer, observed, &context, time);
    } else if (source == SOURCE_ALONE) {
        turn_alone(observer, observed, &context);
    } else if (source == SOURCE_LOCAL_EJECT && series->has_passed) {
        end_local_eject(observer, observed, time);
    } else if (source == SOURCE_LOCAL_EJECT) {
        run_series(observer, observed, PROBE_TRIAL, &context);
    }
}
