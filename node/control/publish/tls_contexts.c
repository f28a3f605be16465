/* A Listener's TLS configuration is derived from its previous one. Its OpenSSL context is
 * rebuilt only when the Listener, its clientCa file or the cluster key changes. A changed
 * Certificate costs one pass over the pointers of each Listener's list. */
#include "node/control/publish/tls_contexts.h"

#include "base/log.h"
#include "net/tls/tls_server.h"
#include "node/control/util/file_stamp.h"
#include "node/control/util/secrets.h"

#include <stdio.h>
#include <stdlib.h>

/* A Listener with up to this many Certificates has them loaded before their first use. */
#define EAGER_CERTIFICATES_MAX 1000u

struct listener_context {
    char name[RESOURCE_NAME_MAX + 1];
    const struct resource *resource; /* a reference; NULL: no list of Certificates yet */
    struct tls_certificate **certificates;
    size_t certificate_count;
    size_t usable_count;          /* of `certificates`; the others are left out */
    struct tls_problem *problems; /* owned; NULL, or room for TLS_PROBLEMS_MAX */
    size_t problem_count;
    struct tls_server *server; /* a reference to the last that was built; or NULL */
    bool is_working; /* `server` is of this version of the resource, and is served */
    struct buffer files;
    uint64_t certificates_version, keys_version;
    uint64_t round; /* the compile that last used it */
};

/* --- listeners ------------------------------------------------------------ */

static void release_all(struct tls_contexts *maker, struct tls_certificate **certificates,
                        size_t count)
{
    for (size_t i = 0; i < count; i++)
        tls_certificates_release(&maker->certificates, certificates[i]);
    free((void *)certificates);
}

static void listener_free(struct tls_contexts *maker, struct listener_context *context)
{
    table_remove(&maker->listeners, slice_from_string(context->name));
    release_all(maker, context->certificates, context->certificate_count);
    resource_unref(context->resource);
    tls_server_unref(context->server);
    buffer_deinit(&context->files);
    free(context->problems);
    free(context);
}

/* NULL: out of memory. */
static struct listener_context *listener_of(struct tls_contexts *maker, struct slice name)
{
    struct listener_context *context = table_get(&maker->listeners, name);

    if (context != NULL || (context = calloc(1, sizeof *context)) == NULL)
        return context;
    snprintf(context->name, sizeof context->name, "%.*s", SLICE_ARG(name));
    buffer_init(&context->files, 0);
    if (table_put(&maker->listeners, slice_from_string(context->name), context))
        return context;
    free(context);
    return NULL;
}

/* Acquires the new list before it releases the old one, so that the Certificates in both
 * are not read again. False: out of memory. */
static bool replace_certificates(struct tls_contexts *maker,
                                 struct listener_context *context,
                                 const struct listener_tls *tls)
{
    const size_t count = tls->certificates.count;
    struct tls_certificate **certificates =
        calloc(count + 1, sizeof(struct tls_certificate *));

    if (certificates == NULL)
        return false;
    for (size_t i = 0; i < count; i++) {
        certificates[i] =
            tls_certificates_acquire(&maker->certificates, tls->certificates.items[i]);
        if (certificates[i] == NULL) {
            release_all(maker, certificates, i);
            return false;
        }
    }
    release_all(maker, context->certificates, context->certificate_count);
    context->certificates = certificates;
    context->certificate_count = count;
    return true;
}

/* False: out of memory. */
static bool follow_listener(struct tls_contexts *maker, struct listener_context *context,
                            const struct resource *listener)
{
    if (!tls_certificates_is_same(context->resource, listener)) {
        if (!replace_certificates(maker, context, listener->listener->tls))
            return false;
        context->is_working = false;
    }
    const struct resource *old = context->resource;
    context->resource = resource_ref(listener);
    resource_unref(old);
    return true;
}

static struct slice certificate_name(const struct listener_context *context, size_t index)
{
    return context->resource->listener->tls->certificates.items[index];
}

/* In a full list, a left-out Certificate replaces one that is still served. */
static void add_problem(struct listener_context *context, size_t index, const char *why,
                        bool is_left_out)
{
    size_t at = context->problem_count;

    if (context->problems == NULL)
        context->problems = calloc(TLS_PROBLEMS_MAX, sizeof *context->problems);
    if (context->problems == NULL)
        return; /* the log has the cause */
    if (at < TLS_PROBLEMS_MAX)
        context->problem_count++;
    else if (is_left_out)
        for (at = 0; at < TLS_PROBLEMS_MAX && context->problems[at].is_left_out;)
            at++;
    if (at == TLS_PROBLEMS_MAX)
        return;
    struct tls_problem *problem = &context->problems[at];
    memcpy(problem->listener, context->name, sizeof problem->listener);
    snprintf(problem->certificate, sizeof problem->certificate, "%.*s",
             SLICE_ARG(certificate_name(context, index)));
    snprintf(problem->why, sizeof problem->why, "%.255s", why);
    problem->is_left_out = is_left_out;
}

/* Collects the credentials of the usable Certificates, in the Listener's order. If there
 * are none, it fails with the cause of the first Certificate. */
static enum result get_credentials(struct tls_contexts *maker,
                                   struct listener_context *context,
                                   struct tls_credential **ret_credentials,
                                   struct error *err)
{
    const struct tls_user user = {"listener", context->resource->name};
    const bool is_eager = context->certificate_count <= EAGER_CERTIFICATES_MAX;
    struct error cause = ERROR_NONE, first_cause = ERROR_NONE;

    context->usable_count = context->problem_count = 0;
    for (size_t i = 0; i < context->certificate_count; i++) {
        struct tls_credential *credential = tls_certificates_get(
            &maker->certificates, context->certificates[i], &user, is_eager, &cause);
        const struct error *failure =
            credential == NULL ? &cause
                               : tls_certificates_failure_of(context->certificates[i]);
        if (credential != NULL)
            ret_credentials[context->usable_count++] = credential;
        else if (i == 0)
            first_cause = cause;
        if (failure != NULL)
            add_problem(context, i, failure->text, credential == NULL);
    }
    if (context->usable_count == 0)
        *err = first_cause;
    return err->code;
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
    tls_ticket_secret(&maker->certificates.keys.key, &tickets->secrets[0]);
    tickets->count = 1;
    if (maker->certificates.keys.has_other)
        tls_ticket_secret(&maker->certificates.keys.other,
                          &tickets->secrets[tickets->count++]);
}

static enum result derive_with_settings(struct tls_contexts *maker,
                                        struct listener_context *context,
                                        struct tls_credential *const *credentials,
                                        struct tls_server **ret_server, struct error *err)
{
    const struct resource *listener = context->resource;
    const struct listener_tls *tls = listener->listener->tls;
    struct tls_server_config config = {
        .rejects_unknown = tls->unknown_name == UNKNOWN_NAME_REJECT,
        .needs_1_3 = tls->min_version == TLS_1_3,
        .is_compatible = tls->ciphers == CIPHERS_COMPATIBLE,
        .client = (enum tls_server_client)tls->client_auth,
    };
    struct buffer client_ca;
    enum result result = GW_OK;

    buffer_init(&client_ca, TLS_CONTEXTS_FILE_MAX);
    buffer_reset(&context->files);
    if (tls->client_auth != CLIENT_AUTH_NONE) {
        result = secrets_read(&maker->certificates.keys, listener, "spec.tls.clientCa",
                              &tls->client_ca, &context->files, &client_ca, err);
        if (result != GW_OK)
            error_wrap(err, "clientCa");
        config.client_ca = buffer_slice(&client_ca);
    }
    set_protocols(listener->listener, config.protocols);
    if (tls->tickets)
        set_tickets(maker, &config.tickets);
    if (result == GW_OK)
        result = tls_server_derive(context->server, &config, credentials,
                                   context->usable_count, ret_server, err);
    if (result == GW_OK)
        context->keys_version = maker->keys_version;
    buffer_deinit(&client_ca);
    return result;
}

static enum result derive(struct tls_contexts *maker, struct listener_context *context,
                          bool needs_settings, struct tls_credential **credentials,
                          struct tls_server **ret_server, struct error *err)
{
    if (get_credentials(maker, context, credentials, err) != GW_OK) {
        buffer_reset(&context->files); /* the next attempt reads them anyway */
        return err->code;
    }
    if (needs_settings) {
        if (derive_with_settings(maker, context, credentials, ret_server, err) == GW_OK ||
            !context->is_working)
            return err->code;
        log_event(LOG_ERROR, "tls", "certificates stay as they were",
                  LOG_STR("listener", context->name), LOG_STR("why", err->text),
                  LOG_MESSAGE("could not reload a listener's TLS settings; the previous "
                              "ones stay in use"));
    }
    return tls_server_derive(context->server, NULL, credentials, context->usable_count,
                             ret_server, err);
}

static enum result update_server(struct tls_contexts *maker,
                                 struct listener_context *context, struct error *err)
{
    const bool needs_settings = !context->is_working ||
                                context->keys_version != maker->keys_version ||
                                file_stamp_has_changed(&context->files);
    struct tls_server *fresh = NULL;

    /* A left-out Certificate is retried, because its cause may not be in its files. */
    if (!needs_settings && context->certificates_version == maker->certificates.version &&
        context->usable_count == context->certificate_count)
        return GW_OK;
    struct tls_credential **credentials =
        calloc(context->certificate_count + 1, sizeof(struct tls_credential *));
    if (credentials == NULL)
        return error_set(err, GW_NO_MEMORY, "out of memory");
    const enum result result =
        derive(maker, context, needs_settings, credentials, &fresh, err);
    free((void *)credentials);
    context->is_working = result == GW_OK;
    if (result != GW_OK)
        return result;
    tls_server_unref(context->server);
    context->server = fresh;
    context->certificates_version = maker->certificates.version;
    return GW_OK;
}

/* --- the hooks ------------------------------------------------------------ */

/* The first hook of a compile finds what has changed since the previous one. */
static void follow(struct tls_contexts *maker, const struct catalog *catalog)
{
    const struct table_slot *slot;

    if (maker->is_following)
        return;
    maker->is_following = true;
    for (size_t at = 0; (slot = table_next(&maker->listeners, &at)) != NULL;) {
        struct listener_context *context = slot->value;
        if (context->round != maker->round)
            listener_free(maker, context);
    }
    maker->round++;
    const bool checks_all = atomic_exchange(&maker->checks_all, false);
    tls_certificates_follow(&maker->certificates, catalog, checks_all);
    tls_upstreams_follow(&maker->upstreams, checks_all);
}

static enum result serve(void *owner, const struct catalog *catalog,
                         const struct resource *listener, struct tls_server **ret_serve,
                         struct error *err)
{
    struct tls_contexts *maker = owner;

    *err = ERROR_NONE;
    follow(maker, catalog);
    struct listener_context *context = listener_of(maker, listener->name);
    if (context == NULL || !follow_listener(maker, context, listener))
        return error_set(err, GW_NO_MEMORY, "out of memory");
    context->round = maker->round;
    const enum result result = update_server(maker, context, err);
    if (result == GW_OK)
        *ret_serve = tls_server_ref(context->server);
    return result;
}

static enum result dial(void *owner, const struct catalog *catalog, struct slice name,
                        const struct service_spec *service, struct tls_upstream **ret_dial,
                        struct error *err)
{
    struct tls_contexts *maker = owner;

    follow(maker, catalog);
    *ret_dial = tls_upstreams_get(&maker->upstreams, catalog, name, service);
    return *ret_dial != NULL ? GW_OK
                             : error_set(err, GW_NO_MEMORY, "create the TLS context");
}

static uint64_t dial_version(void *owner, const struct catalog *catalog)
{
    struct tls_contexts *maker = owner;

    follow(maker, catalog);
    return maker->upstreams.version;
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

/* --- between compiles ----------------------------------------------------- */

static size_t copy_problems(const struct tls_contexts *maker, bool is_left_out,
                            struct tls_problem *ret_problems, size_t max)
{
    const struct table_slot *slot;
    size_t count = 0;

    for (size_t at = 0; (slot = table_next(&maker->listeners, &at)) != NULL;) {
        const struct listener_context *context = slot->value;
        if (context->round != maker->round || !context->is_working)
            continue;
        for (size_t i = 0; i < context->problem_count && count < max; i++)
            if (context->problems[i].is_left_out == is_left_out)
                ret_problems[count++] = context->problems[i];
    }
    return count;
}

size_t tls_contexts_problems(const struct tls_contexts *maker,
                             struct tls_problem *ret_problems, size_t max)
{
    const size_t left_out = copy_problems(maker, true, ret_problems, max);

    return left_out + copy_problems(maker, false, ret_problems + left_out, max - left_out);
}

enum result tls_contexts_check_listener(struct tls_contexts *maker,
                                        const struct catalog *catalog,
                                        const struct resource *listener,
                                        const struct table *tolerated, struct error *err)
{
    const struct tls_user user = {"listener", listener->name};
    struct tls_server *server = NULL;
    const enum result result = serve(maker, catalog, listener, &server, err);

    if (result != GW_OK)
        return result;
    tls_server_unref(server);
    const struct listener_context *context = table_get(&maker->listeners, listener->name);
    for (size_t i = 0; i < context->certificate_count; i++)
        if (table_get(tolerated, certificate_name(context, i)) == NULL &&
            tls_certificates_get(&maker->certificates, context->certificates[i], &user,
                                 false, err) == NULL)
            return err->code;
    return GW_OK;
}

void tls_contexts_correct_clock(struct tls_contexts *maker, int64_t correction_ms)
{
    tls_certificates_correct_clock(&maker->certificates, correction_ms);
}

void tls_contexts_check_all(struct tls_contexts *maker)
{
    atomic_store(&maker->checks_all, true);
}

bool tls_contexts_is_stale(struct tls_contexts *maker)
{
    bool is_stale = tls_upstreams_needs_compile(&maker->upstreams) ||
                    tls_certificates_is_stale(&maker->certificates) ||
                    tls_upstreams_is_stale(&maker->upstreams);
    const struct table_slot *slot;

    if (is_stale)
        tls_contexts_check_all(maker);
    for (size_t at = 0; !is_stale && (slot = table_next(&maker->listeners, &at)) != NULL;)
        is_stale = file_stamp_has_changed(&((struct listener_context *)slot->value)->files);
    return is_stale;
}

bool tls_contexts_may_be_stale(const struct tls_contexts *maker)
{
    const struct table_slot *slot;

    for (size_t at = 0; (slot = table_next(&maker->listeners, &at)) != NULL;)
        if (((const struct listener_context *)slot->value)->files.size > 0)
            return true;
    return tls_upstreams_needs_compile(&maker->upstreams) ||
           tls_certificates_may_be_stale(&maker->certificates) ||
           tls_upstreams_has_files(&maker->upstreams);
}

void tls_contexts_begin(struct tls_contexts *maker, const struct secret_keys *keys)
{
    char name[SEAL_NAME_SIZE], other[SEAL_NAME_SIZE] = "", both[sizeof maker->keys_name];

    maker->is_following = false;
    maker->certificates.keys = *keys;
    seal_key_name(&keys->key, name);
    if (keys->has_other)
        seal_key_name(&keys->other, other);
    snprintf(both, sizeof both, "%s %s", name, other);
    if (strcmp(both, maker->keys_name) == 0)
        return;
    memcpy(maker->keys_name, both, sizeof both);
    maker->keys_version++;
    tls_contexts_check_all(maker); /* the new keys may open what has failed */
}

/* --- life cycle ----------------------------------------------------------- */

void tls_contexts_init(struct tls_contexts *maker)
{
    *maker = (struct tls_contexts){.hooks = {.owner = maker,
                                             .serve = serve,
                                             .dial = dial,
                                             .dial_version = dial_version,
                                             .relay = relay,
                                             .unserve = tls_server_unref,
                                             .undial = tls_upstream_unref},
                                   .upstreams = {.certificates = &maker->certificates}};
    tls_certificates_init(&maker->certificates);
    table_init(&maker->listeners);
}

void tls_contexts_deinit(struct tls_contexts *maker)
{
    const struct table_slot *slot;

    for (size_t at = 0; (slot = table_next(&maker->listeners, &at)) != NULL;)
        listener_free(maker, slot->value);
    table_deinit(&maker->listeners);
    tls_upstreams_deinit(&maker->upstreams);
    tls_certificates_deinit(&maker->certificates);
    tls_server_unref(maker->relay_serve);
    tls_upstream_unref(maker->relay_dial);
    maker->relay_serve = NULL;
    maker->relay_dial = NULL;
}
