/* Who may be at the other end of a connection between gateways: a node of the cluster, and
 * not anybody whom its authority vouches for, as admins are. For contexts of tls_server and
 * tls_upstream, whose own rules stay in force. */
#ifndef GW_NET_TLS_TLS_PEER_VERIFY_H
#define GW_NET_TLS_TLS_PEER_VERIFY_H

#include <openssl/types.h>
#include <stdbool.h>

/* Once the context's rules are set, and before it has sessions. False: out of memory. */
bool tls_peer_verify_require(SSL_CTX *ssl, const char *cluster_id);

#endif
