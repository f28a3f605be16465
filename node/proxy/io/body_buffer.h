/* A buffered request body: one that cannot be sent yet, or is kept for a retry.
 *
 * The first block grows to BODY_BUFFER_RUN_BYTES. That is the limit while there is no
 * upstream connection, and the default for retries. A policy that keeps more gets further
 * blocks, which are never moved. A retry sends one block after the other. The worker's
 * thread only. */
#ifndef GW_NODE_PROXY_IO_BODY_BUFFER_H
#define GW_NODE_PROXY_IO_BODY_BUFFER_H

#include "node/proxy/io/io_batch.h"

#define BODY_BUFFER_RUN_BYTES ((size_t)64 << 10)

struct body_buffer {
    struct block *first, *last; /* owned chain; NULL: nothing */
    struct block *next; /* the next block to send in this attempt; NULL: all are sent */
    size_t size;
    /* Used instead of the chain: a whole body, borrowed from the read buffer. Most bodies
     * are sent by the end of their batch, and are never copied. */
    const char *lent;
    struct conn_loan loan;
};

/* Returns false if out of memory. Some of the bytes may then be missing. */
bool body_buffer_add(struct body_buffer *body, struct buffer_pool *blocks,
                     struct slice bytes);
/* Copies a borrowed body when its loan is due. Returns false if out of memory; the buffer
 * is then empty. */
bool body_buffer_copy_lent(struct body_buffer *body, struct buffer_pool *blocks);
void body_buffer_drop(struct body_buffer *body, struct buffer_pool *blocks);
/* Starts again at the first block. Call body_buffer_take() until `next` is NULL. */
static inline void body_buffer_rewind(struct body_buffer *body)
{
    body->next = body->first;
}
static inline struct slice body_buffer_take(struct body_buffer *body)
{
    struct block *block = body->next;
    if (body->lent != NULL)
        return slice_of(body->lent, body->size);
    if (block == NULL)
        return (struct slice){NULL, 0};
    body->next = block->next;
    return block_slice(block);
}

#endif
