/* GET /v1/live: sends one JSON object per second as server-sent events, with the members,
 * this node's traffic and the newest event's id. The object is built once for all clients,
 * and only while there are any. A slow client misses updates, and a stalled one is
 * disconnected. A stream ends after STATUS_STREAM_TURN_MS, so that its client reconnects
 * and is authenticated again. Control thread only. */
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
    /* Owned by the job while it runs. */
    struct traffic traffic;
    struct buffer text;
    uint64_t looked_ms, last_event;
};

/* Returns the module's state. */
struct status_streams *status_stream_state(const struct control *control);

#endif
