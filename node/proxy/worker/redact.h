/* Redacts request data for the access log and traces: the names in the Cluster's
 * `accessLog.redact`, and those that policies declare secret. Any thread. */
#ifndef GW_NODE_PROXY_WORKER_REDACT_H
#define GW_NODE_PROXY_WORKER_REDACT_H

#include "http/message.h"
#include "node/runtime_config/runtime_config.h"

/* Each returns a slice of the message or of `out`, which has `room` bytes. Text that does
 * not fit is truncated. */
struct slice redact_query(const struct runtime_config_settings *settings,
                          struct slice query, char *out, size_t room);
struct slice redact_target(const struct runtime_config_settings *settings,
                           const struct http_message *message, char *out, size_t room);
/* Returns an empty slice if the header is absent. */
struct slice redact_header(const struct runtime_config_settings *settings,
                           const struct http_message *message, struct slice name, char *out,
                           size_t room);
/* The same for a request from another gateway, whose value is always hidden. That gateway
 * may have set it from a secret that this node's runtime config lacks: one of a Listener of
 * its region, or of a newer revision. */
struct slice redact_relayed_header(const struct http_message *message, struct slice name);

#endif
