/* This node's vote on the egress breaker, derived once per turn from its view of each
 * Service. The key is kept while any Service has requests, so that a node that reaches its
 * Services can vote that egress works. */
#include "resilience/breaker/observer_internal.h"

#include "base/injected_bug.h"
#include "resilience/breaker/egress_breaker.h"

#define SERVING_MS 2000 /* a successful request outweighs checks for so long */

/* Whether an ejected endpoint was ejected for connection failures. A record of an older
 * format does not say, so this node's own last failure stands in. */
static bool is_ejected_as_unreachable(const struct observed *endpoint)
{
    const struct breaker *record = endpoint->record;

    if (endpoint->series.has_passed || (record != NULL && !breaker_is_found_out(record)))
        return false;
    if (record == NULL || !record->rules.has_series)
        return endpoint->is_check_unreachable || endpoint->is_unreachable;
    return record->cause == CAUSE_CONNECTIONS || record->cause == CAUSE_UNREACHABLE;
}

/* Evidence from before the Service was reached again does not count. Nor does a health page
 * that fails or is slow, or a separate health port. */
static bool is_unreachable(const struct observed *endpoint, uint64_t now_ms)
{
    const uint64_t freed_ms = endpoint->service->freed_ms;

    if (observed_is_out(endpoint))
        return (freed_ms == 0 || endpoint->step_ms > freed_ms) &&
               is_ejected_as_unreachable(endpoint);
    return endpoint->is_check_unreachable && observed_has_fallen(endpoint, now_ms) &&
           (freed_ms == 0 ||
            endpoint->check_until_ms > freed_ms + endpoint->config.rules->evidence_ms);
}

/* None of its endpoints accepts connections, though it may have had no request. */
static bool has_no_endpoint(const struct observed *service, uint64_t now_ms)
{
    uint32_t down = 0;

    list_each (&service->endpoints, link) {
        const struct observed *endpoint = container_of(link, struct observed, sibling);
        if (endpoint->window.good_ms > endpoint->window.bad_ms &&
            now_ms < endpoint->window.good_ms + SERVING_MS)
            return false;
        down += is_unreachable(endpoint, now_ms);
    }
    return down > 0 && down >= service->config.rules->endpoints;
}

/* Only connection failures count. An upstream that returns errors was reached. */
bool egress_cuts_off(const struct observed *service, uint64_t now_ms)
{
    return (service->is_unreachable && service->good_ms <= service->failed_ms &&
            (service->vote.vote == VOTE_BAD ||
             local_eject_is_on(&service->local_eject, now_ms))) ||
           has_no_endpoint(service, now_ms);
}

/* Whether it is bad now, or was recently agreed to be. */
static bool is_bad_lately(const struct observed *service, uint32_t evidence_ms,
                          uint64_t now_ms)
{
    return service->is_cut || egress_cuts_off(service, now_ms) ||
           (observed_state(service) == BREAKER_OPEN && service->is_unreachable &&
            service->record->reason != BREAKER_BY_OPERATOR &&
            now_ms < service->step_ms + evidence_ms);
}

static enum vote vote_of(struct observer *observer, struct observed *path, uint64_t now_ms)
{
    const struct breaker_rules *rules = path->config.rules;
    uint32_t bad = 0, cut = 0, lost = 0;
    bool is_called = false;

    list_each (&observer->services, link) {
        const struct observed *service = container_of(link, struct observed, link);
        bad += is_bad_lately(service, rules->evidence_ms, now_ms);
        is_called |= service->vote.vote == VOTE_WELL;
        cut += service->is_cut;
        lost += service->is_cut || observed_is_out(service);
    }
    bool is_bad = egress_breaker_is_bad(rules, bad, rules->endpoints);
    observer->egress_probe_set = is_bad && cut > 0         ? EGRESS_PROBE_CUT
                                 : lost < rules->endpoints ? EGRESS_PROBE_REACHABLE
                                 : cut > 0                 ? EGRESS_PROBE_CUT
                                                           : EGRESS_PROBE_ALL;
    path->sum = (struct window_sum){.requests = rules->endpoints, .failures = bad};
    path->good = is_bad ? 0 : observer->served;
    if (observed_state(path) != BREAKER_CLOSED)
        return VOTE_IDLE;
    return is_bad ? VOTE_BAD : is_called ? VOTE_WELL : VOTE_IDLE;
}

bool egress_is_open(const struct observer *observer)
{
    const struct observed *path = observer->path;

    return path != NULL && !observer->is_alone && path->record != NULL &&
           breaker_is_out(path->record);
}

void egress_release_service(struct observer *observer, struct observed *service,
                            const struct observer_time *time)
{
    uint64_t came_ms = service->came_ms;

    observed_reset_outcomes(service);
    service->came_ms = came_ms;
    service->is_cut = false;
    service->freed_ms = time->now_ms;
    vote_turn(observer, service, time); /* the old vote would block it again */
}

void egress_turn(struct observer *observer, const struct observer_time *time)
{
    struct observed *path = observer->path;

    if (path == NULL && !list_is_empty(&observer->services))
        path = observed_get(observer, EGRESS_BREAKER_NAME);
    if (path == NULL)
        return;
    enum vote vote = vote_of(observer, path, time->now_ms);
    bool is_other = vote != path->vote.vote;
    path->vote.vote = vote;
    /* It is evaluated in every turn, so the last vote is still current. */
    path->vote.check = vote == VOTE_BAD ? CHECK_FAILS : CHECK_NONE;
    path->failed_ms = time->now_ms;
    observed_decay(path, time->now_ms);
    observer->served = 0;
    if (!observer->is_alone) {
        if (is_other ||
            (vote == VOTE_BAD && time->now_ms >= path->told_ms + OBSERVER_AGAIN_MS))
            observed_mark_for_report(observer, path, TELL_VOTE);
        probe_turn(observer, path, time);
    }
    if (list_is_empty(&observer->services) && path->record == NULL && path->tell == 0 &&
        path->probe.kind == PROBE_NONE)
        observed_drop(observer, path);
}

bool observer_is_cut(const struct observer *observer, struct slice name)
{
    const struct observed *service = observed_find(observer, name);

    return service != NULL && service->is_cut && egress_is_open(observer);
}

/* If too few Services are blocked to blame egress, reachable ones are probed. Otherwise a
 * permanently dead Service would keep the breaker open forever, and so would having none to
 * probe, as after a restart. */
bool observer_egress_may_probe(const struct observer *observer, struct slice name)
{
    const struct observed *service = observed_find(observer, name);

    if (!egress_is_open(observer))
        return false;
    if (GW_INJECTED_BUG("way-by-cut"))
        return service != NULL && service->is_cut;
    if (service == NULL) /* no evidence against it */
        return observer->egress_probe_set != EGRESS_PROBE_CUT;
    return (service->probe.kind == PROBE_NONE || service->config.has_series) &&
           (observer->egress_probe_set == EGRESS_PROBE_CUT ? service->is_cut
            : observer->egress_probe_set == EGRESS_PROBE_REACHABLE
                ? !service->is_cut && !observed_is_out(service)
                : true);
}

bool observer_egress_may_use_request(const struct observer *observer, struct slice name)
{
    const struct observed *service = observed_find(observer, name);

    return service != NULL && service->is_cut && !service->config.has_series &&
           observed_state(service) == BREAKER_CLOSED;
}
