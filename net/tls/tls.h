/* TLS contexts for peer and admin connections (OpenSSL 3): the local certificate, the
 * trusted CAs and the ALPN protocols. A context is immutable and reference-counted, so
 * threads can share it.
 *
 * The peer's identity is checked during the handshake, in the verify callback. A wrong
 * certificate therefore gets an alert, and the connection never opens. Between nodes the
 * expected identity is checked, not the host name. Peer contexts use only TLS 1.3 and issue
 * no session tickets. */
#ifndef GW_NET_TLS_TLS_H
#define GW_NET_TLS_TLS_H

#include "pki/certificate.h"

#include <openssl/types.h>

#define TLS_PROTOCOLS_MAX 4
#define TLS_PEER          "gw-peer"
#define TLS_JOIN          "gw-join"
#define TLS_RELAY         "gw-relay"
#define TLS_HTTP1         "http/1.1"

struct tls_context;

enum tls_client_certificate { TLS_CLIENT_NONE, TLS_CLIENT_OPTIONAL, TLS_CLIENT_REQUIRED };

/* An ALPN protocol and the client certificate that it requires. */
struct tls_protocol {
    const char *name;                   /* static; NULL ends the list */
    enum tls_client_certificate client; /* server side */
    enum identity_kind kind;            /* of a client with a certificate; NONE: any */
};

struct tls_config {
    X509 *certificate; /* borrowed, the context keeps its own reference; may be NULL
                          for a client */
    EVP_PKEY *key;
    /* The trusted CA, and a second one during a rotation. A server also sends the CA that
     * signed its certificate, so that joining nodes can check the pin. */
    X509 *ca, *other_ca;
    /* Client, instead of `ca`: PEM with one or more trust anchors. Borrowed during the
     * call. */
    struct slice ca_bundle;
    const char
        *cluster_id; /* identities of other clusters are rejected; NULL: not checked */
    /* The ALPN protocols that a server supports, in order of preference, or a client
     * offers. */
    struct tls_protocol protocols[TLS_PROTOCOLS_MAX + 1];
    /* Server: a client without ALPN is served as the first protocol (curl, gwctl);
     * false: it is refused with no_application_protocol. */
    bool alpn_optional;
    bool allow_1_2;       /* else TLS 1.3 only */
    bool session_tickets; /* else off */
    /* Client, instead of `ca`: trust any chain whose root has this SHA-256. Borrowed during
     * the call; CERTIFICATE_SHA256_SIZE bytes. */
    const uint8_t *pin_sha256;
    bool verify_none; /* client: skip verification; for probes */
};

enum result tls_context_server(const struct tls_config *config,
                               struct tls_context **ret_tls, struct error *err);
enum result tls_context_client(const struct tls_config *config,
                               struct tls_context **ret_tls, struct error *err);
/* The local certificate and the trusted CAs, all borrowed. An admin client may have no
 * certificate. `other_ca` is usually NULL. */
struct tls_self {
    X509 *certificate;
    EVP_PKEY *key;
    X509 *ca, *other_ca;
    const char *cluster_id;
    struct slice ca_bundle; /* for an admin's client, instead of `ca` */
};
/* Serves gw-peer to nodes of the cluster, and gw-join to any client. */
enum result tls_context_peer_server(const struct tls_self *self,
                                    struct tls_context **ret_tls, struct error *err);
enum result tls_context_peer_client(const struct tls_self *self,
                                    struct tls_context **ret_tls, struct error *err);
enum result tls_context_join_client(const uint8_t *ca_sha256, struct tls_context **ret_tls,
                                    struct error *err);
/* HTTPS for the admin API. A client may present any certificate from the cluster CA, or
 * none, as a browser does. Each request is authorized separately. */
enum result tls_context_admin_server(const struct tls_self *self,
                                     struct tls_context **ret_tls, struct error *err);
enum result tls_context_admin_client(const struct tls_self *self,
                                     struct tls_context **ret_tls, struct error *err);
struct tls_context *tls_context_ref(struct tls_context *tls);
void tls_context_unref(struct tls_context *tls);

/* The server identity that a client expects. All zero accepts any certificate that the CA
 * signed. Strings are copied. */
struct tls_expect {
    enum identity_kind kind; /* NONE: the certificate needs no identity */
    uint64_t node_id;        /* 0: any node */
    const char *hostname;    /* checked against the certificate's names, unless NULL */
    const char *sni;         /* sent; NULL: the hostname, if any */
};

/* For net/stream/stream.c and net/stream/blocking.c: one connection's state, freed by
 * tls_session_free. `expect` may be NULL. */
enum result tls_session_new(struct tls_context *tls, const struct tls_expect *expect,
                            SSL **ret_session, struct error *err);
void tls_session_free(SSL *session);
/* Call it after the handshake. Checks the peer again and returns its identity (kind NONE
 * without a certificate). Fails with GW_UNAUTHORISED or GW_FORBIDDEN. */
enum result tls_session_check(SSL *session, struct identity *ret_identity,
                              struct error *err);
/* Describes a failure with the verify callback's error, or else OpenSSL's. Clears OpenSSL's
 * error queue and returns the code. */
enum result tls_session_failure(SSL *session, struct error *err);
struct slice tls_session_alpn(SSL *session);

#endif
