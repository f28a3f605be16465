/* apply for input that is larger than one transaction: compares it with the cluster, checks
 * it as a whole, and sends what changes in the parts of model/rollout.h. */
#ifndef GW_CLI_APPLY_PARTS_H
#define GW_CLI_APPLY_PARTS_H

#include "cli/files.h"

/* The default --timeout of a request with a large body. */
#define APPLY_LARGE_TIMEOUT_MS 60000

/* `files` has been decoded without errors. `selector` is that of --prune, or NULL. Prints
 * the outcome and returns the exit code. */
int apply_parts(const struct invocation *invocation, struct files *files,
                const char *selector);

#endif
