/* How a service's endpoints are called by TLS: whom to believe, which name to ask for,
 * who we are. Made once, immutable, shared by workers and counted. */
#ifndef GW_NET_TLS_TLS_UPSTREAM_H
#define GW_NET_TLS_TLS_UPSTREAM_H

#include "pki/validity.h"

#include <openssl/types.h>

#define TLS_UPSTREAM_PROTOCOLS_MAX 4

struct tls_upstream;

enum tls_upstream_verify { TLS_UPSTREAM_FULL, TLS_UPSTREAM_CHAIN, TLS_UPSTREAM_NONE };

/* All borrowed during the call. */
struct tls_upstream_config {
    enum tls_upstream_verify verify;
    struct slice ca;           /* PEM; empty: the system's */
    struct slice sni;          /* empty: the endpoint's host */
    bool needs_1_3;            /* else 1.2 too */
    const struct chain *chain; /* of the client certificate; NULL: none */
    EVP_PKEY *key;
    struct slice certificate; /* its name, for tls_upstream_certificate */
    const char
        *fellows_of; /* servers must be nodes of this cluster, too; NULL: no matter */
    const char *protocols[TLS_UPSTREAM_PROTOCOLS_MAX + 1]; /* ALPN, in order; NULL ends */
};

/* GW_INVALID, with a sentence. */
enum result tls_upstream_new(const struct tls_upstream_config *config,
                             struct tls_upstream **ret_dial, struct error *err);
/* One that cannot be called, since something of it is missing: it must not be called in
 * plain text instead. It has no sessions. */
struct tls_upstream *tls_upstream_new_failed(const char *why);
/* The same for two that were made of the same, and never 0: connections and sessions are
 * kept over a change of the configuration by it. */
uint64_t tls_upstream_key(const struct tls_upstream *dial);
/* NULL: it can be called. */
const char *tls_upstream_failure(const struct tls_upstream *dial);
/* The name of the client certificate, and when it runs out; empty: there is none. */
struct slice tls_upstream_certificate(const struct tls_upstream *dial,
                                      uint64_t *ret_until_ms);
/* The validity of the client certificate's chain, and of the configured CAs if upstreams
 * are verified against them. */
struct validity tls_upstream_validity(const struct tls_upstream *dial);
struct validity tls_upstream_ca_validity(const struct tls_upstream *dial);
/* Any thread; NULL is fine. */
struct tls_upstream *tls_upstream_ref(struct tls_upstream *dial);
void tls_upstream_unref(struct tls_upstream *dial);
/* The client's side of a connection to an endpoint, without BIOs; SSL_free ends it. `host`
 * is the endpoint's: sent as SNI and looked for in the certificate where the
 * configuration names none. NULL: out of memory, or tls_upstream_failure. */
SSL *tls_upstream_session(struct tls_upstream *dial, struct slice host);
/* Call after the handshake. Lets the upstream renegotiate securely (RFC 5746), as it does
 * to ask for a client certificate for some paths. Returns false for HTTP/2, which forbids
 * that and post-handshake authentication (RFC 9113 §9.2). */
bool tls_upstream_allow_renegotiation(SSL *ssl);

#endif
