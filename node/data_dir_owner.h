/* Diagnoses a data directory that was used by two users, typically after 'sudo gwd'. */
#ifndef GW_NODE_DATA_DIR_OWNER_H
#define GW_NODE_DATA_DIR_OWNER_H

#include "base/error.h"

/* Logs a warning if root runs a node whose data directory belongs to another user. */
void data_dir_owner_warn(const char *data_dir);
/* If `err` is a permission error and the directory holds another user's file that this user
 * cannot use, replaces the next step in `err` with the command that repairs it. */
void data_dir_owner_explain(const char *data_dir, struct error *err);

#endif
