/* Findings about this node's own monitoring: late health checks and dropped metric series.
 */
#include "node/control/doctor/findings.h"
#include "node/control/doctor/findings_state.h"

/* Checks are late while some had to wait twice within the window, at least the gap apart.
 * A single burst, as after a start, is no finding. The counter is read once a second or
 * more often, so two readings can both fall into a short burst. */
#define LATE_WINDOW_MS 15000
#define LATE_GAP_MS    2000

bool late_checks_update(struct late_checks *late, uint64_t total, uint64_t now_ms)
{
    if (total != late->total &&
        (late->last_ms == 0 || now_ms - late->last_ms >= LATE_GAP_MS)) {
        late->previous_ms = late->last_ms;
        late->last_ms = now_ms;
    }
    late->total = total;
    return late->previous_ms != 0 && now_ms - late->previous_ms <= LATE_WINDOW_MS;
}

static void add_reading(void *owner, const struct metric_reading *reading)
{
    *(uint64_t *)owner += reading->value;
}

void doctor_check_late_checks(struct findings *findings)
{
    struct control *control = findings->control;
    uint64_t total = 0;

    metrics_each(control->options.metrics, "gw_health_checks_late_total", add_reading,
                 &total);
    if (late_checks_update(&findings_state(control)->late_checks, total,
                           control_now_ms(control)))
        findings_add(findings, SEVERITY_WARNING, "checks_late", "health-checks",
                     "raise health.interval or lower health.timeout of large Services; "
                     "check the limit on open files",
                     "health checks run late, so failed endpoints are found late");
}

void doctor_check_metrics(struct findings *findings)
{
    if (metrics_is_dropping(findings->control->options.metrics))
        findings_add(findings, SEVERITY_WARNING, "metric_series_dropped", "metrics",
                     "raise telemetry.metrics.maxSeries of the Cluster",
                     "metric series are dropped: some are counted as _other because "
                     "maxSeries was reached");
}
