/* What no resource may name, to read or to write: the node's data, settings and backups,
 * and what the kernel tells of the process. Paths in resources come from afar; these are
 * for who runs the machine. One list for the process. Blocking; any thread. */
#ifndef GW_BASE_OFF_LIMITS_H
#define GW_BASE_OFF_LIMITS_H

#include "base/error.h"

#include <sys/types.h>

/* Files, and directories with all that is below; NULL ends the list. Borrowed for good.
 * Before there are threads. */
void off_limits_set(const char *const *paths);
/* GW_FORBIDDEN if `real`, which is `path` without links, is off limits. */
enum result off_limits_check(const char *path, const char *real, struct error *err);
/* As open(2), of a path that a resource names. GW_FORBIDDEN, GW_NOT_FOUND, GW_IO. */
enum result off_limits_open(const char *path, int flags, mode_t mode, int *ret_fd,
                            struct error *err);
/* Connects the UNIX socket `fd` to a path that a resource names. Returns 0, EPERM if the
 * socket file is off limits, or another errno value. Needs /proc. */
int off_limits_connect(int fd, const char *path);

#endif
