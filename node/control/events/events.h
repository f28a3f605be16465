/* Cluster events: records those that only the leader knows of, and serves GET
 * /v1/events. Control thread only. */
#ifndef GW_NODE_CONTROL_EVENTS_EVENTS_H
#define GW_NODE_CONTROL_EVENTS_EVENTS_H

#include "node/control/core/request.h"
#include "raft/fsm/events.h"

/* Proposes the event without waiting for the result. Returns false if this node is not
 * the leader. Each event is a log entry, so call it only when something has changed. */
bool events_record(struct control *control, const struct event *event);
/* Records the audit event of a write that has no log entry. `audit` comes from
 * request_audit(). Works on any node. Without a leader, the write appears only in the
 * node's log. */
void events_record_audit(struct control *control, struct slice audit);
/* The same for a request that changed only this node. The event names the node. */
void events_record_request(struct request *request);
/* The same for a request that makes this node transfer leadership. The event is
 * deferred until the leader changes, because a new entry would have to reach the
 * successor first. */
void events_record_transfer(struct request *request);

/* Emits the event's fields into an open object. The API and webhooks share this
 * format. */
void events_emit(struct json_writer *writer, const struct event *event);

#endif
