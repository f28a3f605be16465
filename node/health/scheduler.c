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

#define FOLLOW_MS  200
#define UNDER_WAY  256
#define PER_SECOND 1000
#define CONFIRM_MS 250   /* from a failed check to the next, with the default interval */
#define SERVING_MS 10000 /* a successful request outweighs a slow check for so long */

struct round {
    struct scheduler *rounds;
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
    struct table table;             /* struct round by the endpoint's key, owned */
    struct wheel_timer follow;
    struct wheel_timer resume; /* starts waiting checks in the next second */
    struct list_link waiting;
    unsigned under_way;
    uint64_t second; /* the second in which `begun` checks started */
    unsigned begun;
};

static void end_round(struct round *round)
{
    struct scheduler *rounds = round->rounds;

    loop_stop_timer(&rounds->health->loop, &round->timer);
    list_remove(&round->waiting);
    if (round->check != NULL) {
        check_cancel(round->check);
        round->check = NULL;
        rounds->under_way--;
    }
}

static uint64_t next_in_ms(struct round *round, uint64_t took_ms)
{
    struct health *health = round->rounds->health;

    return interval_next_ms(&health->rng, round->service->watch->interval_ms, took_ms,
                            health->leader == 0);
}

static void wait(struct round *round, uint64_t delay_ms)
{
    loop_start_timer(&round->rounds->health->loop, &round->timer, delay_ms);
}

static void begin_waiting(struct scheduler *rounds);

static void arbiter(struct round *round, bool is_well)
{
    struct health *health = round->rounds->health;
    const struct target_watch *watch = round->service->watch;
    struct observer_time time = health_time(health);

    interval_streak_add(&round->streak, is_well, watch->fall, watch->rise);
    /* Only results that agree with the current state are reported, so a change shows
     * only after `fall` or `rise` checks. */
    if (health->observer != NULL && (round->streak.has_fallen ? !is_well : is_well))
        observer_checked(health->observer, round->endpoint->key,
                         round->streak.has_fallen ? CHECK_FAILS : CHECK_WELL, &time);
}

/* With the default timeout, a slow health page does not take down an endpoint that serves.
 */
static bool is_evidence(const struct round *round, enum check_result result)
{
    const struct health *health = round->rounds->health;
    const struct observer_time time = health_time(health);

    if (result != CHECK_RESULT_SLOW || round->service->watch->is_timeout_set ||
        health->observer == NULL)
        return result != CHECK_RESULT_VOID;
    return !observer_is_serving(health->observer, round->endpoint->key, SERVING_MS, &time);
}

/* A first failure is confirmed quickly, like `fastinter` in HAProxy. */
static uint64_t next_after_ms(struct round *round, enum check_result result)
{
    if (result == CHECK_RESULT_UNREACHABLE && !round->streak.has_fallen &&
        !round->service->watch->is_interval_set)
        return CONFIRM_MS;
    return next_in_ms(round, time_monotonic_ms() - round->begun_ms);
}

static void on_checked(void *owner, enum check_result result, const char *why)
{
    struct round *round = owner;
    struct scheduler *rounds = round->rounds;
    const bool had_fallen = round->streak.has_fallen;
    const bool is_well = result == CHECK_RESULT_PASSED;

    round->check = NULL;
    rounds->under_way--;
    rounds->health->checks++;
    if (is_evidence(round, result)) {
        rounds->health->checks_failed += !is_well;
        arbiter(round, is_well);
        if (!is_well && rounds->health->observer != NULL)
            observer_check_failed(rounds->health->observer, round->endpoint->key,
                                  result == CHECK_RESULT_UNREACHABLE);
    }
    if (had_fallen != round->streak.has_fallen)
        log_event(LOG_INFO, "health", had_fallen ? "endpoint is back" : "endpoint is down",
                  LOG_SLICE("endpoint", round->endpoint->key), LOG_STR("why", why),
                  LOG_MESSAGE(had_fallen ? "the endpoint passes its health checks again"
                                         : "the endpoint is failing its health checks"));
    wait(round, next_after_ms(round, result));
    begin_waiting(rounds);
    health_soon(rounds->health);
}

static bool may_begin(struct scheduler *rounds)
{
    uint64_t second = time_monotonic_ms() / 1000;

    if (second != rounds->second) {
        rounds->second = second;
        rounds->begun = 0;
    }
    return rounds->under_way < UNDER_WAY && rounds->begun < PER_SECOND;
}

static void begin(struct round *round)
{
    struct scheduler *rounds = round->rounds;

    round->begun_ms = time_monotonic_ms();
    round->check = check_start(&rounds->health->loop, rounds->runtime, round->service,
                               round->endpoint, on_checked, round);
    if (round->check == NULL) {
        rounds->health->checks_late++;
        wait(round, next_in_ms(round, 0));
        return;
    }
    rounds->under_way++;
    rounds->begun++;
}

static void begin_waiting(struct scheduler *rounds)
{
    while (!list_is_empty(&rounds->waiting) && may_begin(rounds))
        begin(container_of(list_take_first(&rounds->waiting), struct round, waiting));
    /* If all endpoints are waiting, no other timer is left. */
    if (!list_is_empty(&rounds->waiting) && !wheel_is_armed(&rounds->resume))
        loop_start_timer(&rounds->health->loop, &rounds->resume,
                         1000 - time_monotonic_ms() % 1000);
}

static void on_resume(struct wheel_timer *timer, uint64_t now_ms)
{
    (void)now_ms;
    begin_waiting(container_of(timer, struct scheduler, resume));
}

/* A node that decides alone cannot use other nodes' checks. */
static bool is_ours(const struct round *round)
{
    const struct health *health = round->rounds->health;
    const struct target_watch *watch = round->service->watch;

    return health->leader == 0 || !watch->rules.is_shared ||
           cluster_view_is_prober(health, round->endpoint->key, watch->probers);
}

static void on_time(struct wheel_timer *timer, uint64_t now_ms)
{
    struct round *round = container_of(timer, struct round, timer);
    struct health *health = round->rounds->health;
    struct slice key = round->endpoint->key;

    (void)now_ms;
    if (health->observer == NULL || !observer_may_check(health->observer, key) ||
        !is_ours(round)) {
        round->streak = (struct interval_streak){0};
        wait(round, next_in_ms(round, 0));
        return;
    }
    list_append(&round->rounds->waiting, &round->waiting);
    begin_waiting(round->rounds);
    health->checks_late += list_is_linked(&round->waiting);
}

/* ---- the list ---- */

static void keep(struct scheduler *rounds, const struct target_service *service,
                 const struct target_endpoint *endpoint)
{
    struct round *round = table_get(&rounds->table, endpoint->key);
    bool is_new = round == NULL;

    if (is_new && (round = calloc(1, sizeof *round)) == NULL)
        return;
    round->rounds = rounds;
    round->service = service;
    round->endpoint = endpoint;
    round->is_kept = true;
    round->timer.fire = on_time;
    /* Reinsert it, because the key's text belongs to the new runtime config. */
    table_remove(&rounds->table, endpoint->key);
    if (!table_put(&rounds->table, endpoint->key, round)) {
        end_round(round);
        free(round);
    } else if (is_new) {
        wait(round, rng_below(&rounds->health->rng, service->watch->interval_ms + 1));
    }
}

static void drop_others(struct scheduler *rounds)
{
    struct table_slot *slot;
    size_t position = 0;

    while ((slot = table_next(&rounds->table, &position)) != NULL) {
        struct round *round = slot->value;
        if (round->is_kept) {
            round->is_kept = false;
            continue;
        }
        table_remove(&rounds->table, slot->key);
        end_round(round);
        free(round);
    }
}

static void on_follow(struct wheel_timer *timer, uint64_t now_ms)
{
    struct scheduler *rounds = container_of(timer, struct scheduler, follow);
    struct runtime_config *old = rounds->runtime;

    (void)now_ms;
    rounds->runtime = runtime_config_ref(rounds->health->runtime);
    for (uint32_t i = 0; i < runtime_config_service_count(rounds->runtime); i++) {
        const struct target_service *service =
            runtime_config_service_at(rounds->runtime, i);
        for (uint32_t e = 0; e < service->endpoint_count; e++) {
            if (service->watch->type != HEALTH_NONE && service->endpoints[e].weight > 0)
                keep(rounds, service, &service->endpoints[e]);
        }
    }
    drop_others(rounds);
    runtime_config_unref(old);
}

void scheduler_follow(struct health *health)
{
    if (!wheel_is_armed(&health->rounds->follow))
        loop_start_timer(&health->loop, &health->rounds->follow, FOLLOW_MS);
}

bool scheduler_open(struct health *health)
{
    struct scheduler *rounds = calloc(1, sizeof *rounds);

    if (rounds == NULL)
        return false;
    rounds->health = health;
    rounds->follow.fire = on_follow;
    rounds->resume.fire = on_resume;
    table_init(&rounds->table);
    list_init(&rounds->waiting);
    health->rounds = rounds;
    return true;
}

void scheduler_close(struct health *health)
{
    struct scheduler *rounds = health->rounds;

    if (rounds == NULL)
        return;
    loop_stop_timer(&health->loop, &rounds->follow);
    loop_stop_timer(&health->loop, &rounds->resume);
    drop_others(rounds); /* none is kept outside of on_follow */
    table_deinit(&rounds->table);
    runtime_config_unref(rounds->runtime);
    free(rounds);
    health->rounds = NULL;
}
