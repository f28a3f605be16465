/* Passes each peer message to the module that registered its type (core/peer_message.h).
 * Control thread. */
#ifndef GW_NODE_CONTROL_PEER_RPC_H
#define GW_NODE_CONTROL_PEER_RPC_H

struct control;
struct member_forwarded;

/* Takes `forwarded`. A message of an unknown type gets the response GW_MALFORMED. */
void peer_rpc_dispatch(struct control *control, struct member_forwarded *forwarded);

#endif
