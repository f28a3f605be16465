/* The state that the responder's modules share. Only its thread accesses it, except for the
 * mailbox and the counters. */
#ifndef GW_NODE_STEER_RESPONDER_INTERNAL_H
#define GW_NODE_STEER_RESPONDER_INTERNAL_H

#include "base/list.h"
#include "net/socket/listener.h"
#include "net/socket/mailbox.h"
#include "net/stream/stream.h"
#include "node/steer/responder.h"
#include "node/steer/rrl.h"

#include <netinet/in.h>
#include <sys/socket.h>

/* The connection limit of each port. Above it, the oldest connection is closed. */
#define TCP_SERVER_MAX 128

struct tcp_server { /* of one port */
    struct responder *responder;
    struct listener listener;
    struct list_link all; /* its connections, the longest waiting first */
    unsigned count;
    uint64_t timeout_ms;
    bool is_agent;
};

/* Datagrams read at once. */
#define DATAGRAMS 32
struct datagram {
    _Alignas(struct cmsghdr) char control[CMSG_SPACE(sizeof(struct in6_pktinfo))];
    struct sockaddr_storage from;
    char data[DNS_QUERY_BYTES_MAX + 1]; /* the extra byte detects an oversized datagram */
};
struct datagrams {
    struct datagram items[DATAGRAMS];
    struct iovec parts[DATAGRAMS];
    struct mmsghdr heads[DATAGRAMS];
};

struct responder {
    uv_thread_t thread;
    uv_loop_t loop;
    struct mailbox inbox;
    uv_timer_t timer;
    struct tcp_server dns, agents;
    uv_poll_t udp_server;
    int udp_server_fd; /* -1: none */
    struct rrl rrl;
    struct rng rng;
    struct steer_config *steer_config; /* owned; NULL: not yet */
    struct node_table node_table;
    char line[RESPONDER_LINE + 1];
    uint8_t reply[2 + ZONE_REPLY_BYTES]; /* the first two bytes are the TCP length prefix */
    struct datagrams datagrams;
    struct responder_counts counts;
};

static inline void responder_count(_Atomic uint64_t *counter)
{
    atomic_store_explicit(counter, atomic_load_explicit(counter, memory_order_relaxed) + 1,
                          memory_order_relaxed);
}

/* responder.c: writes the response after the length prefix in `reply`, and returns its
 * size. */
size_t responder_answer(struct responder *responder, const struct zone_call *call);

/* udp.c. Takes `fd`. */
enum result udp_server_open(struct responder *responder, int fd, struct error *err);
void udp_server_close(struct responder *responder);

/* tcp.c. Takes `fd`. */
enum result tcp_server_open(struct tcp_server *tcp_server, struct responder *responder,
                            int fd, struct error *err);
/* Closes the connections that have timed out. */
void tcp_server_tick(struct tcp_server *tcp_server, uint64_t now_ms);
void tcp_server_close(struct tcp_server *tcp_server);

#endif
