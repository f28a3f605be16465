/* What the workers of a node share by name: a piece of memory for each name that any of
 * them uses, and a call to the others when something in it has changed that they wait for.
 *
 * Any thread. Names are looked up under a lock, once for as long as they are used; what is
 * in the memory is the users' affair, and atomic. */
#ifndef GW_NODE_POLICY_LIMITS_SHARED_ZONE_H
#define GW_NODE_POLICY_LIMITS_SHARED_ZONE_H

#include "base/list.h"
#include "base/table.h"

#include <pthread.h>

struct shared_zone {
    pthread_mutex_t lock;
    struct table entries;         /* kind and name -> struct entry */
    struct list_link ears;        /* struct zone_waiter */
    _Atomic uint32_t slot_askers; /* requests that wake workers for a preemption */
};

/* Embedded in who wants to be called. */
struct zone_waiter {
    struct list_link link;
    void (*called)(struct zone_waiter *ear); /* on any thread, under the lock: be brief */
};

void shared_zone_init(struct shared_zone *shared_zone);
void shared_zone_deinit(struct shared_zone *shared_zone);
/* Zeros at first, then the same for all who name it; `size` is always the same for a kind.
 * Adds a reference. NULL: out of memory. */
void *shared_zone_ref(struct shared_zone *shared_zone, char kind, struct slice name,
                      size_t size);
/* NULL is fine. */
void shared_zone_unref(struct shared_zone *shared_zone, void *memory);

void shared_zone_listen(struct shared_zone *shared_zone, struct zone_waiter *ear);
/* It is called no more once this has returned. */
void shared_zone_ignore(struct shared_zone *shared_zone, struct zone_waiter *ear);
/* Calls all but `self`. */
void shared_zone_call(struct shared_zone *shared_zone, const struct zone_waiter *self);

#endif
