/* Prefetches memory that will be read soon, so that its cache lines load in parallel. It is
 * only a hint: it accepts NULL and never waits. Any thread. */
#ifndef GW_BASE_PREFETCH_H
#define GW_BASE_PREFETCH_H

#include <stddef.h>

#define GW_CACHE_LINE 64u

static inline void prefetch(const void *object, size_t size)
{
    if (object == NULL)
        return;
    for (size_t at = 0; at < size; at += GW_CACHE_LINE)
        __builtin_prefetch((const char *)object + at);
    __builtin_prefetch((const char *)object + size - 1);
}

#endif
