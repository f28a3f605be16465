/* Leadership transfer, for commands that need it as one of their steps. */
#ifndef GW_CLI_CLUSTER_MEMBERSHIP_H
#define GW_CLI_CLUSTER_MEMBERSHIP_H

#include "cli/core/command.h"

/* Runs `gwctl cluster transfer [NODE]`. Returns an exit code, after printing any error. */
int membership_transfer(struct invocation *invocation);

#endif
