/* The path is resolved first. It is then opened one component at a time without following
 * links, and permissions are read from the descriptors. So a link that is swapped in after
 * the checks makes the open fail. */
#include "base/node_file.h"

#include "base/path_denylist.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <sys/vfs.h>
#include <unistd.h>

static const struct slice *allowed;
static size_t allowed_count;
static bool is_limited;

void node_file_limit(const struct slice *directories, size_t count)
{
    allowed = directories;
    allowed_count = count;
    is_limited = true;
}

static enum result fail_errno(const char *path, int number, struct error *err)
{
    return error_set(err, number == ENOENT ? GW_NOT_FOUND : GW_IO, "open '%s': %s", path,
                     strerror(number));
}

static bool is_within(const char *real, const char *directory)
{
    const size_t size = strcmp(directory, "/") == 0 ? 0 : strlen(directory);

    return strncmp(real, directory, size) == 0 && (real[size] == '/' || real[size] == '\0');
}

static bool is_allowed(const char *real)
{
    char listed[PATH_MAX], directory[PATH_MAX];

    for (size_t i = 0; i < allowed_count; i++) {
        snprintf(listed, sizeof listed, "%.*s", SLICE_ARG(allowed[i]));
        if (is_within(real, realpath(listed, directory) != NULL ? directory : listed))
            return true;
    }
    return !is_limited;
}

static bool is_kernel_file(const char *real)
{
    struct statfs mounted;

    return is_within(real, "/proc") || is_within(real, "/sys") || is_within(real, "/dev") ||
           (statfs(real, &mounted) == 0 && mounted.f_type == SYSFS_MAGIC);
}

/* Resolves as much of the path as exists and appends the next name. A missing file is then
 * rejected like an existing one, so errors do not reveal a private directory's contents.
 * Returns 0, or the errno value for the whole path. */
static int resolve(const char *path, char real[PATH_MAX])
{
    char part[PATH_MAX], *slash;

    if (realpath(path, real) != NULL)
        return 0;
    const int number = errno;
    snprintf(part, sizeof part, "%s%s", path[0] == '/' ? "/" : "./", path);
    while ((slash = strrchr(part, '/')) != NULL) {
        *slash = '\0';
        if (realpath(slash == part ? "/" : part, real) != NULL) {
            const size_t size = strcmp(real, "/") == 0 ? 0 : strlen(real);
            snprintf(real + size, PATH_MAX - size, "/%s", slash + 1);
            return number;
        }
    }
    snprintf(real, PATH_MAX, "/");
    return number;
}

/* Opens the directory that holds `real`, and points *ret_name at the last component. */
static enum result open_parent(const char *path, const char *real, enum node_file_use use,
                               int *ret_fd, const char **ret_name, struct error *err)
{
    const int flags = O_PATH | O_DIRECTORY | O_NOFOLLOW | O_CLOEXEC;
    const char *name = real + 1, *slash;
    char component[NAME_MAX + 1];
    struct stat info;
    int fd = open("/", flags);

    while (fd >= 0) {
        if (use == NODE_FILE_SERVED &&
            (fstat(fd, &info) != 0 || !(info.st_mode & S_IXOTH))) {
            close(fd);
            return error_set(
                err, GW_FORBIDDEN,
                "'%s' is not readable by everyone: directory '%.*s' is closed to "
                "other users; move the file to a public directory",
                path, (int)(name - real), real);
        }
        if ((slash = strchr(name, '/')) == NULL) {
            *ret_fd = fd;
            *ret_name = *name == '\0' ? "." : name;
            return GW_OK;
        }
        snprintf(component, sizeof component, "%.*s", (int)(slash - name), name);
        const int inner = openat(fd, component, flags), number = errno;
        close(fd);
        errno = number;
        fd = inner;
        name = slash + 1;
    }
    return fail_errno(path, errno, err);
}

static enum result check_mode(const char *path, mode_t mode, enum node_file_use use,
                              struct error *err)
{
    if (!S_ISREG(mode))
        return error_set(err, use == NODE_FILE_SERVED ? GW_FORBIDDEN : GW_IO,
                         "'%s' is not a regular file", path);
    if (use == NODE_FILE_SERVED && !(mode & S_IROTH))
        return error_set(err, GW_FORBIDDEN,
                         "'%s' is not readable by everyone: run chmod o+r if it is public",
                         path);
    return GW_OK;
}

/* The mode is checked twice: opening a device can have effects, and the name may lead to
 * another file by the time it is opened. */
static enum result open_file(const char *path, int parent_fd, const char *name,
                             enum node_file_use use, int *ret_fd, struct error *err)
{
    struct stat info;

    if (fstatat(parent_fd, name, &info, AT_SYMLINK_NOFOLLOW) != 0)
        return fail_errno(path, errno, err);
    if (check_mode(path, info.st_mode, use, err) != GW_OK)
        return err->code;
    const int fd =
        openat(parent_fd, name, O_RDONLY | O_NONBLOCK | O_NOFOLLOW | O_CLOEXEC | O_NOCTTY);
    if (fd < 0)
        return fail_errno(path, errno, err);
    const enum result result = fstat(fd, &info) == 0
                                   ? check_mode(path, info.st_mode, use, err)
                                   : fail_errno(path, errno, err);
    if (result == GW_OK)
        *ret_fd = fd;
    else
        close(fd);
    return result;
}

enum result node_file_open(const char *path, enum node_file_use use, int *ret_fd,
                           struct error *err)
{
    char real[PATH_MAX];
    const char *name = NULL;
    int parent_fd = -1;
    const int unresolved = resolve(path, real);

    if (use == NODE_FILE_SERVED && is_kernel_file(real))
        return error_set(err, GW_FORBIDDEN,
                         "'%s' is in /proc, /sys or /dev, whose files are never served",
                         path);
    if (!is_allowed(real))
        return error_set(err, GW_FORBIDDEN,
                         "'%s' is outside of nodeFiles.directories in gwd.yaml", path);
    if (path_denylist_check(path, real, err) != GW_OK ||
        open_parent(path, real, use, &parent_fd, &name, err) != GW_OK)
        return err->code;
    const enum result result = unresolved != 0
                                   ? fail_errno(path, unresolved, err)
                                   : open_file(path, parent_fd, name, use, ret_fd, err);
    close(parent_fd);
    return result;
}

enum result node_file_check(const char *path, enum node_file_use use, struct error *err)
{
    int fd = -1;
    const enum result result = node_file_open(path, use, &fd, err);

    if (result == GW_OK)
        close(fd);
    return result;
}
