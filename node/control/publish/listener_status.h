/* Listener status: the Listeners that a node failed to open.
 *
 * Each node reports its failures to its peers in the same status message as the revision
 * that it serves. A write that has waited for that revision therefore knows whether its
 * Listeners are open. Control thread only. */
#ifndef GW_NODE_CONTROL_PUBLISH_LISTENER_STATUS_H
#define GW_NODE_CONTROL_PUBLISH_LISTENER_STATUS_H

#include "model/catalog/change.h"
#include "node/control/core/request.h"

/* Emits the key "failedListeners" with the Listeners of `change` that failed on a node that
 * `request` has waited for, and likewise "unusableCertificates" with the Certificates that
 * a Listener leaves out, if either is in `change`. An empty list is not emitted. */
void listener_status_emit_failed(struct json_writer *writer, const struct request *request,
                                 const struct change *change);

#endif
