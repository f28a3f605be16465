/* Webhooks: the leader posts events to whoever wants to hear of them.
 *
 * The queue is the events' own records, so a receiver that hangs costs a connection and
 * nothing else: each Webhook has a place in them from which it goes on, one event at a
 * time. What is pushed out of the records meanwhile (Cluster.events.keep), or fails after
 * all retries, is dropped and counted. The places are told to the other nodes in this one's
 * status; so a new leader goes on, and perhaps sends the last one again. When all
 * nodes stop at once they are forgotten, and the last minute is sent again. Loop's thread.
 */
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
/* Ends what is under way; NULL is fine. */
void webhooks_stop(struct webhooks *webhooks);
/* Once the loop has nothing left to do. */
void webhooks_free(struct webhooks *webhooks);
/* Every 200 ms or so. */
void webhooks_tick(struct webhooks *webhooks, uint64_t now_ms);
const struct webhook_counts *webhooks_counts(const struct webhooks *webhooks);
struct webhook_state webhooks_state(const struct webhooks *webhooks, struct slice name);

/* "t=1767323045,v1=HEX": of "1767323045.BODY". Pure. */
void webhook_sign(struct slice secret, uint64_t at_s, struct slice body,
                  struct buffer *out);

#endif
