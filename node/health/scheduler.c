/* Periodic health checks. A few nodes of the region check each endpoint. They are chosen by
 * rendezvous hashing, so their number does not grow with the cluster. A check's result is
 * an ordinary vote.
 *
 * Intervals have jitter and start at a random offset, so checks do not arrive in bursts.
 * The checks in flight and the checks started per second are limited. If there are more
 * endpoints than that allows, checks queue and the intervals grow. An ejected endpoint gets
 * no periodic checks, only leased probes.
 *
 * The list is rebuilt shortly after a configuration change, once for several changes. */
#include "node/health/health_internal.h"

#include "base/log.h"
#include "base/time.h"
#include "node/health/interval.h"

#include <stdlib.h>

#define FOLLOW_MS     200
#define IN_FLIGHT_MAX 256
#define PER_SECOND    1000
#define CONFIRM_MS    250   /* from a failed check to the next, with the default interval */
#define SERVING_MS    10000 /* a successful request outweighs a slow check for so long */

struct schedule {
    struct scheduler *scheduler;
    const struct target_service *service; /* in the scheduler's runtime config */
    const struct target_endpoint *endpoint;
    struct wheel_timer timer;
    struct list_link waiting; /* in the queue */
    struct check *check;
    uint64_t begun_ms; /* the last one */
    struct interval_streak streak;
    bool is_kept;
};

struct scheduler {
    struct health *health;
    struct runtime_config *runtime; /* owned reference; the endpoints belong to it */
    struct table table;             /* struct schedule by the endpoint's key, owned */
    struct wheel_timer follow;
    struct wheel_timer resume; /* starts waiting checks in the next second */
    struct list_link waiting;
    unsigned under_way;
    uint64_t second; /* the second in which `begun` checks started */
    unsigned begun;
};

static void end_schedule(struct schedule *schedule)
{
    struct scheduler *scheduler = schedule->scheduler;

    loop_stop_timer(&scheduler->health->loop, &schedule->timer);
    list_remove(&schedule->waiting);
    if (schedule->check != NULL) {
        check_cancel(schedule->check);
        schedule->check = NULL;
        scheduler->under_way--;
    }
}

static uint64_t next_in_ms(struct schedule *schedule, uint64_t took_ms)
{
    struct health *health = schedule->scheduler->health;

    return interval_next_ms(&health->rng, schedule->service->watch->interval_ms, took_ms,
                            health->leader == 0);
}

static void wait(struct schedule *schedule, uint64_t delay_ms)
{
    loop_start_timer(&schedule->scheduler->health->loop, &schedule->timer, delay_ms);
}

static void begin_waiting(struct scheduler *scheduler);

static void record_result(struct schedule *schedule, bool is_well)
{
    struct health *health = schedule->scheduler->health;
    const struct target_health_settings *watch = schedule->service->watch;
    struct observer_time time = health_time(health);

    interval_streak_add(&schedule->streak, is_well, watch->fall, watch->rise);
    /* Only results that agree with the current state are reported, so a change shows
     * only after `fall` or `rise` checks. */
    if (health->observer != NULL && (schedule->streak.has_fallen ? !is_well : is_well))
        observer_checked(health->observer, schedule->endpoint->key,
                         schedule->streak.has_fallen ? CHECK_FAILS : CHECK_WELL, &time);
}

/* With the default timeout, a slow health page does not take down an endpoint that serves.
 */
static bool is_evidence(const struct schedule *schedule, enum check_result result)
{
    const struct health *health = schedule->scheduler->health;
    const struct observer_time time = health_time(health);

    if (result != CHECK_RESULT_SLOW || schedule->service->watch->is_timeout_set ||
        health->observer == NULL)
        return result != CHECK_RESULT_VOID;
    return !observer_is_serving(health->observer, schedule->endpoint->key, SERVING_MS,
                                &time);
}

/* A first failure is confirmed quickly, like `fastinter` in HAProxy. */
static uint64_t next_after_ms(struct schedule *schedule, enum check_result result)
{
    if (result == CHECK_RESULT_UNREACHABLE && !schedule->streak.has_fallen &&
        !schedule->service->watch->is_interval_set)
        return CONFIRM_MS;
    return next_in_ms(schedule, time_monotonic_ms() - schedule->begun_ms);
}

static void on_checked(void *owner, enum check_result result, const char *why)
{
    struct schedule *schedule = owner;
    struct scheduler *scheduler = schedule->scheduler;
    const bool had_fallen = schedule->streak.has_fallen;
    const bool is_well = result == CHECK_RESULT_PASSED;

    schedule->check = NULL;
    scheduler->under_way--;
    scheduler->health->checks++;
    if (is_evidence(schedule, result)) {
        scheduler->health->checks_failed += !is_well;
        record_result(schedule, is_well);
        if (!is_well && scheduler->health->observer != NULL)
            observer_check_failed(scheduler->health->observer, schedule->endpoint->key,
                                  result == CHECK_RESULT_UNREACHABLE);
    }
    if (had_fallen != schedule->streak.has_fallen)
        log_event(LOG_INFO, "health", had_fallen ? "endpoint is back" : "endpoint is down",
                  LOG_SLICE("endpoint", schedule->endpoint->key), LOG_STR("why", why),
                  LOG_MESSAGE(had_fallen ? "the endpoint passes its health checks again"
                                         : "the endpoint is failing its health checks"));
    wait(schedule, next_after_ms(schedule, result));
    begin_waiting(scheduler);
    health_soon(scheduler->health);
}

static bool may_begin(struct scheduler *scheduler)
{
    uint64_t second = time_monotonic_ms() / 1000;

    if (second != scheduler->second) {
        scheduler->second = second;
        scheduler->begun = 0;
    }
    return scheduler->under_way < IN_FLIGHT_MAX && scheduler->begun < PER_SECOND;
}

static void begin(struct schedule *schedule)
{
    struct scheduler *scheduler = schedule->scheduler;

    schedule->begun_ms = time_monotonic_ms();
    schedule->check =
        check_start(&scheduler->health->loop, scheduler->runtime, schedule->service,
                    schedule->endpoint, on_checked, schedule);
    if (schedule->check == NULL) {
        scheduler->health->checks_late++;
        wait(schedule, next_in_ms(schedule, 0));
        return;
    }
    scheduler->under_way++;
    scheduler->begun++;
}

static void begin_waiting(struct scheduler *scheduler)
{
    while (!list_is_empty(&scheduler->waiting) && may_begin(scheduler))
        begin(container_of(list_take_first(&scheduler->waiting), struct schedule, waiting));
    /* If all endpoints are waiting, no other timer is left. */
    if (!list_is_empty(&scheduler->waiting) && !wheel_is_armed(&scheduler->resume))
        loop_start_timer(&scheduler->health->loop, &scheduler->resume,
                         1000 - time_monotonic_ms() % 1000);
}

static void on_resume(struct wheel_timer *timer, uint64_t now_ms)
{
    (void)now_ms;
    begin_waiting(container_of(timer, struct scheduler, resume));
}

/* A node that decides alone cannot use other nodes' checks. */
static bool is_ours(const struct schedule *schedule)
{
    const struct health *health = schedule->scheduler->health;
    const struct target_health_settings *watch = schedule->service->watch;

    return health->leader == 0 || !watch->rules.is_shared ||
           cluster_view_is_prober(health, schedule->endpoint->key, watch->probers);
}

static void on_time(struct wheel_timer *timer, uint64_t now_ms)
{
    struct schedule *schedule = container_of(timer, struct schedule, timer);
    struct health *health = schedule->scheduler->health;
    struct slice key = schedule->endpoint->key;

    (void)now_ms;
    if (health->observer == NULL || !observer_may_check(health->observer, key) ||
        !is_ours(schedule)) {
        schedule->streak = (struct interval_streak){0};
        wait(schedule, next_in_ms(schedule, 0));
        return;
    }
    list_append(&schedule->scheduler->waiting, &schedule->waiting);
    begin_waiting(schedule->scheduler);
    health->checks_late += list_is_linked(&schedule->waiting);
}

/* ---- the list ---- */

static void keep(struct scheduler *scheduler, const struct target_service *service,
                 const struct target_endpoint *endpoint)
{
    struct schedule *schedule = table_get(&scheduler->table, endpoint->key);
    bool is_new = schedule == NULL;

    if (is_new && (schedule = calloc(1, sizeof *schedule)) == NULL)
        return;
    schedule->scheduler = scheduler;
    schedule->service = service;
    schedule->endpoint = endpoint;
    schedule->is_kept = true;
    schedule->timer.fire = on_time;
    /* Reinsert it, because the key's text belongs to the new runtime config. */
    table_remove(&scheduler->table, endpoint->key);
    if (!table_put(&scheduler->table, endpoint->key, schedule)) {
        end_schedule(schedule);
        free(schedule);
    } else if (is_new) {
        wait(schedule, rng_below(&scheduler->health->rng, service->watch->interval_ms + 1));
    }
}

static void drop_others(struct scheduler *scheduler)
{
    struct table_slot *slot;
    size_t position = 0;

    while ((slot = table_next(&scheduler->table, &position)) != NULL) {
        struct schedule *schedule = slot->value;
        if (schedule->is_kept) {
            schedule->is_kept = false;
            continue;
        }
        table_remove(&scheduler->table, slot->key);
        end_schedule(schedule);
        free(schedule);
    }
}

static void on_follow(struct wheel_timer *timer, uint64_t now_ms)
{
    struct scheduler *scheduler = container_of(timer, struct scheduler, follow);
    struct runtime_config *old = scheduler->runtime;

    (void)now_ms;
    scheduler->runtime = runtime_config_ref(scheduler->health->runtime);
    for (uint32_t i = 0; i < runtime_config_service_count(scheduler->runtime); i++) {
        const struct target_service *service =
            runtime_config_service_at(scheduler->runtime, i);
        for (uint32_t e = 0; e < service->endpoint_count; e++) {
            if (service->watch->type != HEALTH_NONE && service->endpoints[e].weight > 0)
                keep(scheduler, service, &service->endpoints[e]);
        }
    }
    drop_others(scheduler);
    runtime_config_unref(old);
}

void scheduler_follow(struct health *health)
{
    if (!wheel_is_armed(&health->scheduler->follow))
        loop_start_timer(&health->loop, &health->scheduler->follow, FOLLOW_MS);
}

bool scheduler_open(struct health *health)
{
    struct scheduler *scheduler = calloc(1, sizeof *scheduler);

    if (scheduler == NULL)
        return false;
    scheduler->health = health;
    scheduler->follow.fire = on_follow;
    scheduler->resume.fire = on_resume;
    table_init(&scheduler->table);
    list_init(&scheduler->waiting);
    health->scheduler = scheduler;
    return true;
}

void scheduler_close(struct health *health)
{
    struct scheduler *scheduler = health->scheduler;

    if (scheduler == NULL)
        return;
    loop_stop_timer(&health->loop, &scheduler->follow);
    loop_stop_timer(&health->loop, &scheduler->resume);
    drop_others(scheduler); /* none is kept outside of on_follow */
    table_deinit(&scheduler->table);
    runtime_config_unref(scheduler->runtime);
    free(scheduler);
    health->scheduler = NULL;
}
