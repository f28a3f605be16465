/* Requires the peer of a gateway-to-gateway connection to be a node of the cluster. Other
 * certificates from the cluster CA, such as those of admins, are rejected. This adds to the
 * rules of a tls_server or tls_upstream context. */
#ifndef GW_NET_TLS_TLS_PEER_VERIFY_H
#define GW_NET_TLS_TLS_PEER_VERIFY_H

#include <openssl/types.h>
#include <stdbool.h>

/* Call it after configuring the context and before its first session. False: out of
 * memory. */
bool tls_peer_verify_require(SSL_CTX *ssl, const char *cluster_id);

#endif
