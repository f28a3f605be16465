/* A certificate chain with its private key, in two forms.
 *
 * A credential is the compact form: the encoded bytes, and what is needed to select the
 * certificate and to report its expiry. A key pair is the OpenSSL objects that a handshake
 * needs. They are several times larger, and decoding them takes about a millisecond.
 *
 * One cache for the process holds a bounded number of key pairs. Both types are immutable
 * and reference-counted. Any thread. */
#ifndef GW_NET_TLS_TLS_CREDENTIAL_H
#define GW_NET_TLS_TLS_CREDENTIAL_H

#include "base/list.h"
#include "pki/validity.h"

#include <openssl/x509.h>
#include <pthread.h>
#include <stdatomic.h>

#define TLS_CREDENTIAL_CACHE_DEFAULT 10000

/* What a credential is made from. All borrowed during the call. */
struct tls_server_certificate {
    struct slice name; /* for tls_server_each */
    const struct chain *chain;
    EVP_PKEY *key;
    const struct slice *hosts; /* exact or "*.suffix", in lower case */
    size_t host_count;         /* 0: the names in the certificate */
    struct slice ocsp;         /* DER of a staple; empty: none */
    struct slice key_pem;      /* of `key`; empty: the key pair is never evicted */
    uint64_t warn_before_ms;   /* for tls_server_each_due */
};

struct tls_key_pair {
    atomic_uint references;
    struct chain chain;
    STACK_OF(X509) * issuers; /* borrowed from `chain` */
    EVP_PKEY *key;
};

struct tls_credential {
    atomic_uint references;
    int key_type; /* EVP_PKEY_EC, EVP_PKEY_RSA and so on */
    struct slice name;
    struct slice hosts; /* in lower case, each followed by a NUL */
    struct slice ocsp;
    uint64_t until_ms;        /* of the leaf */
    uint64_t warn_from_ms;    /* wall time */
    struct validity validity; /* of the chain */

    /* private */
    struct slice chain_der, key_pem;
    pthread_mutex_t load_lock;
    /* The cache's lock guards these three. */
    struct tls_key_pair *pair;
    struct list_link link;
    bool is_protected;
    char bytes[];
};

/* Fails with GW_INVALID if OpenSSL would not use the certificate in a handshake. With
 * `is_cached`, the key pair enters the cache, so that the first use needs no load. */
enum result tls_credential_new(const struct tls_server_certificate *certificate,
                               bool is_cached, struct tls_credential **ret_credential,
                               struct error *err);
/* All three accept NULL. */
struct tls_credential *tls_credential_ref(struct tls_credential *credential);
void tls_credential_unref(struct tls_credential *credential);
void tls_key_pair_unref(struct tls_key_pair *pair);
struct tls_key_pair *tls_key_pair_ref(struct tls_key_pair *pair);

/* Takes the first name from `hosts` of a credential. False: there is none left. */
bool tls_credential_next_host(struct slice *hosts, struct slice *ret_host);

bool tls_credential_is_cached(struct tls_credential *credential);
/* Returns a reference to the cached key pair and counts a use, or returns NULL. It decodes
 * and frees nothing, so a worker may call it. */
struct tls_key_pair *tls_credential_cached(struct tls_credential *credential);
/* Returns a reference to the key pair, and decodes it unless it is cached. Blocks. NULL:
 * out of memory. */
struct tls_key_pair *tls_credential_load(struct tls_credential *credential);

struct tls_credential_counts {
    uint64_t created, loads, evictions; /* since the start of the process */
    size_t cached;
};
struct tls_credential_counts tls_credential_counts(void);
/* Sets the most key pairs in the cache, at least 1. It applies from the next insertion. */
void tls_credential_limit_cache(size_t limit);

#endif
