/* Hot restart (SIGUSR2): passes the listening sockets to a new process.
 *
 * The two processes use a socket pair. The new one inherits its end as descriptor 3, which
 * an environment variable names. The messages, by sender:
 *
 *   new  H  it has started and read its settings, and waits
 *   old  P  a control plane socket (see ports.h); older releases close it
 *   old  T  a file with the control plane state of hot_restart_state.h; likewise
 *   old  S  a listening socket, with its Listener's name and bind (SCM_RIGHTS)
 *   old  G  all sockets are sent, and the data directory is free
 *   new  R  it is serving, and all its ports are open
 *
 * A closed connection means that the other process has exited. The old process gives up
 * nothing before H, and can take everything back until R. Main thread. */
#ifndef GW_NODE_HOT_RESTART_H
#define GW_NODE_HOT_RESTART_H

#include "base/error.h"
#include "node/control/core/control.h"

#include <uv.h>

#define HOT_RESTART_HELLO_MS 10000 /* to start and read the settings */
#define HOT_RESTART_READY_MS 60000 /* to open the data and serve */

/* ---- the old process ---- */

enum hot_restart_phase {
    HOT_RESTART_NONE,
    HOT_RESTART_STARTED, /* until H */
    HOT_RESTART_WAITING, /* the new process waits for the sockets */
    HOT_RESTART_GIVEN,   /* until R */
    HOT_RESTART_READY,
    HOT_RESTART_FAILED /* and the new process has exited */
};

struct hot_restart {
    uv_loop_t *loop;
    enum hot_restart_phase state;
    uv_process_t process;
    uv_poll_t poll;
    uv_timer_t timer;
    int fd; /* owned; -1: none */
    bool is_running, has_handles;
    unsigned closing; /* handles that are being closed */
    char why[256];    /* the cause of a failure */
    /* Called when the state becomes WAITING, READY or FAILED. */
    void (*changed)(struct hot_restart *hot_restart);
    void *owner;
};

/* Starts the new process. The caller owns `hot_restart`, which must be zeroed and have
 * `loop`, `changed` and `owner` set. */
enum result hot_restart_start(struct hot_restart *hot_restart, const char *program,
                              char **argv, struct error *err);
/* Sends the sockets and moves from WAITING to GIVEN. The caller keeps its descriptors. Also
 * sends the control plane's sockets, and closes those in this process. */
void hot_restart_give(struct hot_restart *hot_restart,
                      const struct control_listener *listeners, size_t count);
/* Keeps the event loop alive until the state is READY or FAILED. */
void hot_restart_hold(struct hot_restart *hot_restart);
/* Kills the new process. FAILED follows. */
void hot_restart_cancel(struct hot_restart *hot_restart, const char *why);
long hot_restart_pid(const struct hot_restart *hot_restart);
/* Closes the handles. After FAILED, the state returns to NONE once the loop has run. */
void hot_restart_close(struct hot_restart *hot_restart);

/* ---- the new process ---- */

/* The inherited descriptor if a hot restart started this process, else -1. Removes the
 * variable from the environment. */
int hot_restart_inherited(void);
/* Sends H and waits for all the sockets. The caller owns the array and its descriptors. */
enum result hot_restart_take(int fd, struct control_listener **ret_listeners,
                             size_t *ret_count, struct error *err);
/* Sends R and closes `fd`. */
void hot_restart_ready(int fd);

#endif
