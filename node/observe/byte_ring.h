/* Lines of one thread on their way to another: a ring of bytes, without locks, where nobody
 * waits. One that is full takes no more.
 *
 * The order that keeps a line from being slept over: the writer stores its head, then looks
 * at the tail; the reader stores the tail, then looks at the head. One of the two sees the
 * other, so a reader may sleep once it found nothing, and is woken by BYTE_RING_WAKE. */
#ifndef GW_NODE_OBSERVE_BYTE_RING_H
#define GW_NODE_OBSERVE_BYTE_RING_H

#include "base/slice.h"

#include <stdatomic.h>

struct byte_ring {
    _Alignas(64) _Atomic uint64_t head; /* the writer's; bytes so far */
    _Alignas(64) _Atomic uint64_t tail; /* the reader's */
    char *bytes; /* owned; NULL before it is opened; then head stands still */
    uint64_t size;
};

/* Before the first line, by whoever starts the writer; again is fine. False: no memory. */
bool byte_ring_open(struct byte_ring *byte_ring, uint64_t size);
void byte_ring_close(struct byte_ring *byte_ring);

enum byte_ring_result {
    BYTE_RING_FULL,
    BYTE_RING_TOOK,
    BYTE_RING_WAKE /* took it; the reader may sleep */
};
/* The writer's. `line` ends with LF. */
enum byte_ring_result byte_ring_put(struct byte_ring *byte_ring, struct slice line);

/* The reader's. */
static inline bool byte_ring_is_empty(struct byte_ring *byte_ring)
{
    return atomic_load(&byte_ring->head) == atomic_load(&byte_ring->tail);
}
/* How far the writer is now. */
static inline uint64_t byte_ring_head(struct byte_ring *byte_ring)
{
    return atomic_load(&byte_ring->head);
}
/* Whole lines before `head` that stand together; empty: there are no more. They stay until
 * byte_ring_free is told `*ret_end`. */
struct slice byte_ring_lines(struct byte_ring *byte_ring, uint64_t head, uint64_t *ret_end);
static inline void byte_ring_free(struct byte_ring *byte_ring, uint64_t end)
{
    atomic_store(&byte_ring->tail, end);
}
/* How many lines that is. */
size_t byte_ring_count(struct slice lines);

#endif
