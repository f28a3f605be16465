/* The `io` setting of gwd.yaml: whether the workers use io_uring. Main thread. */
#ifndef GW_NODE_IO_BACKEND_H
#define GW_NODE_IO_BACKEND_H

#include "node/settings.h"

struct io_ring;

/* Sets *ret_io to the setting, or to epoll if the setting is `auto` and io_uring is not
 * available, and logs the choice. Fails if the setting requires io_uring in vain. */
enum result io_backend_choose(enum settings_io setting, enum settings_io *ret_io,
                              struct error *err);
/* Opens the ring of one worker. *ret_ring is NULL if that worker uses epoll. */
enum result io_backend_open_ring(enum settings_io io, struct io_ring **ret_ring,
                                 struct error *err);

#endif
