/* GET /v1/state/KIND/NAME[?node=NODE]: the live state of a resource on one node. `gwctl
 * describe` asks every node for it. It needs no quorum. Control thread. */
#ifndef GW_NODE_CONTROL_INSPECT_DESCRIBE_H
#define GW_NODE_CONTROL_INSPECT_DESCRIBE_H

#include "node/control/core/request.h"

void describe_get(struct request *request);

#endif
