/* Keeps requests away from an endpoint from its first failed connect, and finds out when it
 * accepts connections again. The worker that saw the failure connects in the background, so
 * no request pays for the test. The worker's thread only. */
#ifndef GW_NODE_PROXY_UPSTREAM_RECONNECT_H
#define GW_NODE_PROXY_UPSTREAM_RECONNECT_H

#include <stdbool.h>

struct endpoint;
struct reconnect; /* owned by its endpoint, and allocated when it is first needed */

/* It must have been stopped. Accepts NULL. */
void reconnect_free(struct reconnect *reconnect);
/* Whether this worker connects to the endpoint in the background. */
bool reconnect_is_active(const struct endpoint *endpoint);
/* Stops the background connects, and ends the suspicion that they maintained. */
void reconnect_stop(struct endpoint *endpoint);

/* A request's connect or TLS handshake failed, or succeeded. */
void reconnect_note_failure(struct endpoint *endpoint);
void reconnect_note_success(struct endpoint *endpoint);
/* Connects once, to find out whether the endpoint has crashed. */
void reconnect_check(struct endpoint *endpoint);

#endif
