/* A slot's `due_ns` is the time at which its bucket is full again. The bucket's size is
 * `span`, and a request costs span / (burst x part), so it holds burst x part requests.
 *
 * When a part grows, the granting thread changes `due_ns` first and the part last. When it
 * shrinks, the order is reversed. A worker that sees half of the change admits less, never
 * more. */
#include "node/policy/limits/quota_table.h"

#include "base/injected_bug.h"

#include <stdlib.h>
#include <sys/eventfd.h>
#include <unistd.h>

#define UNTIL_BITS 44u
#define UNTIL_MASK ((1ull << UNTIL_BITS) - 1)
#define NS_PER_MS  1000000u

static uint64_t get(const _Atomic uint64_t *number)
{
    return atomic_load_explicit(number, memory_order_relaxed);
}

static void put(_Atomic uint64_t *number, uint64_t value)
{
    atomic_store_explicit(number, value, memory_order_relaxed);
}

static uint32_t get32(const _Atomic uint32_t *number)
{
    return atomic_load_explicit(number, memory_order_relaxed);
}

static bool change(_Atomic uint64_t *number, uint64_t from, uint64_t to)
{
    return atomic_compare_exchange_strong_explicit(number, &from, to, memory_order_seq_cst,
                                                   memory_order_relaxed);
}

bool quota_table_init(struct quota_table *table)
{
    *table = (struct quota_table){.wakeup = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC),
                                  .times = quota_times_of(&(struct quota_record){0})};
    /* calloc of this size maps zero pages, which a cluster without such limits never
     * touches. The memory is cache-aligned except for the allocator's 16-byte header. */
    table->places =
        calloc((size_t)QUOTA_TABLE_SETS * QUOTA_TABLE_WAYS, sizeof *table->places);
    return table->places != NULL && table->wakeup >= 0;
}

void quota_table_deinit(struct quota_table *table)
{
    if (table->places != NULL && table->wakeup >= 0)
        close(table->wakeup);
    free(table->places);
    table->places = NULL;
}

/* ---- slots ---- */

static uint64_t stored(uint64_t key)
{
    return key == 0 ? 1 : key;
}

static struct quota_place *set_of(const struct quota_table *table, uint64_t key)
{
    return &table->places[(key >> 48) * QUOTA_TABLE_WAYS];
}

static struct quota_place *find(const struct quota_table *table, uint64_t key)
{
    struct quota_place *set = set_of(table, key);

    for (unsigned i = 0; i < QUOTA_TABLE_WAYS; i++)
        if (get(&set[i].key) == key)
            return &set[i];
    return NULL;
}

static bool knows_grant(const struct quota_place *place, uint64_t now_ms)
{
    return get(&place->floor_ms) > now_ms ||
           atomic_load_explicit(&place->is_lined, memory_order_relaxed);
}

/* The key's slot, or one that can be evicted; NULL: none. */
static struct quota_place *claim(struct quota_table *table, uint64_t key, uint64_t now_ns)
{
    struct quota_place *set = set_of(table, key), *place;

    while ((place = find(table, key)) == NULL) {
        for (unsigned i = 0; i < QUOTA_TABLE_WAYS; i++) {
            if (!knows_grant(&set[i], now_ns / NS_PER_MS) &&
                (place == NULL || get(&set[i].due_ns) < get(&place->due_ns)))
                place = &set[i];
        }
        if (place == NULL) {
            atomic_fetch_add_explicit(&table->evicted, 1, memory_order_relaxed);
            return NULL;
        }
        uint64_t before = get(&place->key), due_ns = get(&place->due_ns);
        if (!change(&place->key, before, key))
            continue; /* another thread took it, perhaps for the same key */
        if (due_ns > now_ns) {
            atomic_fetch_add_explicit(&table->evicted, 1, memory_order_relaxed);
            change(&place->due_ns, due_ns, now_ns);
        }
        put(&place->grant, 0);
        return place;
    }
    return place;
}

/* Queues the key at most once. It leaves the queue when its grant is requested. */
static void enqueue(struct quota_table *table, struct quota_place *place, uint64_t cost)
{
    uint32_t number = (uint32_t)(place - table->places) + 1;
    uint32_t first = get32(&table->line);

    if (atomic_load_explicit(&place->is_lined, memory_order_relaxed) ||
        atomic_exchange_explicit(&place->is_lined, true, memory_order_acq_rel))
        return;
    put(&place->wanted, cost);
    do
        atomic_store_explicit(&place->next, first, memory_order_relaxed);
    while (!atomic_compare_exchange_weak_explicit(
        &table->line, &first, number, memory_order_release, memory_order_relaxed));
    if (first == 0) {
        const uint64_t one = 1;
        ssize_t written = write(table->wakeup, &one, sizeof one);
        (void)written; /* fails only if the eventfd is already readable */
    }
}

/* ---- what a slot allows ---- */

struct view {
    uint64_t parts, due_ns;
    bool is_granted; /* by an owner, even if the grant is empty */
};

/* A key without a slot is treated as never used. */
static struct view look(const struct quota_table *table, const struct quota_rule *rule,
                        const struct quota_place *place, uint64_t now_ns)
{
    uint64_t grant = place == NULL ? 0 : get(&place->grant), now_ms = now_ns / NS_PER_MS;
    struct view view = {.due_ns = place == NULL ? 0 : get(&place->due_ns)};

    if (now_ms < (grant & UNTIL_MASK)) {
        view.parts = grant >> UNTIL_BITS;
        view.is_granted = true;
        return view;
    }
    uint64_t from_ms = get(&table->start_ms);
    if (place != NULL && get(&place->floor_ms) > from_ms)
        from_ms = get(&place->floor_ms);
    if (GW_INJECTED_BUG("quota-floor-at-once"))
        from_ms = get(&table->start_ms);
    if (now_ms < from_ms)
        return view;
    view.parts = quota_floor_for(
        get32((rule->kind & QUOTA_REGIONAL) != 0 ? &table->regional : &table->floor),
        rule->rate.burst, (rule->kind & QUOTA_STRICT) != 0);
    /* It starts empty. */
    uint64_t full_ns = from_ms * NS_PER_MS + rule->rate.burst * rule->rate.interval_ns;
    if (full_ns > view.due_ns)
        view.due_ns = full_ns;
    return view;
}

/* Rounding errors in the capacity and the cost are ignored: they are a fraction of a
 * request. */
static uint64_t price_of(const struct quota_rule *rule, uint64_t parts, uint64_t cost)
{
    return (uint64_t)((unsigned __int128)(cost * rule->rate.interval_ns) * QUOTA_WHOLE /
                      parts);
}

struct rate_decision quota_table_ask(struct quota_table *table,
                                     const struct quota_rule *rule, uint64_t key,
                                     uint64_t cost, uint64_t now_ns, bool *ret_is_hopeful)
{
    struct quota_place *place = claim(table, stored(key), now_ns);
    struct view view = look(table, rule, place, now_ns);
    uint64_t room_ns = rule->rate.burst * rule->rate.interval_ns;
    uint64_t used_ns = view.due_ns > now_ns ? view.due_ns - now_ns : 0;
    struct rate_decision response = {.reset_ns = used_ns, .retry_ns = 1000u * NS_PER_MS};

    *ret_is_hopeful = false;
    if (place == NULL)
        return response;
    atomic_fetch_add_explicit(&place->wanted, cost, memory_order_relaxed);
    put(&place->span_ns, room_ns);
    atomic_store_explicit(&place->burst, (uint32_t)rule->rate.burst, memory_order_relaxed);
    atomic_store_explicit(&place->kind, rule->kind, memory_order_relaxed);
    if (view.parts > 0) {
        uint64_t price_ns = price_of(rule, view.parts, cost), slack_ns = price_ns / 64;
        response.is_admitted = used_ns + price_ns <= room_ns + slack_ns;
        if (response.is_admitted)
            used_ns += price_ns;
        else if (price_ns <= room_ns + slack_ns)
            response.retry_ns = used_ns + price_ns - room_ns;
        response.remaining =
            used_ns >= room_ns ? 0 : (room_ns - used_ns) / price_of(rule, view.parts, 1);
        response.reset_ns = used_ns;
        *ret_is_hopeful =
            !response.is_admitted && (!view.is_granted || price_ns > room_ns + slack_ns);
    } else {
        *ret_is_hopeful = true;
    }
    if (!response.is_admitted || (!view.is_granted && used_ns > room_ns / 2))
        enqueue(table, place, cost);
    *ret_is_hopeful &= atomic_load_explicit(&table->has_owner, memory_order_relaxed);
    return response;
}

bool quota_table_take(struct quota_table *table, const struct quota_rule *rule,
                      uint64_t key, uint64_t cost, uint64_t now_ns)
{
    struct quota_place *place = find(table, stored(key));
    uint64_t room_ns = rule->rate.burst * rule->rate.interval_ns;

    while (place != NULL) {
        uint64_t before_ns = get(&place->due_ns);
        struct view view = look(table, rule, place, now_ns);
        if (view.parts == 0)
            return false;
        uint64_t price_ns = price_of(rule, view.parts, cost);
        uint64_t from_ns = view.due_ns > now_ns ? view.due_ns : now_ns;
        if (from_ns - now_ns + price_ns > room_ns + price_ns / 64)
            return false;
        if (change(&place->due_ns, before_ns, from_ns + price_ns))
            return true;
    }
    return false;
}

uint32_t quota_table_usable(const struct quota_table *table, const struct quota_rule *rule,
                            uint64_t key, uint64_t now_ns)
{
    return (uint32_t)look(table, rule, find(table, stored(key)), now_ns).parts;
}

/* ---- granting ---- */

uint32_t quota_table_next(struct quota_table *table)
{
    uint32_t number = atomic_load_explicit(&table->line, memory_order_acquire);

    /* Only this thread dequeues, so the first slot's `next` does not change. */
    while (number != 0 && !atomic_compare_exchange_weak_explicit(
                              &table->line, &number, get32(&table->places[number - 1].next),
                              memory_order_acq_rel, memory_order_acquire)) {
    }
    return number - 1;
}

uint32_t quota_table_place(struct quota_table *table, uint64_t key, uint64_t now_ns)
{
    struct quota_place *place = claim(table, stored(key), now_ns);

    return place == NULL ? UINT32_MAX : (uint32_t)(place - table->places);
}

uint32_t quota_table_parts(const struct quota_table *table, uint32_t place, uint64_t now_ms)
{
    uint64_t grant = get(&table->places[place].grant);

    return now_ms < (grant & UNTIL_MASK) ? (uint32_t)(grant >> UNTIL_BITS) : 0;
}

static struct view look_again(const struct quota_table *table,
                              const struct quota_place *place, uint64_t now_ns)
{
    uint64_t burst = get32(&place->burst);
    const struct quota_rule rule = {
        .rate = {.burst = burst,
                 .interval_ns = burst == 0 ? 0 : get(&place->span_ns) / burst},
        .kind = get32(&place->kind)};

    return look(table, &rule, place, now_ns);
}

/* Converts the bucket's content from a time at its current part to a time at its new
 * part. */
static void refill(struct quota_table *table, struct quota_place *place, uint32_t parts,
                   uint64_t old_parts, uint64_t tokens, uint64_t now_ns)
{
    uint64_t span_ns = get(&place->span_ns);

    for (;;) {
        uint64_t before_ns = get(&place->due_ns);
        struct view view = look_again(table, place, now_ns);
        uint64_t used_ns = view.due_ns > now_ns ? view.due_ns - now_ns : 0;
        uint64_t level_ns = old_parts == 0 || used_ns >= span_ns ? 0 : span_ns - used_ns;
        unsigned __int128 level =
            (unsigned __int128)level_ns * old_parts + (unsigned __int128)tokens * 1000u;
        level = parts == 0 ? 0 : level / parts;
        level_ns = GW_INJECTED_BUG("quota-full-bucket") || level > span_ns
                       ? span_ns
                       : (uint64_t)level;
        if (change(&place->due_ns, before_ns, now_ns + span_ns - level_ns))
            return;
    }
}

/* A floor starts empty, whatever `due_ns` holds. */
static void begin_floor(struct quota_table *table, struct quota_place *place,
                        uint64_t now_ns)
{
    uint64_t before_ns;
    struct view view;

    do {
        before_ns = get(&place->due_ns);
        view = look_again(table, place, now_ns);
    } while (view.due_ns > before_ns && !change(&place->due_ns, before_ns, view.due_ns));
}

void quota_table_grant(struct quota_table *table, uint32_t number, uint32_t parts,
                       uint64_t tokens, uint64_t until_ms, uint64_t now_ns)
{
    struct quota_place *place = &table->places[number];
    uint64_t grant = (uint64_t)parts << UNTIL_BITS | until_ms;
    uint64_t old_parts = look_again(table, place, now_ns).parts;

    begin_floor(table, place, now_ns);
    if (parts < old_parts)
        put(&place->grant, grant);
    refill(table, place, parts, old_parts, tokens, now_ns);
    put(&place->grant, grant);
    put(&place->floor_ms, now_ns / NS_PER_MS + table->times.floor_ms);
}

uint64_t quota_table_end(struct quota_table *table, uint32_t number, uint64_t now_ns)
{
    struct quota_place *place = &table->places[number];
    uint64_t parts = quota_table_parts(table, number, now_ns / NS_PER_MS);
    uint64_t span_ns = get(&place->span_ns), due_ns;

    if (parts == 0)
        return 0;                   /* a floor's bucket keeps its content */
    atomic_store(&place->grant, 0); /* a later take sees this, or its swap fails */
    do
        due_ns = get(&place->due_ns);
    while (!change(&place->due_ns, due_ns,
                   due_ns > now_ns + span_ns ? due_ns : now_ns + span_ns));
    uint64_t used_ns = due_ns > now_ns ? due_ns - now_ns : 0;
    return used_ns >= span_ns
               ? 0
               : (uint64_t)((unsigned __int128)(span_ns - used_ns) * parts / 1000u);
}
