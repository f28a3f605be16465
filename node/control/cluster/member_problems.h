/* Members that are connected but do not work: stuck, restored from an older copy, or
 * cloned. Every node works this out from the status messages of its peers, so every node
 * reports the same. Control thread only. */
#ifndef GW_NODE_CONTROL_CLUSTER_MEMBER_PROBLEMS_H
#define GW_NODE_CONTROL_CLUSTER_MEMBER_PROBLEMS_H

#include "raft/member/member.h"
#include "raft/rules/progress_watch.h"

struct control;
struct findings;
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
    char clone_address[PEER_ADDRESS_SIZE];
    enum member_problem problem;
};

struct member_problems {
    struct member_condition items[PEER_MAX];
    size_t count;
    bool serves_old_revision; /* this node, because of its problem */
    uint64_t restores_logged;
};

/* Sets `problem` and `is_available` of a line whose other fields are filled. */
void member_problems_fill(const struct control *control, struct member_line *line);
/* NULL for MEMBER_PROBLEM_NONE. */
const char *member_problem_name(enum member_problem problem);

/* Adds the findings of this module. */
void member_problems_check(struct findings *findings);
/* Replaces all checks on a process that is refused as a clone; returns false on any other.
 * A clone sees healthy members as unreachable, and that advice would split the cluster. */
bool member_problems_report_own_clone(struct findings *findings);

/* Returns the module's state. */
struct member_problems *member_problems_state(const struct control *control);

#endif
