/* Guards for --prune, against input that is not what its author meant to give. They return
 * an exit code, after printing any failure. */
#ifndef GW_CLI_CONFIG_PRUNE_H
#define GW_CLI_CONFIG_PRUNE_H

#include "cli/core/files.h"

/* Sets *ret_selector to that of --prune, or to NULL without --prune. */
int prune_selector(const struct invocation *invocation, const char **ret_selector);
/* Refuses input without objects, and any delete if one part of the input is empty, unless
 * --yes or --dry-run is given. */
int prune_check_empty(const struct invocation *invocation, const struct files *files,
                      const char *selector);
/* Refuses to delete an object that a skipped directory defines, or may define. */
int prune_check_skipped(const struct invocation *invocation, const struct files *files,
                        const char *selector);

#endif
