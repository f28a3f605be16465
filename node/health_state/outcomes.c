/* Passes request outcomes from the workers to the health thread.
 *
 * Successes are frequent and all alike, so each slot and worker has a counter, and the
 * health thread reads its increase. Failures are rare, and their order and clients matter.
 * They go to a ring for each worker, each with the count of successes before it. A full
 * ring loses the client but not the failure. A worker writes only its own shard; the health
 * thread reads all.
 *
 * The cost is 80 KiB for each worker, plus 24 bytes for each slot and worker, allocated for
 * 256 slots at the first request to any of them. */
#include "node/health_state/health_state_internal.h"

#include <stdlib.h>

#define RING_FAILURES 2048u /* a power of two */

struct tally {
    _Atomic uint32_t good;
    _Atomic uint32_t lost; /* failures that found the ring full */
    _Atomic uint64_t well; /* client of the last success */
};

struct page { /* of a chunk's slots */
    struct tally tallies[CHUNK_SLOTS];
    _Atomic uint32_t turn; /* incremented after any counter changes */
    /* Health thread only: the values that it last read. */
    uint32_t seen_turn;
    struct {
        uint32_t good, lost;
    } seen[CHUNK_SLOTS];
};

struct failure {
    uint32_t slot, life;
    uint32_t good;              /* successes before it */
    uint32_t route, route_life; /* route_life 0: none */
    enum health_state_outcome outcome;
    uint64_t client, at_ms;
};

struct health_state_shard {
    struct health_state *health_state;
    unsigned number;
    struct health_state_shard *next;
    _Atomic(struct page *) pages[CHUNKS_MAX]; /* allocated by the worker */
    _Atomic uint32_t head;                    /* advanced by the worker */
    struct failure ring[RING_FAILURES];
    _Atomic uint32_t tail; /* advanced by the health thread */
};

struct health_state_shard *health_state_shard(struct health_state *health_state,
                                              unsigned number)
{
    pthread_mutex_lock(&health_state->lock);
    struct health_state_shard *shard = health_state->shards;
    while (shard != NULL && shard->number != number)
        shard = shard->next;
    if (shard == NULL && (shard = calloc(1, sizeof *shard)) != NULL) {
        shard->health_state = health_state;
        shard->number = number;
        shard->next = health_state->shards;
        health_state->shards = shard;
    }
    pthread_mutex_unlock(&health_state->lock);
    return shard;
}

void outcomes_free(struct health_state *health_state)
{
    while (health_state->shards != NULL) {
        struct health_state_shard *shard = health_state->shards;
        health_state->shards = shard->next;
        for (unsigned i = 0; i < CHUNKS_MAX; i++)
            free(atomic_load(&shard->pages[i]));
        free(shard);
    }
}

/* --- workers ------------------------------------------------------------------ */

static struct page *page_of(struct health_state_shard *shard, uint32_t index)
{
    _Atomic(struct page *) *place = &shard->pages[index / CHUNK_SLOTS];
    struct page *page = atomic_load_explicit(place, memory_order_relaxed);

    if (page == NULL && (page = calloc(1, sizeof *page)) != NULL)
        atomic_store_explicit(place, page, memory_order_release);
    return page;
}

/* Only the counter's single writer calls this. */
static void add_one(_Atomic uint32_t *count)
{
    atomic_store_explicit(count, atomic_load_explicit(count, memory_order_relaxed) + 1,
                          memory_order_relaxed);
}

static bool note_failure(struct health_state_shard *shard, const struct failure *failure)
{
    uint32_t head = atomic_load_explicit(&shard->head, memory_order_relaxed);

    if (head - atomic_load_explicit(&shard->tail, memory_order_acquire) >= RING_FAILURES)
        return false;
    shard->ring[head % RING_FAILURES] = *failure;
    atomic_store_explicit(&shard->head, head + 1, memory_order_release);
    return true;
}

static void record_outcome(struct health_state_shard *shard, const struct health_slot *slot,
                           const struct health_slot *route,
                           enum health_state_outcome outcome, uint64_t client,
                           uint64_t now_ms)
{
    struct page *page =
        shard == NULL || outcome == HEALTH_STATE_VOID ? NULL : page_of(shard, slot->index);

    if (page == NULL)
        return;
    struct tally *tally = &page->tallies[slot->index % CHUNK_SLOTS];
    if (outcome == HEALTH_STATE_GOOD) {
        add_one(&tally->good);
        atomic_store_explicit(&tally->well, client, memory_order_relaxed);
    } else {
        const struct failure failure = {
            .slot = slot->index,
            .life = slot->life,
            .good = atomic_load_explicit(&tally->good, memory_order_relaxed),
            .route = route == NULL ? 0 : route->index,
            .route_life = route == NULL ? 0 : route->life,
            .outcome = outcome,
            .client = client,
            .at_ms = now_ms};
        if (note_failure(shard, &failure)) {
            health_wakeup_signal(shard->health_state);
            return;
        }
        add_one(&tally->lost);
    }
    atomic_store_explicit(&page->turn,
                          atomic_load_explicit(&page->turn, memory_order_relaxed) + 1,
                          memory_order_release);
}

void health_state_record(struct health_state_shard *shard,
                         const struct health_slot *endpoint,
                         enum health_state_outcome outcome, uint64_t client,
                         uint64_t now_ms)
{
    record_outcome(shard, endpoint, NULL, outcome, client, now_ms);
}

void health_state_record_with_route(struct health_state_shard *shard,
                                    const struct health_slot *endpoint,
                                    const struct health_slot *route,
                                    enum health_state_outcome outcome, uint64_t client,
                                    uint64_t now_ms)
{
    if (route != NULL && outcome != HEALTH_STATE_UNREACHABLE)
        record_outcome(shard, route, NULL, outcome, client, now_ms);
    record_outcome(shard, endpoint, route, outcome, client, now_ms);
}

/* --- health ------------------------------------------------------------------- */

void outcomes_forget(struct health_state *health_state, uint32_t index)
{
    for (struct health_state_shard *shard = health_state->shards; shard != NULL;
         shard = shard->next) {
        struct page *page =
            atomic_load_explicit(&shard->pages[index / CHUNK_SLOTS], memory_order_acquire);
        if (page == NULL)
            continue;
        struct tally *tally = &page->tallies[index % CHUNK_SLOTS];
        atomic_store_explicit(&tally->well, 0, memory_order_relaxed);
        page->seen[index % CHUNK_SLOTS].good =
            atomic_load_explicit(&tally->good, memory_order_relaxed);
        page->seen[index % CHUNK_SLOTS].lost =
            atomic_load_explicit(&tally->lost, memory_order_relaxed);
    }
}

struct look {
    struct health_state *health_state;
    health_outcomes_fn tell;
    void *owner;
};

/* The successes since `seen`; 0 if `now` is an older count. */
static uint32_t take_good(uint32_t *seen, uint32_t now)
{
    uint32_t more = now - *seen;

    if (more > INT32_MAX)
        return 0;
    *seen = now;
    return more;
}

static struct slice route_of(const struct health_state *health_state,
                             const struct failure *failure)
{
    const struct health_slot *route = slot_at(health_state, failure->route);

    return route->refs > 0 && route->life == failure->route_life ? slot_key(route)
                                                                 : SLICE("");
}

static void look_at_failures(const struct look *look, struct health_state_shard *shard)
{
    uint32_t head = atomic_load_explicit(&shard->head, memory_order_acquire);
    uint32_t tail = atomic_load_explicit(&shard->tail, memory_order_relaxed);

    for (; tail != head; tail++) {
        const struct failure *failure = &shard->ring[tail % RING_FAILURES];
        struct health_slot *slot = slot_at(look->health_state, failure->slot);
        struct page *page = atomic_load_explicit(&shard->pages[failure->slot / CHUNK_SLOTS],
                                                 memory_order_acquire);
        unsigned place = failure->slot % CHUNK_SLOTS;
        if (slot->refs == 0 || slot->life != failure->life)
            continue;
        const struct health_outcomes news = {
            .slot = slot,
            .key = slot_key(slot),
            .good = take_good(&page->seen[place].good, failure->good),
            .bad = 1,
            .client = failure->client,
            .well = atomic_load_explicit(&page->tallies[place].well, memory_order_relaxed),
            .at_ms = failure->at_ms,
            .outcome = failure->outcome,
            .route = route_of(look->health_state, failure)};
        look->tell(look->owner, &news);
    }
    atomic_store_explicit(&shard->tail, tail, memory_order_release);
}

static void look_at_page(const struct look *look, struct page *page, unsigned chunk)
{
    uint32_t turn = atomic_load_explicit(&page->turn, memory_order_acquire);

    if (turn == page->seen_turn)
        return;
    page->seen_turn = turn;
    for (unsigned i = 0; i < CHUNK_SLOTS; i++) {
        struct health_slot *slot = &look->health_state->chunks[chunk][i];
        const struct tally *tally = &page->tallies[i];
        uint32_t lost = atomic_load_explicit(&tally->lost, memory_order_relaxed);
        if (lost == page->seen[i].lost &&
            atomic_load_explicit(&tally->good, memory_order_relaxed) == page->seen[i].good)
            continue; /* spares a cache miss on the slot */
        struct health_outcomes news = {
            .slot = slot,
            .key = slot_key(slot),
            .good = take_good(&page->seen[i].good,
                              atomic_load_explicit(&tally->good, memory_order_relaxed)),
            .bad = lost - page->seen[i].lost,
            .well = atomic_load_explicit(&tally->well, memory_order_relaxed)};
        page->seen[i].lost = lost;
        look->health_state->lost += news.bad;
        if (slot->refs > 0 && (news.good > 0 || news.bad > 0))
            look->tell(look->owner, &news);
    }
}

void health_state_collect(struct health_state *health_state, health_outcomes_fn tell,
                          void *owner)
{
    const struct look look = {health_state, tell, owner};

    pthread_mutex_lock(&health_state->lock);
    for (struct health_state_shard *shard = health_state->shards; shard != NULL;
         shard = shard->next) {
        look_at_failures(&look, shard);
        for (unsigned i = 0; i < health_state->chunk_count; i++) {
            struct page *page =
                atomic_load_explicit(&shard->pages[i], memory_order_acquire);
            if (page != NULL)
                look_at_page(&look, page, i);
        }
    }
    pthread_mutex_unlock(&health_state->lock);
}

uint64_t health_state_lost(struct health_state *health_state)
{
    pthread_mutex_lock(&health_state->lock);
    uint64_t lost = health_state->lost;
    pthread_mutex_unlock(&health_state->lock);
    return lost;
}
