/* `auto` uses a ring only for the batches that it makes cheaper. `io_uring` uses it for
 * every batch. */
#include "node/io_backend.h"

#include "base/log.h"
#include "node/proxy/io/io_ring.h"

enum result io_backend_choose(enum settings_io setting, enum settings_io *ret_io,
                              struct error *err)
{
    struct error cause = ERROR_NONE;
    const char *why = "gwd.yaml selects it";

    *ret_io = setting;
    if (setting != SETTINGS_IO_EPOLL && io_ring_probe(&cause) != GW_OK) {
        if (setting == SETTINGS_IO_URING)
            return error_set(err, cause.code,
                             "io is 'io_uring', but %s; next: set io to auto in gwd.yaml",
                             cause.text);
        *ret_io = SETTINGS_IO_EPOLL;
        why = cause.text;
    } else if (setting == SETTINGS_IO_AUTO) {
        why = "io is auto, and io_uring is available";
    }
    const bool is_epoll = *ret_io == SETTINGS_IO_EPOLL;
    log_event(LOG_INFO, "main", "io backend",
              LOG_STR("io", is_epoll ? "epoll" : "io_uring"), LOG_STR("why", why),
              LOG_MESSAGE(is_epoll ? "the workers use epoll" : "the workers use io_uring"));
    return GW_OK;
}

enum result io_backend_open_ring(enum settings_io io, struct io_ring **ret_ring,
                                 struct error *err)
{
    struct error cause = ERROR_NONE;

    *ret_ring = NULL;
    if (io == SETTINGS_IO_URING)
        return io_ring_open(1, ret_ring, err);
    if (io == SETTINGS_IO_AUTO &&
        io_ring_open(IO_RING_BREAK_EVEN, ret_ring, &cause) != GW_OK)
        log_event(
            LOG_WARN, "main", "worker without io_uring", LOG_STR("why", cause.text),
            LOG_MESSAGE("a worker uses epoll, because its ring could not be created"));
    return GW_OK;
}
