/* Paths that no resource may read or write: the node's data, settings and backups, and the
 * kernel's files about the process. Paths in resources come from remote admins, whereas
 * these files belong to the machine's operator. One list per process. Blocking; any
 * thread. */
#ifndef GW_BASE_PATH_DENYLIST_H
#define GW_BASE_PATH_DENYLIST_H

#include "base/error.h"

#include <sys/types.h>

/* Sets the denied files and directory trees. The list ends with NULL and is borrowed until
 * exit. Call it before any thread starts. */
void path_denylist_set(const char *const *paths);
/* Returns GW_FORBIDDEN if `real`, which is `path` with links resolved, is denied. */
enum result path_denylist_check(const char *path, const char *real, struct error *err);
/* open(2) for a path from a resource. Fails with GW_FORBIDDEN, GW_NOT_FOUND or GW_IO. */
enum result path_denylist_open(const char *path, int flags, mode_t mode, int *ret_fd,
                               struct error *err);
/* Connects the UNIX socket `fd` to a path that a resource names. Returns 0, EPERM if the
 * socket file is off limits, or another errno value. Needs /proc. */
int path_denylist_connect(int fd, const char *path);

#endif
