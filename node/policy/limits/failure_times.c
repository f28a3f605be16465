/* A slot's number and count share one word, so that reusing the slot is atomic. */
#include "node/policy/limits/failure_times.h"

#define COUNT_BITS 24
#define COUNT_MAX  ((UINT64_C(1) << COUNT_BITS) - 1)

void failure_times_add(struct failure_times *times, uint64_t arrived_ms)
{
    const uint64_t slot = arrived_ms / FAILURE_SLOT_MS;
    _Atomic uint64_t *cell = &times->slots[slot % FAILURE_SLOTS];
    uint64_t word = atomic_load_explicit(cell, memory_order_relaxed), next;

    do {
        if (word >= (slot << COUNT_BITS | COUNT_MAX))
            return;
        next = word >> COUNT_BITS == slot ? word + 1 : slot << COUNT_BITS | 1;
    } while (!atomic_compare_exchange_weak_explicit(cell, &word, next, memory_order_relaxed,
                                                    memory_order_relaxed));
}

uint32_t failure_times_count(const struct failure_times *times, uint64_t slot)
{
    const uint64_t word =
        atomic_load_explicit(&times->slots[slot % FAILURE_SLOTS], memory_order_relaxed);

    return word >> COUNT_BITS == slot ? (uint32_t)(word & COUNT_MAX) : 0;
}
