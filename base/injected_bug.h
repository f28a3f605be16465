/* Injected bugs, which prove that a test can detect them. Any thread.
 *
 * `GW_PLANTED("name")` is constant false, except in test builds configured with GW_PLANTS
 * and in the simulator's copies of store/ and raft/. There it is true when the environment
 * variable GW_PLANT is set to that name. */
#ifndef GW_BASE_INJECTED_BUG_H
#define GW_BASE_INJECTED_BUG_H

#include <stdbool.h>

#ifdef GW_PLANTS
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

/* Reads the environment only once: the simulator calls this millions of times a second. */
static inline bool plant_is(const char *name)
{
    static _Atomic(const char *) planted;
    const char *known = atomic_load_explicit(&planted, memory_order_relaxed);

    if (known == NULL) {
        known = getenv("GW_PLANT");
        known = known != NULL ? known : "";
        atomic_store_explicit(&planted, known, memory_order_relaxed);
    }
    return known[0] != '\0' && strcmp(known, name) == 0;
}
#define GW_PLANTED(name) plant_is(name)
#else
#define GW_PLANTED(name) false
#endif

#endif
