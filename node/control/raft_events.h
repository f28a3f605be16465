/* Handles the mail of the Raft member: results of calls, peer messages, new views and newly
 * visible entries. It updates struct control and notifies the modules. Control thread. */
#ifndef GW_NODE_CONTROL_RAFT_EVENTS_H
#define GW_NODE_CONTROL_RAFT_EVENTS_H

struct mail;

/* The callback of `control->mailbox`. `owner` is the struct control. */
void raft_events_deliver(struct mail *mail, void *owner);

#endif
