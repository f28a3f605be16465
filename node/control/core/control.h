/* The control plane of a node: one event loop, on the main thread, between the
 * replicated state and the data plane.
 *
 * It opens the store and the Raft member, compiles each visible configuration on the
 * thread pool and publishes it to the workers. It serves the admin API and the status
 * port. On the leader, it also validates and proposes writes. No callback may run for
 * more than 5 ms; longer work goes to the pool. The workers are reached only through
 * struct control_data_plane. */
#ifndef GW_NODE_CONTROL_CORE_CONTROL_H
#define GW_NODE_CONTROL_CORE_CONTROL_H

#include "model/formats/types.h"
#include "node/observe/metrics.h"
#include "node/runtime_config/runtime_config.h"
#include "pki/identity.h"
#include "raft/fsm/command.h"

#include <uv.h>

struct ban_set;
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

/* One socket of a listener for one worker, which takes `fd`. -1 keeps the worker's
 * current sockets. `id` identifies the socket: a worker that already has it keeps it. */
struct control_socket {
    char listener[64];
    int fd;
    uint64_t id;
};

/* A listening socket that is passed from one control plane to the next. */
struct control_listener {
    char name[64], bind[80];
    int fd;
};

/* The load of a worker: see struct worker_load. */
struct control_load {
    uint64_t in_flight, begun, rejected, responded, failed, lag_ms, processor_us;
    unsigned buffers;
};

/* The interface to the data plane, provided by main. The functions are called on the
 * loop. */
struct control_data_plane {
    void *owner;
    unsigned workers;
    /* Takes one reference of `runtime`, and the descriptors. */
    void (*publish)(void *owner, unsigned worker, struct runtime_config *runtime,
                    const struct control_socket *sockets, size_t count);
    void (*drain)(void *owner, uint32_t delay_ms, uint32_t wait_ms);
    /* See worker_leave. */
    void (*leave)(void *owner, unsigned worker, bool is_on);
    uint64_t (*turned_ms)(void *owner, unsigned worker);
    void (*load)(void *owner, unsigned worker, struct control_load *ret_load);
    /* Takes the descriptor of a connection over which another gateway relays requests. */
    void (*relay)(void *owner, int fd);
    /* Sets the banned addresses; NULL: none. The worker shares `banned`. */
    void (*ban)(void *owner, unsigned worker, struct ban_set *banned);
    struct route_stats *route_stats;           /* outlives control */
    struct failure_table *failures;            /* of all workers; outlives control */
    const struct quota_table *quotas;          /* outlives control */
    struct limit_hits *limit_hits;             /* outlives control */
    const struct failure_times *failure_times; /* outlives control */
    compile_filters_fn compile_filters;
    void (*dry_run)(struct dry_run_result *observation);
    /* See recent_errors_find(). */
    bool (*recent_errors)(void *owner, struct slice request_id, struct buffer *out);
    /* See spans_take. */
    size_t (*spans)(void *owner, struct buffer *out);
};

/* The interface to the health thread, provided by main. It receives the Raft member's
 * notifications. The functions are called on the loop, and only `close` blocks. */
struct control_health {
    void *owner;
    /* `health_state` and `env` stay valid until `close` has returned. */
    enum result (*open)(void *owner, struct health_state *health_state, struct env *env,
                        struct error *err);
    void (*close)(void *owner);
    /* Sets the member; NULL: none. The previous one is not called after this returns. */
    void (*member)(void *owner, struct member *member, uint64_t life);
    void (*view)(void *owner, const struct member_view *view);
    void (*visible)(void *owner);
    /* Takes one reference of `runtime`. */
    void (*publish)(void *owner, struct runtime_config *runtime);
    /* Takes `forwarded`, a peer's message about verdicts. */
    void (*forwarded)(void *owner, struct member_forwarded *forwarded);
};

enum control_fence {
    CONTROL_FENCE_CLUSTER = -1,
    CONTROL_FENCE_NONE,
    CONTROL_FENCE_MINORITY
};

/* How clients reach this node: gwd.yaml's `entry`. */
struct control_entry {
    const struct slice *addresses; /* borrowed; none: the host of peer.advertise */
    size_t address_count;
    struct rate capacity;
    int64_t weight;
};

/* The settings that can change while the node runs. */
struct control_reload {
    const struct bind_override *binds;
    size_t bind_count;
    struct control_entry entry;
};

struct control_options {
    const char *data_dir; /* strings: borrowed for the life of control */
    struct identity_file identity;
    struct slice region, zone;                /* empty: from the node's record */
    const char *peer_listen, *peer_advertise; /* empty advertise: from the record */
    const struct slice *peer_seeds;
    size_t peer_seed_count;
    const char *admin_listen, *admin_socket;
    const char *admin_advertise;     /* empty: admin_listen */
    const struct slice *admin_names; /* extra names for the node's certificate */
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
    uint64_t min_free; /* the free disk bytes that this node needs to lead; 0: no minimum */
    uint32_t drain_delay_ms, drain_wait_ms;
    const char *backup_dir; /* NULL: no scheduled backups */
    uint64_t backup_every_ms, backup_keep;
    const struct command_type *commands;
    size_t command_count;
    struct metrics *metrics; /* borrowed */
    /* Called on SIGHUP. Reads gwd.yaml again and fills `ret_reload`. It may call
     * control_workers_set(). Returns false if the previous settings stay in use. */
    bool (*reload)(void *owner, struct control_reload *ret_reload);
    /* Why the files of gwd -f are not applied; GW_INVALID: they need correcting. May be
     * NULL. */
    enum result (*files_status)(void *owner, struct error *ret_status);
    void *owner;
    /* Called when start-up is complete: the node serves, and all listeners are open. */
    void (*started)(void *owner);
    void (*stopping)(void *owner);
};

struct control;

/* Opens the environment and reads the last configuration; nothing listens yet. */
enum result control_open(uv_loop_t *loop, const struct control_options *options,
                         struct control **ret_control, struct error *err);
/* Call it before control_run(), with the workers running. */
void control_side_set(struct control *control, const struct control_data_plane *side);
/* Call it before control_run(). Without it, all upstreams are treated as healthy. */
void control_health_set(struct control *control, const struct control_health *health);
/* Call it before control_run(), with the sockets of the previous process or control
 * plane. Takes the descriptors, and closes those that belong to no Listener. */
void control_inherit(struct control *control, const struct control_listener *listeners,
                     size_t count);
/* Sets the number of workers. Before it returns, new workers get the published
 * configuration and their own sockets, and the sockets of removed workers go to the
 * others. */
void control_workers_set(struct control *control, unsigned workers);
/* Publishes the last configuration, starts the member, opens the listeners, and runs
 * the loop until the node has drained or fails. Returns GW_OK after a drain. */
enum result control_run(struct control *control, struct error *err);
/* Begins the handover to another process. Leadership is transferred first. Then
 * control_run() returns, and control_hands_over() is true. */
void control_hand_over(struct control *control);
bool control_hands_over(const struct control *control);
/* Whether start-up completed before control_run() returned. */
bool control_has_started(const struct control *control);
/* Stops the member, and closes the environment and all ports. The workers keep
 * serving, so the data that their runtime configs use and the listening sockets
 * remain. Idempotent. */
void control_release(struct control *control);
/* Lists the listening sockets after control_release(). Control owns the descriptors
 * until control_forget_listeners() or control_close(). The caller frees the array.
 * Returns NULL when out of memory. */
struct control_listener *control_listeners(const struct control *control,
                                           size_t *ret_count);
/* Closes control's descriptors; the workers have their own. */
void control_forget_listeners(struct control *control);
/* Calls control_release() and frees `control`. All workers must have ended. Accepts
 * NULL. */
void control_close(struct control *control);

/* Reports that a worker serves this revision. Call it on the loop's thread. */
void control_worker_serves(struct control *control, unsigned worker, uint64_t revision);
/* Reports that all workers have drained. */
void control_drained(struct control *control);

#endif
