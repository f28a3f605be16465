/* What is held of a request's body: because it cannot be sent yet, or so that it can be
 * sent again.
 *
 * The first run of bytes grows to BODY_BUFFER_RUN_BYTES, which is all there is before a
 * connection and by default; what a policy has kept beyond that stands in further runs, so
 * that none is ever moved. Sent again, each goes when the one before has gone. The worker's
 * thread only. */
#ifndef GW_NODE_PROXY_IO_BODY_BUFFER_H
#define GW_NODE_PROXY_IO_BODY_BUFFER_H

#include "node/proxy/io/io_batch.h"

#define BODY_BUFFER_RUN_BYTES ((size_t)64 << 10)

struct body_buffer {
    struct block *first, *last; /* owned chain; NULL: nothing */
    struct block *next;         /* still to be sent in this attempt; NULL: all went */
    size_t size;
    /* Instead of the chain: a whole body where it was read. Most have left by the end of
     * their batch, and are never copied. */
    const char *lent;
    struct conn_loan loan;
};

/* False: no memory, and then some of it may be missing. */
bool body_buffer_add(struct body_buffer *held, struct buffer_pool *blocks,
                     struct slice bytes);
/* Its loan is due. False: no memory, and nothing is held. */
bool body_buffer_copy_lent(struct body_buffer *held, struct buffer_pool *blocks);
void body_buffer_drop(struct body_buffer *held, struct buffer_pool *blocks);
/* Begins anew with the first run; the next one each time, while there is a `next`. */
static inline void body_buffer_rewind(struct body_buffer *held)
{
    held->next = held->first;
}
static inline struct slice body_buffer_take(struct body_buffer *held)
{
    struct block *block = held->next;
    if (held->lent != NULL)
        return slice_of(held->lent, held->size);
    if (block == NULL)
        return (struct slice){NULL, 0};
    held->next = block->next;
    return block_slice(block);
}

#endif
