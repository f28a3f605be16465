/* The list to which checks add their findings. doctor/findings.h runs the checks and
 * reports the result. Control thread only. */
#ifndef GW_NODE_CONTROL_CLUSTER_FINDING_LIST_H
#define GW_NODE_CONTROL_CLUSTER_FINDING_LIST_H

#include "node/control/cluster/members.h"

#define FINDINGS_MAX         64
#define FINDINGS_OMITTED_MAX 32

/* Critical: clients or changes fail now. Warning: they are at risk. Notice: information,
 * which changes no exit code and fires no alert. The numbers are sent to peers. */
enum severity { SEVERITY_CRITICAL, SEVERITY_WARNING, SEVERITY_NOTICE, SEVERITY_COUNT };

struct finding {
    enum severity severity;
    char condition[32], object[160], fact[320], next[200];
    /* For the finding of a node check: bit N is set if members.lines[N] reports it. */
    struct member_set reporters;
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
    struct member_set reporter; /* what findings_add() adds to `reporters` */
};

/* Adds a finding. `condition` is a constant in snake case, such as "clock_skew"; it becomes
 * a metric label. `object` is "cluster" or "KIND/NAME". `next` is what the operator should
 * do, and `format` states the fact. Equal findings of several nodes are merged. */
void findings_add(struct findings *findings, enum severity severity, const char *condition,
                  const char *object, const char *next, const char *format, ...)
    __attribute__((format(printf, 6, 7)));

/* Adds all findings of `from`, including the count and conditions of its omitted ones. */
void findings_merge(struct findings *findings, const struct findings *from);

/* The same for a complete finding. */
void findings_insert(struct findings *findings, const struct finding *finding);

#endif
