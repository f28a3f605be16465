/* An entry counts the responses of a class, and the slow ones among them. A class with more
 * than 2 % of slow responses gets a limit based on their peak. So a long poll that often
 * returns at once keeps its long limit, and a rare outlier does not hide a hang. */
#include "node/balance/latency_table.h"

#define SLOW_MS       150u
#define SLOW_ONE_IN   50u
#define PEAK_FACTOR   3u
#define PEAK_MAX_MS   0xfffffu
#define KNOWN_FROM    3u    /* samples */
#define COUNT_MAX     1000u /* both counts are halved here */
#define SAMPLED_FROM  64u   /* from here on, one fast response stands for SAMPLE_WEIGHT */
#define SAMPLE_WEIGHT 16u

#define QUICK_FROM     10u /* samples */
#define QUICK_LIMIT_MS 1500u

#define SEGMENT_MAX 40u
#define TARGET_MAX  256u /* bytes of the path, and of the query, that are looked at */

struct entry {
    uint32_t tag;         /* 24 bits */
    uint32_t peak_ms;     /* 20 bits */
    uint32_t count, slow; /* 10 bits each */
};

static uint64_t hash_byte(uint64_t hash, unsigned char byte)
{
    return (hash ^ byte) * UINT64_C(0x100000001b3); /* FNV-1a */
}

static uint64_t hash_path(uint64_t hash, struct slice path)
{
    const size_t size = path.size < TARGET_MAX ? path.size : TARGET_MAX;

    for (size_t at = 0; at < size; at++) {
        const size_t begin = at;
        uint64_t with_segment = hash;
        size_t digits = 0;
        for (; at < size && path.data[at] != '/'; at++) {
            with_segment = hash_byte(with_segment, (unsigned char)path.data[at]);
            digits += path.data[at] >= '0' && path.data[at] <= '9';
        }
        const bool is_identifier =
            digits >= 2 || (digits == 1 && at - begin == 1) || at - begin > SEGMENT_MAX;
        hash = hash_byte(is_identifier ? hash : with_segment, '/');
    }
    return hash;
}

uint64_t latency_class(unsigned method, struct slice path, struct slice query)
{
    uint64_t hash = hash_path(UINT64_C(0xcbf29ce484222325) + method, path);
    bool is_value = false;

    for (size_t i = 0; i < query.size && i < TARGET_MAX; i++) {
        const char byte = query.data[i];
        is_value = byte == '=' || (is_value && byte != '&');
        if (!is_value && (byte < '0' || byte > '9'))
            hash = hash_byte(hash, (unsigned char)byte);
    }
    return hash;
}

uint64_t latency_key(uint64_t class, uint64_t scope)
{
    uint64_t key = class ^ scope * UINT64_C(0x9e3779b97f4a7c15);

    key = (key ^ key >> 30) * UINT64_C(0xbf58476d1ce4e5b9);
    key = (key ^ key >> 27) * UINT64_C(0x94d049bb133111eb);
    return (key ^ key >> 31) | UINT64_C(1) << 63;
}

static struct entry load(const struct latency_table *table, size_t index)
{
    const uint64_t bits = atomic_load_explicit(&table->slots[index], memory_order_relaxed);

    return (struct entry){(uint32_t)(bits >> 40), (uint32_t)(bits >> 20) & PEAK_MAX_MS,
                          (uint32_t)(bits >> 10) & 0x3ffu, (uint32_t)bits & 0x3ffu};
}

static void store(struct latency_table *table, size_t index, struct entry entry)
{
    atomic_store_explicit(&table->slots[index],
                          (uint64_t)entry.tag << 40 | (uint64_t)entry.peak_ms << 20 |
                              (uint64_t)entry.count << 10 | entry.slow,
                          memory_order_relaxed);
}

static uint32_t tag_of(uint64_t key)
{
    return (uint32_t)(key >> 40);
}

/* A key has two slots. Returns the one that holds it, or else the less used one. */
static size_t find(const struct latency_table *table, uint64_t key, struct entry *ret_entry)
{
    const size_t index = key % LATENCY_TABLE_SLOTS;

    *ret_entry = load(table, index);
    if (ret_entry->tag == tag_of(key))
        return index;
    const struct entry other = load(table, index ^ 1);
    if (other.tag != tag_of(key) && other.count >= ret_entry->count)
        return index;
    *ret_entry = other;
    return index ^ 1;
}

bool latency_table_add(struct latency_table *table, uint64_t key, uint64_t took_ms,
                       uint64_t random)
{
    struct entry entry;
    const size_t index = find(table, key, &entry);

    if (entry.tag != tag_of(key) && entry.count > 1) { /* ages the other class */
        entry.slow -= entry.slow == entry.count;
        entry.count--;
        store(table, index, entry);
        return false;
    }
    if (entry.tag != tag_of(key))
        entry = (struct entry){.tag = tag_of(key)};
    const bool was_known = entry.count >= KNOWN_FROM || entry.slow > 0;
    if (took_ms > SLOW_MS) {
        const uint32_t ms = took_ms < PEAK_MAX_MS ? (uint32_t)took_ms : PEAK_MAX_MS;
        entry.peak_ms = ms > entry.peak_ms ? ms : entry.peak_ms - (entry.peak_ms - ms) / 32;
        entry.slow++;
        entry.count++;
    } else if (entry.count < SAMPLED_FROM) {
        entry.count++;
    } else if (random % SAMPLE_WEIGHT == 0) {
        entry.count += SAMPLE_WEIGHT;
    } else {
        return true;
    }
    if (entry.count >= COUNT_MAX) {
        entry.count /= 2;
        entry.slow /= 2;
        if (entry.slow == 0)
            entry.peak_ms = 0;
    }
    store(table, index, entry);
    return was_known;
}

uint32_t latency_table_limit_ms(const struct latency_table *table, uint64_t key)
{
    struct entry entry;

    find(table, key, &entry);
    if (entry.tag != tag_of(key) || (entry.count < KNOWN_FROM && entry.slow == 0))
        return 0;
    const uint32_t limit_ms =
        entry.slow * SLOW_ONE_IN > entry.count ? entry.peak_ms * PEAK_FACTOR : 0;
    return limit_ms > LATENCY_LIMIT_MIN_MS ? limit_ms : LATENCY_LIMIT_MIN_MS;
}

bool latency_table_is_quick(const struct latency_table *table, uint64_t key)
{
    struct entry entry;

    find(table, key, &entry);
    return entry.tag == tag_of(key) && entry.count >= QUICK_FROM &&
           latency_table_limit_ms(table, key) <= QUICK_LIMIT_MS;
}
