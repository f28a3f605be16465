/* What this node answered of late with 4xx or 5xx, so that a user's request id is enough to
 * ask why.
 *
 * The newest RECENT_ERRORS_ANSWERS, or as many of them as fit into RECENT_ERRORS_BYTES; the
 * oldest go first. Only pages that were written to cost memory. Any thread: the lock is
 * held for a copy, and only by calls that failed. */
#ifndef GW_NODE_OBSERVE_RECENT_ERRORS_H
#define GW_NODE_OBSERVE_RECENT_ERRORS_H

#include "base/buffer.h"

#define RECENT_ERRORS_ANSWERS 10000u
#define RECENT_ERRORS_BYTES   (8u << 20)

struct recent_errors;

/* NULL: out of memory. */
struct recent_errors *recent_errors_new(void);
/* NULL is fine. */
void recent_errors_free(struct recent_errors *recall);
/* `about` is a JSON object; copied. */
void recent_errors_put(struct recent_errors *recall, struct slice request_id,
                       struct slice about);
/* The newest with this id, appended to `out`. False: it knows none. */
bool recent_errors_find(struct recent_errors *recall, struct slice request_id,
                        struct buffer *out);

#endif
