/* A node on leave: what `gwctl drain` orders. It is not ready, so DNS, load balancers and
 * other gateways send it nobody, and it keeps no connection; what comes all the same is
 * served, and it votes as before. Unlike the drain of TERM (drain.c) this can be taken
 * back. Control thread. */
#ifndef GW_NODE_CONTROL_TRAFFIC_LEAVE_H
#define GW_NODE_CONTROL_TRAFFIC_LEAVE_H

#include "base/buffer.h"

#define LEAVE_KEYS 1 /* that leave_pack adds to a status */

struct control;
struct request;

struct leave {
    bool is_on;
    uint64_t since_ms;
    uint64_t begun, in_flight; /* calls of all workers, at the last look */
    uint64_t called_ms;        /* when `begun` last changed */
};

/* At the start: as it was when the node stopped. */
void leave_recall(struct control *control);
/* Five times a second. */
void leave_tick(struct control *control);
void leave_pack(const struct control *control, struct buffer *status);
/* Of this node, or of another as it said last. */
bool leave_is_on(const struct control *control, uint64_t id);

/* GET /v1/drain, POST /v1/drain, POST /v1/undrain. */
void leave_get(struct request *request);
void leave_begin(struct request *request);
void leave_end(struct request *request);

#endif
