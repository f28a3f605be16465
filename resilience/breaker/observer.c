/* The observer's keys, which are created when they have state and dropped when they have
 * none.
 *
 * A key depends on the configuration, the committed record and whether there is a leader.
 * This file takes in changes to those, and the next turn evaluates them
 * (observer_eval.c). */
#include "resilience/breaker/observer_internal.h"

#include "resilience/breaker/egress_breaker.h"

#include <stdlib.h>

struct observer *observer_new(const struct observer_hooks *hooks, uint64_t node,
                              struct slice region, uint64_t seed)
{
    struct observer *observer = calloc(1, sizeof *observer);

    if (observer == NULL || region.size >= sizeof observer->region) {
        free(observer);
        return NULL;
    }
    observer->hooks = *hooks;
    observer->node = node;
    observer->batch_ms = OBSERVER_BATCH_MS;
    memcpy(observer->region, region.data, region.size);
    rng_init(&observer->rng, seed);
    /* A lease may name a claim from before this node's restart, so numbers must not
     * repeat. */
    observer->numbers = rng_next(&observer->rng) >> 16;
    table_init(&observer->keys);
    list_init(&observer->services);
    list_init(&observer->endpoints);
    list_init(&observer->routes);
    list_init(&observer->telling);
    list_init(&observer->paths);
    return observer;
}

/* Older runtime configs may still use the last published decision. */
static void publish_all(struct observer *observer, struct observed *observed)
{
    const struct observer_decision all = {.share = GW_SHARE_ALL};

    if (observed->has_said &&
        (observed->word.share != GW_SHARE_ALL || observed->word.is_panic))
        observer->hooks.say(observer->hooks.owner, observed->tag, &all);
}

void observed_drop(struct observer *observer, struct observed *observed)
{
    list_each (&observed->endpoints, sibling)
        observed_drop(observer, container_of(sibling, struct observed, sibling));
    list_each (&observed->routes, route)
        observed_drop(observer, container_of(route, struct observed, sibling));
    if (observed->is_route) {
        observed->service->route_count--;
        observer->route_count--;
    }
    publish_all(observer, observed);
    if (observed == observer->path)
        observer->path = NULL;
    observer->hooks.close(observer->hooks.owner, observed->tag);
    table_remove(&observer->keys, observed->name);
    list_remove(&observed->link);
    list_remove(&observed->sibling);
    list_remove(&observed->route_link);
    list_remove(&observed->telling);
    window_deinit(&observed->window);
    free(observed->claims);
    free(observed->record);
    free(observed);
}

void observer_free(struct observer *observer)
{
    if (observer == NULL)
        return;
    list_each (&observer->services, link)
        observed_drop(observer, container_of(link, struct observed, link));
    if (observer->path != NULL)
        observed_drop(observer, observer->path);
    table_deinit(&observer->keys);
    free(observer->scratch);
    free(observer);
}

struct observed *observed_find(const struct observer *observer, struct slice name)
{
    return table_get(&observer->keys, name);
}

static bool configure(struct observer *observer, struct observed *observed)
{
    const struct observer_hooks *hooks = &observer->hooks;

    if (egress_breaker_is_key(observed->name))
        return hooks->path != NULL && hooks->path(hooks->owner, &observed->config);
    if (!hooks->service(hooks->owner, observed->name, &observed->config))
        return false;
    if (observed->is_route) /* a check cannot tell whether a route works */
        observed->config.check = OBSERVER_CHECK_NONE;
    return true;
}

static struct observed *make(struct observer *observer, struct slice name,
                             struct observed *service)
{
    struct slice region = slice_from_string(observer->region);
    struct observed *observed = calloc(1, sizeof *observed + name.size + region.size + 1);

    if (observed == NULL)
        return NULL;
    char *text = (char *)(observed + 1);
    memcpy(text, name.data, name.size);
    text[name.size] = '@';
    memcpy(text + name.size + 1, region.data, region.size);
    observed->name = slice_of(text, name.size);
    observed->key = slice_of(text, name.size + 1 + region.size);
    observed->order = message_order(observed->key);
    observed->service = service;
    observed->is_route = verdict_name_is_route(name);
    list_init(&observed->endpoints);
    list_init(&observed->routes);
    if (!configure(observer, observed) ||
        !table_put(&observer->keys, observed->name, observed)) {
        free(observed);
        return NULL;
    }
    observed->tag = observer->hooks.open(observer->hooks.owner, observed->name);
    if (observed->tag == NULL) {
        table_remove(&observer->keys, observed->name);
        free(observed);
        return NULL;
    }
    if (egress_breaker_is_key(observed->name)) {
        observer->path = observed;
        list_append(&observer->paths, &observed->link);
        return observed;
    }
    list_append(service == NULL ? &observer->services : &observer->endpoints,
                &observed->link);
    if (service != NULL) {
        list_append(observed->is_route ? &service->routes : &service->endpoints,
                    &observed->sibling);
        if (observed->is_route)
            list_append(&observer->routes, &observed->route_link);
        service->route_count += observed->is_route;
        observer->route_count += observed->is_route;
    }
    return observed;
}

struct observed *observed_get(struct observer *observer, struct slice name)
{
    struct observed *observed = observed_find(observer, name);
    struct observed *service = NULL;

    if (observed != NULL)
        return observed;
    if (verdict_name_service(name).size < name.size) {
        service = observed_get(observer, verdict_name_service(name));
        if (service == NULL)
            return NULL;
    }
    return make(observer, name, service);
}

/* Returns false if the key was dropped. */
static bool reconfigure(struct observer *observer, struct observed *observed)
{
    if (configure(observer, observed))
        return true;
    observed_drop(observer, observed);
    return false;
}

void observer_service_configured(struct observer *observer, struct slice name)
{
    struct observed *service = observed_find(observer, name);

    if (service == NULL || !reconfigure(observer, service))
        return;
    list_each (&service->endpoints, link)
        reconfigure(observer, container_of(link, struct observed, sibling));
}

void observer_routes_configured(struct observer *observer)
{
    list_each (&observer->routes, link)
        reconfigure(observer, container_of(link, struct observed, route_link));
    if (observer->path != NULL)
        reconfigure(observer, observer->path);
}

void observer_configured(struct observer *observer)
{
    struct list_link *const lists[] = {&observer->services, &observer->endpoints,
                                       &observer->paths};

    for (size_t i = 0; i < 3; i++) {
        list_each (lists[i], link)
            reconfigure(observer, container_of(link, struct observed, link));
    }
}

/* ---- the cluster's verdicts ---- */

void observed_reset_outcomes(struct observed *observed)
{
    /* A Service's evidence is that of its endpoints and routes. */
    list_each (&observed->endpoints, sibling)
        window_clear(&container_of(sibling, struct observed, sibling)->window);
    list_each (&observed->routes, route)
        window_clear(&container_of(route, struct observed, sibling)->window);
    window_clear(&observed->window);
    observed->sum = (struct window_sum){0};
    observed->good = observed->bad = 0;
    observed->came_ms = observed->failed_ms = 0;
    observed->local_eject = (struct local_eject){0};
    observed->is_shut = observed->is_diverted = observed->is_by_check = false;
    observed->check = CHECK_NONE;
    observed->barred = 0;
    observed->series = (struct series){0};
    observed->probe.is_of_series = false; /* its result is about the state before */
}

void observer_led(struct observer *observer, uint64_t leader, uint64_t term,
                  const struct observer_time *time)
{
    if (leader == observer->leader && term == observer->term && observer->lost_ms != 0)
        return;
    if (leader == 0 || observer->lost_ms == 0)
        observer->lost_ms = time->now_ms;
    observer->leader = leader;
    observer->term = term;
    if (leader != 0) {
        observer->is_alone = false;
        observer_report_again(observer);
    }
}

static bool keep_record(struct observed *observed, const struct breaker *record)
{
    struct breaker *clone = NULL;

    if (record != NULL) {
        if (observed->claims == NULL)
            observed->claims = calloc(OBSERVER_CLAIMS, sizeof *observed->claims);
        if (observed->claims == NULL || (clone = breaker_clone(record)) == NULL)
            return false;
    }
    free(observed->record);
    observed->record = clone;
    return true;
}

void observer_record(struct observer *observer, struct slice key,
                     const struct breaker *record, const struct observer_time *time)
{
    struct verdict_key parts;

    if (!verdict_key_parse(key, &parts) ||
        !slice_equal(parts.region, slice_from_string(observer->region)))
        return;
    struct slice name = slice_sub(key, 0, key.size - parts.region.size - 1);
    struct observed *observed =
        record == NULL ? observed_find(observer, name) : observed_get(observer, name);
    if (observed == NULL)
        return;
    enum breaker_state before = observed_state(observed);
    uint64_t index = observed->record == NULL ? 0 : observed->record->index;
    uint32_t step = observed->record == NULL ? 0 : observed->record->step;
    if (!keep_record(observed, record))
        return;
    enum breaker_state state = observed_state(observed);
    /* The same state may be a new instance of it, if this node missed the states in
     * between. */
    bool is_new = state != before || (record != NULL && record->index > index);
    if (is_new) {
        const struct series series = observed->series;
        /* What was seen in another state is no evidence against this one. */
        observed_reset_outcomes(observed);
        observed_series_resume(observer, observed, &series, time->now_ms);
        if (state == BREAKER_CLOSED)
            observed->closed_ms = time->now_ms;
        observed->decays = 0;
    }
    if (is_new || (record != NULL && record->step != step)) {
        observed->step_ms = time->now_ms;
        observed->step_requests = observed->step_failures = observed->step_told = 0;
    }
    probe_follow(observer, observed, time);
}

bool observed_is_out(const struct observed *observed)
{
    if (observed->is_alone)
        return local_breaker_share(&observed->alone, observed->config.rules) == 0;
    return observed->record != NULL && breaker_is_out(observed->record);
}

bool observer_may_check(const struct observer *observer, struct slice name)
{
    const struct observed *endpoint = observed_find(observer, name);
    const struct observed *service = observed_find(observer, verdict_name_service(name));

    return (endpoint == NULL || !observed_is_out(endpoint)) &&
           (service == NULL ||
            (!observed_is_out(service) && !(service->is_cut && egress_is_open(observer))));
}

void observer_check_failed(struct observer *observer, struct slice name,
                           bool is_unreachable)
{
    struct observed *observed = observed_find(observer, name);

    if (observed != NULL)
        observed->is_check_unreachable = is_unreachable;
}

bool observer_is_serving(const struct observer *observer, struct slice name,
                         uint32_t span_ms, const struct observer_time *time)
{
    const struct observed *observed = observed_find(observer, name);

    return observed != NULL && observed->window.good_ms > observed->window.bad_ms &&
           time->now_ms < observed->window.good_ms + span_ms;
}

/* ---- inspection ---- */

struct observer_counters observer_counters(const struct observer *observer)
{
    return observer->counters;
}

size_t observer_count(const struct observer *observer)
{
    return observer->keys.count;
}

bool observer_view(const struct observer *observer, struct slice name,
                   struct observer_view *ret_view)
{
    const struct observed *observed = observed_find(observer, name);

    if (observed == NULL)
        return false;
    *ret_view = (struct observer_view){
        .vote = observed->vote, .word = observed->word, .is_alone = observed->is_alone};
    return true;
}
