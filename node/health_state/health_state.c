/* Slots are reference counted, indexed by key, and stored in chunks that never move.
 *
 * Only finding, creating and releasing a slot takes the lock. The control plane does that
 * when it compiles or frees a runtime config. The health thread publishes with a few
 * relaxed atomics, since a verdict orders no other memory. An unreferenced slot goes to a
 * free list and is reused as "up". Chunks are kept until the health state is freed, so
 * memory use follows the peak number of slots. A healthy slot costs 64 bytes, its key and a
 * hash bucket of 4 bytes. */
#include "node/health_state/health_state_internal.h"

#include "base/hash.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#define WORD_SHARE    0xffffu
#define WORD_DRAINING 0x10000u
#define WORD_PANIC    0x20000u
#define WORD_EXTRA    0x40000u

#define CONNECTED_STEP_MS 50u /* limits writes to a cache line that all workers read */
#define ASKED_STEP_MS     10u /* limits writes during a burst of rejections */

struct health_state *health_state_new(void)
{
    struct health_state *health_state = calloc(1, sizeof *health_state);
    if (health_state == NULL)
        return NULL;
    pthread_mutex_init(&health_state->lock, NULL);
    health_wakeup_open(health_state);
    return health_state;
}

void health_state_free(struct health_state *health_state)
{
    if (health_state == NULL)
        return;
    for (unsigned i = 0; i < health_state->chunk_count; i++) {
        for (unsigned k = 0; k < CHUNK_SLOTS; k++) {
            struct health_slot *slot = &health_state->chunks[i][k];
            key_pool_free(&health_state->keys, slot->key, slot->key_size);
            free(atomic_load(&slot->detail));
        }
        free(health_state->chunks[i]);
    }
    for (unsigned i = 0; i < health_state->region_count; i++)
        free((void *)(uintptr_t)health_state->regions[i].data);
    key_pool_deinit(&health_state->keys);
    outcomes_free(health_state);
    health_wakeup_close(health_state);
    free(health_state->buckets);
    pthread_mutex_destroy(&health_state->lock);
    free(health_state);
}

static bool chunk_add(struct health_state *health_state)
{
    struct health_slot *slots =
        health_state->chunk_count == CHUNKS_MAX ? NULL : calloc(CHUNK_SLOTS, sizeof *slots);
    if (slots == NULL)
        return false;
    for (unsigned i = CHUNK_SLOTS; i-- > 0;) {
        slots[i].index = health_state->chunk_count * CHUNK_SLOTS + i;
        slots[i].next = health_state->free;
        health_state->free = slots[i].index + 1;
    }
    health_state->chunks[health_state->chunk_count++] = slots;
    return true;
}

/* Lets a request see from the service's slot alone that no route is restricted. */
static void count_restricted(struct health_slot *slot, uint32_t share)
{
    const bool was_restricted = (atomic_load_explicit(&slot->word, memory_order_relaxed) &
                                 WORD_SHARE) != HEALTH_STATE_ALL;

    if (slot->is_route && was_restricted != (share != HEALTH_STATE_ALL))
        atomic_fetch_add_explicit(&slot->service->restricted_routes,
                                  was_restricted ? UINT32_MAX : 1, memory_order_relaxed);
}

/* --- under the lock ----------------------------------------------------------- */

/* The link that points to the key's slot, or the empty link at the end of its bucket. */
static uint32_t *link_to(const struct health_state *health_state, struct slice key)
{
    uint32_t *link =
        &health_state->buckets[hash_keyed(key) & (health_state->bucket_count - 1)];

    while (*link != 0 && !slice_equal(slot_key(slot_at(health_state, *link - 1)), key))
        link = &slot_at(health_state, *link - 1)->next;
    return link;
}

static struct health_slot *slot_find(const struct health_state *health_state,
                                     struct slice key)
{
    const uint32_t link = health_state->bucket_count == 0 ? 0 : *link_to(health_state, key);

    return link == 0 ? NULL : slot_at(health_state, link - 1);
}

static bool buckets_grow(struct health_state *health_state)
{
    const uint32_t count =
        health_state->bucket_count == 0 ? CHUNK_SLOTS : 2 * health_state->bucket_count;
    uint32_t *buckets = calloc(count, sizeof *buckets);

    if (buckets == NULL)
        return false;
    for (uint32_t i = 0; i < health_state->chunk_count * CHUNK_SLOTS; i++) {
        struct health_slot *slot = slot_at(health_state, i);
        if (slot->key == NULL)
            continue;
        uint32_t *bucket = &buckets[hash_keyed(slot_key(slot)) & (count - 1)];
        slot->next = *bucket;
        *bucket = i + 1;
    }
    free(health_state->buckets);
    health_state->buckets = buckets;
    health_state->bucket_count = count;
    return true;
}

static bool make_room(struct health_state *health_state)
{
    return (health_state->free != 0 || chunk_add(health_state)) &&
           (health_state->slot_count < health_state->bucket_count ||
            buckets_grow(health_state));
}

static struct health_slot *slot_ref(struct health_state *health_state, struct slice key);

static void slot_unref(struct health_state *health_state, struct health_slot *slot)
{
    if (slot == NULL)
        return;
    assert(slot->refs > 0);
    if (--slot->refs > 0)
        return;
    count_restricted(slot, HEALTH_STATE_ALL);
    *link_to(health_state, slot_key(slot)) = slot->next;
    health_state->slot_count--;
    key_pool_free(&health_state->keys, slot->key, slot->key_size);
    slot->key = NULL;
    slot->key_size = 0;
    slot->next = health_state->free;
    health_state->free = slot->index + 1;
    slot_unref(health_state, slot->service);
    slot->service = NULL;
}

static struct health_slot *slot_make(struct health_state *health_state, struct slice key)
{
    size_t end = slice_find_byte(key, '/');
    const bool is_route = end == SIZE_MAX && slice_find_byte(key, ':') != SIZE_MAX;
    struct health_slot *service = NULL;

    if (is_route)
        end = slice_find_byte(key, ':');
    if (end != SIZE_MAX &&
        (service = slot_ref(health_state, slice_sub(key, 0, end))) == NULL)
        return NULL;
    char *copy = key.size <= UINT16_MAX ? key_pool_copy(&health_state->keys, key) : NULL;
    if (copy == NULL || !make_room(health_state)) {
        slot_unref(health_state, service);
        key_pool_free(&health_state->keys, copy, key.size);
        return NULL;
    }
    struct health_slot *slot = slot_at(health_state, health_state->free - 1);
    struct slot_detail *detail = atomic_load(&slot->detail);
    if (detail != NULL)
        *detail = (struct slot_detail){0};
    health_state->free = slot->next;
    *slot = (struct health_slot){.index = slot->index,
                                 .life = slot->life + 1,
                                 .word = HEALTH_STATE_ALL,
                                 .is_route = is_route,
                                 .service = service,
                                 .detail = detail,
                                 .key = copy,
                                 .key_size = (uint16_t)key.size};
    *link_to(health_state, key) = slot->index + 1;
    health_state->slot_count++;
    outcomes_forget(health_state, slot->index);
    return slot;
}

static struct health_slot *slot_ref(struct health_state *health_state, struct slice key)
{
    struct health_slot *slot = slot_find(health_state, key);

    if (slot == NULL)
        slot = slot_make(health_state, key);
    if (slot != NULL)
        slot->refs++;
    return slot;
}

/* ---- the same, taking the lock ---- */

struct health_slot *health_slot_ref(struct health_state *health_state, struct slice key)
{
    pthread_mutex_lock(&health_state->lock);
    struct health_slot *slot = slot_ref(health_state, key);
    pthread_mutex_unlock(&health_state->lock);
    return slot;
}

struct health_slot *health_slot_find(struct health_state *health_state, struct slice key)
{
    pthread_mutex_lock(&health_state->lock);
    struct health_slot *slot = slot_find(health_state, key);
    if (slot != NULL)
        slot->refs++;
    pthread_mutex_unlock(&health_state->lock);
    return slot;
}

void health_slot_unref(struct health_state *health_state, struct health_slot *slot)
{
    if (slot == NULL)
        return;
    pthread_mutex_lock(&health_state->lock);
    slot_unref(health_state, slot);
    pthread_mutex_unlock(&health_state->lock);
}

size_t health_slot_count(struct health_state *health_state)
{
    pthread_mutex_lock(&health_state->lock);
    size_t count = health_state->slot_count;
    pthread_mutex_unlock(&health_state->lock);
    return count;
}

unsigned health_state_region(struct health_state *health_state, struct slice name)
{
    unsigned number = 0;

    pthread_mutex_lock(&health_state->lock);
    while (number < health_state->region_count &&
           !slice_equal(health_state->regions[number], name))
        number++;
    if (number == health_state->region_count && number < HEALTH_STATE_REGIONS) {
        char *copy = slice_to_string(name);
        if (copy == NULL)
            number = HEALTH_STATE_REGIONS;
        else
            health_state->regions[health_state->region_count++] = slice_of(copy, name.size);
    }
    if (number == HEALTH_STATE_REGIONS)
        snprintf(health_state->excess_region, sizeof health_state->excess_region, "%.*s",
                 SLICE_ARG(name));
    pthread_mutex_unlock(&health_state->lock);
    return number;
}

bool health_state_excess_region(struct health_state *health_state,
                                char ret_name[HEALTH_STATE_REGION_NAME_SIZE])
{
    pthread_mutex_lock(&health_state->lock);
    memcpy(ret_name, health_state->excess_region, HEALTH_STATE_REGION_NAME_SIZE);
    pthread_mutex_unlock(&health_state->lock);
    return ret_name[0] != '\0';
}

uint64_t health_state_region_bit(struct health_state *health_state, struct slice name)
{
    unsigned number = health_state_region(health_state, name);

    return number < HEALTH_STATE_REGIONS ? UINT64_C(1) << number : 0;
}

/* ---- details ---- */

const struct slot_detail slot_detail_zero;

struct slot_detail *slot_detail_for_write(struct health_slot *slot)
{
    static struct slot_detail discarded;
    struct slot_detail *detail = atomic_load_explicit(&slot->detail, memory_order_acquire);

    if (detail != NULL)
        return detail;
    struct slot_detail *fresh = calloc(1, sizeof *fresh);
    if (fresh == NULL)
        return &discarded;
    if (atomic_compare_exchange_strong(&slot->detail, &detail, fresh))
        return fresh;
    free(fresh); /* another thread was faster */
    return detail;
}

/* ---- published decisions ---- */

static uint64_t load(const _Atomic uint64_t *from)
{
    return atomic_load_explicit(from, memory_order_relaxed);
}

static void store(_Atomic uint64_t *to, uint64_t value)
{
    atomic_store_explicit(to, value, memory_order_relaxed);
}

void health_state_set_regions(struct health_state *health_state, uint64_t avoided,
                              uint32_t excess)
{
    store(&health_state->avoided, avoided);
    store(&health_state->excess, excess);
}

uint64_t health_state_avoided(const struct health_state *health_state)
{
    return load(&health_state->avoided);
}

uint32_t health_state_excess(const struct health_state *health_state)
{
    return (uint32_t)load(&health_state->excess);
}

void health_slot_publish(struct health_slot *slot, const struct health_decision *word)
{
    uint32_t share = word->share > HEALTH_STATE_ALL ? HEALTH_STATE_ALL : word->share;

    count_restricted(slot, share);
    atomic_store_explicit(&slot->by, (uint8_t)word->by, memory_order_relaxed);
    DETAIL_STORE(slot, verdict, word->verdict);
    DETAIL_STORE(slot, next_ms, word->next_ms);
    if (!word->is_draining)
        DETAIL_STORE(slot, drained_ms, 0);
    else if (DETAIL_LOAD(slot, drained_ms) == 0)
        DETAIL_STORE(slot, drained_ms, word->said_ms);
    atomic_store_explicit(&slot->word,
                          share | (word->is_draining ? WORD_DRAINING : 0) |
                              (word->is_panic ? WORD_PANIC : 0) |
                              (word->allows_extra_trials ? WORD_EXTRA : 0),
                          memory_order_relaxed);
}

void health_slot_publish_remote(struct health_slot *slot, unsigned region, bool is_well)
{
    const uint64_t bit = region < HEALTH_STATE_REGIONS ? UINT64_C(1) << region : 0;
    const uint64_t ill_in = DETAIL_LOAD(slot, ill_in);

    DETAIL_STORE(slot, ill_in, is_well ? ill_in & ~bit : ill_in | bit);
}

bool health_slot_is_well_in(const struct health_slot *slot, unsigned region)
{
    return region < HEALTH_STATE_REGIONS && (DETAIL_LOAD(slot, ill_in) >> region & 1) == 0;
}

void health_slot_set(struct health_slot *slot, enum health_status state)
{
    const struct health_decision word = {
        .share = state == HEALTH_STATE_DOWN ? 0 : HEALTH_STATE_ALL,
        .is_draining = state == HEALTH_STATE_DRAINING};
    health_slot_publish(slot, &word);
}

static uint32_t word_of(const struct health_slot *slot)
{
    return atomic_load_explicit(&slot->word, memory_order_relaxed);
}

enum health_status health_slot_state(const struct health_slot *slot)
{
    uint32_t word = word_of(slot);

    return (word & WORD_DRAINING) != 0 ? HEALTH_STATE_DRAINING
           : (word & WORD_SHARE) == 0  ? HEALTH_STATE_DOWN
                                       : HEALTH_STATE_UP;
}

uint32_t health_slot_share(const struct health_slot *slot)
{
    uint32_t word = word_of(slot);

    return (word & WORD_DRAINING) != 0 ? 0 : word & WORD_SHARE;
}

uint64_t health_slot_drained_ms(const struct health_slot *slot)
{
    return DETAIL_LOAD(slot, drained_ms);
}

bool health_slot_is_panic(const struct health_slot *slot)
{
    return (word_of(slot) & WORD_PANIC) != 0;
}

bool health_slot_allows_extra_trials(const struct health_slot *slot)
{
    return (word_of(slot) & WORD_EXTRA) != 0;
}

bool health_slot_is_unrestricted(const struct health_slot *slot)
{
    return word_of(slot) == HEALTH_STATE_ALL &&
           atomic_load_explicit(&slot->restricted_routes, memory_order_relaxed) == 0 &&
           atomic_load_explicit(&slot->trials, memory_order_relaxed) == 0;
}

/* ---- admission ---- */

bool health_slot_admit(struct health_slot *slot, const struct health_request *request,
                       uint64_t *ret_trial)
{
    uint32_t share = health_slot_share(slot);

    *ret_trial = 0;
    if (share == HEALTH_STATE_ALL)
        return true;
    if (request->now_ms >= DETAIL_LOAD(slot, asked_ms) + ASKED_STEP_MS)
        DETAIL_STORE(slot, asked_ms, request->now_ms);
    *ret_trial = health_slot_try(slot, request);
    return *ret_trial != 0 ||
           (share > 0 && rng_below(request->rng, HEALTH_STATE_ALL) < share);
}

uint64_t health_slot_asked_ms(const struct health_slot *slot)
{
    return DETAIL_LOAD(slot, asked_ms);
}

uint32_t health_slot_retry_after_s(const struct health_slot *slot, uint64_t now_ms)
{
    uint64_t next_ms = DETAIL_LOAD(slot, next_ms);
    uint64_t seconds = next_ms > now_ms ? (next_ms - now_ms + 999) / 1000 : 1;

    return seconds > UINT32_MAX ? UINT32_MAX : (uint32_t)seconds;
}

uint64_t health_slot_verdict(const struct health_slot *slot)
{
    return DETAIL_LOAD(slot, verdict);
}

enum health_state_by health_slot_by(const struct health_slot *slot)
{
    return (enum health_state_by)atomic_load_explicit(&slot->by, memory_order_relaxed);
}

void health_slot_note_connect(struct health_slot *endpoint, uint64_t at_ms)
{
    const uint32_t last_ms =
        atomic_load_explicit(&endpoint->connected_ms, memory_order_relaxed);

    if ((uint32_t)at_ms - last_ms >= CONNECTED_STEP_MS)
        atomic_store_explicit(&endpoint->connected_ms, (uint32_t)at_ms,
                              memory_order_relaxed);
}

uint64_t health_slot_take_connect(struct health_slot *endpoint, uint64_t now_ms)
{
    if (atomic_load_explicit(&endpoint->connected_ms, memory_order_relaxed) == 0)
        return 0;
    const uint32_t at_ms =
        atomic_exchange_explicit(&endpoint->connected_ms, 0, memory_order_relaxed);
    const uint32_t age_ms = (uint32_t)now_ms - at_ms;

    return age_ms < now_ms && age_ms <= INT32_MAX ? now_ms - age_ms : 0;
}

bool health_slot_is_hole(const struct health_slot *slot, uint64_t now_ms)
{
    return now_ms < DETAIL_LOAD(slot, hole_until_ms);
}

void health_slot_hole_set(struct health_slot *slot, uint64_t until_ms)
{
    DETAIL_STORE(slot, hole_until_ms, until_ms);
}
