/* How long a client may take: for a head, a body, to read, and between requests. One
 * deadline serves them all, as one of them is waited for at a time. Of HTTP/2 the session
 * sets it (h2_session.h). The worker's thread only. */
#ifndef GW_NODE_PROXY_DOWNSTREAM_CLIENT_TIME_H
#define GW_NODE_PROXY_DOWNSTREAM_CLIENT_TIME_H

#include "node/proxy/downstream/client.h"

/* What was queued has to move within `writeStall`. Returns `result`. */
enum conn_result client_time_watch_stall(struct client *client, enum conn_result result);
/* A body is to come: looks at how fast it does, unless the deadline is in use. */
void client_time_watch_body(struct client *client);
/* The queue is empty, so the deadline is free again for the exchange's other limits. */
void client_time_watch_drained(struct client *client);
/* The client has sent a FIN: its request is cancelled after `halfClose` without progress.
 */
void client_time_watch_half_close(struct client *client);
/* Begins a lingering close, or extends it because more of an unread body has arrived. */
void client_time_linger(struct client *client);
/* An answer is over, and the connection stays. */
void client_time_watch_idle(struct client *client);
/* A drain's delay is over: one that was silent for all of it is closed. */
void client_time_dismiss(struct client *client);
/* The callback of `client->deadline`; it may close the client. */
void client_time_due(struct deadline *deadline, uint64_t now_ms);

#endif
