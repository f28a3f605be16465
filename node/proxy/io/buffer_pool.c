/* There is one free list for each of five sizes. An ordinary request needs no block. */
#include "node/proxy/io/buffer_pool.h"

#include <stdlib.h>

static const size_t sizes[BUFFER_POOL_SIZES] = {BLOCK_TINY, BLOCK_SMALL, BLOCK_MEDIUM,
                                                BLOCK_LARGE, BLOCK_HUGE};
/* The most free blocks that are kept: 0.5, 4, 4, 8.5 and 4.5 MiB per worker. */
static const unsigned kept[BUFFER_POOL_SIZES] = {1024, 1024, 256, 128, 32};

void buffer_pool_init(struct buffer_pool *blocks)
{
    *blocks = (struct buffer_pool){0};
}

void buffer_pool_deinit(struct buffer_pool *blocks)
{
    for (unsigned i = 0; i < BUFFER_POOL_SIZES; i++) {
        struct block *block;
        while ((block = blocks->free[i]) != NULL) {
            blocks->free[i] = block->next;
            free(block);
        }
        blocks->free_count[i] = 0;
    }
}

struct block *block_take(struct buffer_pool *blocks, size_t capacity)
{
    unsigned number = 0;
    while (number < BUFFER_POOL_SIZES && sizes[number] < capacity)
        number++;
    if (number == BUFFER_POOL_SIZES)
        return NULL;
    if (blocks->limit_bytes > 0 &&
        blocks->used_bytes + sizes[number] > blocks->limit_bytes) {
        blocks->denied++;
        return NULL;
    }
    struct block *block = blocks->free[number];
    if (block != NULL) {
        blocks->free[number] = block->next;
        blocks->free_count[number]--;
    } else {
        block = malloc(sizeof *block + sizes[number]);
        if (block == NULL)
            return NULL;
        blocks->allocated++;
        block->number = number;
        block->capacity = sizes[number];
    }
    block->next = NULL;
    block->size = 0;
    blocks->used_bytes += block->capacity;
    return block;
}

void block_give(struct buffer_pool *blocks, struct block *block)
{
    if (block == NULL)
        return;
    unsigned number = block->number;
    blocks->used_bytes -= block->capacity;
    if (blocks->free_count[number] >= kept[number]) {
        free(block);
        return;
    }
    block->next = blocks->free[number];
    blocks->free[number] = block;
    blocks->free_count[number]++;
}

bool block_append(struct buffer_pool *blocks, struct block **block, struct slice data)
{
    struct block *old = *block;
    if (old == NULL || block_room(old) < data.size) {
        size_t size = old == NULL ? 0 : old->size;
        struct block *larger = block_take(blocks, size + data.size);
        if (larger == NULL)
            return false;
        if (size > 0)
            memcpy(larger->data, old->data, size);
        larger->size = size;
        block_give(blocks, old);
        *block = larger;
    }
    if (data.size > 0)
        memcpy((*block)->data + (*block)->size, data.data, data.size);
    (*block)->size += data.size;
    return true;
}
