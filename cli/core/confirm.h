/* Confirmation of commands that cannot be undone. */
#ifndef GW_CLI_CORE_CONFIRM_H
#define GW_CLI_CORE_CONFIRM_H

#include "cli/core/command.h"

/* Prints the consequence, unless both -q and --yes are given. Returns EXIT_OK with --yes,
 * or if the user confirms on a terminal. Otherwise prints an error and returns its exit
 * code. */
int confirm(const struct invocation *invocation, const char *format, ...)
    __attribute__((format(printf, 2, 3)));

#endif
