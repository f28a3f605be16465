/* A Service's upstream TLS configuration: trusted CAs, server name and client certificate.
 * It is immutable, reference-counted and shared by the workers. */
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
        *peer_cluster_id; /* if not NULL, servers must also be nodes of this cluster */
    const char *protocols[TLS_UPSTREAM_PROTOCOLS_MAX + 1]; /* ALPN, in order; NULL ends */
};

/* Fails with GW_INVALID and a message. */
enum result tls_upstream_new(const struct tls_upstream_config *config,
                             struct tls_upstream **ret_upstream, struct error *err);
/* Creates a placeholder for an incomplete configuration. It never creates a session, so
 * connections fail instead of falling back to plain text. */
struct tls_upstream *tls_upstream_new_failed(const char *why);
/* Returns a configuration that shares the OpenSSL context of `base` and has this server
 * name. NULL: out of memory. */
struct tls_upstream *tls_upstream_with_name(struct tls_upstream *base, struct slice sni);
/* Whether it has more than one reference. */
bool tls_upstream_is_shared(struct tls_upstream *upstream);
/* A key that is equal for equal configurations, and never 0. It lets connections and
 * sessions survive a configuration change. */
uint64_t tls_upstream_key(const struct tls_upstream *upstream);
/* Returns why the configuration is unusable, or NULL if it is usable. */
const char *tls_upstream_failure(const struct tls_upstream *upstream);
/* The client certificate's name and expiry time. The name is empty if there is none. */
struct slice tls_upstream_certificate(const struct tls_upstream *upstream,
                                      uint64_t *ret_until_ms);
/* The validity of the client certificate's chain, and of the configured CAs if upstreams
 * are verified against them. */
struct validity tls_upstream_validity(const struct tls_upstream *upstream);
struct validity tls_upstream_ca_validity(const struct tls_upstream *upstream);
/* Any thread. Accepts NULL. */
struct tls_upstream *tls_upstream_ref(struct tls_upstream *upstream);
void tls_upstream_unref(struct tls_upstream *upstream);
/* Creates a client session without BIOs; free it with SSL_free(). Unless the configuration
 * sets a server name, the endpoint's `host` is sent as SNI and checked in the certificate.
 * NULL: out of memory, or see tls_upstream_failure(). */
SSL *tls_upstream_session(struct tls_upstream *upstream, struct slice host);
/* Call after the handshake. Lets the upstream renegotiate securely (RFC 5746), as it does
 * to ask for a client certificate for some paths. Returns false for HTTP/2, which forbids
 * that and post-handshake authentication (RFC 9113 §9.2). */
bool tls_upstream_allow_renegotiation(SSL *ssl);

#endif
