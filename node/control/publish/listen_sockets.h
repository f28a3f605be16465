/* The listening sockets of a Listener: one for each worker, or more if there once were
 * more workers.
 *
 * Control keeps its own descriptor of each, so that it can pass a socket to another
 * worker or process without losing queued connections. A socket listens until its last
 * descriptor is closed. Control therefore closes its own first, and the workers then
 * accept what is queued and close theirs. Control thread only. */
#ifndef GW_NODE_CONTROL_PUBLISH_LISTEN_SOCKETS_H
#define GW_NODE_CONTROL_PUBLISH_LISTEN_SOCKETS_H

#include "base/error.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct listen_sockets {
    char bind[80]; /* as written in the Listener */
    size_t count;
    struct {
        int fd;      /* owned */
        uint64_t id; /* unique in this process; never 0 */
    } items[];
};

/* Opens `count` sockets in one SO_REUSEPORT group. The address must be free unless
 * `is_ours`, in which case they join the existing sockets. */
enum result listen_sockets_open(const char *bind, size_t count, bool is_ours,
                                struct listen_sockets **ret_sockets, struct error *err);
/* Grows the set to the given count; it never shrinks. After a failure it may have
 * grown partly. */
enum result listen_sockets_grow(struct listen_sockets **sockets, size_t count,
                                struct error *err);
/* Adds an inherited socket to `*sockets`, which may be NULL. Takes the descriptor. */
bool listen_sockets_adopt(struct listen_sockets **sockets, const char *bind, int fd);
/* Accepts NULL. */
void listen_sockets_free(struct listen_sockets *sockets);

/* Whether a worker accepts from a socket. The sockets are divided evenly, and all
 * workers share the remainder. Every queue thus has a worker, and no worker gets twice
 * the share of another. Pure. */
bool listen_sockets_is_assigned(size_t socket, size_t sockets, unsigned worker,
                                unsigned workers);

#endif
