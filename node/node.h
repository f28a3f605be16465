/* The state of one gwd process, shared by the files in this folder. It owns the settings,
 * the workers and the control plane. Main thread. */
#ifndef GW_NODE_NODE_H
#define GW_NODE_NODE_H

#include "node/bootstrap.h"
#include "node/control/core/control.h"
#include "node/dns_cache_file.h"
#include "node/files_applier.h"
#include "node/health_bridge.h"
#include "node/hot_restart.h"
#include "node/settings.h"
#include "node/worker_pool.h"

/* Settings from before a reload, kept because other objects may borrow from them. */
struct older_settings {
    struct older_settings *next;
    struct settings settings;
    struct bind_override *binds;
};

struct node {
    struct arguments arguments;
    struct bootstrap bootstrap;
    unsigned overridden; /* settings that the command line changed: overrides.h */
    char data_dir[4096], config[4096], admin_socket[4096];
    char backup_dir[4096];        /* empty: none */
    const char *path_denylist[5]; /* points to the paths above */
    char peer_listen[300], peer_advertise[300], admin_listen[300], health_listen[300];
    char admin_advertise[600];
    char dns_listen[300], agent_listen[300];                    /* empty: none */
    struct slice certificate_names[CERTIFICATE_MORE_NAMES_MAX]; /* borrowed */
    size_t certificate_name_count;
    struct identity_file identity;
    struct settings settings;
    struct bind_override *binds;  /* owned; borrows its strings from `settings` */
    struct older_settings *older; /* owned; one for each SIGHUP */
    uv_loop_t loop;
    struct metrics *metrics;
    struct worker_pool worker_pool;
    struct control *control;
    struct health_bridge health_bridge;
    struct dns_cache_file dns_cache_file;
    struct files_applier *files; /* owned; NULL without -f, or while control is down */

    char program[4096]; /* the program that SIGUSR2 starts */
    char **argv;
    struct hot_restart hot_restart;
    int inherited_fd; /* from the old process; -1: none, or closed */
    enum { NODE_WHOLE, NODE_LET_GO, NODE_LEAVING } phase;
    struct control_listener *kept; /* owned; sockets for the next control plane */
    size_t kept_count;
    struct control **before; /* owned; stopped, but runtime configs may use them */
    size_t before_count;
    bool is_told_to_end, is_worker_pool_gone, is_over;
    uint32_t end_delay_ms;
    uv_signal_t signals[4];
    uv_timer_t limit;
};

/* node_settings.c */
/* Reads the node's identity and gwd.yaml, and prints any problems. */
enum result node_settings_load(struct node *node, struct error *err);
void node_settings_free(struct node *node);
struct control_options node_control_options(struct node *node);

/* notify.c */
/* Sends a state such as "READY=1" to the service manager, if there is one. */
void node_notify(const char *state);

/* proxy_bridge.c */
/* Starts the workers on the first call, and connects the control plane to them. */
enum result node_workers_open(struct node *node, struct error *err);
/* On SIGHUP. Added workers serve once they have sockets. Removed workers drain once the
 * remaining ones have taken over their sockets. */
void node_workers_change(struct node *node, unsigned count);

/* lifecycle.c */
/* Runs until the node has stopped or a new process has taken over. */
enum result node_run(struct node *node, struct error *err);

#endif
