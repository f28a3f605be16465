/* Small files written whole: temporary file, fsync, rename, fsync of the
 * directory. The price is two syncs a file; they are written once. */
#include "pki/keyfile.h"

#include "base/fd.h"
#include "base/text.h"
#include "pki/random.h"

#include <errno.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

static int sync_directory_of(const char *path)
{
    const char *end = strrchr(path, '/');
    char *directory = end == NULL
                          ? strdup(".")
                          : slice_to_string(slice_of(path, (size_t)(end - path) + 1));
    if (directory == NULL) {
        errno = ENOMEM;
        return -1;
    }
    int fd = open(directory, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    free(directory);
    if (fd < 0)
        return -1;
    int rc = fsync(fd);
    int saved = errno;
    close(fd);
    errno = saved;
    return rc;
}

enum result keyfile_write(const char *path, struct slice bytes, mode_t mode,
                          struct error *err)
{
    char *temporary = NULL, suffix[2 * 6 + 1];

    /* Avoids mkostemp: the thread sanitizer sees neither its open nor libuv's close, and
     * would report a race with a loop that had used the same descriptor number. */
    random_hex(suffix, 6);
    if (asprintf(&temporary, "%s.%s", path, suffix) < 0)
        return error_set(err, GW_NO_MEMORY, "write '%s'", path);

    int fd = open(temporary, O_RDWR | O_CREAT | O_EXCL | O_CLOEXEC, 0600);
    if (fd < 0) {
        error_set(err, GW_IO, "write '%s': %s", path, strerror(errno));
        free(temporary);
        return err->code;
    }
    if (fchmod(fd, mode) != 0 || !fd_write_all(fd, bytes) || fsync(fd) != 0) {
        error_set(err, GW_IO, "write '%s': %s", path, strerror(errno));
        close(fd);
        goto fail;
    }
    if (close(fd) != 0 || rename(temporary, path) != 0) {
        error_set(err, GW_IO, "write '%s': %s", path, strerror(errno));
        goto fail;
    }
    free(temporary);
    if (sync_directory_of(path) != 0)
        return error_set(err, GW_IO, "sync the directory of '%s': %s", path,
                         strerror(errno));
    return GW_OK;

fail:
    unlink(temporary);
    free(temporary);
    return err->code;
}

enum result keyfile_rename(const char *from, const char *to, struct error *err)
{
    if (rename(from, to) != 0)
        return error_set(err, GW_IO, "rename '%s' to '%s': %s", from, to, strerror(errno));
    if (sync_directory_of(to) != 0)
        return error_set(err, GW_IO, "sync the directory of '%s': %s", to, strerror(errno));
    return GW_OK;
}

/* Takes `fd`. */
static enum result read_all(int fd, const char *path, size_t limit, struct buffer *out,
                            struct error *err)
{
    enum result result = GW_OK;
    char chunk[4096];
    size_t total = 0;

    for (;;) {
        ssize_t n = read(fd, chunk, sizeof chunk);
        if (n < 0 && errno == EINTR)
            continue;
        if (n < 0)
            result = error_set(err, GW_IO, "read '%s': %s", path, strerror(errno));
        if (n <= 0)
            break;
        total += (size_t)n;
        if (total > limit) {
            result =
                error_set(err, GW_TOO_LARGE, "read '%s': more than %zu bytes", path, limit);
            break;
        }
        if (!buffer_append(out, chunk, (size_t)n)) {
            result = error_set(err, GW_NO_MEMORY, "read '%s': out of memory", path);
            break;
        }
    }
    random_wipe(chunk, sizeof chunk);
    close(fd);
    return result;
}

enum result keyfile_read(const char *path, size_t limit, struct buffer *out,
                         struct error *err)
{
    int fd = open(path, O_RDONLY | O_CLOEXEC);
    if (fd < 0)
        return error_set(err, errno == ENOENT ? GW_NOT_FOUND : GW_IO, "read '%s': %s", path,
                         strerror(errno));
    return read_all(fd, path, limit, out, err);
}

enum result keyfile_read_text(const char *path, size_t limit, struct buffer *out,
                              struct error *err)
{
    const enum result result = keyfile_read(path, limit, out, err);

    if (result != GW_OK)
        return result;
    return text_normalize(out, err) == GW_OK ? GW_OK : error_wrap(err, "read '%s'", path);
}

enum result keyfile_read_named(const char *path, enum node_file_use use, size_t limit,
                               struct buffer *out, struct error *err)
{
    int fd = -1;

    if (node_file_open(path, use, &fd, err) != GW_OK)
        return err->code;
    return read_all(fd, path, limit, out, err);
}
