/* The metric gw_finding. It is written straight to the page and not through the registry:
 * the cap on series must not hide a finding, and past findings must not use up the cap. */
#include "node/control/doctor/findings.h"

#include <stdlib.h>

static void render_series(struct buffer *out, enum severity severity, const char *condition,
                          const char *object)
{
    struct buffer labels;

    buffer_init(&labels, 1024);
    metric_label(&labels, "condition", slice_from_string(condition));
    metric_label(&labels, "object", slice_from_string(object));
    metric_label(&labels, "severity", slice_from_string(findings_severity_name(severity)));
    buffer_printf(out, "gw_finding{%.*s} 1\n", SLICE_ARG(buffer_slice(&labels)));
    out->failed |= labels.failed;
    buffer_deinit(&labels);
}

/* Findings that differ only in their text are one series. */
static bool repeats_labels(const struct findings *findings, size_t index)
{
    const struct finding *finding = &findings->items[index];

    for (const struct finding *other = findings->items; other < finding; other++)
        if (other->severity == finding->severity &&
            strcmp(other->condition, finding->condition) == 0 &&
            strcmp(other->object, finding->object) == 0)
            return true;
    return false;
}

void findings_render_metric(struct control *control, struct buffer *out)
{
    struct findings *findings = findings_collect(control);

    if (findings == NULL) {
        out->failed = true;
        return;
    }
    if (findings->count > 0)
        buffer_append_slice(out, SLICE("# HELP gw_finding 1 for each finding of gwctl "
                                       "doctor.\n# TYPE gw_finding gauge\n"));
    for (size_t i = 0; i < findings->count; i++)
        if (!repeats_labels(findings, i))
            render_series(out, findings->items[i].severity, findings->items[i].condition,
                          findings->items[i].object);
    for (size_t i = 0; i < findings->omitted_count; i++)
        render_series(out, findings->omitted[i].severity, findings->omitted[i].condition,
                      "_other");
    free(findings);
}
