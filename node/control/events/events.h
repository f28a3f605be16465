/* Events: telling what only the leader knows, and GET /v1/events. Control thread. */
#ifndef GW_NODE_CONTROL_EVENTS_EVENTS_H
#define GW_NODE_CONTROL_EVENTS_EVENTS_H

#include "node/control/core/request.h"
#include "raft/fsm/events.h"

/* At the leader only, else it does nothing and says so. Proposes the event and forgets
 * about it: each is an entry, so only where something has changed. */
bool events_tell(struct control *control, const struct event *event);
/* The audit event of a write that is no entry of the log; `audit` as request_audit gives
 * it. At any node. Without a leader there is none, and the node's log alone tells. */
void events_tell_audit(struct control *control, struct slice audit);
/* The same of a request that changed this node alone, which the event names. */
void events_tell_request(struct request *request);
/* The same of one that has this node hand leadership over. It is kept until
 * events_leader_changed: an entry now would have to reach the successor first. */
void events_tell_transfer(struct request *request);

/* Its fields, into an object that is open: what the API and webhooks tell alike. */
void events_emit(struct emit *emit, const struct event *event);

#endif
