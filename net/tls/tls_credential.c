/* The cache is a segmented LRU. A key pair enters the probation segment, and a later use
 * moves it to the protected one. Evictions come from the probation segment, so a scan over
 * many names does not displace the certificates that are in regular use.
 *
 * A load decodes the bytes that were checked when the credential was created. It reads no
 * file and needs no cluster key, so it can only fail for lack of memory. */
#include "net/tls/tls_credential.h"

#include "base/cow/cow_item.h"
#include "pki/certificate.h"
#include "pki/key.h"

#include <openssl/err.h>
#include <openssl/ssl.h>
#include <openssl/x509v3.h>
#include <stdlib.h>

#define PROTECTED_PERCENT 80

static struct {
    pthread_mutex_t lock;
    struct list_link probation, protected; /* least recently used first */
    size_t protected_count, limit;
    struct tls_credential_counts counts;
} cache = {.lock = PTHREAD_MUTEX_INITIALIZER,
           .probation = {&cache.probation, &cache.probation},
           .protected = {&cache.protected, &cache.protected},
           .limit = TLS_CREDENTIAL_CACHE_DEFAULT};

/* --- key pairs ------------------------------------------------------------ */

struct tls_key_pair *tls_key_pair_ref(struct tls_key_pair *pair)
{
    if (pair != NULL)
        cow_retain(&pair->references);
    return pair;
}

void tls_key_pair_unref(struct tls_key_pair *pair)
{
    if (pair == NULL || !cow_release(&pair->references))
        return;
    sk_X509_free(pair->issuers);
    chain_deinit(&pair->chain);
    key_free(pair->key);
    free(pair);
}

/* Shares the objects. NULL: out of memory. */
static struct tls_key_pair *pair_new(const struct chain *chain, EVP_PKEY *key)
{
    struct tls_key_pair *pair = calloc(1, sizeof *pair);

    if (pair == NULL)
        return NULL;
    atomic_init(&pair->references, 1);
    EVP_PKEY_up_ref(key);
    pair->key = key;
    pair->chain = *chain;
    for (size_t i = 0; i < chain->count; i++)
        X509_up_ref(chain->items[i]);
    pair->issuers = sk_X509_new_null();
    bool is_complete = pair->issuers != NULL;
    for (size_t i = 1; is_complete && i < chain->count; i++)
        is_complete = sk_X509_push(pair->issuers, chain->items[i]) > 0;
    if (is_complete)
        return pair;
    tls_key_pair_unref(pair);
    return NULL;
}

static struct tls_key_pair *pair_decode(const struct tls_credential *credential)
{
    const unsigned char *at = (const unsigned char *)credential->chain_der.data;
    const unsigned char *end = at + credential->chain_der.size;
    struct chain chain = {.count = 0};
    struct tls_key_pair *pair = NULL;
    struct error err = ERROR_NONE;
    EVP_PKEY *key = NULL;
    bool is_decoded = true;

    while (is_decoded && at < end) {
        chain.items[chain.count] = d2i_X509(NULL, &at, end - at);
        is_decoded = chain.items[chain.count] != NULL;
        /* Parses the extensions here, so that the first handshake does not. */
        if (is_decoded)
            X509_check_purpose(chain.items[chain.count++], -1, 0);
    }
    if (is_decoded && key_from_pem(credential->key_pem, &key, &err) == GW_OK)
        pair = pair_new(&chain, key);
    chain_deinit(&chain);
    key_free(key);
    ERR_clear_error();
    return pair;
}

/* --- the cache ------------------------------------------------------------ */

/* The caller holds the lock. */
static void unlink_credential(struct tls_credential *credential)
{
    list_remove(&credential->link);
    cache.protected_count -= credential->is_protected;
    credential->is_protected = false;
}

/* The caller holds the lock, and releases the key pair after unlocking. */
static struct tls_key_pair *take_pair(struct tls_credential *credential)
{
    struct tls_key_pair *pair = credential->pair;

    cache.counts.cached -= list_is_linked(&credential->link);
    unlink_credential(credential);
    credential->pair = NULL;
    return pair;
}

static void cache_insert(struct tls_credential *credential, struct tls_key_pair *pair)
{
    pthread_mutex_lock(&cache.lock);
    while (cache.counts.cached >= cache.limit) {
        struct list_link *oldest =
            list_is_empty(&cache.probation) ? cache.protected.next : cache.probation.next;
        struct tls_key_pair *evicted =
            take_pair(container_of(oldest, struct tls_credential, link));
        cache.counts.evictions++;
        pthread_mutex_unlock(&cache.lock);
        tls_key_pair_unref(evicted);
        pthread_mutex_lock(&cache.lock);
    }
    credential->pair = tls_key_pair_ref(pair);
    list_append(&cache.probation, &credential->link);
    cache.counts.cached++;
    pthread_mutex_unlock(&cache.lock);
}

/* The caller holds the lock. */
static void protect(struct tls_credential *credential)
{
    unlink_credential(credential);
    list_append(&cache.protected, &credential->link);
    credential->is_protected = true;
    if (++cache.protected_count <= cache.limit * PROTECTED_PERCENT / 100)
        return;
    struct tls_credential *oldest =
        container_of(cache.protected.next, struct tls_credential, link);
    unlink_credential(oldest);
    list_append(&cache.probation, &oldest->link);
}

static struct tls_key_pair *cache_get(struct tls_credential *credential, bool counts_use)
{
    pthread_mutex_lock(&cache.lock);
    struct tls_key_pair *pair = tls_key_pair_ref(credential->pair);
    if (counts_use && list_is_linked(&credential->link))
        protect(credential);
    pthread_mutex_unlock(&cache.lock);
    return pair;
}

struct tls_key_pair *tls_credential_cached(struct tls_credential *credential)
{
    return cache_get(credential, true);
}

bool tls_credential_is_cached(struct tls_credential *credential)
{
    pthread_mutex_lock(&cache.lock);
    const bool is_cached = credential->pair != NULL;
    pthread_mutex_unlock(&cache.lock);
    return is_cached;
}

static void count(uint64_t *counter)
{
    pthread_mutex_lock(&cache.lock);
    ++*counter;
    pthread_mutex_unlock(&cache.lock);
}

struct tls_key_pair *tls_credential_load(struct tls_credential *credential)
{
    pthread_mutex_lock(&credential->load_lock);
    struct tls_key_pair *pair = cache_get(credential, false);
    if (pair == NULL && (pair = pair_decode(credential)) != NULL) {
        count(&cache.counts.loads);
        cache_insert(credential, pair);
    }
    pthread_mutex_unlock(&credential->load_lock);
    return pair;
}

struct tls_credential_counts tls_credential_counts(void)
{
    pthread_mutex_lock(&cache.lock);
    const struct tls_credential_counts counts = cache.counts;
    pthread_mutex_unlock(&cache.lock);
    return counts;
}

void tls_credential_limit_cache(size_t limit)
{
    pthread_mutex_lock(&cache.lock);
    cache.limit = limit;
    pthread_mutex_unlock(&cache.lock);
}

/* --- credentials ---------------------------------------------------------- */

static SSL_CTX *trial_context;
static pthread_once_t trial_once = PTHREAD_ONCE_INIT;

static void create_trial_context(void)
{
    trial_context = SSL_CTX_new(TLS_server_method());
}

/* OpenSSL rejects a key or a signature that is too weak for its security level. */
static bool is_usable(const struct tls_key_pair *pair)
{
    pthread_once(&trial_once, create_trial_context);
    SSL *trial = trial_context == NULL ? NULL : SSL_new(trial_context);
    const bool is_accepted =
        trial != NULL &&
        SSL_use_cert_and_key(trial, pair->chain.items[0], pair->key, pair->issuers, 1) == 1;

    SSL_free(trial);
    return is_accepted;
}

static void append_host(void *owner, struct slice host)
{
    if (host.size == 0 || slice_find_byte(host, '\0') != SIZE_MAX)
        return; /* no client can ask for it */
    for (size_t i = 0; i < host.size; i++) {
        const char c = host.data[i];
        buffer_append_byte(owner, c >= 'A' && c <= 'Z' ? (char)(c | 0x20) : c);
    }
    buffer_append_byte(owner, '\0');
}

bool tls_credential_next_host(struct slice *hosts, struct slice *ret_host)
{
    if (hosts->size == 0)
        return false;
    *ret_host = slice_from_string(hosts->data);
    *hosts = slice_from(*hosts, ret_host->size + 1);
    return true;
}

static bool append_chain(struct buffer *out, const struct chain *chain)
{
    for (size_t i = 0; i < chain->count; i++) {
        unsigned char *der = NULL;
        const int size = i2d_X509(chain->items[i], &der);
        const bool is_appended = size > 0 && buffer_append(out, der, (size_t)size);
        OPENSSL_free(der);
        if (!is_appended)
            return false;
    }
    return true;
}

static struct slice place(char **at, struct slice bytes)
{
    const struct slice copy = slice_of(*at, bytes.size);

    if (bytes.size > 0)
        memcpy(*at, bytes.data, bytes.size);
    *at += bytes.size;
    return copy;
}

/* Copies all bytes into one allocation. NULL: out of memory. */
static struct tls_credential *allocate(const struct tls_server_certificate *certificate)
{
    struct tls_credential *credential = NULL;
    struct buffer hosts, der;

    buffer_init(&hosts, 0);
    buffer_init(&der, 0);
    for (size_t i = 0; i < certificate->host_count; i++)
        append_host(&hosts, certificate->hosts[i]);
    if (certificate->host_count == 0)
        certificate_each_name(certificate->chain->items[0], append_host, &hosts);
    if (!hosts.failed && append_chain(&der, certificate->chain))
        credential =
            calloc(1, sizeof *credential + certificate->name.size + hosts.size + der.size +
                          certificate->ocsp.size + certificate->key_pem.size);
    if (credential != NULL) {
        char *at = credential->bytes;
        credential->name = place(&at, certificate->name);
        credential->hosts = place(&at, buffer_slice(&hosts));
        credential->ocsp = place(&at, certificate->ocsp);
        credential->chain_der = place(&at, buffer_slice(&der));
        credential->key_pem = place(&at, certificate->key_pem);
    }
    buffer_deinit(&hosts);
    buffer_deinit(&der);
    return credential;
}

enum result tls_credential_new(const struct tls_server_certificate *certificate,
                               bool is_cached, struct tls_credential **ret_credential,
                               struct error *err)
{
    struct tls_key_pair *pair = pair_new(certificate->chain, certificate->key);
    uint64_t from_ms;

    ERR_clear_error();
    if (pair != NULL && !is_usable(pair)) {
        tls_key_pair_unref(pair);
        return error_set(err, GW_INVALID, "certificate '%.*s' cannot be used: %s",
                         SLICE_ARG(certificate->name), key_openssl_error());
    }
    struct tls_credential *credential = pair == NULL ? NULL : allocate(certificate);
    if (credential == NULL) {
        tls_key_pair_unref(pair);
        return error_set(err, GW_NO_MEMORY, "store certificate '%.*s'",
                         SLICE_ARG(certificate->name));
    }
    atomic_init(&credential->references, 1);
    pthread_mutex_init(&credential->load_lock, NULL);
    credential->key_type = EVP_PKEY_get_base_id(certificate->key);
    credential->validity = validity_of_chain(certificate->chain);
    certificate_validity(certificate->chain->items[0], &from_ms, &credential->until_ms);
    if (credential->until_ms > certificate->warn_before_ms)
        credential->warn_from_ms = credential->until_ms - certificate->warn_before_ms;
    if (certificate->key_pem.size == 0)
        credential->pair = tls_key_pair_ref(pair);
    else if (is_cached)
        cache_insert(credential, pair);
    tls_key_pair_unref(pair);
    count(&cache.counts.created);
    *ret_credential = credential;
    return GW_OK;
}

struct tls_credential *tls_credential_ref(struct tls_credential *credential)
{
    if (credential != NULL)
        cow_retain(&credential->references);
    return credential;
}

void tls_credential_unref(struct tls_credential *credential)
{
    if (credential == NULL || !cow_release(&credential->references))
        return;
    pthread_mutex_lock(&cache.lock);
    struct tls_key_pair *pair = take_pair(credential);
    pthread_mutex_unlock(&cache.lock);
    tls_key_pair_unref(pair);
    pthread_mutex_destroy(&credential->load_lock);
    OPENSSL_cleanse((void *)(uintptr_t)credential->key_pem.data, credential->key_pem.size);
    free(credential);
}
