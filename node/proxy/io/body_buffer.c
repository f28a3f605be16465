/* The body is a chain of blocks, linked by `next`. */
#include "node/proxy/io/body_buffer.h"

/* Appends a new block to the chain if the last one is full. */
static bool ensure_capacity(struct body_buffer *body, struct buffer_pool *blocks)
{
    if (body->size < BODY_BUFFER_RUN_BYTES || body->last->size < BODY_BUFFER_RUN_BYTES)
        return true;
    struct block *block = block_take(blocks, BODY_BUFFER_RUN_BYTES);
    if (block == NULL)
        return false;
    body->last->next = block;
    body->last = block;
    return true;
}

bool body_buffer_add(struct body_buffer *body, struct buffer_pool *blocks,
                     struct slice bytes)
{
    while (bytes.size > 0) {
        if (!ensure_capacity(body, blocks))
            return false;
        size_t used = body->last == NULL ? 0 : body->last->size;
        struct slice part = slice_sub(bytes, 0, BODY_BUFFER_RUN_BYTES - used);
        bool is_alone = body->first == body->last; /* only a single block grows by moving */
        if (!block_append(blocks, &body->last, part))
            return false;
        if (is_alone)
            body->first = body->last;
        body->size += part.size;
        bytes = slice_from(bytes, part.size);
    }
    return true;
}

bool body_buffer_copy_lent(struct body_buffer *body, struct buffer_pool *blocks)
{
    const struct slice borrowed = slice_of(body->lent, body->size);

    body_buffer_drop(body, blocks);
    return body_buffer_add(body, blocks, borrowed);
}

void body_buffer_drop(struct body_buffer *body, struct buffer_pool *blocks)
{
    struct block *block;

    while ((block = body->first) != NULL) {
        body->first = block->next;
        block_give(blocks, block);
    }
    list_remove(&body->loan.link);
    *body = (struct body_buffer){0};
}
