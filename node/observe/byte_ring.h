/* A lock-free ring buffer that passes lines from one writer thread to one reader thread.
 * Neither waits; a full ring rejects new lines.
 *
 * No wake-up is lost: the writer stores the head and then loads the tail, and the reader
 * stores the tail and then loads the head. At least one sees the other's store. So a reader
 * may sleep once it finds the ring empty, and the writer wakes it on BYTE_RING_WAKE. */
#ifndef GW_NODE_OBSERVE_BYTE_RING_H
#define GW_NODE_OBSERVE_BYTE_RING_H

#include "base/slice.h"

#include <stdatomic.h>

struct byte_ring {
    _Alignas(64) _Atomic uint64_t head; /* bytes written so far */
    _Alignas(64) _Atomic uint64_t tail; /* bytes consumed so far */
    char *bytes; /* owned; NULL until opened, and `head` does not move until then */
    uint64_t size;
};

/* The thread that starts the writer calls this before the first line. May be repeated.
 * False: out of memory. */
bool byte_ring_open(struct byte_ring *byte_ring, uint64_t size);
void byte_ring_close(struct byte_ring *byte_ring);

enum byte_ring_result {
    BYTE_RING_FULL,
    BYTE_RING_TOOK,
    BYTE_RING_WAKE /* accepted, and the reader may be asleep */
};
/* Writer only. `line` ends with LF. */
enum byte_ring_result byte_ring_put(struct byte_ring *byte_ring, struct slice line);

/* Reader only. */
static inline bool byte_ring_is_empty(struct byte_ring *byte_ring)
{
    return atomic_load(&byte_ring->head) == atomic_load(&byte_ring->tail);
}
/* The writer's current position. */
static inline uint64_t byte_ring_head(struct byte_ring *byte_ring)
{
    return atomic_load(&byte_ring->head);
}
/* The next contiguous run of whole lines before `head`; empty: there are no more. They stay
 * valid until byte_ring_free is called with `*ret_end`. */
struct slice byte_ring_lines(struct byte_ring *byte_ring, uint64_t head, uint64_t *ret_end);
static inline void byte_ring_free(struct byte_ring *byte_ring, uint64_t end)
{
    atomic_store(&byte_ring->tail, end);
}
/* The number of lines in `lines`. */
size_t byte_ring_count(struct slice lines);

#endif
