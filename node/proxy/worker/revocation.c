/* Schedules the scans of downstream/revocation_scan.c. */
#include "node/proxy/worker/revocation.h"

#include "node/proxy/worker/worker_internal.h"

struct slice revocation_name(enum revocation_cause cause)
{
    static const char *const words[] = {
#define X(name, word) [REVOCATION_##name] = word,
        REVOCATION_CAUSES(X)
#undef X
    };
    return slice_from_string(words[cause]);
}

void revocation_schedule(struct worker *worker)
{
    struct revocation *revocation = &worker->revocation;
    uint64_t at_ms = revocation->changed_ms < revocation->due_ms ? revocation->changed_ms
                                                                 : revocation->due_ms;

    if (at_ms == UINT64_MAX || revocation->next != NULL || worker->is_stopping)
        return;
    if (at_ms < revocation->rested_ms)
        at_ms = revocation->rested_ms;
    const uint64_t now_ms = worker_now_ms(worker);
    loop_start_timer(&worker->loop, &revocation->timer,
                     at_ms > now_ms ? at_ms - now_ms : 0);
}

void revocation_request_scan(struct worker *worker)
{
    if (worker->revocation.changed_ms != UINT64_MAX)
        return;
    worker->revocation.changed_ms = worker_now_ms(worker);
    revocation_schedule(worker);
}

void revocation_sweep(struct worker *worker)
{
    if (worker->revocation.expiry_wall_ms <= worker_wall_ms(worker))
        revocation_request_scan(worker);
}
