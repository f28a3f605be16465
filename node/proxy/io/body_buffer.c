/* The body is a chain of blocks, linked by `next`. */
#include "node/proxy/io/body_buffer.h"

/* Appends a new block to the chain if the last one is full. */
static bool make_room(struct body_buffer *held, struct buffer_pool *blocks)
{
    if (held->size < BODY_BUFFER_RUN_BYTES || held->last->size < BODY_BUFFER_RUN_BYTES)
        return true;
    struct block *block = block_take(blocks, BODY_BUFFER_RUN_BYTES);
    if (block == NULL)
        return false;
    held->last->next = block;
    held->last = block;
    return true;
}

bool body_buffer_add(struct body_buffer *held, struct buffer_pool *blocks,
                     struct slice bytes)
{
    while (bytes.size > 0) {
        if (!make_room(held, blocks))
            return false;
        size_t used = held->last == NULL ? 0 : held->last->size;
        struct slice part = slice_sub(bytes, 0, BODY_BUFFER_RUN_BYTES - used);
        bool is_alone = held->first == held->last; /* only a single block grows by moving */
        if (!block_append(blocks, &held->last, part))
            return false;
        if (is_alone)
            held->first = held->last;
        held->size += part.size;
        bytes = slice_from(bytes, part.size);
    }
    return true;
}

bool body_buffer_copy_lent(struct body_buffer *held, struct buffer_pool *blocks)
{
    const struct slice body = slice_of(held->lent, held->size);

    body_buffer_drop(held, blocks);
    return body_buffer_add(held, blocks, body);
}

void body_buffer_drop(struct body_buffer *held, struct buffer_pool *blocks)
{
    struct block *block;

    while ((block = held->first) != NULL) {
        held->first = block->next;
        block_give(blocks, block);
    }
    list_remove(&held->loan.link);
    *held = (struct body_buffer){0};
}
