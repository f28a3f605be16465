/* Files are identified by device and inode, so a link or a second mount cannot bypass the
 * list. All checks come before the open, because closing any descriptor of the store's lock
 * file would release its locks. */
#include "base/path_denylist.h"

#include "base/dir.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <linux/magic.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>
#include <sys/vfs.h>
#include <unistd.h>

static const char *const *places;

/* Resolves links. A file that does not exist yet is resolved through its directory. Returns
 * false and sets errno on failure. */
static bool resolve(const char *path, char out[PATH_MAX])
{
    const char *slash = strrchr(path, '/'), *name = slash == NULL ? path : slash + 1;
    char directory[PATH_MAX];

    if (realpath(path, out) != NULL)
        return true;
    if (errno != ENOENT)
        return false;
    snprintf(directory, sizeof directory, "%.*s.", (int)(name - path), path);
    if (realpath(directory, out) == NULL)
        return false;
    size_t size = strlen(out);
    errno = ENAMETOOLONG;
    return (size_t)snprintf(out + size, PATH_MAX - size, "/%s", name) < PATH_MAX - size;
}

static bool is_same(int directory_fd, const char *path, const struct stat *file)
{
    struct stat other;

    return fstatat(directory_fd, path, &other, 0) == 0 && other.st_dev == file->st_dev &&
           other.st_ino == file->st_ino;
}

static bool is_below(const char *real, const char *place)
{
    char above[PATH_MAX], *slash;
    struct stat info;

    if (stat(place, &info) != 0)
        return false;
    snprintf(above, sizeof above, "%s", real);
    for (; (slash = strrchr(above, '/')) != NULL; *slash = '\0')
        if (is_same(AT_FDCWD, above, &info))
            return true;
    return false;
}

/* A key file may be stored elsewhere and linked from a denied directory. */
static bool is_linked_from(const char *real, const char *place)
{
    const struct dirent *entry;
    struct stat info;
    bool is_linked = false;

    DIR *directory = stat(real, &info) == 0 ? dir_open(place) : NULL;
    if (directory == NULL)
        return false;
    while (!is_linked && (entry = readdir(directory)) != NULL)
        is_linked = is_same(dirfd(directory), entry->d_name, &info);
    closedir(directory);
    return is_linked;
}

static bool is_off_limits(const char *real)
{
    struct statfs mounted;

    for (size_t i = 0; places != NULL && places[i] != NULL; i++)
        if (is_below(real, places[i]) || is_linked_from(real, places[i]))
            return true;
    return statfs(real, &mounted) == 0 && mounted.f_type == PROC_SUPER_MAGIC;
}

void path_denylist_set(const char *const *paths)
{
    places = paths;
}

enum result path_denylist_check(const char *path, const char *real, struct error *err)
{
    if (!is_off_limits(real))
        return GW_OK;
    return error_set(err, GW_FORBIDDEN,
                     "'%s' is reserved for the node: use a file outside its data "
                     "directory, settings and backups",
                     path);
}

enum result path_denylist_open(const char *path, int flags, mode_t mode, int *ret_fd,
                               struct error *err)
{
    char real[PATH_MAX];
    int fd = -1;

    if (resolve(path, real)) {
        if (path_denylist_check(path, real, err) != GW_OK)
            return GW_FORBIDDEN;
        fd = open(real, flags | O_NOFOLLOW | O_CLOEXEC | O_NOCTTY, mode);
    }
    if (fd < 0)
        return error_set(err, errno == ENOENT ? GW_NOT_FOUND : GW_IO, "open '%s': %s", path,
                         strerror(errno));
    *ret_fd = fd;
    return GW_OK;
}

/* The full check reads directories, which is too slow for every connection. So each thread
 * remembers the socket files that passed. Linking or moving a file changes its ctime. */
static int check_socket(int file_fd, const char *fd_path)
{
    static _Thread_local struct approved_socket {
        dev_t device;
        ino_t inode;
        struct timespec changed;
    } approved[64];
    char real[PATH_MAX];
    struct stat info;

    if (fstat(file_fd, &info) != 0)
        return errno;
    struct approved_socket *slot =
        &approved[info.st_ino % (sizeof approved / sizeof approved[0])];
    if (slot->device == info.st_dev && slot->inode == info.st_ino &&
        slot->changed.tv_sec == info.st_ctim.tv_sec &&
        slot->changed.tv_nsec == info.st_ctim.tv_nsec)
        return 0;
    const ssize_t size = readlink(fd_path, real, sizeof real - 1);
    if (size < 0)
        return errno;
    real[size] = '\0';
    if (is_off_limits(real))
        return EPERM;
    /* A second name could be in a directory that was not readable just now. */
    if (info.st_nlink != 1)
        return EMLINK;
    *slot = (struct approved_socket){info.st_dev, info.st_ino, info.st_ctim};
    return 0;
}

/* The path is resolved once, and the connection goes to the file that was checked, so a
 * symbolic link cannot be swapped in between. */
int path_denylist_connect(int fd, const char *path)
{
    struct sockaddr_un address = {.sun_family = AF_UNIX};
    const int file_fd = open(path, O_PATH | O_CLOEXEC);

    if (file_fd < 0)
        return errno;
    snprintf(address.sun_path, sizeof address.sun_path, "/proc/self/fd/%d", file_fd);
    int error = check_socket(file_fd, address.sun_path);
    if (error == 0 && connect(fd, (const struct sockaddr *)&address, sizeof address) != 0)
        error = errno;
    close(file_fd);
    return error;
}
