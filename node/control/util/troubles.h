/* What is wrong for a while, as events tell of it: once when it begins, once when it is
 * over.
 *
 * A list of what the log told the beginning of and not the end, so that whoever comes to
 * lead goes on where the last one was and says nothing twice. Pure. */
#ifndef GW_NODE_CONTROL_UTIL_TROUBLES_H
#define GW_NODE_CONTROL_UTIL_TROUBLES_H

#include "raft/fsm/events.h"

#define TROUBLES_MAX 128 /* what is beyond is not told */

struct troubles {
    size_t count;
    struct trouble {
        enum event_type type;
        char object[80], value[16];
    } items[TROUBLES_MAX];
};

/* An event of the log, in order. Others than those about troubles are passed over. */
void troubles_recall(struct troubles *troubles, const struct event *event);
/* Does the log say other than that `object` is in the state `value`? */
bool troubles_are_news(const struct troubles *troubles, enum event_type type,
                       struct slice object, struct slice value);
/* The value by which it is over: "enough", "same", "renewed". */
struct slice troubles_end(enum event_type type);

#endif
