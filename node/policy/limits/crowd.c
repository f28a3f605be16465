/* 40 bits of the hash, then the count. Two threads that meet a caller for the first time
 * while others leave its line may give it two places once; it then has its limit twice,
 * until one of them is empty. */
#include "node/policy/limits/crowd.h"

#include <stdlib.h>

#define COUNT_BITS 24u

bool crowd_init(struct crowd *crowd)
{
    /* calloc of this size maps pages of zeros: memory comes with use. */
    crowd->places = calloc((size_t)CROWD_SETS * CROWD_WAYS, sizeof(crowd_place));
    return crowd->places != NULL;
}

void crowd_deinit(struct crowd *crowd)
{
    free(crowd->places);
    crowd->places = NULL;
}

static uint32_t count_of(uint64_t place)
{
    return (uint32_t)place & CROWD_MOST;
}

bool crowd_enter(struct crowd *crowd, uint64_t key, uint32_t most, crowd_place **ret_place)
{
    crowd_place *line = &crowd->places[(key >> 48) * CROWD_WAYS];
    uint64_t name = key << COUNT_BITS;
    crowd_place *place;
    uint64_t before, after;

    do {
        place = NULL;
        before = 0;
        after = name | 1;
        for (unsigned i = 0; i < CROWD_WAYS; i++) {
            uint64_t now = atomic_load_explicit(&line[i], memory_order_relaxed);
            if (count_of(now) > 0 && (now & ~(uint64_t)CROWD_MOST) == name) {
                if (count_of(now) >= most)
                    return false;
                place = &line[i];
                before = now;
                after = now + 1;
                break;
            }
            if (place == NULL && count_of(now) == 0) {
                place = &line[i];
                before = now;
            }
        }
    } while (place != NULL &&
             !atomic_compare_exchange_strong_explicit(
                 place, &before, after, memory_order_relaxed, memory_order_relaxed));
    *ret_place = place;
    return true;
}

uint32_t crowd_count(const struct crowd *crowd, uint64_t key)
{
    const crowd_place *line = &crowd->places[(key >> 48) * CROWD_WAYS];
    uint32_t count = 0;

    for (unsigned i = 0; i < CROWD_WAYS; i++) {
        const uint64_t now = atomic_load_explicit(&line[i], memory_order_relaxed);
        if ((now & ~(uint64_t)CROWD_MOST) == key << COUNT_BITS)
            count += count_of(now);
    }
    return count;
}

uint32_t crowd_place_count(const crowd_place *place)
{
    return place == NULL ? 0 : count_of(atomic_load_explicit(place, memory_order_relaxed));
}

void crowd_leave(crowd_place *place)
{
    if (place != NULL)
        atomic_fetch_sub_explicit(place, 1, memory_order_relaxed);
}
