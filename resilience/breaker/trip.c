/* The default thresholds are chosen so that chance does not cross them. If 80 % of the
 * requests fail at random, 5 failures in a row are common and 20 happen every few hundred
 * requests, but 60 happen about once in three million. So a run has to be longer if it
 * follows other failures closely (window.is_flaky), and it has to last for some time. */
#include "resilience/breaker/trip.h"

#include "base/injected_bug.h"

#include <stdlib.h>

#define REFUSE_AFTER_MS   1000 /* failed requests must last this long to open a breaker */
#define DIVERT_AFTER_MS   500  /* the same to divert, and for flaky connections */
#define CONNECT_AFTER_MS  400  /* the same if connections fail after steady successes */
#define ROUTE_RECENT_MS   2000 /* a route success this recent prevents diverting */
#define FLAKY_RUN_FACTOR  3    /* times minRequests */
#define SIBLING_SUCCESSES 3    /* in a row, if the sibling has had no failure */
#define SIBLING_FLAWLESS  50   /* successes without any failure in the window */
#define LONE_RUN          3    /* failures in a row, if the Service has had no others */
#define OUTLIER_RATIO     5000 /* of an endpoint's requests, if a sibling succeeds */
#define OUTLIER_RATIO_LOW 2000 /* the same if a sibling is flawless */

/* ---- thresholds ---- */

static bool has_ratio(const struct window_sum *sum, const struct breaker_rules *rules,
                      uint32_t ratio)
{
    return sum->weighed_requests >= rules->min_requests &&
           (uint64_t)sum->weighed_failures * GW_SHARE_ALL >=
               (uint64_t)sum->weighed_requests * ratio;
}

/* For failures that do not depend on the client, or that something else confirms. */
static struct window_sum ignoring_clients(struct window_sum sum)
{
    sum.weighed_requests = sum.requests;
    sum.weighed_failures = sum.failures;
    sum.is_run_mixed = true;
    sum.is_one_client = false;
    return sum;
}

/* Cluster.verdicts.clientShare: 100% lets one client provide all the evidence. */
static struct window_sum weigh(struct window_sum sum, const struct breaker_rules *rules,
                               bool is_confirmed)
{
    return is_confirmed || rules->client_share >= GW_SHARE_ALL ||
                   (sum.unreachable > 0 && sum.unreachable * 2 >= sum.failures) ||
                   GW_INJECTED_BUG("one-client-trips")
               ? ignoring_clients(sum)
               : sum;
}

static bool has_set_thresholds(const struct breaker_rules *rules)
{
    return !rules->trip.has_default_ratio || !rules->trip.has_default_run;
}

/* Applies only the thresholds that the user has set. */
static bool crosses_set_thresholds(const struct window_sum *sum,
                                   const struct breaker_rules *rules)
{
    const bool is_quiet = sum->requests < rules->min_requests;

    /* One client must not provide the volume that makes a few old failures count. */
    if (!is_quiet && sum->weighed_requests < rules->min_requests && !sum->is_run_mixed)
        return false;
    return !(is_quiet ? rules->trip.has_default_run : rules->trip.has_default_ratio) &&
           window_sum_is_bad(sum, rules);
}

/* A ratio that the user has set is the only rule once there are enough requests. */
static bool defaults_apply(const struct window_sum *sum, const struct breaker_rules *rules)
{
    return rules->trip.has_default_ratio ||
           (rules->trip.has_default_run && sum->requests < rules->min_requests);
}

static uint32_t run_to_refuse(const struct window *window,
                              const struct breaker_rules *rules)
{
    return rules->min_requests * (window->is_flaky ? FLAKY_RUN_FACTOR : 1);
}

static uint32_t run_to_divert(const struct window *window,
                              const struct breaker_rules *rules)
{
    return window->is_flaky && rules->min_requests > rules->consecutive
               ? rules->min_requests
               : rules->consecutive;
}

/* Whether the share of failures is above `ratio` by two standard deviations. */
static bool is_surely_above(const struct window_sum *sum, uint32_t ratio)
{
    const double share = (double)ratio / GW_SHARE_ALL, requests = sum->weighed_requests;
    const double excess = sum->weighed_failures - share * requests;

    return excess > 0 && excess * excess >= 4 * requests * share * (1 - share);
}

/* The default rule for a Service or a route. */
static enum trip nearly_all_fail(const struct window *window, const struct window_sum *sum,
                                 const struct breaker_rules *rules, uint64_t now_ms)
{
    if (!defaults_apply(sum, rules) || sum->is_one_client)
        return TRIP_NONE;
    if (rules->trip.has_default_ratio && now_ms >= window->first_ms + REFUSE_AFTER_MS &&
        is_surely_above(sum, rules->ratio))
        return TRIP_FULL;
    if (!sum->is_run_mixed || window->run < run_to_refuse(window, rules) ||
        now_ms < window->run_ms + REFUSE_AFTER_MS)
        return TRIP_NONE;
    return window->run >= rules->min_requests * FLAKY_RUN_FACTOR ? TRIP_FULL : TRIP_VOTE;
}

/* ---- the endpoints of a Service ---- */

static uint32_t callable_of(const struct observed *observed)
{
    return observed->config.callable > 0 ? observed->config.callable
                                         : observed->config.rules->endpoints;
}

static bool is_recent(uint64_t at_ms, uint32_t span_ms, uint64_t now_ms)
{
    return at_ms != 0 && now_ms < at_ms + span_ms;
}

/* Whether the endpoint shows that the Service can respond. */
static bool is_succeeding(const struct window *window, const struct breaker_rules *rules,
                          uint64_t now_ms)
{
    return window->streak >= (is_recent(window->bad_ms, rules->window_ms, now_ms)
                                  ? WINDOW_STEADY
                                  : SIBLING_SUCCESSES);
}

/* An operator's hold is no evidence that the endpoint fails, nor is the wait for the first
 * probe after it. A panic sends requests to such an endpoint, and it may serve them. */
static bool is_out_by_operator(const struct observed *endpoint)
{
    return endpoint->record != NULL && breaker_is_out(endpoint->record) &&
           !breaker_is_found_out(endpoint->record);
}

static void survey_endpoint(struct survey *survey, const struct observed *endpoint,
                            uint64_t now_ms)
{
    const struct breaker_rules *rules = endpoint->config.rules;
    const struct window *window = &endpoint->window;
    const bool is_down = observed_has_fallen(endpoint, now_ms) ||
                         (observed_is_out(endpoint) && !observed_is_drained(endpoint));
    const bool is_away = observed_is_kept_away(endpoint, now_ms);

    survey->drained += observed_is_drained(endpoint);
    survey->down +=
        observed_has_fallen(endpoint, now_ms) || (is_down && !is_out_by_operator(endpoint));
    survey->unreachable +=
        is_down || (window->run_unreachable > 0 && !observed_is_drained(endpoint));
    survey->tried +=
        is_down || is_away || is_recent(window->bad_ms, rules->window_ms, now_ms);
    if (is_away)
        return;
    survey->run += window->run;
    if (window->run > 0 && window->run_ms < survey->run_ms)
        survey->run_ms = window->run_ms;
    if (is_succeeding(window, rules, now_ms) && window->good_ms > survey->succeeding_ms)
        survey->succeeding_ms = window->good_ms;
    survey->has_flawless |= window_successes(window, now_ms) >= SIBLING_FLAWLESS &&
                            !is_recent(window->bad_ms, rules->window_ms, now_ms);
}

/* A route with traffic either fails, or counts as healthy. */
static void survey_route(struct survey *survey, const struct observed *route,
                         uint64_t now_ms)
{
    const struct breaker_rules *rules = route->config.rules;
    const struct window *window = &route->window;

    if (observed_is_out(route) || local_eject_is_on(&route->local_eject, now_ms) ||
        (window->run >= rules->consecutive &&
         is_recent(window->bad_ms, rules->window_ms, now_ms))) {
        survey->failing_routes++;
    } else if (is_recent(window->good_ms, rules->window_ms, now_ms)) {
        survey->healthy_routes++;
        if (window->run == 0 && window->good_ms > survey->healthy_route_ms)
            survey->healthy_route_ms = window->good_ms;
    }
}

/* Cached within a turn, because a Service may have thousands of endpoints. */
static const struct survey *survey_of(const struct observer *observer,
                                      struct observed *service, uint64_t now_ms)
{
    struct survey *survey = &service->survey;

    if (survey->turn == observer->turn)
        return survey;
    *survey = (struct survey){.turn = observer->turn,
                              .run_ms = now_ms,
                              .healthy_route_ms = service->untracked_good_ms};
    list_each (&service->endpoints, link)
        survey_endpoint(survey, container_of(link, struct observed, sibling), now_ms);
    list_each (&service->routes, link)
        survey_route(survey, container_of(link, struct observed, sibling), now_ms);
    survey->healthy_routes +=
        is_recent(service->untracked_good_ms, service->config.rules->window_ms, now_ms);
    return survey;
}

/* Whether `count` covers every endpoint that could get requests. */
static bool are_all(uint32_t count, const struct survey *survey,
                    const struct observed *observed)
{
    return count > 0 && count + survey->drained >= callable_of(observed);
}

/* Appends the windows of the endpoints that are avoided, or of those that are not, to the
 * scratch array at `from`. Returns the new end. */
static size_t gather(struct observer *observer, struct observed *service, bool is_away,
                     size_t from, uint64_t now_ms)
{
    list_each (&service->endpoints, link) {
        const struct observed *endpoint = container_of(link, struct observed, sibling);
        if (!observed_is_drained(endpoint) &&
            observed_is_kept_away(endpoint, now_ms) == is_away)
            observer->scratch[from++] = &endpoint->window;
    }
    return from;
}

/* Thresholds that the user has set apply to the better half of the endpoints, because
 * ejection deals with the other half. Endpoints without requests are among the better ones.
 * Ejected endpoints are used only to fill the half, and drained ones never. */
static struct window_sum sum_better_half(struct observer *observer,
                                         struct observed *service, uint64_t now_ms)
{
    const struct breaker_rules *rules = service->config.rules;
    size_t known = 0, drained = 0;

    list_each (&service->endpoints, link) {
        known++;
        drained += observed_is_drained(container_of(link, struct observed, sibling));
    }
    if (known > observer->scratch_count) {
        const struct window **more =
            realloc(observer->scratch, known * sizeof(const struct window *));
        if (more == NULL)
            return (struct window_sum){0};
        observer->scratch = more;
        observer->scratch_count = known;
    }
    size_t all = callable_of(service) > known ? callable_of(service) : known;
    size_t left = all - drained;
    size_t half = left < 2 ? left : left / 2, silent = all - known;
    size_t wanted = half > silent ? half - silent : 0;
    size_t called = gather(observer, service, false, 0, now_ms);
    size_t count = window_better(observer->scratch, called, wanted, now_ms);
    size_t away = gather(observer, service, true, count, now_ms) - count;
    count += window_better(observer->scratch + count, away, wanted - count, now_ms);
    return window_sum(observer->scratch, count, rules, now_ms);
}

/* ---- an endpoint ---- */

bool trip_may_eject(const struct observed *endpoint, uint64_t now_ms)
{
    const struct breaker_rules *rules = endpoint->config.rules;
    uint64_t out = 1;

    list_each (&endpoint->service->endpoints, link) {
        const struct observed *other = container_of(link, struct observed, sibling);
        out += other != endpoint && observed_is_kept_away(other, now_ms);
    }
    return out * GW_SHARE_ALL <= (uint64_t)rules->endpoints * rules->ejected_max &&
           (out < callable_of(endpoint) || rules->ejected_max == GW_SHARE_ALL);
}

void trip_blame_endpoint(struct observed *endpoint)
{
    window_clear(&endpoint->service->window);
    list_each (&endpoint->service->routes, link)
        window_clear(&container_of(link, struct observed, sibling)->window);
}

/* Whether another endpoint has succeeded since this one began to fail, and so has the route
 * of its last failure. */
static bool do_siblings_succeed(const struct observed *endpoint,
                                const struct survey *survey)
{
    const uint64_t since_ms = endpoint->window.run_ms;

    if (endpoint->window.run == 0 || survey->succeeding_ms < since_ms)
        return false;
    list_each (&endpoint->service->routes, link) {
        const struct observed *route = container_of(link, struct observed, sibling);
        if (route->order == endpoint->failed_route)
            return route->window.good_ms >= since_ms;
    }
    return true;
}

/* Whether every endpoint in use has been failing, on all routes that have traffic. */
static bool do_all_in_use_fail(const struct observed *service, const struct survey *survey,
                               uint64_t now_ms)
{
    return survey->run >= service->config.rules->consecutive &&
           now_ms >= survey->run_ms + DIVERT_AFTER_MS &&
           !is_recent(service->good_ms, DIVERT_AFTER_MS, now_ms) &&
           !is_recent(survey->healthy_route_ms, ROUTE_RECENT_MS, now_ms);
}

/* Endpoints in a farther locality get no requests while nearer ones are in use, so the only
 * way to learn whether they succeed is to divert requests to them. */
static bool should_try_standby(const struct observed *endpoint,
                               const struct window_sum *sum, const struct survey *survey,
                               uint64_t now_ms)
{
    const struct breaker_rules *rules = endpoint->config.rules;

    return endpoint->config.has_standby && survey->tried < callable_of(endpoint) &&
           sum->run > 0 && (sum->is_run_mixed || sum->is_one_client) &&
           survey->run >= run_to_divert(&endpoint->window, rules) &&
           do_all_in_use_fail(endpoint->service, survey, now_ms);
}

/* A short run is no coincidence if it is the only failure among many requests. A longer run
 * would also take long to form, because the balancer already avoids the endpoint. */
static bool is_lone_run(const struct observed *endpoint, const struct window_sum *sum,
                        const struct survey *survey, uint64_t now_ms)
{
    const struct breaker_rules *rules = endpoint->config.rules;

    return !has_set_thresholds(rules) && sum->run >= LONE_RUN && sum->is_run_mixed &&
           sum->failures == sum->run && sum->unreachable == 0 && survey->tried == 1 &&
           window_successes(&endpoint->service->window, now_ms) >= SIBLING_FLAWLESS;
}

static bool is_outlier(const struct observed *endpoint, const struct window_sum *sum,
                       const struct survey *survey)
{
    const struct breaker_rules *rules = endpoint->config.rules;

    if (crosses_set_thresholds(sum, rules))
        return true;
    if (!defaults_apply(sum, rules))
        return false;
    return has_ratio(sum, rules,
                     survey->has_flawless ? OUTLIER_RATIO_LOW : OUTLIER_RATIO) ||
           (sum->run >= run_to_divert(&endpoint->window, rules) &&
            (sum->is_run_mixed || sum->is_one_client));
}

static enum trip evaluate_endpoint(struct observer *observer, struct observed *endpoint,
                                   uint64_t now_ms)
{
    const struct breaker_rules *rules = endpoint->config.rules;
    const struct window *window = &endpoint->window;
    const struct window_sum sum = weigh(endpoint->sum, rules, false);

    if ((uint64_t)rules->endpoints * rules->ejected_max < GW_SHARE_ALL)
        return TRIP_NONE;
    if (endpoint->is_unreachable &&
        ((!sum.is_one_client && crosses_set_thresholds(&sum, rules)) ||
         (defaults_apply(&sum, rules) &&
          window->run_unreachable >= run_to_divert(window, rules))))
        return TRIP_FULL;
    const struct survey *survey = survey_of(observer, endpoint->service, now_ms);
    if ((is_outlier(endpoint, &sum, survey) ||
         is_lone_run(endpoint, &sum, survey, now_ms)) &&
        do_siblings_succeed(endpoint, survey))
        return sum.is_one_client ? TRIP_DIVERT : TRIP_FULL;
    return should_try_standby(endpoint, &sum, survey, now_ms) ? TRIP_DIVERT : TRIP_NONE;
}

/* ---- a route ---- */

static enum trip evaluate_route(struct observer *observer, struct observed *route,
                                uint64_t now_ms)
{
    const struct breaker_rules *rules = route->config.rules;
    const struct survey *survey = survey_of(observer, route->service, now_ms);
    const struct window_sum sum =
        weigh(route->sum, rules, are_all(survey->down, survey, route));

    if (!sum.is_one_client && crosses_set_thresholds(&sum, rules) &&
        sum_better_half(observer, route->service, now_ms).failures > 0)
        return TRIP_FULL;
    return nearly_all_fail(&route->window, &sum, rules, now_ms);
}

/* ---- a Service ---- */

/* The default rule for connection failures. */
static bool is_unreachable(const struct observed *service, const struct survey *survey,
                           uint64_t now_ms)
{
    const struct breaker_rules *rules = service->config.rules;
    const struct window *window = &service->window;

    if (!defaults_apply(&service->sum, rules) ||
        !are_all(survey->unreachable, survey, service))
        return false;
    if (window->is_flaky)
        return window->run_unreachable >= run_to_refuse(window, rules) &&
               now_ms >= window->run_ms + DIVERT_AFTER_MS;
    return window->run_unreachable >= rules->consecutive &&
           (service->sum.requests < rules->min_requests ||
            now_ms >= window->run_ms + CONNECT_AFTER_MS);
}

/* One failing route never opens a Service that has several. By default, neither do any
 * number of them while another route succeeds. */
static bool do_most_routes_fail(const struct observed *service, const struct survey *survey)
{
    if (list_is_empty(&service->routes) || GW_INJECTED_BUG("route-trips-service"))
        return true;
    return survey->failing_routes >= 2 &&
           (has_set_thresholds(service->config.rules)
                ? survey->failing_routes > survey->healthy_routes
                : survey->healthy_routes == 0);
}

/* Diverting has not helped if the endpoints that got the requests fail too. */
static void end_diversions(struct observed *service)
{
    list_each (&service->endpoints, link) {
        struct observed *endpoint = container_of(link, struct observed, sibling);
        if (endpoint->is_diverted) {
            endpoint->local_eject = (struct local_eject){0};
            endpoint->is_shut = endpoint->is_diverted = false;
        }
    }
}

static enum trip evaluate_service(struct observer *observer, struct observed *service,
                                  uint64_t now_ms)
{
    const struct breaker_rules *rules = service->config.rules;

    service->survey.turn = 0; /* its endpoints and routes may have tripped in this turn */
    const struct survey *survey = survey_of(observer, service, now_ms);
    const bool is_confirmed = are_all(survey->down, survey, service);

    if (survey->tried >= callable_of(service) &&
        do_all_in_use_fail(service, survey, now_ms))
        end_diversions(service);
    if (!rules->is_enabled)
        return TRIP_NONE;
    if (service->is_unreachable && is_unreachable(service, survey, now_ms))
        return TRIP_FULL;
    if (has_set_thresholds(rules)) {
        const struct window_sum half = sum_better_half(observer, service, now_ms);
        const struct window_sum sum = weigh(half, rules, is_confirmed);

        if (!sum.is_one_client && crosses_set_thresholds(&sum, rules) &&
            (sum.unreachable * 2 >= sum.failures || do_most_routes_fail(service, survey))) {
            service->sum = half;
            return TRIP_FULL;
        }
    }
    if (service->is_unreachable && !are_all(survey->tried, survey, service))
        return TRIP_NONE;
    const struct window_sum sum = weigh(service->sum, rules, is_confirmed);
    return do_most_routes_fail(service, survey)
               ? nearly_all_fail(&service->window, &sum, rules, now_ms)
               : TRIP_NONE;
}

enum trip trip_evaluate(struct observer *observer, struct observed *observed,
                        uint64_t now_ms)
{
    const struct window *window = &observed->window;
    const struct breaker_rules *rules = observed->config.rules;

    observed->sum = window_sum(&window, 1, rules, now_ms);
    if (observed_is_endpoint(observed))
        return evaluate_endpoint(observer, observed, now_ms);
    if (observed_is_route(observed))
        return rules->is_enabled ? evaluate_route(observer, observed, now_ms) : TRIP_NONE;
    return evaluate_service(observer, observed, now_ms);
}
