/* The root certificate of the internal CA, which clients must trust. */
#ifndef GW_CLI_CORE_INTERNAL_ROOT_H
#define GW_CLI_CORE_INTERNAL_ROOT_H

#include "base/buffer.h"
#include "cli/core/command.h"

/* Saves the root in the user's cache directory, or else in a temporary file, and appends
 * the path. Returns an exit code, after printing any error. */
int internal_root_save(const struct invocation *invocation, struct buffer *path);

#endif
