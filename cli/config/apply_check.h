/* What gwctl checks in the leader's place when the input is too large to send whole. */
#ifndef GW_CLI_CONFIG_APPLY_CHECK_H
#define GW_CLI_CONFIG_APPLY_CHECK_H

#include "cli/core/files.h"

/* Adds the deletes of `selector` (may be NULL) to the files' change, compares it with
 * `stored`, and checks the result, --strict and --if-revision. Warnings stay in the files'
 * diagnostics. Returns an exit code, after printing any failure. */
int apply_check(const struct invocation *invocation, struct files *files,
                const struct catalog *stored, const char *selector);

#endif
