/* Drills, as a node runs one: it measures, writes marks, and says when it is over.
 *
 * drill_plan.c says what is to be broken, drills_api.c is the API. The node that was
 * asked runs it, and is none of those that are cut off. Control thread. */
#ifndef GW_NODE_CONTROL_DRILL_DRILL_H
#define GW_NODE_CONTROL_DRILL_DRILL_H

#include "node/control/drill/drill_traffic.h"
#include "raft/fsm/drills.h"
#include "raft/fsm/node_record.h"

struct control;
struct control_call;
struct request;
struct drilling; /* one that this node runs */

struct drill_state {
    struct drilling *drilling; /* owned; NULL: none */
    uintptr_t count;           /* begun here */
    bool is_broken;            /* by one that runs somewhere */
    bool is_ending;            /* this leader ends one whose runner is lost */
    struct drill_history history;
};

/* What a wish comes to; slices stand in the request's arena. */
struct drill_plan {
    struct drill_act act;
    uint64_t broken[NODES_LIMIT]; /* ids of the nodes that it cuts off or slows down */
    size_t broken_count;
    bool has_operator, is_trial; /* given by the caller */
    bool must_hand_over; /* of a trial: it is about the leader, and this node leads */
};
/* False: it is not possible, or not safe, and the request is answered. */
bool drill_plan(struct request *request, enum drill_kind kind, struct slice region,
                uint64_t for_ms, struct drill_plan *ret_plan);

/* Begins: the request is answered when the cluster has agreed. */
void drill_start(struct request *request, const struct drill_plan *plan);
/* To the leader, from any node. `done` reads what came of it by drill_answered. */
bool drill_send(struct control *control, const struct drill_act *act,
                void (*done)(struct control_call *call), void *owner);
enum result drill_answered(const struct control_call *call, struct slice *ret_text);
bool drill_runs_here(const struct control *control, struct slice id);
/* Somebody waits for the drill, and asked for it just now. */
void drill_heard(struct control *control, struct slice id);

/* Returns the module's state. */
struct drill_state *drill_state(const struct control *control);

#endif
