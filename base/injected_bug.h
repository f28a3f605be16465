/* Injected bugs, which prove that a test can detect them. Any thread.
 *
 * `GW_INJECTED_BUG("name")` is constant false, except in test builds configured with
 * GW_PLANTS and in the simulator's copies of store/ and raft/. There it is true when the
 * environment variable GW_PLANT is set to that name. */
#ifndef GW_BASE_INJECTED_BUG_H
#define GW_BASE_INJECTED_BUG_H

#include <stdbool.h>

#ifdef GW_PLANTS
#include <stdatomic.h>
#include <stdlib.h>
#include <string.h>

/* Reads the environment only once: the simulator calls this millions of times a second. */
static inline bool injected_bug_is_on(const char *name)
{
    static _Atomic(const char *) selected;
    const char *known = atomic_load_explicit(&selected, memory_order_relaxed);

    if (known == NULL) {
        known = getenv("GW_PLANT");
        known = known != NULL ? known : "";
        atomic_store_explicit(&selected, known, memory_order_relaxed);
    }
    return known[0] != '\0' && strcmp(known, name) == 0;
}
#define GW_INJECTED_BUG(name) injected_bug_is_on(name)
#else
#define GW_INJECTED_BUG(name) false
#endif

#endif
