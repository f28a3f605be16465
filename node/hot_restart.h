/* Handing the listening sockets to a program started anew (USR2), and taking them.
 *
 * The two talk over a socket pair, whose end the new process finds as descriptor 3 and
 * named in the environment:
 *
 *   new  H  started, the settings read; it waits
 *   old  P  one socket of the control side (control/ports.h); older programs close it
 *   old  T  a file with the state of control/restart.h; likewise
 *   old  S  one listening socket, with its Listener's name and bind (SCM_RIGHTS)
 *   old  G  these were all, and the data directory is free
 *   new  R  it serves, all its ports are open
 *
 * An end of the connection at any time says that the other is gone. Until H the old process
 * has given nothing up; until R it can take everything back. Main thread. */
#ifndef GW_NODE_HOT_RESTART_H
#define GW_NODE_HOT_RESTART_H

#include "base/error.h"
#include "node/control/core/control.h"

#include <uv.h>

#define HOT_RESTART_HELLO_MS 10000 /* to start and read the settings */
#define HOT_RESTART_READY_MS 60000 /* to open the data and serve */

/* ---- the old process ---- */

enum hot_restart_state {
    HOT_RESTART_NONE,
    HOT_RESTART_STARTED, /* until H */
    HOT_RESTART_WAITING, /* it waits for the sockets */
    HOT_RESTART_GIVEN,   /* until R */
    HOT_RESTART_READY,
    HOT_RESTART_FAILED /* and the other process is gone */
};

struct hot_restart {
    uv_loop_t *loop;
    enum hot_restart_state state;
    uv_process_t process;
    uv_poll_t poll;
    uv_timer_t timer;
    int fd; /* owned; -1: none */
    bool is_running, has_handles;
    unsigned closing; /* handles */
    char why[256];    /* it failed */
    /* On every change of state but to GIVEN. */
    void (*changed)(struct hot_restart *hot_restart);
    void *owner;
};

/* Starts the program. `handover` is the caller's, zeroed, with loop, changed and owner set.
 */
enum result hot_restart_start(struct hot_restart *hot_restart, const char *program,
                              char **argv, struct error *err);
/* WAITING → GIVEN. The descriptors stay the caller's. Also passes on the control side's
 * sockets, and closes them here. */
void hot_restart_give(struct hot_restart *hot_restart,
                      const struct control_listener *listeners, size_t count);
/* From now on the loop turns on for its sake, until READY or FAILED. */
void hot_restart_hold(struct hot_restart *hot_restart);
/* Ends the other process; FAILED follows. */
void hot_restart_cancel(struct hot_restart *hot_restart, const char *why);
long hot_restart_pid(const struct hot_restart *hot_restart);
/* Lets go of the handles; after FAILED it is NONE again once the loop has turned. */
void hot_restart_close(struct hot_restart *hot_restart);

/* ---- the new process ---- */

/* The descriptor where this process was started so, else -1. Cleans the environment. */
int hot_restart_inherited(void);
/* Says H and waits for all the sockets, whose descriptors are the caller's, as is the
 * array. */
enum result hot_restart_take(int fd, struct control_listener **ret_listeners,
                             size_t *ret_count, struct error *err);
/* Says R and closes. */
void hot_restart_ready(int fd);

#endif
