/* Keeps requests away from an endpoint from its first failed connect, and finds out when it
 * accepts connections again. The worker that saw the failure connects in the background, so
 * no request pays for the test. The worker's thread only. */
#ifndef GW_NODE_PROXY_UPSTREAM_RECONNECT_H
#define GW_NODE_PROXY_UPSTREAM_RECONNECT_H

#include "node/proxy/io/deadline.h"

struct endpoint;
struct upstream;

/* Part of struct endpoint. */
struct reconnect {
    struct deadline deadline;
    struct upstream *upstream; /* owned while it connects; NULL: none */
    bool is_active;
    bool is_enabled;     /* the Service has another endpoint to divert to */
    uint64_t active_ms;  /* since when it is active */
    uint64_t started_ms; /* of the last connect */
};

void reconnect_init(struct endpoint *endpoint);
/* Stops the background connects, and ends the suspicion that they maintained. */
void reconnect_stop(struct endpoint *endpoint);

/* A request's connect or TLS handshake failed, or succeeded. */
void reconnect_note_failure(struct endpoint *endpoint);
void reconnect_note_success(struct endpoint *endpoint);
/* Connects once, to find out whether the endpoint has crashed. */
void reconnect_check(struct endpoint *endpoint);

#endif
