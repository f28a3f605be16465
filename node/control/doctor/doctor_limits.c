/* Findings about limits that a node has reached recently. */
#include "node/control/doctor/findings.h"
#include "node/control/traffic/limit_status.h"

#include <stdio.h>

struct limits_of_node {
    struct findings *findings;
    const char *node_name;
};

static void write_advice(char *out, size_t size, enum limit_kind kind)
{
    const bool is_lowered =
        kind == LIMIT_KIND_BODY_RATE || kind == LIMIT_KIND_PASSWORD_QUEUE;

    if (kind == LIMIT_KIND_PINNED) /* the limit is fixed */
        snprintf(out, size, "give each user its own connection to the gateway");
    else
        snprintf(out, size, "if this traffic is legitimate, %s %s",
                 is_lowered ? "lower" : "raise", limit_hits_describe(kind)->setting);
}

static void take_limit(void *owner, const struct limit_status *status)
{
    const struct limits_of_node *of = owner;
    const struct limit_description *limit = limit_hits_describe(status->kind);
    char object[80], next[200];

    snprintf(object, sizeof object, "%s/%.*s", limit->object, SLICE_ARG(status->name));
    write_advice(next, sizeof next, status->kind);
    findings_add(of->findings,
                 limit->level == LIMIT_LEVEL_WARNING ? SEVERITY_WARNING : SEVERITY_NOTICE,
                 "limit_reached", object, next,
                 "limit '%s' (%s) was reached on %s: %llu %s, the last %llu s ago",
                 limit->word, limit->setting, of->node_name,
                 (unsigned long long)status->count, status->count == 1 ? "hit" : "hits",
                 (unsigned long long)status->age_ms / 1000);
}

void doctor_check_limits(struct findings *findings)
{
    for (size_t i = 0; i < findings->members.count; i++) {
        const struct member_line *line = &findings->members.lines[i];
        if (line->node != NULL && line->is_reachable)
            limit_status_each(findings->control, line->id, take_limit,
                              &(struct limits_of_node){findings, line->node->name});
    }
}
