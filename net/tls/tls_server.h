/* A listener's TLS configuration: its settings and its certificates.
 *
 * It is built on the thread pool, and is then immutable, reference-counted and shared by
 * the workers. A session holds what it needs, so connections survive configuration changes.
 * The certificate is selected by name (exact, then wildcard), then by the key type that the
 * client supports (ECDSA or RSA).
 *
 * If a selected certificate is not in the cache (tls_credential.h), the handshake pauses
 * with SSL_ERROR_WANT_CLIENT_HELLO_CB: see struct tls_server_load. That never happens with
 * a server from tls_server_new(). */
#ifndef GW_NET_TLS_TLS_SERVER_H
#define GW_NET_TLS_TLS_SERVER_H

#include "net/tls/tls_sni_index.h"
#include "net/tls/tls_ticket.h"
#include "pki/validity.h"

#include <openssl/types.h>

#define TLS_SERVER_PROTOCOLS_MAX 4

struct tls_server;

enum tls_server_client {
    TLS_SERVER_CLIENT_NONE,
    TLS_SERVER_CLIENT_OPTIONAL,
    TLS_SERVER_CLIENT_REQUIRED
};

struct tls_server_config {
    const struct tls_server_certificate *certificates; /* only for tls_server_new() */
    size_t certificate_count;
    bool rejects_unknown; /* reject names without a certificate, instead of using the first
                           */
    bool needs_1_3;       /* else 1.2 too */
    bool is_compatible;   /* CBC with SHA-2 as well */
    enum tls_server_client client;
    struct slice client_ca; /* PEM */
    const char
        *peer_cluster_id; /* if not NULL, clients must also be nodes of this cluster */
    const char *protocols[TLS_SERVER_PROTOCOLS_MAX + 1]; /* static, in order; NULL ends */
    struct tls_tickets tickets;                          /* copied */
};

/* Needs at least one certificate. Fails with GW_INVALID and a message. */
enum result tls_server_new(const struct tls_server_config *config,
                           struct tls_server **ret_server, struct error *err);
/* Creates a server with at least one credential. It shares the unchanged part of the index
 * with `previous`, which may be NULL. With a NULL `config` it also shares the settings. */
enum result tls_server_derive(const struct tls_server *previous,
                              const struct tls_server_config *config,
                              struct tls_credential *const *credentials, size_t count,
                              struct tls_server **ret_server, struct error *err);
/* Any thread. Accepts NULL. */
struct tls_server *tls_server_ref(struct tls_server *server);
void tls_server_unref(struct tls_server *server);
/* Receives each certificate's name and expiry time. */
typedef void (*tls_certificate_fn)(void *owner, struct slice name, uint64_t until_ms);
void tls_server_each(const struct tls_server *server, tls_certificate_fn visit,
                     void *owner);
/* The same for those within their `warn_before_ms` or expired, until `visit` returns false.
 * It does not read the others. */
typedef bool (*tls_due_fn)(void *owner, struct slice name, uint64_t until_ms);
void tls_server_each_due(const struct tls_server *server, uint64_t wall_ms,
                         tls_due_fn visit, void *owner);
/* Calls `visit` for each certificate with the validity of its chain. */
typedef void (*tls_validity_fn)(void *owner, struct slice name, struct validity validity);
void tls_server_each_validity(const struct tls_server *server, tls_validity_fn visit,
                              void *owner);
/* If no certificate that a client asking for `host` can get is valid, returns the name of
 * one of them. Otherwise returns an empty slice. */
struct slice tls_server_invalid_certificate(const struct tls_server *server,
                                            struct slice host, uint64_t wall_ms);
struct validity tls_server_client_ca_validity(const struct tls_server *server);
enum tls_server_client tls_server_client_mode(const struct tls_server *server);
/* Identifies the client mode and the client CAs; never 0. */
uint64_t tls_server_trust_id(const struct tls_server *server);
/* The same for the configuration with which a session began. */
uint64_t tls_server_session_trust_id(const SSL *session);
/* Whether the client CAs verify the certificate of a session (tls_recheck.h). */
bool tls_server_trusts(const struct tls_server *server, const SSL *session);
/* Creates a server session without BIOs; free it with SSL_free(). NULL: out of memory. */
SSL *tls_server_session(struct tls_server *server);
/* Call it when a handshake is complete, so that an open connection does not keep an old
 * list of certificates. It ignores other sessions than those of tls_server_session(). */
void tls_server_end_handshake(SSL *session);

/* Loads the certificates that a paused handshake waits for. The session's thread calls
 * `begin` and `end`, and then continues the handshake. `run` blocks, and does not use the
 * session, so any thread may call it. */
struct tls_server_load {
    struct tls_sni_choice choice; /* holds references */
    struct tls_key_pair *pairs[TLS_SNI_CHOICE_MAX];
};
void tls_server_load_begin(struct tls_server_load *load, const SSL *session);
void tls_server_load_run(struct tls_server_load *load);
/* `session` is NULL if it has been freed meanwhile. */
void tls_server_load_end(struct tls_server_load *load, SSL *session);
/* Whether a paused handshake can continue without a load, because of another one. */
bool tls_server_is_loaded(const SSL *session);

#endif
