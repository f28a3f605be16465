#include "resilience/breaker/probe_series.h"

#define CHECK_EVERY_MS      250
#define CHECK_EVERY_MANY_MS 400
/* The kernel repeats a lost SYN only after a second, so a new connection finds the upstream
 * sooner. Every FULL_CONNECT_EVERY-th check waits for the whole timeout, in case the
 * upstream is that far away. */
#define SHORT_CONNECT_MS   400
#define FULL_CONNECT_EVERY 16

/* If requests could not connect but a check can, a trial is hardly needed. It would only
 * show a TLS failure, or a separate health port that is up before the main one. */
#define CONNECTED_IDLE_MS 300
/* After this many failed trials in a row, a check that only connects is no longer
 * trusted. */
#define CONNECTED_TRIALS 2

#define SHORT_OFFER_MS    200
#define PAUSE_FIRST_MS    250  /* after a failed trial; doubles */
#define PAUSE_MAX_MS      1000 /* while requests are refused */
#define SERVICE_TRIAL_MS  2000 /* the most that a hung trial delays the next one */
#define ENDPOINT_TRIAL_MS 10000

static bool has_check(const struct series_context *context)
{
    return context->config->check != OBSERVER_CHECK_NONE;
}

bool series_is_down(const struct series *series)
{
    return series->cause == CAUSE_UNREACHABLE || series->cause == CAUSE_UNHEALTHY;
}

static bool has_connected(const struct series *series)
{
    return series->cause == CAUSE_CONNECTIONS && series->has_passed_check;
}

bool series_is_idle(const struct series *series, uint64_t now_ms)
{
    return now_ms >=
           series->active_ms + (has_connected(series) ? CONNECTED_IDLE_MS : SERIES_IDLE_MS);
}

/* The next request at the lease holder may be a second away. Once a check has connected,
 * waiting for it would make the other nodes refuse requests that the upstream can serve. */
void series_expect_trial(struct series *series, uint64_t now_ms)
{
    if (has_connected(series) && series->failed_trials < CONNECTED_TRIALS)
        return;
    if (series->active_ms < now_ms)
        series->active_ms = now_ms;
}

void series_set_cause(struct series *series, enum breaker_cause cause,
                      const struct series_context *context)
{
    series->cause = cause;
    if (series_is_down(series) && !has_check(context)) /* the checks were switched off */
        series->cause = CAUSE_CONNECTIONS;
}

void series_begin(struct series *series, enum breaker_cause cause, uint64_t trial_ms,
                  const struct series_context *context)
{
    *series = (struct series){.has_begun = true,
                              .trial_ms = trial_ms,
                              .active_ms = context->now_ms,
                              .failing_ms = context->now_ms,
                              .is_check_due = true};
    series_set_cause(series, cause, context);
}

/* A user who has set the open time expects a trial to be waited for. */
static uint32_t trial_timeout_ms(const struct series_context *context)
{
    const struct observer_service *config = context->config;
    const uint32_t limit_ms = context->is_endpoint ? ENDPOINT_TRIAL_MS : SERVICE_TRIAL_MS;

    return config->rules->is_open_set || config->request_ms < limit_ms ? config->request_ms
                                                                       : limit_ms;
}

uint32_t series_longest_ms(const struct series_context *context)
{
    const uint32_t trial_ms = trial_timeout_ms(context);
    const uint32_t check_ms = context->config->rules->probe_timeout_ms;

    return trial_ms > check_ms ? trial_ms : check_ms;
}

static bool plan_check(struct series *series, const struct series_context *context,
                       struct series_probe *ret_probe)
{
    const bool is_short =
        (series->cause == CAUSE_UNREACHABLE || series->cause == CAUSE_CONNECTIONS) &&
        series->successes == 0 && (series->failed_checks + 1) % FULL_CONNECT_EVERY != 0;

    if (context->now_ms < series->check_ms)
        return false;
    series->check_ms =
        context->now_ms + (context->is_one_of_many ? CHECK_EVERY_MANY_MS : CHECK_EVERY_MS);
    *ret_probe =
        (struct series_probe){.timeout_ms = context->config->rules->probe_timeout_ms,
                              .connect_ms = is_short ? SHORT_CONNECT_MS : 0};
    return true;
}

static bool plan_trial(const struct series *series, const struct series_context *context,
                       struct series_probe *ret_probe)
{
    if (context->now_ms < series->trial_ms)
        return false;
    *ret_probe = (struct series_probe){
        .is_trial = true,
        .offer_ms = series->cause == CAUSE_REQUESTS ? SERIES_OFFER_MS : SHORT_OFFER_MS,
        .timeout_ms = trial_timeout_ms(context)};
    /* Without a check, trials stand in for connection attempts. */
    if (series->cause == CAUSE_CONNECTIONS && !has_check(context))
        ret_probe->timeout_ms = SHORT_CONNECT_MS - SHORT_OFFER_MS;
    return true;
}

bool series_next(struct series *series, const struct series_context *context,
                 struct series_probe *ret_probe)
{
    series_set_cause(series, series->cause, context);
    if (series->has_passed)
        return false;
    if (!series_is_down(series)) {
        if (has_check(context) &&
            (series->is_check_due || series_is_idle(series, context->now_ms)))
            return plan_check(series, context, ret_probe);
        return plan_trial(series, context, ret_probe);
    }
    /* The check may be wrong, and must not keep a whole Service out that would serve. */
    if (series->cause == CAUSE_UNHEALTHY && !context->is_endpoint && context->is_wanted &&
        !series->is_check_due && series->successes == 0 &&
        plan_trial(series, context, ret_probe))
        return true;
    return plan_check(series, context, ret_probe);
}

static void succeed(struct series *series, uint32_t count, uint32_t needed)
{
    series->successes += count;
    series->has_passed = series->has_passed || series->successes >= needed;
}

bool series_has_default_rules(const struct breaker_rules *rules)
{
    return rules->trip.has_default_ratio && rules->trip.has_default_run &&
           !rules->is_open_set && rules->probes_down == 1;
}

bool series_ends_at_first_success(const struct series_context *context)
{
    return !context->is_endpoint && series_has_default_rules(context->config->rules);
}

bool series_takes_any_success(const struct series *series,
                              const struct series_context *context)
{
    return series->has_begun && series->cause == CAUSE_REQUESTS &&
           series_ends_at_first_success(context);
}

static uint32_t requests_needed(const struct series *series,
                                const struct series_context *context)
{
    const struct breaker_rules *rules = context->config->rules;

    return series->cause == CAUSE_CONNECTIONS || series_ends_at_first_success(context)
               ? rules->probes_down
               : rules->probes;
}

void series_checked(struct series *series, enum observer_outcome outcome,
                    const struct series_context *context)
{
    if (outcome == OBSERVER_VOID) {
        series->is_check_due = false;
        return;
    }
    series->has_passed_check = outcome == OBSERVER_GOOD;
    if (outcome != OBSERVER_GOOD) {
        if (!series_is_down(series))
            series->trial_ms = context->now_ms + PAUSE_MAX_MS;
        series->cause =
            outcome == OBSERVER_UNREACHABLE ? CAUSE_UNREACHABLE : CAUSE_UNHEALTHY;
        series->is_in_doubt = series->is_in_doubt && outcome != OBSERVER_UNREACHABLE;
        series->successes = 0;
        series->failed_checks++;
    } else if (series_is_down(series) || series_is_idle(series, context->now_ms)) {
        succeed(series, 1, context->config->rules->probes_down);
        series->check_ms = context->now_ms;
    }
    series->is_check_due = false;
}

static uint64_t pause_ms(const struct series *series, const struct series_context *context)
{
    const uint32_t doublings = series->failed_trials < 16 ? series->failed_trials : 16;
    const uint64_t doubled_ms = (uint64_t)PAUSE_FIRST_MS << doublings;
    uint64_t max_ms = context->config->rules->open_max_ms;

    if (series->cause == CAUSE_CONNECTIONS && !has_check(context))
        return PAUSE_FIRST_MS;
    if (!context->is_endpoint && max_ms > PAUSE_MAX_MS)
        max_ms = PAUSE_MAX_MS;
    return doubled_ms < max_ms ? doubled_ms : max_ms;
}

/* A node counts only its own trials, so each new lease holder would restart the backoff.
 * Doubled pauses are about as long as the failure has lasted, and all nodes know that time.
 * This is only for endpoints, because waiting for one refuses no request. */
static uint64_t pause_after_failure_ms(const struct series *series,
                                       const struct series_context *context)
{
    const struct breaker_rules *rules = context->config->rules;
    const uint64_t own_ms = pause_ms(series, context);
    const uint64_t lasted_ms = context->now_ms - series->failing_ms;

    if (!context->is_endpoint || series->cause != CAUSE_REQUESTS || rules->is_open_set ||
        lasted_ms < own_ms)
        return own_ms;
    return lasted_ms < rules->open_max_ms ? lasted_ms : rules->open_max_ms;
}

static void fail_request(struct series *series, bool is_unreachable,
                         const struct series_context *context)
{
    if (series->has_served && !is_unreachable && series_takes_any_success(series, context))
        return;
    series->successes = 0;
    series->has_passed = series->has_served = series->is_in_doubt = false;
    if (!series_is_down(series))
        series->cause = is_unreachable ? CAUSE_CONNECTIONS : CAUSE_REQUESTS;
}

void series_tried(struct series *series, enum observer_outcome outcome,
                  const struct series_context *context)
{
    if (outcome == OBSERVER_VOID) {
        series->is_check_due = series_is_down(series);
        return;
    }
    if (outcome == OBSERVER_GOOD) {
        if (series_is_down(series))
            series->cause = CAUSE_REQUESTS;
        series->failed_trials = 0;
        series->active_ms = series->failing_ms = context->now_ms;
        if (!series->is_in_doubt) /* else series_count() counts it */
            succeed(series, 1, requests_needed(series, context));
        return;
    }
    fail_request(series, outcome == OBSERVER_UNREACHABLE, context);
    series->has_abandoned = false;
    series->is_check_due = true;
    series->trial_ms = series->active_ms =
        context->now_ms + pause_after_failure_ms(series, context);
    series->failed_trials++;
}

void series_abandon(struct series *series, const struct series_context *context)
{
    series->has_abandoned = series->is_check_due = true;
    series->active_ms = context->now_ms;
    if (context->is_endpoint || series_is_down(series))
        series->trial_ms = series->active_ms = context->now_ms + pause_ms(series, context);
    series->failed_trials++;
}

/* With thresholds that the user has set, requests that were in flight when the series began
 * are no evidence: of an upstream that fails half of them, the other half would end it. */
void series_count(struct series *series, uint32_t good, uint32_t bad, bool is_unreachable,
                  const struct series_context *context)
{
    if (good > 0 && series_takes_any_success(series, context)) {
        series->has_passed = series->has_served = true;
        return;
    }
    if (!series->is_in_doubt && !series->has_abandoned && !series->has_passed)
        return;
    if (bad > good) {
        fail_request(series, is_unreachable, context);
    } else if (good > 0) {
        series->is_in_doubt = true;
        succeed(series, good, requests_needed(series, context));
    }
}
