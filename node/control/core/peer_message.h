/* Requests that nodes send to each other over the Raft links.
 *
 * The first byte of a request is its type. The values are part of the peer protocol and
 * never change. A request is never forwarded again: a node that is not the leader reports
 * that, and the sender looks for the leader. Control thread. */
#ifndef GW_NODE_CONTROL_CORE_PEER_MESSAGE_H
#define GW_NODE_CONTROL_CORE_PEER_MESSAGE_H

#include <stdbool.h>
#include <stdint.h>

struct control;
struct member_forwarded;

/* The health thread also uses 'V' (MESSAGE_FIRST_BYTE) and 'Q' (QUOTA_FIRST_BYTE). */
enum peer_message {
    PEER_RPC_BAN_EVIDENCE = 'A',     /* client addresses that failed too often */
    PEER_RPC_READ_INDEX = 'B',       /* asks for the index of a linearizable read */
    PEER_RPC_SIGN_CERTIFICATE = 'C', /* a node's certificate signing request */
    PEER_RPC_DRILL_STEP = 'D',
    PEER_RPC_ANOMALY = 'E',
    PEER_RPC_ADMIN_REQUEST = 'H',  /* a forwarded request to the admin API */
    PEER_RPC_JOIN = 'J',           /* written by raft/member/member_receive.c */
    PEER_RPC_KEY_INVENTORY = 'K',  /* the keys and certificates that a node holds */
    PEER_RPC_NODE_RECORD = 'N',    /* a node's update of its own record */
    PEER_RPC_LIMIT_USAGE = 'P',    /* asks for a node's part of the shared rate limits */
    PEER_RPC_RESOLVED_NAMES = 'S', /* the addresses that a region's resolver found */
    PEER_RPC_DRILL_TRAFFIC = 'T',  /* asks for a node's recent request counters */
    PEER_RPC_AUDIT = 'U',          /* an audit event for the leader to record */
};

struct peer_handler {
    uint8_t type;
    /* Takes `forwarded`, and must pass it to control_respond(), now or later. */
    void (*handle)(struct control *control, struct member_forwarded *forwarded);
    bool accepts_non_members;
};

#endif
