/* A whole cluster in one process, on simulated time, network and disk.
 *
 * The product's own replica, filter, roster, store queue, records, sessions and dumps
 * run unchanged; below them are crash_env.c for LMDB, an event heap for the clock and
 * network.c for the network. The faults come from a schedule (schedule.h): drawn from
 * the seed, or read from a file. A schedule replays exactly (the trace hash proves it).
 * One thread; one run per process, as libraft keeps its heap hook in a global.
 *
 *   world.c    time, events, setup and teardown     clients.c  what clients do
 *   nodes.c    machines: lifecycle, disk, clock     history.c  checks of their history
 *   network.c  message delivery and delay           linear.c   linearizability checker
 *   faults.c   fault injection                      checks.c   invariants
 *   churn.c    members come, go and change roles    schedule.c faults drawn, read, printed
 *   hunt.c     many runs, shrinking, injected bugs  main.c     the command line
 *   health.h   upstreams, and the cluster's verdicts about them */
#ifndef GW_TESTS_SIM_SIM_H
#define GW_TESTS_SIM_SIM_H

#include "base/rng.h"
#include "raft/fsm/command.h"
#include "raft/fsm/fsm.h"
#include "raft/replica/replica.h"
#include "raft/rules/membership_plan.h"
#include "tests/sim/crash_env.h"
#include "tests/sim/history.h"
#include "tests/sim/schedule.h"

#define SIM_CLIENTS       6
#define SIM_HEALTH_CLIENT (-1) /* health.c's proposals */
/* Wall time is a base, plus whole days of jumps, plus the simulation's milliseconds. A
 * command thus shows when it was proposed, however far the wall clock jumps. */
#define SIM_DAY_MS  86400000u
#define SIM_WALL_MS (19675ull * SIM_DAY_MS)

struct sim;
struct health_node;
struct upstreams;

enum sim_event_type {
    SIM_TICK,
    SIM_MESSAGE,
    SIM_STEP,      /* the store's disk runs a step */
    SIM_COMPLETED, /* the store woke the member */
    SIM_DUMP,      /* a dump has been built, or a piece of it read */
    SIM_CLIENT,
    SIM_READ, /* the node `from` may have become able to answer a client's read */
    SIM_OPERATOR,
    SIM_FAULT,     /* `node`: index in the schedule */
    SIM_FAULT_END, /* likewise */
    SIM_RESTART,
    SIM_STOP,   /* a machine is stopped for a while, or taken away */
    SIM_JOINED, /* a machine starts with the id in `size` */
    SIM_HEAL,   /* all faults end */
    SIM_QUIET,
    SIM_END,
    SIM_HEALTH, /* health.c: a node looks at its upstreams */
    SIM_PROBED, /* the result of a node's probe */
    SIM_TOLD,   /* another node's message about upstreams */
};

struct sim_event {
    uint64_t at_us, order;
    enum sim_event_type type;
    int node, from;
    unsigned epoch; /* the node's at creation; events of earlier epochs are ignored */
    char *bytes;    /* owned */
    size_t size;
    uint64_t number; /* MESSAGE: its sender; DUMP: which piece, UINT64_MAX: it is built */
    unsigned life;   /* DUMP: of which of the dumps for that slot */
};

/* A machine. Its Raft id changes when it is wiped and joins again. */
struct sim_node {
    struct sim *sim;
    int slot;
    uint64_t id; /* Raft's; 0: no member */
    bool is_alive, was_leader, is_stepping, is_woken, is_leaving;
    bool is_joining; /* its join is committed, and it has not started yet */
    unsigned epoch;
    struct env *env; /* survives crashes */
    struct store *store;
    struct replica *replica;
    struct fsm fsm;
    struct dump_source *dumps[SCHEDULE_SLOTS + 1]; /* being sent, by slot */
    unsigned dump_lives[SCHEDULE_SLOTS + 1];
    struct replica_view view;   /* after the last event */
    struct health_node *health; /* NULL: it has no upstreams */

    /* The disk. */
    uint64_t disk_low_us, disk_high_us, stalled_until_us, step_at_us;
    enum crash_kind dies_by; /* once the env says it is dead */
    int dies_after;          /* having sent a message of this type; 0: none */
    bool is_full;

    /* The clock: `clock_us` at `clock_at_us`, running `drift_ppm` fast or slow. */
    uint64_t clock_us, clock_at_us;
    int drift_ppm;
    int64_t wall_days;
    uint64_t paused_until_us;

    /* What the node's control plane would know and report. */
    struct membership_plan membership_plan;
    uint64_t membership_plan_at_ms;
    struct membership_plan_node records[MEMBERSHIP_PLAN_NODES];
    size_t record_count;
    uint64_t records_visible, members_changed_at; /* indices */
    bool are_records_stale;
    uint64_t heard_us[SCHEDULE_SLOTS + 1];
    uint64_t next_sequence; /* of configuration, for the next transaction; 0: ask */
    unsigned in_flight;
    unsigned turns; /* events settled */

    /* What was checked. */
    uint64_t installs, commit_seen, visible_seen, committed_checked, led_term;
};

struct sim_client {
    uint64_t sequence; /* of its session: last used */
    uint64_t expected; /* modRevision its own key must have */
    uint64_t acked;    /* operation last acknowledged on its own key */
    uint64_t asked_at_us, acks_healed;
    size_t operation; /* under way; NO_OPERATION: none */
    int node;
    int reader;          /* the node serving the pending read; 0: the leader */
    uint64_t read_index; /* what it must have visible for that */
    bool is_waiting;
};

/* What the first node to reach a log index had there. */
struct sim_index {
    uint64_t term, hash;   /* committed entry; term 0: unknown */
    uint64_t committed_in; /* a leader of this term or of an earlier one committed it */
    uint64_t applied;      /* hash of what was applied */
    uint64_t digest;       /* of the state once applied */
    uint64_t sessions;     /* likewise, of some indices */
    uint64_t conf;         /* hash of the configuration of this index */
};

struct sim_reign {
    uint64_t id; /* 0: none */
    unsigned epoch;
    bool is_alone;
};

struct sim_link {
    bool is_cut;
    unsigned loss_per_mille;
    uint64_t delay_us;
};

struct sim_leader_load {
    uint64_t term; /* of the last sample */
    struct sim_load_sample {
        uint64_t us, messages, entries;
    } last, busy, idle; /* the counters at the last sample, and two sums of differences */
};

struct sim {
    const struct schedule *schedule;
    bool is_loud;
    struct rng rng;
    uint64_t now_us, events, trace;
    struct sim_event *heap;
    size_t heap_count, heap_capacity;
    uint64_t heap_order;

    struct sim_node nodes[SCHEDULE_SLOTS + 1];
    struct sim_link links[SCHEDULE_SLOTS + 1][SCHEDULE_SLOTS + 1]; /* from, to */
    uint64_t last_arrival_us[SCHEDULE_SLOTS + 1][SCHEDULE_SLOTS + 1][2];
    unsigned duplicate_per_mille, answers_lost_per_mille;
    unsigned held; /* faults that hold messages back */
    uint64_t latency_low_us, latency_high_us, jitter_us;
    bool is_fifo, is_healing, is_quiet;
    bool *active; /* by fault of the schedule */
    int *victims; /* likewise: the machine it chose */

    struct upstreams *upstreams; /* NULL: none in this run */
    struct sim_client clients[SIM_CLIENTS + 1];
    struct history history;
    uint64_t acked_index;    /* highest index of an acknowledged write */
    uint64_t wiped_until_us; /* a lost disk counts as a fault until then */

    struct { /* one operation at a time */
        bool has_request, is_waiting, is_giving_up_vote;
        int kind, slot;
        uint64_t id; /* of the machine's last life */
        uint64_t sequence, asked_at_us, until_us;
    } operator;

    struct sim_index *indices;
    size_t index_capacity;
    uint64_t highest_committed;
    struct sim_reign *leaders; /* by term */
    size_t leader_capacity;
    int64_t log_time_floor; /* checks.c */
    bool has_log_time_floor;
    uint64_t quiet_last, quiet_term;

    struct sim_leader_load leader_load;

    int violations;
    struct sim_counts {
        uint64_t events, acks, reads, crashes, elections, dumps, messages, snapshots,
            installs, changes, undecided, follower_reads, verdicts, openings, closings,
            probes, ways, evacuations, faults[FAULT_KINDS], guard_hits[WORKAROUND_COUNT];
    } counts;
};

/* world.c: time and events */
void sim_push(struct sim *sim, struct sim_event event);
uint64_t sim_between(struct sim *sim, uint64_t low, uint64_t high);
bool sim_chance(struct sim *sim, unsigned per_mille);
void sim_violation(struct sim *sim, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
void sim_say(struct sim *sim, const char *format, ...)
    __attribute__((format(printf, 2, 3)));
struct sim_node *sim_leader(struct sim *sim); /* of the highest term; or NULL */
struct sim_node *sim_node_of(struct sim *sim, uint64_t id); /* or NULL */
/* Runs one schedule, prints its findings, and returns the number of violations. */
int sim_run(const struct schedule *schedule, bool is_loud, struct sim_counts *ret_counts);

/* nodes.c: life, disk, clock */
bool node_boot(struct sim_node *node);
void node_crash(struct sim_node *node, enum crash_kind kind);
void node_wipe(struct sim_node *node);
void node_event(struct sim_node *node, struct sim_event *event);
/* Processes the effects of any operation on a replica. */
void node_settle(struct sim_node *node);
uint64_t node_now_ms(const struct sim_node *node);
uint64_t node_wall_ms(const struct sim_node *node);
void node_drift(struct sim_node *node, int ppm);

/* network.c */
void network_send(struct sim_node *from, uint64_t to, struct slice message, bool bulk);
/* Recomputes the links from the active faults. */
void network_shape(struct sim *sim);
/* Sends a message that is not Raft's, on the bulk connection. */
void network_tell(struct sim_node *from, uint64_t to, struct slice message);
bool network_passes(struct sim_node *to, int from, uint64_t id);

/* churn.c */
void churn_tick(struct sim_node *node);
void churn_turn(struct sim *sim);
void churn_reply(struct sim_node *node, uint64_t sequence,
                 const struct replica_reply *reply);
/* Whether a machine can be lost permanently without loss of quorum. */
bool churn_may_lose(struct sim *sim, const struct sim_node *node);
bool churn_may_leave(struct sim *sim, const struct sim_node *node);
/* Returns false if the change is not possible now. */
bool churn_request(struct sim *sim, enum fault_kind kind, int slot);
bool churn_refuses(struct sim_node *node, uint64_t id);
/* The commands that a founder's log begins with, one for each of `count` machines. */
void churn_new_cluster(const struct sim *sim, int slot, struct buffer *out);

/* clients.c */
void client_turn(struct sim *sim, int client);
void client_read(struct sim *sim, int client, int slot, size_t operation);
void client_reply(struct sim_node *node, void *tag, const struct replica_reply *reply);
/* A session's command at a node; false when refused at once. `operation` is
 * NO_OPERATION for the operator's. */
bool client_propose(struct sim_node *node, int client, size_t operation, uint64_t sequence,
                    struct slice command);
/* The configuration sequence that this node's next transaction extends. Returns false
 * while that is unknown because of proposals in flight. */
bool client_sequence(struct sim_node *node, uint64_t *ret_sequence);
void client_check_end(struct sim *sim);

/* faults.c */
void fault_begin(struct sim *sim, size_t index);
void fault_end(struct sim *sim, size_t index);
void fault_end_all(struct sim *sim);

/* leader_load.c: for sim_large */
void leader_load_sample(struct sim *sim);
void leader_load_check(struct sim *sim);

/* checks.c */
void check_apply(struct sim_node *node, struct txn *txn, uint64_t index,
                 struct slice entry);
void check_applied(struct sim_node *node, const struct command_header *header,
                   uint64_t log_now_ms);
void check_boot(struct sim_node *node);
void check_node(struct sim_node *node);
void check_leader(struct sim_node *node);
void check_acked(struct sim_node *node, uint64_t index);
void check_logs(struct sim *sim);
void check_quiet(struct sim *sim);
void check_end(struct sim *sim);

#endif
