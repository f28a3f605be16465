/* The control plane's part of entry steering. It computes this node's weight, collects the
 * status of the other nodes, and passes both to the responder thread (node/steer). Control
 * thread only. */
#ifndef GW_NODE_CONTROL_TRAFFIC_STEERING_H
#define GW_NODE_CONTROL_TRAFFIC_STEERING_H

#include "base/buffer.h"
#include "node/steer/responder.h"

struct control;
struct load_report;

/* Updates the steering state. Call it when readiness, load, peers or settings may have
 * changed. */
void steering_update(struct control *control);

/* Returns the percentage of its traffic that this node can take; 0 while it is not
 * ready. */
unsigned steering_weight(const struct control *control);
/* Returns this node's current load. */
void steering_load(const struct control *control, struct load_report *ret_word);

struct steering_counts {
    const struct responder_counts *responder; /* NULL: no port is open */
    unsigned nodes, healthy;                  /* in the DNS node table */
};
struct steering_counts steering_counts(const struct control *control);

#endif
