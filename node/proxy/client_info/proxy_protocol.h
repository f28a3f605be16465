/* The PROXY protocol. Its header precedes the Listener's own protocol, including TLS, and
 * gives the original client's address. It is accepted from trusted proxies, and sent to
 * upstreams that are configured for it. The worker's thread only. */
#ifndef GW_NODE_PROXY_CLIENT_INFO_PROXY_PROTOCOL_H
#define GW_NODE_PROXY_CLIENT_INFO_PROXY_PROTOCOL_H

#include "http/proxy_protocol_header.h"
#include "node/proxy/client_info/client_info.h"

enum proxy_protocol_result { PROXY_PROTOCOL_MORE, PROXY_PROTOCOL_DONE, PROXY_PROTOCOL_BAD };

/* Sets the peer's address and port from its socket. */
void proxy_protocol_peer(struct client_info *peer, int fd);
/* Whether a header must come first. It is never parsed from an untrusted peer. */
bool proxy_protocol_is_due(const struct client_info *peer);
/* Consumes the header from *data and sets the peer's address from it. BAD is counted. */
enum proxy_protocol_result
proxy_protocol_read(struct worker *worker, struct client_info *peer, struct slice *data);
/* Fills the header's target with the address and port that the client connected to. */
bool proxy_protocol_find_target(const struct client_info *peer,
                                struct proxy_protocol_header *header, bool *ret_is_ip6);
/* Queues a header as the first bytes of an upstream connection, before it connects.
 * `version`: enum proxy_protocol_header_versions. `client_info` is NULL for a connection
 * without a client. Returns false if out of memory. */
bool proxy_protocol_write(struct conn *conn, unsigned version,
                          const struct client_info *peer);
/* Copies what proxy_protocol_write() needs, for use after the client's connection has
 * closed. */
void proxy_protocol_copy_peer(const struct client_info *peer, struct client_info *ret_copy);

#endif
