/* Active alerts: conditions that have one event when they begin and one when they end.
 *
 * The list holds those whose start is in the log and whose end is not. A new leader
 * thus continues where the previous one stopped, and repeats no event. Pure functions. */
#ifndef GW_NODE_CONTROL_UTIL_ACTIVE_ALERTS_H
#define GW_NODE_CONTROL_UTIL_ACTIVE_ALERTS_H

#include "raft/fsm/events.h"

#define ACTIVE_ALERTS_MAX 128 /* further alerts are not reported */

struct active_alerts {
    size_t count;
    struct active_alert {
        enum event_type type;
        char object[80], value[16];
    } items[ACTIVE_ALERTS_MAX];
};

/* Updates the list from an event. Pass events in log order. Other event types are
 * ignored. */
void active_alerts_replay(struct active_alerts *active_alerts, const struct event *event);
/* Whether `value` differs from the state of `object` that the log last recorded. */
bool active_alerts_has_changed(const struct active_alerts *active_alerts,
                               enum event_type type, struct slice object,
                               struct slice value);
/* Returns the value that ends an alert of this type: "enough", "same" or "renewed". */
struct slice active_alerts_end(enum event_type type);

#endif
