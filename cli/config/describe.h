/* The live state that `describe` shows next to the spec of a resource. */
#ifndef GW_CLI_CONFIG_DESCRIBE_H
#define GW_CLI_CONFIG_DESCRIBE_H

#include "cli/core/client.h"

/* Sets `invocation->stale` if the contacted node has no quorum, because only a stale read
 * can succeed then. Returns an exit code. */
int describe_choose_consistency(struct invocation *invocation);
/* Asks the nodes, and adds what they report to the key "status" of `resource`. A node that
 * does not respond is listed with the state "unknown". Returns an exit code. */
int describe_add_status(const struct invocation *invocation, enum kind kind,
                        struct admin_reply *resource);
void describe_print_status(const struct value *status);

#endif
