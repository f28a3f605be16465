#include "node/setup/data_dir_lock.h"

#include "base/dir.h"
#include "pki/ca_history.h"

#include <errno.h>
#include <stdio.h>
#include <sys/file.h>
#include <sys/stat.h>

#define MARKER "setup.incomplete"
#define NEXT_WRITABLE                                                                 \
    "next: run gwd as a user that may write there, or choose another directory with " \
    "--data-dir"

/* Everything that init, join and a failed first start can leave behind. */
static const char *const node_files[] = {
    "identity",  "data.mdb",   "lock.mdb",      "lock",         "clean",    "cluster.key",
    "ca.pem",    "node.pem",   "node.key",      "admin.yaml",   "gwd.yaml", "admin.sock",
    "dns.cache", "jwks.cache", "usage.pending", CA_HISTORY_FILE};

/* keyfile_write() appends a dot and 12 hex digits to the name of its temporary file. */
static bool is_temporary_of(const char *name, const char *file)
{
    const size_t size = strlen(file);

    return strncmp(name, file, size) == 0 && name[size] == '.' &&
           strspn(name + size + 1, "0123456789abcdef") == 12 && name[size + 13] == '\0';
}

static bool is_node_file(const char *name)
{
    for (size_t i = 0; i < sizeof node_files / sizeof node_files[0]; i++)
        if (strcmp(name, node_files[i]) == 0 || is_temporary_of(name, node_files[i]))
            return true;
    return is_temporary_of(name, MARKER);
}

static bool is_ignored(const char *name)
{
    return strcmp(name, ".") == 0 || strcmp(name, "..") == 0 ||
           strcmp(name, "lost+found") == 0 || strcmp(name, MARKER) == 0;
}

/* Like mkdir -p. Returns 0 or an errno. */
static int make_directories(struct data_dir_lock *lock)
{
    const size_t size = strlen(lock->data_dir);
    char path[DIRECTORY_PATH];

    for (size_t end = 1; end <= size; end++) {
        if (end < size && lock->data_dir[end] != '/')
            continue;
        snprintf(path, sizeof path, "%.*s", (int)end, lock->data_dir);
        const bool is_last = end + strspn(lock->data_dir + end, "/") == size;
        if (access(path, F_OK) == 0)
            continue;
        if (mkdir(path, is_last ? 0700 : 0755) != 0 && errno != EEXIST)
            return errno;
        if (lock->first_made_size == 0)
            lock->first_made_size = end;
    }
    return 0;
}

/* rmdir() leaves a directory that is not empty. */
static void remove_made_directories(const struct data_dir_lock *lock)
{
    const size_t size = strlen(lock->data_dir);
    char path[DIRECTORY_PATH];

    for (size_t end = size; lock->first_made_size != 0 && end >= lock->first_made_size;
         end--) {
        if (end < size && lock->data_dir[end] != '/')
            continue;
        snprintf(path, sizeof path, "%.*s", (int)end, lock->data_dir);
        rmdir(path);
    }
}

enum result data_dir_lock_open(struct data_dir_lock *lock, const char *data_dir,
                               bool may_create, struct error *err)
{
    struct stat info;

    *lock = (struct data_dir_lock){.data_dir = data_dir, .fd = -1};
    snprintf(lock->marker, sizeof lock->marker, "%s/" MARKER, data_dir);
    int failure = may_create ? make_directories(lock) : 0;
    if (failure != 0) {
        remove_made_directories(lock);
        return error_set(err, GW_FOREIGN,
                         "cannot create the data directory '%s': %s; " NEXT_WRITABLE,
                         data_dir, strerror(failure));
    }
    int fd = open(data_dir, O_RDONLY | O_DIRECTORY | O_CLOEXEC);
    if (fd < 0)
        return error_set(err, GW_FOREIGN,
                         "cannot open the data directory '%s': %s; " NEXT_WRITABLE,
                         data_dir, strerror(errno));
    failure = flock(fd, LOCK_EX | LOCK_NB) == 0 ? 0 : errno;
    /* No links: the previous holder rolled back and removed the directory. */
    if (failure == EWOULDBLOCK || (fstat(fd, &info) == 0 && info.st_nlink == 0)) {
        close(fd);
        return error_set(err, GW_LOCKED,
                         "data directory '%s' is in use by another gwd that is starting; "
                         "next: stop that process, or choose another --data-dir",
                         data_dir);
    }
    if (failure != 0) {
        close(fd);
        return error_set(err, GW_FOREIGN,
                         "cannot lock the data directory '%s': %s; next: choose a "
                         "--data-dir on a local file system",
                         data_dir, strerror(failure));
    }
    lock->fd = fd;
    return GW_OK;
}

void data_dir_lock_close(struct data_dir_lock *lock)
{
    if (lock->fd < 0)
        return;
    remove_made_directories(lock);
    close(lock->fd);
    lock->fd = -1;
}

static enum result check_empty(const struct data_dir_lock *lock, bool has_marker,
                               struct error *err)
{
    DIR *folder = dir_open(lock->data_dir);
    enum result result = GW_OK;
    const struct dirent *entry;

    if (folder == NULL)
        return error_set(err, GW_IO, "read '%s': %s", lock->data_dir, strerror(errno));
    while (result == GW_OK && (entry = readdir(folder)) != NULL) {
        if (is_ignored(entry->d_name) || (has_marker && is_node_file(entry->d_name)))
            continue;
        result = error_set(err, GW_FOREIGN,
                           "'%s' is not empty (it holds '%s') and has no node identity; "
                           "next: choose an empty directory with --data-dir, or move the "
                           "files away",
                           lock->data_dir, entry->d_name);
    }
    closedir(folder);
    return result;
}

static void remove_node_files(const struct data_dir_lock *lock)
{
    DIR *folder = dir_open(lock->data_dir);
    const struct dirent *entry;

    if (folder == NULL)
        return;
    /* First, so that a crash cannot leave an identity without its data. */
    unlinkat(lock->fd, "identity", 0);
    fsync(lock->fd);
    while ((entry = readdir(folder)) != NULL)
        if (is_node_file(entry->d_name))
            unlinkat(lock->fd, entry->d_name, 0);
    closedir(folder);
    fsync(lock->fd);
}

static enum result write_marker(const struct data_dir_lock *lock, struct error *err)
{
    int fd = openat(lock->fd, MARKER, O_WRONLY | O_CREAT | O_CLOEXEC, 0600);

    if (fd < 0)
        return error_set(err, errno == EACCES || errno == EROFS ? GW_FOREIGN : GW_IO,
                         "cannot write to the data directory '%s': %s; " NEXT_WRITABLE,
                         lock->data_dir, strerror(errno));
    close(fd);
    if (fsync(lock->fd) != 0)
        return error_set(err, GW_IO, "sync '%s': %s", lock->data_dir, strerror(errno));
    return GW_OK;
}

enum result data_dir_lock_begin(struct data_dir_lock *lock, struct error *err)
{
    const bool has_marker = access(lock->marker, F_OK) == 0;

    if (check_empty(lock, has_marker, err) != GW_OK || write_marker(lock, err) != GW_OK)
        return err->code;
    if (has_marker)
        remove_node_files(lock);
    return GW_OK;
}

void data_dir_lock_commit(struct data_dir_lock *lock)
{
    if (unlinkat(lock->fd, MARKER, 0) == 0)
        fsync(lock->fd);
}

void data_dir_lock_roll_back(struct data_dir_lock *lock)
{
    struct error ignored = ERROR_NONE;
    struct stat info;

    /* The marker lets the next start finish the job if this one is interrupted. */
    write_marker(lock, &ignored);
    remove_node_files(lock);
    if (stat(lock->marker, &info) == 0 && info.st_size == 0)
        data_dir_lock_commit(lock);
}
