/* Asks the processor for memory that will be read soon, so that its lines come side by
 * side and not one after the other. A hint: NULL is fine, and nothing is waited for. */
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
