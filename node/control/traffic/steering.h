/* Entry steering, as control sees it: what this node is fit for, what the others say of
 * themselves, and both told to the thread that answers (node/steer). Control thread. */
#ifndef GW_NODE_CONTROL_TRAFFIC_STEERING_H
#define GW_NODE_CONTROL_TRAFFIC_STEERING_H

#include "base/buffer.h"
#include "node/steer/responder.h"

struct control;
struct headroom_word;

/* Something may have changed: readiness, load, other nodes, settings. */
void steering_look(struct control *control);

/* How much of its traffic this node is fit for, 0 to 100; 0 while it is not ready. */
unsigned steering_weight(const struct control *control);
/* What this node has to do. */
void steering_load(const struct control *control, struct headroom_word *ret_word);

struct steering_counts {
    const struct responder_counts *responder; /* NULL: no port is open */
    unsigned nodes, healthy;                  /* that DNS knows of */
};
struct steering_counts steering_counts(const struct control *control);

#endif
