/* Spans of traces on their way from the workers to who exports them
 * (node/control/inspect/traces.c).
 *
 * Each worker has a ring that only it fills; one that is full takes no more, and the worker
 * waits for nobody. Without traces there are no rings. */
#ifndef GW_NODE_OBSERVE_SPANS_H
#define GW_NODE_OBSERVE_SPANS_H

#include "base/buffer.h"

struct spans;

/* `writers`: how many there may be. NULL: out of memory. */
struct spans *spans_new(unsigned writers);
/* Once no writer is left. NULL is fine. */
void spans_free(struct spans *spans);
/* The reader's thread, before a writer's first span; again is fine. False: no memory. */
bool spans_add(struct spans *spans, unsigned writer);

/* The thread of that writer. `span`: a JSON object, a comma and LF. False: no room. */
bool spans_put(struct spans *spans, unsigned writer, struct slice span);
/* The reader. Appends what stands together of a ring, the next one's each time; returns how
 * many spans, 0: there are none. */
size_t spans_take(struct spans *spans, struct buffer *out);

#endif
