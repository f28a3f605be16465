/* TCP by descriptors: the poller says when, the system calls are ours.
 *
 * A request costs its four payload system calls and no epoll_ctl: that is for going on
 * after back-pressure, and for remainders. recv and send on sockets cost less than the read
 * and write of libuv's streams, which go through the file layer.
 *
 * News comes once. So a flow that is told reads until a read is short, or no longer waits
 * to read, or asks again. */
#include "node/proxy/io/flow.h"

#include "base/off_limits.h"
#include "node/proxy/io/flow_tls.h"

#include <errno.h>
#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#define FLOW_JOIN_BYTES 4096
/* Whole buffers read in a row before others have their turn. */
#define FLOW_READS 16

static void go_on(struct valve_wait *wait);

/* ---- the socket ---- */

void flow_init(struct flow *flow, struct flow_desk *desk, const struct flow_events *events)
{
    *flow = (struct flow){.desk = desk,
                          .events = events,
                          .turn = {.go_on = go_on},
                          .fd = -1,
                          .is_open = true};
}

void flow_uncork(struct flow *flow)
{
    const int on = 1; /* tcp(7): setting it flushes, also where it is set */
    setsockopt(flow->fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
}

void flow_adopt(struct flow *flow, int fd)
{
    flow->fd = fd;
    flow->desk->socket_count++;
    flow->desk->others_count +=
        FLOW_LANE_OTHERS; /* those who expire leave as fast as new ones come */
    flow_uncork(flow);
}

/* Waits for what is due. Only more than before costs an epoll_ctl: news that nobody waits
 * for is dropped. */
static bool poll_on(struct flow *flow)
{
    bool waits_to_write =
        flow->is_connecting || (flow->queue != NULL && flow->put_off_bytes == 0);
    bool waits_to_read = flow->is_reading && !flow_is_held(flow);
    uint32_t due = (waits_to_read ? POLLER_READ : 0) | (waits_to_write ? POLLER_WRITE : 0);

    if ((due & ~(uint32_t)flow->polled) != 0) {
        if (!poller_ask(&flow->desk->poller, flow->fd, flow, due | EPOLLRDHUP,
                        !flow->is_watched))
            return false;
        flow->is_watched = true;
    }
    flow->polled = (uint16_t)due;
    return true;
}

/* For what was told and is not done with. */
static bool poll_again(struct flow *flow)
{
    flow->polled = 0;
    return poll_on(flow);
}

static int open_socket(struct flow_desk *desk, int family)
{
    const bool has_room = desk->socket_count < desk->socket_limit;
    const int fd =
        has_room ? socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0) : -1;

    if (fd < 0 && (!has_room || errno != EAFNOSUPPORT))
        desk->denied_total++;
    else if (fd < 0)
        desk->failed_total++;
    return fd;
}

bool flow_connect(struct flow *flow, const struct address *address)
{
    int family = address->any.sa_family;
    socklen_t size =
        family == AF_INET6 ? sizeof(struct sockaddr_in6) : sizeof(struct sockaddr_in);
    int fd = open_socket(flow->desk, family);
    if (fd < 0)
        return false;
    flow_adopt(flow, fd);
    int error;
    do {
        if (family == AF_UNIX)
            error = off_limits_connect(fd, address->local.sun_path);
        else
            error = connect(fd, &address->any, size) == 0 ? 0 : errno;
    } while (error == EINTR);
    if (error != 0 && error != EINPROGRESS) {
        if (!tcp_socket_is_shortage(error) ||
            (error == EADDRNOTAVAIL && !tcp_socket_has_source(&address->any, size)))
            flow->desk->failed_total++;
        return false;
    }
    flow->is_connecting = true;
    return poll_on(flow);
}

void flow_take_connected(struct flow *flow, int fd, int error)
{
    if (fd >= 0) {
        flow_adopt(flow, fd);
        flow->is_connecting = true;
        if (poll_on(flow))
            return;
        error = ENOMEM;
    }
    flow->events->connected(flow, -error);
}

/* ---- the queue ---- */

static void drop_first(struct flow *flow)
{
    struct block *block = flow->queue;

    flow->queue = block->next;
    flow->queue_at = 0;
    block_give(flow->desk->blocks, block);
}

/* Whether that was the rest of the first block. */
static bool advance(struct flow *flow, size_t sent)
{
    flow->queue_at += sent;
    if (flow->queue_at < flow->queue->size)
        return false;
    drop_first(flow);
    return true;
}

static ssize_t write_alone(const struct flow *flow)
{
    struct transfer write = {.fd = flow->fd,
                             .data = flow->queue->data + flow->queue_at,
                             .size = flow->queue->size - flow->queue_at};

    transfer_send(&write, 1);
    return write.result;
}

bool flow_first(struct flow *flow, struct slice bytes)
{
    return block_append(flow->desk->blocks, &flow->queue, bytes);
}

/* What the kernel does not take at once, which a new connection's does, stays in the
 * queue, so that all else comes behind it. Returns an errno. */
static int send_first(struct flow *flow)
{
    ssize_t sent = write_alone(flow);

    if (sent < 0)
        return sent == -EAGAIN ? 0 : (int)-sent;
    advance(flow, (size_t)sent);
    return 0;
}

static void connected(struct flow *flow)
{
    int error = 0;
    socklen_t size = sizeof error;
    if (getsockopt(flow->fd, SOL_SOCKET, SO_ERROR, &error, &size) != 0)
        error = errno;
    if (error == EINPROGRESS)
        return;
    flow->is_connecting = false;
    if (error == 0 && flow->queue != NULL)
        error = send_first(flow);
    if (!poll_again(flow) && error == 0)
        error = ENOMEM;
    if (error == 0 && flow->tls != NULL)
        flow_tls_connected(flow);
    else
        flow->events->connected(flow, -error);
}

/* ---- reading ---- */

static void deliver(struct flow *flow, struct slice data, int error)
{
    if (flow->tls != NULL)
        flow_tls_received(flow, data, error);
    else
        flow->events->read(flow, data, error);
}

static void go_on(struct valve_wait *wait)
{
    poll_on(container_of(wait, struct flow, turn)); /* failing, it stays as it is */
}

static bool may_read(struct flow *flow)
{
    if (!flow->is_bulk || flow->desk->valve == NULL ||
        valve_admits(flow->desk->valve, &flow->turn))
        return true;
    flow->has_held = true;
    poll_on(flow);
    return false;
}

void flow_set_bulk(struct flow *flow, bool is_bulk)
{
    if (flow->is_bulk == is_bulk)
        return;
    flow->is_bulk = is_bulk;
    if (is_bulk || flow->desk->valve == NULL)
        return;
    valve_leave(flow->desk->valve, &flow->turn);
    poll_on(flow);
}

struct transfer flow_next_read(struct flow *flow)
{
    return (struct transfer){.fd = flow->is_reading && may_read(flow) ? flow->fd : -1,
                             .size =
                                 flow->tls != NULL ? FLOW_TLS_READ_BYTES : FLOW_READ_BYTES};
}

static struct transfer read_alone(struct flow *flow)
{
    struct transfer read = flow_next_read(flow);

    transfer_receive(&read, 1, flow->desk->bytes, FLOW_READ_BYTES);
    return read;
}

void flow_has_read(struct flow *flow, struct transfer read)
{
    if (!flow->is_open)
        return;
    for (unsigned reads = 1; read.result > 0; reads++) {
        deliver(flow, slice_of(read.data, (size_t)read.result), 0);
        const bool is_short = (size_t)read.result < read.size;
        if (is_short || reads == FLOW_READS) {
            if ((!is_short || flow->has_more) && flow->is_open)
                poll_again(flow); /* of one in the set: that takes no memory */
            return;
        }
        read = read_alone(flow);
    }
    /* An end comes again when he reads again, behind what he has yet to take. */
    if (read.result == -EAGAIN || (read.result == 0 && !flow->is_reading))
        return;
    flow->is_reading = false;
    poll_on(flow);
    const int end = flow->is_torn ? UV_ENOMEM : UV_EOF;
    deliver(flow, (struct slice){NULL, 0}, read.result == 0 ? end : (int)read.result);
}

bool flow_read(struct flow *flow)
{
    if (flow->is_reading)
        return true;
    flow->is_reading = true;
    if (!poll_on(flow)) {
        flow->is_reading = false;
        return false;
    }
    if (flow->tls != NULL)
        flow_tls_read(flow);
    return true;
}

void flow_pause(struct flow *flow)
{
    if (!flow->is_reading)
        return;
    flow->is_reading = false;
    poll_on(flow);
}

/* ---- writing ---- */

static void drained(struct flow *flow, int error)
{
    if (flow->is_shut && error == 0)
        shutdown(flow->fd, SHUT_WR); /* close_notify has gone out */
    if (flow->tls == NULL || flow->tls->is_secured)
        flow->events->drained(flow, error);
    /* else of a handshake: a failure shows when it is read */
}

/* Bytes the kernel took, 0 when it is full, or a negative errno. */
static ssize_t give(struct flow *flow, const uv_buf_t *bufs, unsigned count)
{
    ssize_t sent;
    do {
        if (count == 1) {
            sent = send(flow->fd, bufs[0].base, bufs[0].len,
                        MSG_NOSIGNAL | MSG_DONTWAIT | (flow->is_corked ? MSG_MORE : 0));
        } else { /* a uv_buf_t is an iovec */
            struct msghdr message = {.msg_iov = (struct iovec *)(uintptr_t)bufs,
                                     .msg_iovlen = count};
            sent = sendmsg(flow->fd, &message, MSG_NOSIGNAL | MSG_DONTWAIT);
        }
    } while (sent < 0 && errno == EINTR);
    if (sent >= 0)
        return sent;
    return errno == EAGAIN || errno == EWOULDBLOCK ? 0 : -errno;
}

/* Writes of the queue what the kernel takes; drops it, where `result` is a failure. */
static void write_queue(struct flow *flow, ssize_t result)
{
    while (result >= 0 && flow->queue != NULL) {
        result = write_alone(flow);
        if (result >= 0 && !advance(flow, (size_t)result))
            break;
    }
    const int error = result < 0 && result != -EAGAIN ? (int)result : 0;
    while (error != 0 && flow->queue != NULL) /* nobody will take it */
        drop_first(flow);
    poll_on(flow);
    if (flow->queue == NULL)
        drained(flow, error);
}

static size_t size_of(const uv_buf_t *bufs, unsigned count)
{
    size_t size = 0;
    for (unsigned i = 0; i < count; i++)
        size += bufs[i].len;
    return size;
}

/* Copies the buffers from byte `sent` on into the queue, before *place. */
static bool queue_rest(struct flow *flow, struct block **place, const uv_buf_t *bufs,
                       unsigned count, size_t sent)
{
    const size_t rest = size_of(bufs, count) - sent;
    struct block *block = block_take(flow->desk->blocks, rest);
    if (block == NULL) { /* nothing may follow the gap, and who reads is to hear of it */
        flow->is_torn = true;
        shutdown(flow->fd, SHUT_RDWR);
        return false;
    }
    for (unsigned i = 0; i < count; i++) {
        if (sent >= bufs[i].len) {
            sent -= bufs[i].len;
            continue;
        }
        memcpy(block->data + block->size, bufs[i].base + sent, bufs[i].len - sent);
        block->size += bufs[i].len - sent;
        sent = 0;
    }
    block->next = *place;
    *place = block;
    return true;
}

void flow_has_written(struct flow *flow, const struct transfer *write)
{
    ssize_t result = write->result == -EAGAIN ? 0 : write->result;

    if (!flow->is_open)
        return;
    if (result >= 0 && result < flow->put_off_bytes) {
        const uv_buf_t bufs[] = {
            uv_buf_init(write->data, (unsigned)write->size),
            uv_buf_init(write->tail.iov_base, (unsigned)write->tail.iov_len)};
        result =
            queue_rest(flow, &flow->queue, bufs, 2, (size_t)result) ? -EAGAIN : -ENOMEM;
    }
    flow->put_off_bytes = 0;
    flow->is_unsent = write->result < 0 && result != -EAGAIN;
    write_queue(flow, result);
}

enum flow_result flow_send(struct flow *flow, uv_buf_t *bufs, unsigned count,
                           size_t *ret_sent)
{
    if (ret_sent != NULL)
        *ret_sent = 0;
    if (!flow->is_open || flow->is_shut)
        return FLOW_FAILED;
    if (flow->tls != NULL)
        return flow_tls_send(flow, bufs, count, ret_sent);
    return flow_send_raw(flow, bufs, count, ret_sent);
}

enum flow_result flow_send_whole(struct flow *flow, uv_buf_t *bufs, unsigned count,
                                 size_t *ret_sent)
{
    const size_t size = size_of(bufs, count);
    flow->may_put_off = size <= BLOCK_MEDIUM; /* TLS sends a large one in several runs */
    enum flow_result result = flow_send(flow, bufs, count, ret_sent);
    flow->may_put_off = false;
    return result;
}

enum flow_result flow_send_raw(struct flow *flow, uv_buf_t *bufs, unsigned count,
                               size_t *ret_sent)
{
    size_t size = size_of(bufs, count), sent = 0;
    bool was_writing = flow_is_writing(flow);
    if (flow->may_put_off && !was_writing &&
        flow_desk_put_off(flow->desk, flow, bufs, count, size)) {
        flow->put_off_bytes = (uint16_t)size;
        return FLOW_QUEUED;
    }
    /* One write(2) of a few kilobytes costs less than a writev(2) of their pieces. */
    char joined[FLOW_JOIN_BYTES];
    uv_buf_t one;
    if (!was_writing && count > 1 && size <= sizeof joined) {
        size_t at = 0;
        for (unsigned i = 0; i < count; i++) {
            memcpy(joined + at, bufs[i].base, bufs[i].len);
            at += bufs[i].len;
        }
        one = uv_buf_init(joined, (unsigned)size);
        bufs = &one;
        count = 1;
    }
    if (!was_writing) {
        ssize_t given = give(flow, bufs, count);
        if (given < 0)
            return FLOW_FAILED;
        sent = (size_t)given;
        if (ret_sent != NULL)
            *ret_sent = sent;
        if (sent == size)
            return FLOW_SENT;
    }
    struct block **end = &flow->queue;
    while (*end != NULL)
        end = &(*end)->next;
    if (!queue_rest(flow, end, bufs, count, sent) || !poll_on(flow))
        return FLOW_FAILED;
    return FLOW_QUEUED;
}

size_t flow_queued_bytes(const struct flow *flow)
{
    size_t bytes = flow->put_off_bytes;
    for (const struct block *block = flow->queue; block != NULL; block = block->next)
        bytes += block->size;
    return bytes - flow->queue_at;
}

size_t flow_unsent_bytes(const struct flow *flow)
{
    int bytes = 0;

    ioctl(flow->fd, SIOCOUTQNSD, &bytes);
    return flow_queued_bytes(flow) + (size_t)bytes;
}

void flow_shutdown(struct flow *flow)
{
    if (flow->is_shut || !flow->is_open || flow_is_writing(flow))
        return;
    if (flow->tls != NULL)
        flow_tls_shutdown(flow);
    flow->is_shut = true;
    if (!flow_is_writing(flow))
        shutdown(flow->fd, SHUT_WR);
}

/* ---- both ---- */

/* Of an error the calls say what it is. One that nobody is there to hear shows again when
 * somebody reads. */
void flow_has_news(void *item, uint32_t events)
{
    struct flow *flow = item;

    if (!flow->is_open || flow->is_expired)
        return;
    flow->has_fin |= (events & EPOLLRDHUP) != 0;
    if ((events & (EPOLLERR | EPOLLRDHUP)) != 0 && (flow->polled & EPOLLIN) == 0 &&
        flow->events->hung_up != NULL) {
        flow->events->hung_up(flow, (events & EPOLLERR) != 0);
        if (!flow->is_open)
            return;
    }
    if ((events & (EPOLLERR | EPOLLHUP)) != 0)
        events = POLLER_READ | POLLER_WRITE;
    flow->has_more |= (events & (EPOLLRDHUP | EPOLLPRI)) != 0;
    events &= flow->polled;
    if (events == 0)
        return;
    if (flow->is_connecting) {
        connected(flow);
        return;
    }
    /* Bodies gain nothing by a batch, and handshakes would hold it up. */
    if ((events & POLLER_WRITE) == 0 && !flow->is_bulk &&
        (flow->tls == NULL || flow->tls->is_secured)) {
        flow_desk_ready(flow->desk, flow);
        return;
    }
    flow->desk->others_count++;
    if ((events & POLLER_READ) != 0 && !flow_is_held(flow))
        flow_has_read(flow, read_alone(flow));
    if ((events & POLLER_WRITE) != 0 && flow->is_open && flow->queue != NULL)
        write_queue(flow, 0);
}

void flow_has_ended(struct flow *flow)
{
    while (flow->queue != NULL)
        drop_first(flow);
    if (flow->tls != NULL)
        flow_tls_free(flow);
    flow->events->closed(flow);
}

static void end(struct flow *flow)
{
    flow_desk_end(flow->desk, flow);
    flow->is_open = false;
    flow->is_reading = false;
    if (flow->desk->valve != NULL)
        valve_leave(flow->desk->valve, &flow->turn);
    if (flow->is_watched)
        poller_remove(&flow->desk->poller, flow->fd);
    if (flow->fd >= 0) {
        close(flow->fd);
        flow->desk->socket_count--;
    }
    flow->fd = -1;
}

void flow_expire(struct flow *flow)
{
    flow->is_expired = flow->is_suspect = true;
    flow_desk_ready(flow->desk, flow);
}

void flow_close(struct flow *flow)
{
    if (!flow->is_open)
        return;
    if (flow->tls != NULL && flow->fd >= 0)
        flow_tls_goodbye(flow);
    end(flow);
}

void flow_reset(struct flow *flow)
{
    const struct linger at_once = {.l_onoff = 1, .l_linger = 0}; /* close sends RST */
    if (!flow->is_open)
        return;
    if (flow->fd >= 0)
        setsockopt(flow->fd, SOL_SOCKET, SO_LINGER, &at_once, sizeof at_once);
    end(flow);
}
