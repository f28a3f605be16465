/* The sockets of a Listener, as control keeps them: one for each worker, and more where
 * there were more workers once.
 *
 * Control holds a descriptor of each beside those of the workers, so that it can give one
 * to another worker, or all to another process, and nothing that the kernel has queued is
 * lost. They listen until the last descriptor is closed: so control closes its own before
 * the workers are told to close theirs, who accept what is left. Loop's thread. */
#ifndef GW_NODE_CONTROL_PUBLISH_LISTEN_SOCKETS_H
#define GW_NODE_CONTROL_PUBLISH_LISTEN_SOCKETS_H

#include "base/error.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct listen_sockets {
    char bind[80]; /* as the Listener says it */
    size_t count;
    struct {
        int fd;      /* owned */
        uint64_t id; /* like no other of this process; never 0 */
    } items[];
};

/* `count` new ones in a group of SO_REUSEPORT. The address must be free, unless it is
 * `is_ours`: then they come beside those that are there. */
enum result listen_sockets_open(const char *bind, size_t count, bool is_ours,
                                struct listen_sockets **ret_sockets, struct error *err);
/* As many in all; never fewer than there are. After a failure it may be more than before.
 */
enum result listen_sockets_grow(struct listen_sockets **sockets, size_t count,
                                struct error *err);
/* Adds one that came from elsewhere, to none (NULL) or to those there are. Takes it. */
bool listen_sockets_adopt(struct listen_sockets **sockets, const char *bind, int fd);
/* NULL is fine. */
void listen_sockets_free(struct listen_sockets *sockets);

/* Pure: whether that worker of so many accepts from that socket of so many. Each has as
 * many of its own as go round; the rest is everybody's, so that no queue is nobody's and no
 * worker has twice the others' share. */
bool listen_sockets_are_of(size_t socket, size_t sockets, unsigned worker,
                           unsigned workers);

#endif
