/* Listening sockets. The open functions return descriptors, so the control thread can open
 * sockets for the workers. A struct listener accepts from one descriptor on a loop.
 *
 * An exclusive bind is tried first. Otherwise a second process of the same user could
 * silently bind a SO_REUSEPORT socket and take half of the connections. Error messages
 * include what to do next. */
#ifndef GW_NET_SOCKET_LISTENER_H
#define GW_NET_SOCKET_LISTENER_H

#include "net/socket/address.h"

#define LISTENER_BACKLOG 1024

/* Opens `count` listening sockets on one address, all or none, with SO_REUSEPORT if count >
 * 1. Port 0 selects one free port for all. Fails with GW_LOCKED if the address is in use,
 * GW_FORBIDDEN without permission, or GW_IO. Blocks for microseconds. */
enum result listener_open_fds(const struct address *address, unsigned count, int *ret_fds,
                              struct error *err);
/* Adds a socket to those from listener_open_fds() with count > 1. Skips the exclusive
 * bind. */
enum result listener_open_another(const struct address *address, int *ret_fd,
                                  struct error *err);
/* Opens one socket for an address in text form: "127.0.0.1:0", ":7000". */
enum result listener_open_fd(struct slice text, int *ret_fd, struct error *err);
/* The same for datagrams (UDP). */
enum result listener_open_datagrams(struct slice text, int *ret_fd, struct error *err);
/* Opens a UNIX socket with permissions `mode`. sun_path holds 107 bytes, so a path over 100
 * bytes is bound through its directory in /proc/self/fd. An existing file is removed only
 * if it is a socket without a listener. GW_LOCKED if a process is listening there. */
enum result listener_open_unix(const char *path, unsigned mode, int *ret_fd,
                               struct error *err);
/* Connects to a UNIX socket of any path length: nonblocking descriptor. */
enum result listener_connect_unix(const char *path, int *ret_fd, struct error *err);

struct listener;
/* An accepted descriptor: nonblocking, close-on-exec, owned by the callee. */
typedef void (*listener_fn)(struct listener *listener, int fd, void *owner);
typedef void (*listener_close_cb)(struct listener *listener, void *owner);

/* The caller's memory, until its close callback ran. Loop's thread only. */
struct listener {
    uv_poll_t poll;
    int fd; /* owned */
    listener_fn accepted;
    listener_close_cb closed;
    void *owner;
    uint64_t accepted_count;
    uint64_t failed_count; /* accepts that failed: out of descriptors or memory */
    unsigned accepts;      /* the most accepts in the next loop iteration */
    bool is_open;
    bool is_paused;
};

/* Takes `fd`, also on failure. */
enum result listener_open(struct listener *listener, uv_loop_t *loop, int fd,
                          listener_fn accepted, void *owner, struct error *err);
/* Leaves connections in the kernel's queue. */
void listener_pause(struct listener *listener);
void listener_resume(struct listener *listener);
/* Closes the descriptor. If the listener is not open, `closed` does not run. It may be
 * NULL. */
void listener_close(struct listener *listener, listener_close_cb closed);

#endif
