/* Every session starts with the listener's first context, which supplies the tickets,
 * protocols and settings. SNI then switches the session to the context for that name. Each
 * context holds one certificate per key type, and OpenSSL selects among them by the
 * client's signature algorithms.
 *
 * The struct is freed with the first context, through OpenSSL's reference count. A
 * handshake in progress thus keeps everything that its callbacks use, without a second
 * count per session. */
#include "net/tls/tls_server.h"

#include "base/arena.h"
#include "base/table.h"
#include "net/tls/tls_peer_verify.h"
#include "net/tls/tls_recheck.h"
#include "net/tls/tls_trust.h"
#include "pki/certificate.h"
#include "pki/key.h"

#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/sha.h>
#include <openssl/ssl.h>
#include <openssl/tls1.h>
#include <pthread.h>
#include <stdlib.h>

#define SET_MAX              4 /* certificates per name: one per key type */
#define TICKET_LIFE_S        (12 * 3600)
#define CLIENT_CA_LIST_BYTES 16000 /* fits one TLS record */

#define GROUPS         "X25519:P-256:P-384:P-521"
#define CIPHERS_MODERN "ECDHE+AESGCM:ECDHE+CHACHA20"
#define CIPHERS_COMPATIBLE                                              \
    CIPHERS_MODERN ":ECDHE-ECDSA-AES128-SHA256:ECDHE-RSA-AES128-SHA256" \
                   ":ECDHE-ECDSA-AES256-SHA384:ECDHE-RSA-AES256-SHA384"

struct staple {
    X509 *leaf; /* borrowed from the context that holds it */
    struct slice der;
};

struct known {
    struct slice name;
    uint64_t until_ms;        /* of the leaf */
    struct validity validity; /* of the chain */
};

struct set {
    size_t members[SET_MAX]; /* indices in the configuration */
    size_t count;
    SSL_CTX *ssl; /* owned, except in the first set */
};

struct tls_server {
    SSL_CTX *ssl; /* of the first set; its reference count covers this struct */
    struct arena arena;
    struct set *sets;
    size_t set_count, set_capacity;
    struct table exact;     /* host to set */
    struct table wildcards; /* ".suffix" to set */
    struct validity client_ca_validity;
    enum tls_server_client client;
    uint64_t trust_id;
    struct staple *staples;
    size_t staple_count;
    struct known *known; /* the certificates, in the configuration's order */
    size_t known_count;
    bool rejects_unknown;
    unsigned char protocols[64]; /* in ALPN wire format */
    unsigned protocols_size;
    struct tls_tickets tickets;
};

static int server_index = -1; /* on every context: its tls_server */
static int owner_index = -1;  /* on the first one: frees it */
static pthread_once_t server_once = PTHREAD_ONCE_INIT;

static void server_deinit(struct tls_server *server)
{
    for (size_t i = 1; i < server->set_count; i++)
        SSL_CTX_free(server->sets[i].ssl);
    for (size_t i = 0; i < server->tickets.count; i++)
        seal_key_wipe(&server->tickets.secrets[i]);
    table_deinit(&server->exact);
    table_deinit(&server->wildcards);
    arena_deinit(&server->arena);
    free(server);
}

/* The last session or reference of the first context is gone. */
static void on_free(void *parent, void *value, CRYPTO_EX_DATA *data, int index,
                    long argument, void *pointer)
{
    (void)parent, (void)data, (void)index, (void)argument, (void)pointer;
    if (value != NULL)
        server_deinit(value);
}

static void make_index(void)
{
    server_index = SSL_CTX_get_ex_new_index(0, NULL, NULL, NULL, NULL);
    owner_index = SSL_CTX_get_ex_new_index(0, NULL, NULL, NULL, on_free);
}

/* --- inside the handshake ------------------------------------------------- */

static const struct set *find_set(const struct tls_server *server, struct slice host)
{
    char lower[256];

    if (host.size > 0 && host.data[host.size - 1] == '.')
        host.size--;
    if (host.size >= sizeof lower)
        return NULL;
    for (size_t i = 0; i < host.size; i++)
        lower[i] = host.data[i] >= 'A' && host.data[i] <= 'Z' ? (char)(host.data[i] | 0x20)
                                                              : host.data[i];
    host = slice_of(lower, host.size);
    const struct set *set = table_get(&server->exact, host);
    size_t dot = slice_find_byte(host, '.');
    if (set == NULL && dot != SIZE_MAX && dot > 0)
        set = table_get(&server->wildcards, slice_from(host, dot));
    return set;
}

static int on_name(SSL *ssl, int *alert, void *argument)
{
    const struct tls_server *server = argument;
    const char *name = SSL_get_servername(ssl, TLSEXT_NAMETYPE_host_name);

    if (name == NULL)
        return SSL_TLSEXT_ERR_NOACK; /* a missing name is not unknown: RFC 6066 §3 */
    const struct set *set = find_set(server, slice_from_string(name));
    if (set == NULL && server->rejects_unknown) {
        *alert = SSL_AD_UNRECOGNIZED_NAME;
        return SSL_TLSEXT_ERR_ALERT_FATAL;
    }
    if (set == NULL)
        return SSL_TLSEXT_ERR_NOACK;
    return SSL_set_SSL_CTX(ssl, set->ssl) != NULL ? SSL_TLSEXT_ERR_OK
                                                  : SSL_TLSEXT_ERR_ALERT_FATAL;
}

/* Uses the listener's order of preference, and rejects a client that offers none of its
 * protocols (RFC 7301). */
static int on_alpn(SSL *ssl, const unsigned char **out, unsigned char *out_size,
                   const unsigned char *offered, unsigned offered_size, void *argument)
{
    const struct tls_server *server = argument;

    (void)ssl;
    for (unsigned i = 0; i < server->protocols_size; i += 1u + server->protocols[i]) {
        struct slice own = slice_of(server->protocols + i + 1, server->protocols[i]);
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
    const struct tls_server *server = argument;
    X509 *leaf = SSL_get_certificate(ssl);

    for (size_t i = 0; i < server->staple_count; i++) {
        const struct staple *staple = &server->staples[i];
        if (staple->leaf != leaf)
            continue;
        unsigned char *copy = OPENSSL_memdup(staple->der.data, staple->der.size);
        if (copy == NULL)
            return SSL_TLSEXT_ERR_NOACK;
        SSL_set_tlsext_status_ocsp_resp(ssl, copy, (long)staple->der.size);
        return SSL_TLSEXT_ERR_OK;
    }
    return SSL_TLSEXT_ERR_NOACK;
}

static int on_ticket(SSL *ssl, unsigned char *name, unsigned char *iv,
                     EVP_CIPHER_CTX *cipher, EVP_MAC_CTX *mac, int seals)
{
    const struct tls_server *server =
        SSL_CTX_get_ex_data(SSL_get_SSL_CTX(ssl), server_index);
    int result = tls_ticket_use(&server->tickets, name, iv, cipher, mac, seals);

    /* RFC 8446 C.4: a client uses a ticket once. Without a new ticket, every second
     * connection would need a full handshake. */
    return result == 1 && !seals && SSL_version(ssl) == TLS1_3_VERSION ? 2 : result;
}

/* --- construction --------------------------------------------------------- */

/* Derives the session ID context from the client certificate settings. A session from a
 * listener without them, or with another CA, must not be resumed here. Nor must one whose
 * ticket lacks the client's chain. */
static bool set_session_id(struct tls_server *server, SSL_CTX *ssl,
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
    memcpy(&server->trust_id, digest, sizeof server->trust_id);
    server->trust_id |= 1;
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

static bool set_rules(struct tls_server *server, SSL_CTX *ssl,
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
    if (server->protocols_size > 0)
        SSL_CTX_set_alpn_select_cb(ssl, on_alpn, server);
    SSL_CTX_set_tlsext_servername_callback(ssl, on_name);
    SSL_CTX_set_tlsext_servername_arg(ssl, server);
    SSL_CTX_set_tlsext_status_cb(ssl, on_status);
    SSL_CTX_set_tlsext_status_arg(ssl, server);
    return SSL_CTX_set_ex_data(ssl, server_index, server) == 1 &&
           SSL_CTX_set_min_proto_version(ssl, config->needs_1_3 ? TLS1_3_VERSION
                                                                : TLS1_2_VERSION) == 1 &&
           SSL_CTX_set_cipher_list(ssl, config->is_compatible ? CIPHERS_COMPATIBLE
                                                              : CIPHERS_MODERN) == 1 &&
           SSL_CTX_set1_groups_list(ssl, GROUPS) == 1 &&
           /* One is enough: a client that wants more connections has them resumed. */
           SSL_CTX_set_num_tickets(ssl, has_tickets ? 1 : 0) == 1 &&
           (!has_tickets || SSL_CTX_set_tlsext_ticket_key_evp_cb(ssl, on_ticket) == 1) &&
           set_session_id(server, ssl, config);
}

static bool use_certificate(SSL_CTX *ssl, const struct tls_server_certificate *certificate)
{
    const struct chain *chain = certificate->chain;
    STACK_OF(X509) *rest = sk_X509_new_null();
    bool fine = rest != NULL;

    for (size_t i = 1; fine && i < chain->count; i++)
        fine = sk_X509_push(rest, chain->items[i]) > 0;
    fine = fine &&
           SSL_CTX_use_cert_and_key(ssl, chain->items[0], certificate->key, rest, 1) == 1;
    sk_X509_free(rest);
    return fine;
}

static enum result make_context(struct tls_server *server, struct set *set,
                                const struct tls_server_config *config, struct error *err)
{
    ERR_clear_error();
    set->ssl = SSL_CTX_new(TLS_server_method());
    if (set->ssl == NULL || !set_rules(server, set->ssl, config))
        return error_set(err, GW_INVALID, "create a TLS context: %s", key_openssl_error());
    for (size_t i = 0; i < set->count; i++) {
        size_t place = set->members[i];
        if (!use_certificate(set->ssl, &config->certificates[place]))
            return error_set(err, GW_INVALID, "certificate %zu cannot be used: %s",
                             place + 1, key_openssl_error());
    }
    enum result result = trust_client_cas(set->ssl, config, err);
    if (result != GW_OK)
        return result;
    return config->peer_cluster_id == NULL ||
                   tls_peer_verify_require(set->ssl, config->peer_cluster_id)
               ? GW_OK
               : error_set(err, GW_NO_MEMORY, "create a TLS context");
}

static bool has_host(const struct tls_server_certificate *certificate, struct slice host)
{
    for (size_t i = 0; i < certificate->host_count; i++)
        if (slice_equal(certificate->hosts[i], host))
            return true;
    return certificate->host_count == 0 && chain_has(certificate->chain, host);
}

/* Selects the certificates for a name: the first of each key type. */
static struct set members_of(const struct tls_server_config *config, struct slice host,
                             size_t first)
{
    struct set set = {.count = 0};

    for (size_t i = first; i < config->certificate_count && set.count < SET_MAX; i++) {
        const struct tls_server_certificate *one = &config->certificates[i];
        bool is_new = i == first || has_host(one, host);
        for (size_t j = 0; is_new && j < set.count; j++)
            is_new = EVP_PKEY_get_base_id(config->certificates[set.members[j]].key) !=
                     EVP_PKEY_get_base_id(one->key);
        if (is_new)
            set.members[set.count++] = i;
    }
    return set;
}

/* Returns NULL if there would be more sets than the names that were counted. */
static struct set *add_set(struct tls_server *server, const struct set *wanted)
{
    for (size_t i = 0; i < server->set_count; i++)
        if (server->sets[i].count == wanted->count &&
            memcmp(server->sets[i].members, wanted->members,
                   wanted->count * sizeof *wanted->members) == 0)
            return &server->sets[i];
    if (server->set_count == server->set_capacity)
        return NULL;
    server->sets[server->set_count] = *wanted;
    return &server->sets[server->set_count++];
}

struct naming {
    struct tls_server *server;
    const struct tls_server_config *config;
    size_t place;
    bool failed;
};

/* A name maps to the first certificate that has it, and to those of other key types. */
static void name(void *owner, struct slice host)
{
    struct naming *naming = owner;
    struct tls_server *server = naming->server;
    bool is_wildcard = slice_starts_with(host, SLICE("*."));
    struct table *table = is_wildcard ? &server->wildcards : &server->exact;
    char *lower = arena_string(&server->arena, host);

    for (size_t i = 0; lower != NULL && i < host.size; i++)
        if (lower[i] >= 'A' && lower[i] <= 'Z')
            lower[i] |= 0x20;
    struct slice full = slice_of(lower, lower == NULL ? 0 : host.size);
    struct slice key = is_wildcard ? slice_from(full, 1) : full;
    if (lower == NULL) {
        naming->failed = true;
        return;
    }
    if (table_get(table, key) != NULL)
        return;
    struct set wanted = members_of(naming->config, full, naming->place);
    struct set *set = add_set(server, &wanted);
    naming->failed |= set == NULL || !table_put(table, key, set);
}

static size_t count_names(const struct tls_server_config *config)
{
    size_t count = 1;

    for (size_t i = 0; i < config->certificate_count; i++)
        count += config->certificates[i].host_count > 0 ? config->certificates[i].host_count
                                                        : 256;
    return count;
}

static enum result make_sets(struct tls_server *server,
                             const struct tls_server_config *config, struct error *err)
{
    struct naming naming = {.server = server, .config = config};

    server->set_capacity = count_names(config);
    server->sets =
        arena_zalloc(&server->arena, server->set_capacity * sizeof *server->sets);
    if (server->sets == NULL)
        return error_set(err, GW_NO_MEMORY, "create a TLS context");
    for (size_t i = 0; i < config->certificate_count; i++) {
        const struct tls_server_certificate *one = &config->certificates[i];
        naming.place = i;
        for (size_t j = 0; j < one->host_count; j++)
            name(&naming, one->hosts[j]);
        if (one->host_count == 0)
            certificate_each_name(one->chain->items[0], name, &naming);
        if (i == 0 && server->set_count == 0) { /* no names: it serves unknown ones */
            server->sets[0] = (struct set){.members = {0}, .count = 1};
            server->set_count = 1;
        }
    }
    for (size_t i = 0; i < server->set_count && !naming.failed; i++) {
        enum result result = make_context(server, &server->sets[i], config, err);
        if (result != GW_OK)
            return result;
    }
    return naming.failed ? error_set(err, GW_NO_MEMORY, "create a TLS context") : GW_OK;
}

static enum result keep_staples(struct tls_server *server,
                                const struct tls_server_config *config, struct error *err)
{
    server->staples = arena_zalloc(&server->arena, (config->certificate_count + 1) *
                                                       sizeof *server->staples);
    for (size_t i = 0; server->staples != NULL && i < config->certificate_count; i++) {
        const struct tls_server_certificate *one = &config->certificates[i];
        if (one->ocsp.size == 0)
            continue;
        struct slice der = arena_copy(&server->arena, one->ocsp);
        if (der.data == NULL)
            return error_set(err, GW_NO_MEMORY, "store an OCSP response");
        server->staples[server->staple_count++] =
            (struct staple){one->chain->items[0], der};
    }
    return server->staples == NULL ? error_set(err, GW_NO_MEMORY, "store an OCSP response")
                                   : GW_OK;
}

static enum result keep_names(struct tls_server *server,
                              const struct tls_server_config *config, struct error *err)
{
    uint64_t from_ms;

    server->known =
        arena_zalloc(&server->arena, config->certificate_count * sizeof *server->known);
    if (server->known == NULL)
        return error_set(err, GW_NO_MEMORY, "create a TLS context");
    for (size_t i = 0; i < config->certificate_count; i++) {
        struct known *known = &server->known[server->known_count++];
        known->name = arena_copy(&server->arena, config->certificates[i].name);
        certificate_validity(config->certificates[i].chain->items[0], &from_ms,
                             &known->until_ms);
        known->validity = validity_of_chain(config->certificates[i].chain);
    }
    server->client_ca_validity = validity_of_authorities(config->client_ca);
    return GW_OK;
}

static void keep_protocols(struct tls_server *server,
                           const struct tls_server_config *config)
{
    for (size_t i = 0; config->protocols[i] != NULL; i++) {
        size_t size = strlen(config->protocols[i]);
        if (server->protocols_size + size + 1 > sizeof server->protocols)
            break;
        server->protocols[server->protocols_size++] = (unsigned char)size;
        memcpy(server->protocols + server->protocols_size, config->protocols[i], size);
        server->protocols_size += (unsigned)size;
    }
}

enum result tls_server_new(const struct tls_server_config *config,
                           struct tls_server **ret_server, struct error *err)
{
    struct tls_server *server = calloc(1, sizeof *server);

    pthread_once(&server_once, make_index);
    if (server == NULL)
        return error_set(err, GW_NO_MEMORY, "create a TLS context");
    arena_init(&server->arena, 0, 0);
    table_init(&server->exact);
    table_init(&server->wildcards);
    server->rejects_unknown = config->rejects_unknown;
    server->client = config->client;
    server->tickets = config->tickets;
    keep_protocols(server, config);
    enum result result = make_sets(server, config, err);
    if (result == GW_OK)
        result = keep_staples(server, config, err);
    if (result == GW_OK)
        result = keep_names(server, config, err);
    SSL_CTX *first = server->set_count > 0 ? server->sets[0].ssl : NULL;
    if (result == GW_OK && SSL_CTX_set_ex_data(first, owner_index, server) != 1)
        result = error_set(err, GW_NO_MEMORY, "create a TLS context");
    if (result != GW_OK) {
        server_deinit(server);
        SSL_CTX_free(first);
        return result;
    }
    server->ssl = first;
    *ret_server = server;
    return GW_OK;
}

struct tls_server *tls_server_ref(struct tls_server *server)
{
    if (server != NULL)
        SSL_CTX_up_ref(server->ssl);
    return server;
}

void tls_server_unref(struct tls_server *server)
{
    if (server != NULL)
        SSL_CTX_free(server->ssl);
}

void tls_server_each(const struct tls_server *server, tls_certificate_fn visit, void *owner)
{
    for (size_t i = 0; i < server->known_count; i++)
        visit(owner, server->known[i].name, server->known[i].until_ms);
}

void tls_server_each_validity(const struct tls_server *server, tls_validity_fn visit,
                              void *owner)
{
    for (size_t i = 0; i < server->known_count; i++)
        visit(owner, server->known[i].name, server->known[i].validity);
}

struct slice tls_server_invalid_certificate(const struct tls_server *server,
                                            struct slice host, uint64_t wall_ms)
{
    const struct set *set = find_set(server, host);

    if (set == NULL)
        set = &server->sets[0];
    for (size_t i = 0; i < set->count; i++)
        if (validity_at(server->known[set->members[i]].validity, wall_ms) == VALIDITY_VALID)
            return SLICE("");
    return server->known[set->members[0]].name;
}

struct validity tls_server_client_ca_validity(const struct tls_server *server)
{
    return server->client_ca_validity;
}

enum tls_server_client tls_server_client_mode(const struct tls_server *server)
{
    return server->client;
}

uint64_t tls_server_trust_id(const struct tls_server *server)
{
    return server->trust_id;
}

uint64_t tls_server_session_trust_id(const SSL *session)
{
    return tls_server_trust_id(SSL_CTX_get_ex_data(SSL_get_SSL_CTX(session), server_index));
}

bool tls_server_trusts(const struct tls_server *server, const SSL *session)
{
    return tls_recheck_client(server->ssl, session);
}

SSL *tls_server_session(struct tls_server *server)
{
    SSL *ssl = SSL_new(server->ssl);

    if (ssl != NULL)
        SSL_set_accept_state(ssl);
    return ssl;
}
