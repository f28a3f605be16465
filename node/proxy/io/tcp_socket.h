/* Delivery progress and keep-alive of a TCP socket. Each function makes system calls, so
 * none is called for an ordinary request. Any thread. */
#ifndef GW_NODE_PROXY_IO_TCP_SOCKET_H
#define GW_NODE_PROXY_IO_TCP_SOCKET_H

#include <stdbool.h>
#include <stdint.h>
#include <sys/socket.h>

/* The result of the last query. Starts as zeros. */
struct tcp_delivery {
    uint64_t acked_bytes;
    uint64_t at_ms;
};

/* When the peer last accepted bytes, on the clock of `now_ms`. Returns 0 if it never has,
 * or if `fd` is not a TCP socket. */
uint64_t tcp_socket_delivered_ms(int fd, struct tcp_delivery *delivery, uint64_t now_ms);
/* Probes the peer after `idle_ms` of silence, and fails the connection if it does not reply
 * for about as long again. Does nothing if `idle_ms` is 0 or `fd` is not a TCP socket. */
void tcp_socket_keep_alive(int fd, uint32_t idle_ms);
/* Whether an errno value means that this host lacks descriptors, ports or memory. */
bool tcp_socket_is_shortage(int error);
/* Whether this host has a source address for `address`. connect(2) reports both its absence
 * and a lack of ports as EADDRNOTAVAIL. Sends nothing. */
bool tcp_socket_has_source(const struct sockaddr *address, socklen_t size);

#endif
