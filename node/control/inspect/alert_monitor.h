/* On the leader: records an event when a problem with a node or a certificate begins and
 * ends (disk-low, divergence, certificate-expiring; see active_alerts.h). It uses the
 * status messages of the nodes, so any leader sees the same problems. Control thread
 * only. */
#ifndef GW_NODE_CONTROL_INSPECT_ALERT_MONITOR_H
#define GW_NODE_CONTROL_INSPECT_ALERT_MONITOR_H

#include "node/control/util/active_alerts.h"

struct control;
struct alert_monitor {
    struct active_alerts active_alerts; /* from the log, plus later events */
    uint64_t term;                      /* in which they were read */
    uint64_t again_ms; /* when to reload them: a proposed event may have been lost */
};

/* Returns the module's state. */
struct alert_monitor *alert_monitor_state(const struct control *control);

#endif
