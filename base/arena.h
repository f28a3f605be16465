/* An arena allocator: all allocations are freed together, for example those of an exchange
 * or a resource. The arena owns blocks from malloc and keeps them across a reset, so a
 * reused arena soon stops allocating. One thread at a time. */
#ifndef GW_BASE_ARENA_H
#define GW_BASE_ARENA_H

#include "base/slice.h"

struct arena_block;

struct arena {
    struct arena_block *first;   /* owned chain */
    struct arena_block *current; /* being filled; NULL before the first use */
    size_t block_size;           /* bytes of an ordinary block */
    size_t limit;                /* total bytes; 0: no limit */
    size_t used;                 /* bytes allocated since the last reset */
};

/* A `block_size` of 0 selects 4 KiB. Does not allocate. */
void arena_init(struct arena *arena, size_t block_size, size_t limit);
void arena_deinit(struct arena *arena);
/* Invalidates all allocations and keeps the ordinary blocks. */
void arena_reset(struct arena *arena);

/* Frees the blocks that the calling thread has cached for later arenas. */
void arena_free_cache(void);

/* The space that an allocation of `size` bytes takes. */
static inline size_t arena_rounded(size_t size)
{
    return size == 0 ? 16 : (size + 15) & ~(size_t)15;
}
/* Gives an unused arena a first block of exactly `size` bytes, for contents whose size is
 * known. False: out of memory. */
bool arena_reserve(struct arena *arena, size_t size);

/* Aligned to 16, not cleared. NULL when out of memory or above the limit. */
void *arena_alloc(struct arena *arena, size_t size);
/* Like arena_alloc(), but zeroed. */
void *arena_zalloc(struct arena *arena, size_t size);
/* Copies `s` and appends a NUL, so the data can be used as a string. If `s` is not empty
 * and the copy fails, the result has NULL data and size 0. */
struct slice arena_copy(struct arena *arena, struct slice s);
char *arena_string(struct arena *arena, struct slice s);
struct slice arena_printf(struct arena *arena, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
/* Appends one zeroed item to an array in the arena and returns it. The capacity doubles
 * when needed, so *items may move. Returns NULL and changes nothing when out of memory. */
void *arena_grow(struct arena *arena, void **items, size_t *count, size_t *capacity,
                 size_t item_size);

#endif
