/* Blocking writes to a file descriptor. Any thread. */
#ifndef GW_BASE_FD_H
#define GW_BASE_FD_H

#include "base/slice.h"

/* Writes all of `bytes`. It also waits if the descriptor is non-blocking, which another
 * process may have made a shared pipe or terminal. False: see errno. */
bool fd_write_all(int fd, struct slice bytes);

#endif
