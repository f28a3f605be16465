/* The scan of a worker's client connections for revoked access (worker/revocation.h).
 * filters/grant_check.h decides about each request. The worker's thread only. */
#ifndef GW_NODE_PROXY_DOWNSTREAM_REVOCATION_SCAN_H
#define GW_NODE_PROXY_DOWNSTREAM_REVOCATION_SCAN_H

#include "node/proxy/worker/revocation.h"

struct client;

void revocation_init(struct revocation *revocation);
void revocation_deinit(struct revocation *revocation);
/* After a TLS handshake. Returns false if the client CAs changed during it, and no longer
 * admit this client. */
bool revocation_admit_handshake(struct client *client);

#endif
