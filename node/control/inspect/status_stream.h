/* GET /v1/live: how things are now, a JSON object each second, as server-sent events: who
 * is in the cluster, what goes through this node, and the newest event's id.
 *
 * Made once for all who listen, and not at all while nobody does. Whoever reads too slowly
 * misses some, and is cut when it takes nothing. A stream ends after STATUS_STREAM_TURN_MS:
 * its client comes back by itself, and is asked anew who it is. Control thread. */
#ifndef GW_NODE_CONTROL_INSPECT_STATUS_STREAM_H
#define GW_NODE_CONTROL_INSPECT_STATUS_STREAM_H

#include "base/list.h"
#include "node/control/inspect/live_traffic.h"
#include "node/control/util/job.h"

#define STATUS_STREAM_MAX      32
#define STATUS_STREAM_TURN_MS  (5 * 60 * 1000)
#define STATUS_STREAM_STALL_MS 10000

struct control;
struct status_streams {
    struct list_link list;
    unsigned count;
    uint64_t begun, refused, cut;
    struct job job;
    bool is_looking;
    /* The job's while is_looking. */
    struct traffic traffic;
    struct buffer text;
    uint64_t looked_ms, last_event;
};

/* Returns the module's state. */
struct status_streams *status_stream_state(const struct control *control);

#endif
