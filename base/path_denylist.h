/* What no resource may name, to read or to write: the node's data, settings and backups,
 * and what the kernel tells of the process. Paths in resources come from afar; these are
 * for who runs the machine. One list for the process. Blocking; any thread. */
#ifndef GW_BASE_PATH_DENYLIST_H
#define GW_BASE_PATH_DENYLIST_H

#include "base/error.h"

#include <sys/types.h>

/* Files, and directories with all that is below; NULL ends the list. Borrowed for good.
 * Before there are threads. */
void path_denylist_set(const char *const *paths);
/* GW_FORBIDDEN if `real`, which is `path` without links, is off limits. */
enum result path_denylist_check(const char *path, const char *real, struct error *err);
/* As open(2), of a path that a resource names. GW_FORBIDDEN, GW_NOT_FOUND, GW_IO. */
enum result path_denylist_open(const char *path, int flags, mode_t mode, int *ret_fd,
                               struct error *err);
/* Connects the UNIX socket `fd` to a path that a resource names. Returns 0, EPERM if the
 * socket file is off limits, or another errno value. Needs /proc. */
int path_denylist_connect(int fd, const char *path);

#endif
