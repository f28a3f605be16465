/* What this node answered of late with 4xx or 5xx, so that a user's request id is enough to
 * ask why.
 *
 * The newest RECALL_ANSWERS, or as many of them as fit into RECALL_BYTES; the oldest go
 * first. Only pages that were written to cost memory. Any thread: the lock is held for a
 * copy, and only by calls that failed. */
#ifndef GW_NODE_OBSERVE_RECALL_H
#define GW_NODE_OBSERVE_RECALL_H

#include "base/buffer.h"

#define RECALL_ANSWERS 10000u
#define RECALL_BYTES   (8u << 20)

struct recall;

/* NULL: out of memory. */
struct recall *recall_new(void);
/* NULL is fine. */
void recall_free(struct recall *recall);
/* `about` is a JSON object; copied. */
void recall_put(struct recall *recall, struct slice request_id, struct slice about);
/* The newest with this id, appended to `out`. False: it knows none. */
bool recall_find(struct recall *recall, struct slice request_id, struct buffer *out);

#endif
