/* What the TLS contexts share: trust anchors from a PEM bundle, and the server name that a
 * client sends and verifies. */
#ifndef GW_NET_TLS_TLS_TRUST_H
#define GW_NET_TLS_TLS_TRUST_H

#include "base/slice.h"

#include <openssl/types.h>

/* Trusts every certificate in `pem`, and returns their number. Text between certificates is
 * ignored. As in curl, an intermediate certificate may be a trust anchor, and the
 * trust settings of a TRUSTED CERTIFICATE apply. */
size_t tls_trust_add_bundle(SSL_CTX *context, struct slice pem);
/* Sends `host` as SNI without its trailing dot. An IP address is not sent (RFC 6066 §3). */
bool tls_trust_send_name(SSL *ssl, struct slice host);
/* Requires `host` in the server's certificate: an IP address as an IP SAN. */
bool tls_trust_require_name(SSL *ssl, struct slice host);

#endif
