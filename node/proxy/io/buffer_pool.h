/* A pool of reusable blocks in a few sizes, for bytes that a worker cannot pass on at once.
 * Once the pool is warm, taking a block does not allocate. The number of free blocks is
 * limited per size. The owner limits the blocks in use. Each worker has one pool, which
 * only its thread may use. */
#ifndef GW_NODE_PROXY_IO_BUFFER_POOL_H
#define GW_NODE_PROXY_IO_BUFFER_POOL_H

#include "base/slice.h"

#define BUFFER_POOL_SIZES 5
#define BLOCK_TINY        ((size_t)512)
#define BLOCK_SMALL       ((size_t)4 << 10)
#define BLOCK_MEDIUM      ((size_t)16 << 10)
/* A read of 64 KiB plus its framing. */
#define BLOCK_LARGE ((size_t)68 << 10)
#define BLOCK_HUGE  ((size_t)144 << 10)

struct block {
    struct block *next; /* of the free list, or of the holder's chain */
    size_t size;        /* bytes in it */
    size_t capacity;
    unsigned number; /* the size class */
    char data[];
};

struct buffer_pool {
    struct block *free[BUFFER_POOL_SIZES];
    unsigned free_count[BUFFER_POOL_SIZES];
    uint64_t allocated; /* calls of malloc so far */
    size_t used_bytes;  /* capacity of the blocks taken */
    size_t limit_bytes; /* the limit of used_bytes; 0: none */
    uint64_t denied;    /* blocks denied because of the limit */
};

void buffer_pool_init(struct buffer_pool *blocks);
void buffer_pool_deinit(struct buffer_pool *blocks);
/* An empty block of at least `capacity` bytes; NULL when that is above
 * BLOCK_HUGE, over the limit, or there is no memory. */
struct block *block_take(struct buffer_pool *blocks, size_t capacity);
/* Returns a block to the pool. Accepts NULL. */
void block_give(struct buffer_pool *blocks, struct block *block);
/* Appends, and moves to a larger block if necessary. *block may be NULL. Returns false and
 * changes nothing above BLOCK_HUGE, or if out of memory. */
bool block_append(struct buffer_pool *blocks, struct block **block, struct slice data);

static inline struct slice block_slice(const struct block *block)
{
    return slice_of(block->data, block->size);
}
static inline size_t block_room(const struct block *block)
{
    return block->capacity - block->size;
}

/* The memory that a chain of blocks holds. Accepts NULL. */
static inline uint64_t block_chain_capacity(const struct block *block)
{
    uint64_t bytes = 0;

    for (; block != NULL; block = block->next)
        bytes += block->capacity;
    return bytes;
}

#endif
