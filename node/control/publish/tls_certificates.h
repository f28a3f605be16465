/* The Certificates that this node's Listeners and Services use, kept between compiles.
 *
 * Each is read and checked once, and then kept as a credential (net/tls/tls_credential.h).
 * It is read again when its resource or one of its files changes, or when a certificate of
 * the internal CA is due for renewal. If that fails and the resource is unchanged, the
 * previous credential stays in use and the problem is logged.
 *
 * The same threads as tls_contexts.h. */
#ifndef GW_NODE_CONTROL_PUBLISH_TLS_CERTIFICATES_H
#define GW_NODE_CONTROL_PUBLISH_TLS_CERTIFICATES_H

#include "base/table.h"
#include "model/catalog/catalog.h"
#include "net/tls/tls_credential.h"
#include "pki/secret.h"

#define TLS_CONTEXTS_FILE_MAX (1u << 20)
/* Every compile checks up to this many Certificates, or upstream contexts, for changed
 * files. With more, only the periodic check and SIGHUP do. */
#define TLS_CHECKED_BY_COMPILE_MAX 256u

/* The Listener or Service that needs a Certificate, for the log. */
struct tls_user {
    const char *kind; /* "listener" */
    struct slice name;
};

struct tls_certificate;

struct tls_certificates {
    struct secret_keys keys;
    int64_t correction_ms; /* the cluster's time minus this node's; 0 if they are close */
    uint64_t version;      /* changes when the credential of any Certificate may have */
    /* private */
    struct catalog catalog;
    struct table by_name;
    struct list_link watched; /* those that have files, are internal or have failed */
    size_t watched_count;
    uint64_t round;
};

void tls_certificates_init(struct tls_certificates *store);
/* Call it after all Certificates are released. */
void tls_certificates_deinit(struct tls_certificates *store);
/* Begins a compile: finds the Certificates that must be read again. With `checks_all` it
 * checks every file, and retries what has failed. */
void tls_certificates_follow(struct tls_certificates *store, const struct catalog *catalog,
                             bool checks_all);
/* Whether two versions of a resource, either of which may be NULL, are the same. A snapshot
 * replaces every resource by an equal one. */
bool tls_certificates_is_same(const struct resource *a, const struct resource *b);

/* Counts a user of the Certificate, which need not exist. NULL: out of memory. */
struct tls_certificate *tls_certificates_acquire(struct tls_certificates *store,
                                                 struct slice name);
/* Accepts NULL. */
void tls_certificates_release(struct tls_certificates *store,
                              struct tls_certificate *certificate);
/* Returns the credential, borrowed until the next compile, and reads it if needed. With
 * `is_eager`, a new one enters the cache of key pairs. NULL: `err` says why. */
struct tls_credential *tls_certificates_get(struct tls_certificates *store,
                                            struct tls_certificate *certificate,
                                            const struct tls_user *user, bool is_eager,
                                            struct error *err);
/* Why the last reading failed, borrowed until the next compile. NULL: it succeeded. A
 * Certificate with a failure may still have its previous credential. */
const struct error *tls_certificates_failure_of(const struct tls_certificate *certificate);
/* Calls `visit` with the name of each Certificate that was read and has no credential. */
void tls_certificates_each_unusable(const struct tls_certificates *store,
                                    void (*visit)(struct slice name));
/* Changes when the credential of this Certificate may have. */
uint64_t tls_certificates_version_of(const struct tls_certificate *certificate);

/* How long before its expiry a certificate gets a warning. */
uint64_t tls_certificates_warn_before_ms(const struct certificate_spec *spec);

/* As the functions of tls_contexts.h with these names. */
void tls_certificates_correct_clock(struct tls_certificates *store, int64_t correction_ms);
bool tls_certificates_is_stale(const struct tls_certificates *store);
bool tls_certificates_may_be_stale(const struct tls_certificates *store);

#endif
