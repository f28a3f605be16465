/* Findings: conditions that need an operator's attention.
 *
 * They are the one source for `doctor`, `cluster status`, `ready`, the dashboard and the
 * metric gw_finding. A condition that heals by itself within seconds is not a finding.
 *
 * To contribute findings, write a check that calls findings_add(), and list it in
 * findings_checks.h. Control thread only; nothing here needs a quorum. */
#ifndef GW_NODE_CONTROL_DOCTOR_FINDINGS_H
#define GW_NODE_CONTROL_DOCTOR_FINDINGS_H

#include "node/control/cluster/finding_list.h"
#include "node/control/core/control_internal.h"

/* Returns the findings of the whole cluster, worst first. The caller frees the result with
 * free(). NULL: out of memory. */
struct findings *findings_collect(struct control *control);
const char *findings_severity_name(enum severity severity);
/* Returns "ok", "degraded" or "no-quorum": the health of the members, lowered to "degraded"
 * by a critical finding, or by a warning about clock skew or an impaired node. */
const char *findings_health(const struct findings *findings);
/* Appends the metric gw_finding in the Prometheus text format. */
void findings_render_metric(struct control *control, struct buffer *out);
/* Emits the keys "findings" and "more". */
void findings_emit(struct json_writer *writer, const struct findings *findings);

#define CLUSTER_CHECK(function) void function(struct findings *findings);
#define NODE_CHECK(function)    void function(struct findings *findings);
#include "node/control/doctor/findings_checks.h"
#undef CLUSTER_CHECK
#undef NODE_CHECK

/* The part of doctor_check_services() that covers a Service with TLS. */
void doctor_check_service_certificates(struct findings *findings,
                                       const struct target_service *service);

/* Replaces all checks on a node that has not received the cluster's state yet. */
void doctor_report_no_contact(struct findings *findings);

#endif
