/* The order in which the hooks of control-plane modules run (module.h).
 *
 * A module needs an entry only if its position matters. The others leave `order` unset,
 * and run after ORDER_TRACES, sorted by name. */
#ifndef GW_NODE_CONTROL_CORE_MODULE_ORDER_H
#define GW_NODE_CONTROL_CORE_MODULE_ORDER_H

enum module_order {
    /* First, so that it stops last: its stop hook runs the loop. */
    ORDER_DISK = -100,
    ORDER_REQUESTS,
    ORDER_PROPAGATION_WAIT,
    ORDER_CLOCKS,
    ORDER_EVENTS,
    ORDER_FAULTS,

    /* The reasons why a node is not ready are listed in this order. */
    ORDER_CORDON,
    ORDER_LISTENERS,
    ORDER_REMOVAL,
    ORDER_MEMBER_PROBLEMS,

    /* The status message is sent after the disk and the members have been checked. */
    ORDER_NODE_STATUS,
    ORDER_NODE_RECORD,
    ORDER_MAP_SPACE,
    ORDER_LOG_CLOCK,
    ORDER_DOCTOR_SERVICES,
    ORDER_DOCTOR_REVIEW,
    ORDER_BACKUP,
    ORDER_STATUS_STREAM,
    ORDER_QUARANTINE,

    /* Regions come before the modules that act on an evacuation. */
    ORDER_REGIONS,
    ORDER_AUTOSCALE,
    ORDER_ANOMALIES,

    /* The first compile needs the health thread and the credentials. */
    ORDER_HEALTH,
    ORDER_CREDENTIALS,
    ORDER_ADMIN,
    ORDER_STATUS_PORT,
    ORDER_BACKUP_SCHEDULE,
    ORDER_EXPIRY,
    ORDER_ALERT_MONITOR,
    ORDER_PUBLISH,
    ORDER_RAFT_SETTINGS,
    ORDER_STEERING,
    ORDER_DRILLS,
    ORDER_RESOLVER,

    /* The on_commit hooks above run before the catalog is read again. */
    ORDER_PROPOSER,
    ORDER_CATALOG_SOURCE,
    ORDER_WATCH,

    /* An Allow header lists the methods of a path in module order. */
    ORDER_RESOURCES,
    ORDER_BANS,
    ORDER_CERT_RENEW,
    ORDER_WEBHOOKS,
    ORDER_TRACES,

    ORDER_DEFAULT = 0,

    /* Last: the findings fill the space that is left in the status message. */
    ORDER_FINDINGS,
};

#endif
