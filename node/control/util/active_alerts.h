/* What is wrong for a while, as events tell of it: once when it begins, once when it is
 * over.
 *
 * A list of what the log told the beginning of and not the end, so that whoever comes to
 * lead goes on where the last one was and says nothing twice. Pure. */
#ifndef GW_NODE_CONTROL_UTIL_ACTIVE_ALERTS_H
#define GW_NODE_CONTROL_UTIL_ACTIVE_ALERTS_H

#include "raft/fsm/events.h"

#define ACTIVE_ALERTS_MAX 128 /* what is beyond is not told */

struct active_alerts {
    size_t count;
    struct trouble {
        enum event_type type;
        char object[80], value[16];
    } items[ACTIVE_ALERTS_MAX];
};

/* An event of the log, in order. Others than those about troubles are passed over. */
void active_alerts_recall(struct active_alerts *active_alerts, const struct event *event);
/* Does the log say other than that `object` is in the state `value`? */
bool active_alerts_are_news(const struct active_alerts *active_alerts, enum event_type type,
                            struct slice object, struct slice value);
/* The value by which it is over: "enough", "same", "renewed". */
struct slice active_alerts_end(enum event_type type);

#endif
