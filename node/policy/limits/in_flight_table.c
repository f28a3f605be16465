/* A slot holds 40 bits of the hash, then the count. Two threads that add the same new
 * client while others leave its set may give it two slots. It then has twice its limit
 * until one of them is empty. */
#include "node/policy/limits/in_flight_table.h"

#include <stdlib.h>

#define COUNT_BITS 24u

bool in_flight_table_init(struct in_flight_table *table)
{
    /* calloc of this size maps zero pages, which use memory only once touched. */
    table->places = calloc((size_t)IN_FLIGHT_TABLE_SETS * IN_FLIGHT_TABLE_WAYS,
                           sizeof(in_flight_table_place));
    return table->places != NULL;
}

void in_flight_table_deinit(struct in_flight_table *table)
{
    free(table->places);
    table->places = NULL;
}

static uint32_t count_of(uint64_t place)
{
    return (uint32_t)place & IN_FLIGHT_TABLE_MOST;
}

bool in_flight_table_enter(struct in_flight_table *table, uint64_t key, uint32_t most,
                           in_flight_table_place **ret_place)
{
    in_flight_table_place *line = &table->places[(key >> 48) * IN_FLIGHT_TABLE_WAYS];
    uint64_t name = key << COUNT_BITS;
    in_flight_table_place *place;
    uint64_t before, after;

    do {
        place = NULL;
        before = 0;
        after = name | 1;
        for (unsigned i = 0; i < IN_FLIGHT_TABLE_WAYS; i++) {
            uint64_t now = atomic_load_explicit(&line[i], memory_order_relaxed);
            if (count_of(now) > 0 && (now & ~(uint64_t)IN_FLIGHT_TABLE_MOST) == name) {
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

uint32_t in_flight_table_count(const struct in_flight_table *table, uint64_t key)
{
    const in_flight_table_place *line = &table->places[(key >> 48) * IN_FLIGHT_TABLE_WAYS];
    uint32_t count = 0;

    for (unsigned i = 0; i < IN_FLIGHT_TABLE_WAYS; i++) {
        const uint64_t now = atomic_load_explicit(&line[i], memory_order_relaxed);
        if ((now & ~(uint64_t)IN_FLIGHT_TABLE_MOST) == key << COUNT_BITS)
            count += count_of(now);
    }
    return count;
}

uint32_t in_flight_table_place_count(const in_flight_table_place *place)
{
    return place == NULL ? 0 : count_of(atomic_load_explicit(place, memory_order_relaxed));
}

void in_flight_table_leave(in_flight_table_place *place)
{
    if (place != NULL)
        atomic_fetch_sub_explicit(place, 1, memory_order_relaxed);
}
