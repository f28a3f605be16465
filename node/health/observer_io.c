/* The observer's I/O: health state slots, and probes by trial request or health check.
 *
 * A probe is first offered to the next request, if a request may serve as one. If no
 * request takes it in time, it becomes a health check (shared_check.h). Each turn polls the
 * health state for trial results, so workers need not send a message. */
#include "node/health/health_internal.h"

#include "base/log.h"
#include "base/time.h"
#include "node/health_state/symptom.h"

#include "resilience/breaker/egress_breaker.h"

#include <stdlib.h>

#define PATH_PROBERS 3
#define CHECKS_MAX   16 /* endpoints that one probe of a Service checks */
/* A check starts this long before the probe's limit, so a late timer does no harm. */
#define START_MARGIN_MS 100

struct handle;

struct probe_check {
    struct handle *handle;
    struct shared_check_waiter *waiter; /* NULL: it has ended */
};

/* The observer's handle for a key. */
struct handle {
    struct health *health;
    struct health_slot *slot; /* owned reference */
    /* The slot where its probe is offered: its own or, for the egress path, that of a
     * Service that the path cuts off. Owned reference; NULL: none. */
    struct health_slot *at;
    struct list_link link; /* health->probing */
    uint32_t share;        /* this and the next two as last published */
    enum observer_by by;
    bool is_panic;
    struct observer_probe probe;
    bool is_offered;            /* to requests */
    struct probe_check *checks; /* owned; of the probe in flight, or NULL */
    unsigned check_count, checks_left;
    enum observer_outcome outcome; /* of those that have ended */
    struct slice name;             /* allocated after this struct */
    char text[];
};

/* One batch of outcomes. It arrives under the health state's lock, so it is stored until
 * the lock is released. */
struct news {
    size_t name_at, name_size, route_size; /* the route follows the name */
    struct observer_outcomes news;
};

static void *hook_open(void *owner, struct slice name)
{
    struct health *health = owner;
    struct health_slot *slot = health_slot_find(health->options.health_state, name);
    struct handle *handle = slot == NULL ? NULL : calloc(1, sizeof *handle + name.size);

    if (handle == NULL) {
        health_slot_unref(health->options.health_state, slot);
        return NULL;
    }
    handle->health = health;
    handle->slot = slot;
    handle->share = HEALTH_STATE_ALL;
    memcpy(handle->text, name.data, name.size);
    handle->name = slice_of(handle->text, name.size);
    return handle;
}

static void cancel_probe(struct handle *handle)
{
    for (unsigned i = 0; i < handle->check_count; i++)
        shared_check_cancel(handle->checks[i].waiter);
    free(handle->checks);
    handle->checks = NULL;
    handle->check_count = handle->checks_left = 0;
    if (handle->is_offered)
        health_slot_withdraw(handle->at, handle->probe.number);
    handle->is_offered = false;
    health_slot_unref(handle->health->options.health_state, handle->at);
    handle->at = NULL;
    list_remove(&handle->link);
}

static void hook_close(void *owner, void *tag)
{
    struct health *health = owner;
    struct handle *handle = tag;

    cancel_probe(handle);
    health_slot_unref(health->options.health_state, handle->slot);
    free(handle);
}

/* Logs only the changes that affect requests. */
static void log_decision(struct handle *handle, const struct observer_decision *word)
{
    static const char *const by[] = {[OBSERVER_BY_CLUSTER] = "cluster",
                                     [OBSERVER_BY_NODE] = "node",
                                     [OBSERVER_BY_OPERATOR] = "operator"};

    /* The cluster confirms a node's decision a little later. That is logged too. */
    if (word->share != handle->share ||
        (word->share < HEALTH_STATE_ALL && word->by != handle->by))
        log_event(LOG_INFO, "health",
                  word->share == 0                  ? "upstream gets no requests"
                  : word->share == HEALTH_STATE_ALL ? "upstream gets all requests"
                                                    : "upstream gets some requests",
                  LOG_SLICE("upstream", handle->name),
                  LOG_U64("percent", word->share / 100), LOG_STR("by", by[word->by]),
                  LOG_U64("verdict", word->verdict),
                  LOG_MESSAGE(word->share == 0 ? "the upstream is out of rotation"
                              : word->share == HEALTH_STATE_ALL
                                  ? "the upstream is fully in rotation"
                                  : "the upstream receives a reduced share of requests"));
    if (word->is_panic != handle->is_panic)
        log_event(LOG_WARN, "health",
                  word->is_panic ? "too few endpoints are left: see Service.panic"
                                 : "enough endpoints are back",
                  LOG_SLICE("upstream", handle->name),
                  LOG_MESSAGE(
                      word->is_panic
                          ? "the Service entered panic mode: too few endpoints are healthy"
                          : "the Service left panic mode"));
    handle->share = word->share;
    handle->by = word->by;
    handle->is_panic = word->is_panic;
}

static void hook_say(void *owner, void *tag, const struct observer_decision *word)
{
    static const enum health_state_by by[] = {
        [OBSERVER_BY_CLUSTER] = HEALTH_STATE_BY_CLUSTER,
        [OBSERVER_BY_NODE] = HEALTH_STATE_BY_NODE,
        [OBSERVER_BY_OPERATOR] = HEALTH_STATE_BY_OPERATOR};
    struct handle *handle = tag;

    if (handle->share == 0 && word->share > 0 && handle->by == OBSERVER_BY_CLUSTER &&
        word->by == OBSERVER_BY_CLUSTER)
        symptom_record_recovery(handle->slot, health_time(owner).now_ms);
    log_decision(handle, word);
    health_slot_publish(handle->slot, &(struct health_decision){
                                          .share = word->share,
                                          .is_draining = word->is_drained,
                                          .is_panic = word->is_panic,
                                          .allows_extra_trials = word->allows_extra_trials,
                                          .by = by[word->by],
                                          .verdict = word->verdict,
                                          .next_ms = word->next_ms,
                                          .said_ms = health_time(owner).now_ms});
}

/* Chooses a Service that can show whether the egress path is still broken: the most
 * recently requested one, or else a different one each time. */
static const struct target_service *choose_cut(struct health *health,
                                               uint64_t *ret_asked_ms)
{
    uint32_t count = runtime_config_service_count(health->runtime);
    uint32_t from = count == 0 ? 0 : (uint32_t)rng_below(&health->rng, count);
    const struct target_service *chosen = NULL;

    *ret_asked_ms = 0;
    for (uint32_t i = 0; i < count; i++) {
        const struct target_service *service =
            runtime_config_service_at(health->runtime, (from + i) % count);
        if (!observer_egress_may_probe(health->observer, service->name))
            continue;
        uint64_t asked_ms = health_slot_asked_ms(service->health_state);
        if (chosen == NULL || asked_ms > *ret_asked_ms) {
            chosen = service;
            *ret_asked_ms = asked_ms;
        }
    }
    return chosen;
}

static uint64_t hook_asked_ms(void *owner, void *tag)
{
    const struct handle *handle = tag;
    uint64_t asked_ms = 0;

    if (egress_breaker_is_key(handle->name))
        choose_cut(owner, &asked_ms);
    else
        asked_ms = health_slot_asked_ms(handle->slot);
    return asked_ms;
}

static bool hook_service(void *owner, struct slice name,
                         struct observer_service *ret_service)
{
    const struct target_service *service = cluster_view_service(owner, name);

    if (service == NULL)
        return false;
    const struct target_endpoint *endpoint =
        name.size > service->name.size
            ? runtime_config_endpoint(service, slice_from(name, service->name.size + 1))
            : NULL;
    enum health_type type = service->watch->type;
    *ret_service = (struct observer_service){
        .rules = &service->watch->rules,
        .panic_below = service->watch->panic_below,
        .callable = service->balance_set.member_count,
        .has_standby = service->balance_set.tier_count > 1,
        .remote_count = service->watch->rules.endpoints - service->home_count,
        .is_remote = endpoint != NULL && !endpoint->is_home,
        .request_ms = service->watch->request_ms,
        .has_series = ((const struct health *)owner)->format >= RULES_SERIES_FORMAT,
        .check = type == HEALTH_NONE  ? OBSERVER_CHECK_NONE
                 : type == HEALTH_TCP ? OBSERVER_CHECK_CONNECT
                                      : OBSERVER_CHECK_REQUEST};
    return true;
}

static bool hook_path(void *owner, struct observer_service *ret_path)
{
    const struct health *health = owner;

    if (health->runtime == NULL ||
        !runtime_config_egress_rules(health->runtime)->is_enabled)
        return false;
    *ret_path =
        (struct observer_service){.rules = runtime_config_egress_rules(health->runtime),
                                  .check = OBSERVER_CHECK_CONNECT};
    return true;
}

static bool hook_is_prober(void *owner, void *tag)
{
    const struct handle *handle = tag;

    if (egress_breaker_is_key(handle->name))
        return cluster_view_is_prober(owner, handle->name, PATH_PROBERS);
    const struct target_service *service = cluster_view_service(owner, handle->name);

    return service != NULL &&
           cluster_view_is_prober(owner, handle->name, service->watch->probers);
}

static bool hook_is_live(void *owner, uint64_t node)
{
    const struct health *health = owner;

    for (size_t i = 0; i < health->node_count; i++)
        if (health->nodes[i].id == node)
            return cluster_view_is_live(health, &health->nodes[i]);
    return false;
}

/* ---- probes ---- */

static void end_probe(struct handle *handle, enum observer_outcome outcome, uint64_t client)
{
    struct health *health = handle->health;
    struct observer_time time = health_time(health);
    uint64_t number = handle->probe.number;

    cancel_probe(handle);
    observer_probed(health->observer, handle->name, number, outcome, client, &time);
}

/* The best result of a probe's checks counts. */
static void on_checked(void *owner, enum check_result result, const char *why)
{
    struct probe_check *ended = owner;
    struct handle *handle = ended->handle;

    ended->waiter = NULL;
    if (result == CHECK_RESULT_PASSED)
        handle->outcome = OBSERVER_GOOD;
    else if (result == CHECK_RESULT_FAILED || result == CHECK_RESULT_SLOW)
        handle->outcome = OBSERVER_BAD;
    else if (result == CHECK_RESULT_UNREACHABLE && handle->outcome == OBSERVER_VOID)
        handle->outcome = OBSERVER_UNREACHABLE;
    if (result != CHECK_RESULT_PASSED)
        log_event(LOG_DEBUG, "health", "probe failed", LOG_SLICE("key", handle->name),
                  LOG_STR("why", why), LOG_MESSAGE("a recovery probe failed"));
    if (--handle->checks_left > 0 && result != CHECK_RESULT_PASSED)
        return;
    end_probe(handle, handle->outcome, 0);
    /* A failed check can wait for the next tick: there may be thousands a second. */
    if (result == CHECK_RESULT_PASSED || !handle->probe.checks_all)
        health_soon(handle->health);
}

static bool is_at(const struct target_endpoint *endpoint, struct slice name)
{
    return slice_equal(endpoint->key, name);
}

/* How much a check of the endpoint shows about its Service. A drained endpoint may simply
 * be stopped. */
static int worth_of(const struct target_endpoint *endpoint)
{
    static const int worths[] = {
        [HEALTH_STATE_DRAINING] = 0, [HEALTH_STATE_DOWN] = 1, [HEALTH_STATE_UP] = 2};

    return endpoint->weight == 0 ? 0 : worths[health_slot_state(endpoint->health_state)];
}

/* A Service is checked at a different endpoint each time. Ejected endpoints are used only
 * if there are no others. */
static const struct target_endpoint *
choose(struct health *health, const struct target_service *service, struct slice name)
{
    const struct target_endpoint *chosen = NULL;
    uint32_t from = service->endpoint_count == 0
                        ? 0
                        : (uint32_t)rng_below(&health->rng, service->endpoint_count);

    for (uint32_t i = 0; i < service->endpoint_count; i++) {
        const struct target_endpoint *endpoint =
            &service->endpoints[(from + i) % service->endpoint_count];
        if (is_at(endpoint, name))
            return endpoint;
        if (chosen == NULL || worth_of(endpoint) > worth_of(chosen))
            chosen = endpoint;
    }
    return slice_find_byte(name, '/') == SIZE_MAX ? chosen : NULL;
}

static void add_check(struct handle *handle, const struct target_service *service,
                      const struct target_endpoint *endpoint)
{
    struct probe_check *added = &handle->checks[handle->check_count];
    const uint64_t check_ms = handle->probe.check_ms;
    const struct shared_check_request request = {
        .runtime = handle->health->runtime,
        .service = service,
        .endpoint = endpoint,
        .connect_ms = handle->probe.connect_ms,
        .start_by_ms = check_ms > START_MARGIN_MS ? check_ms - START_MARGIN_MS : 0,
        .done = on_checked,
        .owner = added};

    added->handle = handle;
    added->waiter = shared_check_wait(&handle->health->probe_checks, &request);
    if (added->waiter == NULL)
        return;
    handle->checks_left = ++handle->check_count;
}

/* A Service is back as soon as any endpoint is, so it is checked at all of them. */
static void add_other_checks(struct handle *handle, const struct target_service *service,
                             const struct target_endpoint *first, unsigned limit)
{
    const uint32_t count = service->endpoint_count;
    const uint32_t from = (uint32_t)rng_below(&handle->health->rng, count);

    for (uint32_t i = 0; i < count && handle->check_count < limit; i++) {
        const struct target_endpoint *endpoint = &service->endpoints[(from + i) % count];
        if (endpoint != first && worth_of(endpoint) > 0)
            add_check(handle, service, endpoint);
    }
}

static void begin_check(struct handle *handle)
{
    struct health *health = handle->health;
    uint64_t asked_ms;
    const struct target_service *service = egress_breaker_is_key(handle->name)
                                               ? choose_cut(health, &asked_ms)
                                               : cluster_view_service(health, handle->name);
    const struct target_endpoint *endpoint =
        service == NULL ? NULL : choose(health, service, handle->name);
    const unsigned limit =
        handle->probe.checks_all && slice_find_byte(handle->name, '/') == SIZE_MAX
            ? CHECKS_MAX
            : 1;

    if (endpoint == NULL ||
        (handle->checks = calloc(limit, sizeof *handle->checks)) == NULL)
        return;
    handle->outcome = OBSERVER_VOID;
    add_check(handle, service, endpoint);
    add_other_checks(handle, service, endpoint, limit);
}

static void hook_probe(void *owner, void *tag, const struct observer_probe *probe)
{
    struct health *health = owner;
    struct handle *handle = tag;

    cancel_probe(handle);
    handle->probe = *probe;
    list_append(&health->probing, &handle->link);
    if (probe->call_ms == 0) {
        begin_check(handle);
        return;
    }
    uint64_t asked_ms;
    const struct target_service *cut =
        egress_breaker_is_key(handle->name) ? choose_cut(health, &asked_ms) : NULL;
    if (cut != NULL && !observer_egress_may_use_request(health->observer, cut->name)) {
        begin_check(handle);
        return;
    }
    handle->at = health_slot_find(health->options.health_state,
                                  cut == NULL ? handle->name : cut->name);
    if (handle->at == NULL)
        return; /* follow_probe handles it */
    handle->is_offered = true;
    health_slot_offer(handle->at, &(struct health_state_trial){.number = probe->number,
                                                               .barred = probe->barred,
                                                               .until_ms = probe->call_ms});
}

static enum observer_outcome outcome_of(enum health_state_outcome outcome)
{
    return outcome == HEALTH_STATE_GOOD  ? OBSERVER_GOOD
           : outcome == HEALTH_STATE_BAD ? OBSERVER_BAD
                                         : OBSERVER_VOID;
}

static void follow_probe(struct handle *handle, uint64_t now_ms)
{
    struct health_state_result result;

    if (handle->checks_left > 0)
        return;
    if (!handle->is_offered) { /* a check that could not begin */
        end_probe(handle, OBSERVER_VOID, 0);
    } else if (health_slot_result(handle->at, handle->probe.number, &result)) {
        end_probe(handle, outcome_of(result.outcome), result.client);
    } else if (now_ms >= handle->probe.until_ms) {
        cancel_probe(handle); /* the observer has given it up, too */
    } else if (now_ms >= handle->probe.call_ms &&
               health_slot_withdraw(handle->at, handle->probe.number)) {
        handle->is_offered = false;
        if (now_ms < handle->probe.check_ms)
            begin_check(handle);
        else
            end_probe(handle, OBSERVER_VOID, 0);
    }
}

void observer_io_probes(struct health *health)
{
    uint64_t now_ms = time_monotonic_ms();

    list_each (&health->probing, link)
        follow_probe(container_of(link, struct handle, link), now_ms);
}

/* ---- request outcomes ---- */

static enum failure_kind kind_of(enum health_state_outcome outcome)
{
    return outcome == HEALTH_STATE_UNREACHABLE    ? FAILURE_CONNECT
           : outcome == HEALTH_STATE_SERVER_ERROR ? FAILURE_SERVER_ERROR
                                                  : FAILURE_REQUEST;
}

static void take_news(void *owner, const struct health_outcomes *news)
{
    struct health *health = owner;

    symptom_record_requests(news, time_monotonic_ms());
    if (health->news_count == health->news_capacity) {
        size_t capacity = health->news_capacity == 0 ? 64 : 2 * health->news_capacity;
        struct news *more = realloc(health->news, capacity * sizeof *more);
        if (more == NULL)
            return;
        health->news = more;
        health->news_capacity = capacity;
    }
    struct news *line = &health->news[health->news_count];
    line->name_at = health->news_text.size;
    line->name_size = news->key.size;
    line->route_size = news->route.size;
    line->news = (struct observer_outcomes){.good = news->good,
                                            .bad = news->bad,
                                            .client = news->client,
                                            .well = news->well,
                                            .kind = kind_of(news->outcome)};
    health->news_count +=
        buffer_append_slice(&health->news_text, news->key) &&
        (news->route.size == 0 || buffer_append_slice(&health->news_text, news->route));
}

void observer_io_look(struct health *health)
{
    struct observer_time time = health_time(health);

    health_state_collect(health->options.health_state, take_news, health);
    for (size_t i = 0; i < health->news_count; i++) {
        struct news *line = &health->news[i];
        line->news.name =
            slice_sub(buffer_slice(&health->news_text), line->name_at, line->name_size);
        line->news.route = slice_sub(buffer_slice(&health->news_text),
                                     line->name_at + line->name_size, line->route_size);
        observer_hear(health->observer, &line->news, &time);
    }
    health->news_count = 0;
    buffer_reset(&health->news_text);
}

const struct observer_hooks observer_io_hooks = {.service = hook_service,
                                                 .path = hook_path,
                                                 .open = hook_open,
                                                 .close = hook_close,
                                                 .say = hook_say,
                                                 .probe = hook_probe,
                                                 .asked_ms = hook_asked_ms,
                                                 .is_prober = hook_is_prober,
                                                 .is_live = hook_is_live};
