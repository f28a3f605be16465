/* Runs a drill: measures traffic, writes markers and decides when the drill ends.
 * drill_plan.c chooses the failures to inject, and drills_api.c is the API. The node that
 * received the request runs the drill, and is never among the nodes that are cut off.
 * Control thread only. */
#ifndef GW_NODE_CONTROL_DRILL_DRILL_H
#define GW_NODE_CONTROL_DRILL_DRILL_H

#include "node/control/drill/drill_traffic.h"
#include "raft/fsm/drills.h"
#include "raft/fsm/node_record.h"

struct control;
struct control_call;
struct request;
struct drill_run; /* a drill that this node runs */

struct drill_state {
    struct drill_run *drill_run; /* owned; NULL: none */
    uintptr_t count;             /* drills started on this node */
    bool is_broken;              /* a drill on any node is injecting failures */
    bool is_ending;              /* the leader is ending a drill whose runner is lost */
    struct drill_history history;
};

/* The plan for a requested drill. Slices point into the request's arena. */
struct drill_plan {
    struct drill_act act;
    uint64_t broken[NODES_LIMIT]; /* ids of the nodes that it cuts off or slows down */
    size_t broken_count;
    bool has_operator, is_trial; /* given in the request */
    bool must_hand_over; /* dry run: the drill targets the leader, which is this node */
};
/* If the drill is impossible or unsafe, fails the request and returns false. */
bool drill_plan(struct request *request, enum drill_kind kind, struct slice region,
                uint64_t for_ms, struct drill_plan *ret_plan);

/* Starts the drill. Responds to the request when the cluster has committed the start. */
void drill_start(struct request *request, const struct drill_plan *plan);
/* Sends the act to the leader, from any node. `done` reads the result with
 * drill_read_reply(). */
bool drill_send(struct control *control, const struct drill_act *act,
                void (*done)(struct control_call *call), void *owner);
enum result drill_read_reply(const struct control_call *call, struct slice *ret_text);
bool drill_runs_here(const struct control *control, struct slice id);
/* Records that a client has just polled the drill. */
void drill_note_poll(struct control *control, struct slice id);

/* Returns the module's state. */
struct drill_state *drill_state(const struct control *control);

#endif
