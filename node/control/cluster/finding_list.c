#include "node/control/cluster/finding_list.h"

#include <stdarg.h>
#include <stdio.h>

static bool is_same(const struct finding *a, const struct finding *b)
{
    return a->severity == b->severity && strcmp(a->condition, b->condition) == 0 &&
           strcmp(a->object, b->object) == 0 && strcmp(a->fact, b->fact) == 0;
}

static void omit(struct findings *findings, const struct finding *finding)
{
    struct omitted_finding *omitted = findings->omitted;

    findings->more++;
    for (; omitted < findings->omitted + findings->omitted_count; omitted++)
        if (omitted->severity == finding->severity &&
            strcmp(omitted->condition, finding->condition) == 0)
            return;
    if (findings->omitted_count == FINDINGS_OMITTED_MAX)
        return;
    findings->omitted_count++;
    omitted->severity = finding->severity;
    memcpy(omitted->condition, finding->condition, sizeof omitted->condition);
}

void findings_insert(struct findings *findings, const struct finding *finding)
{
    struct finding *least = &findings->items[0];

    for (size_t i = 0; i < findings->count; i++) {
        struct finding *item = &findings->items[i];
        if (is_same(item, finding)) {
            member_set_merge(&item->reporters, &finding->reporters);
            return;
        }
        if (item->severity >= least->severity)
            least = item;
    }
    if (findings->count < FINDINGS_MAX) {
        findings->items[findings->count++] = *finding;
        return;
    }
    if (finding->severity < least->severity) {
        omit(findings, least);
        *least = *finding;
    } else {
        omit(findings, finding);
    }
}

void findings_add(struct findings *findings, enum severity severity, const char *condition,
                  const char *object, const char *next, const char *format, ...)
{
    struct finding finding = {.severity = severity, .reporters = findings->reporter};
    va_list args;

    snprintf(finding.condition, sizeof finding.condition, "%s", condition);
    snprintf(finding.object, sizeof finding.object, "%s", object);
    snprintf(finding.next, sizeof finding.next, "%s", next);
    va_start(args, format);
    vsnprintf(finding.fact, sizeof finding.fact, format, args);
    va_end(args);
    findings_insert(findings, &finding);
}

void findings_merge(struct findings *findings, const struct findings *from)
{
    struct finding finding;

    for (size_t i = 0; i < from->count; i++) {
        finding = from->items[i];
        finding.reporters = findings->reporter;
        findings_insert(findings, &finding);
    }
    for (size_t i = 0; i < from->omitted_count; i++) {
        finding.severity = from->omitted[i].severity;
        memcpy(finding.condition, from->omitted[i].condition, sizeof finding.condition);
        omit(findings, &finding);
    }
    findings->more += from->more - from->omitted_count; /* omit() has counted those */
}
