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
#ifndef GW_NODE_HANDOVER_H
#define GW_NODE_HANDOVER_H

#include "base/error.h"
#include "node/control/core/control.h"

#include <uv.h>

#define HANDOVER_HELLO_MS 10000 /* to start and read the settings */
#define HANDOVER_READY_MS 60000 /* to open the data and serve */

/* ---- the old process ---- */

enum handover_state {
    HANDOVER_NONE,
    HANDOVER_STARTED, /* until H */
    HANDOVER_WAITING, /* it waits for the sockets */
    HANDOVER_GIVEN,   /* until R */
    HANDOVER_READY,
    HANDOVER_FAILED /* and the other process is gone */
};

struct handover {
    uv_loop_t *loop;
    enum handover_state state;
    uv_process_t process;
    uv_poll_t poll;
    uv_timer_t timer;
    int fd; /* owned; -1: none */
    bool is_running, has_handles;
    unsigned closing; /* handles */
    char why[256];    /* it failed */
    /* On every change of state but to GIVEN. */
    void (*changed)(struct handover *handover);
    void *owner;
};

/* Starts the program. `handover` is the caller's, zeroed, with loop, changed and owner set.
 */
enum result handover_start(struct handover *handover, const char *program, char **argv,
                           struct error *err);
/* WAITING → GIVEN. The descriptors stay the caller's. Also passes on the control side's
 * sockets, and closes them here. */
void handover_give(struct handover *handover, const struct control_listener *listeners,
                   size_t count);
/* From now on the loop turns on for its sake, until READY or FAILED. */
void handover_hold(struct handover *handover);
/* Ends the other process; FAILED follows. */
void handover_cancel(struct handover *handover, const char *why);
long handover_pid(const struct handover *handover);
/* Lets go of the handles; after FAILED it is NONE again once the loop has turned. */
void handover_close(struct handover *handover);

/* ---- the new process ---- */

/* The descriptor where this process was started so, else -1. Cleans the environment. */
int handover_inherited(void);
/* Says H and waits for all the sockets, whose descriptors are the caller's, as is the
 * array. */
enum result handover_take(int fd, struct control_listener **ret_listeners,
                          size_t *ret_count, struct error *err);
/* Says R and closes. */
void handover_ready(int fd);

#endif
