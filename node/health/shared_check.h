/* The health checks of recovery probes. Probes with the same check_identity() share one
 * check, so the load on an address does not grow with the number of its Services.
 *
 * An identity has one check in flight, and a pause between two checks. A probe waits for
 * the next check that starts. No result is stored, so a probe never gets one that arrived
 * before it asked, or one that its predecessor got. The health thread only. */
#ifndef GW_NODE_HEALTH_SHARED_CHECK_H
#define GW_NODE_HEALTH_SHARED_CHECK_H

#include "base/table.h"
#include "node/health/check.h"

struct shared_check_waiter;

struct shared_checks {
    struct loop *loop;   /* borrowed */
    struct table by_key; /* struct shared_check, owned */
};

struct shared_check_request {
    struct runtime_config *runtime; /* the waiter takes its own reference */
    const struct target_service *service;
    const struct target_endpoint *endpoint;
    uint32_t connect_ms; /* see check_limit_connect() */
    /* Monotonic. The check starts by this time. If an earlier check is still in flight
     * then, the waiter gets that result, because the next one could come too late. */
    uint64_t start_by_ms;
    check_done_fn done;
    void *owner;
};

void shared_checks_init(struct shared_checks *checks, struct loop *loop);
/* Every waiter must have ended or been cancelled. */
void shared_checks_deinit(struct shared_checks *checks);

/* `done` runs once, in a later loop iteration, unless the waiter is cancelled. The waiter
 * is freed before that. NULL: out of memory. */
struct shared_check_waiter *shared_check_wait(struct shared_checks *checks,
                                              const struct shared_check_request *request);
/* Frees the waiter. The check goes on if it has others. Accepts NULL. */
void shared_check_cancel(struct shared_check_waiter *waiter);

#endif
