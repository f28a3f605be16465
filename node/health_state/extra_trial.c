/* All breakers share one table of recent failures. A new entry replaces the one in its
 * slot, so a full table lets more requests through, within the rates. */
#include "node/health_state/extra_trial.h"

#include "node/health_state/health_state_internal.h"

#define CLASS_MEMORY_MS  1000u /* short, because one class may recover before the others */
#define CLIENT_MEMORY_MS 10000u
#define SAMPLE_ONE_IN    10u
#define IN_FLIGHT_MAX    64u /* for each breaker */

#define TAG_MASK (~(uint64_t)UINT32_MAX) /* the rest of an entry is the time */

/* `class_in_flight` differs between the kinds, so that hung trials of one kind leave room
 * for the more promising kinds. */
static const struct {
    uint32_t interval_ms, burst, class_in_flight;
} limits[EXTRA_TRIAL_KINDS] = {
    [EXTRA_TRIAL_NEW_CLASS] = {10, 32, 8},
    [EXTRA_TRIAL_NEW_CLIENT] = {100, 10, 16},
    [EXTRA_TRIAL_SAMPLE] = {250, 1, 2},
};

static uint64_t key_of(const struct health_slot *breaker, enum extra_trial_kind kind,
                       uint64_t value)
{
    const uint64_t scope = (uint64_t)breaker->life << 32 | breaker->index << 2 | kind;
    uint64_t key = value ^ (scope + 1) * UINT64_C(0x9e3779b97f4a7c15);

    key = (key ^ key >> 30) * UINT64_C(0xbf58476d1ce4e5b9); /* SplitMix64 */
    key = (key ^ key >> 27) * UINT64_C(0x94d049bb133111eb);
    return key ^ key >> 31;
}

static bool has_failed(const struct health_state *health_state, uint64_t key,
                       uint32_t within_ms, uint64_t now_ms)
{
    const uint64_t entry = atomic_load_explicit(
        &health_state->failures[key % FAILURE_CELLS], memory_order_relaxed);
    /* The clock of the worker that wrote the entry may be slightly ahead. */
    const int64_t age_ms = (int32_t)((uint32_t)now_ms - (uint32_t)entry);

    return (entry & TAG_MASK) == (key & TAG_MASK) && age_ms < within_ms &&
           -age_ms < within_ms;
}

static void note(struct health_state *health_state, uint64_t key, uint64_t now_ms)
{
    if (!has_failed(health_state, key, 10,
                    now_ms)) /* limits writes to the shared cache line */
        atomic_store_explicit(&health_state->failures[key % FAILURE_CELLS],
                              (key & TAG_MASK) | (uint32_t)now_ms, memory_order_relaxed);
}

void extra_trial_note_failure(struct health_state *health_state,
                              const struct health_slot *breaker, uint64_t class,
                              const struct health_request *request)
{
    note(health_state, key_of(breaker, EXTRA_TRIAL_NEW_CLASS, class), request->now_ms);
    note(health_state, key_of(breaker, EXTRA_TRIAL_NEW_CLIENT, request->client),
         request->now_ms);
}

/* The generic cell rate algorithm. */
static bool take(struct health_slot *breaker, enum extra_trial_kind kind,
                 uint32_t in_flight, uint64_t now_ms)
{
    _Atomic uint64_t *due = &slot_detail_for_write(breaker)->extra_due_ms[kind];
    uint64_t due_ms = atomic_load_explicit(due, memory_order_relaxed);
    const uint64_t next_ms = (due_ms > now_ms ? due_ms : now_ms) + limits[kind].interval_ms;

    return in_flight < limits[kind].class_in_flight &&
           next_ms <= now_ms + (uint64_t)limits[kind].interval_ms * limits[kind].burst &&
           atomic_compare_exchange_strong(due, &due_ms, next_ms);
}

static bool is_chosen(const struct health_state *health_state, struct health_slot *breaker,
                      uint64_t class_key, uint32_t in_flight,
                      const struct health_request *request)
{
    const uint64_t client_key = key_of(breaker, EXTRA_TRIAL_NEW_CLIENT, request->client);

    if (!has_failed(health_state, class_key, CLASS_MEMORY_MS, request->now_ms) &&
        take(breaker, EXTRA_TRIAL_NEW_CLASS, in_flight, request->now_ms))
        return true;
    if (!has_failed(health_state, client_key, CLIENT_MEMORY_MS, request->now_ms) &&
        take(breaker, EXTRA_TRIAL_NEW_CLIENT, in_flight, request->now_ms))
        return true;
    if (in_flight < limits[EXTRA_TRIAL_SAMPLE].class_in_flight &&
        rng_below(request->rng, SAMPLE_ONE_IN) == 0)
        return true;
    return take(breaker, EXTRA_TRIAL_SAMPLE, in_flight, request->now_ms);
}

bool extra_trial_begin(struct extra_trial *trial, struct health_state *health_state,
                       struct health_slot *breaker, uint64_t class,
                       const struct health_request *request)
{
    if (!health_slot_allows_extra_trials(breaker))
        return false;
    if (trial->breaker != NULL) /* it is a trial of its Service, and now of its route too */
        return true;
    const uint64_t class_key = key_of(breaker, EXTRA_TRIAL_NEW_CLASS, class);
    _Atomic uint32_t *class_in_flight =
        &health_state->class_in_flight[class_key % CLASS_CELLS];

    if (DETAIL_LOAD(breaker, extra_in_flight) >= IN_FLIGHT_MAX ||
        !is_chosen(health_state, breaker, class_key, atomic_load(class_in_flight), request))
        return false;
    atomic_fetch_add(&slot_detail_for_write(breaker)->extra_in_flight, 1);
    atomic_fetch_add(class_in_flight, 1);
    *trial = (struct extra_trial){breaker, class_in_flight};
    return true;
}

void extra_trial_end(struct extra_trial *trial)
{
    if (trial->breaker == NULL)
        return;
    atomic_fetch_sub(&slot_detail_for_write(trial->breaker)->extra_in_flight, 1);
    atomic_fetch_sub(trial->class_in_flight, 1);
    *trial = (struct extra_trial){0};
}
