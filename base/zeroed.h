/* Zeroed allocation for small objects that are created and freed on every write. Before
 * glibc 2.41, calloc always takes the allocator's lock, whereas malloc has a per-thread
 * cache. Under write load, four threads would contend for that lock. Any thread. */
#ifndef GW_BASE_ZEROED_H
#define GW_BASE_ZEROED_H

#include <stdlib.h>
#include <string.h>

static inline void *zeroed(size_t size)
{
    void *memory = malloc(size > 0 ? size : 1);

    return memory == NULL ? NULL : memset(memory, 0, size);
}

#endif
