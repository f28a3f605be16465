/* Keeps DATA_DIR/admin.yaml, the admin credentials that `cluster init` wrote, valid
 * across a CA rotation, so that it can be imported afterwards. */
#ifndef GW_NODE_CONTROL_KEYS_ADMIN_FILE_H
#define GW_NODE_CONTROL_KEYS_ADMIN_FILE_H

#include "node/control/core/control_internal.h"

/* Sets the file's `ca` to the given CA certificates. If the signing CA has changed, it
 * also issues a new certificate for the same name and key. Does nothing if the file is
 * missing or has no trusted admin certificate of this cluster. Runs on the thread
 * pool. */
void admin_file_update(const struct control *control, struct slice authorities_pem);

#endif
