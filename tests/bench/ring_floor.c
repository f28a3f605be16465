/* The least that a relay can cost with io_uring, for benchmarks to compare with.
 *
 *     ring_floor PORT UPSTREAM_PORT
 *
 * Each client has its own upstream connection, and bytes are passed on unread. The relay
 * uses everything that makes a ring cheaper: multishot receives into a ring of provided
 * buffers, registered descriptors, deferred task work and one system call per batch. It
 * needs Linux 6.1. It has no backpressure, so it drops a pair whose send is short. */
#include "tests/bench/sockets.h"

#include <errno.h>
#include <liburing.h>
#include <signal.h>
#include <stdbool.h>
#include <string.h>

enum { BUFFER_COUNT = 256, BUFFER_BYTES = 16384 + 128, SOCKET_MAX = 1000 };
enum operation_kind { OPERATION_ACCEPT, OPERATION_RECEIVE, OPERATION_SEND };

/* The user data of a submission. */
union operation {
    struct {
        uint16_t kind, fd, buffer, size;
    };
    uint64_t bits;
};

static struct io_uring ring;
static struct io_uring_buf_ring *free_buffers;
static char buffers[BUFFER_COUNT][BUFFER_BYTES];
static int peers[SOCKET_MAX]; /* by descriptor */
static bool has_ended[SOCKET_MAX];

static void require(int rc, const char *what)
{
    if (rc >= 0)
        return;
    fprintf(stderr, "ring_floor: %s: %s\n", what, strerror(-rc));
    exit(1);
}

static struct io_uring_sqe *next_entry(void)
{
    if (io_uring_sq_space_left(&ring) == 0)
        require(io_uring_submit(&ring), "submit");
    return io_uring_get_sqe(&ring);
}

static void release_buffer(uint16_t buffer)
{
    io_uring_buf_ring_add(free_buffers, buffers[buffer], BUFFER_BYTES, buffer,
                          io_uring_buf_ring_mask(BUFFER_COUNT), 0);
    io_uring_buf_ring_advance(free_buffers, 1);
}

static void start_accepting(int listener)
{
    struct io_uring_sqe *entry = next_entry();

    io_uring_prep_multishot_accept(entry, listener, NULL, NULL, 0);
    entry->user_data = (union operation){.kind = OPERATION_ACCEPT}.bits;
}

static void start_receiving(int fd)
{
    struct io_uring_sqe *entry = next_entry();

    io_uring_prep_recv_multishot(entry, fd, NULL, 0, 0);
    entry->flags = IOSQE_BUFFER_SELECT | IOSQE_FIXED_FILE;
    entry->buf_group = 0;
    entry->user_data =
        (union operation){.kind = OPERATION_RECEIVE, .fd = (uint16_t)fd}.bits;
}

static void add_socket(int fd, int peer)
{
    require(fd < SOCKET_MAX ? 0 : -EMFILE, "accept");
    set_option(fd, IPPROTO_TCP, TCP_NODELAY, 1);
    require(io_uring_register_files_update(&ring, (unsigned)fd, &fd, 1), "register");
    peers[fd] = peer;
    has_ended[fd] = false;
    start_receiving(fd);
}

static void on_accepted(int client, const struct sockaddr_in *address)
{
    const int upstream = socket(AF_INET, SOCK_STREAM, 0);

    if (upstream < 0 ||
        connect(upstream, (const struct sockaddr *)address, sizeof *address) != 0)
        require(-errno, "connect");
    add_socket(client, upstream);
    add_socket(upstream, client);
}

/* The shutdown ends the peer's receive. The pair is closed when both have ended. */
static void on_ended(int fd)
{
    const int pair[] = {fd, peers[fd]}, none = -1;

    has_ended[fd] = true;
    shutdown(pair[1], SHUT_RDWR);
    if (!has_ended[pair[1]])
        return;
    require(io_uring_submit(&ring), "submit"); /* queued sends still name the pair */
    for (size_t i = 0; i < 2; i++) {
        io_uring_register_files_update(&ring, (unsigned)pair[i], &none, 1);
        close(pair[i]);
    }
}

static void on_received(int fd, const struct io_uring_cqe *completion)
{
    if (completion->res > 0) {
        const union operation send = {
            .kind = OPERATION_SEND,
            .fd = (uint16_t)peers[fd],
            .buffer = (uint16_t)(completion->flags >> IORING_CQE_BUFFER_SHIFT),
            .size = (uint16_t)completion->res};
        struct io_uring_sqe *entry = next_entry();
        io_uring_prep_send(entry, send.fd, buffers[send.buffer], send.size,
                           MSG_DONTWAIT | MSG_NOSIGNAL);
        entry->flags = IOSQE_FIXED_FILE;
        entry->user_data = send.bits;
    }
    if ((completion->flags & IORING_CQE_F_MORE) != 0)
        return;
    if (completion->res > 0 || completion->res == -ENOBUFS)
        start_receiving(fd);
    else
        on_ended(fd);
}

static void open_ring(void)
{
    const size_t page_bytes = (size_t)sysconf(_SC_PAGESIZE);

    require(io_uring_queue_init(512, &ring,
                                IORING_SETUP_SINGLE_ISSUER | IORING_SETUP_DEFER_TASKRUN),
            "set up a ring");
    require(io_uring_register_files_sparse(&ring, SOCKET_MAX), "register descriptors");
    free_buffers = aligned_alloc(page_bytes, page_bytes);
    _Static_assert(BUFFER_COUNT * sizeof(struct io_uring_buf) <= 4096, "one page");
    if (free_buffers == NULL)
        abort();
    io_uring_buf_ring_init(free_buffers);
    struct io_uring_buf_reg registration = {.ring_addr = (uintptr_t)free_buffers,
                                            .ring_entries = BUFFER_COUNT};
    require(io_uring_register_buf_ring(&ring, &registration, 0), "register buffers");
    for (unsigned i = 0; i < BUFFER_COUNT; i++)
        release_buffer((uint16_t)i);
}

int main(int argc, char **argv)
{
    if (argc != 3) {
        fprintf(stderr, "usage: ring_floor PORT UPSTREAM_PORT\n");
        return 2;
    }
    signal(SIGPIPE, SIG_IGN);
    open_ring();
    const struct sockaddr_in upstream_address = loopback(atoi(argv[2]));
    const int listener = listen_on(atoi(argv[1]));
    start_accepting(listener);
    for (unsigned send_count = 0;;) {
        /* Sends complete during the submission, so wait for one completion more. */
        const int rc = io_uring_submit_and_wait(&ring, send_count + 1);
        struct io_uring_cqe *completion;

        require(rc == -EINTR ? 0 : rc, "wait");
        while (io_uring_peek_cqe(&ring, &completion) == 0) {
            const union operation operation = {.bits = completion->user_data};
            if (operation.kind == OPERATION_RECEIVE) {
                send_count += completion->res > 0;
                on_received(operation.fd, completion);
            } else if (operation.kind == OPERATION_SEND) {
                send_count--;
                release_buffer(operation.buffer);
                if (completion->res != operation.size)
                    shutdown(operation.fd, SHUT_RDWR);
            } else {
                require(completion->res, "accept");
                on_accepted(completion->res, &upstream_address);
                if ((completion->flags & IORING_CQE_F_MORE) == 0)
                    start_accepting(listener);
            }
            io_uring_cqe_seen(&ring, completion);
        }
    }
}
