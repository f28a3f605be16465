/* The system's CAs are loaded once per process and shared, because loading them costs a
 * megabyte and as much time as hundreds of handshakes. A change needs a restart. */
#include "net/tls/tls_upstream.h"

#include "base/hash.h"
#include "net/tls/tls_peer_verify.h"
#include "net/tls/tls_trust.h"
#include "pki/certificate.h"
#include "pki/key.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <pthread.h>
#include <stdatomic.h>
#include <stdio.h>
#include <stdlib.h>

struct tls_upstream {
    atomic_uint references;
    SSL_CTX *ssl; /* NULL: failed */
    enum tls_upstream_verify verify;
    uint64_t key;
    struct tls_upstream *base; /* a reference; NULL: it owns `ssl` */
    char certificate[64];      /* the client certificate's name; empty: none */
    uint64_t until_ms;
    struct validity validity, ca_validity;
    char text[]; /* with `ssl`, the server name or nothing; without, why it failed */
};

/* NULL: out of memory. */
static struct tls_upstream *allocate(struct slice text)
{
    struct tls_upstream *upstream = calloc(1, sizeof *upstream + text.size + 1);

    if (upstream == NULL)
        return NULL;
    atomic_init(&upstream->references, 1);
    if (text.size > 0)
        memcpy(upstream->text, text.data, text.size);
    return upstream;
}

static X509_STORE *system_store;
static pthread_once_t system_once = PTHREAD_ONCE_INIT;

static void read_system(void)
{
    system_store = X509_STORE_new();
    if (system_store != NULL)
        X509_STORE_set_default_paths(system_store);
    ERR_clear_error();
}

static enum result configure_trust(SSL_CTX *ssl, const struct tls_upstream_config *config,
                                   struct error *err)
{
    if (config->verify == TLS_UPSTREAM_NONE) {
        SSL_CTX_set_verify(ssl, SSL_VERIFY_NONE, NULL);
        return GW_OK;
    }
    SSL_CTX_set_verify(ssl, SSL_VERIFY_PEER, NULL);
    if (config->ca.size == 0) {
        pthread_once(&system_once, read_system);
        if (system_store == NULL)
            return error_set(err, GW_NO_MEMORY, "load the system's CA certificates");
        SSL_CTX_set1_cert_store(ssl, system_store);
        X509_VERIFY_PARAM_set_flags(SSL_CTX_get0_param(ssl), X509_V_FLAG_PARTIAL_CHAIN);
        return GW_OK;
    }
    if (tls_trust_add_bundle(ssl, config->ca) == 0)
        return error_set(
            err, GW_INVALID,
            "ca contains no certificate: expected PEM with '-----BEGIN CERTIFICATE-----'");
    return GW_OK;
}

static bool offer(SSL_CTX *ssl, const char *const *protocols)
{
    unsigned char list[64];
    unsigned size = 0;

    for (; *protocols != NULL; protocols++) {
        size_t length = strlen(*protocols);
        if (size + length + 1 > sizeof list)
            return false;
        list[size++] = (unsigned char)length;
        memcpy(list + size, *protocols, length);
        size += (unsigned)length;
    }
    return size == 0 || SSL_CTX_set_alpn_protos(ssl, list, size) == 0;
}

static bool show(SSL_CTX *ssl, const struct tls_upstream_config *config)
{
    STACK_OF(X509) * rest;

    if (config->chain == NULL)
        return true;
    SSL_CTX_set_post_handshake_auth(ssl, 1);
    rest = sk_X509_new_null();
    bool fine = rest != NULL;
    for (size_t i = 1; fine && i < config->chain->count; i++)
        fine = sk_X509_push(rest, config->chain->items[i]) > 0;
    fine = fine && SSL_CTX_use_cert_and_key(ssl, config->chain->items[0], config->key, rest,
                                            1) == 1;
    sk_X509_free(rest);
    return fine;
}

/* Ciphers, groups and signature algorithms are the defaults of the system's OpenSSL, which
 * curl uses too. */
static enum result configure(struct tls_upstream *upstream,
                             const struct tls_upstream_config *config, struct error *err)
{
    ERR_clear_error();
    SSL_CTX *ssl = upstream->ssl = SSL_CTX_new(TLS_client_method());
    if (ssl == NULL ||
        SSL_CTX_set_min_proto_version(ssl, config->needs_1_3 ? TLS1_3_VERSION
                                                             : TLS1_2_VERSION) != 1 ||
        !offer(ssl, config->protocols))
        return error_set(err, GW_INVALID, "create a TLS context: %s", key_openssl_error());
    SSL_CTX_set_options(ssl, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION |
                                 SSL_OP_IGNORE_UNEXPECTED_EOF);
    SSL_CTX_set_mode(ssl, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_ENABLE_PARTIAL_WRITE |
                              SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
    SSL_CTX_set_session_cache_mode(ssl, SSL_SESS_CACHE_OFF);
    if (!show(ssl, config))
        return error_set(err, GW_INVALID, "the client certificate cannot be used: %s",
                         key_openssl_error());
    enum result result = configure_trust(ssl, config, err);
    if (result != GW_OK)
        return result;
    return config->peer_cluster_id == NULL ||
                   tls_peer_verify_require(ssl, config->peer_cluster_id)
               ? GW_OK
               : error_set(err, GW_NO_MEMORY, "create a TLS context");
}

static uint64_t key_of(const struct tls_upstream_config *config)
{
    uint8_t print[CERTIFICATE_SHA256_SIZE];
    const uint8_t rules[] = {(uint8_t)config->verify, config->needs_1_3};
    uint64_t key = hash_stable(slice_of((const char *)rules, sizeof rules));

    key = hash_stable_seeded(config->ca, key);
    key = hash_stable_seeded(config->sni, key);
    for (const char *const *name = config->protocols; *name != NULL; name++)
        key = hash_stable_seeded(slice_from_string(*name), key);
    for (size_t i = 0; config->chain != NULL && i < config->chain->count; i++) {
        certificate_sha256(config->chain->items[i], print);
        key = hash_stable_seeded(slice_of((const char *)print, sizeof print), key);
    }
    return key | 1;
}

enum result tls_upstream_new(const struct tls_upstream_config *config,
                             struct tls_upstream **ret_upstream, struct error *err)
{
    struct tls_upstream *upstream = allocate(config->sni);

    if (upstream == NULL)
        return error_set(err, GW_NO_MEMORY, "create a TLS context");
    upstream->verify = config->verify;
    upstream->key = key_of(config);
    if (config->chain != NULL) {
        uint64_t from_ms;
        snprintf(upstream->certificate, sizeof upstream->certificate, "%.*s",
                 SLICE_ARG(config->certificate));
        certificate_validity(config->chain->items[0], &from_ms, &upstream->until_ms);
        upstream->validity = validity_of_chain(config->chain);
    }
    if (config->verify != TLS_UPSTREAM_NONE)
        upstream->ca_validity = validity_of_authorities(config->ca);
    enum result result = configure(upstream, config, err);
    if (result != GW_OK) {
        tls_upstream_unref(upstream);
        return result;
    }
    *ret_upstream = upstream;
    return GW_OK;
}

struct tls_upstream *tls_upstream_new_failed(const char *why)
{
    struct tls_upstream *upstream = allocate(slice_from_string(why));

    if (upstream != NULL)
        upstream->key = 1;
    return upstream;
}

struct tls_upstream *tls_upstream_with_name(struct tls_upstream *base, struct slice sni)
{
    if (base->ssl == NULL)
        return tls_upstream_ref(base);
    struct tls_upstream *upstream = allocate(sni);
    if (upstream == NULL)
        return NULL;
    upstream->base = tls_upstream_ref(base);
    upstream->ssl = base->ssl;
    upstream->verify = base->verify;
    upstream->key = hash_stable_seeded(sni, base->key) | 1;
    memcpy(upstream->certificate, base->certificate, sizeof base->certificate);
    upstream->until_ms = base->until_ms;
    upstream->validity = base->validity;
    upstream->ca_validity = base->ca_validity;
    return upstream;
}

bool tls_upstream_is_shared(struct tls_upstream *upstream)
{
    return atomic_load_explicit(&upstream->references, memory_order_acquire) > 1;
}

uint64_t tls_upstream_key(const struct tls_upstream *upstream)
{
    return upstream->key;
}

const char *tls_upstream_failure(const struct tls_upstream *upstream)
{
    return upstream->ssl == NULL ? upstream->text : NULL;
}

struct slice tls_upstream_certificate(const struct tls_upstream *upstream,
                                      uint64_t *ret_until_ms)
{
    *ret_until_ms = upstream->until_ms;
    return slice_from_string(upstream->certificate);
}

struct validity tls_upstream_validity(const struct tls_upstream *upstream)
{
    return upstream->validity;
}

struct validity tls_upstream_ca_validity(const struct tls_upstream *upstream)
{
    return upstream->ca_validity;
}

struct tls_upstream *tls_upstream_ref(struct tls_upstream *upstream)
{
    if (upstream != NULL)
        atomic_fetch_add_explicit(&upstream->references, 1, memory_order_relaxed);
    return upstream;
}

void tls_upstream_unref(struct tls_upstream *upstream)
{
    if (upstream == NULL ||
        atomic_fetch_sub_explicit(&upstream->references, 1, memory_order_acq_rel) != 1)
        return;
    struct tls_upstream *base = upstream->base;
    if (base == NULL)
        SSL_CTX_free(upstream->ssl);
    free(upstream);
    tls_upstream_unref(base);
}

SSL *tls_upstream_session(struct tls_upstream *upstream, struct slice host)
{
    const struct slice name =
        upstream->text[0] != '\0' ? slice_from_string(upstream->text) : host;
    SSL *ssl = upstream->ssl == NULL ? NULL : SSL_new(upstream->ssl);

    if (ssl == NULL)
        return NULL;
    SSL_set_connect_state(ssl);
    if (!tls_trust_send_name(ssl, name) ||
        (upstream->verify == TLS_UPSTREAM_FULL && !tls_trust_require_name(ssl, name))) {
        SSL_free(ssl);
        ERR_clear_error();
        return NULL;
    }
    return ssl;
}

bool tls_upstream_allow_renegotiation(SSL *ssl)
{
    const unsigned char *protocol;
    unsigned size;

    SSL_get0_alpn_selected(ssl, &protocol, &size);
    if (slice_equal(slice_of(protocol, size), SLICE("h2")))
        return false;
    if (SSL_get_secure_renegotiation_support(ssl) == 1)
        SSL_clear_options(ssl, SSL_OP_NO_RENEGOTIATION);
    return true;
}
