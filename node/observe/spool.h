/* Lines of one thread on their way to another: a ring of bytes, without locks, where nobody
 * waits. One that is full takes no more.
 *
 * The order that keeps a line from being slept over: the writer stores its head, then looks
 * at the tail; the reader stores the tail, then looks at the head. One of the two sees the
 * other, so a reader may sleep once it found nothing, and is woken by SPOOL_WAKE. */
#ifndef GW_NODE_OBSERVE_SPOOL_H
#define GW_NODE_OBSERVE_SPOOL_H

#include "base/slice.h"

#include <stdatomic.h>

struct spool {
    _Alignas(64) _Atomic uint64_t head; /* the writer's; bytes so far */
    _Alignas(64) _Atomic uint64_t tail; /* the reader's */
    char *bytes; /* owned; NULL before it is opened; then head stands still */
    uint64_t size;
};

/* Before the first line, by whoever starts the writer; again is fine. False: no memory. */
bool spool_open(struct spool *spool, uint64_t size);
void spool_close(struct spool *spool);

enum spool_result {
    SPOOL_FULL,
    SPOOL_TOOK,
    SPOOL_WAKE /* took it; the reader may sleep */
};
/* The writer's. `line` ends with LF. */
enum spool_result spool_put(struct spool *spool, struct slice line);

/* The reader's. */
static inline bool spool_is_empty(struct spool *spool)
{
    return atomic_load(&spool->head) == atomic_load(&spool->tail);
}
/* How far the writer is now. */
static inline uint64_t spool_head(struct spool *spool)
{
    return atomic_load(&spool->head);
}
/* Whole lines before `head` that stand together; empty: there are no more. They stay until
 * spool_free is told `*ret_end`. */
struct slice spool_lines(struct spool *spool, uint64_t head, uint64_t *ret_end);
static inline void spool_free(struct spool *spool, uint64_t end)
{
    atomic_store(&spool->tail, end);
}
/* How many lines that is. */
size_t spool_count(struct slice lines);

#endif
