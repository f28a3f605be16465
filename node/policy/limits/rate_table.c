/* A set has four slots and fills one cache line, so a lookup costs one cache miss. */
#include "node/policy/limits/rate_table.h"

#include <stdlib.h>
#include <string.h>

bool rate_table_init(struct rate_table *table)
{
    atomic_init(&table->evicted, 0);
    /* calloc of this size maps zero pages, which use memory only once touched. */
    table->sets = calloc(RATE_TABLE_SETS, sizeof *table->sets);
    return table->sets != NULL;
}

void rate_table_deinit(struct rate_table *table)
{
    free(table->sets);
    table->sets = NULL;
}

static uint64_t stored(uint64_t key)
{
    return key == 0 ? 1 : key;
}

/* The top bits of the key choose the set. The whole key is compared. */
static struct rate_set *set_of(const struct rate_table *table, uint64_t key)
{
    return &table->sets[key >> 46];
}

/* Relaxed: these values order no other memory. */
static uint64_t get(const _Atomic uint64_t *number)
{
    return atomic_load_explicit(number, memory_order_relaxed);
}

static bool change(_Atomic uint64_t *number, uint64_t from, uint64_t to)
{
    return atomic_compare_exchange_strong_explicit(number, &from, to, memory_order_relaxed,
                                                   memory_order_relaxed);
}

static struct rate_place *find(const struct rate_table *table, uint64_t key)
{
    struct rate_set *set = set_of(table, key);
    for (unsigned i = 0; i < RATE_TABLE_WAYS; i++)
        if (get(&set->places[i].key) == key)
            return &set->places[i];
    return NULL;
}

/* The key's slot, or else the one that expires first. */
static struct rate_place *claim(struct rate_table *table, uint64_t key, uint64_t now_ns)
{
    struct rate_set *set = set_of(table, key);
    struct rate_place *place;

    while ((place = find(table, key)) == NULL) {
        place = &set->places[0];
        for (unsigned i = 1; i < RATE_TABLE_WAYS; i++)
            if (get(&set->places[i].due_ns) < get(&place->due_ns))
                place = &set->places[i];
        uint64_t before = get(&place->key), due_ns = get(&place->due_ns);
        if (!change(&place->key, before, key))
            continue; /* another thread took it, perhaps for the same key */
        if (due_ns > now_ns) {
            atomic_fetch_add_explicit(&table->evicted, 1, memory_order_relaxed);
            change(&place->due_ns, due_ns, now_ns);
        }
        return place;
    }
    return place;
}

/* After the limit has changed, `used_ns` may exceed the whole burst. */
static bool has_room(const struct rate_rule *rule, uint64_t used_ns, uint64_t price_ns)
{
    uint64_t room_ns = rule->burst * rule->interval_ns;

    return used_ns <= room_ns && price_ns <= room_ns - used_ns;
}

struct rate_decision rate_table_ask(const struct rate_table *table,
                                    const struct rate_rule *rule, uint64_t key,
                                    uint64_t cost, uint64_t now_ns)
{
    const struct rate_place *place = find(table, stored(key));
    uint64_t due_ns = place == NULL ? 0 : get(&place->due_ns);
    uint64_t room_ns = rule->burst * rule->interval_ns;
    uint64_t used_ns = due_ns > now_ns ? due_ns - now_ns : 0;
    uint64_t price_ns = cost * rule->interval_ns;
    struct rate_decision response = {.is_admitted = has_room(rule, used_ns, price_ns)};

    if (response.is_admitted)
        used_ns += price_ns;
    else
        response.retry_ns = used_ns + price_ns - room_ns;
    response.remaining = used_ns >= room_ns ? 0 : (room_ns - used_ns) / rule->interval_ns;
    response.reset_ns = used_ns;
    return response;
}

bool rate_table_take(struct rate_table *table, const struct rate_rule *rule, uint64_t key,
                     uint64_t cost, uint64_t now_ns)
{
    struct rate_place *place = claim(table, stored(key), now_ns);
    uint64_t price_ns = cost * rule->interval_ns;

    for (;;) {
        uint64_t due_ns = get(&place->due_ns);
        uint64_t used_ns = due_ns > now_ns ? due_ns - now_ns : 0;
        if (!has_room(rule, used_ns, price_ns))
            return false;
        if (change(&place->due_ns, due_ns, now_ns + used_ns + price_ns))
            return true;
    }
}

void rate_table_give(struct rate_table *table, const struct rate_rule *rule, uint64_t key,
                     uint64_t cost)
{
    struct rate_place *place = find(table, stored(key));

    if (place != NULL)
        atomic_fetch_sub_explicit(&place->due_ns, cost * rule->interval_ns,
                                  memory_order_relaxed);
}
