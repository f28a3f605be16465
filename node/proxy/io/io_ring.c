/* Each operation carries MSG_DONTWAIT, so the kernel completes it during the submission and
 * reports EAGAIN instead of waiting. It starts no worker thread and arms no poll. The
 * completion queue has twice the entries of a submission and is emptied after each, so it
 * cannot overflow.
 *
 * A seccomp filter does not see a ring's operations. The ring is therefore created disabled
 * and restricted before its first use (io_uring_register(2)). */
#include "node/proxy/io/io_ring.h"

#include "base/log.h"

#include <assert.h>
#include <errno.h>
#include <liburing.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <sys/syscall.h>
#include <sys/wait.h>
#include <unistd.h>

#ifdef GW_SANITIZED
/* A sanitizer does not see the kernel use a buffer. This read makes it check the bounds. */
static void check_buffer(const char *data, size_t size)
{
    const volatile char *bytes = data;

    if (size > 0)
        (void)(bytes[0] + bytes[size - 1]);
}
#else
#define check_buffer(data, size) ((void)0)
#endif

struct io_ring {
    struct io_uring queue;
    unsigned batch_min;
    bool has_failed; /* unsubmitted entries may remain, so it is never entered again */
    struct {
        struct msghdr header;
        struct iovec parts[2];
    } messages[IO_RING_TRANSFERS];
};

/* ---- opening ---- */

/* Returns 0 or a negative errno. liburing 2.3 does not export io_uring_enable_rings. */
static int restrict_and_enable(int fd)
{
    /* The list allows no flag of an entry and no further registration. */
    const struct io_uring_restriction allowed[] = {
        {.opcode = IORING_RESTRICTION_SQE_OP, .sqe_op = IORING_OP_RECV},
        {.opcode = IORING_RESTRICTION_SQE_OP, .sqe_op = IORING_OP_SEND},
        {.opcode = IORING_RESTRICTION_SQE_OP, .sqe_op = IORING_OP_SENDMSG},
    };

    if (syscall(SYS_io_uring_register, fd, IORING_REGISTER_RESTRICTIONS, allowed,
                sizeof allowed / sizeof allowed[0]) != 0 ||
        syscall(SYS_io_uring_register, fd, IORING_REGISTER_ENABLE_RINGS, NULL, 0) != 0)
        return -errno;
    return 0;
}

/* Returns 0 or a negative errno. It does not allocate, so a forked child may call it. */
static int open_queue(struct io_uring *queue)
{
    int rc = io_uring_queue_init(IO_RING_TRANSFERS, queue,
                                 IORING_SETUP_R_DISABLED | IORING_SETUP_SUBMIT_ALL);

    if (rc == 0 && (rc = restrict_and_enable(queue->ring_fd)) != 0)
        io_uring_queue_exit(queue);
    return rc;
}

static enum result explain(int error, struct error *err)
{
    const char *cause =
        error == EPERM || error == EACCES
            ? "a seccomp filter, a security module or kernel.io_uring_disabled forbids it"
        : error == ENOSYS ? "the kernel lacks it, or a seccomp filter hides it"
        : error == EINVAL ? "it needs Linux 5.18 or later"
        : error == ENOMEM ? "memory or the limit of locked memory (ulimit -l) is used up"
                          : "the kernel reported an error";

    return error_set(err, GW_FAILED, "io_uring is not available: %s (%s)", cause,
                     strerror(error));
}

enum result io_ring_open(unsigned batch_min, struct io_ring **ret_ring, struct error *err)
{
    struct io_ring *ring = calloc(1, sizeof *ring);
    const int rc = ring == NULL ? -ENOMEM : open_queue(&ring->queue);

    if (rc != 0) {
        free(ring);
        return explain(-rc, err);
    }
    ring->batch_min = batch_min;
    *ret_ring = ring;
    return GW_OK;
}

void io_ring_close(struct io_ring *ring)
{
    if (ring == NULL)
        return;
    io_uring_queue_exit(&ring->queue);
    free(ring);
}

/* ---- the probe ---- */

/* Makes every system call that a worker's ring needs. Returns 0 or an errno value. */
static int try_receive(void)
{
    struct io_uring queue;
    struct io_uring_cqe *completion;
    int pair[2], rc;
    char byte;

    if (socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK, 0, pair) != 0)
        return errno;
    if ((rc = open_queue(&queue)) != 0)
        return -rc;
    io_uring_prep_recv(io_uring_get_sqe(&queue), pair[0], &byte, 1, MSG_DONTWAIT);
    if ((rc = io_uring_submit(&queue)) < 0)
        return -rc;
    /* A kernel that waited for the empty socket would block a worker. */
    if (io_uring_peek_cqe(&queue, &completion) != 0 || completion->res >= 0)
        return EINVAL;
    return completion->res == -EAGAIN ? 0 : -completion->res;
}

enum result io_ring_probe(struct error *err)
{
    /* Shared memory, because the exit status is lost if SIGCHLD is ignored. */
    int *outcome =
        mmap(NULL, sizeof(int), PROT_READ | PROT_WRITE, MAP_SHARED | MAP_ANONYMOUS, -1, 0);

    if (outcome == MAP_FAILED)
        return explain(errno, err);
    *outcome = -1;
    const pid_t child = fork();
    const int fork_error = errno;
    if (child == 0) {
        prctl(PR_SET_DUMPABLE, 0);
        *outcome = try_receive();
        _exit(0);
    }
    while (child > 0 && waitpid(child, NULL, 0) < 0 && errno == EINTR)
        continue;
    const int error = *outcome;
    munmap(outcome, sizeof(int));
    if (child < 0)
        return error_set(
            err, GW_FAILED,
            "io_uring is not available: cannot start a process to test it (%s)",
            strerror(fork_error));
    if (error < 0)
        return error_set(err, GW_FAILED,
                         "io_uring is not available: the process that tested it was "
                         "killed, probably by a seccomp filter");
    return error == 0 ? GW_OK : explain(error, err);
}

/* ---- transfers ---- */

bool io_ring_accepts(const struct io_ring *ring, unsigned count)
{
    return ring != NULL && count >= ring->batch_min && !ring->has_failed;
}

static void fail(struct io_ring *ring, int error)
{
    ring->has_failed = true;
    log_event(LOG_WARN, "proxy", "io_uring failed", LOG_STR("why", strerror(error)),
              LOG_MESSAGE("the kernel rejected an io_uring submission; this worker "
                          "continues with ordinary system calls"));
}

/* Returns the entry for a transfer, or NULL if the transfer is skipped. */
static struct io_uring_sqe *entry_for(struct io_ring *ring, struct transfer *transfer)
{
    assert(!ring->has_failed);
    transfer->result = -EAGAIN;
    if (transfer->fd < 0)
        return NULL;
    check_buffer(transfer->data, transfer->size);
    check_buffer(transfer->tail.iov_base, transfer->tail.iov_len);
    struct io_uring_sqe *entry = io_uring_get_sqe(&ring->queue);
    assert(entry != NULL);
    return entry;
}

/* Submits the prepared entries and stores their results. The kernel takes entries in order,
 * and stops early if it is out of memory. Returns the index of the first transfer that it
 * did not take, or `count`. */
static unsigned submit(struct io_ring *ring, struct transfer *transfers, unsigned count)
{
    const unsigned prepared = io_uring_sq_ready(&ring->queue);
    const int submitted = prepared == 0 ? 0 : io_uring_submit(&ring->queue);
    const unsigned taken = prepared - io_uring_sq_ready(&ring->queue);

    for (unsigned i = 0; i < taken; i++) {
        struct io_uring_cqe *completion;
        int rc;
        do
            rc = io_uring_wait_cqe(&ring->queue, &completion);
        while (rc == -EINTR);
        assert(rc == 0);
        transfers[completion->user_data].result = completion->res;
        io_uring_cqe_seen(&ring->queue, completion);
    }
    if (taken == prepared)
        return count;
    fail(ring, submitted < 0 ? -submitted : ENOMEM);
    unsigned first = 0;
    for (unsigned left = taken; left > 0; first++)
        left -= transfers[first].fd >= 0;
    return first;
}

void io_ring_receive(struct io_ring *ring, struct transfer *transfers, unsigned count)
{
    for (unsigned i = 0; i < count; i++) {
        struct transfer *one = &transfers[i];
        struct io_uring_sqe *entry = entry_for(ring, one);
        if (entry == NULL)
            continue;
        io_uring_prep_recv(entry, one->fd, one->data, one->size, MSG_DONTWAIT);
        io_uring_sqe_set_data64(entry, i);
    }
    for (unsigned i = submit(ring, transfers, count); i < count; i++)
        transfer_receive(&transfers[i], 1, transfers[i].data, transfers[i].size);
}

void io_ring_send(struct io_ring *ring, struct transfer *transfers, unsigned count)
{
    const int flags = MSG_DONTWAIT | MSG_NOSIGNAL;

    for (unsigned i = 0; i < count; i++) {
        struct transfer *one = &transfers[i];
        struct io_uring_sqe *entry = entry_for(ring, one);
        if (entry == NULL)
            continue;
        if (one->tail.iov_len == 0) {
            io_uring_prep_send(entry, one->fd, one->data, one->size, flags);
        } else {
            struct iovec *parts = ring->messages[i].parts;
            parts[0] = (struct iovec){one->data, one->size};
            parts[1] = one->tail;
            ring->messages[i].header = (struct msghdr){.msg_iov = parts, .msg_iovlen = 2};
            io_uring_prep_sendmsg(entry, one->fd, &ring->messages[i].header, flags);
        }
        io_uring_sqe_set_data64(entry, i);
    }
    const unsigned done = submit(ring, transfers, count);
    transfer_send(transfers + done, count - done);
}
