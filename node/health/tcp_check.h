/* The socket of a check that only connects to an IP address. The caller polls it from a
 * timer. That takes less than half the system calls of a stream, which matters at thousands
 * of checks a second. Nothing here blocks. Any thread. */
#ifndef GW_NODE_HEALTH_TCP_CHECK_H
#define GW_NODE_HEALTH_TCP_CHECK_H

#include "net/socket/address.h"

/* Starts to connect. Returns the socket, or a negative errno value. */
int tcp_check_open(const struct address *address);
/* Returns 0 once it has connected, EINPROGRESS, or the errno value of the failure. */
int tcp_check_poll(int fd);
/* Does nothing if `fd` is negative. */
void tcp_check_close(int fd, bool resets);

#endif
