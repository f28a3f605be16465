/* Quarantine of a node whose state differs from the majority's
 * (raft/rules/divergence.h). The node keeps serving its last configuration, accepts no
 * writes and does not lead until its state matches again. Control thread only. */
#ifndef GW_NODE_CONTROL_CLUSTER_QUARANTINE_H
#define GW_NODE_CONTROL_CLUSTER_QUARANTINE_H

#include "base/buffer.h"

struct control;
struct request;

/* Returns the comma-separated names of the quarantined nodes, including this one, in
 * the request's arena. Empty if there are none. */
struct slice quarantine_names(struct request *request);

#endif
