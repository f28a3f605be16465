/* Two buffers: lines are appended to one while the writer writes the other. The lock is
 * held for a copy or a swap, never for I/O.
 *
 * The writer uses blocking writes. O_NONBLOCK would change the descriptor for every process
 * that shares it, and has no effect on regular files. */
#include "base/log_queue.h"

#include "base/fd.h"
#include "base/log.h"
#include "base/time.h"

#include <limits.h>
#include <poll.h>
#include <pthread.h>
#include <signal.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>
#include <unistd.h>

#define FLUSH_STALL_MS 1000
#define FLUSH_MAX_MS   5000

static struct {
    pthread_mutex_t lock;
    pthread_cond_t has_lines;
    char *pending; /* under the lock, as is its size */
    size_t pending_bytes;
    atomic_bool is_running;
    _Atomic uint64_t unwritten_bytes; /* in both buffers */
    _Atomic uint64_t dropped;
} queue = {.lock = PTHREAD_MUTEX_INITIALIZER, .has_lines = PTHREAD_COND_INITIALIZER};

static char buffers[2][LOG_QUEUE_BYTES];

/* ---- the writer ---- */

static uint64_t count_lines(struct slice bytes)
{
    uint64_t count = 0;

    for (size_t i = 0; i < bytes.size; i++)
        count += bytes.data[i] == '\n';
    return count;
}

/* Whole lines of at most PIPE_BUF bytes, which a pipe does not interleave with the access
 * log or with another process. */
static struct slice next_piece(struct slice bytes)
{
    if (bytes.size <= PIPE_BUF)
        return bytes;
    const char *end = memrchr(bytes.data, '\n', PIPE_BUF);
    return slice_of(bytes.data, end == NULL ? PIPE_BUF : (size_t)(end - bytes.data) + 1);
}

static bool write_piece(struct slice piece)
{
    if (fd_write_all(STDERR_FILENO, piece))
        return true;
    queue.dropped += count_lines(piece);
    return false;
}

static struct slice take_pending(void)
{
    pthread_mutex_lock(&queue.lock);
    while (queue.pending_bytes == 0)
        pthread_cond_wait(&queue.has_lines, &queue.lock);
    const struct slice lines = slice_of(queue.pending, queue.pending_bytes);
    queue.pending = queue.pending == buffers[0] ? buffers[1] : buffers[0];
    queue.pending_bytes = 0;
    pthread_mutex_unlock(&queue.lock);
    return lines;
}

/* The report is written directly, because the queue may be full again. */
static void report_dropped(uint64_t *reported)
{
    const uint64_t dropped = queue.dropped;
    char line[LOG_LINE_SIZE];

    if (dropped == *reported)
        return;
    const struct log_pair pairs[] = {
        LOG_U64("count", dropped - *reported),
        LOG_STR("why", "standard error was not read in time, or could not be written"),
        LOG_MESSAGE("some log lines were dropped"),
        {.key = NULL}};
    if (write_piece(log_format_line(line, LOG_WARN, "main", "log lines dropped", pairs)))
        *reported = dropped;
}

static void *run_writer(void *unused)
{
    uint64_t reported = 0;

    for (;;) {
        struct slice lines = take_pending();
        while (lines.size > 0) {
            const struct slice piece = next_piece(lines);
            lines = slice_from(lines, piece.size);
            if (write_piece(piece) && lines.size == 0)
                report_dropped(&reported);
            queue.unwritten_bytes -= piece.size;
        }
    }
    return unused;
}

/* ---- any thread ---- */

void log_queue_put(struct slice line)
{
    if (!queue.is_running) {
        write_piece(line);
        return;
    }
    pthread_mutex_lock(&queue.lock);
    if (line.size <= LOG_QUEUE_BYTES - queue.pending_bytes) {
        memcpy(queue.pending + queue.pending_bytes, line.data, line.size);
        queue.pending_bytes += line.size;
        queue.unwritten_bytes += line.size;
    } else {
        queue.dropped++;
    }
    pthread_mutex_unlock(&queue.lock);
    pthread_cond_signal(&queue.has_lines);
}

void log_queue_flush(void)
{
    const uint64_t started_ms = time_monotonic_ms();
    uint64_t progress_ms = started_ms, before = queue.unwritten_bytes;

    while (queue.is_running && before > 0) {
        poll(NULL, 0, 1);
        const uint64_t now_ms = time_monotonic_ms(), left = queue.unwritten_bytes;
        if (left < before)
            progress_ms = now_ms;
        before = left;
        if (now_ms - progress_ms >= FLUSH_STALL_MS || now_ms - started_ms >= FLUSH_MAX_MS)
            return;
    }
}

uint64_t log_queue_dropped(void)
{
    return queue.dropped;
}

/* ---- the process ---- */

/* What libraries and assert() print to `stderr`. */
static ssize_t write_stream(void *cookie, const char *data, size_t size)
{
    struct slice rest = slice_of(data, size);

    (void)cookie;
    while (rest.size > 0) {
        const size_t end = slice_find_byte(rest, '\n');
        const struct slice line = end == SIZE_MAX ? rest : slice_sub(rest, 0, end + 1);
        log_queue_put(line);
        rest = slice_from(rest, line.size);
    }
    return (ssize_t)size;
}

/* SA_RESETHAND has restored the default action, which ends the process on return. */
static void on_fatal_signal(int number)
{
    log_queue_flush();
    raise(number);
}

static void flush_on_fatal_signals(void)
{
    static const int numbers[] = {SIGABRT, SIGSEGV, SIGBUS, SIGFPE, SIGILL};
    const struct sigaction flush = {.sa_handler = on_fatal_signal,
                                    .sa_flags = (int)SA_RESETHAND};

    for (size_t i = 0; i < sizeof numbers / sizeof numbers[0]; i++) {
        struct sigaction before; /* a sanitizer keeps its handler */
        if (sigaction(numbers[i], NULL, &before) == 0 && before.sa_handler == SIG_DFL)
            sigaction(numbers[i], &flush, NULL);
    }
}

/* A forked child has no writer, and may have inherited the lock while it was held. */
static void stop_in_child(void)
{
    queue.is_running = false;
}

enum result log_queue_start(struct error *err)
{
    FILE *stream = fopencookie(NULL, "w", (cookie_io_functions_t){.write = write_stream});
    sigset_t all, before;
    pthread_t writer;

    if (stream == NULL)
        return error_set(err, GW_NO_MEMORY, "start the log writer: out of memory");
    queue.pending = buffers[0];
    sigfillset(&all);
    pthread_sigmask(SIG_SETMASK, &all, &before);
    int rc = pthread_create(&writer, NULL, run_writer, NULL);
    pthread_sigmask(SIG_SETMASK, &before, NULL);
    if (rc != 0) {
        fclose(stream);
        return error_set(err, GW_FAILED, "start the log writer: %s", strerror(rc));
    }
    pthread_detach(writer);
    queue.is_running = true;
    setvbuf(stream, NULL, _IONBF, 0);
    stderr = stream;
    pthread_atfork(NULL, NULL, stop_in_child);
    atexit(log_queue_flush);
    flush_on_fatal_signals();
    return GW_OK;
}
