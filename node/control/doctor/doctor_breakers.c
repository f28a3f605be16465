/* Findings about breakers that are not closed, from the replicated records. */
#include "node/control/doctor/findings.h"
#include "node/control/publish/publish.h"
#include "node/control/traffic/service_state.h"
#include "raft/fsm/verdicts.h"
#include "resilience/breaker/egress_breaker.h"

#include <stdio.h>

#define UNPROBED_MS 10000

/* Returns how long the breaker has been due for a probe without getting one. Only a request
 * or a health check can probe. Without them the breaker keeps its state, whatever happens
 * to the upstream. */
static uint64_t unprobed_ms(const struct breaker *breaker, uint64_t now_ms)
{
    uint64_t due_ms = breaker->state == BREAKER_OPEN ? breaker->next_ms : breaker->since_ms;

    if (breaker->state != BREAKER_OPEN && breaker->state != BREAKER_HALF_OPEN)
        return 0;
    if (breaker->lease.until_ms > due_ms)
        due_ms = breaker->lease.until_ms;
    return now_ms > due_ms ? now_ms - due_ms : 0;
}

/* An ejected endpoint, an unused Service and a recovering breaker fail no request. */
static enum severity severity_of(const struct control *control,
                                 const struct verdict_key *parts,
                                 const struct breaker *breaker)
{
    const struct runtime_config *runtime = publish_state(control)->current;
    const struct target_service *service =
        runtime == NULL ? NULL : runtime_config_service(runtime, parts->service);

    if (parts->endpoint.size > 0 || breaker->state == BREAKER_RECOVERING)
        return SEVERITY_NOTICE;
    if (egress_breaker_is_key(parts->service) || runtime == NULL)
        return SEVERITY_WARNING;
    return service != NULL && service_is_used(service) ? SEVERITY_WARNING : SEVERITY_NOTICE;
}

static bool take_breaker(void *owner, struct slice key, const struct record *record)
{
    struct findings *findings = owner;
    struct slice name = slice_from(key, BREAKER_PREFIX.size);
    struct verdict_key parts;
    struct breaker breaker;
    char object[160], next[200];

    if (!verdict_key_parse(name, &parts) || !breaker_unpack(record->value, &breaker) ||
        breaker.state == BREAKER_CLOSED)
        return true;
    const char *state = breaker_state_name(breaker.state);
    const enum severity severity = severity_of(findings->control, &parts, &breaker);
    const uint64_t idle_ms = unprobed_ms(&breaker, log_clock_now_ms(findings->control));
    if (parts.route.size > 0)
        snprintf(object, sizeof object, "route/%.*s@%.*s", SLICE_ARG(parts.route),
                 SLICE_ARG(parts.region));
    else
        snprintf(object, sizeof object, "%s/%.*s",
                 parts.endpoint.size > 0 ? "endpoint" : "service", SLICE_ARG(name));
    snprintf(next, sizeof next, "gwctl explain breaker %.*s", SLICE_ARG(name));
    if (breaker.state == BREAKER_FORCED_OPEN || breaker.state == BREAKER_FORCED_CLOSED) {
        findings_add(findings, SEVERITY_NOTICE, "breaker_forced", object, next,
                     "%s by an operator: %s",
                     breaker_is_drained(&breaker) ? "drained" : state, breaker.note);
    } else if (parts.route.size > 0) {
        /* Only a request can probe a route, so the next one will. */
        findings_add(findings, idle_ms > UNPROBED_MS ? SEVERITY_NOTICE : severity,
                     "route_breaker_open", object, next,
                     "its breaker for service '%.*s' is %s", SLICE_ARG(parts.service),
                     state);
    } else if (idle_ms > UNPROBED_MS && !egress_breaker_is_key(parts.service)) {
        snprintf(next, sizeof next,
                 "gwctl set service %.*s health.type=auto health.interval=2s",
                 SLICE_ARG(parts.service));
        findings_add(
            findings, severity, "breaker_unprobed", object, next,
            "%s without evidence: no request or health check has probed it for %llu s",
            state, (unsigned long long)idle_ms / 1000);
    } else {
        findings_add(findings, severity, "breaker_open", object, next, "%s, by %zu vote%s",
                     state, breaker.vote_count, breaker.vote_count == 1 ? "" : "s");
    }
    return true;
}

void doctor_check_breakers(struct findings *findings)
{
    struct txn *txn;

    if (env_begin_read(findings->control->env, &txn) != GW_OK)
        return;
    record_walk(txn, BREAKER_PREFIX, take_breaker, findings);
    txn_abort(txn);
}
