/* Sockets are not closed when the number of workers falls. Closing one resets its
 * queued connections and those in their handshake, and the kernel's queue cannot be
 * paused first. The cost is one descriptor per worker at the highest worker count. */
#include "node/control/publish/listen_sockets.h"

#include "net/socket/listener.h"

#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

static uint64_t last_id;

static bool append(struct listen_sockets **sockets, const char *bind, int fd)
{
    size_t count = *sockets == NULL ? 0 : (*sockets)->count;
    struct listen_sockets *more =
        realloc(*sockets, sizeof **sockets + (count + 1) * sizeof(*sockets)->items[0]);

    if (more == NULL) {
        close(fd);
        return false;
    }
    if (count == 0)
        snprintf(more->bind, sizeof more->bind, "%s", bind);
    more->items[count].fd = fd;
    more->items[count].id = ++last_id;
    more->count = count + 1;
    *sockets = more;
    return true;
}

bool listen_sockets_adopt(struct listen_sockets **sockets, const char *bind, int fd)
{
    return append(sockets, bind, fd);
}

static enum result open_more(struct listen_sockets **sockets, const char *bind,
                             const struct address *address, size_t count, struct error *err)
{
    for (size_t i = 0; i < count; i++) {
        int fd;
        if (listener_open_another(address, &fd, err) != GW_OK)
            return err->code;
        if (!append(sockets, bind, fd))
            return error_set(err, GW_NO_MEMORY, "listen on %s",
                             *sockets == NULL ? bind : (*sockets)->bind);
    }
    return GW_OK;
}

enum result listen_sockets_open(const char *bind, size_t count, bool is_ours,
                                struct listen_sockets **ret_sockets, struct error *err)
{
    struct listen_sockets *sockets = NULL;
    struct address address, name;
    int probe;

    if (address_parse(slice_from_string(bind), &address, err) != GW_OK)
        return err->code;
    if (!is_ours) {
        if (listener_open_fds(&address, 1, &probe, err) != GW_OK)
            return err->code;
        if (address_of_socket(probe, &name))
            address_set_port(&address, address_port(&name));
        close(probe);
    }
    if (open_more(&sockets, bind, &address, count, err) != GW_OK) {
        listen_sockets_free(sockets);
        return err->code;
    }
    *ret_sockets = sockets;
    return GW_OK;
}

enum result listen_sockets_grow(struct listen_sockets **sockets, size_t count,
                                struct error *err)
{
    struct listen_sockets *are = *sockets;
    struct address address, name;

    if (are->count >= count)
        return GW_OK;
    if (address_parse(slice_from_string(are->bind), &address, err) != GW_OK)
        return err->code;
    if (address_of_socket(are->items[0].fd, &name))
        address_set_port(&address, address_port(&name));
    return open_more(sockets, "", &address, count - are->count,
                     err); /* the bind address is already set */
}

void listen_sockets_free(struct listen_sockets *sockets)
{
    if (sockets == NULL)
        return;
    for (size_t i = 0; i < sockets->count; i++)
        close(sockets->items[i].fd);
    free(sockets);
}

bool listen_sockets_is_assigned(size_t socket, size_t sockets, unsigned worker,
                                unsigned workers)
{
    size_t own = sockets / workers * workers;

    return socket >= own || socket % workers == worker;
}
