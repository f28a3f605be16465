/* A line never wraps around the end of the ring. The unused bytes there are filled with a
 * padding byte, with which no line begins or ends. */
#include "node/observe/byte_ring.h"

#include <stdlib.h>

#define PADDING '\0'

bool byte_ring_open(struct byte_ring *byte_ring, uint64_t size)
{
    if (byte_ring->bytes == NULL && (byte_ring->bytes = malloc(size)) != NULL)
        byte_ring->size = size;
    return byte_ring->bytes != NULL;
}

void byte_ring_close(struct byte_ring *byte_ring)
{
    free(byte_ring->bytes);
    byte_ring->bytes = NULL;
}

enum byte_ring_result byte_ring_put(struct byte_ring *byte_ring, struct slice line)
{
    uint64_t head = atomic_load_explicit(&byte_ring->head, memory_order_relaxed);
    uint64_t tail = atomic_load_explicit(&byte_ring->tail, memory_order_acquire);
    if (byte_ring->bytes == NULL)
        return BYTE_RING_FULL;
    uint64_t at = head % byte_ring->size;
    uint64_t padding = line.size > byte_ring->size - at ? byte_ring->size - at : 0;
    if (padding + line.size > byte_ring->size - (head - tail))
        return BYTE_RING_FULL;
    memset(byte_ring->bytes + at, PADDING, padding);
    memcpy(byte_ring->bytes + (at + padding) % byte_ring->size, line.data, line.size);
    atomic_store(&byte_ring->head, head + padding + line.size);
    return atomic_load(&byte_ring->tail) == head ? BYTE_RING_WAKE : BYTE_RING_TOOK;
}

struct slice byte_ring_lines(struct byte_ring *byte_ring, uint64_t head, uint64_t *ret_end)
{
    uint64_t tail = atomic_load_explicit(&byte_ring->tail, memory_order_relaxed);
    struct slice lines = {NULL, 0};
    while (head != tail && lines.size == 0) {
        uint64_t at = tail % byte_ring->size;
        uint64_t size =
            head - tail < byte_ring->size - at ? head - tail : byte_ring->size - at;
        lines = slice_of(byte_ring->bytes + at, (size_t)size);
        while (lines.size > 0 && lines.data[lines.size - 1] == PADDING)
            lines.size--;
        tail += size;
    }
    *ret_end = tail;
    return lines;
}

size_t byte_ring_count(struct slice lines)
{
    size_t count = 0;
    for (size_t i = 0; i < lines.size; i++)
        count += lines.data[i] == '\n';
    return count;
}
