/* DNS over UDP. Queries are read and answered in batches to save system calls. At most
 * TURN_BATCHES run at a time, so that a flood does not starve TCP and the mailbox.
 *
 * A wildcard socket would send from the address that routing selects, and resolvers drop a
 * response from an address that they did not query. So each response is sent from the
 * address at which its query arrived. */
#include "node/steer/responder_internal.h"

#include "base/time.h"

#include <netinet/in.h>
#include <unistd.h>

#define TURN_BATCHES 8

/* The response may leave through any interface. */
static void forget_interface(struct msghdr *head)
{
    for (struct cmsghdr *control = CMSG_FIRSTHDR(head); control != NULL;
         control = CMSG_NXTHDR(head, control)) {
        if (control->cmsg_level == IPPROTO_IP && control->cmsg_type == IP_PKTINFO)
            ((struct in_pktinfo *)(void *)CMSG_DATA(control))->ipi_ifindex = 0;
        else if (control->cmsg_level == IPPROTO_IPV6 && control->cmsg_type == IPV6_PKTINFO)
            ((struct in6_pktinfo *)(void *)CMSG_DATA(control))->ipi6_ifindex = 0;
    }
}

/* False: unknown address family. */
static bool read_source(const struct sockaddr_storage *from, struct zone_call *call)
{
    const struct sockaddr_in *ip4 = (const void *)from;
    const struct sockaddr_in6 *ip6 = (const void *)from;

    call->is_v6 = from->ss_family == AF_INET6 && !IN6_IS_ADDR_V4MAPPED(&ip6->sin6_addr);
    if (from->ss_family == AF_INET)
        call->address = (const uint8_t *)&ip4->sin_addr;
    else
        call->address = ip6->sin6_addr.s6_addr + (call->is_v6 ? 0 : 12);
    return from->ss_family == AF_INET || from->ss_family == AF_INET6;
}

static void answer(struct responder *responder, struct msghdr *head, size_t size,
                   uint64_t now_us)
{
    struct zone_call call = {.message = slice_of(head->msg_iov->iov_base, size)};

    if (!read_source(head->msg_name, &call))
        return;
    if (responder->steer_config != NULL && responder->steer_config->rate.per_ms != 0) {
        switch (rrl_ask(&responder->rrl, &responder->steer_config->rate, call.address,
                        call.is_v6, now_us)) {
        case RRL_ANSWER:
            break;
        case RRL_SHORT:
            call.is_short = true;
            responder_count(&responder->counts.shortened);
            break;
        case RRL_SILENT:
            responder_count(&responder->counts.limited);
            return;
        }
    }
    size_t reply = responder_answer(responder, &call);
    if (reply == 0)
        return;
    struct iovec part = {.iov_base = responder->reply + 2, .iov_len = reply};
    forget_interface(head);
    head->msg_iov = &part;
    head->msg_flags = 0;
    if (sendmsg(responder->udp_server_fd, head, MSG_NOSIGNAL) < 0)
        responder_count(&responder->counts.unsent);
}

static void on_readable(uv_poll_t *poll, int status, int events)
{
    struct responder *responder = poll->data;
    uint64_t now_us = time_monotonic_us();
    int count = DATAGRAMS;
    struct datagrams *datagrams = &responder->datagrams;

    (void)status; /* reading clears an error too */
    (void)events;
    for (int batch = 0; batch < TURN_BATCHES && count == DATAGRAMS; batch++) {
        for (int i = 0; i < DATAGRAMS; i++) {
            struct datagram *datagram = &datagrams->items[i];
            datagrams->parts[i] = (struct iovec){.iov_base = datagram->data,
                                                 .iov_len = sizeof datagram->data};
            datagrams->heads[i].msg_hdr =
                (struct msghdr){.msg_name = &datagram->from,
                                .msg_namelen = sizeof datagram->from,
                                .msg_iov = &datagrams->parts[i],
                                .msg_iovlen = 1,
                                .msg_control = datagram->control,
                                .msg_controllen = sizeof datagram->control};
        }
        count = recvmmsg(responder->udp_server_fd, datagrams->heads, DATAGRAMS,
                         MSG_DONTWAIT, NULL);
        for (int i = 0; i < count; i++)
            answer(responder, &datagrams->heads[i].msg_hdr, datagrams->heads[i].msg_len,
                   now_us);
    }
}

/* Best effort: a socket that is bound to one address needs none of this. */
static void prepare(int fd)
{
    const int on = 1, omit = IP_PMTUDISC_OMIT, room = 1 << 20;

    setsockopt(fd, IPPROTO_IP, IP_PKTINFO, &on, sizeof on);
    setsockopt(fd, IPPROTO_IPV6, IPV6_RECVPKTINFO, &on, sizeof on);
    /* A forged ICMP "packet too big" must not cause fragmented responses. */
    setsockopt(fd, IPPROTO_IP, IP_MTU_DISCOVER, &omit, sizeof omit);
    setsockopt(fd, IPPROTO_IPV6, IPV6_MTU_DISCOVER, &omit, sizeof omit);
    setsockopt(fd, SOL_SOCKET, SO_RCVBUF, &room, sizeof room);
}

enum result udp_server_open(struct responder *responder, int fd, struct error *err)
{
    prepare(fd);
    int rc = uv_poll_init(&responder->loop, &responder->udp_server, fd);
    if (rc != 0) {
        close(fd);
        return error_set(err, GW_IO, "poll the DNS port: %s", uv_strerror(rc));
    }
    responder->udp_server_fd = fd;
    responder->udp_server.data = responder;
    uv_poll_start(&responder->udp_server, UV_READABLE, on_readable);
    return GW_OK;
}

static void on_closed(uv_handle_t *handle)
{
    struct responder *responder = handle->data;

    close(responder->udp_server_fd);
    responder->udp_server_fd = -1;
}

void udp_server_close(struct responder *responder)
{
    if (responder->udp_server_fd >= 0)
        uv_close((uv_handle_t *)&responder->udp_server, on_closed);
}
