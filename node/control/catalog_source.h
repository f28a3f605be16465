/* Keeps the decoded catalog in step with what is visible: one reader on the pool
 * at a time, newest wins. Declared in node/control/core/control_internal.h. */
#ifndef GW_NODE_CONTROL_CATALOG_SOURCE_H
#define GW_NODE_CONTROL_CATALOG_SOURCE_H

#include "node/control/core/control_internal.h"

#endif
