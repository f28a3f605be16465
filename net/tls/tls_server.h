/* What a listener's TLS is: its certificates and rules, as contexts of OpenSSL.
 *
 * Made once, on the pool; immutable then, shared by workers and counted. A session keeps
 * what it came from, so connections outlive the configuration that they began under.
 * The certificate is chosen by name (exact, then wildcard), then by what the client
 * can verify (ECDSA or RSA). The price: a context for each set of names, some 10 KiB. */
#ifndef GW_NET_TLS_TLS_SERVER_H
#define GW_NET_TLS_TLS_SERVER_H

#include "net/tls/tls_ticket.h"
#include "pki/validity.h"

#include <openssl/types.h>

#define TLS_SERVER_PROTOCOLS_MAX 4

struct tls_server;

/* All borrowed during the call. */
struct tls_server_certificate {
    struct slice name; /* for tls_server_each */
    const struct chain *chain;
    EVP_PKEY *key;
    const struct slice *hosts; /* exact or "*.suffix", in lower case */
    size_t host_count;         /* 0: the names in the certificate */
    struct slice ocsp;         /* DER of a staple; empty: none */
};

enum tls_server_client {
    TLS_SERVER_CLIENT_NONE,
    TLS_SERVER_CLIENT_OPTIONAL,
    TLS_SERVER_CLIENT_REQUIRED
};

struct tls_server_config {
    const struct tls_server_certificate *certificates; /* at least one */
    size_t certificate_count;
    bool rejects_unknown; /* names without certificate; else the first one answers */
    bool needs_1_3;       /* else 1.2 too */
    bool is_compatible;   /* CBC with SHA-2 as well */
    enum tls_server_client client;
    struct slice client_ca; /* PEM */
    const char
        *fellows_of; /* clients must be nodes of this cluster, too; NULL: no matter */
    const char *protocols[TLS_SERVER_PROTOCOLS_MAX + 1]; /* static, in order; NULL ends */
    struct tls_tickets tickets;                          /* copied */
};

/* GW_INVALID, with a sentence. */
enum result tls_server_new(const struct tls_server_config *config,
                           struct tls_server **ret_serve, struct error *err);
/* Any thread; NULL is fine. */
struct tls_server *tls_server_ref(struct tls_server *serve);
void tls_server_unref(struct tls_server *serve);
/* Tells each certificate by its name, and when it runs out. */
typedef void (*tls_certificate_fn)(void *owner, struct slice name, uint64_t until_ms);
void tls_server_each(const struct tls_server *serve, tls_certificate_fn told, void *owner);
/* Calls `visit` for each certificate with the validity of its chain. */
typedef void (*tls_validity_fn)(void *owner, struct slice name, struct validity validity);
void tls_server_each_validity(const struct tls_server *serve, tls_validity_fn visit,
                              void *owner);
/* If no certificate that a client asking for `host` can get is valid, returns the name of
 * one of them. Otherwise returns an empty slice. */
struct slice tls_server_invalid_certificate(const struct tls_server *serve,
                                            struct slice host, uint64_t wall_ms);
struct validity tls_server_client_ca_validity(const struct tls_server *serve);
enum tls_server_client tls_server_client_mode(const struct tls_server *serve);
/* Identifies the client mode and the client CAs; never 0. */
uint64_t tls_server_trust_id(const struct tls_server *serve);
/* The same of the configuration that a session began under. */
uint64_t tls_server_session_trust_id(const SSL *session);
/* Whether the client CAs verify the certificate of a session (tls_recheck.h). */
bool tls_server_trusts(const struct tls_server *serve, const SSL *session);
/* A server's side of a connection, without BIOs; SSL_free ends it. NULL: out of memory. */
SSL *tls_server_session(struct tls_server *serve);

#endif
