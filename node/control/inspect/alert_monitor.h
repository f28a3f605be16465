/* What the leader sees to be wrong with nodes and certificates, told as events when it
 * begins and when it is over: disk-low, divergence, certificate-expiring (active_alerts.h).
 *
 * Seen in what the nodes say in their status, so that it does not matter who leads. Loop's
 * thread. */
#ifndef GW_NODE_CONTROL_INSPECT_ALERT_MONITOR_H
#define GW_NODE_CONTROL_INSPECT_ALERT_MONITOR_H

#include "node/control/util/active_alerts.h"

struct control;
struct alert_monitor {
    struct active_alerts active_alerts; /* as the log has them, and what was told since */
    uint64_t term;                      /* in which they were read */
    uint64_t again_ms; /* read them again: what was told may not have come to be */
};

/* Returns the module's state. */
struct alert_monitor *alert_monitor_state(const struct control *control);

#endif
