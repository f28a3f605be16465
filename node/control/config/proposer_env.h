/* The node's proposer, connected to its Raft member and its catalog. Control thread only.
 */
#ifndef GW_NODE_CONTROL_CONFIG_PROPOSER_ENV_H
#define GW_NODE_CONTROL_CONFIG_PROPOSER_ENV_H

#include "node/control/config/proposer.h"

struct control;
struct proposer *proposer_of(const struct control *control);

#endif
