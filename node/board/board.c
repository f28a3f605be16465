/* The board: slots in chunks that never move, found by key, counted.
 *
 * Only finding, making and giving back a slot takes the lock: control does so
 * when it compiles and when a snapshot dies. What health says is a handful of
 * relaxed atomics, since a verdict orders nothing but itself. A slot that nobody
 * holds goes to a free list and starts again as "up"; chunks are kept until the
 * board goes, which costs as much memory as the most slots ever held at once. */
#include "node/board/board_private.h"

#include <assert.h>
#include <stdio.h>
#include <stdlib.h>

#define WORD_SHARE    0xffffu
#define WORD_DRAINING 0x10000u
#define WORD_PANIC    0x20000u
#define WORD_EXTRA    0x40000u

#define ASKED_STEP_MS 10u /* a storm of refusals writes no more often */

struct board *board_new(void)
{
    struct board *board = calloc(1, sizeof *board);
    if (board == NULL)
        return NULL;
    pthread_mutex_init(&board->lock, NULL);
    table_init(&board->slots);
    alarm_open(board);
    return board;
}

void board_free(struct board *board)
{
    if (board == NULL)
        return;
    for (unsigned i = 0; i < board->chunk_count; i++) {
        for (unsigned k = 0; k < CHUNK_SLOTS; k++)
            free((void *)(uintptr_t)board->chunks[i][k].key.data);
        free(board->chunks[i]);
    }
    for (unsigned i = 0; i < board->region_count; i++)
        free((void *)(uintptr_t)board->regions[i].data);
    books_free(board);
    alarm_close(board);
    table_deinit(&board->slots);
    pthread_mutex_destroy(&board->lock);
    free(board);
}

static bool chunk_add(struct board *board)
{
    struct board_slot *slots =
        board->chunk_count == CHUNKS_MAX ? NULL : calloc(CHUNK_SLOTS, sizeof *slots);
    if (slots == NULL)
        return false;
    for (unsigned i = CHUNK_SLOTS; i-- > 0;) {
        slots[i].index = board->chunk_count * CHUNK_SLOTS + i;
        slots[i].next_free = board->free;
        board->free = &slots[i];
    }
    board->chunks[board->chunk_count++] = slots;
    return true;
}

/* Lets a request see from the service's slot alone that no route is restricted. */
static void count_restricted(struct board_slot *slot, uint32_t share)
{
    const bool was_restricted =
        (atomic_load_explicit(&slot->word, memory_order_relaxed) & WORD_SHARE) != BOARD_ALL;

    if (slot->is_route && was_restricted != (share != BOARD_ALL))
        atomic_fetch_add_explicit(&slot->service->restricted_routes,
                                  was_restricted ? UINT32_MAX : 1, memory_order_relaxed);
}

/* --- under the lock ----------------------------------------------------------- */

static struct board_slot *slot_ref(struct board *board, struct slice key);

static void slot_unref(struct board *board, struct board_slot *slot)
{
    if (slot == NULL)
        return;
    assert(slot->refs > 0);
    if (--slot->refs > 0)
        return;
    count_restricted(slot, BOARD_ALL);
    table_remove(&board->slots, slot->key);
    free((void *)(uintptr_t)slot->key.data);
    slot->key = (struct slice){NULL, 0};
    slot->next_free = board->free;
    board->free = slot;
    slot_unref(board, slot->service);
    slot->service = NULL;
}

static struct board_slot *slot_make(struct board *board, struct slice key)
{
    size_t end = slice_find_byte(key, '/');
    const bool is_route = end == SIZE_MAX && slice_find_byte(key, ':') != SIZE_MAX;
    struct board_slot *service = NULL;

    if (is_route)
        end = slice_find_byte(key, ':');
    if (end != SIZE_MAX && (service = slot_ref(board, slice_sub(key, 0, end))) == NULL)
        return NULL;
    char *copy = slice_to_string(key);
    struct slice owned = {copy, key.size};
    if ((board->free == NULL && !chunk_add(board)) || copy == NULL ||
        !table_put(&board->slots, owned, board->free)) {
        slot_unref(board, service);
        free(copy);
        return NULL;
    }
    struct board_slot *slot = board->free;
    board->free = slot->next_free;
    *slot = (struct board_slot){.index = slot->index,
                                .life = slot->life + 1,
                                .word = BOARD_ALL,
                                .is_route = is_route,
                                .service = service,
                                .key = owned};
    books_forget(board, slot->index);
    return slot;
}

static struct board_slot *slot_ref(struct board *board, struct slice key)
{
    struct board_slot *slot = table_get(&board->slots, key);

    if (slot == NULL)
        slot = slot_make(board, key);
    if (slot != NULL)
        slot->refs++;
    return slot;
}

/* --- the same, for all -------------------------------------------------------- */

struct board_slot *board_slot_ref(struct board *board, struct slice key)
{
    pthread_mutex_lock(&board->lock);
    struct board_slot *slot = slot_ref(board, key);
    pthread_mutex_unlock(&board->lock);
    return slot;
}

struct board_slot *board_slot_find(struct board *board, struct slice key)
{
    pthread_mutex_lock(&board->lock);
    struct board_slot *slot = table_get(&board->slots, key);
    if (slot != NULL)
        slot->refs++;
    pthread_mutex_unlock(&board->lock);
    return slot;
}

void board_slot_unref(struct board *board, struct board_slot *slot)
{
    if (slot == NULL)
        return;
    pthread_mutex_lock(&board->lock);
    slot_unref(board, slot);
    pthread_mutex_unlock(&board->lock);
}

size_t board_slot_count(struct board *board)
{
    pthread_mutex_lock(&board->lock);
    size_t count = board->slots.count;
    pthread_mutex_unlock(&board->lock);
    return count;
}

unsigned board_region(struct board *board, struct slice name)
{
    unsigned number = 0;

    pthread_mutex_lock(&board->lock);
    while (number < board->region_count && !slice_equal(board->regions[number], name))
        number++;
    if (number == board->region_count && number < BOARD_REGIONS) {
        char *copy = slice_to_string(name);
        if (copy == NULL)
            number = BOARD_REGIONS;
        else
            board->regions[board->region_count++] = slice_of(copy, name.size);
    }
    if (number == BOARD_REGIONS)
        snprintf(board->excess_region, sizeof board->excess_region, "%.*s",
                 SLICE_ARG(name));
    pthread_mutex_unlock(&board->lock);
    return number;
}

bool board_excess_region(struct board *board, char ret_name[BOARD_REGION_NAME_SIZE])
{
    pthread_mutex_lock(&board->lock);
    memcpy(ret_name, board->excess_region, BOARD_REGION_NAME_SIZE);
    pthread_mutex_unlock(&board->lock);
    return ret_name[0] != '\0';
}

uint64_t board_region_bit(struct board *board, struct slice name)
{
    unsigned number = board_region(board, name);

    return number < BOARD_REGIONS ? UINT64_C(1) << number : 0;
}

/* --- what is said --------------------------------------------------------------- */

static uint64_t load(const _Atomic uint64_t *from)
{
    return atomic_load_explicit(from, memory_order_relaxed);
}

static void store(_Atomic uint64_t *to, uint64_t value)
{
    atomic_store_explicit(to, value, memory_order_relaxed);
}

void board_say_regions(struct board *board, uint64_t shunned, uint32_t excess)
{
    store(&board->shunned, shunned);
    store(&board->excess, excess);
}

uint64_t board_shunned(const struct board *board)
{
    return load(&board->shunned);
}

uint32_t board_excess(const struct board *board)
{
    return (uint32_t)load(&board->excess);
}

void board_slot_say(struct board_slot *slot, const struct board_word *word)
{
    uint32_t share = word->share > BOARD_ALL ? BOARD_ALL : word->share;

    count_restricted(slot, share);
    atomic_store_explicit(&slot->by, (uint8_t)word->by, memory_order_relaxed);
    store(&slot->verdict, word->verdict);
    store(&slot->next_ms, word->next_ms);
    if (!word->is_draining)
        store(&slot->drained_ms, 0);
    else if (load(&slot->drained_ms) == 0)
        store(&slot->drained_ms, word->said_ms);
    atomic_store_explicit(&slot->word,
                          share | (word->is_draining ? WORD_DRAINING : 0) |
                              (word->is_panic ? WORD_PANIC : 0) |
                              (word->allows_extra_trials ? WORD_EXTRA : 0),
                          memory_order_relaxed);
}

void board_slot_say_abroad(struct board_slot *slot, unsigned region, bool is_well)
{
    const uint64_t bit = region < BOARD_REGIONS ? UINT64_C(1) << region : 0;

    if (is_well)
        atomic_fetch_and_explicit(&slot->ill_in, ~bit, memory_order_relaxed);
    else
        atomic_fetch_or_explicit(&slot->ill_in, bit, memory_order_relaxed);
}

bool board_slot_is_well_in(const struct board_slot *slot, unsigned region)
{
    return region < BOARD_REGIONS &&
           (atomic_load_explicit(&slot->ill_in, memory_order_relaxed) >> region & 1) == 0;
}

void board_slot_set(struct board_slot *slot, enum board_state state)
{
    const struct board_word word = {.share = state == BOARD_DOWN ? 0 : BOARD_ALL,
                                    .is_draining = state == BOARD_DRAINING};
    board_slot_say(slot, &word);
}

static uint32_t word_of(const struct board_slot *slot)
{
    return atomic_load_explicit(&slot->word, memory_order_relaxed);
}

enum board_state board_slot_state(const struct board_slot *slot)
{
    uint32_t word = word_of(slot);

    return (word & WORD_DRAINING) != 0 ? BOARD_DRAINING
           : (word & WORD_SHARE) == 0  ? BOARD_DOWN
                                       : BOARD_UP;
}

uint32_t board_slot_share(const struct board_slot *slot)
{
    uint32_t word = word_of(slot);

    return (word & WORD_DRAINING) != 0 ? 0 : word & WORD_SHARE;
}

uint64_t board_slot_drained_ms(const struct board_slot *slot)
{
    return load(&slot->drained_ms);
}

bool board_slot_is_panic(const struct board_slot *slot)
{
    return (word_of(slot) & WORD_PANIC) != 0;
}

bool board_slot_allows_extra_trials(const struct board_slot *slot)
{
    return (word_of(slot) & WORD_EXTRA) != 0;
}

bool board_slot_is_calm(const struct board_slot *slot)
{
    return word_of(slot) == BOARD_ALL &&
           atomic_load_explicit(&slot->restricted_routes, memory_order_relaxed) == 0 &&
           atomic_load_explicit(&slot->trials, memory_order_relaxed) == 0;
}

/* --- asking ------------------------------------------------------------------- */

bool board_slot_admit(struct board_slot *slot, const struct board_call *call,
                      uint64_t *ret_trial)
{
    uint32_t share = board_slot_share(slot);

    *ret_trial = 0;
    if (share == BOARD_ALL)
        return true;
    if (call->now_ms >= load(&slot->asked_ms) + ASKED_STEP_MS)
        store(&slot->asked_ms, call->now_ms);
    *ret_trial = board_slot_try(slot, call);
    return *ret_trial != 0 || (share > 0 && rng_below(call->rng, BOARD_ALL) < share);
}

uint64_t board_slot_asked_ms(const struct board_slot *slot)
{
    return load(&slot->asked_ms);
}

uint32_t board_slot_retry_after_s(const struct board_slot *slot, uint64_t now_ms)
{
    uint64_t next_ms = load(&slot->next_ms);
    uint64_t seconds = next_ms > now_ms ? (next_ms - now_ms + 999) / 1000 : 1;

    return seconds > UINT32_MAX ? UINT32_MAX : (uint32_t)seconds;
}

uint64_t board_slot_verdict(const struct board_slot *slot)
{
    return load(&slot->verdict);
}

enum board_by board_slot_by(const struct board_slot *slot)
{
    return (enum board_by)atomic_load_explicit(&slot->by, memory_order_relaxed);
}

bool board_slot_is_hole(const struct board_slot *slot, uint64_t now_ms)
{
    return now_ms < load(&slot->hole_until_ms);
}

void board_slot_hole_set(struct board_slot *slot, uint64_t until_ms)
{
    store(&slot->hole_until_ms, until_ms);
}
