/* The layout of the health state and its slots. Private to this folder; health_state.h has
 * the threading rules. */
#ifndef GW_NODE_HEALTH_STATE_HEALTH_STATE_INTERNAL_H
#define GW_NODE_HEALTH_STATE_HEALTH_STATE_INTERNAL_H

#include "node/health_state/health_state.h"
#include "node/health_state/key_pool.h"

#include <pthread.h>
#include <stdatomic.h>

#define CHUNK_SLOTS 256u
#define CHUNKS_MAX  65536u /* 16 million slots: the store and memory run out first */

/* See extra_trial.c. */
#define FAILURE_CELLS 8192u
#define CLASS_CELLS   4096u
enum extra_trial_kind {
    EXTRA_TRIAL_NEW_CLASS,
    EXTRA_TRIAL_NEW_CLIENT,
    EXTRA_TRIAL_SAMPLE,
    EXTRA_TRIAL_KINDS
};

/* The part of a slot that stays zero while the upstream is healthy. It is allocated by the
 * first write of another value, and stays with the slot until the health state is freed. */
struct slot_detail {
    _Atomic uint64_t hole_until_ms;
    /* Read for rejected requests. */
    _Atomic uint64_t verdict, next_ms;
    _Atomic uint64_t ill_in; /* of a service: bits of regions where its breaker is open */
    _Atomic uint64_t asked_ms;
    _Atomic uint64_t drained_ms; /* read by each worker once a second */
    /* The trial, see probe_slot.c. */
    _Atomic uint64_t trial, barred, trial_until_ms;
    _Atomic uint64_t trial_client, trial_at_ms;
    /* Of a service or a route, see extra_trial.c. */
    _Atomic uint64_t extra_due_ms[EXTRA_TRIAL_KINDS];
    _Atomic uint32_t extra_in_flight;
    /* Of an endpoint, see failure_run.c. */
    _Atomic uint64_t run_ms, run_client; /* of the run's first failure; client 0: several */
    _Atomic uint64_t tried_ms, served_ms;
    /* Of an endpoint, see symptom.h. */
    _Atomic uint64_t check_failed_ms, connect_failed_ms;
    _Atomic uint64_t recovered_ms; /* of a service too */
    _Atomic uint16_t failed_checks, failed_connects;
    _Atomic uint8_t check_symptom;
};

/* Each field has one writer at a time, or is changed by atomic exchange. Accesses are
 * relaxed unless noted. */
struct health_slot {
    /* Read for each attempt: share and the WORD_ flags of health_state.c. */
    _Atomic uint32_t word;
    _Atomic uint32_t trials;            /* of a service: on offer at its endpoints */
    _Atomic uint32_t restricted_routes; /* of a service: those that refuse requests */
    _Atomic uint32_t run; /* of an endpoint: failures in a row, see failure_run.h */
    _Atomic uint32_t connected_ms; /* of an endpoint: the low bits of the time; 0: never */
    _Atomic uint8_t by;
    /* Fixed while referenced. */
    bool is_route;
    uint16_t key_size;
    uint32_t index, life;        /* life: changes when the slot is reused */
    char *key;                   /* owned; from the health state's `keys` */
    struct health_slot *service; /* of an endpoint or route; holds a reference; else NULL */
    _Atomic(struct slot_detail *) detail; /* owned; NULL: all zero */
    /* Under the lock. */
    uint32_t refs; /* 0: on the free list */
    uint32_t next; /* in its hash bucket or the free list: an index plus 1; 0: none */
};
_Static_assert(sizeof(struct health_slot) <= 64, "a slot should fit in a cache line");

struct health_state {
    pthread_mutex_t lock;
    uint32_t *buckets;     /* owned; slots by the hash of their key, linked by `next` */
    uint32_t bucket_count; /* a power of two, or 0 */
    uint32_t slot_count;
    struct key_pool keys;
    struct health_slot *chunks[CHUNKS_MAX];
    unsigned chunk_count;
    uint32_t free;                              /* like `next` */
    struct health_state_shard *shards;          /* outcomes.c */
    uint64_t lost;                              /* failures without their client */
    int alarm_fd;                               /* wakeup.c; -1: none */
    struct slice regions[HEALTH_STATE_REGIONS]; /* names, owned */
    unsigned region_count;
    char
        excess_region[HEALTH_STATE_REGION_NAME_SIZE]; /* the last name that got no number */
    _Atomic uint64_t avoided, excess;
    _Atomic bool is_alarm_armed;
    _Atomic uint64_t failures[FAILURE_CELLS];      /* extra_trial.c */
    _Atomic uint32_t class_in_flight[CLASS_CELLS]; /* the same */
};

static inline struct health_slot *slot_at(const struct health_state *health_state,
                                          uint32_t index)
{
    return &health_state->chunks[index / CHUNK_SLOTS][index % CHUNK_SLOTS];
}

static inline struct slice slot_key(const struct health_slot *slot)
{
    return slice_of(slot->key, slot->key_size);
}

extern const struct slot_detail slot_detail_zero;

static inline const struct slot_detail *slot_detail(const struct health_slot *slot)
{
    const struct slot_detail *detail =
        atomic_load_explicit(&slot->detail, memory_order_acquire);

    return detail != NULL ? detail : &slot_detail_zero;
}

/* Allocates the detail if necessary. Any thread. Out of memory, it returns one that no
 * reader sees, so the write is lost. */
struct slot_detail *slot_detail_for_write(struct health_slot *slot);

#define DETAIL_LOAD(slot, field) \
    atomic_load_explicit(&slot_detail(slot)->field, memory_order_relaxed)
/* Writes only a changed value, so storing 0 allocates nothing. Evaluates `value` twice. */
#define DETAIL_STORE(slot, field, value)                                        \
    do {                                                                        \
        if (DETAIL_LOAD(slot, field) != (value))                                \
            atomic_store_explicit(&slot_detail_for_write(slot)->field, (value), \
                                  memory_order_relaxed);                        \
    } while (0)

void health_wakeup_open(struct health_state *health_state);
void health_wakeup_close(struct health_state *health_state);
/* Workers call this when a request has failed. */
void health_wakeup_signal(struct health_state *health_state);

/* outcomes.c, under the lock: discards the outcomes of a reused slot's previous key. */
void outcomes_forget(struct health_state *health_state, uint32_t index);
void outcomes_free(struct health_state *health_state);

#endif
