/* apply for input that is larger than one transaction: compares it with the cluster, checks
 * it as a whole, and sends what changes in the parts of model/source/rollout.h. */
#ifndef GW_CLI_CONFIG_APPLY_PARTS_H
#define GW_CLI_CONFIG_APPLY_PARTS_H

#include "cli/core/files.h"

/* Prepares for requests with large bodies: they get a longer default timeout, and are
 * retried during a leader election, which they can cause on a slow disk or a busy CPU. */
void apply_allow_large(struct invocation *invocation);

/* `files` has been decoded without errors. `selector` is that of --prune, or NULL. Prints
 * the outcome and returns the exit code. */
int apply_parts(const struct invocation *invocation, struct files *files,
                const char *selector);

#endif
