/* Verifies the client certificate of an open TLS connection against other CAs than those of
 * its handshake. Any thread. */
#ifndef GW_NET_TLS_TLS_RECHECK_H
#define GW_NET_TLS_TLS_RECHECK_H

#include <openssl/types.h>
#include <stdbool.h>

/* Makes the context's session tickets carry the client's intermediate certificates, which
 * OpenSSL leaves out. Without them a resumed session could not be verified again. */
bool tls_recheck_prepare(SSL_CTX *context);
/* Whether `context` trusts the certificate that the client of `session` presented. Validity
 * periods are ignored: the handshake has checked them. Costs a signature check for each
 * certificate of the chain. */
bool tls_recheck_client(SSL_CTX *context, const SSL *session);

#endif
