/* Client timeouts: for headers, the body, reading the response, and idle time. They share
 * one deadline, because only one applies at a time. For HTTP/2 the session sets it
 * (h2_session.h). The worker's thread only. */
#ifndef GW_NODE_PROXY_DOWNSTREAM_CLIENT_TIMEOUTS_H
#define GW_NODE_PROXY_DOWNSTREAM_CLIENT_TIMEOUTS_H

#include "node/proxy/downstream/client.h"

/* Queued output must make progress within `writeStall`. Returns `result`. */
enum conn_result client_timeouts_watch_stall(struct client *client,
                                             enum conn_result result);
/* Starts to check the rate of a request body, unless the deadline is in use. */
void client_timeouts_watch_body(struct client *client);
/* The queue is empty, so the deadline is free again for the exchange's other limits. */
void client_timeouts_watch_drained(struct client *client);
/* The client has sent a FIN: its request is cancelled after `halfClose` without progress.
 */
void client_timeouts_watch_half_close(struct client *client);
/* Begins a lingering close, or extends it because more of an unread body has arrived. */
void client_timeouts_linger(struct client *client);
/* Starts the idle timeout after a response. */
void client_timeouts_watch_idle(struct client *client);
/* After a drain's delay: closes the client if it was idle for all of it. */
void client_timeouts_dismiss(struct client *client);
/* The callback of `client->deadline`; it may close the client. */
void client_timeouts_due(struct deadline *deadline, uint64_t now_ms);

#endif
