/* Checks the {nodeFile} paths of a change against the leader's disk, so that `apply`
 * reports an unsafe one. Each node checks again when it reads the file. Blocking; any
 * thread. */
#ifndef GW_NODE_CONTROL_CONFIG_NODE_FILES_H
#define GW_NODE_CONTROL_CONFIG_NODE_FILES_H

#include "model/catalog/change.h"

/* After change_compare(). A new path of a file that may not be served is an error. Any
 * other forbidden path is a warning. A missing file is neither: it may exist on other
 * nodes. */
void node_files_review(const struct change *change, struct diagnostics *diagnostics);

#endif
