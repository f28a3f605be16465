/* Named shared memory for the workers of a node, like an nginx shared zone, and a way to
 * wake the other workers when something that they wait for has changed.
 *
 * Any thread. A name is looked up under a lock, once for as long as it is in use. The users
 * define the contents and access them atomically. */
#ifndef GW_NODE_POLICY_LIMITS_SHARED_ZONE_H
#define GW_NODE_POLICY_LIMITS_SHARED_ZONE_H

#include "base/list.h"
#include "node/policy/limits/chain_table.h"

#include <pthread.h>

struct shared_zone {
    pthread_mutex_t lock;
    struct chain_table entries;   /* kind and name -> struct entry */
    struct list_link waiters;     /* struct zone_waiter */
    _Atomic uint32_t slot_askers; /* requests that wake workers for a preemption */
};

/* Embedded in the object that wants to be woken. */
struct zone_waiter {
    struct list_link link;
    void (*called)(
        struct zone_waiter *waiter); /* any thread, under the lock: keep it short */
};

void shared_zone_init(struct shared_zone *shared_zone);
void shared_zone_deinit(struct shared_zone *shared_zone);
/* Returns the memory for a name, zeroed at first, and adds a reference. `size` must be the
 * same in all calls for a kind and name, so a kind whose names come from the configuration
 * must have no other use. NULL: out of memory. */
void *shared_zone_ref(struct shared_zone *shared_zone, char kind, struct slice name,
                      size_t size);
/* Accepts NULL. */
void shared_zone_unref(struct shared_zone *shared_zone, void *memory);

void shared_zone_listen(struct shared_zone *shared_zone, struct zone_waiter *waiter);
/* The waiter is not called after this returns. */
void shared_zone_ignore(struct shared_zone *shared_zone, struct zone_waiter *waiter);
/* Wakes all waiters except `self`. */
void shared_zone_wake(struct shared_zone *shared_zone, const struct zone_waiter *self);

#endif
