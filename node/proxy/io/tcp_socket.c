/* A socket becomes writable only when a third of its send buffer is free, which can be
 * megabytes. TCP_INFO shows the progress of a slow reader long before that. */
#include "node/proxy/io/tcp_socket.h"

#include <errno.h>
#include <linux/tcp.h> /* glibc's struct tcp_info has no tcpi_bytes_acked */
#include <netinet/in.h>
#include <unistd.h>

#define KEEP_ALIVE_PROBES 4

uint64_t tcp_socket_delivered_ms(int fd, struct tcp_delivery *delivery, uint64_t now_ms)
{
    struct tcp_info info = {0};
    socklen_t size = sizeof info;

    if (getsockopt(fd, IPPROTO_TCP, TCP_INFO, &info, &size) != 0 ||
        info.tcpi_bytes_acked == delivery->acked_bytes)
        return delivery->at_ms;
    /* Retransmissions to a dead peer count as data sent, and replies to window probes count
     * as ACKs received. Progress needs both, so the older one gives its time. */
    const uint32_t ago_ms = info.tcpi_last_data_sent > info.tcpi_last_ack_recv
                                ? info.tcpi_last_data_sent
                                : info.tcpi_last_ack_recv;
    delivery->acked_bytes = info.tcpi_bytes_acked;
    delivery->at_ms = now_ms > ago_ms ? now_ms - ago_ms : 0;
    return delivery->at_ms;
}

void tcp_socket_keep_alive(int fd, uint32_t idle_ms)
{
    const int on = 1, probes = KEEP_ALIVE_PROBES;
    const int idle_s = (int)((idle_ms + 999) / 1000);
    const int interval_s = (idle_s + probes - 1) / probes;

    if (idle_ms == 0 ||
        setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &idle_s, sizeof idle_s) != 0)
        return;
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &interval_s, sizeof interval_s);
    setsockopt(fd, IPPROTO_TCP, TCP_KEEPCNT, &probes, sizeof probes);
    setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof on);
}

bool tcp_socket_is_shortage(int error)
{
    return error == EMFILE || error == ENFILE || error == EADDRNOTAVAIL ||
           error == EADDRINUSE || error == ENOBUFS || error == ENOMEM || error == ENOSPC;
}

bool tcp_socket_has_source(const struct sockaddr *address, socklen_t size)
{
    const int fd = socket(address->sa_family, SOCK_DGRAM | SOCK_CLOEXEC, 0);

    if (fd < 0)
        return true;
    const bool has_source = connect(fd, address, size) == 0 || errno != EADDRNOTAVAIL;
    close(fd);
    return has_source;
}
