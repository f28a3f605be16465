/* Findings about Services that this node cannot send requests to. */
#include "base/time.h"
#include "net/tls/tls_upstream.h"
#include "node/control/doctor/findings.h"
#include "node/control/doctor/findings_scan.h"
#include "node/control/doctor/findings_state.h"
#include "node/control/explain/explain_upstream.h"
#include "node/control/publish/publish.h"
#include "node/control/traffic/service_state.h"

#include <stdio.h>

#define SLICE_US 1500

struct subject {
    struct findings *findings;
    const struct target_service *service;
    char object[80], next[100];
};

static void name_subject(struct subject *subject)
{
    const struct slice name = subject->service->name;

    snprintf(subject->object, sizeof subject->object, "service/%.*s", SLICE_ARG(name));
    snprintf(subject->next, sizeof subject->next, "gwctl describe service %.*s",
             SLICE_ARG(name));
}

static void report_unavailable(struct subject *subject, const struct service_state *state)
{
    const struct target_service *service = subject->service;
    const struct control *control = subject->findings->control;
    const bool is_used = service_is_used(service);
    const bool has_cause = state->health == SERVICE_TLS_UNUSABLE;

    name_subject(subject);
    if (is_used && explain_upstream_is_relayed(publish_state(control)->current, service)) {
        /* A region that never had an endpoint of its own relays by design. */
        if (state->down > 0)
            findings_add(subject->findings, SEVERITY_WARNING, "service_down_in_region",
                         subject->object, subject->next,
                         "no healthy endpoint in region '%s'; requests are relayed to "
                         "another region",
                         control->region);
        return;
    }
    findings_add(subject->findings, is_used ? SEVERITY_CRITICAL : SEVERITY_NOTICE,
                 is_used ? "service_unavailable" : "unused_service_unavailable",
                 subject->object, subject->next, "%s%s%s%s", service_state_problem(state),
                 has_cause ? ": " : "", has_cause ? tls_upstream_failure(service->tls) : "",
                 is_used ? "" : "; no Route uses it");
}

/* Reports a Service without a healthy endpoint in this node's region. Other regions are not
 * checked: their own nodes report them, and this node does not use their endpoints while
 * its local ones work. */
static void check_own_region(struct subject *subject, uint64_t now_ms)
{
    const struct target_service *service = subject->service;
    const char *region = subject->findings->control->region;
    uint32_t down = 0;

    for (uint32_t i = 0; i < service->endpoint_count; i++) {
        const struct target_endpoint *endpoint = &service->endpoints[i];
        if (!slice_equal(endpoint->region, slice_from_string(region)))
            continue;
        const enum endpoint_health health = endpoint_health_of(service, endpoint, now_ms);
        if (health == ENDPOINT_UP)
            return;
        down += health == ENDPOINT_DOWN;
    }
    if (down == 0)
        return;
    name_subject(subject);
    findings_add(subject->findings, SEVERITY_WARNING, "service_down_in_region",
                 subject->object, subject->next,
                 "no healthy endpoint in region '%s'; requests go to other endpoints",
                 region);
}

/* A breaker that one node opened for itself is in no replicated record. */
static void check_local_breaker(struct subject *subject)
{
    const struct health_slot *slot = subject->service->health_state;

    if (health_slot_share(slot) != 0 || health_slot_by(slot) != HEALTH_STATE_BY_NODE)
        return;
    name_subject(subject);
    findings_add(subject->findings, SEVERITY_WARNING, "local_breaker_open", subject->object,
                 subject->next, "its node-local breaker is open");
}

static void check_panic(struct subject *subject, const struct service_state *state)
{
    const struct target_service *service = subject->service;

    if (service->panic != PANIC_NONE || !health_slot_is_panic(service->health_state))
        return;
    name_subject(subject);
    findings_add(subject->findings, SEVERITY_CRITICAL, "service_unavailable",
                 subject->object, subject->next,
                 "only %u of %u endpoints are healthy, and its panic mode 'none' refuses "
                 "all requests",
                 state->up, state->up + state->down + state->drained);
}

static void check_range(struct findings *findings, uint32_t first, uint32_t end)
{
    const struct runtime_config *runtime = publish_state(findings->control)->current;
    const uint64_t now_ms = time_monotonic_ms();
    struct subject subject = {.findings = findings};

    for (uint32_t i = first; i < end; i++) {
        subject.service = runtime_config_service_at(runtime, i);
        if (subject.service->tls != NULL)
            doctor_check_service_certificates(findings, subject.service);
        const struct service_state state = service_state_of(subject.service, now_ms);
        if (service_state_problem(&state) != NULL) {
            report_unavailable(&subject, &state);
        } else if (service_is_used(subject.service)) {
            check_local_breaker(&subject);
            check_panic(&subject, &state);
            if (state.health == SERVICE_DEGRADED)
                check_own_region(&subject, now_ms);
        }
    }
}

static void scan_services(struct control *control)
{
    const struct runtime_config *runtime = publish_state(control)->current;
    const bool serves = runtime != NULL && !control_is_witness(control);

    findings_scan_advance(&findings_state(control)->services, control, check_range,
                          serves ? runtime_config_service_count(runtime) : 0, SLICE_US);
}

/* Continues a scan of the Services that did not finish in one slice. Call it on every tick.
 */
static void doctor_services_tick(struct control *control)
{
    if (findings_state(control)->services.partial != NULL)
        scan_services(control);
}

void doctor_check_services(struct findings *findings)
{
    const struct findings_scan *scan = &findings_state(findings->control)->services;

    scan_services(findings->control);
    if (scan->complete != NULL)
        findings_merge(findings, scan->complete);
}

static void on_tick(struct control *control, uint64_t now_ms)
{
    (void)now_ms;
    doctor_services_tick(control);
}

static struct control_module doctor_services_module = {
    .name = "doctor_services",
    .order = ORDER_DOCTOR_SERVICES,
    .tick = on_tick,
};
CONTROL_MODULE(doctor_services_module);
