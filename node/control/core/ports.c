/* Sockets are matched by kind and by a hash of the address, because the path of the admin
 * socket may be longer than a handover message. */
#include "node/control/core/ports.h"

#include "base/hash.h"
#include "net/socket/listener.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <sys/stat.h>
#include <unistd.h>

/* Part of the handover protocol. */
static const char *const names[PORT_KINDS] = {"health",  "admin",   "admin-socket",
                                              "dns-udp", "dns-tcp", "agent"};

static struct {
    bool is_open, is_inherited;
    struct control_listener socket;
} ports[PORT_KINDS];

static const char *address_of(const struct control_options *options, enum port_kind kind)
{
    const char *const addresses[PORT_KINDS] = {
        options->health_listen, options->admin_listen, options->admin_socket,
        options->dns_listen,    options->dns_listen,   options->agent_listen};

    return addresses[kind] == NULL ? "" : addresses[kind];
}

static struct control_listener describe(const struct control_options *options,
                                        enum port_kind kind)
{
    struct control_listener socket = {.fd = -1};

    snprintf(socket.name, sizeof socket.name, "%s", names[kind]);
    snprintf(socket.bind, sizeof socket.bind, "%016llx",
             (unsigned long long)hash_stable(slice_from_string(address_of(options, kind))));
    return socket;
}

static enum result open_socket(const struct control_options *options, enum port_kind kind,
                               int *ret_fd, struct error *err)
{
    const char *address = address_of(options, kind);

    if (kind == PORT_ADMIN_SOCKET)
        return listener_open_unix(address, options->admin_socket_mode, ret_fd, err);
    if (kind == PORT_DNS_UDP)
        return listener_open_datagrams(slice_from_string(address), ret_fd, err);
    return listener_open_fd(slice_from_string(address), ret_fd, err);
}

enum result ports_open(const struct control_options *options, enum port_kind kind,
                       int *ret_fd, struct error *err)
{
    /* chmod() applies a changed mode, and fails if the socket's file was deleted. */
    const bool is_usable =
        ports[kind].is_inherited &&
        (kind != PORT_ADMIN_SOCKET ||
         chmod(options->admin_socket, (mode_t)options->admin_socket_mode) == 0);

    if (!is_usable) {
        ports_close(kind);
        ports[kind].socket = describe(options, kind);
        if (open_socket(options, kind, &ports[kind].socket.fd, err) != GW_OK)
            return err->code;
        ports[kind].is_open = true;
    }
    ports[kind].is_inherited = false;
    *ret_fd = fcntl(ports[kind].socket.fd, F_DUPFD_CLOEXEC, 3);
    if (*ret_fd < 0)
        return error_set(err, GW_IO, "duplicate a socket: %s", strerror(errno));
    return GW_OK;
}

void ports_close(enum port_kind kind)
{
    if (ports[kind].is_open)
        close(ports[kind].socket.fd);
    ports[kind].is_open = ports[kind].is_inherited = false;
}

void ports_close_all(void)
{
    for (enum port_kind kind = 0; kind < PORT_KINDS; kind++)
        ports_close(kind);
}

size_t ports_list(struct control_listener out[PORT_KINDS])
{
    size_t count = 0;

    for (enum port_kind kind = 0; kind < PORT_KINDS; kind++)
        if (ports[kind].is_open)
            out[count++] = ports[kind].socket;
    return count;
}

void ports_inherit(const struct control_listener *port)
{
    for (enum port_kind kind = 0; kind < PORT_KINDS; kind++) {
        if (strcmp(port->name, names[kind]) != 0)
            continue;
        ports_close(kind);
        ports[kind].socket = *port;
        ports[kind].is_open = ports[kind].is_inherited = true;
        return;
    }
    close(port->fd);
}

void ports_close_changed(const struct control_options *options)
{
    for (enum port_kind kind = 0; kind < PORT_KINDS; kind++) {
        const struct control_listener wanted = describe(options, kind);
        if (!ports[kind].is_inherited || strcmp(ports[kind].socket.bind, wanted.bind) != 0)
            ports_close(kind);
    }
}
