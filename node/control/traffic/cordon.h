/* A node on leave: what `gwctl drain` orders. It is not ready, so DNS, load balancers and
 * other gateways send it nobody, and it keeps no connection; what comes all the same is
 * served, and it votes as before. Unlike the drain of TERM (drain.c) this can be taken
 * back. Control thread. */
#ifndef GW_NODE_CONTROL_TRAFFIC_CORDON_H
#define GW_NODE_CONTROL_TRAFFIC_CORDON_H

#include "base/buffer.h"

#define CORDON_KEYS 1 /* that cordon_pack adds to a status */

struct control;
struct request;

struct cordon {
    bool is_on;
    uint64_t since_ms;
    uint64_t begun, in_flight; /* calls of all workers, at the last look */
    uint64_t called_ms;        /* when `begun` last changed */
};

/* At the start: as it was when the node stopped. */
void cordon_recall(struct control *control);
/* Five times a second. */
void cordon_tick(struct control *control);
void cordon_pack(const struct control *control, struct buffer *status);
/* Of this node, or of another as it said last. */
bool cordon_is_on(const struct control *control, uint64_t id);

/* GET /v1/drain, POST /v1/drain, POST /v1/undrain. */
void cordon_get(struct request *request);
void cordon_begin(struct request *request);
void cordon_end(struct request *request);

#endif
