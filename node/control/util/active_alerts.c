/* At most a few dozen alerts are active at a time, so a linear search is enough. */
#include "node/control/util/active_alerts.h"

#include <stdio.h>

struct slice active_alerts_end(enum event_type type)
{
    switch (type) {
    case EVENT_CERTIFICATE_EXPIRING:
        return SLICE("renewed");
    case EVENT_DIVERGENCE:
        return SLICE("same");
    case EVENT_DISK_LOW:
        return SLICE("enough");
    default:
        return SLICE("");
    }
}

static size_t find(const struct active_alerts *active_alerts, enum event_type type,
                   struct slice object)
{
    size_t i = 0;

    while (i < active_alerts->count &&
           (active_alerts->items[i].type != type ||
            !slice_equal(slice_from_string(active_alerts->items[i].object), object)))
        i++;
    return i;
}

void active_alerts_replay(struct active_alerts *active_alerts, const struct event *event)
{
    size_t at = find(active_alerts, event->type, event->object);
    struct active_alert *trouble = &active_alerts->items[at];

    if (active_alerts_end(event->type).size == 0 ||
        event->object.size >= sizeof trouble->object)
        return;
    if (slice_equal(event->value, active_alerts_end(event->type))) {
        if (at < active_alerts->count)
            *trouble = active_alerts->items[--active_alerts->count];
        return;
    }
    if (at == ACTIVE_ALERTS_MAX)
        return;
    active_alerts->count += at == active_alerts->count;
    trouble->type = event->type;
    snprintf(trouble->object, sizeof trouble->object, "%.*s", SLICE_ARG(event->object));
    snprintf(trouble->value, sizeof trouble->value, "%.*s", SLICE_ARG(event->value));
}

bool active_alerts_has_changed(const struct active_alerts *active_alerts,
                               enum event_type type, struct slice object,
                               struct slice value)
{
    size_t at = find(active_alerts, type, object);

    if (at == active_alerts->count)
        return at < ACTIVE_ALERTS_MAX && !slice_equal(value, active_alerts_end(type));
    return !slice_equal(slice_from_string(active_alerts->items[at].value), value);
}
