/* One active health check of one endpoint: a connection and, if configured, a request.
 *
 * It runs on the health thread's loop and never blocks. A check frees itself once it has
 * reported its result or is cancelled. */
#ifndef GW_NODE_HEALTH_CHECK_H
#define GW_NODE_HEALTH_CHECK_H

#include "net/socket/loop.h"
#include "node/health_state/symptom.h"
#include "node/runtime_config/runtime_config.h"

struct check;

enum check_result {
    CHECK_RESULT_PASSED,
    CHECK_RESULT_FAILED,
    CHECK_RESULT_UNREACHABLE, /* no connection to the port that requests go to */
    CHECK_RESULT_SLOW,        /* it connected, and then timed out */
    CHECK_RESULT_VOID         /* no evidence: this process was paused or lacked resources */
};

/* `why` describes the failure for people; it is empty if the check passed. */
typedef void (*check_done_fn)(void *owner, enum check_result result, const char *why);

/* `service` and `endpoint` belong to `runtime`, which the check references until it ends.
 * NULL: out of memory or descriptors. `done` runs once, in a later loop iteration, unless
 * the check is cancelled. */
struct check *check_start(struct loop *loop, struct runtime_config *runtime,
                          const struct target_service *service,
                          const struct target_endpoint *endpoint, check_done_fn done,
                          void *owner);
/* Lets the check fail early if it has not connected within `connect_ms`; 0: no such limit.
 */
void check_limit_connect(struct check *check, uint32_t connect_ms);
/* Writes the symptom to *ret_symptom before `done` runs, instead of recording it for the
 * endpoint. */
void check_redirect_symptom(struct check *check, enum symptom *ret_symptom);
/* Makes the check reset its connection, which leaves no socket in TIME_WAIT. */
void check_close_with_reset(struct check *check);
/* After this, `done` is not called. Accepts NULL. */
void check_cancel(struct check *check);

/* Appends bytes that are equal for two endpoints only if their checks send the same thing
 * to the same address, at the same times, and evaluate the response alike. */
void check_identity(const struct target_service *service,
                    const struct target_endpoint *endpoint, struct buffer *out);
/* Whether the check only connects, to the port that requests go to. */
bool check_is_plain_connect(const struct target_service *service,
                            const struct target_endpoint *endpoint);
bool check_uses_tls(const struct target_service *service);

#endif
