/* Keeps the decoded catalog in step with what is visible: one reader on the pool
 * at a time, newest wins. Declared in node/control/core/room.h. */
#ifndef GW_NODE_CONTROL_CATALOG_SOURCE_H
#define GW_NODE_CONTROL_CATALOG_SOURCE_H

#include "node/control/core/room.h"

#endif
