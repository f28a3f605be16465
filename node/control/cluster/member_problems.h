/* Members that are connected but do not work: stuck, restored from an older copy, or
 * cloned. Every node works this out from the status messages of its peers, so every node
 * reports the same. Control thread only. */
#ifndef GW_NODE_CONTROL_CLUSTER_MEMBER_PROBLEMS_H
#define GW_NODE_CONTROL_CLUSTER_MEMBER_PROBLEMS_H

#include "raft/member/member.h"
#include "raft/rules/progress_watch.h"

#define MEMBER_PROBLEMS_STATUS_KEYS 5

struct control;
struct member_line;

/* The most serious one comes last. */
enum member_problem {
    MEMBER_PROBLEM_NONE,
    MEMBER_PROBLEM_CLONED,
    MEMBER_PROBLEM_RESTORED,
    MEMBER_PROBLEM_STUCK
};

struct member_condition {
    uint64_t id;
    struct progress_watch log, applied;
    bool is_restored, is_cloned;
    char clone_address[MEMBER_ADDRESS];
    enum member_problem problem;
};

struct member_problems {
    struct member_condition items[MEMBER_PEERS];
    size_t count;
    bool serves_old_revision; /* this node, because of its problem */
    uint64_t restores_logged;
};

/* Once a second. */
void member_problems_tick(struct control *control);
/* Appends MEMBER_PROBLEMS_STATUS_KEYS keys to this node's status message. */
void member_problems_pack(const struct control *control, struct buffer *status);
/* Sets `problem` and `is_available` of a line whose other fields are filled. */
void member_problems_fill(const struct control *control, struct member_line *line);
/* NULL for MEMBER_PROBLEM_NONE. */
const char *member_problem_name(enum member_problem problem);
/* Why this node is not ready, or NULL. */
const char *member_problems_unready(const struct control *control);
/* Rejects a proposal of a process that is a clone. True: the call has been returned. */
bool member_problems_refuses(struct control *control, struct member_call *call);

#endif
