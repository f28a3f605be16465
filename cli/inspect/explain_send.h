/* gwctl explain --send: sends the explained request from this machine, as a client
 * would. */
#ifndef GW_CLI_INSPECT_EXPLAIN_SEND_H
#define GW_CLI_INSPECT_EXPLAIN_SEND_H

#include "cli/core/command.h"
#include "model/value/value.h"
#include "net/http/admin_request.h"

/* Adds "sent": {"status", "reason", "requestId", "durationMs"} to the tree of
 * `explained`. */
enum result explain_send(const struct invocation *invocation, struct admin_reply *explained,
                         struct error *err);

#endif
