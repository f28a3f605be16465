/* What the workers of a node share by name: a piece of memory for each name that any of
 * them uses, and a call to the others when something in it has changed that they wait for.
 *
 * Any thread. Names are looked up under a lock, once for as long as they are used; what is
 * in the memory is the users' affair, and atomic. */
#ifndef GW_NODE_POLICY_LIMITS_COMMONS_H
#define GW_NODE_POLICY_LIMITS_COMMONS_H

#include "base/list.h"
#include "base/table.h"

#include <pthread.h>

struct commons {
    pthread_mutex_t lock;
    struct table entries;         /* kind and name -> struct entry */
    struct list_link ears;        /* struct commons_ear */
    _Atomic uint32_t slot_askers; /* requests that wake workers for a preemption */
};

/* Embedded in who wants to be called. */
struct commons_ear {
    struct list_link link;
    void (*called)(struct commons_ear *ear); /* on any thread, under the lock: be brief */
};

void commons_init(struct commons *commons);
void commons_deinit(struct commons *commons);
/* Zeros at first, then the same for all who name it; `size` is always the same for a kind.
 * Adds a reference. NULL: out of memory. */
void *commons_ref(struct commons *commons, char kind, struct slice name, size_t size);
/* NULL is fine. */
void commons_unref(struct commons *commons, void *memory);

void commons_listen(struct commons *commons, struct commons_ear *ear);
/* It is called no more once this has returned. */
void commons_ignore(struct commons *commons, struct commons_ear *ear);
/* Calls all but `self`. */
void commons_call(struct commons *commons, const struct commons_ear *self);

#endif
