/* A slot changes by one compare-and-swap of `state`, which holds the bucket's due time and
 * a bit that selects one of two intervals. A changed limit writes the other interval and
 * flips the bit, so no thread reads a due time with the wrong interval. A refused request
 * writes nothing: usage survives a limit that is lowered and raised again. */
#include "node/policy/limits/usage_table.h"

#include "base/injected_bug.h"
#include "resilience/quota/quota.h"

#include <stdlib.h>
#include <sys/eventfd.h>
#include <time.h>
#include <unistd.h>

#define KEY_BUSY 1u /* while a slot is reassigned */
/* Usage is reported at once when, on all nodes together, it takes this long to refill. */
#define URGENT_NS (5 * NS_IN_MS)
/* A key counts as used on other nodes for two of these ticks (1.07 s) after a report. */
#define REMOTE_TICK_BITS 30u
/* A bucket that needs longer than this to refill may have a checkpoint. */
#define SLOW_NS (60 * NS_IN_SECOND)

/* FLAG_CONVERTED: a slow bucket got another limit. Its next usage is checkpointed even if
 * that limit is not durable. Otherwise the old checkpoint would stay, and bring back usage
 * that has refilled when the limit becomes durable again. */
enum { FLAG_SCOPE = 3, FLAG_DURABLE = 4, FLAG_CALENDAR = 8, FLAG_CONVERTED = 16 };

struct usage_slot { /* a cache line */
    _Atomic uint64_t state;
    _Atomic uint64_t intervals_ns[2];
    _Atomic uint64_t start_ns, touched_ns;
    _Atomic uint64_t unreported_ns; /* when the slot was queued */
    _Atomic uint32_t unreported, burst;
    _Atomic uint32_t next; /* in the queue */
    _Atomic uint16_t remote_tick;
    _Atomic uint8_t flags;
    _Atomic bool is_queued;
};

#define GET(field)        atomic_load_explicit(&(field), memory_order_relaxed)
#define SET(field, value) atomic_store_explicit(&(field), value, memory_order_relaxed)

uint64_t usage_clock_ns(void)
{
    struct timespec now;

    clock_gettime(CLOCK_BOOTTIME, &now);
    return USAGE_CLOCK_BASE_NS + (uint64_t)now.tv_sec * NS_IN_SECOND +
           (uint64_t)now.tv_nsec;
}

bool usage_table_init(struct usage_table *table, unsigned set_bits)
{
    const size_t count = (size_t)USAGE_TABLE_WAYS << set_bits;

    /* calloc of this size maps pages of zeros. */
    *table = (struct usage_table){.keys = calloc(count, sizeof *table->keys),
                                  .slots = calloc(count, sizeof *table->slots),
                                  .set_bits = set_bits,
                                  .wakeup = eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC),
                                  .nodes = 1,
                                  .share = QUOTA_WHOLE,
                                  .least_share = QUOTA_WHOLE};
    return table->keys != NULL && table->slots != NULL && table->wakeup >= 0;
}

void usage_table_deinit(struct usage_table *table)
{
    if (table->set_bits != 0 && table->wakeup >= 0)
        close(table->wakeup);
    free(table->keys);
    free(table->slots);
    *table = (struct usage_table){0};
}

/* ---- slots ---- */

static uint64_t stored(uint64_t key)
{
    return key <= KEY_BUSY ? key + 2 : key;
}

static size_t set_of(const struct usage_table *table, uint64_t key)
{
    return key >> (64 - table->set_bits);
}

/* The first slots of all sets lie together, so few keys touch few pages. */
static struct usage_slot *slot_at(const struct usage_table *table, size_t set, unsigned way)
{
    return &table->slots[(size_t)way << table->set_bits | set];
}

static uint64_t key_of(const struct usage_table *table, const struct usage_slot *slot)
{
    const size_t number = (size_t)(slot - table->slots);
    const size_t set = number & (((size_t)1 << table->set_bits) - 1);

    return atomic_load(&table->keys[set * USAGE_TABLE_WAYS + (number >> table->set_bits)]);
}

static struct usage_slot *find(const struct usage_table *table, uint64_t key)
{
    const size_t set = set_of(table, key);

    for (unsigned way = 0; way < USAGE_TABLE_WAYS; way++) {
        if (atomic_load(&table->keys[set * USAGE_TABLE_WAYS + way]) == stored(key))
            return slot_at(table, set, way);
    }
    return NULL;
}

/* Returns the state that the bucket was read from. */
static uint64_t load(const struct usage_slot *slot, struct bucket *ret_bucket)
{
    const uint64_t state = atomic_load(&slot->state);

    *ret_bucket = (struct bucket){.due_ns = state >> 1,
                                  .interval_ns = GET(slot->intervals_ns[state & 1]),
                                  .burst = GET(slot->burst),
                                  .start_ns = GET(slot->start_ns),
                                  .touched_ns = GET(slot->touched_ns)};
    return state;
}

/* False: another thread changed the slot since `state` was read. */
static bool store(struct usage_slot *slot, uint64_t state, const struct bucket *bucket)
{
    uint64_t side = state & 1;

    if (GET(slot->intervals_ns[side]) != bucket->interval_ns) {
        side ^= 1;
        SET(slot->intervals_ns[side], bucket->interval_ns);
    }
    if (!atomic_compare_exchange_strong(&slot->state, &state, bucket->due_ns << 1 | side))
        return false;
    SET(slot->burst, (uint32_t)bucket->burst);
    SET(slot->start_ns, bucket->start_ns);
    SET(slot->touched_ns, bucket->touched_ns);
    return true;
}

/* What evicting the slot would lose; 0: nothing. */
static uint64_t value_of(const struct usage_slot *slot, uint64_t now_ns)
{
    struct bucket bucket;

    load(slot, &bucket);
    if ((GET(slot->flags) & FLAG_CALENDAR) == 0) /* reports may still be on their way */
        return bucket_level_ns(&bucket, now_ns - NS_IN_SECOND);
    const uint64_t period_ns = bucket.burst * 3600 * NS_IN_SECOND * 5 / 4;
    return bucket.touched_ns + period_ns < now_ns ? 0 : UINT64_MAX / 2 + bucket.due_ns;
}

static void reset(struct usage_slot *slot, bool is_calendar, uint64_t now_ns)
{
    SET(slot->state, 0);
    SET(slot->intervals_ns[0], 0);
    SET(slot->start_ns, 0);
    SET(slot->touched_ns, 0);
    SET(slot->unreported, 0);
    SET(slot->remote_tick, (uint16_t)((now_ns >> REMOTE_TICK_BITS) - 2));
    SET(slot->flags, is_calendar ? FLAG_CALENDAR : 0);
}

/* The key's slot. NULL: no slot can be evicted, and the key is not counted. */
static struct usage_slot *claim(struct usage_table *table, uint64_t key, bool is_calendar,
                                uint64_t now_ns)
{
    const size_t set = set_of(table, key);
    _Atomic uint64_t *keys = &table->keys[set * USAGE_TABLE_WAYS];
    struct usage_slot *slot;

    while ((slot = find(table, key)) == NULL) {
        uint64_t least = is_calendar ? UINT64_MAX : UINT64_MAX / 2, victim = KEY_BUSY;
        unsigned way = 0;
        for (unsigned i = 0; i < USAGE_TABLE_WAYS && least > 0; i++) {
            const uint64_t other = atomic_load(&keys[i]);
            const uint64_t value =
                other == 0 ? 0 : value_of(slot_at(table, set, i), now_ns);
            if (other == stored(key))
                return slot_at(table, set, i);
            if (other != KEY_BUSY && value < least) {
                least = value;
                victim = other;
                way = i;
            }
        }
        if (victim != KEY_BUSY &&
            !atomic_compare_exchange_strong(&keys[way], &victim, KEY_BUSY))
            continue;
        if (least > NS_IN_SECOND)
            atomic_fetch_add_explicit(&table->evicted, 1, memory_order_relaxed);
        if (victim == KEY_BUSY)
            return NULL;
        reset(slot_at(table, set, way), is_calendar, now_ns);
        atomic_store(&keys[way], stored(key));
    }
    return slot;
}

/* ---- changed limits ---- */

void usage_table_configured(struct usage_table *table, uint64_t now_ns)
{
    SET(table->changes_ns[table->change_count++ % USAGE_TABLE_CHANGES], now_ns);
}

struct bucket_change usage_table_change(const struct usage_table *table,
                                        uint64_t touched_ns, uint64_t now_ns)
{
    struct bucket_change change = {.first_ns = now_ns};
    unsigned later = 0;

    for (unsigned i = 0; i < USAGE_TABLE_CHANGES; i++) {
        const uint64_t at_ns = GET(table->changes_ns[i]);
        if (at_ns <= touched_ns || at_ns > now_ns)
            continue;
        later++;
        if (at_ns < change.first_ns)
            change.first_ns = at_ns;
        if (at_ns > change.last_ns)
            change.last_ns = at_ns;
    }
    if (later == 0)
        change.last_ns = now_ns;
    if (later == 0 || later == USAGE_TABLE_CHANGES)
        change.first_ns = touched_ns < now_ns ? touched_ns : now_ns;
    return change;
}

static void convert(const struct usage_table *table, struct bucket *bucket,
                    uint64_t interval_ns, uint64_t burst, uint64_t now_ns)
{
    struct bucket_change change = {0};

    if (bucket->interval_ns == interval_ns && bucket->burst == burst)
        return;
    if (bucket->interval_ns != 0)
        change = usage_table_change(table, bucket->touched_ns, now_ns);
    bucket_convert(bucket, interval_ns, burst, change);
}

bool usage_table_apply_share(const struct usage_table *table, struct usage_rule *rule,
                             uint64_t cost)
{
    const uint64_t share = GET(table->share);
    struct rate_rule *rate = &rule->rate;

    if (rule->scope != USAGE_CLUSTER || share == QUOTA_WHOLE)
        return true;
    if (share == 0)
        return false;
    if (rate->burst * GET(table->least_share) < cost * QUOTA_WHOLE)
        return true;
    rule->scope = USAGE_SHARE;
    rate->burst = (rate->burst * share + QUOTA_WHOLE - 1) / QUOTA_WHOLE;
    unsigned __int128 interval_ns =
        (unsigned __int128)rate->interval_ns * QUOTA_WHOLE / share;
    rate->interval_ns = interval_ns > BUCKET_ROOM_MAX / rate->burst
                            ? BUCKET_ROOM_MAX / rate->burst
                            : (uint64_t)interval_ns;
    return true;
}

/* ---- requests ---- */

static void follow_rule(const struct usage_table *table, const struct usage_rule *rule,
                        struct bucket *bucket, struct usage_time time)
{
    if (rule->quota > 0) /* fails if a node with a fast clock began the next period */
        period_enter(bucket, rule->rate.interval_ns, rule->rate.burst, time.wall_ms);
    else
        convert(table, bucket, rule->rate.interval_ns, rule->rate.burst, time.now_ns);
}

static bool has_room(const struct usage_rule *rule, const struct bucket *bucket,
                     uint64_t cost, uint64_t now_ns)
{
    if (rule->quota > 0)
        return bucket->due_ns + cost <= rule->quota;
    return cost <= bucket->burst &&
           bucket_level_ns(bucket, now_ns) <= (bucket->burst - cost) * bucket->interval_ns;
}

struct bucket usage_table_get(const struct usage_table *table,
                              const struct usage_rule *rule, uint64_t key,
                              struct usage_time time)
{
    const struct usage_slot *slot = find(table, key);
    struct bucket bucket = {0};

    if (slot != NULL)
        load(slot, &bucket);
    if (slot != NULL && key_of(table, slot) != stored(key))
        bucket = (struct bucket){0}; /* the slot was reassigned meanwhile */
    follow_rule(table, rule, &bucket, time);
    return bucket;
}

/* Another thread may have read the clock later and recorded its request first. */
static uint64_t latest_ns(const struct bucket *bucket, struct usage_time time)
{
    return bucket->touched_ns > time.now_ns ? bucket->touched_ns : time.now_ns;
}

struct rate_decision usage_table_ask(const struct usage_table *table,
                                     const struct usage_rule *rule, uint64_t key,
                                     uint64_t cost, struct usage_time time)
{
    const struct bucket bucket = usage_table_get(table, rule, key, time);
    const uint64_t now_ns = latest_ns(&bucket, time);
    struct rate_decision response = {.is_admitted = has_room(rule, &bucket, cost, now_ns)};

    if (rule->quota > 0) {
        const uint64_t used = bucket.due_ns + (response.is_admitted ? cost : 0);
        response.remaining = used < rule->quota ? rule->quota - used : 0;
        response.reset_ns = (rule->rate.interval_ns - time.wall_ms) * NS_IN_MS;
        response.retry_ns = response.is_admitted ? 0 : response.reset_ns;
        return response;
    }
    const uint64_t room_ns = bucket.burst * bucket.interval_ns;
    uint64_t level_ns = bucket_level_ns(&bucket, now_ns);
    if (response.is_admitted)
        level_ns += cost * bucket.interval_ns;
    else
        response.retry_ns = level_ns + cost * bucket.interval_ns - room_ns;
    response.remaining =
        level_ns >= room_ns ? 0 : (room_ns - level_ns) / bucket.interval_ns;
    response.reset_ns = level_ns;
    return response;
}

/* A bucket that is full ignores reports of earlier requests. If every local request found
 * it full, a client that spreads its requests over the nodes would never be limited. So
 * while other nodes report a key, local requests are recorded as late as their reports
 * arrive. */
static uint64_t booking_time_ns(const struct usage_table *table,
                                const struct usage_slot *slot, uint64_t now_ns)
{
    const uint16_t ticks =
        (uint16_t)((now_ns >> REMOTE_TICK_BITS) - GET(slot->remote_tick));

    return ticks < 2 && !GW_INJECTED_BUG("usage-no-lag") ? now_ns - GET(table->lag_ns)
                                                         : now_ns;
}

bool usage_table_take(struct usage_table *table, const struct usage_rule *rule,
                      uint64_t key, uint64_t cost, bool is_granted, struct usage_time time)
{
    struct usage_slot *slot;
    struct bucket bucket;

    while ((slot = claim(table, key, rule->quota > 0, time.now_ns)) != NULL) {
        const uint64_t state = load(slot, &bucket), now_ns = latest_ns(&bucket, time);
        if (key_of(table, slot) != stored(key))
            continue;
        const bool is_converted = !rule->is_durable &&
                                  bucket.interval_ns != rule->rate.interval_ns &&
                                  bucket_level_ns(&bucket, now_ns) > SLOW_NS;
        follow_rule(table, rule, &bucket, time);
        if (!is_granted && !has_room(rule, &bucket, cost, now_ns))
            return false;
        if (rule->quota > 0) {
            bucket.due_ns += cost;
        } else {
            const uint64_t at_ns = booking_time_ns(table, slot, time.now_ns);
            if (bucket.due_ns < at_ns)
                bucket.due_ns = bucket.start_ns = at_ns;
            bucket_add(&bucket, cost, bucket.start_ns, GET(table->nodes), now_ns);
        }
        bucket.touched_ns = now_ns;
        if (!store(slot, state, &bucket))
            continue;
        if (is_converted)
            atomic_fetch_or(&slot->flags, FLAG_CONVERTED);
        break;
    }
    return true;
}

void usage_table_give(struct usage_table *table, const struct usage_rule *rule,
                      uint64_t key, uint64_t cost)
{
    struct usage_slot *slot = find(table, key);
    struct bucket bucket;

    while (slot != NULL) {
        const uint64_t state = load(slot, &bucket);
        const uint64_t price = rule->quota > 0 ? cost : cost * bucket.interval_ns;
        bucket.due_ns -= price < bucket.due_ns ? price : bucket.due_ns;
        if (store(slot, state, &bucket))
            return;
    }
}

/* ---- usage to report ---- */

static void enqueue(struct usage_table *table, struct usage_slot *slot, uint64_t now_ns)
{
    uint32_t first = GET(table->queue);

    if (atomic_load(&slot->is_queued) || atomic_exchange(&slot->is_queued, true))
        return;
    SET(slot->unreported_ns, now_ns);
    do
        SET(slot->next, first);
    while (!atomic_compare_exchange_weak(&table->queue, &first,
                                         (uint32_t)(slot - table->slots) + 1));
}

static bool is_urgent(const struct usage_rule *rule, const struct usage_slot *slot,
                      uint64_t unreported, uint64_t now_ns)
{
    const struct rate_rule *rate = &rule->rate;

    return rule->quota > 0 || rate->interval_ns >= URGENT_NS ||
           unreported * rate->interval_ns >= URGENT_NS ||
           GET(slot->state) >> 1 > now_ns + rate->burst * rate->interval_ns / 4;
}

void usage_table_commit(struct usage_table *table, const struct usage_rule *rule,
                        uint64_t key, uint64_t cost, uint64_t now_ns)
{
    const uint32_t nodes = rule->scope == USAGE_NODE ? 1 : GET(table->nodes);
    struct usage_slot *slot = find(table, key);
    const uint8_t converted = slot == NULL ? 0 : GET(slot->flags) & FLAG_CONVERTED;
    const uint64_t one = 1;

    if (slot == NULL || (nodes == 1 && !rule->is_durable && converted == 0))
        return;
    SET(slot->flags,
        (uint8_t)(rule->scope | converted | (rule->is_durable ? FLAG_DURABLE : 0) |
                  (rule->quota > 0 ? FLAG_CALENDAR : 0)));
    const uint64_t unreported = atomic_fetch_add(&slot->unreported, (uint32_t)cost) + cost;
    enqueue(table, slot, now_ns);
    if (nodes > 1 && !atomic_load(&table->has_rung) &&
        is_urgent(rule, slot, unreported * nodes, now_ns) &&
        !atomic_exchange(&table->has_rung, true)) {
        ssize_t written = write(table->wakeup, &one, sizeof one);
        (void)written; /* fails only if the eventfd is already readable */
    }
}

bool usage_table_next(struct usage_table *table, struct usage_item *ret_item,
                      enum usage_scope *ret_scope)
{
    uint32_t number;

    /* Only this thread removes slots, so the first one's `next` does not change. */
    while ((number = atomic_load(&table->queue)) != 0) {
        struct usage_slot *slot = &table->slots[number - 1];
        struct bucket bucket;
        if (!atomic_compare_exchange_weak(&table->queue, &number, GET(slot->next)))
            continue;
        const uint64_t key = key_of(table, slot), at_ns = GET(slot->unreported_ns);
        atomic_store(&slot->is_queued, false);
        const uint32_t amount = atomic_exchange(&slot->unreported, 0);
        const uint8_t flags = GET(slot->flags);
        load(slot, &bucket);
        if (amount == 0 || key <= KEY_BUSY || key_of(table, slot) != key ||
            !usage_rule_is_valid(bucket.interval_ns, bucket.burst))
            continue;
        if ((flags & FLAG_CONVERTED) != 0)
            atomic_fetch_and(&slot->flags, (uint8_t)~FLAG_CONVERTED);
        *ret_scope = (enum usage_scope)(flags & FLAG_SCOPE);
        *ret_item = (struct usage_item){
            .key = key,
            .interval_ns = bucket.interval_ns,
            .burst = bucket.burst,
            .amount = amount,
            .at_ns = at_ns,
            .type = (flags & FLAG_CALENDAR) != 0 ? USAGE_CALENDAR : USAGE_RATE,
            .is_durable = (flags & (FLAG_DURABLE | FLAG_CONVERTED)) != 0};
        return true;
    }
    return false;
}

/* ---- usage from elsewhere ---- */

void usage_table_add(struct usage_table *table, const struct usage_item *item,
                     struct usage_time time)
{
    const bool is_calendar = item->type == USAGE_CALENDAR;
    struct usage_slot *slot;
    struct bucket bucket;

    while ((slot = claim(table, item->key, is_calendar, time.now_ns)) != NULL) {
        const uint64_t state = load(slot, &bucket);
        if (key_of(table, slot) != stored(item->key))
            continue;
        if (is_calendar) {
            if (!period_enter(&bucket, item->interval_ns, item->burst, time.wall_ms))
                return;
            bucket.due_ns += item->amount;
            bucket.touched_ns = time.now_ns;
        } else {
            convert(table, &bucket, item->interval_ns, item->burst, time.now_ns);
            bucket_add(&bucket, item->amount, item->at_ns, GET(table->nodes), time.now_ns);
        }
        SET(slot->remote_tick, (uint16_t)(time.now_ns >> REMOTE_TICK_BITS));
        if (store(slot, state, &bucket))
            return;
    }
}

/* False: `bucket` holds at least as much, or was used under a newer limit. */
static bool raise_bucket(const struct usage_table *table, struct bucket *bucket,
                         const struct bucket *other, uint64_t now_ns)
{
    if ((bucket->interval_ns != other->interval_ns || bucket->burst != other->burst) &&
        bucket->touched_ns >= other->touched_ns && bucket->interval_ns != 0)
        return false;
    convert(table, bucket, other->interval_ns, other->burst, now_ns);
    if (bucket->due_ns >= other->due_ns)
        return false;
    bucket->due_ns = other->due_ns;
    bucket->start_ns = other->start_ns;
    if (other->touched_ns > bucket->touched_ns)
        bucket->touched_ns = other->touched_ns;
    return true;
}

static bool raise_count(struct bucket *counter, const struct bucket *other,
                        struct usage_time time)
{
    if (!period_enter(counter, other->interval_ns, other->burst, time.wall_ms) ||
        counter->due_ns >= other->due_ns)
        return false;
    counter->due_ns = other->due_ns;
    counter->touched_ns = time.now_ns;
    return true;
}

void usage_table_raise(struct usage_table *table, uint64_t key, enum usage_type type,
                       const struct bucket *other, struct usage_time time)
{
    const bool is_calendar = type == USAGE_CALENDAR;
    struct usage_slot *slot;
    struct bucket bucket;

    if (is_calendar ? other->interval_ns <= time.wall_ms : other->due_ns <= time.now_ns)
        return;
    while ((slot = claim(table, key, is_calendar, time.now_ns)) != NULL) {
        const uint64_t state = load(slot, &bucket);
        if (key_of(table, slot) != stored(key))
            continue;
        if (!(is_calendar ? raise_count(&bucket, other, time)
                          : raise_bucket(table, &bucket, other, time.now_ns)) ||
            store(slot, state, &bucket))
            return;
    }
}
