/* The cluster's event log, for operators and monitoring tools.
 *
 *   "_event/ID"  struct event; ID is 16 hex digits and increases by one
 *   "_events"    the range of stored events and the number to keep
 *
 * A command records its events within its own entry, on the store thread. An event
 * therefore costs no extra entry, and an idle cluster writes nothing. Events that only the
 * leader knows of arrive as COMMAND_EVENT. Written from stored format 3 on. */
#ifndef GW_RAFT_FSM_EVENTS_H
#define GW_RAFT_FSM_EVENTS_H

#include "raft/fsm/command.h"

#define EVENTS_KEY       SLICE("_events")
#define EVENT_TEXT_LIMIT 512 /* bytes per text; longer ones are truncated */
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
    struct slice message; /* a readable explanation */
    struct slice actor;   /* empty: the cluster itself */
    /* These come from the entry; events_note ignores them. */
    uint64_t id, index, now_ms, wall_ms;
};

/* Records an event while a command is applied. Its texts must not point into pages that the
 * command has written since it read them. */
enum result events_note(struct command_context *call, const struct event *event);
/* Records an audit event (actor, source address and request) for a user's command that
 * produced no other event. */
enum result events_audit(struct command_context *call);
/* Updates the number of events to keep, after the Cluster resource may have changed. */
enum result events_configured(struct command_context *call);

/* COMMAND_EVENT of the state machine's table. */
bool event_encode(struct buffer *out, const struct command_header *header,
                  const struct event *event);
enum result event_apply(struct command_context *call);

/* "breaker-open". */
const char *event_type_name(enum event_type type);

/* Returns the ids of the first and the last event, or 0 and 0. Works in any transaction. */
enum result events_range(struct txn *txn, uint64_t *ret_first, uint64_t *ret_last);
/* Slices borrow from the transaction. */
enum result event_get(struct txn *txn, uint64_t id, struct event *ret_event);

#endif
