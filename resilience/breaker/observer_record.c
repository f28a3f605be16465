/* Records the outcomes of requests in the windows of endpoints, routes and Services. The
 * next turn evaluates them (observer_eval.c). */
#include "resilience/breaker/observer_internal.h"

/* This many routes of a Service get a key on success alone, so that this node can vote that
 * they are healthy. Further ones get a key with their first failure. */
#define ROUTES_TRACKED 16

static void enter(struct observed *observed, const struct observer_outcomes *news,
                  uint64_t now_ms)
{
    const struct breaker_rules *rules = observed->config.rules;
    struct window *window = &observed->window;
    /* Failures lose their client and kind when a worker's ring is full. One client can
     * fill it, so they are taken to continue the failures before them. */
    const bool is_known = news->client != 0;
    const uint64_t client = is_known ? news->client : window->last_client;

    window_good(window, rules, news->good, news->well, now_ms);
    if (news->good > 0)
        observed->good_ms = now_ms;
    if (news->bad == 0)
        return;
    if (is_known || window->last_client == 0)
        observed->is_unreachable = news->kind == FAILURE_CONNECT;
    if (observed->is_unreachable) {
        window_unreachable(window, rules, news->bad, client, now_ms);
        observed->unreachable_ms = now_ms;
        return;
    }
    window_bad(window, rules, news->bad, client, now_ms);
    if (client != observed->errors.client)
        observed->errors.other_ms = observed->errors.at_ms;
    observed->errors.client = client;
    observed->errors.at_ms = now_ms;
}

static void count(struct observed *observed, const struct observer_outcomes *news,
                  uint64_t now_ms)
{
    struct observer_outcomes entered = *news;

    /* For a Service or a route, a 5xx that is not in breaker.failures is no failure. It
     * stays out of the window, where it would pass for a sign of health. */
    if (news->kind == FAILURE_SERVER_ERROR && !observed_is_endpoint(observed))
        entered.bad = 0;
    enter(observed, &entered, now_ms);
    observed->good += news->good + news->bad - entered.bad;
    observed->bad += entered.bad;
    observed->came_ms = now_ms;
    if (entered.bad > 0 || (news->bad > 0 && observed_is_route(observed)))
        observed->failed_ms = now_ms;
}

/* A ratio that the user has set needs every success of the route. */
static bool wants_successes(const struct observed *service, const struct observed *route,
                            uint64_t now_ms)
{
    const struct breaker_rules *rules = service->config.rules;

    if (!rules->trip.has_default_ratio)
        return true;
    if (route == NULL)
        return service->route_count < ROUTES_TRACKED;
    return service->route_count <= ROUTES_TRACKED || route->record != NULL ||
           route->window.run > 0 || now_ms < route->failed_ms + rules->window_ms;
}

static void hear_route(struct observer *observer, const struct observer_outcomes *news,
                       uint64_t now_ms)
{
    struct observed *service = observed_get(observer, verdict_name_service(news->name));
    struct observed *route = observed_find(observer, news->name);

    if (service == NULL)
        return;
    const bool has_room =
        route != NULL ||
        observer->route_count < OBSERVER_ROUTES_MAX / (news->bad > 0 ? 1 : 2);
    if (!has_room || (news->bad == 0 && !wants_successes(service, route, now_ms))) {
        if (news->good > 0)
            service->untracked_good_ms = now_ms;
        return;
    }
    if (route == NULL && (route = observed_get(observer, news->name)) == NULL)
        return;
    count(route, news, now_ms);
}

void observer_hear(struct observer *observer, const struct observer_outcomes *news,
                   const struct observer_time *time)
{
    if (news->good == 0 && news->bad == 0)
        return;
    if (verdict_name_is_route(news->name)) {
        hear_route(observer, news, time->now_ms);
        return;
    }
    struct observed *endpoint = observed_get(observer, news->name);
    /* A drained endpoint may be stopped at any time, which says nothing of its Service. */
    if (endpoint == NULL || endpoint->service == NULL || observed_is_drained(endpoint))
        return;
    count(endpoint, news, time->now_ms);
    if (news->bad > 0 && news->client != 0) {
        const struct observed *route =
            news->route.size > 0 ? observed_find(observer, news->route) : NULL;
        endpoint->failed_route = route == NULL ? 0 : route->order;
    }
    count(endpoint->service, news, time->now_ms);
}
