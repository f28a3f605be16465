/* A listener has one OpenSSL context, which holds its settings and no certificate. The
 * ClientHello callback looks the server name up and gives the session one certificate per
 * key type. OpenSSL selects among them by the client's signature algorithms. The
 * certificate callback would not do: OpenSSL skips it for a resumed session, whose requests
 * are also checked against the certificate's names.
 *
 * The settings are freed with the context, through OpenSSL's reference count. */
#include "net/tls/tls_server.h"

#include "net/tls/tls_peer_verify.h"
#include "net/tls/tls_recheck.h"
#include "net/tls/tls_trust.h"
#include "pki/key.h"

#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/sha.h>
#include <openssl/ssl.h>
#include <openssl/tls1.h>
#include <pthread.h>
#include <stdlib.h>

#define TICKET_LIFE_S        (12 * 3600)
#define CLIENT_CA_LIST_BYTES 16000 /* fits one TLS record */

#define GROUPS         "X25519:P-256:P-384:P-521"
#define CIPHERS_MODERN "ECDHE+AESGCM:ECDHE+CHACHA20"
#define CIPHERS_COMPATIBLE                                              \
    CIPHERS_MODERN ":ECDHE-ECDSA-AES128-SHA256:ECDHE-RSA-AES128-SHA256" \
                   ":ECDHE-ECDSA-AES256-SHA384:ECDHE-RSA-AES256-SHA384"

struct settings {
    struct validity client_ca_validity;
    enum tls_server_client client;
    uint64_t trust_id;
    bool rejects_unknown;
    unsigned char protocols[64]; /* in ALPN wire format */
    unsigned protocols_size;
    struct tls_tickets tickets;
};

struct tls_server {
    atomic_uint references;
    SSL_CTX *ssl;
    const struct settings *settings; /* owned by `ssl` */
    struct tls_sni_index index;
    struct tls_key_pair *fallback_pairs[TLS_SNI_CHOICE_MAX]; /* always loaded */
};

/* The state of a session until its handshake is complete. */
struct handshake {
    struct tls_server *server;                      /* a reference */
    const struct tls_sni_choice *choice;            /* NULL before the ClientHello */
    struct tls_key_pair *pairs[TLS_SNI_CHOICE_MAX]; /* of the choice; NULL: not loaded */
    bool is_installed;                              /* the session has the pairs */
    bool has_failed_load;
};

static int settings_index = -1;  /* on a context */
static int handshake_index = -1; /* on a session */
static pthread_once_t index_once = PTHREAD_ONCE_INIT;

static void release_pairs(struct tls_key_pair **pairs)
{
    for (size_t i = 0; i < TLS_SNI_CHOICE_MAX; i++) {
        tls_key_pair_unref(pairs[i]);
        pairs[i] = NULL;
    }
}

static void handshake_free(struct handshake *handshake)
{
    if (handshake == NULL)
        return;
    release_pairs(handshake->pairs);
    tls_server_unref(handshake->server);
    OPENSSL_free(handshake);
}

static void on_free(void *parent, void *value, CRYPTO_EX_DATA *data, int index,
                    long is_session, void *pointer)
{
    (void)parent, (void)data, (void)index, (void)pointer;
    if (is_session)
        handshake_free(value);
    else
        OPENSSL_clear_free(value, sizeof(struct settings));
}

static void make_indexes(void)
{
    settings_index = SSL_CTX_get_ex_new_index(false, NULL, NULL, NULL, on_free);
    handshake_index = SSL_get_ex_new_index(true, NULL, NULL, NULL, on_free);
}

static const struct settings *settings_of(const SSL *session)
{
    return SSL_CTX_get_ex_data(SSL_get_SSL_CTX(session), settings_index);
}

static struct handshake *handshake_of(const SSL *session)
{
    return SSL_get_ex_data(session, handshake_index);
}

/* --- inside the handshake ------------------------------------------------- */

/* RFC 6066 §3. OpenSSL validates the extension after the ClientHello callback. */
static struct slice requested_name(SSL *ssl)
{
    const size_t header_size = 5; /* the list's length, the name's type and its length */
    const unsigned char *data;
    size_t size;

    if (SSL_client_hello_get0_ext(ssl, TLSEXT_TYPE_server_name, &data, &size) != 1 ||
        size <= header_size)
        return SLICE("");
    return slice_of(data + header_size, size - header_size);
}

/* Returns whether the handshake has all the key pairs of its choice. */
static bool collect_pairs(struct handshake *handshake)
{
    const struct tls_server *server = handshake->server;
    const struct tls_sni_choice *choice = handshake->choice;
    bool has_all = true;

    for (size_t i = 0; i < choice->count; i++) {
        if (handshake->pairs[i] == NULL)
            handshake->pairs[i] = choice->members[i] == server->index.fallback.members[i]
                                      ? tls_key_pair_ref(server->fallback_pairs[i])
                                      : tls_credential_cached(choice->members[i]);
        has_all &= handshake->pairs[i] != NULL;
    }
    return has_all;
}

/* Runs again after a pause, and for the ClientHello that follows a HelloRetryRequest. */
static int on_client_hello(SSL *ssl, int *alert, void *argument)
{
    struct handshake *handshake = handshake_of(ssl);

    (void)argument;
    *alert = SSL_AD_INTERNAL_ERROR;
    if (handshake == NULL || handshake->has_failed_load)
        return SSL_CLIENT_HELLO_ERROR;
    const struct tls_sni_index *index = &handshake->server->index;
    const struct tls_sni_choice *choice = tls_sni_index_find(index, requested_name(ssl));
    if (choice == NULL)
        choice = &index->fallback;
    if (choice != handshake->choice) {
        if (handshake->is_installed)
            SSL_certs_clear(ssl);
        release_pairs(handshake->pairs);
        handshake->choice = choice;
        handshake->is_installed = false;
    }
    if (!collect_pairs(handshake))
        return SSL_CLIENT_HELLO_RETRY;
    for (size_t i = 0; !handshake->is_installed && i < choice->count; i++) {
        const struct tls_key_pair *pair = handshake->pairs[i];
        if (SSL_use_cert_and_key(ssl, pair->chain.items[0], pair->key, pair->issuers, 1) !=
            1)
            return SSL_CLIENT_HELLO_ERROR;
    }
    handshake->is_installed = true;
    return SSL_CLIENT_HELLO_SUCCESS;
}

static int on_name(SSL *ssl, int *alert, void *argument)
{
    const struct tls_server *server = handshake_of(ssl)->server;
    const char *name = SSL_get_servername(ssl, TLSEXT_NAMETYPE_host_name);

    (void)argument;
    if (name == NULL)
        return SSL_TLSEXT_ERR_NOACK; /* a missing name is not unknown: RFC 6066 §3 */
    if (tls_sni_index_find(&server->index, slice_from_string(name)) != NULL)
        return SSL_TLSEXT_ERR_OK;
    if (!server->settings->rejects_unknown)
        return SSL_TLSEXT_ERR_NOACK;
    *alert = SSL_AD_UNRECOGNIZED_NAME;
    return SSL_TLSEXT_ERR_ALERT_FATAL;
}

/* Uses the listener's order of preference, and rejects a client that offers none of its
 * protocols (RFC 7301). */
static int on_alpn(SSL *ssl, const unsigned char **out, unsigned char *out_size,
                   const unsigned char *offered, unsigned offered_size, void *argument)
{
    const struct settings *settings = argument;

    (void)ssl;
    for (unsigned i = 0; i < settings->protocols_size; i += 1u + settings->protocols[i]) {
        struct slice own = slice_of(settings->protocols + i + 1, settings->protocols[i]);
        for (unsigned j = 0; j < offered_size; j += 1u + offered[j]) {
            if (j + 1 + offered[j] > offered_size)
                break;
            if (!slice_equal(own, slice_of(offered + j + 1, offered[j])))
                continue;
            *out = offered + j + 1;
            *out_size = offered[j];
            return SSL_TLSEXT_ERR_OK;
        }
    }
    return SSL_TLSEXT_ERR_ALERT_FATAL;
}

static int on_status(SSL *ssl, void *argument)
{
    const struct handshake *handshake = handshake_of(ssl);
    X509 *leaf = SSL_get_certificate(ssl);

    (void)argument;
    for (size_t i = 0; i < handshake->choice->count; i++) {
        const struct slice staple = handshake->choice->members[i]->ocsp;
        if (handshake->pairs[i]->chain.items[0] != leaf || staple.size == 0)
            continue;
        unsigned char *copy = OPENSSL_memdup(staple.data, staple.size);
        if (copy == NULL)
            return SSL_TLSEXT_ERR_NOACK;
        SSL_set_tlsext_status_ocsp_resp(ssl, copy, (long)staple.size);
        return SSL_TLSEXT_ERR_OK;
    }
    return SSL_TLSEXT_ERR_NOACK;
}

static int on_ticket(SSL *ssl, unsigned char *name, unsigned char *iv,
                     EVP_CIPHER_CTX *cipher, EVP_MAC_CTX *mac, int seals)
{
    int result = tls_ticket_use(&settings_of(ssl)->tickets, name, iv, cipher, mac, seals);

    /* RFC 8446 C.4: a client uses a ticket once. Without a new ticket, every second
     * connection would need a full handshake. */
    return result == 1 && !seals && SSL_version(ssl) == TLS1_3_VERSION ? 2 : result;
}

/* --- construction --------------------------------------------------------- */

/* Derives the session ID context from the client certificate settings. A session from a
 * listener without them, or with another CA, must not be resumed here. Nor must one whose
 * ticket lacks the client's chain. */
static bool set_session_id(struct settings *settings, SSL_CTX *ssl,
                           const struct tls_server_config *config)
{
    unsigned char digest[SHA256_DIGEST_LENGTH];
    struct buffer text;

    buffer_init(&text, 0);
    buffer_printf(&text, "gw/%d/", (int)config->client);
    if (config->client != TLS_SERVER_CLIENT_NONE && config->peer_cluster_id == NULL)
        buffer_append_slice(&text, SLICE("chain/"));
    buffer_append_slice(&text, config->client_ca);
    SHA256((const unsigned char *)text.data, text.size, digest);
    memcpy(&settings->trust_id, digest, sizeof settings->trust_id);
    settings->trust_id |= 1;
    bool fine = !text.failed && SSL_CTX_set_session_id_context(ssl, digest, 32) == 1;
    buffer_deinit(&text);
    return fine;
}

/* Tells clients which CAs are accepted, so that they can choose a certificate. A list that
 * is too long for common clients is left out, which means "any" (RFC 5246 §7.4.4). */
static bool list_client_cas(SSL_CTX *ssl)
{
    const STACK_OF(X509_OBJECT) *objects =
        X509_STORE_get0_objects(SSL_CTX_get_cert_store(ssl));
    size_t size = 0;

    for (int i = 0; i < sk_X509_OBJECT_num(objects); i++) {
        X509 *x = X509_OBJECT_get0_X509(sk_X509_OBJECT_value(objects, i));
        size += 2 + (size_t)i2d_X509_NAME(X509_get_subject_name(x), NULL);
        if (SSL_CTX_add_client_CA(ssl, x) != 1)
            return false;
    }
    if (size > CLIENT_CA_LIST_BYTES)
        SSL_CTX_set_client_CA_list(ssl, NULL);
    return true;
}

static enum result trust_client_cas(SSL_CTX *ssl, const struct tls_server_config *config,
                                    struct error *err)
{
    if (config->client == TLS_SERVER_CLIENT_NONE)
        return GW_OK;
    if (tls_trust_add_bundle(ssl, config->client_ca) == 0)
        return error_set(err, GW_INVALID,
                         "clientCa contains no certificate: clients cannot be verified");
    if (!list_client_cas(ssl) || !tls_recheck_prepare(ssl))
        return error_set(err, GW_NO_MEMORY, "read clientCa");
    SSL_CTX_set_verify(ssl,
                       SSL_VERIFY_PEER | (config->client == TLS_SERVER_CLIENT_REQUIRED
                                              ? SSL_VERIFY_FAIL_IF_NO_PEER_CERT
                                              : 0),
                       NULL);
    return GW_OK;
}

static bool set_rules(struct settings *settings, SSL_CTX *ssl,
                      const struct tls_server_config *config)
{
    bool has_tickets = config->tickets.count > 0;

    SSL_CTX_set_options(ssl, SSL_OP_NO_RENEGOTIATION | SSL_OP_NO_COMPRESSION |
                                 SSL_OP_IGNORE_UNEXPECTED_EOF |
                                 (has_tickets ? 0 : SSL_OP_NO_TICKET));
    /* The client knows best which AEAD is fast on its hardware. */
    if (config->is_compatible)
        SSL_CTX_set_options(ssl,
                            SSL_OP_CIPHER_SERVER_PREFERENCE | SSL_OP_PRIORITIZE_CHACHA);
    SSL_CTX_set_mode(ssl, SSL_MODE_RELEASE_BUFFERS | SSL_MODE_ENABLE_PARTIAL_WRITE |
                              SSL_MODE_ACCEPT_MOVING_WRITE_BUFFER);
    SSL_CTX_set_session_cache_mode(ssl, SSL_SESS_CACHE_OFF);
    SSL_CTX_set_timeout(ssl, TICKET_LIFE_S);
    if (settings->protocols_size > 0)
        SSL_CTX_set_alpn_select_cb(ssl, on_alpn, settings);
    SSL_CTX_set_tlsext_servername_callback(ssl, on_name);
    SSL_CTX_set_client_hello_cb(ssl, on_client_hello, NULL);
    SSL_CTX_set_tlsext_status_cb(ssl, on_status);
    return SSL_CTX_set_min_proto_version(ssl, config->needs_1_3 ? TLS1_3_VERSION
                                                                : TLS1_2_VERSION) == 1 &&
           SSL_CTX_set_cipher_list(ssl, config->is_compatible ? CIPHERS_COMPATIBLE
                                                              : CIPHERS_MODERN) == 1 &&
           SSL_CTX_set1_groups_list(ssl, GROUPS) == 1 &&
           /* One is enough: a client that wants more connections has them resumed. */
           SSL_CTX_set_num_tickets(ssl, has_tickets ? 1 : 0) == 1 &&
           (!has_tickets || SSL_CTX_set_tlsext_ticket_key_evp_cb(ssl, on_ticket) == 1) &&
           set_session_id(settings, ssl, config);
}

static void keep_protocols(struct settings *settings,
                           const struct tls_server_config *config)
{
    for (size_t i = 0; config->protocols[i] != NULL; i++) {
        size_t size = strlen(config->protocols[i]);
        if (settings->protocols_size + size + 1 > sizeof settings->protocols)
            break;
        settings->protocols[settings->protocols_size++] = (unsigned char)size;
        memcpy(settings->protocols + settings->protocols_size, config->protocols[i], size);
        settings->protocols_size += (unsigned)size;
    }
}

static enum result make_context(struct tls_server *server,
                                const struct tls_server_config *config, struct error *err)
{
    struct settings *settings = OPENSSL_zalloc(sizeof *settings);

    ERR_clear_error();
    server->ssl = SSL_CTX_new(TLS_server_method());
    if (settings == NULL || server->ssl == NULL ||
        SSL_CTX_set_ex_data(server->ssl, settings_index, settings) != 1) {
        OPENSSL_free(settings);
        return error_set(err, GW_NO_MEMORY, "create a TLS context");
    }
    server->settings = settings;
    settings->rejects_unknown = config->rejects_unknown;
    settings->client = config->client;
    settings->tickets = config->tickets;
    settings->client_ca_validity = validity_of_authorities(config->client_ca);
    keep_protocols(settings, config);
    if (!set_rules(settings, server->ssl, config))
        return error_set(err, GW_INVALID, "create a TLS context: %s", key_openssl_error());
    const enum result result = trust_client_cas(server->ssl, config, err);
    if (result != GW_OK)
        return result;
    return config->peer_cluster_id == NULL ||
                   tls_peer_verify_require(server->ssl, config->peer_cluster_id)
               ? GW_OK
               : error_set(err, GW_NO_MEMORY, "create a TLS context");
}

static bool load_fallback(struct tls_server *server, const struct tls_server *previous)
{
    const struct tls_sni_choice *fallback = &server->index.fallback;

    for (size_t i = 0; i < fallback->count; i++) {
        server->fallback_pairs[i] =
            fallback->members[i] == previous->index.fallback.members[i]
                ? tls_key_pair_ref(previous->fallback_pairs[i])
                : tls_credential_load(fallback->members[i]);
        if (server->fallback_pairs[i] == NULL)
            return false;
    }
    return true;
}

enum result tls_server_derive(const struct tls_server *previous,
                              const struct tls_server_config *config,
                              struct tls_credential *const *credentials, size_t count,
                              struct tls_server **ret_server, struct error *err)
{
    static const struct tls_server none;
    enum result result = GW_OK;

    if (count == 0)
        return error_set(err, GW_INVALID, "there is no certificate");
    struct tls_server *server = calloc(1, sizeof *server);
    if (server == NULL)
        return error_set(err, GW_NO_MEMORY, "create a TLS context");
    pthread_once(&index_once, make_indexes);
    atomic_init(&server->references, 1);
    if (previous == NULL)
        previous = &none;
    if (config != NULL) {
        result = make_context(server, config, err);
    } else {
        SSL_CTX_up_ref(previous->ssl);
        server->ssl = previous->ssl;
        server->settings = previous->settings;
    }
    if (result == GW_OK &&
        (!tls_sni_index_init(&server->index, &previous->index, credentials, count) ||
         !load_fallback(server, previous)))
        result = error_set(err, GW_NO_MEMORY, "create a TLS context");
    if (result != GW_OK) {
        tls_server_unref(server);
        return result;
    }
    *ret_server = server;
    return GW_OK;
}

enum result tls_server_new(const struct tls_server_config *config,
                           struct tls_server **ret_server, struct error *err)
{
    const size_t count = config->certificate_count;
    struct tls_credential **credentials =
        calloc(count + 1, sizeof(struct tls_credential *));
    enum result result = GW_OK;

    if (credentials == NULL)
        return error_set(err, GW_NO_MEMORY, "create a TLS context");
    for (size_t i = 0; result == GW_OK && i < count; i++) {
        struct tls_server_certificate certificate = config->certificates[i];
        certificate.key_pem = SLICE(""); /* never evicted */
        result = tls_credential_new(&certificate, true, &credentials[i], err);
    }
    if (result == GW_OK)
        result = tls_server_derive(NULL, config, credentials, count, ret_server, err);
    for (size_t i = 0; i < count; i++)
        tls_credential_unref(credentials[i]);
    free((void *)credentials);
    return result;
}

struct tls_server *tls_server_ref(struct tls_server *server)
{
    if (server != NULL)
        cow_retain(&server->references);
    return server;
}

void tls_server_unref(struct tls_server *server)
{
    if (server == NULL || !cow_release(&server->references))
        return;
    release_pairs(server->fallback_pairs);
    tls_sni_index_deinit(&server->index);
    SSL_CTX_free(server->ssl);
    free(server);
}

/* --- queries -------------------------------------------------------------- */

void tls_server_each(const struct tls_server *server, tls_certificate_fn visit, void *owner)
{
    for (size_t i = 0; i < server->index.count; i++) {
        const struct tls_credential *credential = tls_sni_index_at(&server->index, i);
        visit(owner, credential->name, credential->until_ms);
    }
}

void tls_server_each_due(const struct tls_server *server, uint64_t wall_ms,
                         tls_due_fn visit, void *owner)
{
    const struct tls_sni_index *index = &server->index;

    for (size_t i = 0; (i = tls_sni_index_next_due(index, i, wall_ms)) < index->count;
         i++) {
        const struct tls_credential *credential = tls_sni_index_at(index, i);
        if (!visit(owner, credential->name, credential->until_ms))
            return;
    }
}

void tls_server_each_validity(const struct tls_server *server, tls_validity_fn visit,
                              void *owner)
{
    for (size_t i = 0; i < server->index.count; i++) {
        const struct tls_credential *credential = tls_sni_index_at(&server->index, i);
        visit(owner, credential->name, credential->validity);
    }
}

struct slice tls_server_invalid_certificate(const struct tls_server *server,
                                            struct slice host, uint64_t wall_ms)
{
    const struct tls_sni_choice *choice = tls_sni_index_find(&server->index, host);

    if (choice == NULL)
        choice = &server->index.fallback;
    for (size_t i = 0; i < choice->count; i++)
        if (validity_at(choice->members[i]->validity, wall_ms) == VALIDITY_VALID)
            return SLICE("");
    return choice->members[0]->name;
}

struct validity tls_server_client_ca_validity(const struct tls_server *server)
{
    return server->settings->client_ca_validity;
}

enum tls_server_client tls_server_client_mode(const struct tls_server *server)
{
    return server->settings->client;
}

uint64_t tls_server_trust_id(const struct tls_server *server)
{
    return server->settings->trust_id;
}

uint64_t tls_server_session_trust_id(const SSL *session)
{
    return settings_of(session)->trust_id;
}

bool tls_server_trusts(const struct tls_server *server, const SSL *session)
{
    return tls_recheck_client(server->ssl, session);
}

/* --- sessions ------------------------------------------------------------- */

SSL *tls_server_session(struct tls_server *server)
{
    struct handshake *handshake = OPENSSL_zalloc(sizeof *handshake);
    SSL *ssl = handshake == NULL ? NULL : SSL_new(server->ssl);

    if (ssl == NULL || SSL_set_ex_data(ssl, handshake_index, handshake) != 1) {
        SSL_free(ssl);
        OPENSSL_free(handshake);
        return NULL;
    }
    handshake->server = tls_server_ref(server);
    SSL_set_accept_state(ssl);
    return ssl;
}

void tls_server_end_handshake(SSL *session)
{
    pthread_once(&index_once, make_indexes);
    struct handshake *handshake = handshake_of(session);

    if (handshake != NULL && SSL_set_ex_data(session, handshake_index, NULL) == 1)
        handshake_free(handshake);
}

bool tls_server_is_loaded(const SSL *session)
{
    return collect_pairs(handshake_of(session));
}

void tls_server_load_begin(struct tls_server_load *load, const SSL *session)
{
    const struct handshake *handshake = handshake_of(session);

    *load = (struct tls_server_load){.choice = *handshake->choice};
    for (size_t i = 0; i < load->choice.count; i++) {
        tls_credential_ref(load->choice.members[i]);
        load->pairs[i] = tls_key_pair_ref(handshake->pairs[i]);
    }
}

void tls_server_load_run(struct tls_server_load *load)
{
    for (size_t i = 0; i < load->choice.count; i++)
        if (load->pairs[i] == NULL)
            load->pairs[i] = tls_credential_load(load->choice.members[i]);
}

/* The session gets the key pairs directly, because the cache may have evicted them. */
void tls_server_load_end(struct tls_server_load *load, SSL *session)
{
    struct handshake *handshake = session == NULL ? NULL : handshake_of(session);

    for (size_t i = 0; i < load->choice.count; i++) {
        if (handshake != NULL && handshake->pairs[i] == NULL) {
            handshake->pairs[i] = tls_key_pair_ref(load->pairs[i]);
            handshake->has_failed_load |= load->pairs[i] == NULL;
        }
        tls_credential_unref(load->choice.members[i]);
    }
    release_pairs(load->pairs);
}
