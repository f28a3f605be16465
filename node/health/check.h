/* One active check of one endpoint: a connection, and where more is wanted a request on it.
 *
 * On the health loop, never waiting. The check is on the heap and frees itself once it has
 * said how it went, or was cancelled. */
#ifndef GW_NODE_HEALTH_CHECK_H
#define GW_NODE_HEALTH_CHECK_H

#include "net/socket/loop.h"
#include "node/runtime_config/runtime_config.h"

struct check;

enum check_result {
    CHECK_RESULT_PASSED,
    CHECK_RESULT_FAILED,
    CHECK_RESULT_UNREACHABLE, /* no connection to the port that requests go to */
    CHECK_RESULT_SLOW,        /* it connected, and then timed out */
    CHECK_RESULT_VOID         /* no evidence: this process was paused or lacked resources */
};

/* `why`: what went wrong, for people; empty if it passed. */
typedef void (*check_done_fn)(void *owner, enum check_result result, const char *why);

/* The Service and its endpoint are of `snapshot`, which is shared until the end. NULL: out
 * of memory or of descriptors. `done` runs in a later turn of the loop, once, unless it is
 * cancelled. */
struct check *check_start(struct loop *loop, struct runtime_config *runtime,
                          const struct target_service *service,
                          const struct target_endpoint *endpoint, check_done_fn done,
                          void *owner);
/* Lets the check fail early if it has not connected within `connect_ms`; 0: no such limit.
 */
void check_limit_connect(struct check *check, uint32_t connect_ms);
/* `done` does not run any more. NULL is fine. */
void check_cancel(struct check *check);

#endif
