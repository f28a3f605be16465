/* Passes trace spans from the workers to the exporter (node/control/inspect/traces.c).
 *
 * Each worker has a ring that only it fills. A full ring drops spans, so a worker never
 * waits. No rings are allocated while tracing is off. */
#ifndef GW_NODE_OBSERVE_SPANS_H
#define GW_NODE_OBSERVE_SPANS_H

#include "base/buffer.h"

struct spans;

/* `writers`: the maximum number of writers. NULL: out of memory. */
struct spans *spans_new(unsigned writers);
/* Call once all writers have stopped. Accepts NULL. */
void spans_free(struct spans *spans);
/* The reader's thread, before a writer's first span. May be repeated. False: out of
 * memory. */
bool spans_add(struct spans *spans, unsigned writer);

/* The writer's thread. `span` is a JSON object, a comma and LF. False: the ring is full. */
bool spans_put(struct spans *spans, unsigned writer, struct slice span);
/* The reader's thread. Appends a contiguous run of spans from one ring, taking the rings in
 * turn. Returns the number of spans; 0: there are none. */
size_t spans_take(struct spans *spans, struct buffer *out);

#endif
