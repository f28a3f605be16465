/* What comes before the first byte of a Listener's own protocol, TLS included: the
 * PROXY protocol's header, from those who are trusted to say whose connection they
 * hand on; and the same towards those who are to be told. The worker's thread only. */
#ifndef GW_NODE_PROXY_CLIENT_INFO_PROXY_PROTOCOL_H
#define GW_NODE_PROXY_CLIENT_INFO_PROXY_PROTOCOL_H

#include "http/proxy_header.h"
#include "node/proxy/client_info/peer.h"

enum proxy_protocol_result { PROXY_PROTOCOL_MORE, PROXY_PROTOCOL_DONE, PROXY_PROTOCOL_BAD };

/* The peer as its socket knows it. */
void proxy_protocol_peer(struct peer *peer, int fd);
/* Whether a header must come first: never from one that is not trusted, whose bytes are
 * only bytes. */
bool proxy_protocol_is_due(const struct peer *peer);
/* Takes it off *data: from then on the peer is the one told. BAD is counted. */
enum proxy_protocol_result proxy_protocol_take(struct worker *worker, struct peer *peer,
                                               struct slice *data);
/* Fills the header's target with the address and port that the client connected to. */
bool proxy_protocol_find_target(const struct peer *peer, struct proxy_header *header,
                                bool *ret_is_ip6);
/* The other way: the first bytes of a flow that is to be connected say whose it is.
 * `version`: enum proxy_header_versions. `peer` is NULL for a connection without a client.
 * False: out of memory. */
bool proxy_protocol_give(struct conn *conn, unsigned version, const struct peer *peer);
/* Copies what proxy_protocol_give() needs, for use after the client's connection has
 * closed. */
void proxy_protocol_copy_peer(const struct peer *peer, struct peer *ret_copy);

#endif
