/* Trials. One atomic word holds a slot's trial number and its phase. Every transition is a
 * compare-and-swap, so exactly one party wins: the request that takes the trial, the health
 * thread that withdraws it, or the request that records its outcome. A late outcome of an
 * earlier trial changes nothing.
 *
 * The client and the time are stored next to the word, and written before it. A late
 * request can overwrite the client just as the next trial ends. The health thread then bars
 * the wrong client once. */
#include "node/health_state/health_state_internal.h"

enum phase { PHASE_NONE, PHASE_OFFERED, PHASE_TAKEN, PHASE_OVER }; /* OVER + outcome */

#define PHASE_BITS 3u

static uint64_t trial_word(uint64_t number, unsigned phase)
{
    return number << PHASE_BITS | phase;
}

static void count_offers(const struct health_slot *slot, uint32_t more)
{
    if (slot->service != NULL)
        atomic_fetch_add_explicit(&slot->service->trials, more, memory_order_relaxed);
}

static bool advance(struct health_slot *slot, uint64_t number, unsigned from, unsigned to)
{
    uint64_t expected = trial_word(number, from);

    return atomic_compare_exchange_strong_explicit(
        &slot_detail_for_write(slot)->trial, &expected, trial_word(number, to),
        memory_order_acq_rel, memory_order_relaxed);
}

bool health_slot_withdraw(struct health_slot *slot, uint64_t number)
{
    if (slot_detail(slot) == &slot_detail_zero ||
        !advance(slot, number, PHASE_OFFERED, PHASE_NONE))
        return false;
    count_offers(slot, UINT32_MAX);
    return true;
}

void health_slot_offer(struct health_slot *slot, const struct health_state_trial *trial)
{
    uint64_t before = atomic_load_explicit(&slot_detail(slot)->trial, memory_order_relaxed);

    health_slot_withdraw(slot, before >> PHASE_BITS);
    atomic_store_explicit(&slot_detail_for_write(slot)->barred, trial->barred,
                          memory_order_relaxed);
    atomic_store_explicit(&slot_detail_for_write(slot)->trial_until_ms, trial->until_ms,
                          memory_order_relaxed);
    atomic_store_explicit(&slot_detail_for_write(slot)->trial,
                          trial_word(trial->number, PHASE_OFFERED), memory_order_release);
    if (slot_detail(slot) != &slot_detail_zero) /* else the offer was lost */
        count_offers(slot, 1);
}

bool health_slot_has_trials(const struct health_slot *service)
{
    return atomic_load_explicit(&service->trials, memory_order_relaxed) != 0;
}

uint64_t health_slot_try(struct health_slot *slot, const struct health_request *request)
{
    uint64_t trial = atomic_load_explicit(&slot_detail(slot)->trial, memory_order_acquire);
    uint64_t number = trial >> PHASE_BITS;

    if (trial != trial_word(number, PHASE_OFFERED) ||
        request->client ==
            atomic_load_explicit(&slot_detail(slot)->barred, memory_order_relaxed) ||
        request->now_ms >= atomic_load_explicit(&slot_detail(slot)->trial_until_ms,
                                                memory_order_relaxed) ||
        !advance(slot, number, PHASE_OFFERED, PHASE_TAKEN))
        return 0;
    count_offers(slot, UINT32_MAX);
    return number;
}

void health_state_record_trial(struct health_slot *slot, uint64_t trial,
                               enum health_state_outcome outcome, uint64_t client,
                               uint64_t now_ms)
{
    if (trial == 0 ||
        atomic_load_explicit(&slot_detail(slot)->trial, memory_order_relaxed) !=
            trial_word(trial, PHASE_TAKEN))
        return;
    atomic_store_explicit(&slot_detail_for_write(slot)->trial_client, client,
                          memory_order_relaxed);
    atomic_store_explicit(&slot_detail_for_write(slot)->trial_at_ms, now_ms,
                          memory_order_relaxed);
    advance(slot, trial, PHASE_TAKEN, PHASE_OVER + outcome);
}

bool health_slot_result(const struct health_slot *slot, uint64_t number,
                        struct health_state_result *ret_result)
{
    uint64_t trial = atomic_load_explicit(&slot_detail(slot)->trial, memory_order_acquire);
    uint64_t phase = trial - (number << PHASE_BITS);

    if (trial >> PHASE_BITS != number || phase < PHASE_OVER)
        return false;
    *ret_result = (struct health_state_result){
        (enum health_state_outcome)(phase - PHASE_OVER),
        atomic_load_explicit(&slot_detail(slot)->trial_client, memory_order_relaxed),
        atomic_load_explicit(&slot_detail(slot)->trial_at_ms, memory_order_relaxed)};
    return true;
}
