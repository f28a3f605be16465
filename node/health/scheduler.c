/* Periodic health checks. Endpoints with the same check (check_identity) subscribe to one
 * schedule, so an address is checked once for all of its Services. Each subscription keeps
 * its own rise and fall counts, and its result is an ordinary vote.
 *
 * A few nodes of the region check each address. They are chosen by rendezvous hashing, so
 * their number does not grow with the cluster. An ejected endpoint gets no periodic checks,
 * only leased probes.
 *
 * Intervals have jitter and start at a random offset, so checks do not arrive in bursts.
 * check_queue.h paces those that are due. A configuration change costs the endpoints of the
 * Services that changed. */
#include "node/health/health_internal.h"

#include "base/hash.h"
#include "base/log.h"
#include "base/time.h"
#include "node/health/check_queue.h"
#include "node/health/interval.h"
#include "node/policy/limits/shared_counters.h"

#include <stdlib.h>
#include <sys/resource.h>

#define CONFIRM_MS 250   /* from a failed check to the next, with the default interval */
#define SERVING_MS 10000 /* a successful request outweighs a slow check for so long */
#define BLOCKED_MS                                                        \
    100 /* between looks at the queue while too many checks are in flight \
         */

/* Nodes that cannot store this format choose probers by the endpoint's key. All nodes must
 * choose alike, or an endpoint could be left without a prober. */
#define PROBERS_BY_ADDRESS_FORMAT 7

/* One check, repeated for as long as it has subscriptions. */
struct schedule {
    struct scheduler *scheduler;
    struct list_link subscriptions;
    struct wheel_timer timer;
    struct check_queue_item queued;
    struct check *check; /* in flight; or NULL */
    uint64_t begun_ms;   /* of the last check */
    uint32_t generation; /* the scheduler's when `is_prober` was set; 0: never */
    enum symptom symptom;
    uint32_t identity_size;
    bool is_confirming; /* the next check follows a failed connection */
    char identity[];
};

struct subscription {
    struct list_link link;
    struct schedule *schedule; /* NULL: the endpoint is not checked */
    struct checked_service *owner;
    struct interval_streak streak;
    bool is_prober;
    bool is_due; /* it takes the result of the current check */
};

struct checked_service {
    const struct target_service *service; /* in the scheduler's runtime config */
    struct subscription subscriptions[];  /* one for each endpoint, in their order */
};

struct scheduler {
    struct health *health;
    struct runtime_config *runtime; /* owned reference */
    struct table services;          /* struct checked_service by name, owned */
    struct table schedules;         /* struct schedule by identity, owned */
    struct check_queue queue;
    struct wheel_timer resume; /* starts waiting checks */
    uint64_t descriptors;      /* the limit on open files */
    uint64_t nodes_digest;     /* of all that the choice of probers depends on */
    uint32_t generation;       /* changes with it */
};

static struct subscription *subscription_at(struct list_link *link)
{
    return container_of(link, struct subscription, link);
}

static const struct target_endpoint *endpoint_of(const struct subscription *subscription)
{
    const struct checked_service *owner = subscription->owner;

    return &owner->service->endpoints[subscription - owner->subscriptions];
}

static const struct target_health_settings *
watch_of(const struct subscription *subscription)
{
    return subscription->owner->service->watch;
}

/* Only for the settings that are part of the identity. */
static const struct target_health_settings *shared_watch(const struct schedule *schedule)
{
    return watch_of(subscription_at(schedule->subscriptions.next));
}

static void wait(struct schedule *schedule, uint64_t delay_ms)
{
    loop_start_timer(&schedule->scheduler->health->loop, &schedule->timer, delay_ms);
}

static void wait_interval(struct schedule *schedule, uint64_t elapsed_ms)
{
    struct health *health = schedule->scheduler->health;

    wait(schedule, interval_next_ms(&health->rng, shared_watch(schedule)->interval_ms,
                                    elapsed_ms, health->leader == 0));
}

/* ---- results ---- */

/* With the default timeout, a slow health page does not take down an endpoint that serves.
 */
static bool is_evidence(const struct health *health,
                        const struct subscription *subscription, enum check_result result,
                        const struct observer_time *time)
{
    if (result != CHECK_RESULT_SLOW || watch_of(subscription)->is_timeout_set)
        return true;
    return !observer_is_serving(health->observer, endpoint_of(subscription)->key,
                                SERVING_MS, time);
}

static void record_result(struct health *health, struct subscription *subscription,
                          enum check_result result, const char *why,
                          const struct observer_time *time)
{
    const struct target_health_settings *watch = watch_of(subscription);
    const struct slice key = endpoint_of(subscription)->key;
    struct interval_streak *streak = &subscription->streak;
    const bool had_fallen = streak->has_fallen;
    const bool is_well = result == CHECK_RESULT_PASSED;

    interval_streak_add(streak, is_well, watch->fall, watch->rise);
    /* Only results that agree with the current state are reported, so a change shows
     * only after `fall` or `rise` checks. */
    if (streak->has_fallen != is_well)
        observer_checked(health->observer, key, is_well ? CHECK_WELL : CHECK_FAILS, time);
    if (!is_well)
        observer_check_failed(health->observer, key, result == CHECK_RESULT_UNREACHABLE);
    if (had_fallen == streak->has_fallen)
        return;
    log_event(LOG_INFO, "health", had_fallen ? "endpoint is back" : "endpoint is down",
              LOG_SLICE("endpoint", key), LOG_STR("why", why),
              LOG_MESSAGE(had_fallen ? "the endpoint passes its health checks again"
                                     : "the endpoint is failing its health checks"));
    health_soon(health); /* other results wait for the next tick */
}

static bool is_hole(const struct subscription *subscription, uint64_t now_ms)
{
    return health_slot_is_hole(endpoint_of(subscription)->health_state, now_ms);
}

/* Gives the result to the subscriptions that are due. Returns whether it counted as a
 * failure for any. */
static bool distribute(struct schedule *schedule, enum check_result result, const char *why)
{
    struct health *health = schedule->scheduler->health;
    const struct observer_time time = health_time(health);
    bool has_failed = false;

    if (result == CHECK_RESULT_VOID || health->observer == NULL)
        return false;
    list_each (&schedule->subscriptions, link) {
        struct subscription *subscription = subscription_at(link);
        if (!subscription->is_due)
            continue;
        /* A fault point applies to one Service's endpoint, not to the address. */
        const bool is_dropped =
            result == CHECK_RESULT_PASSED && is_hole(subscription, time.now_ms);
        const enum check_result own = is_dropped ? CHECK_RESULT_SLOW : result;

        symptom_record_check(endpoint_of(subscription)->health_state,
                             is_dropped ? SYMPTOM_CONNECT : schedule->symptom, time.now_ms);
        if (!is_evidence(health, subscription, own, &time))
            continue;
        record_result(health, subscription, own, is_dropped ? "fault point" : why, &time);
        has_failed |= own != CHECK_RESULT_PASSED;
        /* A first failure is confirmed quickly, like `fastinter` in HAProxy. */
        schedule->is_confirming |= own == CHECK_RESULT_UNREACHABLE &&
                                   !subscription->streak.has_fallen &&
                                   !watch_of(subscription)->is_interval_set;
    }
    return has_failed;
}

static void resume_in(struct scheduler *scheduler, uint64_t delay_ms)
{
    struct loop *loop = &scheduler->health->loop;

    if (!list_is_empty(&scheduler->queue.waiting) &&
        (!wheel_is_armed(&scheduler->resume) ||
         scheduler->resume.due_ms > loop_now_ms(loop) + delay_ms))
        loop_start_timer(loop, &scheduler->resume, delay_ms);
}

static void on_checked(void *owner, enum check_result result, const char *why)
{
    struct schedule *schedule = owner;
    struct scheduler *scheduler = schedule->scheduler;

    schedule->check = NULL;
    check_queue_end(&scheduler->queue);
    scheduler->health->checks++;
    scheduler->health->checks_failed += distribute(schedule, result, why);
    if (schedule->is_confirming)
        wait(schedule, CONFIRM_MS);
    else
        wait_interval(schedule, time_monotonic_ms() - schedule->begun_ms);
    resume_in(scheduler, 1);
}

/* ---- starting checks ---- */

/* The subscription whose endpoint the check is made for; NULL: none is due any more. */
static const struct subscription *representative(const struct schedule *schedule,
                                                 uint64_t now_ms)
{
    const struct subscription *chosen = NULL;

    list_each (&schedule->subscriptions, link) {
        if (!subscription_at(link)->is_due)
            continue;
        chosen = subscription_at(link);
        if (!is_hole(chosen, now_ms))
            break;
    }
    return chosen;
}

static void begin(struct schedule *schedule)
{
    struct scheduler *scheduler = schedule->scheduler;
    const uint64_t now_ms = time_monotonic_ms();
    const struct subscription *chosen = representative(schedule, now_ms);

    schedule->begun_ms = now_ms;
    if (chosen != NULL)
        schedule->check =
            check_start(&scheduler->health->loop, scheduler->runtime,
                        chosen->owner->service, endpoint_of(chosen), on_checked, schedule);
    if (schedule->check == NULL) {
        scheduler->health->checks_late += chosen != NULL;
        check_queue_end(&scheduler->queue);
        wait_interval(schedule, 0);
        return;
    }
    check_redirect_symptom(schedule->check, &schedule->symptom);
    if (!check_queue_take_normal_close(&scheduler->queue, now_ms))
        check_close_with_reset(schedule->check);
}

static void on_resume(struct wheel_timer *timer, uint64_t now_ms)
{
    struct scheduler *scheduler = container_of(timer, struct scheduler, resume);
    const struct shared_counters *counters = scheduler->health->options.shared_counters;
    const uint32_t limit = check_queue_in_flight_limit(
        scheduler->descriptors, counters == NULL ? 0 : atomic_load(&counters->sockets));
    const uint64_t late = scheduler->queue.late;
    struct check_queue_item *item;

    while ((item = check_queue_take(&scheduler->queue, limit, now_ms)) != NULL)
        begin(container_of(item, struct schedule, queued));
    scheduler->health->checks_late += scheduler->queue.late - late;
    resume_in(scheduler, scheduler->queue.in_flight < limit ? 1 : BLOCKED_MS);
}

static bool is_prober(const struct health *health, const struct subscription *subscription)
{
    const struct target_endpoint *endpoint = endpoint_of(subscription);
    const size_t prefix_size = health->format >= PROBERS_BY_ADDRESS_FORMAT
                                   ? subscription->owner->service->name.size + 1
                                   : 0;

    return cluster_view_is_prober(health, slice_from(endpoint->key, prefix_size),
                                  watch_of(subscription)->probers);
}

/* Sets `is_due` of each subscription. Returns whether any is due. */
static bool select_due(struct schedule *schedule)
{
    const struct health *health = schedule->scheduler->health;
    const bool is_outdated = schedule->generation != schedule->scheduler->generation;
    bool is_any_due = false;

    schedule->generation = schedule->scheduler->generation;
    list_each (&schedule->subscriptions, link) {
        struct subscription *subscription = subscription_at(link);
        if (is_outdated)
            subscription->is_prober = is_prober(health, subscription);
        /* A node that decides alone cannot use other nodes' checks. */
        subscription->is_due =
            (subscription->is_prober || health->leader == 0 ||
             !watch_of(subscription)->rules.is_shared) &&
            health->observer != NULL &&
            observer_may_check(health->observer, endpoint_of(subscription)->key);
        if (!subscription->is_due)
            subscription->streak = (struct interval_streak){0};
        is_any_due |= subscription->is_due;
    }
    return is_any_due;
}

/* When a request last did what the check would do; 0: not since the last check. Only a new
 * connection proves that: a response on a pooled one does not show that the endpoint
 * accepts connections. A failed check is always followed by a real one. */
static uint64_t take_proof_ms(const struct schedule *schedule, uint64_t now_ms)
{
    const struct subscription *first = subscription_at(schedule->subscriptions.next);
    uint64_t proof_ms = 0;
    bool has_failed = false;

    if (!check_is_plain_connect(first->owner->service, endpoint_of(first)))
        return 0;
    list_each (&schedule->subscriptions, link) {
        const struct subscription *subscription = subscription_at(link);
        const uint64_t connected_ms =
            health_slot_take_connect(endpoint_of(subscription)->health_state, now_ms);
        proof_ms = connected_ms > proof_ms ? connected_ms : proof_ms;
        has_failed |= subscription->streak.failed > 0 || subscription->streak.has_fallen;
    }
    return has_failed ? 0 : proof_ms;
}

static void on_time(struct wheel_timer *timer, uint64_t now_ms)
{
    struct schedule *schedule = container_of(timer, struct schedule, timer);
    struct scheduler *scheduler = schedule->scheduler;
    const uint32_t interval_ms = shared_watch(schedule)->interval_ms;
    const bool is_urgent = schedule->is_confirming;

    (void)now_ms;
    schedule->is_confirming = false;
    if (!select_due(schedule)) {
        wait_interval(schedule, 0);
        return;
    }
    const uint64_t clock_ms = time_monotonic_ms(); /* the loop's may be behind a worker's */
    const uint64_t proof_ms = take_proof_ms(schedule, clock_ms);
    if (interval_is_proved(interval_ms, proof_ms, clock_ms)) {
        scheduler->health->checks_skipped++;
        schedule->symptom = SYMPTOM_NONE;
        distribute(schedule, CHECK_RESULT_PASSED, "");
        wait_interval(schedule, clock_ms - proof_ms);
        return;
    }
    check_queue_add(&scheduler->queue, &schedule->queued, timer->due_ms, interval_ms,
                    is_urgent);
    resume_in(scheduler, 1);
}

/* ---- subscriptions ---- */

static struct slice identity_of(const struct schedule *schedule)
{
    return slice_of(schedule->identity, schedule->identity_size);
}

/* Finds or creates the schedule. NULL: out of memory. */
static struct schedule *schedule_get(struct scheduler *scheduler, struct slice identity,
                                     const struct target_service *service)
{
    struct schedule *schedule = table_get(&scheduler->schedules, identity);

    if (schedule != NULL ||
        (schedule = calloc(1, sizeof *schedule + identity.size)) == NULL)
        return schedule;
    schedule->scheduler = scheduler;
    schedule->timer.fire = on_time;
    schedule->queued.uses_tls = check_uses_tls(service);
    schedule->identity_size = (uint32_t)identity.size;
    memcpy(schedule->identity, identity.data, identity.size);
    list_init(&schedule->subscriptions);
    if (!table_put(&scheduler->schedules, identity_of(schedule), schedule)) {
        free(schedule);
        return NULL;
    }
    wait(schedule, rng_below(&scheduler->health->rng, service->watch->interval_ms + 1));
    return schedule;
}

static bool subscribe(struct scheduler *scheduler, struct subscription *subscription)
{
    const struct target_service *service = subscription->owner->service;
    struct buffer identity;

    buffer_init(&identity, 0);
    check_identity(service, endpoint_of(subscription), &identity);
    if (!identity.failed)
        subscription->schedule = schedule_get(scheduler, buffer_slice(&identity), service);
    buffer_deinit(&identity);
    if (subscription->schedule == NULL)
        return false;
    subscription->schedule->generation = 0;
    list_append(&subscription->schedule->subscriptions, &subscription->link);
    return true;
}

static void unsubscribe(struct scheduler *scheduler, struct subscription *subscription)
{
    struct schedule *schedule = subscription->schedule;

    list_remove(&subscription->link);
    if (schedule == NULL || !list_is_empty(&schedule->subscriptions))
        return;
    loop_stop_timer(&scheduler->health->loop, &schedule->timer);
    list_remove(&schedule->queued.link);
    if (schedule->check != NULL) {
        check_cancel(schedule->check);
        check_queue_end(&scheduler->queue);
    }
    table_remove(&scheduler->schedules, identity_of(schedule));
    free(schedule);
}

static void checked_service_free(struct scheduler *scheduler,
                                 struct checked_service *checked)
{
    for (uint32_t i = 0; checked != NULL && i < checked->service->endpoint_count; i++)
        unsubscribe(scheduler, &checked->subscriptions[i]);
    free(checked);
}

/* Returns false if out of memory. The Service is then checked in part or not at all. */
static bool add_service(struct scheduler *scheduler, const struct target_service *service,
                        struct checked_service **ret_checked)
{
    struct checked_service *checked = calloc(
        1, sizeof *checked + service->endpoint_count * sizeof *checked->subscriptions);
    bool is_complete = true;

    if (checked == NULL || !table_put(&scheduler->services, service->name, checked)) {
        free(checked);
        return false;
    }
    checked->service = service;
    for (uint32_t i = 0; i < service->endpoint_count; i++) {
        checked->subscriptions[i].owner = checked;
        if (service->endpoints[i].weight > 0)
            is_complete &= subscribe(scheduler, &checked->subscriptions[i]);
    }
    *ret_checked = checked;
    return is_complete;
}

/* Endpoints that stay keep their counts, and the result of a check in flight. */
static void inherit(struct checked_service *fresh, struct checked_service *old)
{
    struct table by_key;

    table_init(&by_key);
    for (uint32_t i = 0; i < old->service->endpoint_count; i++)
        if (!table_put(&by_key, old->service->endpoints[i].key, &old->subscriptions[i]))
            break; /* the others count from zero */
    for (uint32_t i = 0; i < fresh->service->endpoint_count; i++) {
        struct subscription *subscription = &fresh->subscriptions[i];
        const struct subscription *before =
            table_get(&by_key, endpoint_of(subscription)->key);
        if (before == NULL || subscription->schedule == NULL)
            continue;
        subscription->streak = before->streak;
        subscription->is_due = before->is_due && before->schedule == subscription->schedule;
    }
    table_deinit(&by_key);
}

/* The new version subscribes before the old one leaves, so unchanged checks keep their
 * schedule. */
static void on_service_changed(void *context, const struct target_service *before,
                               const struct target_service *after)
{
    struct scheduler *scheduler = context;
    const struct slice name = after != NULL ? after->name : before->name;
    struct checked_service *old = table_remove(&scheduler->services, name), *fresh = NULL;

    if (after != NULL && after->watch->type != HEALTH_NONE &&
        !add_service(scheduler, after, &fresh))
        log_event(LOG_ERROR, "health", "checks not scheduled", LOG_SLICE("service", name),
                  LOG_MESSAGE("out of memory: some endpoints of the Service get no health "
                              "checks until it changes"));
    if (fresh != NULL && old != NULL)
        inherit(fresh, old);
    checked_service_free(scheduler, old);
}

void scheduler_follow(struct health *health)
{
    struct scheduler *scheduler = health->scheduler;
    struct runtime_config *old = scheduler->runtime;

    scheduler->runtime = runtime_config_ref(health->runtime);
    runtime_config_diff_services(old, scheduler->runtime, on_service_changed, scheduler);
    runtime_config_unref(old);
    scheduler_follow_nodes(health);
}

void scheduler_follow_nodes(struct health *health)
{
    struct scheduler *scheduler = health->scheduler;
    uint64_t digest = hash_stable_seeded(slice_from_string(health->region), health->format);

    for (size_t i = 0; i < health->node_count; i++) {
        const struct health_node *node = &health->nodes[i];
        if (!node->is_witness && cluster_view_is_live(health, node))
            digest += hash_stable_seeded(slice_from_string(node->region), node->id) * 31;
    }
    scheduler->generation += digest != scheduler->nodes_digest;
    scheduler->nodes_digest = digest;
}

size_t scheduler_check_count(const struct health *health)
{
    return health->scheduler->schedules.count;
}

bool scheduler_open(struct health *health)
{
    struct scheduler *scheduler = calloc(1, sizeof *scheduler);
    struct rlimit limit;

    if (scheduler == NULL)
        return false;
    scheduler->health = health;
    scheduler->resume.fire = on_resume;
    scheduler->descriptors = getrlimit(RLIMIT_NOFILE, &limit) == 0 ? limit.rlim_cur : 1024;
    scheduler->generation = 1;
    table_init(&scheduler->services);
    table_init(&scheduler->schedules);
    check_queue_init(&scheduler->queue);
    health->scheduler = scheduler;
    return true;
}

void scheduler_close(struct health *health)
{
    struct scheduler *scheduler = health->scheduler;
    struct table_slot *slot;
    size_t position = 0;

    if (scheduler == NULL)
        return;
    loop_stop_timer(&health->loop, &scheduler->resume);
    while ((slot = table_next(&scheduler->services, &position)) != NULL)
        checked_service_free(scheduler, slot->value);
    table_deinit(&scheduler->services);
    table_deinit(&scheduler->schedules);
    runtime_config_unref(scheduler->runtime);
    free(scheduler);
    health->scheduler = NULL;
}
