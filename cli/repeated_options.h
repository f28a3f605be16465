/* Options that are given more than once. Keeping only the last value could send a write to
 * another cluster, object or revision than the first one names. */
#ifndef GW_CLI_REPEATED_OPTIONS_H
#define GW_CLI_REPEATED_OPTIONS_H

#include "base/arena.h"
#include "cli/command.h"

/* Joins the values of a list option with commas, in `arena`, so that the last one has them
 * all. Rejects different values of an option that names a target. Returns an exit code,
 * after printing any failure. */
int repeated_options_resolve(struct given_option *options, int count, struct arena *arena);

#endif
