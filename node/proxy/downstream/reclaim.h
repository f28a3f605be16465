/* Closes idle connections when the node is short of sockets or of memory.
 *
 * Near the socket limit (worker/fd_limit.h), connections without a request are closed,
 * oldest first and in this order: clients that are late with their request headers; idle
 * upstream connections; idle clients; new clients that have sent nothing yet. This extends
 * nginx's reusable connections by an order of kinds. If all are busy, new clients are
 * rejected. The worker's thread only. */
#ifndef GW_NODE_PROXY_DOWNSTREAM_RECLAIM_H
#define GW_NODE_PROXY_DOWNSTREAM_RECLAIM_H

#include <stdbool.h>

/* A connection that has served a request is kept for at least this long after it. */
#define RECLAIM_IDLE_MS 1000u

struct worker;

/* Makes room for one more client, and returns whether there is room. It closes other
 * clients, so do not call it from a client's callback or while iterating over clients. */
bool reclaim_socket(struct worker *worker);
/* Closes connections if the node has too many. Called once per turn of the loop. */
void reclaim_excess_sockets(struct worker *worker);
/* Closes idle clients if the memory budget (worker/memory_limit.h) is used up and that
 * frees enough. Called once a second. */
void reclaim_memory(struct worker *worker);

#endif
