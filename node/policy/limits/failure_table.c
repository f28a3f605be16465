/* A slot is two words: the client's hash, and a 22-bit time (in quarter seconds) with three
 * 14-bit counts, the newest third of the window first. */
#include "node/policy/limits/failure_table.h"

#include "base/hash.h"

#include <stdlib.h>
#include <string.h>

#define TICK_MS     256u
#define COUNT_BITS  14u
#define COUNT_MASK  ((UINT64_C(1) << COUNT_BITS) - 1)
#define THIRDS      3u /* of the window, which is at least a second */
#define COUNTS_MASK ((UINT64_C(1) << THIRDS * COUNT_BITS) - 1)
#define TIME_MASK   ((UINT64_C(1) << 22) - 1)

struct failure_table_place {
    _Atomic uint64_t key; /* 0: none */
    _Atomic uint64_t seen;
};
struct failure_table_set { /* a cache line */
    struct failure_table_place places[FAILURE_TABLE_WAYS];
};

enum { SLOT_FREE, SLOT_BUSY, SLOT_FULL };
struct failure_table_slot {
    _Atomic int state; /* only the thread that set BUSY may access the entry */
    struct ban_candidate strike;
};

bool failure_table_init(struct failure_table *table)
{
    memset(table, 0, sizeof *table);
    /* calloc of this size maps zero pages, which use memory only once touched. */
    table->sets = calloc(FAILURE_TABLE_SETS, sizeof *table->sets);
    table->tray = calloc(FAILURE_TABLE_TRAY, sizeof *table->tray);
    return table->sets != NULL && table->tray != NULL;
}

void failure_table_deinit(struct failure_table *table)
{
    free(table->sets);
    free(table->tray);
    table->sets = NULL;
    table->tray = NULL;
}

static uint64_t get(const _Atomic uint64_t *number)
{
    return atomic_load_explicit(number, memory_order_relaxed);
}

static bool change(_Atomic uint64_t *number, uint64_t from, uint64_t to)
{
    return atomic_compare_exchange_strong_explicit(number, &from, to, memory_order_relaxed,
                                                   memory_order_relaxed);
}

static uint64_t sum_of(uint64_t seen)
{
    return (seen & COUNT_MASK) + (seen >> COUNT_BITS & COUNT_MASK) +
           (seen >> 2 * COUNT_BITS & COUNT_MASK);
}

/* Ticks since the slot was written. It wraps after 12 days. */
static uint64_t age_of(uint64_t seen, uint64_t tick)
{
    return (tick - (seen >> THIRDS * COUNT_BITS)) & TIME_MASK;
}

/* What evicting the slot would lose: its failures, halved for each minute of age. */
static uint64_t worth_of(const struct failure_table_place *place, uint64_t tick)
{
    uint64_t seen = get(&place->seen), minutes = age_of(seen, tick) * TICK_MS / 60000;

    return get(&place->key) == 0 || minutes > 15 ? 0 : sum_of(seen) >> minutes;
}

static struct failure_table_place *claim(struct failure_table *table, uint64_t key,
                                         uint64_t tick)
{
    struct failure_table_set *set = &table->sets[key >> 49];
    struct failure_table_place *least;

    for (;;) {
        for (unsigned i = 0; i < FAILURE_TABLE_WAYS; i++)
            if (get(&set->places[i].key) == key)
                return &set->places[i];
        least = &set->places[0];
        for (unsigned i = 1; i < FAILURE_TABLE_WAYS; i++)
            if (worth_of(&set->places[i], tick) < worth_of(least, tick))
                least = &set->places[i];
        uint64_t before = get(&least->key), worth = worth_of(least, tick);
        if (!change(&least->key, before, key))
            continue; /* another thread took it, perhaps for the same client */
        if (worth > 0)
            atomic_fetch_add_explicit(&table->forgotten, 1, memory_order_relaxed);
        atomic_store_explicit(&least->seen, tick << THIRDS * COUNT_BITS,
                              memory_order_relaxed);
        return least;
    }
}

/* Shifts the counts forward to `tick` and adds one failure. */
static uint64_t moved(uint64_t seen, uint64_t tick, uint64_t window_ms)
{
    uint64_t third = window_ms / THIRDS / TICK_MS;
    uint64_t then = tick - age_of(seen, tick), steps = tick / third - then / third;
    uint64_t counts = steps >= THIRDS ? 0 : seen << steps * COUNT_BITS & COUNTS_MASK;

    if ((counts & COUNT_MASK) < COUNT_MASK)
        counts++;
    return (tick & TIME_MASK) << THIRDS * COUNT_BITS | counts;
}

static void enqueue_report(struct failure_table *table, const struct ban_plan *plan,
                           const struct cidr *client, uint64_t count)
{
    uint32_t at = atomic_fetch_add_explicit(&table->next, 1, memory_order_relaxed);
    struct failure_table_slot *slot = &table->tray[at % FAILURE_TABLE_TRAY];
    int is_free = SLOT_FREE;

    if (!atomic_compare_exchange_strong_explicit(&slot->state, &is_free, SLOT_BUSY,
                                                 memory_order_acquire,
                                                 memory_order_relaxed)) {
        atomic_fetch_add_explicit(&table->lost, 1, memory_order_relaxed);
        return;
    }
    size_t size = plan->name.size < BAN_WHY_SIZE ? plan->name.size : BAN_WHY_SIZE - 1;
    slot->strike.client = *client;
    slot->strike.rules = plan->rules;
    slot->strike.count = count;
    memcpy(slot->strike.why, plan->name.data, size);
    slot->strike.why[size] = '\0';
    atomic_store_explicit(&slot->state, SLOT_FULL, memory_order_release);
    atomic_fetch_add_explicit(&table->waiting, 1, memory_order_release);
}

void failure_table_client_of(const uint8_t *ip, bool is_ip6, unsigned ipv6_prefix,
                             struct cidr *ret_client)
{
    static const uint8_t mapped[12] = {0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0xff, 0xff};

    if (is_ip6 && memcmp(ip, mapped, sizeof mapped) == 0) {
        ip += sizeof mapped;
        is_ip6 = false;
    }
    *ret_client =
        (struct cidr){.is_v6 = is_ip6, .bits = is_ip6 ? (uint8_t)ipv6_prefix : 32};
    memcpy(ret_client->address, ip, is_ip6 ? 16 : 4);
    for (unsigned bit = ret_client->bits; bit < 128; bit++)
        ret_client->address[bit / 8] &= (uint8_t) ~(0x80u >> bit % 8);
}

void failure_table_add(struct failure_table *table, const struct ban_plan *plan,
                       const uint8_t *ip, bool is_ip6, uint64_t now_ms)
{
    struct {
        struct cidr client;
        uint64_t id;
    } who;
    const uint64_t tick = now_ms / TICK_MS + TIME_MASK + 1; /* never less than an age */
    uint64_t seen, next;

    memset(&who, 0, sizeof who);
    failure_table_client_of(ip, is_ip6, plan->ipv6_prefix, &who.client);
    who.id = plan->id;
    const uint64_t key = hash_keyed(slice_of((const char *)&who, sizeof who)) | 1;
    struct failure_table_place *place = claim(table, key, tick);
    bool is_enough;
    do {
        seen = get(&place->seen);
        next = moved(seen, tick, plan->rules.window_ms);
        is_enough = sum_of(next) >= plan->rules.after;
    } while (!change(&place->seen, seen,
                     is_enough ? (tick & TIME_MASK) << THIRDS * COUNT_BITS : next));
    if (is_enough)
        enqueue_report(table, plan, &who.client, sum_of(next));
}

bool failure_table_take(struct failure_table *table, struct ban_candidate *ret_candidate)
{
    if (atomic_load_explicit(&table->waiting, memory_order_acquire) == 0)
        return false;
    for (uint32_t i = 0; i < FAILURE_TABLE_TRAY; i++) {
        struct failure_table_slot *slot = &table->tray[i];
        if (atomic_load_explicit(&slot->state, memory_order_acquire) != SLOT_FULL)
            continue;
        *ret_candidate = slot->strike;
        atomic_store_explicit(&slot->state, SLOT_FREE, memory_order_release);
        atomic_fetch_sub_explicit(&table->waiting, 1, memory_order_relaxed);
        return true;
    }
    return false;
}
