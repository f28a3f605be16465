/* A cached context is keyed by the revisions of its resources, the names of the
 * cluster keys, and each file's modification time, size and inode. Comparing them
 * costs one stat() per file and compile. */
#include "node/control/publish/tls_contexts.h"

#include "base/log.h"
#include "base/time.h"
#include "net/tls/tls_server.h"
#include "net/tls/tls_upstream.h"
#include "node/control/util/file_stamp.h"
#include "node/control/util/internal_ca.h"
#include "node/control/util/secrets.h"
#include "pki/certificate.h"
#include "pki/chain.h"
#include "pki/key.h"

#include <stdio.h>
#include <stdlib.h>

#define RENEWAL_RETRY_MS   60000
#define CLOCK_TOLERANCE_MS 5000

/* When certificates from the internal CA were issued, and when the first of them is due for
 * renewal, in wall time. All zero: there are none. */
struct issuance {
    uint64_t issued_ms, renew_ms;
};

struct tls_made {
    bool is_dial;
    char name[64];
    struct buffer basis; /* the resources and their revisions: "3/17;shop/4;" */
    struct buffer keys;  /* the names of the cluster keys */
    struct buffer files; /* see file_stamp.h */
    struct tls_server *serve;
    struct tls_upstream *dial;
    struct issuance issuance;
    uint64_t round; /* the compile that last used it */
};

/* A context that is being built. */
struct context_build {
    struct tls_contexts *maker;
    const struct catalog *catalog;
    const char *what; /* "listener" */
    struct slice name;
    struct buffer basis, files;
    struct issuance issuance;
};

/* A clock that was set back also calls for renewal: the certificate is not valid yet. The
 * margin is smaller than the five minutes by which certificates are backdated. */
static bool is_renewal_due(const struct tls_made *made)
{
    const uint64_t now_ms = time_wall_ms();

    return made->issuance.renew_ms != 0 &&
           (now_ms >= made->issuance.renew_ms ||
            now_ms + RENEWAL_RETRY_MS < made->issuance.issued_ms);
}

static struct issuance issuance_retry(void)
{
    return (struct issuance){.renew_ms = time_wall_ms() + RENEWAL_RETRY_MS};
}

void tls_contexts_correct_clock(struct tls_contexts *maker, int64_t correction_ms)
{
    if (llabs(correction_ms - maker->correction_ms) < CLOCK_TOLERANCE_MS)
        return;
    maker->correction_ms = llabs(correction_ms) < CLOCK_TOLERANCE_MS ? 0 : correction_ms;
    for (size_t i = 0; i < maker->count; i++)
        if (maker->made[i].issuance.renew_ms != 0)
            maker->made[i].issuance.renew_ms = 1;
}

/* --- files ---------------------------------------------------------------- */

bool tls_contexts_is_stale(const struct tls_contexts *maker)
{
    for (size_t i = 0; i < maker->count; i++)
        if (file_stamp_has_changed(&maker->made[i].files) ||
            is_renewal_due(&maker->made[i]))
            return true;
    return false;
}

bool tls_contexts_may_be_stale(const struct tls_contexts *maker)
{
    for (size_t i = 0; i < maker->count; i++)
        if (maker->made[i].files.size > 0 || is_renewal_due(&maker->made[i]))
            return true;
    return false;
}

/* --- the cache ------------------------------------------------------------ */

static void made_deinit(struct tls_made *made)
{
    tls_server_unref(made->serve);
    tls_upstream_unref(made->dial);
    buffer_deinit(&made->basis);
    buffer_deinit(&made->keys);
    buffer_deinit(&made->files);
}

static struct tls_made *find_made(struct tls_contexts *maker, bool is_dial,
                                  struct slice name)
{
    for (size_t i = 0; i < maker->count; i++)
        if (maker->made[i].is_dial == is_dial &&
            slice_equal(slice_from_string(maker->made[i].name), name))
            return &maker->made[i];
    return NULL;
}

static bool is_same_basis(const struct tls_made *made,
                          const struct context_build *context_build)
{
    return made != NULL &&
           slice_equal(buffer_slice(&made->basis), buffer_slice(&context_build->basis));
}

static bool is_current(const struct tls_made *made,
                       const struct context_build *context_build)
{
    return is_same_basis(made, context_build) &&
           slice_equal(buffer_slice(&made->keys),
                       slice_from_string(context_build->maker->keys_name)) &&
           !file_stamp_has_changed(&made->files) && !is_renewal_due(made);
}

/* Takes the buffers and references. A context that cannot be cached is rebuilt in
 * every compile. */
static void keep_made(struct context_build *context_build, bool is_dial,
                      struct tls_server *serve, struct tls_upstream *dial)
{
    struct tls_contexts *maker = context_build->maker;
    struct tls_made *made = find_made(maker, is_dial, context_build->name);

    if (made == NULL && maker->count == maker->capacity) {
        size_t capacity = maker->capacity == 0 ? 8 : 2 * maker->capacity;
        struct tls_made *grown = realloc(maker->made, capacity * sizeof *grown);
        if (grown == NULL) {
            tls_server_unref(serve);
            tls_upstream_unref(dial);
            return;
        }
        maker->made = grown;
        maker->capacity = capacity;
    }
    if (made == NULL) {
        made = &maker->made[maker->count++];
        *made = (struct tls_made){.is_dial = is_dial};
        snprintf(made->name, sizeof made->name, "%.*s", SLICE_ARG(context_build->name));
        buffer_init(&made->keys, 0);
    } else {
        tls_server_unref(made->serve);
        tls_upstream_unref(made->dial);
        buffer_deinit(&made->basis);
        buffer_deinit(&made->files);
        buffer_reset(&made->keys);
    }
    made->serve = serve;
    made->dial = dial;
    made->basis = context_build->basis;
    made->files = context_build->files;
    made->issuance = context_build->issuance;
    buffer_append_slice(&made->keys, slice_from_string(maker->keys_name));
    made->round = maker->round;
    buffer_init(&context_build->basis, 0);
    buffer_init(&context_build->files, 0);
}

/* --- reading -------------------------------------------------------------- */

static enum result read_blob(struct context_build *context_build,
                             const struct resource *resource, const char *path,
                             const struct blob *blob, struct buffer *out, struct error *err)
{
    return secrets_read(&context_build->maker->keys, resource, path, blob,
                        &context_build->files, out, err);
}

struct loaded {
    struct chain chain;
    EVP_PKEY *key;
    struct buffer ocsp;
};

static void loaded_deinit(struct loaded *loaded)
{
    chain_deinit(&loaded->chain);
    key_free(loaded->key);
    buffer_deinit(&loaded->ocsp);
}

static void warn(const struct context_build *context_build, struct slice certificate,
                 const char *why)
{
    log_event(LOG_WARN, "tls", "certificate", LOG_SLICE("certificate", certificate),
              LOG_SLICE(context_build->what, context_build->name), LOG_STR("why", why),
              LOG_MESSAGE("a certificate has a problem"));
}

/* An unusable OCSP staple is left out, so clients that need none are still served. */
static void load_ocsp(struct context_build *context_build, const struct resource *resource,
                      struct loaded *loaded)
{
    const struct certificate_spec *spec = resource->certificate;
    uint64_t until_ms = UINT64_MAX;
    struct buffer text;
    struct error err;

    if (spec->ocsp.form == BLOB_NONE)
        return;
    buffer_init(&text, TLS_CONTEXTS_FILE_MAX);
    if (read_blob(context_build, resource, "spec.ocsp", &spec->ocsp, &text, &err) !=
            GW_OK ||
        chain_read_ocsp(&loaded->chain, buffer_slice(&text), &loaded->ocsp, &until_ms,
                        &err) != GW_OK) {
        buffer_reset(&loaded->ocsp);
        warn(context_build, resource->name, err.text);
    } else if (until_ms < time_wall_ms()) {
        warn(context_build, resource->name, "the OCSP response has expired");
    }
    buffer_deinit(&text);
}

static void warn_validity(const struct context_build *context_build,
                          const struct resource *resource, X509 *leaf)
{
    uint64_t from_ms, until_ms, now_ms = time_wall_ms();

    certificate_validity(leaf, &from_ms, &until_ms);
    if (until_ms < now_ms)
        warn(context_build, resource->name, "it has expired");
    else if (from_ms > now_ms)
        warn(context_build, resource->name, "it is not valid yet");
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

static enum result load_stored(struct context_build *context_build, struct slice name,
                               struct loaded *loaded, const struct resource **ret,
                               struct error *err)
{
    const struct resource *resource =
        catalog_get(context_build->catalog, KIND_CERTIFICATE, name);
    struct buffer chain, key;

    if (resource == NULL)
        return error_set(err, GW_NOT_FOUND, "certificate '%.*s' does not exist",
                         SLICE_ARG(name));
    const struct certificate_spec *spec = resource->certificate;
    buffer_init(&chain, TLS_CONTEXTS_FILE_MAX);
    buffer_init(&key, TLS_CONTEXTS_FILE_MAX);
    buffer_init(&loaded->ocsp, 0);
    if (read_blob(context_build, resource, "spec.chain", &spec->chain, &chain, err) !=
            GW_OK ||
        chain_from_pem(buffer_slice(&chain), &loaded->chain, err) != GW_OK ||
        check_hosts(spec, &loaded->chain, err) != GW_OK)
        error_wrap(err, "certificate '%.*s': chain", SLICE_ARG(name));
    else if (read_blob(context_build, resource, "spec.key", &spec->key, &key, err) !=
                 GW_OK ||
             key_from_pem(buffer_slice(&key), &loaded->key, err) != GW_OK)
        error_wrap(err, "certificate '%.*s': key", SLICE_ARG(name));
    else if (!certificate_key_matches(loaded->chain.items[0], loaded->key))
        error_set(
            err, GW_INVALID,
            "certificate '%.*s': the key does not match the chain's first certificate",
            SLICE_ARG(name));
    else
        load_ocsp(context_build, resource, loaded);
    if (err->code == GW_OK)
        warn_validity(context_build, resource, loaded->chain.items[0]);
    buffer_wipe(&key);
    buffer_deinit(&chain);
    *ret = resource;
    return err->code;
}

static enum result load_certificate(struct context_build *context_build, struct slice name,
                                    struct loaded *loaded, const struct resource **ret,
                                    struct error *err)
{
    const struct resource *resource =
        catalog_get(context_build->catalog, KIND_CERTIFICATE, name);
    const struct resource *ca_resource;
    struct loaded ca = {.key = NULL};

    if (resource == NULL || resource->certificate->internal == NULL)
        return load_stored(context_build, name, loaded, ret, err);
    const uint64_t now_ms = time_wall_ms();
    const uint64_t renew_ms = now_ms + resource->certificate->internal->lifetime_ms / 3 * 2;
    *ret = resource;
    if (load_stored(context_build, SLICE(INTERNAL_CA_NAME), &ca, &ca_resource, err) !=
            GW_OK ||
        internal_ca_issue(&ca.chain, ca.key, resource->certificate, now_ms,
                          context_build->maker->correction_ms, &loaded->chain, &loaded->key,
                          err) != GW_OK) {
        error_wrap(err, "issue certificate '%.*s'", SLICE_ARG(name));
        context_build->issuance = issuance_retry();
    } else if (context_build->issuance.renew_ms == 0 ||
               renew_ms < context_build->issuance.renew_ms) {
        context_build->issuance = (struct issuance){now_ms, renew_ms};
    }
    loaded_deinit(&ca);
    return err->code;
}

/* --- listeners ------------------------------------------------------------ */

static void note_revision(struct context_build *context_build, enum kind kind,
                          struct slice name)
{
    const struct resource *resource = catalog_get(context_build->catalog, kind, name);

    buffer_printf(&context_build->basis, "%.*s/%llu;", SLICE_ARG(name),
                  (unsigned long long)(resource == NULL ? 0 : resource->mod_revision));
    if (resource != NULL && kind == KIND_CERTIFICATE &&
        resource->certificate->internal != NULL) {
        const struct resource *ca =
            catalog_get(context_build->catalog, kind, SLICE(INTERNAL_CA_NAME));
        buffer_printf(&context_build->basis, "%llu;",
                      (unsigned long long)(ca == NULL ? 0 : ca->mod_revision));
    }
}

static void set_protocols(const struct listener_spec *spec, const char **protocols)
{
    size_t count = 0;

    for (size_t i = 0; spec->mode == LISTENER_HTTP && i < spec->protocols.count &&
                       count < TLS_SERVER_PROTOCOLS_MAX;
         i++) {
        protocols[count++] =
            spec->protocols.items[i] == LISTENER_HTTP_1_1 ? "http/1.1" : "h2";
    }
}

static void set_tickets(const struct tls_contexts *maker, struct tls_tickets *tickets)
{
    tls_ticket_secret(&maker->keys.key, &tickets->secrets[0]);
    tickets->count = 1;
    if (maker->keys.has_other)
        tls_ticket_secret(&maker->keys.other, &tickets->secrets[tickets->count++]);
}

static enum result make_serve(struct context_build *context_build,
                              const struct resource *listener,
                              struct tls_server **ret_serve, struct error *err)
{
    const struct listener_tls *tls = listener->listener->tls;
    size_t count = tls->certificates.count;
    struct tls_server_certificate *certificates = calloc(count + 1, sizeof *certificates);
    struct loaded *loaded = calloc(count + 1, sizeof *loaded);
    struct tls_server_config config = {
        .certificates = certificates,
        .certificate_count = count,
        .rejects_unknown = tls->unknown_name == UNKNOWN_NAME_REJECT,
        .needs_1_3 = tls->min_version == TLS_1_3,
        .is_compatible = tls->ciphers == CIPHERS_COMPATIBLE,
        .client = (enum tls_server_client)tls->client_auth,
    };
    struct buffer client_ca;
    enum result result = GW_OK;

    *err = ERROR_NONE;
    buffer_init(&client_ca, TLS_CONTEXTS_FILE_MAX);
    if (certificates == NULL || loaded == NULL)
        result = error_set(err, GW_NO_MEMORY, "out of memory");
    for (size_t i = 0; result == GW_OK && i < count; i++) {
        const struct resource *resource;
        result = load_certificate(context_build, tls->certificates.items[i], &loaded[i],
                                  &resource, err);
        if (result != GW_OK)
            break;
        certificates[i] = (struct tls_server_certificate){
            .name = resource->name,
            .chain = &loaded[i].chain,
            .key = loaded[i].key,
            .hosts = resource->certificate->hosts.items,
            .host_count = resource->certificate->hosts.count,
            .ocsp = buffer_slice(&loaded[i].ocsp)};
    }
    if (result == GW_OK && tls->client_auth != CLIENT_AUTH_NONE) {
        result = read_blob(context_build, listener, "spec.tls.clientCa", &tls->client_ca,
                           &client_ca, err);
        if (result != GW_OK)
            error_wrap(err, "clientCa");
        config.client_ca = buffer_slice(&client_ca);
    }
    set_protocols(listener->listener, config.protocols);
    if (tls->tickets)
        set_tickets(context_build->maker, &config.tickets);
    if (result == GW_OK)
        result = tls_server_new(&config, ret_serve, err);
    for (size_t i = 0; loaded != NULL && i < count; i++)
        loaded_deinit(&loaded[i]);
    buffer_deinit(&client_ca);
    free(certificates);
    free(loaded);
    return result;
}

static enum result serve(void *owner, const struct catalog *catalog,
                         const struct resource *listener, struct tls_server **ret_serve,
                         struct error *err)
{
    struct context_build context_build = {owner, catalog, "listener", listener->name};
    struct tls_made *made = find_made(owner, false, listener->name);
    struct tls_server *fresh = NULL;
    enum result result = GW_OK;

    buffer_init(&context_build.basis, 0);
    buffer_init(&context_build.files, 0);
    note_revision(&context_build, KIND_LISTENER, listener->name);
    for (size_t i = 0; i < listener->listener->tls->certificates.count; i++)
        note_revision(&context_build, KIND_CERTIFICATE,
                      listener->listener->tls->certificates.items[i]);
    if (is_current(made, &context_build)) {
        made->round = context_build.maker->round;
        *ret_serve = tls_server_ref(made->serve);
    } else if ((result = make_serve(&context_build, listener, &fresh, err)) == GW_OK) {
        *ret_serve = tls_server_ref(fresh);
        keep_made(&context_build, false, fresh, NULL);
    } else if (is_same_basis(made, &context_build) && made->serve != NULL) {
        log_event(LOG_ERROR, "tls", "certificates stay as they were",
                  LOG_SLICE("listener", listener->name), LOG_STR("why", err->text),
                  LOG_MESSAGE("could not reload a listener's certificates; the previous "
                              "ones stay in use"));
        made->round = context_build.maker->round;
        buffer_deinit(&made->files); /* so that a change of the files is detected */
        made->files = context_build.files;
        if (is_renewal_due(made))
            made->issuance = issuance_retry();
        buffer_init(&context_build.files, 0);
        *ret_serve = tls_server_ref(made->serve);
        result = GW_OK;
    } else {
        keep_made(&context_build, false, NULL, NULL); /* only to watch its files */
        made = find_made(owner, false, listener->name);
        if (made != NULL)
            buffer_reset(&made->keys); /* never current */
    }
    buffer_deinit(&context_build.basis);
    buffer_deinit(&context_build.files);
    return result;
}

/* --- services ------------------------------------------------------------- */

static enum result make_dial(struct context_build *context_build,
                             const struct resource *resource,
                             const struct service_spec *service,
                             struct tls_upstream **ret_dial, struct error *err)
{
    const struct service_tls *tls = service->tls;
    bool is_own = tls == resource->service->tls; /* else the Cluster's default */
    const struct resource *certificate;
    struct loaded loaded = {.key = NULL};
    struct tls_upstream_config config = {.verify = (enum tls_upstream_verify)tls->verify,
                                         .sni = tls->sni,
                                         .needs_1_3 = tls->min_version == TLS_1_3};
    size_t count = 0;
    struct buffer ca;

    *err = ERROR_NONE;
    buffer_init(&ca, TLS_CONTEXTS_FILE_MAX);
    if (service->protocol != SERVICE_HTTP_1_1)
        config.protocols[count++] = "h2";
    if (service->protocol != SERVICE_H2)
        config.protocols[count++] = "http/1.1";
    if (tls->client_certificate.size > 0 &&
        load_certificate(context_build, tls->client_certificate, &loaded, &certificate,
                         err) == GW_OK) {
        config.chain = &loaded.chain;
        config.key = loaded.key;
        config.certificate = certificate->name;
    }
    if (err->code == GW_OK && tls->ca.form != BLOB_NONE) {
        if (read_blob(context_build,
                      is_own ? resource : catalog_any(context_build->catalog, KIND_CLUSTER),
                      is_own ? "spec.tls.ca" : "spec.defaults.service.tls.ca", &tls->ca,
                      &ca, err) != GW_OK)
            error_wrap(err, "ca");
        else if (ca.size == 0)
            error_set(err, GW_INVALID, "ca is empty");
        config.ca = buffer_slice(&ca);
    }
    if (err->code == GW_OK)
        tls_upstream_new(&config, ret_dial, err);
    loaded_deinit(&loaded);
    buffer_deinit(&ca);
    return err->code;
}

static enum result dial(void *owner, const struct catalog *catalog, struct slice name,
                        const struct service_spec *service, struct tls_upstream **ret_dial,
                        struct error *err)
{
    struct context_build context_build = {owner, catalog, "service", name};
    const struct resource *resource = catalog_get(catalog, KIND_SERVICE, name);
    const struct resource *cluster = catalog_any(catalog, KIND_CLUSTER);
    struct tls_made *made = find_made(owner, true, name);
    struct tls_upstream *fresh = NULL;
    struct error why;

    buffer_init(&context_build.basis, 0);
    buffer_init(&context_build.files, 0);
    note_revision(&context_build, KIND_SERVICE, name);
    if (cluster != NULL)
        note_revision(&context_build, KIND_CLUSTER, cluster->name);
    if (service->tls->client_certificate.size > 0)
        note_revision(&context_build, KIND_CERTIFICATE, service->tls->client_certificate);
    if (!is_current(made, &context_build) || made->dial == NULL) {
        if (make_dial(&context_build, resource, service, &fresh, &why) != GW_OK) {
            log_event(
                LOG_ERROR, "tls", "a service cannot be called", LOG_SLICE("service", name),
                LOG_STR("why", why.text),
                LOG_MESSAGE(
                    "could not load a service's TLS settings, so requests to it fail"));
            if (is_same_basis(made, &context_build) && made->dial != NULL)
                fresh = tls_upstream_ref(made->dial);
            else
                fresh = tls_upstream_new_failed(why.text);
        }
        if (fresh == NULL) {
            buffer_deinit(&context_build.basis);
            buffer_deinit(&context_build.files);
            return error_set(err, GW_NO_MEMORY, "create the TLS context");
        }
        *ret_dial = tls_upstream_ref(fresh);
        keep_made(&context_build, true, NULL, fresh);
    } else {
        made->round = context_build.maker->round;
        *ret_dial = tls_upstream_ref(made->dial);
    }
    buffer_deinit(&context_build.basis);
    buffer_deinit(&context_build.files);
    return GW_OK;
}

static bool relay(void *owner, struct tls_server **ret_serve,
                  struct tls_upstream **ret_dial)
{
    const struct tls_contexts *maker = owner;

    if (maker->relay_serve == NULL || maker->relay_dial == NULL)
        return false;
    *ret_serve = tls_server_ref(maker->relay_serve);
    *ret_dial = tls_upstream_ref(maker->relay_dial);
    return true;
}

/* --- life cycle ----------------------------------------------------------- */

void tls_contexts_init(struct tls_contexts *maker)
{
    *maker = (struct tls_contexts){.hooks = {.owner = maker,
                                             .serve = serve,
                                             .dial = dial,
                                             .relay = relay,
                                             .unserve = tls_server_unref,
                                             .undial = tls_upstream_unref}};
}

void tls_contexts_deinit(struct tls_contexts *maker)
{
    for (size_t i = 0; i < maker->count; i++)
        made_deinit(&maker->made[i]);
    free(maker->made);
    maker->made = NULL;
    maker->count = maker->capacity = 0;
    tls_server_unref(maker->relay_serve);
    tls_upstream_unref(maker->relay_dial);
    maker->relay_serve = NULL;
    maker->relay_dial = NULL;
    secret_keys_wipe(&maker->keys);
}

void tls_contexts_begin(struct tls_contexts *maker, const struct secret_keys *keys)
{
    char name[SEAL_NAME_SIZE], other[SEAL_NAME_SIZE] = "";

    for (size_t i = 0; i < maker->count;) {
        if (maker->made[i].round == maker->round) {
            i++;
            continue;
        }
        made_deinit(&maker->made[i]);
        maker->made[i] = maker->made[--maker->count];
    }
    maker->round++;
    maker->keys = *keys;
    seal_key_name(&keys->key, name);
    if (keys->has_other)
        seal_key_name(&keys->other, other);
    snprintf(maker->keys_name, sizeof maker->keys_name, "%s %s", name, other);
}
