/* Events: what happened in the cluster, for people and whoever watches over them.
 *
 *   "_event/ID"  struct event, ID as 16 hex digits, rising by one
 *   "_events"    which there are, and how many are kept
 *
 * Noted by the commands that change something, within their entry, so that an event costs
 * no entry of its own and a cluster in which nothing happens writes nothing. What only the
 * leader knows of comes as COMMAND_EVENT. Written from stored format 3 on. */
#ifndef GW_RAFT_FSM_EVENTS_H
#define GW_RAFT_FSM_EVENTS_H

#include "raft/fsm/command.h"

#define EVENT_PREFIX     SLICE("_event/")
#define EVENTS_KEY       SLICE("_events")
#define EVENT_TEXT_LIMIT 512 /* bytes of each text; what is longer is cut */
#define FORMAT_AUDIT     5

/* Numbers are stored: never reused. Names are those of Webhook.events. */
enum event_type {
    EVENT_LEADER_CHANGE = 1,
    EVENT_MEMBER_CHANGE,
    EVENT_BREAKER_OPEN,
    EVENT_BREAKER_CLOSED,
    EVENT_ENDPOINT_DOWN,
    EVENT_ENDPOINT_UP,
    EVENT_REGION_STATE,
    EVENT_CONFIG_APPLIED,
    EVENT_CERTIFICATE_EXPIRING,
    EVENT_DESIRED_NODES,
    EVENT_BAN,
    EVENT_DIVERGENCE,
    EVENT_DISK_LOW,
    EVENT_DRILL,
    EVENT_ANOMALY,        /* from stored format 5 on */
    EVENT_AUDIT,          /* from stored format 5 on */
    EVENT_WEBHOOK_FAILED, /* from stored format 5 on */
    EVENT_TYPES
};

struct event {
    enum event_type type;
    struct slice object;  /* "region/us", "node/us-1"; may be empty, as may all texts */
    struct slice region;  /* that it concerns */
    struct slice value;   /* the new state or number: "evacuated", "5" */
    struct slice message; /* why, for people */
    struct slice actor;   /* who; empty: the cluster itself */
    /* Of the entry; not looked at where an event is noted. */
    uint64_t id, index, now_ms, wall_ms;
};

/* For commands, as they are applied: notes it. Its texts must not stand on pages that the
 * command has written since it read them. */
enum result events_note(struct command_call *call, const struct event *event);
/* What somebody had done that is told by no other event: who, from where, and what he asked
 * for. Within the same entry. */
enum result events_audit(struct command_call *call);
/* The configuration of the Cluster may have changed: so many are kept from now on. */
enum result events_configured(struct command_call *call);

/* COMMAND_EVENT of the state machine's table. */
bool event_encode(struct buffer *out, const struct command_header *header,
                  const struct event *event);
enum result event_apply(struct command_call *call);

/* "breaker-open". */
const char *event_type_name(enum event_type type);

/* Reading, in any transaction. The first and the last there are; 0, 0: none. */
enum result events_range(struct txn *txn, uint64_t *ret_first, uint64_t *ret_last);
/* Slices borrow from the transaction. */
enum result event_get(struct txn *txn, uint64_t id, struct event *ret_event);

#endif
