/* A context is keyed by the text of its settings. Unchanged Services do not ask for their
 * context again, so its reference count tells whether it is still in use.
 *
 * If a CA file becomes unusable, the working context stays for the Services that already
 * use it. A Service that is created or changed afterwards gets a failed context. */
#include "node/control/publish/tls_upstreams.h"

#include "base/log.h"
#include "node/control/util/file_stamp.h"
#include "node/control/util/internal_ca.h"
#include "node/control/util/secrets.h"

#include <stdlib.h>

/* The entries that one compile checks for use, on average. */
#define SWEEP_STEP 256u

struct named_upstream {
    struct tls_upstream *upstream; /* a reference */
    char sni[];
};

struct context {
    struct buffer settings;      /* the key */
    struct tls_upstream *base;   /* a reference, without a server name; NULL: none works */
    struct tls_upstream *failed; /* a reference; NULL: the last build succeeded */
    uint64_t served_revision;    /* the highest revision_of() that was given `base` */
    struct table by_name;        /* of struct named_upstream */
    struct tls_certificate *certificate; /* the client's; NULL: none */
    uint64_t certificate_version, certificate_revision;
    struct buffer files;
    uint64_t round; /* of the last build */
    bool is_stale;
};

/* One Service that asks for a context. */
struct request {
    const struct catalog *catalog;
    struct tls_user user;
    const struct service_spec *service;
};

static void drop_names(struct tls_upstreams *upstreams, struct context *context,
                       bool keeps_used)
{
    const struct table_slot *slot;

    for (size_t at = 0; (slot = table_next(&context->by_name, &at)) != NULL;) {
        struct named_upstream *named = slot->value;
        if (keeps_used && tls_upstream_is_shared(named->upstream))
            continue;
        table_remove(&context->by_name, slot->key);
        tls_upstream_unref(named->upstream);
        free(named);
        upstreams->name_count--;
    }
}

static void context_free(struct tls_upstreams *upstreams, struct context *context)
{
    table_remove(&upstreams->by_settings, buffer_slice(&context->settings));
    drop_names(upstreams, context, false);
    table_deinit(&context->by_name);
    tls_upstream_unref(context->base);
    tls_upstream_unref(context->failed);
    tls_certificates_release(upstreams->certificates, context->certificate);
    buffer_deinit(&context->settings);
    buffer_deinit(&context->files);
    free(context);
}

/* NULL: out of memory. */
static struct context *context_of(struct tls_upstreams *upstreams,
                                  const struct service_spec *service)
{
    const struct service_tls *tls = service->tls;
    struct buffer settings;

    buffer_init(&settings, 0);
    buffer_printf(&settings, "%d %d %d %.*s %d ", tls->verify, tls->min_version,
                  service->protocol, SLICE_ARG(tls->client_certificate), (int)tls->ca.form);
    buffer_append_slice(&settings, tls->ca.value);
    struct context *context =
        settings.failed ? NULL
                        : table_get(&upstreams->by_settings, buffer_slice(&settings));
    if (context != NULL || settings.failed ||
        (context = calloc(1, sizeof *context)) == NULL) {
        buffer_deinit(&settings);
        return context;
    }
    *context = (struct context){.settings = settings, .is_stale = true};
    table_init(&context->by_name);
    buffer_init(&context->files, 0);
    if (tls->client_certificate.size > 0)
        context->certificate =
            tls_certificates_acquire(upstreams->certificates, tls->client_certificate);
    if ((context->certificate != NULL || tls->client_certificate.size == 0) &&
        table_put(&upstreams->by_settings, buffer_slice(&context->settings), context))
        return context;
    context_free(upstreams, context);
    return NULL;
}

static enum result read_ca(const struct tls_upstreams *upstreams, struct context *context,
                           const struct request *request, struct buffer *out,
                           struct error *err)
{
    const struct service_tls *tls = request->service->tls;
    const struct resource *owner =
        catalog_get(request->catalog, KIND_SERVICE, request->user.name);
    const bool is_own = tls == owner->service->tls; /* else the Cluster's default */

    if (secrets_read(&upstreams->certificates->keys,
                     is_own ? owner : catalog_any(request->catalog, KIND_CLUSTER),
                     is_own ? "spec.tls.ca" : "spec.defaults.service.tls.ca", &tls->ca,
                     &context->files, out, err) != GW_OK)
        return error_wrap(err, "ca");
    return out->size == 0 ? error_set(err, GW_INVALID, "ca is empty") : GW_OK;
}

/* `credential` is the client certificate, or NULL. Returns NULL if `err` says why. */
static struct tls_upstream *build(struct tls_upstreams *upstreams, struct context *context,
                                  const struct request *request,
                                  struct tls_credential *credential, struct error *err)
{
    const struct service_spec *service = request->service;
    struct tls_upstream_config config = {.verify =
                                             (enum tls_upstream_verify)service->tls->verify,
                                         .needs_1_3 = service->tls->min_version == TLS_1_3};
    struct tls_upstream *upstream = NULL;
    struct tls_key_pair *pair = NULL;
    size_t count = 0;
    struct buffer ca;

    buffer_init(&ca, TLS_CONTEXTS_FILE_MAX);
    if (service->protocol != SERVICE_HTTP_1_1)
        config.protocols[count++] = "h2";
    if (service->protocol != SERVICE_H2)
        config.protocols[count++] = "http/1.1";
    if (credential != NULL && (pair = tls_credential_load(credential)) == NULL)
        error_set(err, GW_NO_MEMORY, "load the client certificate");
    if (pair != NULL) {
        config.chain = &pair->chain;
        config.key = pair->key;
        config.certificate = service->tls->client_certificate;
    }
    if (err->code == GW_OK && service->tls->ca.form != BLOB_NONE &&
        read_ca(upstreams, context, request, &ca, err) == GW_OK)
        config.ca = buffer_slice(&ca);
    if (err->code == GW_OK)
        tls_upstream_new(&config, &upstream, err);
    tls_key_pair_unref(pair);
    buffer_deinit(&ca);
    return upstream;
}

static void log_failure(const struct request *request, const char *why)
{
    log_event(
        LOG_ERROR, "tls", "a service cannot be called",
        LOG_SLICE("service", request->user.name), LOG_STR("why", why),
        LOG_MESSAGE("could not load a service's TLS settings, so requests to it fail"));
}

static uint64_t newer_revision(uint64_t revision, const struct resource *resource)
{
    return resource != NULL && resource->mod_revision > revision ? resource->mod_revision
                                                                 : revision;
}

/* The last change of the Service or of the Cluster, which holds its defaults. */
static uint64_t revision_of(const struct request *request)
{
    const uint64_t revision =
        newer_revision(0, catalog_any(request->catalog, KIND_CLUSTER));

    return newer_revision(revision,
                          catalog_get(request->catalog, KIND_SERVICE, request->user.name));
}

/* The last change of the client's Certificate or of the internal CA that issues it. */
static uint64_t certificate_revision_of(const struct request *request)
{
    const struct resource *certificate = catalog_get(
        request->catalog, KIND_CERTIFICATE, request->service->tls->client_certificate);
    const uint64_t revision = newer_revision(0, certificate);

    if (certificate == NULL || certificate->certificate->internal == NULL)
        return revision;
    return newer_revision(
        revision, catalog_get(request->catalog, KIND_CERTIFICATE, SLICE(INTERNAL_CA_NAME)));
}

/* Takes `base`, which may be NULL. Returns whether the context has changed. */
static bool set_base(struct tls_upstreams *upstreams, struct context *context,
                     struct tls_upstream *base)
{
    if (base == context->base)
        return false;
    drop_names(upstreams, context, false);
    tls_upstream_unref(context->base);
    context->base = base;
    return true;
}

/* After a failure, `base` stays only if its client certificate is still the configured one.
 * False: out of memory. */
static bool rebuild(struct tls_upstreams *upstreams, struct context *context,
                    const struct request *request)
{
    const uint64_t revision = certificate_revision_of(request);
    struct tls_credential *credential = NULL;
    struct tls_upstream *fresh = NULL, *failed = NULL;
    struct error err = ERROR_NONE;

    buffer_reset(&context->files);
    if (context->certificate != NULL) {
        credential = tls_certificates_get(upstreams->certificates, context->certificate,
                                          &request->user, true, &err);
        context->certificate_version = tls_certificates_version_of(context->certificate);
    }
    const bool lacks_certificate = context->certificate != NULL && credential == NULL;
    if (!lacks_certificate)
        fresh = build(upstreams, context, request, credential, &err);
    if (fresh == NULL) {
        failed = context->failed != NULL &&
                         strcmp(tls_upstream_failure(context->failed), err.text) == 0
                     ? tls_upstream_ref(context->failed)
                     : tls_upstream_new_failed(err.text);
        if (failed == NULL)
            return false;
    }
    bool has_changed = failed != context->failed;
    if (fresh != NULL || lacks_certificate || revision != context->certificate_revision)
        has_changed |= set_base(upstreams, context, fresh);
    else if (context->base != NULL)
        log_failure(request, err.text);
    tls_upstream_unref(context->failed);
    context->failed = failed;
    upstreams->version += has_changed && !context->is_stale; /* for its other Services */
    context->certificate_revision = revision;
    context->round = upstreams->round;
    context->is_stale = false;
    return true;
}

/* Borrowed. NULL: out of memory. */
static struct tls_upstream *with_name(struct tls_upstreams *upstreams,
                                      struct context *context, struct slice sni)
{
    struct named_upstream *named = table_get(&context->by_name, sni);

    if (named != NULL)
        return named->upstream;
    named = malloc(sizeof *named + sni.size);
    if (named == NULL)
        return NULL;
    memcpy(named->sni, sni.data, sni.size);
    named->upstream = tls_upstream_with_name(context->base, sni);
    if (named->upstream == NULL ||
        !table_put(&context->by_name, slice_of(named->sni, sni.size), named)) {
        tls_upstream_unref(named->upstream);
        free(named);
        return NULL;
    }
    upstreams->name_count++;
    return named->upstream;
}

struct tls_upstream *tls_upstreams_get(struct tls_upstreams *upstreams,
                                       const struct catalog *catalog, struct slice name,
                                       const struct service_spec *service)
{
    const struct request request = {catalog, {"service", name}, service};
    struct context *context = context_of(upstreams, service);

    if (context == NULL)
        return NULL;
    const uint64_t revision = revision_of(&request);
    const bool is_new = context->base == NULL || revision > context->served_revision;
    /* tls_upstreams_follow() does not check the files if there are many contexts. */
    const bool retries =
        is_new && context->round != upstreams->round &&
        (context->failed != NULL || file_stamp_has_changed(&context->files));
    if ((context->is_stale || retries) && !rebuild(upstreams, context, &request))
        return NULL;
    if (context->failed != NULL && (is_new || context->base == NULL)) {
        log_failure(&request, tls_upstream_failure(context->failed));
        return tls_upstream_ref(context->failed);
    }
    if (revision > context->served_revision)
        context->served_revision = revision;
    if (service->tls->sni.size > 0)
        return tls_upstream_ref(with_name(upstreams, context, service->tls->sni));
    return tls_upstream_ref(context->base);
}

static bool is_used(struct tls_upstream *upstream)
{
    return upstream != NULL && tls_upstream_is_shared(upstream);
}

static void free_unused(struct tls_upstreams *upstreams)
{
    const struct table_slot *slot;

    for (size_t at = 0; (slot = table_next(&upstreams->by_settings, &at)) != NULL;) {
        struct context *context = slot->value;
        drop_names(upstreams, context, true);
        if (!is_used(context->base) && !is_used(context->failed))
            context_free(upstreams, context);
    }
}

static bool has_other_certificate(const struct context *context)
{
    return context->certificate != NULL &&
           context->certificate_version !=
               tls_certificates_version_of(context->certificate);
}

void tls_upstreams_follow(struct tls_upstreams *upstreams, bool checks_all)
{
    const size_t count = upstreams->by_settings.count;
    const bool checks_files = checks_all || count <= TLS_CHECKED_BY_COMPILE_MAX;
    const struct table_slot *slot;

    if (++upstreams->round % (1 + (count + upstreams->name_count) / SWEEP_STEP) == 0)
        free_unused(upstreams);
    upstreams->followed_version = upstreams->version;
    if (!checks_files &&
        upstreams->certificates_version == upstreams->certificates->version)
        return;
    upstreams->certificates_version = upstreams->certificates->version;
    for (size_t at = 0; (slot = table_next(&upstreams->by_settings, &at)) != NULL;) {
        struct context *context = slot->value;
        if (context->is_stale)
            continue;
        context->is_stale = has_other_certificate(context) ||
                            (checks_all && context->failed != NULL) ||
                            (checks_files && file_stamp_has_changed(&context->files));
        upstreams->version += context->is_stale;
    }
    upstreams->followed_version = upstreams->version;
}

bool tls_upstreams_needs_compile(const struct tls_upstreams *upstreams)
{
    return upstreams->version != upstreams->followed_version ||
           upstreams->certificates_version != upstreams->certificates->version;
}

bool tls_upstreams_has_files(const struct tls_upstreams *upstreams)
{
    const struct table_slot *slot;

    for (size_t at = 0; (slot = table_next(&upstreams->by_settings, &at)) != NULL;)
        if (((const struct context *)slot->value)->files.size > 0)
            return true;
    return false;
}

bool tls_upstreams_is_stale(const struct tls_upstreams *upstreams)
{
    const struct table_slot *slot;

    for (size_t at = 0; (slot = table_next(&upstreams->by_settings, &at)) != NULL;) {
        const struct context *context = slot->value;
        if (!context->is_stale && file_stamp_has_changed(&context->files))
            return true;
    }
    return false;
}

void tls_upstreams_deinit(struct tls_upstreams *upstreams)
{
    const struct table_slot *slot;

    for (size_t at = 0; (slot = table_next(&upstreams->by_settings, &at)) != NULL;)
        context_free(upstreams, slot->value);
    table_deinit(&upstreams->by_settings);
}
