/* Findings: conditions that need an operator's attention.
 *
 * They are the one source for `doctor`, `cluster status`, `ready`, the dashboard and the
 * metric gw_finding. A condition that heals by itself within seconds is not a finding.
 *
 * To contribute findings, write a check that calls findings_add(), and list it in
 * findings_checks.h. Control thread only; nothing here needs a quorum. */
#ifndef GW_NODE_CONTROL_DOCTOR_FINDINGS_H
#define GW_NODE_CONTROL_DOCTOR_FINDINGS_H

#include "node/control/api/admin.h"

#define FINDINGS_MAX         64
#define FINDINGS_OMITTED_MAX 32
#define FINDINGS_STATUS_KEYS 1

/* Critical: clients or changes fail now. Warning: they are at risk. Notice: information,
 * which changes no exit code and fires no alert. The numbers are sent to peers. */
enum severity { SEVERITY_CRITICAL, SEVERITY_WARNING, SEVERITY_NOTICE, SEVERITY_COUNT };

struct finding {
    enum severity severity;
    char condition[32], object[160], fact[320], next[200];
    /* For the finding of a node check: bit N is set if members.lines[N] reports it. */
    uint64_t reporters;
};

struct findings {
    struct control *control;
    struct member_list members;
    struct finding items[FINDINGS_MAX];
    size_t count;
    size_t more; /* findings that did not fit; the least severe give way */
    /* The distinct conditions of those, so that their alerts still fire. */
    struct omitted_finding {
        enum severity severity;
        char condition[32];
    } omitted[FINDINGS_OMITTED_MAX];
    size_t omitted_count;
    uint64_t reporter; /* the bit that findings_add() sets in `reporters` */
};

/* Adds a finding. `condition` is a constant in snake case, such as "clock_skew"; it becomes
 * a metric label. `object` is "cluster" or "KIND/NAME". `next` is what the operator should
 * do, and `format` states the fact. Equal findings of several nodes are merged. */
void findings_add(struct findings *findings, enum severity severity, const char *condition,
                  const char *object, const char *next, const char *format, ...)
    __attribute__((format(printf, 6, 7)));

/* Adds all findings of `from`, including the count and conditions of its omitted ones. */
void findings_merge(struct findings *findings, const struct findings *from);

/* Returns the findings of the whole cluster, worst first. The caller frees the result with
 * free(). NULL: out of memory. */
struct findings *findings_collect(struct control *control);
const char *findings_severity_name(enum severity severity);
/* Returns "ok", "degraded" or "no-quorum": the health of the members, lowered to "degraded"
 * by a critical finding or a warning about an impaired node. */
const char *findings_health(const struct findings *findings);
/* Appends the metric gw_finding in the Prometheus text format. */
void findings_render_metric(struct control *control, struct buffer *out);
/* Emits the keys "findings" and "more". */
void findings_emit(struct emit *emit, const struct findings *findings);
/* Appends FINDINGS_STATUS_KEYS keys to this node's status message. Call it last: it fills
 * only the room that is left. */
void findings_pack(struct control *control, struct buffer *status);

#define CLUSTER_CHECK(function) void function(struct findings *findings);
#define NODE_CHECK(function)    void function(struct findings *findings);
#include "node/control/doctor/findings_checks.h"
#undef CLUSTER_CHECK
#undef NODE_CHECK

/* Continues a scan of the Services that did not finish in one slice. Call it on every tick.
 */
void doctor_services_tick(struct control *control);
/* Starts the review of a large configuration when one is due. Call it on every tick. */
void doctor_review_tick(struct control *control);
/* The part of doctor_check_services() that covers a Service with TLS. */
void doctor_check_service_certificates(struct findings *findings,
                                       const struct target_service *service);

/* Replaces all checks on a node that has not received the cluster's state yet. */
void doctor_report_no_contact(struct findings *findings);
/* Replaces all checks on a process that is refused as a clone; returns false on any other.
 * A clone sees healthy members as unreachable, and that advice would split the cluster. */
bool member_problems_report_own_clone(struct findings *findings);

#endif
