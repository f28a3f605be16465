/* GET /v1/watch: streams configuration changes as server-sent events when they become
 * visible on this node. A watch holds only the last revision sent. Later changes are read
 * from the history on the thread pool and kept until the client has read them, so memory is
 * bounded whatever the number and speed of the clients. A stalled client is disconnected,
 * and a slow one gets 410 once the history is compacted. Control thread only. */
#ifndef GW_NODE_CONTROL_CONFIG_WATCH_H
#define GW_NODE_CONTROL_CONFIG_WATCH_H

#include "base/list.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define WATCH_MAX           64
#define WATCH_BYTES_MAX     (32u << 20) /* unsent, over all watches, plus one revision */
#define WATCH_STALL_MS      10000       /* a client that reads nothing is closed */
#define WATCH_ALIVE_MS      15000       /* interval of keep-alive comments */
#define WATCH_LEADERLESS_MS 10000       /* watches end after this long without a leader */

struct control;
struct watches {
    struct list_link list;
    unsigned count;
    size_t bytes;    /* held in blocks */
    bool is_reading; /* one job at a time, over all watches */
    uint64_t begun, refused, cut, compacted;
};

/* Returns the module's state. */
struct watches *watch_state(const struct control *control);

#endif
