/* Trip rules: whether new failures make this node consider a Service, a route or an
 * endpoint as failed. docs/guides/health-checks.md describes them for operators.
 *
 * The rules follow three principles:
 * - A failure counts for the narrowest key that explains it.
 * - Diverting requests is cheap and needs little evidence. Refusing them needs a lot.
 * - A client controls its requests, so their failures need a second source. It does not
 *   control whether a connection can be made.
 *
 * Part of the observer: pure, on its thread. */
#ifndef GW_RESILIENCE_BREAKER_TRIP_H
#define GW_RESILIENCE_BREAKER_TRIP_H

#include "resilience/breaker/observer_internal.h"

enum trip {
    TRIP_NONE,
    TRIP_DIVERT, /* this node avoids the endpoint, but does not vote against it */
    TRIP_VOTE,   /* it votes against the key, but refuses nothing until others agree */
    TRIP_FULL    /* it votes against the key and avoids it at once */
};

/* Evaluates a key that has had a failure in this turn, and updates its `sum`. Endpoints and
 * routes must be evaluated before their Service. */
enum trip trip_evaluate(struct observer *observer, struct observed *observed,
                        uint64_t now_ms);
/* An endpoint was taken out for failed requests. They no longer count against its Service
 * or the routes. */
void trip_blame_endpoint(struct observed *endpoint);
/* Whether so few endpoints are out that this one may be taken out too. */
bool trip_may_eject(const struct observed *endpoint, uint64_t now_ms);

#endif
