/* Webhooks: the leader posts events to the configured receivers. Control thread only.
 *
 * The stored events are the queue, so a receiver that hangs costs only a connection. Each
 * Webhook has a position in the events and is sent one event at a time. An event is dropped
 * and counted if it is deleted first (Cluster.events.keep) or if all retries fail. The
 * leader sends the positions to its peers in its status message, so a new leader continues
 * from there and may repeat the last event. If all nodes stop at once, the positions are
 * lost, and the events of the last minute (256 at most) are sent again. */
#ifndef GW_NODE_CONTROL_EVENTS_WEBHOOK_H
#define GW_NODE_CONTROL_EVENTS_WEBHOOK_H

#include "base/buffer.h"

struct control;
struct webhooks;

struct webhook_counts {
    uint64_t sent, retried, dropped;
};

/* The deliveries of one Webhook by this node, since it started. */
struct webhook_state {
    uint64_t sent, dropped;             /* events */
    uint64_t failures, failures_in_row; /* attempts */
    char last_error[160];               /* empty after a success */
};

struct webhooks *webhooks_new(struct control *control);
/* Cancels the deliveries in progress. Accepts NULL. */
void webhooks_stop(struct webhooks *webhooks);
/* Call it once the loop is idle. */
void webhooks_free(struct webhooks *webhooks);
/* Call it about every 200 ms. */
void webhooks_tick(struct webhooks *webhooks, uint64_t now_ms);
const struct webhook_counts *webhooks_counts(const struct webhooks *webhooks);
struct webhook_state webhooks_state(const struct webhooks *webhooks, struct slice name);

/* Writes "t=1767323045,v1=HEX", the signature of "1767323045.BODY". Pure. */
void webhook_sign(struct slice secret, uint64_t at_s, struct slice body,
                  struct buffer *out);

#endif
