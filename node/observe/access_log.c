/* One ring for each worker (byte_ring.h), and one thread that writes them all.
 *
 * The thread sleeps until a worker adds a line to an empty ring and wakes it. It then waits
 * briefly for more lines, and writes them.
 *
 * To a pipe or a terminal it writes only what fits at once (PIPE_BUF), after poll reports
 * space. A slow reader delays this thread, and then the rings fill. A write can still
 * block: on a stalled file, or when another writer took the space in a shared pipe.
 * Therefore no other thread waits for this one without a time limit. */
#include "node/observe/access_log.h"

#include "base/log.h"
#include "base/path_denylist.h"
#include "base/time.h"
#include "node/observe/byte_ring.h"

#include <errno.h>
#include <fcntl.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <sys/eventfd.h>
#include <sys/stat.h>
#include <time.h>
#include <unistd.h>

#define RING_BYTES      ((uint64_t)1 << 20)
#define BATCH_MS        20u
#define CHECK_MS        1000u /* between checks that the file is still in place */
#define STALL_MS        100u
#define LAST_MS         1000u /* at shutdown, for a reader that has stalled */
#define CLOSE_ROUND_S   2     /* without a completed write; longer than LAST_MS */
#define CLOSE_ROUNDS    5
#define REPORT_EVERY_MS 10000u
#define PATH_SIZE       4096u

struct ring {
    struct byte_ring byte_ring;
    _Atomic uint64_t lost; /* written by both threads, rarely */
};

struct access_log {
    struct ring *rings;
    unsigned ring_max;
    _Atomic unsigned ring_count; /* rings below this index may hold lines */
    int wake_fd;
    pthread_t thread;
    atomic_bool is_over;
    uint64_t over_ms;        /* log thread only: when it was told to stop */
    _Atomic uint64_t writes; /* completed; shows progress to access_log_close() */

    pthread_mutex_t lock; /* guards the following fields */
    char wanted[PATH_SIZE];
    unsigned wanted_number;

    /* Log thread only. */
    char path[PATH_SIZE]; /* empty: standard output */
    unsigned number;
    int fd;               /* -1: not open */
    bool is_regular_file; /* a regular file: no polling, no splitting of writes */
    bool is_torn;         /* the last line was written only in part */
    uint64_t checked_ms, reported_ms;
};

/* ---- the destination ---- */

static void report_failure(struct access_log *log, const char *event, const char *why,
                           const char *message)
{
    uint64_t now_ms = time_monotonic_ms();
    if (log->reported_ms != 0 && now_ms - log->reported_ms < REPORT_EVERY_MS)
        return;
    log->reported_ms = now_ms;
    log_event(LOG_ERROR, "access_log", event,
              LOG_STR("to", log->path[0] == '\0' ? "stdout" : log->path),
              LOG_STR("why", why), LOG_MESSAGE(message));
}

static void close_target(struct access_log *log)
{
    if (log->fd > STDOUT_FILENO)
        close(log->fd);
    log->fd = -1;
    log->is_torn = false;
}

static void open_target(struct access_log *log)
{
    struct stat stat;
    struct error err;
    if (log->path[0] == '\0') {
        log->fd = STDOUT_FILENO;
    } else if (path_denylist_open(log->path, O_WRONLY | O_APPEND | O_CREAT, 0640, &log->fd,
                                  &err) != GW_OK) {
        report_failure(log, "access log not opened", err.text,
                       "the access log could not be opened");
        return;
    }
    log->is_regular_file = fstat(log->fd, &stat) == 0 && S_ISREG(stat.st_mode);
}

/* Whether the file was renamed or removed, as by log rotation. */
static bool is_moved(const struct access_log *log)
{
    struct stat here, there;
    return log->fd > STDOUT_FILENO && fstat(log->fd, &here) == 0 &&
           (stat(log->path, &there) != 0 || here.st_ino != there.st_ino ||
            here.st_dev != there.st_dev);
}

static void find_target(struct access_log *log)
{
    uint64_t now_ms = time_monotonic_ms();
    pthread_mutex_lock(&log->lock);
    const bool is_changed = log->number != log->wanted_number;
    if (is_changed) {
        memcpy(log->path, log->wanted, sizeof log->path);
        log->number = log->wanted_number;
        log->checked_ms = log->reported_ms = 0;
    }
    pthread_mutex_unlock(&log->lock);
    if (is_changed)
        close_target(log); /* outside the lock: close() may block */
    if (log->checked_ms != 0 && now_ms - log->checked_ms < CHECK_MS)
        return;
    log->checked_ms = now_ms;
    if (is_moved(log))
        close_target(log);
    if (log->fd < 0)
        open_target(log);
}

/* ---- writing ---- */

/* False: the reader has stalled and the deadline has passed. */
static bool wait_writable(struct access_log *log)
{
    while (!log->is_regular_file) {
        struct pollfd poll_fd = {.fd = log->fd, .events = POLLOUT};
        if (poll(&poll_fd, 1, STALL_MS) > 0)
            return true;
        if (!atomic_load(&log->is_over))
            continue;
        uint64_t now_ms = time_monotonic_ms();
        if (log->over_ms == 0)
            log->over_ms = now_ms;
        if (now_ms - log->over_ms >= LAST_MS)
            return false;
    }
    return true;
}

/* The size of the next write, in whole lines. */
static size_t piece_of(const struct access_log *log, struct slice bytes)
{
    if (log->is_regular_file || bytes.size <= ACCESS_LOG_LINE_MAX)
        return bytes.size;
    size_t size = ACCESS_LOG_LINE_MAX;
    while (size > 0 && bytes.data[size - 1] != '\n')
        size--;
    return size;
}

/* Returns how many lines were lost. */
static uint64_t write_out(struct access_log *log, struct slice bytes)
{
    bool is_within = false; /* part of a line is written, as on a full disk */
    while (bytes.size > 0) {
        if (log->fd < 0 || !wait_writable(log))
            break;
        if (log->is_torn) {
            if (write(log->fd, "\n", 1) != 1)
                break;
            log->is_torn = false;
        }
        ssize_t written = write(log->fd, bytes.data, piece_of(log, bytes));
        if (written < 0 && (errno == EINTR || errno == EAGAIN))
            continue;
        if (written <= 0) {
            report_failure(log, "access log not written", strerror(errno),
                           "the access log could not be written");
            log->is_torn = is_within;
            break;
        }
        log->writes++;
        is_within = bytes.data[written - 1] != '\n';
        bytes = slice_from(bytes, (size_t)written);
    }
    return byte_ring_count(bytes);
}

/* Writes only the lines that are in the ring now, so that other rings get their turn. */
static void drain(struct access_log *log, struct ring *ring)
{
    uint64_t head = byte_ring_head(&ring->byte_ring), end;
    struct slice lines;
    while ((lines = byte_ring_lines(&ring->byte_ring, head, &end)).size > 0) {
        uint64_t lost = write_out(log, lines);
        if (lost > 0)
            atomic_fetch_add(&ring->lost, lost);
        byte_ring_free(&ring->byte_ring, end);
    }
}

static bool is_empty(struct access_log *log)
{
    for (unsigned i = 0; i < log->ring_count; i++)
        if (!byte_ring_is_empty(&log->rings[i].byte_ring))
            return false;
    return true;
}

static void *run(void *argument)
{
    static const struct timespec rest = {.tv_nsec = BATCH_MS * 1000000l};
    struct access_log *log = argument;
    for (;;) {
        bool is_over = atomic_load(&log->is_over);
        if (!is_empty(log)) {
            find_target(log);
            for (unsigned i = 0; i < log->ring_count; i++)
                drain(log, &log->rings[i]);
        }
        if (is_over) {
            close_target(log);
            return NULL;
        }
        struct pollfd poll_fd = {.fd = log->wake_fd, .events = POLLIN};
        uint64_t count;
        if (is_empty(log))
            poll(&poll_fd, 1, -1);
        ssize_t got = read(log->wake_fd, &count, sizeof count); /* does not wait */
        (void)got;
        if (!atomic_load(&log->is_over))
            nanosleep(&rest, NULL);
    }
}

/* ---- any thread ---- */

static void wake(struct access_log *log)
{
    uint64_t one = 1;
    ssize_t written = write(log->wake_fd, &one, sizeof one);
    (void)written; /* fails only if it is readable already */
}

static void log_free(struct access_log *log)
{
    for (unsigned i = 0; log->rings != NULL && i < log->ring_max; i++)
        byte_ring_close(&log->rings[i].byte_ring);
    free(log->rings);
    if (log->wake_fd >= 0)
        close(log->wake_fd);
    pthread_mutex_destroy(&log->lock);
    free(log);
}

enum result access_log_open(unsigned writers, struct access_log **ret_log,
                            struct error *err)
{
    struct access_log *log = calloc(1, sizeof *log);
    sigset_t all, before;
    if (log == NULL)
        return error_set(err, GW_NO_MEMORY, "open the access log");
    pthread_mutex_init(&log->lock, NULL);
    log->fd = -1;
    log->wake_fd = eventfd(0, EFD_CLOEXEC | EFD_NONBLOCK);
    log->ring_max = writers;
    log->rings = aligned_alloc(64, writers * sizeof *log->rings);
    if (log->wake_fd < 0 || log->rings == NULL)
        goto fail;
    memset(log->rings, 0, writers * sizeof *log->rings);
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    int rc = pthread_create(&log->thread, NULL, run, log);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (rc != 0)
        goto fail;
    *ret_log = log;
    return GW_OK;

fail:
    log_free(log);
    return error_set(err, GW_NO_MEMORY, "open the access log");
}

bool access_log_add(struct access_log *log, unsigned writer)
{
    if (writer >= log->ring_max)
        return false;
    if (!byte_ring_open(&log->rings[writer].byte_ring, RING_BYTES))
        return false;
    if (writer >= atomic_load(&log->ring_count))
        atomic_store(&log->ring_count, writer + 1);
    return true;
}

/* False: the thread is blocked, or its reader is too slow to wait for. */
static bool join_thread(struct access_log *log)
{
    for (unsigned round = 0; round < CLOSE_ROUNDS; round++) {
        const uint64_t writes = log->writes;
        struct timespec until;
        clock_gettime(CLOCK_REALTIME, &until);
        until.tv_sec += CLOSE_ROUND_S;
        if (pthread_timedjoin_np(log->thread, NULL, &until) == 0)
            return true;
        if (log->writes == writes)
            break;
    }
    return false;
}

void access_log_close(struct access_log *log)
{
    if (log == NULL)
        return;
    atomic_store(&log->is_over, true);
    wake(log);
    if (join_thread(log))
        log_free(log);
    else
        pthread_detach(log->thread); /* it keeps `log` until the process exits */
}

void access_log_target(struct access_log *log, struct slice file)
{
    if (file.size >= PATH_SIZE)
        return;
    pthread_mutex_lock(&log->lock);
    if (!slice_equal(slice_from_string(log->wanted), file)) {
        memset(log->wanted, 0, sizeof log->wanted);
        if (file.size > 0)
            memcpy(log->wanted, file.data, file.size);
        log->wanted_number++;
    }
    pthread_mutex_unlock(&log->lock);
}

bool access_log_put(struct access_log *log, unsigned writer, struct slice line)
{
    struct ring *ring = &log->rings[writer];
    enum byte_ring_result result = line.size > ACCESS_LOG_LINE_MAX
                                       ? BYTE_RING_FULL
                                       : byte_ring_put(&ring->byte_ring, line);
    if (result == BYTE_RING_FULL)
        atomic_fetch_add(&ring->lost, 1);
    if (result == BYTE_RING_WAKE)
        wake(log);
    return result != BYTE_RING_FULL;
}

uint64_t access_log_take_lost(struct access_log *log, unsigned writer)
{
    struct ring *ring = &log->rings[writer];
    if (atomic_load_explicit(&ring->lost, memory_order_relaxed) == 0)
        return 0;
    return atomic_exchange(&ring->lost, 0);
}
