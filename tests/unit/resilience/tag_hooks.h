/* Observer hooks for simulated nodes. A tag stands in for a slot of the health state: it
 * records what the observer decides about one key. */
#ifndef GW_TESTS_UNIT_RESILIENCE_TAG_HOOKS_H
#define GW_TESTS_UNIT_RESILIENCE_TAG_HOOKS_H

#include "resilience/breaker/observer.h"

struct tag {
    struct key *key; /* the test's own record of the key; may be NULL */
    struct observer_decision word;
    struct observer_probe probe; /* number 0: none is wanted */
    uint64_t asked_ms;
};

static void hook_say(void *owner, void *tag, const struct observer_decision *word)
{
    (void)owner;
    ((struct tag *)tag)->word = *word;
}

static void hook_probe(void *owner, void *tag, const struct observer_probe *probe)
{
    (void)owner;
    ((struct tag *)tag)->probe = *probe;
}

static uint64_t hook_asked(void *owner, void *tag)
{
    (void)owner;
    return ((struct tag *)tag)->asked_ms;
}

static bool hook_is_prober(void *owner, void *tag)
{
    (void)owner, (void)tag;
    return true;
}

#endif
