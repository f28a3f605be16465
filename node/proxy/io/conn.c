/* The poller reports readiness, and this file makes the system calls.
 *
 * A request costs four system calls for its payload and no epoll_ctl, which is needed only
 * after backpressure or a partial transfer. recv and send cost less than the read and write
 * of libuv's streams, which go through the file layer. Events are edge-triggered. So a
 * connection reads until a read is short, or stops reading, or re-arms the poller. */
#include "node/proxy/io/conn.h"

#include "base/path_denylist.h"
#include "node/proxy/io/conn_tls.h"

#include <errno.h>
#include <linux/sockios.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/ioctl.h>
#include <sys/socket.h>
#include <unistd.h>

#define CONN_JOIN_BYTES 4096
/* Full buffers that are read in a row before other connections get their turn. */
#define CONN_READS 16

static void resume_reading(struct backpressure_wait *wait);

/* ---- the socket ---- */

void conn_init(struct conn *conn, struct io_batch *io, const struct conn_events *events)
{
    *conn = (struct conn){.io = io,
                          .events = events,
                          .turn = {.resume = resume_reading},
                          .fd = -1,
                          .is_open = true};
}

void conn_uncork(struct conn *conn)
{
    const int on = 1; /* tcp(7): setting it flushes, also where it is set */
    setsockopt(conn->fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);
}

void conn_adopt(struct conn *conn, int fd)
{
    conn->fd = fd;
    conn->io->socket_count++;
    conn->io->others_count +=
        CONN_LANE_OTHERS; /* so expired connections leave as fast as new ones arrive */
    conn_uncork(conn);
}

/* Polls for the events that are needed now. Only additional events cost an epoll_ctl:
 * unwanted ones are ignored when they arrive. */
static bool poll_on(struct conn *conn)
{
    bool waits_to_write =
        conn->is_connecting || (conn->queue != NULL && conn->put_off_bytes == 0);
    bool waits_to_read = conn->is_reading && !conn_is_held(conn);
    uint32_t due = (waits_to_read ? POLLER_READ : 0) | (waits_to_write ? POLLER_WRITE : 0);

    if ((due & ~(uint32_t)conn->polled) != 0) {
        if (!poller_watch(&conn->io->poller, conn->fd, conn, due | EPOLLRDHUP,
                          !conn->is_watched))
            return false;
        conn->is_watched = true;
    }
    conn->polled = (uint16_t)due;
    return true;
}

/* Re-arms the poller for an event that was reported but not fully handled. */
static bool poll_again(struct conn *conn)
{
    conn->polled = 0;
    return poll_on(conn);
}

static int open_socket(struct io_batch *io, int family)
{
    const bool has_room = io->socket_count < io->socket_limit;
    const int fd =
        has_room ? socket(family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0) : -1;

    if (fd < 0 && (!has_room || errno != EAFNOSUPPORT))
        io->denied_total++;
    else if (fd < 0)
        io->failed_total++;
    return fd;
}

bool conn_connect(struct conn *conn, const struct address *address)
{
    int family = address->any.sa_family;
    socklen_t size =
        family == AF_INET6 ? sizeof(struct sockaddr_in6) : sizeof(struct sockaddr_in);
    int fd = open_socket(conn->io, family);
    if (fd < 0)
        return false;
    conn_adopt(conn, fd);
    int error;
    do {
        if (family == AF_UNIX)
            error = path_denylist_connect(fd, address->local.sun_path);
        else
            error = connect(fd, &address->any, size) == 0 ? 0 : errno;
    } while (error == EINTR);
    if (error != 0 && error != EINPROGRESS) {
        if (!tcp_socket_is_shortage(error) ||
            (error == EADDRNOTAVAIL && !tcp_socket_has_source(&address->any, size)))
            conn->io->failed_total++;
        return false;
    }
    conn->is_connecting = true;
    return poll_on(conn);
}

void conn_take_connected(struct conn *conn, int fd, int error)
{
    if (fd >= 0) {
        conn_adopt(conn, fd);
        conn->is_connecting = true;
        if (poll_on(conn))
            return;
        error = ENOMEM;
    }
    conn->events->connected(conn, -error);
}

/* ---- the queue ---- */

static void drop_first(struct conn *conn)
{
    struct block *block = conn->queue;

    conn->queue = block->next;
    conn->queue_at = 0;
    block_give(conn->io->blocks, block);
}

/* Returns whether the first block is now completely sent. */
static bool advance(struct conn *conn, size_t sent)
{
    conn->queue_at += sent;
    if (conn->queue_at < conn->queue->size)
        return false;
    drop_first(conn);
    return true;
}

static ssize_t write_alone(const struct conn *conn)
{
    struct transfer write = {.fd = conn->fd,
                             .data = conn->queue->data + conn->queue_at,
                             .size = conn->queue->size - conn->queue_at};

    transfer_send(&write, 1);
    return write.result;
}

bool conn_first(struct conn *conn, struct slice bytes)
{
    return block_append(conn->io->blocks, &conn->queue, bytes);
}

/* A new connection normally accepts these bytes at once. Any remainder stays in the queue,
 * ahead of all later data. Returns an errno value. */
static int send_first(struct conn *conn)
{
    ssize_t sent = write_alone(conn);

    if (sent < 0)
        return sent == -EAGAIN ? 0 : (int)-sent;
    advance(conn, (size_t)sent);
    return 0;
}

static void connected(struct conn *conn)
{
    int error = 0;
    socklen_t size = sizeof error;
    if (getsockopt(conn->fd, SOL_SOCKET, SO_ERROR, &error, &size) != 0)
        error = errno;
    if (error == EINPROGRESS)
        return;
    conn->is_connecting = false;
    if (error == 0 && conn->queue != NULL)
        error = send_first(conn);
    if (!poll_again(conn) && error == 0)
        error = ENOMEM;
    if (error == 0 && conn->tls != NULL)
        conn_tls_connected(conn);
    else
        conn->events->connected(conn, -error);
}

/* ---- reading ---- */

static void deliver(struct conn *conn, struct slice data, int error)
{
    if (conn->tls != NULL)
        conn_tls_received(conn, data, error);
    else
        conn->events->read(conn, data, error);
}

static void resume_reading(struct backpressure_wait *wait)
{
    poll_on(container_of(wait, struct conn, turn)); /* a failure changes nothing */
}

static bool may_read(struct conn *conn)
{
    if (!conn->is_bulk || conn->io->backpressure == NULL ||
        backpressure_admits(conn->io->backpressure, &conn->turn))
        return true;
    conn->has_held = true;
    poll_on(conn);
    return false;
}

void conn_set_bulk(struct conn *conn, bool is_bulk)
{
    if (conn->is_bulk == is_bulk)
        return;
    conn->is_bulk = is_bulk;
    if (is_bulk || conn->io->backpressure == NULL)
        return;
    backpressure_leave(conn->io->backpressure, &conn->turn);
    poll_on(conn);
}

struct transfer conn_next_read(struct conn *conn)
{
    return (struct transfer){.fd = conn->is_reading && may_read(conn) ? conn->fd : -1,
                             .size =
                                 conn->tls != NULL ? CONN_TLS_READ_BYTES : CONN_READ_BYTES};
}

static struct transfer read_alone(struct conn *conn)
{
    struct transfer read = conn_next_read(conn);

    transfer_receive(&read, 1, conn->io->bytes, CONN_READ_BYTES);
    return read;
}

void conn_has_read(struct conn *conn, struct transfer read)
{
    if (!conn->is_open)
        return;
    for (unsigned reads = 1; read.result > 0; reads++) {
        deliver(conn, slice_of(read.data, (size_t)read.result), 0);
        const bool is_short = (size_t)read.result < read.size;
        if (is_short || reads == CONN_READS) {
            if ((!is_short || conn->has_more) && conn->is_open)
                poll_again(conn); /* needs no memory: it is already in the set */
            return;
        }
        read = read_alone(conn);
    }
    /* EOF is reported again when reading resumes, after the pending data. */
    if (read.result == -EAGAIN || (read.result == 0 && !conn->is_reading))
        return;
    conn->is_reading = false;
    poll_on(conn);
    const int end = conn->is_torn ? UV_ENOMEM : UV_EOF;
    deliver(conn, (struct slice){NULL, 0}, read.result == 0 ? end : (int)read.result);
}

bool conn_read(struct conn *conn)
{
    if (conn->is_reading)
        return true;
    conn->is_reading = true;
    if (!poll_on(conn)) {
        conn->is_reading = false;
        return false;
    }
    if (conn->tls != NULL)
        conn_tls_read(conn);
    return true;
}

void conn_pause(struct conn *conn)
{
    if (!conn->is_reading)
        return;
    conn->is_reading = false;
    poll_on(conn);
}

/* ---- writing ---- */

static void drained(struct conn *conn, int error)
{
    if (conn->is_shut && error == 0)
        shutdown(conn->fd, SHUT_WR); /* close_notify has gone out */
    if (conn->tls == NULL || conn->tls->is_secured)
        conn->events->drained(conn, error);
    /* a failed handshake write is noticed by the next read */
}

/* Returns the bytes that the kernel accepted, 0 if it is full, or a negative errno. */
static ssize_t send_buffers(struct conn *conn, const uv_buf_t *bufs, unsigned count)
{
    ssize_t sent;
    do {
        if (count == 1) {
            sent = send(conn->fd, bufs[0].base, bufs[0].len,
                        MSG_NOSIGNAL | MSG_DONTWAIT | (conn->is_corked ? MSG_MORE : 0));
        } else { /* a uv_buf_t is an iovec */
            struct msghdr message = {.msg_iov = (struct iovec *)(uintptr_t)bufs,
                                     .msg_iovlen = count};
            sent = sendmsg(conn->fd, &message, MSG_NOSIGNAL | MSG_DONTWAIT);
        }
    } while (sent < 0 && errno == EINTR);
    if (sent >= 0)
        return sent;
    return errno == EAGAIN || errno == EWOULDBLOCK ? 0 : -errno;
}

/* Writes as much of the queue as the kernel accepts. Drops the queue if `result` is an
 * error. */
static void write_queue(struct conn *conn, ssize_t result)
{
    while (result >= 0 && conn->queue != NULL) {
        result = write_alone(conn);
        if (result >= 0 && !advance(conn, (size_t)result))
            break;
    }
    const int error = result < 0 && result != -EAGAIN ? (int)result : 0;
    while (error != 0 && conn->queue != NULL) /* it can never be sent */
        drop_first(conn);
    poll_on(conn);
    if (conn->queue == NULL)
        drained(conn, error);
}

static size_t size_of(const uv_buf_t *bufs, unsigned count)
{
    size_t size = 0;
    for (unsigned i = 0; i < count; i++)
        size += bufs[i].len;
    return size;
}

/* Copies the buffers from byte `sent` on into the queue, before *place. */
static bool queue_rest(struct conn *conn, struct block **place, const uv_buf_t *bufs,
                       unsigned count, size_t sent)
{
    const size_t rest = size_of(bufs, count) - sent;
    struct block *block = block_take(conn->io->blocks, rest);
    if (block == NULL) { /* nothing may follow the gap, and the reader must notice */
        conn->is_torn = true;
        shutdown(conn->fd, SHUT_RDWR);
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

void conn_has_written(struct conn *conn, const struct transfer *write)
{
    ssize_t result = write->result == -EAGAIN ? 0 : write->result;

    if (!conn->is_open)
        return;
    if (result >= 0 && result < conn->put_off_bytes) {
        const uv_buf_t bufs[] = {
            uv_buf_init(write->data, (unsigned)write->size),
            uv_buf_init(write->tail.iov_base, (unsigned)write->tail.iov_len)};
        result =
            queue_rest(conn, &conn->queue, bufs, 2, (size_t)result) ? -EAGAIN : -ENOMEM;
    }
    conn->put_off_bytes = 0;
    conn->is_unsent = write->result < 0 && result != -EAGAIN;
    write_queue(conn, result);
}

enum conn_result conn_send(struct conn *conn, uv_buf_t *bufs, unsigned count,
                           size_t *ret_sent)
{
    if (ret_sent != NULL)
        *ret_sent = 0;
    if (!conn->is_open || conn->is_shut)
        return CONN_FAILED;
    if (conn->tls != NULL)
        return conn_tls_send(conn, bufs, count, ret_sent);
    return conn_send_raw(conn, bufs, count, ret_sent);
}

enum conn_result conn_send_whole(struct conn *conn, uv_buf_t *bufs, unsigned count,
                                 size_t *ret_sent)
{
    const size_t size = size_of(bufs, count);
    conn->may_put_off = size <= BLOCK_MEDIUM; /* TLS sends a large one in several writes */
    enum conn_result result = conn_send(conn, bufs, count, ret_sent);
    conn->may_put_off = false;
    return result;
}

enum conn_result conn_send_raw(struct conn *conn, uv_buf_t *bufs, unsigned count,
                               size_t *ret_sent)
{
    size_t size = size_of(bufs, count), sent = 0;
    bool was_writing = conn_is_writing(conn);
    if (conn->may_put_off && !was_writing &&
        io_batch_defer(conn->io, conn, bufs, count, size)) {
        conn->put_off_bytes = (uint16_t)size;
        return CONN_QUEUED;
    }
    /* One write(2) of a few kilobytes costs less than a writev(2) of their pieces. */
    char joined[CONN_JOIN_BYTES];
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
        ssize_t given = send_buffers(conn, bufs, count);
        if (given < 0)
            return CONN_FAILED;
        sent = (size_t)given;
        if (ret_sent != NULL)
            *ret_sent = sent;
        if (sent == size)
            return CONN_SENT;
    }
    struct block **end = &conn->queue;
    while (*end != NULL)
        end = &(*end)->next;
    if (!queue_rest(conn, end, bufs, count, sent) || !poll_on(conn))
        return CONN_FAILED;
    return CONN_QUEUED;
}

size_t conn_queued_bytes(const struct conn *conn)
{
    size_t bytes = conn->put_off_bytes;
    for (const struct block *block = conn->queue; block != NULL; block = block->next)
        bytes += block->size;
    return bytes - conn->queue_at;
}

size_t conn_unsent_bytes(const struct conn *conn)
{
    int bytes = 0;

    ioctl(conn->fd, SIOCOUTQNSD, &bytes);
    return conn_queued_bytes(conn) + (size_t)bytes;
}

void conn_shutdown(struct conn *conn)
{
    if (conn->is_shut || !conn->is_open || conn_is_writing(conn))
        return;
    if (conn->tls != NULL)
        conn_tls_shutdown(conn);
    conn->is_shut = true;
    if (!conn_is_writing(conn))
        shutdown(conn->fd, SHUT_WR);
}

/* ---- events and closing ---- */

/* The next read or write reports the cause of an error. If neither is pending, the error is
 * reported when reading resumes. */
void conn_on_events(void *item, uint32_t events)
{
    struct conn *conn = item;

    if (!conn->is_open || conn->is_expired)
        return;
    conn->has_fin |= (events & EPOLLRDHUP) != 0;
    if ((events & (EPOLLERR | EPOLLRDHUP)) != 0 && (conn->polled & EPOLLIN) == 0 &&
        conn->events->hung_up != NULL) {
        conn->events->hung_up(conn, (events & EPOLLERR) != 0);
        if (!conn->is_open)
            return;
    }
    if ((events & (EPOLLERR | EPOLLHUP)) != 0)
        events = POLLER_READ | POLLER_WRITE;
    conn->has_more |= (events & (EPOLLRDHUP | EPOLLPRI)) != 0;
    events &= conn->polled;
    if (events == 0)
        return;
    if (conn->is_connecting) {
        connected(conn);
        return;
    }
    /* Bodies gain nothing by a batch, and handshakes would hold it up. */
    if ((events & POLLER_WRITE) == 0 && !conn->is_bulk &&
        (conn->tls == NULL || conn->tls->is_secured)) {
        io_batch_ready(conn->io, conn);
        return;
    }
    conn->io->others_count++;
    if ((events & POLLER_READ) != 0 && !conn_is_held(conn))
        conn_has_read(conn, read_alone(conn));
    if ((events & POLLER_WRITE) != 0 && conn->is_open && conn->queue != NULL)
        write_queue(conn, 0);
}

void conn_has_ended(struct conn *conn)
{
    while (conn->queue != NULL)
        drop_first(conn);
    if (conn->tls != NULL)
        conn_tls_free(conn);
    conn->events->closed(conn);
}

static void end(struct conn *conn)
{
    io_batch_end(conn->io, conn);
    conn->is_open = false;
    conn->is_reading = false;
    if (conn->io->backpressure != NULL)
        backpressure_leave(conn->io->backpressure, &conn->turn);
    if (conn->is_watched)
        poller_remove(&conn->io->poller, conn->fd);
    if (conn->fd >= 0) {
        close(conn->fd);
        conn->io->socket_count--;
    }
    conn->fd = -1;
}

void conn_expire(struct conn *conn)
{
    conn->is_expired = conn->is_suspect = true;
    io_batch_ready(conn->io, conn);
}

void conn_close(struct conn *conn)
{
    if (!conn->is_open)
        return;
    if (conn->tls != NULL && conn->fd >= 0)
        conn_tls_close(conn);
    end(conn);
}

void conn_reset(struct conn *conn)
{
    const struct linger at_once = {.l_onoff = 1, .l_linger = 0}; /* close sends RST */
    if (!conn->is_open)
        return;
    if (conn->fd >= 0)
        setsockopt(conn->fd, SOL_SOCKET, SO_LINGER, &at_once, sizeof at_once);
    end(conn);
}
