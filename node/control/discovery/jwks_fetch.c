/* An issuer is never freed while the node runs, because workers may still write to
 * `wanted`. That costs about 2 KiB for each name ever configured. Without `url`, every
 * refresh first fetches the issuer's metadata to locate the keys (OpenID Connect Discovery
 * 1.0 §4). */
#include "node/control/discovery/jwks_fetch.h"

#include "base/hash.h"
#include "base/json_write.h"
#include "base/list.h"
#include "base/log.h"
#include "base/time.h"
#include "model/formats/units.h"
#include "net/http/http_client.h"
#include "node/control/discovery/jwks_cache.h"
#include "node/policy/jwks_unknown_keys.h"
#include "pki/certificate.h"

#include <jansson.h>
#include <openssl/x509.h>
#include <stdio.h>
#include <stdlib.h>

#define TICK_MS       250
#define RETRY_MS      2000
#define FIRST_KEYS_MS 5000  /* until missing keys are reported; allows for one retry */
#define CLOCK_STEP_MS 60000 /* how far in the future a cached fetch time may be */
#define URL_MAX       2048u
#define BODY_MAX      (1u << 20)
#define CA_MAX        (1u << 20)

struct issuer {
    struct list_link link;
    struct jwks_fetch *jwks_fetch;
    char name[64];
    struct jwks_unknown_keys wanted;
    bool is_followed;         /* it is in the catalog, and its keys are to be fetched */
    uint64_t of_revision;     /* of the object */
    struct slice issuer, url; /* owned; empty url: use discovery */
    uint64_t refresh_ms, refetch_every_ms, stale_for_ms, timeout_ms;
    struct tls_context *tls; /* with its own CA; NULL: the system's CAs */
    struct jwks *jwks;       /* NULL: none yet, or too old */
    uint64_t source_hash;    /* see hash_source */
    uint64_t text_hash;
    uint64_t fetched_ms;  /* wraps around for keys fetched before boot: only subtract it */
    uint64_t followed_ms; /* when its source was set */
    uint64_t begun_ms, due_ms;
    uint64_t retry_after_until_ms; /* not even an unknown key causes a fetch before it */
    struct http_transfer *fetch;
    bool has_authority, is_discovering, was_asked;
    unsigned failures;
    char why[160]; /* why the last fetch failed */
};

/* What a compile may use. */
struct lent {
    char name[64];
    struct jwks *jwks;
    struct jwks_unknown_keys *wanted;
    char why[160]; /* the last fetch failed; empty if it did not */
};

struct jwks_fetch {
    uv_timer_t timer;
    jwks_fetch_fn changed;
    jwks_fetch_authority_fn authority;
    void *owner;
    struct list_link all;
    uint64_t version;
    uint64_t held_until_ms; /* a configuration waits for first keys; 0: none does */
    struct http_client client;
    struct jwks_cache *cache; /* may be NULL */
    struct compile_keys hooks;
    struct lent *lent; /* owned, with references */
    size_t lent_count;
    bool is_closed;
};

static void begin(struct issuer *issuer, struct slice url, bool is_discovering);

static struct slice keep_text(struct slice text)
{
    char *copy = slice_to_string(text);

    return slice_of(copy, copy == NULL ? 0 : text.size);
}

static void drop_text(struct slice *text)
{
    free((void *)(uintptr_t)text->data);
    *text = (struct slice){NULL, 0};
}

/* ---- responses ---- */

static void set_keys(struct issuer *issuer, struct jwks *jwks)
{
    jwks_unref(issuer->jwks);
    issuer->jwks = jwks;
    issuer->jwks_fetch->version++;
    issuer->jwks_fetch->changed(issuer->jwks_fetch->owner);
}

static void fail(struct issuer *issuer, const char *why)
{
    uint64_t wait_ms = RETRY_MS << (issuer->failures < 10 ? issuer->failures : 10);

    jwks_unknown_keys_end_fetch(&issuer->wanted, true, false);
    issuer->was_asked = true;
    snprintf(issuer->why, sizeof issuer->why, "%.159s", why);
    issuer->due_ms =
        time_monotonic_ms() + (wait_ms < issuer->refresh_ms ? wait_ms : issuer->refresh_ms);
    if (issuer->failures++ == 0)
        log_event(LOG_WARN, "control", "JWKS cannot be fetched",
                  LOG_STR("jwks", issuer->name), LOG_STR("why", why),
                  LOG_STR("meanwhile", issuer->jwks == NULL ? "all tokens are rejected"
                                                            : "the last keys are used"),
                  LOG_MESSAGE("cannot fetch the JWKS"));
}

/* Parses a fetched document. Returns NULL if it cannot be used. */
static struct jwks *parse_keys(const struct issuer *issuer, struct slice document,
                               struct error *err)
{
    struct jwks *jwks = NULL;

    if (jwks_from_json(document, &jwks, err) != GW_OK)
        return NULL;
    if (jwks->has_secrets) {
        jwks_unref(jwks);
        error_set(err, GW_INVALID,
                  "the JWKS has a symmetric key, so anyone who fetches it can sign tokens");
        return NULL;
    }
    if (jwks->skipped.size > 0)
        log_event(LOG_WARN, "control", "JWKS key skipped", LOG_STR("jwks", issuer->name),
                  LOG_STR("why", jwks->skipped.data),
                  LOG_MESSAGE("skipped an unusable key in the JWKS"));
    return jwks;
}

/* Returns how much longer keys of this age may be used if no fetch succeeds. */
static uint64_t usable_for_ms(const struct issuer *issuer, uint64_t age_ms)
{
    const uint64_t limit_ms = issuer->refresh_ms + issuer->stale_for_ms;

    return age_ms < limit_ms ? limit_ms - age_ms : 0;
}

/* Starts with the cached keys, if they are from the same source and recent enough. */
static void restore_keys(struct issuer *issuer)
{
    struct jwks_cache *cache = issuer->jwks_fetch->cache;
    const uint64_t wall_ms = time_wall_ms();
    struct jwks_cache_entry entry;
    struct error err;

    if (!jwks_cache_get(cache, issuer->name, &entry))
        return;
    const uint64_t age_ms =
        wall_ms > entry.fetched_wall_ms ? wall_ms - entry.fetched_wall_ms : 0;
    if (entry.source_hash == issuer->source_hash &&
        entry.fetched_wall_ms <= wall_ms + CLOCK_STEP_MS &&
        usable_for_ms(issuer, age_ms) > 0)
        issuer->jwks = parse_keys(issuer, entry.document, &err);
    if (issuer->jwks == NULL) {
        jwks_cache_remove(cache, issuer->name);
        return;
    }
    issuer->text_hash = hash_stable(entry.document);
    issuer->fetched_ms = time_monotonic_ms() - age_ms;
}

static void succeed(struct issuer *issuer, struct slice body)
{
    struct jwks *jwks = NULL;
    struct error err;
    uint64_t hash = hash_stable(body);

    if (issuer->jwks == NULL || hash != issuer->text_hash) {
        jwks = parse_keys(issuer, body, &err);
        if (jwks == NULL) {
            fail(issuer, err.text);
            return;
        }
    }
    if (issuer->failures > 0)
        log_event(LOG_INFO, "control", "JWKS fetched again", LOG_STR("jwks", issuer->name),
                  LOG_MESSAGE("fetching the JWKS succeeds again"));
    jwks_cache_put(issuer->jwks_fetch->cache, issuer->name,
                   &(struct jwks_cache_entry){issuer->source_hash, time_wall_ms(), body});
    jwks_unknown_keys_end_fetch(&issuer->wanted, false, jwks == NULL);
    issuer->was_asked = true;
    issuer->failures = 0;
    issuer->text_hash = hash;
    issuer->fetched_ms = time_monotonic_ms();
    issuer->due_ms = issuer->fetched_ms + issuer->refresh_ms;
    if (jwks != NULL)
        set_keys(issuer, jwks);
}

/* The document's issuer must match exactly (OpenID Connect Discovery 1.0 §4.3). */
static void take_discovery_document(struct issuer *issuer, struct slice body)
{
    json_t *root = json_loadb(body.data, body.size, JSON_REJECT_DUPLICATES, NULL);
    const json_t *from = json_object_get(root, "issuer"),
                 *uri = json_object_get(root, "jwks_uri");
    struct slice url = slice_of(json_string_value(uri), json_string_length(uri));

    if (!slice_equal(slice_of(json_string_value(from), json_string_length(from)),
                     issuer->issuer))
        fail(issuer, "the openid-configuration names a different issuer");
    else if (url.size == 0 || url.size > URL_MAX || !url_is_trustworthy(url))
        fail(issuer, "the openid-configuration has no https jwks_uri");
    else
        begin(issuer, url, false);
    json_decref(root);
}

/* Retry-After delays the next fetch, but never beyond the last chance to renew the keys
 * before they expire. */
static void honour_retry_after(struct issuer *issuer, uint64_t delay_ms)
{
    const uint64_t now_ms = time_monotonic_ms();
    const uint64_t expires_ms = now_ms + usable_for_ms(issuer, now_ms - issuer->fetched_ms);
    const uint64_t margin_ms = issuer->timeout_ms + TICK_MS;
    uint64_t until_ms = now_ms + delay_ms;

    if (issuer->jwks != NULL && until_ms + margin_ms > expires_ms)
        until_ms = expires_ms > margin_ms ? expires_ms - margin_ms : 0;
    issuer->retry_after_until_ms = until_ms;
}

static void fetched(void *owner, const struct http_outcome *outcome)
{
    struct issuer *issuer = owner;

    issuer->fetch = NULL;
    if (outcome->error != NULL) {
        fail(issuer, outcome->error);
        honour_retry_after(issuer, outcome->retry_after_ms);
    } else if (issuer->is_discovering) {
        take_discovery_document(issuer, outcome->body);
    } else {
        succeed(issuer, outcome->body);
    }
}

/* ---- requests ---- */

/* Discovery and the keys share one timeout. A redirect must pass the same rule as a
 * configured URL: https, or http to a loopback address. */
static void begin(struct issuer *issuer, struct slice url, bool is_discovering)
{
    const uint64_t spent_ms = time_monotonic_ms() - issuer->begun_ms;
    const struct http_request request = {
        .method = SLICE("GET"),
        .headers = SLICE("user-agent: " HTTP_USER_AGENT
                         "\r\naccept: application/json\r\naccept-encoding: gzip\r\n"),
        .read_body = HTTP_READ_2XX_BODY,
        .body_max_bytes = BODY_MAX};
    const struct http_transfer_options options = {
        .url = url,
        .timeout_ms = spent_ms < issuer->timeout_ms ? issuer->timeout_ms - spent_ms : 1,
        .tls = issuer->tls,
        .allows_redirect = url_is_trustworthy,
        .done = fetched,
        .owner = issuer};
    struct error err = ERROR_NONE;

    issuer->is_discovering = is_discovering;
    issuer->fetch =
        http_client_start(&issuer->jwks_fetch->client, &request, &options, &err);
    if (issuer->fetch == NULL)
        fail(issuer, err.text);
}

/* Reads the CA bundle for each fetch, because it may be a file that has changed. The
 * system's CAs are never used in its place. */
static bool read_authority(struct issuer *issuer, struct error *err)
{
    const struct jwks_fetch *jwks_fetch = issuer->jwks_fetch;
    struct tls_config config = {.allow_1_2 = true, .protocols = {{.name = TLS_HTTP1}}};
    struct buffer pem;

    tls_context_unref(issuer->tls);
    issuer->tls = NULL;
    if (!issuer->has_authority)
        return true;
    buffer_init(&pem, CA_MAX);
    if (jwks_fetch->authority(jwks_fetch->owner, slice_from_string(issuer->name), &pem,
                              err)) {
        config.ca_bundle = buffer_slice(&pem);
        if (certificate_is_pem(config.ca_bundle))
            tls_context_client(&config, &issuer->tls, err);
        else
            error_set(err, GW_MALFORMED, "expected certificates in PEM");
    }
    if (issuer->tls == NULL)
        error_wrap(err, "its ca cannot be read");
    buffer_deinit(&pem);
    return issuer->tls != NULL;
}

static void ask(struct issuer *issuer, uint64_t now_ms)
{
    char url[URL_MAX];
    struct slice from = issuer->issuer;
    struct error err = ERROR_NONE;

    jwks_unknown_keys_begin_fetch(&issuer->wanted);
    issuer->begun_ms = now_ms;
    issuer->retry_after_until_ms = 0;
    if (!read_authority(issuer, &err)) {
        fail(issuer, err.text);
        return;
    }
    if (issuer->url.size > 0) {
        begin(issuer, issuer->url, false);
        return;
    }
    while (from.size > 0 && from.data[from.size - 1] == '/')
        from.size--;
    snprintf(url, sizeof url, "%.*s/.well-known/openid-configuration", SLICE_ARG(from));
    begin(issuer, slice_from_string(url), true);
}

static void look_after(struct issuer *issuer, uint64_t now_ms)
{
    if (issuer->jwks != NULL && issuer->failures > 0 &&
        usable_for_ms(issuer, now_ms - issuer->fetched_ms) == 0) {
        log_event(LOG_ERROR, "control", "JWKS expired, all tokens are rejected",
                  LOG_STR("jwks", issuer->name),
                  LOG_MESSAGE("the JWKS has expired; all of its tokens are rejected"));
        jwks_cache_remove(issuer->jwks_fetch->cache, issuer->name);
        set_keys(issuer, NULL);
    }
    bool is_wanted = atomic_load(&issuer->wanted.is_wanted) &&
                     now_ms >= issuer->begun_ms + issuer->refetch_every_ms;
    if (issuer->fetch == NULL && now_ms >= issuer->retry_after_until_ms &&
        (now_ms >= issuer->due_ms || is_wanted))
        ask(issuer, now_ms);
}

static void on_tick(uv_timer_t *timer)
{
    struct jwks_fetch *jwks_fetch = timer->data;
    uint64_t now_ms = time_monotonic_ms();

    list_each (&jwks_fetch->all, link) {
        struct issuer *issuer = container_of(link, struct issuer, link);
        if (issuer->is_followed)
            look_after(issuer, now_ms);
    }
    if (jwks_fetch->held_until_ms != 0 && jwks_fetch_are_settled(jwks_fetch)) {
        jwks_fetch->held_until_ms = 0;
        jwks_fetch->changed(jwks_fetch->owner);
    }
}

/* ---- configured issuers ---- */

static struct issuer *issuer_of(struct jwks_fetch *jwks_fetch, struct slice name)
{
    list_each (&jwks_fetch->all, link) {
        struct issuer *issuer = container_of(link, struct issuer, link);
        if (slice_equal(slice_from_string(issuer->name), name))
            return issuer;
    }
    struct issuer *issuer = calloc(1, sizeof *issuer);
    if (issuer == NULL)
        return NULL;
    issuer->jwks_fetch = jwks_fetch;
    snprintf(issuer->name, sizeof issuer->name, "%.*s", SLICE_ARG(name));
    list_append(&jwks_fetch->all, &issuer->link);
    return issuer;
}

/* Identifies where keys come from: the issuer, the URL and the CA. A sealed CA counts by
 * its content, because rotating the cluster key seals it again. */
static uint64_t hash_source(const struct jwks_fetch *jwks_fetch,
                            const struct resource *resource)
{
    const struct jwks_spec *spec = resource->jwks;
    struct error err = ERROR_NONE;
    struct slice ca = spec->ca.value;
    struct buffer pem;

    buffer_init(&pem, CA_MAX);
    if (spec->ca.form == BLOB_SEALED &&
        jwks_fetch->authority(jwks_fetch->owner, resource->name, &pem, &err))
        ca = buffer_slice(&pem);
    const uint64_t hash =
        hash_stable_seeded(ca, hash_stable_seeded(spec->url, hash_stable(spec->issuer)));
    buffer_deinit(&pem);
    return hash;
}

static void follow(struct issuer *issuer, const struct resource *resource)
{
    const struct jwks_spec *spec = resource->jwks;

    if (issuer->of_revision == resource->mod_revision && issuer->is_followed)
        return;
    const uint64_t source_hash = hash_source(issuer->jwks_fetch, resource);
    http_client_cancel(issuer->fetch);
    issuer->fetch = NULL;
    issuer->of_revision = resource->mod_revision;
    issuer->refresh_ms = spec->refresh_ms;
    issuer->refetch_every_ms = spec->refetch_every_ms;
    issuer->stale_for_ms = spec->stale_for_ms;
    issuer->timeout_ms = spec->timeout_ms;
    issuer->has_authority = spec->ca.form != BLOB_NONE;
    if (source_hash != issuer->source_hash || !issuer->is_followed) {
        issuer->source_hash = source_hash;
        drop_text(&issuer->issuer);
        drop_text(&issuer->url);
        issuer->issuer = keep_text(spec->issuer);
        issuer->url = keep_text(spec->url);
        jwks_unref(issuer->jwks);
        issuer->jwks = NULL;
        restore_keys(issuer);
        issuer->followed_ms = time_monotonic_ms();
        issuer->was_asked = false;
        issuer->failures = 0;
        issuer->jwks_fetch->held_until_ms = time_monotonic_ms() + JWKS_FETCH_HOLD_MS;
    }
    issuer->is_followed = true;
    ask(issuer, time_monotonic_ms());
}

static void unfollow(struct issuer *issuer)
{
    http_client_cancel(issuer->fetch);
    issuer->fetch = NULL;
    issuer->is_followed = false;
}

void jwks_fetch_follow(struct jwks_fetch *jwks_fetch, const struct catalog *catalog)
{
    const struct resource *resource;

    list_each (&jwks_fetch->all, link) {
        struct issuer *issuer = container_of(link, struct issuer, link);
        resource = catalog == NULL
                       ? NULL
                       : catalog_get(catalog, KIND_JWKS, slice_from_string(issuer->name));
        if (resource == NULL || resource->jwks->keys.form != BLOB_NONE)
            unfollow(issuer);
    }
    if (catalog == NULL)
        return;
    jwks_cache_prune(jwks_fetch->cache, catalog);
    catalog_each(catalog, KIND_JWKS, resource)
    {
        struct issuer *issuer = resource->jwks->keys.form != BLOB_NONE
                                    ? NULL
                                    : issuer_of(jwks_fetch, resource->name);
        if (issuer != NULL)
            follow(issuer, resource);
    }
}

bool jwks_fetch_are_settled(const struct jwks_fetch *jwks_fetch)
{
    if (time_monotonic_ms() >= jwks_fetch->held_until_ms)
        return true;
    list_each (&jwks_fetch->all, link) {
        const struct issuer *issuer = container_of(link, struct issuer, link);
        if (issuer->is_followed && !issuer->was_asked)
            return false;
    }
    return true;
}

uint64_t jwks_fetch_version(const struct jwks_fetch *jwks_fetch)
{
    return jwks_fetch->version;
}

static struct issuer *followed(const struct jwks_fetch *jwks_fetch, struct slice name)
{
    list_each (&jwks_fetch->all, link) {
        struct issuer *issuer = container_of(link, struct issuer, link);
        if (issuer->is_followed && slice_equal(slice_from_string(issuer->name), name))
            return issuer;
    }
    return NULL;
}

bool jwks_fetch_refresh(struct jwks_fetch *jwks_fetch, struct slice name)
{
    struct issuer *issuer = followed(jwks_fetch, name);

    if (issuer != NULL && issuer->fetch == NULL)
        ask(issuer, time_monotonic_ms());
    return issuer != NULL;
}

const char *jwks_fetch_why_no_keys(const struct jwks_fetch *jwks_fetch, struct slice name)
{
    const struct issuer *issuer = followed(jwks_fetch, name);

    if (issuer == NULL)
        return "spec.keys could not be loaded";
    if (issuer->jwks != NULL)
        return issuer->jwks->count == 0 ? "the fetched JWKS has no usable key" : NULL;
    if (time_monotonic_ms() - issuer->followed_ms < FIRST_KEYS_MS)
        return NULL;
    return issuer->failures > 0 ? issuer->why : "the first fetch has not finished";
}

void jwks_fetch_emit_state(const struct jwks_fetch *jwks_fetch,
                           const struct resource *resource, struct json_writer *writer)
{
    const struct issuer *issuer = followed(jwks_fetch, resource->name);
    const struct jwks *jwks = issuer == NULL ? NULL : issuer->jwks;
    char at[TIME_TEXT_SIZE] = "";

    json_write_text(writer, "issuer", resource->jwks->issuer);
    json_write_key(writer, "state");
    json_write_cstring(writer, issuer == NULL         ? "own"
                               : jwks == NULL         ? "none"
                               : issuer->failures > 0 ? "stale"
                                                      : "fresh");
    json_write_key(writer, "fetchedMs"); /* the age, not a timestamp */
    if (jwks == NULL)
        json_write_null(writer);
    else
        json_write_u64(writer, time_monotonic_ms() - issuer->fetched_ms);
    if (jwks != NULL)
        time_format(time_wall_ms() - (time_monotonic_ms() - issuer->fetched_ms), at);
    json_write_text(writer, "fetchedAt", slice_from_string(at));
    json_write_key(writer, "why");
    if (issuer == NULL || issuer->failures == 0)
        json_write_null(writer);
    else
        json_write_cstring(writer, issuer->why);
    json_write_key(writer, "keys");
    json_write_array(writer);
    for (size_t i = 0; jwks != NULL && i < jwks->count; i++)
        json_write_string(writer, jwks->keys[i].kid);
    json_write_array_end(writer);
}

void jwks_fetch_emit(const struct jwks_fetch *jwks_fetch, const struct resource *resource,
                     struct json_writer *writer)
{
    json_write_object(writer);
    json_write_text(writer, "name", resource->name);
    jwks_fetch_emit_state(jwks_fetch, resource, writer);
    json_write_object_end(writer);
}

/* ---- for a compile ---- */

/* Runs on the thread pool. */
static enum result get(void *owner, const struct resource *resource, struct jwks **ret_jwks,
                       struct jwks_unknown_keys **ret_wanted, struct error *err)
{
    const struct jwks_fetch *jwks_fetch = owner;

    *ret_wanted = NULL;
    for (size_t i = 0; i < jwks_fetch->lent_count; i++) {
        if (!slice_equal(slice_from_string(jwks_fetch->lent[i].name), resource->name))
            continue;
        *ret_wanted = jwks_fetch->lent[i].wanted;
        *ret_jwks = jwks_ref(jwks_fetch->lent[i].jwks);
        if (*ret_jwks != NULL)
            return GW_OK;
        if (jwks_fetch->lent[i].why[0] != '\0')
            return error_set(err, GW_NOT_FOUND, "%s", jwks_fetch->lent[i].why);
    }
    return error_set(err, GW_NOT_FOUND, "the first fetch has not finished");
}

static void take_back(struct jwks_fetch *jwks_fetch)
{
    for (size_t i = 0; i < jwks_fetch->lent_count; i++)
        jwks_unref(jwks_fetch->lent[i].jwks);
    free(jwks_fetch->lent);
    jwks_fetch->lent = NULL;
    jwks_fetch->lent_count = 0;
}

const struct compile_keys *jwks_fetch_lend(struct jwks_fetch *jwks_fetch)
{
    size_t count = 0;

    take_back(jwks_fetch);
    list_each (&jwks_fetch->all, link)
        count++;
    jwks_fetch->lent = calloc(count + 1, sizeof *jwks_fetch->lent);
    list_each (&jwks_fetch->all, link) {
        struct issuer *issuer = container_of(link, struct issuer, link);
        if (!issuer->is_followed || jwks_fetch->lent == NULL)
            continue;
        struct lent *lent = &jwks_fetch->lent[jwks_fetch->lent_count++];
        memcpy(lent->name, issuer->name, sizeof lent->name);
        lent->jwks = jwks_ref(issuer->jwks);
        lent->wanted = &issuer->wanted;
        if (issuer->failures > 0)
            memcpy(lent->why, issuer->why, sizeof lent->why);
    }
    return &jwks_fetch->hooks;
}

/* ---- lifecycle ---- */

struct jwks_fetch *jwks_fetch_open(uv_loop_t *loop, jwks_fetch_fn changed,
                                   jwks_fetch_authority_fn authority, void *owner)
{
    struct jwks_fetch *jwks_fetch = calloc(1, sizeof *jwks_fetch);

    if (jwks_fetch == NULL)
        return NULL;
    http_client_init(&jwks_fetch->client, loop);
    jwks_fetch->changed = changed;
    jwks_fetch->authority = authority;
    jwks_fetch->owner = owner;
    jwks_fetch->hooks = (struct compile_keys){.owner = jwks_fetch, .get = get};
    list_init(&jwks_fetch->all);
    uv_timer_init(loop, &jwks_fetch->timer);
    jwks_fetch->timer.data = jwks_fetch;
    uv_timer_start(&jwks_fetch->timer, on_tick, TICK_MS, TICK_MS);
    return jwks_fetch;
}

void jwks_fetch_open_cache(struct jwks_fetch *jwks_fetch, const char *data_dir)
{
    jwks_fetch->cache = jwks_cache_open(jwks_fetch->timer.loop, data_dir);
}

void jwks_fetch_close(struct jwks_fetch *jwks_fetch)
{
    if (jwks_fetch == NULL || jwks_fetch->is_closed)
        return;
    jwks_fetch->is_closed = true;
    jwks_fetch_follow(jwks_fetch, NULL);
    jwks_cache_close(jwks_fetch->cache);
    jwks_fetch->cache = NULL;
    http_client_deinit(&jwks_fetch->client);
    uv_close((uv_handle_t *)&jwks_fetch->timer, NULL);
}

void jwks_fetch_free(struct jwks_fetch *jwks_fetch)
{
    struct list_link *link;

    if (jwks_fetch == NULL)
        return;
    take_back(jwks_fetch);
    while ((link = list_take_first(&jwks_fetch->all)) != NULL) {
        struct issuer *issuer = container_of(link, struct issuer, link);
        drop_text(&issuer->issuer);
        drop_text(&issuer->url);
        tls_context_unref(issuer->tls);
        jwks_unref(issuer->jwks);
        free(issuer);
    }
    free(jwks_fetch);
}
