/* Replacements for stdout and stderr that escape control characters. */
#include "cli/core/terminal.h"

#include "base/escape.h"
#include "base/fd.h"
#include "cli/core/failure.h"
#include "model/formats/password_mask.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <unistd.h>

#define LINES_KEPT 16

struct stream {
    int fd;
    int failure;           /* errno of the first write that failed; 0: none */
    struct buffer pending; /* an incomplete character; on stderr an incomplete line */
    struct buffer escaped;
};

static struct stream standard_output, standard_error;

/* The number of bytes at the end of `text` that begin a UTF-8 character but do not end
 * it. */
static size_t incomplete_size(struct slice text)
{
    for (size_t size = 1; size <= 3 && size <= text.size; size++) {
        const unsigned char byte = (unsigned char)text.data[text.size - size];
        if ((byte & 0xc0) != 0x80)
            return size < (byte >= 0xf0   ? 4u
                           : byte >= 0xe0 ? 3u
                           : byte >= 0xc0 ? 2u
                                          : 1u)
                       ? size
                       : 0;
    }
    return 0;
}

static size_t incomplete_line_size(struct slice text)
{
    size_t size = 0;

    while (size < text.size && text.data[text.size - size - 1] != '\n')
        size++;
    return size;
}

/* Writes what is pending, except for the last `kept` bytes. */
static bool write_pending(struct stream *stream, size_t kept)
{
    const struct slice text = buffer_slice(&stream->pending);
    const struct slice ready = slice_sub(text, 0, text.size - kept);

    if (ready.size == 0)
        return true;
    if (stream->fd == STDERR_FILENO)
        password_mask(ready, stream->pending.data, ready.size);
    buffer_reset(&stream->escaped);
    escape_controls(&stream->escaped, ready, ESCAPE_KEEP_LINES);
    memmove(stream->pending.data, text.data + ready.size, kept);
    stream->pending.size = kept;
    /* Output with a gap could pass for complete, so nothing follows a failed write. */
    if (stream->failure != 0 && stream->fd == STDOUT_FILENO)
        return false;
    if (!stream->escaped.failed && fd_write_all(stream->fd, buffer_slice(&stream->escaped)))
        return true;
    stream->failure = errno;
    return false;
}

/* Returns 0 on failure, as fopencookie(3) requires. */
static ssize_t stream_write(void *cookie, const char *data, size_t size)
{
    struct stream *stream = cookie;

    if (!buffer_append(&stream->pending, data, size))
        return 0;
    /* stdio may split a URL over two writes, so passwords are masked in whole lines. */
    const struct slice text = buffer_slice(&stream->pending);
    const size_t kept =
        stream->fd == STDERR_FILENO ? incomplete_line_size(text) : incomplete_size(text);
    return write_pending(stream, kept) ? (ssize_t)size : 0;
}

void terminal_flush_stderr(void)
{
    write_pending(&standard_error, 0);
}

static void replace(FILE **file, struct stream *stream, int fd, int buffering)
{
    stream->fd = fd;
    buffer_init(&stream->pending, 0);
    buffer_init(&stream->escaped, 0);
    FILE *escaping =
        fopencookie(stream, "w", (cookie_io_functions_t){.write = stream_write});
    if (escaping == NULL)
        return; /* out of memory: the command will report that */
    setvbuf(escaping, NULL, buffering, BUFSIZ);
    *file = escaping;
}

void terminal_init(void)
{
    /* A socket or a file must not take the number of a closed standard stream. Writes to
     * these read-only descriptors fail, as they would have. */
    for (int fd = STDIN_FILENO; fd <= STDERR_FILENO; fd++)
        if (fcntl(fd, F_GETFD) < 0)
            open("/dev/null", fd == STDIN_FILENO ? O_WRONLY : O_RDONLY);
    replace(&stdout, &standard_output, STDOUT_FILENO,
            isatty(STDOUT_FILENO) ? _IOLBF : _IOFBF);
    replace(&stderr, &standard_error, STDERR_FILENO, _IONBF);
}

int terminal_finish(void)
{
    const bool is_flushed = fflush(stdout) == 0 && !ferror(stdout);

    terminal_flush_stderr();
    /* NFS reports a full disk when the file is closed. */
    if (is_flushed && close(STDOUT_FILENO) == 0)
        return EXIT_OK;
    const int cause = standard_output.failure != 0 ? standard_output.failure : errno;
    if (cause == EPIPE)
        return EXIT_ERROR; /* as in `gwctl get route | head`: no message is wanted */
    return fail(GW_FAILED, NULL, "cannot write to standard output: %s", strerror(cause));
}

void terminal_control(int fd, const char *sequence)
{
    if (fd == STDOUT_FILENO)
        fflush(stdout);
    else
        terminal_flush_stderr();
    fd_write_all(fd, slice_from_string(sequence));
}

struct slice terminal_line(struct slice text)
{
    static struct buffer lines[LINES_KEPT];
    static size_t next;

    if (!escape_is_needed(text))
        return text;
    struct buffer *line = &lines[next++ % LINES_KEPT];
    buffer_deinit(line);
    buffer_init(line, 0);
    escape_controls(line, text, ESCAPE_ONE_LINE);
    return buffer_slice(line);
}
