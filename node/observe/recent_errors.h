/* The node's recent 4xx and 5xx responses, so that a request ID is enough to find the cause
 * of an error.
 *
 * It keeps the newest RECENT_ERRORS_MAX records, or as many as fit in
 * RECENT_ERRORS_BYTES. Only pages that were written to use memory. Any thread. The lock is
 * held for one copy, and only failed requests take it. */
#ifndef GW_NODE_OBSERVE_RECENT_ERRORS_H
#define GW_NODE_OBSERVE_RECENT_ERRORS_H

#include "base/buffer.h"

#define RECENT_ERRORS_MAX   10000u
#define RECENT_ERRORS_BYTES (8u << 20)

struct recent_errors;

/* NULL: out of memory. */
struct recent_errors *recent_errors_new(void);
/* Accepts NULL. */
void recent_errors_free(struct recent_errors *errors);
/* `about` is a JSON object; copied. */
void recent_errors_put(struct recent_errors *errors, struct slice request_id,
                       struct slice about);
/* Appends the newest record with this ID to `out`. False: there is none. */
bool recent_errors_find(struct recent_errors *errors, struct slice request_id,
                        struct buffer *out);

#endif
