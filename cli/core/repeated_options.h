/* Options that are given more than once. The last value counts, so that it can override
 * the one in an alias. */
#ifndef GW_CLI_CORE_REPEATED_OPTIONS_H
#define GW_CLI_CORE_REPEATED_OPTIONS_H

#include "base/arena.h"
#include "cli/core/command.h"

/* Joins the values of a list option with commas, in `arena`, so that the last one has them
 * all. Warns about different values of an option that names a target. */
void repeated_options_resolve(struct given_option *options, int count, struct arena *arena);

#endif
