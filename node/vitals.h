/* Between control and the health thread, which do not know each other. Main thread. */
#ifndef GW_NODE_VITALS_H
#define GW_NODE_VITALS_H

#include "node/control/core/control.h"

struct health;

struct vitals {           /* all zero before the first control */
    uint64_t node;        /* this one's id */
    const char *data_dir; /* borrowed */
    struct metrics *metrics;
    struct ledger *ledger; /* of the workers */
    struct health *health;
};

/* For control_health_set; `vitals` outlives the control. */
struct control_health vitals_hooks(struct vitals *vitals);

#endif
