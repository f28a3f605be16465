/* Changed resources are found by a diff of the catalog, and changed files by their stamps
 * (file_stamp.h). Both only mark a Certificate; its first user in the compile reads it. */
#include "node/control/publish/tls_certificates.h"

#include "base/log.h"
#include "base/time.h"
#include "node/control/util/file_stamp.h"
#include "node/control/util/internal_ca.h"
#include "node/control/util/secrets.h"
#include "pki/certificate.h"
#include "pki/key.h"

#include <stdlib.h>

#define RENEWAL_RETRY_MS   60000
#define CLOCK_TOLERANCE_MS 5000

/* When a certificate from the internal CA was issued, and when it is due for renewal, in
 * wall time. All zero: it is not internal. */
struct issuance {
    uint64_t issued_ms, renew_ms;
};

struct tls_certificate {
    struct tls_credential *credential; /* a reference; NULL: not read, or failed */
    bool is_stale;                     /* it must be read before it is used */
    bool is_replaced;      /* `credential` is of another version of the resource */
    struct error *failure; /* of the last reading; NULL: none */
    unsigned users;
    uint64_t version, round; /* `round`: of the last reading */
    struct buffer files;
    struct issuance issuance;
    struct list_link link; /* in `watched` */
    char name[];
};

/* The state of reading one Certificate. */
struct reading {
    const struct tls_certificates *store;
    const struct tls_user *user;
    struct buffer files;
    struct issuance issuance;
};

/* --- reading -------------------------------------------------------------- */

static enum result read_blob(struct reading *reading, const struct resource *resource,
                             const char *path, const struct blob *blob, struct buffer *out,
                             struct error *err)
{
    return secrets_read(&reading->store->keys, resource, path, blob, &reading->files, out,
                        err);
}

struct loaded {
    struct chain chain;
    EVP_PKEY *key;
    struct buffer key_pem, ocsp;
};

static void loaded_deinit(struct loaded *loaded)
{
    chain_deinit(&loaded->chain);
    key_free(loaded->key);
    buffer_wipe(&loaded->key_pem);
    buffer_deinit(&loaded->ocsp);
}

static void warn(const struct reading *reading, struct slice certificate, const char *why)
{
    log_event(LOG_WARN, "tls", "certificate", LOG_SLICE("certificate", certificate),
              LOG_SLICE(reading->user->kind, reading->user->name), LOG_STR("why", why),
              LOG_MESSAGE("a certificate has a problem"));
}

/* An unusable OCSP staple is left out, so clients that need none are still served. */
static void load_ocsp(struct reading *reading, const struct resource *resource,
                      struct loaded *loaded)
{
    const struct certificate_spec *spec = resource->certificate;
    uint64_t until_ms = UINT64_MAX;
    struct buffer text;
    struct error err;

    if (spec->ocsp.form == BLOB_NONE)
        return;
    buffer_init(&text, TLS_CONTEXTS_FILE_MAX);
    if (read_blob(reading, resource, "spec.ocsp", &spec->ocsp, &text, &err) != GW_OK ||
        chain_read_ocsp(&loaded->chain, buffer_slice(&text), &loaded->ocsp, &until_ms,
                        &err) != GW_OK) {
        buffer_reset(&loaded->ocsp);
        warn(reading, resource->name, err.text);
    } else if (until_ms < time_wall_ms()) {
        warn(reading, resource->name, "the OCSP response has expired");
    }
    buffer_deinit(&text);
}

static void warn_validity(const struct reading *reading, const struct resource *resource,
                          X509 *leaf)
{
    uint64_t from_ms, until_ms, now_ms = time_wall_ms();

    certificate_validity(leaf, &from_ms, &until_ms);
    if (until_ms < now_ms)
        warn(reading, resource->name, "it has expired");
    else if (from_ms > now_ms)
        warn(reading, resource->name, "it is not valid yet");
}

/* Checks that the leaf covers all hosts of the Certificate. A node file could not be
 * checked when the resource was applied. */
static enum result check_hosts(const struct certificate_spec *spec,
                               const struct chain *chain, struct error *err)
{
    for (size_t i = 0; i < spec->hosts.count; i++)
        if (!chain_covers(chain, spec->hosts.items[i]))
            return error_set(err, GW_INVALID, "the certificate does not cover '%.*s'",
                             SLICE_ARG(spec->hosts.items[i]));
    return GW_OK;
}

static enum result load_stored(struct reading *reading, struct slice name,
                               struct loaded *loaded, struct error *err)
{
    const struct resource *resource =
        catalog_get(&reading->store->catalog, KIND_CERTIFICATE, name);
    struct buffer chain;

    if (resource == NULL)
        return error_set(err, GW_NOT_FOUND, "certificate '%.*s' does not exist",
                         SLICE_ARG(name));
    const struct certificate_spec *spec = resource->certificate;
    buffer_init(&chain, TLS_CONTEXTS_FILE_MAX);
    buffer_init(&loaded->key_pem, TLS_CONTEXTS_FILE_MAX);
    buffer_init(&loaded->ocsp, 0);
    if (read_blob(reading, resource, "spec.chain", &spec->chain, &chain, err) != GW_OK ||
        chain_from_pem(buffer_slice(&chain), &loaded->chain, err) != GW_OK ||
        check_hosts(spec, &loaded->chain, err) != GW_OK)
        error_wrap(err, "certificate '%.*s': chain", SLICE_ARG(name));
    else if (read_blob(reading, resource, "spec.key", &spec->key, &loaded->key_pem, err) !=
                 GW_OK ||
             key_from_pem(buffer_slice(&loaded->key_pem), &loaded->key, err) != GW_OK)
        error_wrap(err, "certificate '%.*s': key", SLICE_ARG(name));
    else if (!certificate_key_matches(loaded->chain.items[0], loaded->key))
        error_set(
            err, GW_INVALID,
            "certificate '%.*s': the key does not match the chain's first certificate",
            SLICE_ARG(name));
    else
        load_ocsp(reading, resource, loaded);
    if (err->code == GW_OK)
        warn_validity(reading, resource, loaded->chain.items[0]);
    buffer_deinit(&chain);
    return err->code;
}

static enum result issue(struct reading *reading, const struct resource *resource,
                         struct loaded *loaded, struct error *err)
{
    const struct certificate_spec *spec = resource->certificate;
    const uint64_t now_ms = time_wall_ms();
    struct loaded ca = {.key = NULL};

    buffer_init(&loaded->key_pem, TLS_CONTEXTS_FILE_MAX);
    if (load_stored(reading, SLICE(INTERNAL_CA_NAME), &ca, err) != GW_OK ||
        internal_ca_issue(&ca.chain, ca.key, spec, now_ms, reading->store->correction_ms,
                          &loaded->chain, &loaded->key, err) != GW_OK ||
        key_to_pem(loaded->key, &loaded->key_pem, err) != GW_OK) {
        error_wrap(err, "issue certificate '%.*s'", SLICE_ARG(resource->name));
        reading->issuance = (struct issuance){.renew_ms = now_ms + RENEWAL_RETRY_MS};
    } else {
        reading->issuance =
            (struct issuance){now_ms, now_ms + spec->internal->lifetime_ms / 3 * 2};
    }
    loaded_deinit(&ca);
    return err->code;
}

/* An internal certificate is renewed with a third of its lifetime left. It deserves a
 * warning only if that renewal is overdue. */
uint64_t tls_certificates_warn_before_ms(const struct certificate_spec *spec)
{
    if (spec->internal != NULL && spec->internal->lifetime_ms / 6 < spec->warn_before_ms)
        return spec->internal->lifetime_ms / 6;
    return spec->warn_before_ms;
}

/* NULL: `err` says why. */
static struct tls_credential *read_credential(struct reading *reading, struct slice name,
                                              bool is_cached, struct error *err)
{
    const struct resource *resource =
        catalog_get(&reading->store->catalog, KIND_CERTIFICATE, name);
    struct tls_credential *credential = NULL;
    struct loaded loaded = {.key = NULL};
    const enum result result = resource != NULL && resource->certificate->internal != NULL
                                   ? issue(reading, resource, &loaded, err)
                                   : load_stored(reading, name, &loaded, err);

    if (result == GW_OK && resource != NULL) {
        const struct certificate_spec *spec = resource->certificate;
        const struct tls_server_certificate certificate = {
            .name = name,
            .chain = &loaded.chain,
            .key = loaded.key,
            .hosts = spec->hosts.items,
            .host_count = spec->hosts.count,
            .ocsp = buffer_slice(&loaded.ocsp),
            .key_pem = buffer_slice(&loaded.key_pem),
            .warn_before_ms = tls_certificates_warn_before_ms(spec)};
        tls_credential_new(&certificate, is_cached, &credential, err);
    }
    loaded_deinit(&loaded);
    return credential;
}

static void set_watched(struct tls_certificates *store, struct tls_certificate *certificate,
                        bool is_watched)
{
    store->watched_count -= list_is_linked(&certificate->link);
    list_remove(&certificate->link);
    if (is_watched)
        list_append(&store->watched, &certificate->link);
    store->watched_count += is_watched;
}

static void set_failure(struct tls_certificate *certificate, const struct error *failure)
{
    free(certificate->failure);
    certificate->failure = failure == NULL ? NULL : malloc(sizeof *failure);
    if (certificate->failure != NULL)
        *certificate->failure = *failure;
}

/* An unusable Certificate is retried in every compile, so only a new cause is logged. */
static void log_usability(const struct tls_certificate *certificate,
                          const struct tls_user *user, const struct error *failure)
{
    const bool was_unusable =
        certificate->credential == NULL && certificate->failure != NULL;

    if (failure == NULL && was_unusable)
        log_event(LOG_INFO, "tls", "certificate recovered",
                  LOG_STR("certificate", certificate->name),
                  LOG_MESSAGE("a certificate that was unusable is loaded"));
    else if (failure != NULL &&
             (!was_unusable || strcmp(certificate->failure->text, failure->text) != 0))
        log_event(LOG_ERROR, "tls", "certificate unusable",
                  LOG_STR("certificate", certificate->name),
                  LOG_SLICE(user->kind, user->name), LOG_STR("why", failure->text),
                  LOG_MESSAGE("could not load a certificate; it is not used"));
}

static void read_certificate(struct tls_certificates *store,
                             struct tls_certificate *certificate,
                             const struct tls_user *user, bool is_eager)
{
    struct tls_credential *old = certificate->credential;
    struct reading reading = {.store = store, .user = user};
    struct error err = ERROR_NONE;

    buffer_init(&reading.files, 0);
    struct tls_credential *fresh =
        read_credential(&reading, slice_from_string(certificate->name),
                        is_eager || (old != NULL && tls_credential_is_cached(old)), &err);
    if (fresh == NULL && old != NULL && !certificate->is_replaced) {
        log_event(
            LOG_ERROR, "tls", "certificates stay as they were",
            LOG_SLICE(user->kind, user->name), LOG_STR("why", err.text),
            LOG_MESSAGE("could not reload a certificate; the previous one stays in use"));
    } else {
        log_usability(certificate, user, fresh == NULL ? &err : NULL);
        tls_credential_unref(old);
        certificate->credential = fresh;
    }
    if (fresh != NULL && !certificate->is_stale) /* a retry: its other users must see it */
        certificate->version = ++store->version;
    set_failure(certificate, fresh == NULL ? &err : NULL);
    buffer_deinit(&certificate->files);
    certificate->files = reading.files;
    certificate->issuance = reading.issuance;
    certificate->is_stale = certificate->is_replaced = false;
    certificate->round = store->round;
    set_watched(store, certificate,
                fresh == NULL || reading.files.size > 0 || reading.issuance.renew_ms != 0);
}

struct tls_credential *tls_certificates_get(struct tls_certificates *store,
                                            struct tls_certificate *certificate,
                                            const struct tls_user *user, bool is_eager,
                                            struct error *err)
{
    if (certificate->is_stale ||
        (certificate->credential == NULL && certificate->round != store->round))
        read_certificate(store, certificate, user, is_eager);
    if (certificate->credential != NULL)
        return certificate->credential;
    if (certificate->failure != NULL)
        *err = *certificate->failure;
    else
        error_set(err, GW_NO_MEMORY, "out of memory");
    return NULL;
}

/* --- changes -------------------------------------------------------------- */

static struct tls_certificate *certificate_of(struct list_link *link)
{
    return container_of(link, struct tls_certificate, link);
}

/* A clock that was set back also calls for renewal: the certificate is not valid yet. The
 * margin is smaller than the five minutes by which certificates are backdated. */
static bool is_renewal_due(const struct tls_certificate *certificate, uint64_t now_ms)
{
    return certificate->issuance.renew_ms != 0 &&
           (now_ms >= certificate->issuance.renew_ms ||
            now_ms + RENEWAL_RETRY_MS < certificate->issuance.issued_ms);
}

static bool has_become_stale(const struct tls_certificate *certificate, uint64_t now_ms)
{
    return !certificate->is_stale && (is_renewal_due(certificate, now_ms) ||
                                      file_stamp_has_changed(&certificate->files));
}

static void mark_stale(struct tls_certificates *store, struct tls_certificate *certificate,
                       bool is_replaced)
{
    certificate->is_stale = true;
    certificate->is_replaced |= is_replaced;
    certificate->version = ++store->version;
}

bool tls_certificates_is_same(const struct resource *a, const struct resource *b)
{
    return a == b || (a != NULL && b != NULL && a->mod_revision == b->mod_revision &&
                      resource_equal(a, b));
}

static bool on_changed(void *context, const struct resource *before,
                       const struct resource *after)
{
    struct tls_certificates *store = context;
    const struct slice name = (after != NULL ? after : before)->name;
    struct tls_certificate *certificate = table_get(&store->by_name, name);

    if (tls_certificates_is_same(before, after))
        return true;
    if (certificate != NULL)
        mark_stale(store, certificate, true);
    if (!slice_equal(name, SLICE(INTERNAL_CA_NAME)))
        return true;
    list_each (&store->watched, link) {
        if (certificate_of(link)->issuance.renew_ms != 0)
            mark_stale(store, certificate_of(link), true);
    }
    return true;
}

void tls_certificates_follow(struct tls_certificates *store, const struct catalog *catalog,
                             bool checks_all)
{
    const uint64_t now_ms = time_wall_ms();

    store->round++;
    if (store->by_name.count > 0)
        catalog_diff(&store->catalog, catalog, KIND_CERTIFICATE, on_changed, store);
    catalog_deinit(&store->catalog);
    catalog_clone(catalog, &store->catalog);
    if (!checks_all && store->watched_count > TLS_CHECKED_BY_COMPILE_MAX)
        return;
    list_each (&store->watched, link) {
        struct tls_certificate *certificate = certificate_of(link);
        if ((checks_all && certificate->failure != NULL) ||
            has_become_stale(certificate, now_ms))
            mark_stale(store, certificate, false);
    }
}

const struct error *tls_certificates_failure_of(const struct tls_certificate *certificate)
{
    return certificate->failure;
}

void tls_certificates_each_unusable(const struct tls_certificates *store,
                                    void (*visit)(struct slice name))
{
    list_each (&store->watched, link) {
        if (certificate_of(link)->credential == NULL)
            visit(slice_from_string(certificate_of(link)->name));
    }
}

uint64_t tls_certificates_version_of(const struct tls_certificate *certificate)
{
    return certificate->version;
}

void tls_certificates_correct_clock(struct tls_certificates *store, int64_t correction_ms)
{
    if (llabs(correction_ms - store->correction_ms) < CLOCK_TOLERANCE_MS)
        return;
    store->correction_ms = llabs(correction_ms) < CLOCK_TOLERANCE_MS ? 0 : correction_ms;
    list_each (&store->watched, link) {
        if (certificate_of(link)->issuance.renew_ms != 0)
            certificate_of(link)->issuance.renew_ms = 1;
    }
}

bool tls_certificates_is_stale(const struct tls_certificates *store)
{
    const uint64_t now_ms = time_wall_ms();

    list_each (&store->watched, link) {
        if (has_become_stale(certificate_of(link), now_ms))
            return true;
    }
    return false;
}

bool tls_certificates_may_be_stale(const struct tls_certificates *store)
{
    const uint64_t now_ms = time_wall_ms();

    if (store->watched_count > TLS_CHECKED_BY_COMPILE_MAX)
        return true; /* too many to walk on the loop */
    list_each (&store->watched, link) {
        if (certificate_of(link)->files.size > 0 ||
            is_renewal_due(certificate_of(link), now_ms))
            return true;
    }
    return false;
}

/* --- life cycle ----------------------------------------------------------- */

struct tls_certificate *tls_certificates_acquire(struct tls_certificates *store,
                                                 struct slice name)
{
    struct tls_certificate *certificate = table_get(&store->by_name, name);

    if (certificate == NULL) {
        certificate = calloc(1, sizeof *certificate + name.size + 1);
        if (certificate == NULL)
            return NULL;
        memcpy(certificate->name, name.data, name.size);
        certificate->is_stale = true;
        buffer_init(&certificate->files, 0);
        if (!table_put(&store->by_name, slice_from_string(certificate->name),
                       certificate)) {
            free(certificate);
            return NULL;
        }
    }
    certificate->users++;
    return certificate;
}

void tls_certificates_release(struct tls_certificates *store,
                              struct tls_certificate *certificate)
{
    if (certificate == NULL || --certificate->users > 0)
        return;
    table_remove(&store->by_name, slice_from_string(certificate->name));
    set_watched(store, certificate, false);
    set_failure(certificate, NULL);
    tls_credential_unref(certificate->credential);
    buffer_deinit(&certificate->files);
    free(certificate);
}

void tls_certificates_init(struct tls_certificates *store)
{
    *store = (struct tls_certificates){.version = 0};
    catalog_init(&store->catalog);
    table_init(&store->by_name);
    list_init(&store->watched);
}

void tls_certificates_deinit(struct tls_certificates *store)
{
    catalog_deinit(&store->catalog);
    table_deinit(&store->by_name);
    secret_keys_wipe(&store->keys);
}
