/* The reader runs five times a second. A ring holds a few thousand spans in between. */
#include "node/observe/spans.h"

#include "node/observe/byte_ring.h"

#include <stdlib.h>

#define RING_BYTES ((uint64_t)2 << 20)

struct spans {
    unsigned writers;
    unsigned next; /* the ring to read next, round robin */
    struct byte_ring rings[];
};

struct spans *spans_new(unsigned writers)
{
    size_t size = sizeof(struct spans) + writers * sizeof(struct byte_ring);
    size += (64 - size % 64) % 64;
    struct spans *spans = aligned_alloc(64, size);

    if (spans == NULL)
        return NULL;
    memset(spans, 0, size);
    spans->writers = writers;
    return spans;
}

void spans_free(struct spans *spans)
{
    for (unsigned i = 0; spans != NULL && i < spans->writers; i++)
        byte_ring_close(&spans->rings[i]);
    free(spans);
}

bool spans_add(struct spans *spans, unsigned writer)
{
    return writer < spans->writers && byte_ring_open(&spans->rings[writer], RING_BYTES);
}

bool spans_put(struct spans *spans, unsigned writer, struct slice span)
{
    return byte_ring_put(&spans->rings[writer], span) != BYTE_RING_FULL;
}

size_t spans_take(struct spans *spans, struct buffer *out)
{
    for (unsigned i = 0; i < spans->writers; i++) {
        struct byte_ring *byte_ring = &spans->rings[spans->next++ % spans->writers];
        uint64_t end;
        struct slice lines = byte_ring_lines(byte_ring, byte_ring_head(byte_ring), &end);
        if (lines.size == 0)
            continue;
        buffer_append_slice(out, lines);
        byte_ring_free(byte_ring, end);
        return byte_ring_count(lines);
    }
    return 0;
}
