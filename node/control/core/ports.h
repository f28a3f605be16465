/* The listening sockets of the control plane: status, admin API, DNS and agent-check.
 *
 * The process keeps a descriptor of each, and passes it on in a hot restart. Connections
 * and queries then wait in the kernel until the new process responds, instead of being
 * refused. Process-wide; main thread only. */
#ifndef GW_NODE_CONTROL_CORE_PORTS_H
#define GW_NODE_CONTROL_CORE_PORTS_H

#include "node/control/core/control.h"

enum port_kind {
    PORT_HEALTH,
    PORT_ADMIN,
    PORT_ADMIN_SOCKET,
    PORT_DNS_UDP,
    PORT_DNS_TCP,
    PORT_AGENT,
    PORT_KINDS
};

/* Returns the inherited socket of this kind, or opens one on the address in `options`. The
 * caller owns the descriptor. */
enum result ports_open(const struct control_options *options, enum port_kind kind,
                       int *ret_fd, struct error *err);
/* Closes the process's own descriptor. */
void ports_close(enum port_kind kind);
void ports_close_all(void);

/* Lists the open sockets for another process. The descriptors are borrowed. */
size_t ports_list(struct control_listener out[PORT_KINDS]);
/* Takes a socket that ports_list() described in the previous process. */
void ports_inherit(const struct control_listener *port);
/* Closes inherited sockets whose address has changed. Call it before anything is bound. */
void ports_close_changed(const struct control_options *options);

#endif
