/* Request IDs: the node's name, a random number drawn when the worker starts, and a
 * counter, such as "eu-1-5f3a90c2-1f". A valid ID from a trusted proxy is kept. The
 * worker's thread only. */
#ifndef GW_NODE_PROXY_WORKER_REQUEST_ID_H
#define GW_NODE_PROXY_WORKER_REQUEST_ID_H

#include "base/arena.h"
#include "node/proxy/worker/worker_internal.h"

#define REQUEST_ID_MAX 128

void request_id_start(struct worker *worker);
/* `given` is the client's ID if the client is trusted, or empty. The result is in
 * `arena`. */
struct slice request_id_make(struct worker *worker, struct arena *arena,
                             struct slice given);

#endif
