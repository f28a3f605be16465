/* The control side of a node: one loop, on the main thread, between what is
 * replicated and what is served.
 *
 * It opens the store and the member, follows what becomes visible, compiles it
 * on the pool and publishes it; it is the admin API and the status listener;
 * while its node leads, it checks and proposes writes. No slice of its work is
 * longer than 5 ms: more goes to the pool. The data side is reached through
 * struct control_side, so nothing here knows a worker. */
#ifndef GW_NODE_CONTROL_CORE_CONTROL_H
#define GW_NODE_CONTROL_CORE_CONTROL_H

#include "model/formats/types.h"
#include "node/observe/metrics.h"
#include "node/runtime_config/runtime_config.h"
#include "pki/identity.h"
#include "raft/fsm/command.h"

#include <uv.h>

struct banned;
struct env;
struct dry_run_result;
struct member;
struct member_forwarded;
struct member_view;
struct route_stats;
struct quota_table;
struct limit_hits;
struct failure_times;
struct failure_table;

#define CONTROL_VERSION "0.1.0"

/* One descriptor of a listener for one worker: taken; -1: keep what there is. `id` names
 * the socket: a worker that has it already keeps it. */
struct control_socket {
    char listener[64];
    int fd;
    uint64_t id;
};

/* A listening socket, as it goes from one control to the next. */
struct control_listener {
    char name[64], bind[80];
    int fd;
};

/* What a worker has to do: see struct worker_load. */
struct control_load {
    uint64_t in_flight, begun, turned_away, answered, failed, lag_ms, processor_us;
    unsigned buffers;
};

/* The data side, as main hands it over. Functions are called on the loop. */
struct control_side {
    void *owner;
    unsigned workers;
    /* Takes one reference of the snapshot and the descriptors. */
    void (*publish)(void *owner, unsigned worker, struct runtime_config *runtime,
                    const struct control_socket *sockets, size_t count);
    void (*drain)(void *owner, uint32_t delay_ms, uint32_t wait_ms);
    /* See worker_leave. */
    void (*leave)(void *owner, unsigned worker, bool is_on);
    uint64_t (*turned_ms)(void *owner, unsigned worker);
    void (*load)(void *owner, unsigned worker, struct control_load *ret_load);
    /* Takes the descriptor: a connection by which another gateway relays calls. */
    void (*relay)(void *owner, int fd);
    /* Who is shut out from now on, NULL: nobody; shares it. */
    void (*ban)(void *owner, unsigned worker, struct banned *banned);
    struct route_stats *route_stats;           /* likewise */
    struct failure_table *strikes;             /* of all workers; they outlive control */
    const struct quota_table *quotas;          /* likewise */
    struct limit_hits *limit_hits;             /* likewise */
    const struct failure_times *failure_times; /* likewise */
    compile_filters_fn compile_filters;
    void (*dry_run)(struct dry_run_result *observation);
    /* See recall_find. */
    bool (*recall)(void *owner, struct slice request_id, struct buffer *out);
    /* See spans_take. */
    size_t (*spans)(void *owner, struct buffer *out);
};

/* The health thread, as main hands it over: what the member tells goes on to it. Functions
 * are called on the loop and do not wait, but for `close`. */
struct control_health {
    void *owner;
    /* `board` and `env` are there until `close` has returned. */
    enum result (*open)(void *owner, struct health_state *health_state, struct env *env,
                        struct error *err);
    void (*close)(void *owner);
    /* From its return on no other member is called; NULL: none. */
    void (*member)(void *owner, struct member *member, uint64_t life);
    void (*view)(void *owner, const struct member_view *view);
    void (*visible)(void *owner);
    /* Takes one reference of the snapshot. */
    void (*publish)(void *owner, struct runtime_config *runtime);
    /* Takes it: another node's word on verdicts. */
    void (*forwarded)(void *owner, struct member_forwarded *forwarded);
};

enum control_fence {
    CONTROL_FENCE_CLUSTER = -1,
    CONTROL_FENCE_NONE,
    CONTROL_FENCE_MINORITY
};

/* How clients come to this node: gwd.yaml's `entry`. */
struct control_entry {
    const struct slice *addresses; /* borrowed; none: the host of peer.advertise */
    size_t address_count;
    struct rate capacity;
    int64_t weight;
};

/* What may change while a node runs. */
struct control_reload {
    const struct bind_override *binds;
    size_t bind_count;
    struct control_entry entry;
};

struct control_options {
    const char *data_dir; /* strings: borrowed for the life of control */
    struct identity_file identity;
    struct slice region, zone;                /* empty: as the node's record says */
    const char *peer_listen, *peer_advertise; /* advertise empty: the record's */
    const struct slice *peer_seeds;
    size_t peer_seed_count;
    const char *admin_listen, *admin_socket;
    const char *admin_advertise;     /* empty: admin_listen */
    const struct slice *admin_names; /* more for its certificate */
    size_t admin_name_count;
    unsigned admin_socket_mode;
    const char *health_listen;
    const struct cidr *metrics_from;
    size_t metrics_from_count;
    const char *dns_listen, *agent_listen; /* NULL: no such port */
    struct control_entry entry;
    const struct bind_override *binds; /* gwd.yaml's `listeners` */
    size_t bind_count;
    int fence; /* enum control_fence */
    bool exit_on_disk_error;
    uint64_t map_size;
    uint64_t min_free; /* with less room on the disk this node does not lead; 0: it may */
    uint32_t drain_delay_ms, drain_wait_ms;
    const char *backup_dir; /* NULL: no backups by the clock */
    uint64_t backup_every_ms, backup_keep;
    const struct command_type *commands;
    size_t command_count;
    struct metrics *metrics; /* borrowed */
    /* HUP: reads gwd.yaml again and fills what may change. It may call
     * control_workers_set. False: as it was. */
    bool (*reload)(void *owner, struct control_reload *ret_reload);
    /* Why the files of gwd -f are not applied; GW_INVALID: they need correcting. May be
     * NULL. */
    enum result (*files_status)(void *owner, struct error *ret_status);
    void *owner;
    /* The start is over: serving, all listeners open. */
    void (*started)(void *owner);
    void (*stopping)(void *owner);
};

struct control;

/* Opens the environment and reads the last configuration; nothing listens yet. */
enum result control_open(uv_loop_t *loop, const struct control_options *options,
                         struct control **ret_control, struct error *err);
/* Before control_run: the workers run. */
void control_side_set(struct control *control, const struct control_side *side);
/* Before control_run. Without it nothing is judged, and everything let through. */
void control_health_set(struct control *control, const struct control_health *health);
/* The same, for sockets that another process, or the control before, listened on. Takes the
 * descriptors. Those of no Listener are closed. */
void control_inherit(struct control *control, const struct control_listener *listeners,
                     size_t count);
/* There are so many workers now: what is published goes to the new ones, with sockets of
 * their own, and the sockets of those that are gone to others, all before it returns. */
void control_workers_set(struct control *control, unsigned workers);
/* Publishes the last configuration, starts the member, opens the listeners, and turns
 * the loop until the node has drained, or fails. GW_OK: drained. */
enum result control_run(struct control *control, struct error *err);
/* Begins to make room for another process: leadership goes first, then control_run
 * returns, and control_hands_over is true. */
void control_hand_over(struct control *control);
bool control_hands_over(const struct control *control);
/* The start was over before control_run returned. */
bool control_has_started(const struct control *control);
/* Ends the member, closes the environment and all ports; the workers serve on. What is left
 * is what their snapshots lean on, and the listening sockets. Again is fine. */
void control_let_go(struct control *control);
/* After control_let_go: the listening sockets; they stay control's, until they are
 * forgotten or the end. The caller frees the array. NULL: out of memory. */
struct control_listener *control_listeners(const struct control *control,
                                           size_t *ret_count);
/* Closes control's descriptors; the workers have their own. */
void control_forget_listeners(struct control *control);
/* Lets go, then frees: no worker may be left. NULL is fine. */
void control_close(struct control *control);

/* Loop's thread: a worker serves this revision. */
void control_worker_serves(struct control *control, unsigned worker, uint64_t revision);
/* All of them have drained. */
void control_drained(struct control *control);

#endif
