/* The sockets of a Listener, as control keeps them: one for each worker, and more where
 * there were more workers once.
 *
 * Control holds a descriptor of each beside those of the workers, so that it can give one
 * to another worker, or all to another process, and nothing that the kernel has queued is
 * lost. They listen until the last descriptor is closed: so control closes its own before
 * the workers are told to close theirs, who accept what is left. Loop's thread. */
#ifndef GW_NODE_CONTROL_PUBLISH_SOCKETS_H
#define GW_NODE_CONTROL_PUBLISH_SOCKETS_H

#include "base/error.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

struct sockets {
    char bind[80]; /* as the Listener says it */
    size_t count;
    struct {
        int fd;      /* owned */
        uint64_t id; /* like no other of this process; never 0 */
    } items[];
};

/* `count` new ones in a group of SO_REUSEPORT. The address must be free, unless it is
 * `is_ours`: then they come beside those that are there. */
enum result sockets_open(const char *bind, size_t count, bool is_ours,
                         struct sockets **ret_sockets, struct error *err);
/* As many in all; never fewer than there are. After a failure it may be more than before.
 */
enum result sockets_grow(struct sockets **sockets, size_t count, struct error *err);
/* Adds one that came from elsewhere, to none (NULL) or to those there are. Takes it. */
bool sockets_adopt(struct sockets **sockets, const char *bind, int fd);
/* NULL is fine. */
void sockets_free(struct sockets *sockets);

/* Pure: whether that worker of so many accepts from that socket of so many. Each has as
 * many of its own as go round; the rest is everybody's, so that no queue is nobody's and no
 * worker has twice the others' share. */
bool sockets_are_of(size_t socket, size_t sockets, unsigned worker, unsigned workers);

#endif
