/* What follows from sameness (raft/rules/divergence.h): a node whose state is not that of a
 * majority serves on what it had, takes no writes and does not lead, until it agrees
 * again. Control thread. */
#ifndef GW_NODE_CONTROL_CLUSTER_QUARANTINE_H
#define GW_NODE_CONTROL_CLUSTER_QUARANTINE_H

#include "base/buffer.h"

struct control;
struct request;

/* The names of those that say they are quarantined, this node included, with commas; in
 * the request's arena. Empty: none. */
struct slice quarantine_names(struct request *request);

#endif
