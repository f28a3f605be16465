/* Only a decision revokes access. A key set or a deny list that cannot be read makes the
 * gateway reject new requests, but ends none that are open. Nor does the expiry of a JWT or
 * of a certificate: it limits when a request may begin. */
#include "node/proxy/filters/grant_check.h"

#include "node/proxy/filters/auth_methods.h"
#include "node/proxy/filters/ban.h"
#include "node/proxy/filters/password_check.h"
#include "node/runtime_config/lookup.h"
#include "node/runtime_config/router/router.h"

#include <openssl/evp.h>

/* One check of one request. */
struct recheck {
    struct exchange *exchange;
    struct arena *scratch;
    const struct runtime_config *runtime; /* the newest */
    const struct plan *plan;              /* in it; NULL: the route is gone */
    const struct auth_plan *auth;         /* that admitted the request; may be NULL */
    struct principal principal;           /* by the credentials that are still valid */
    struct jwt jwt;
    enum revocation_cause cause; /* of the first credential that is not valid */
    bool has_valid, had_consumer, keeps_consumer;
};

/* ---- the route ---- */

/* Routes the request, without headers and query if its head was not kept. */
static const struct plan *route_again(const struct exchange *exchange,
                                      const struct runtime_config *runtime,
                                      const struct runtime_config_listener *listener)
{
    const struct grant *grant = exchange->grant;
    const struct http_message bare = {.method = exchange->method,
                                      .method_name = grant->method};
    const struct http_message *message = grant->head != NULL ? grant->head : &bare;
    const struct route_query query = {.listener = listener,
                                      .host = grant->host,
                                      .path = grant->path,
                                      .query = message->query,
                                      .message = message,
                                      .is_forwarded_https = true};
    uint32_t allowed;

    return exchange->is_raw ? runtime_config_plan_of_name(runtime, listener, grant->host)
                            : runtime_config_plan(runtime, &query, &allowed);
}

/* The route that would take the request now, or else the route of the same name. */
static const struct plan *current_plan(const struct exchange *exchange,
                                       const struct runtime_config *runtime)
{
    const struct slice name = slice_from_string(exchange->downstream->peer->listener->name);
    const struct runtime_config *old = exchange->worker_config->runtime;
    const struct runtime_config_listener *listener =
        runtime_config_listener_named(runtime, name);

    if (runtime == old)
        return exchange->plan;
    if (listener == NULL)
        return NULL;
    if (listener->tcp != NULL)
        return listener->tcp;
    /* If the old runtime config gives another route, a head that was not kept decided. */
    if (exchange->grant != NULL && exchange->grant->has_target &&
        (exchange->grant->head != NULL ||
         route_again(exchange, old, runtime_config_listener_named(old, name)) ==
             exchange->plan)) {
        const struct plan *plan = route_again(exchange, runtime, listener);
        if (plan != NULL)
            return plan;
    }
    return lookup_route(runtime, listener, exchange->plan->route);
}

struct slice grant_current_route(const struct exchange *exchange)
{
    const struct plan *plan =
        current_plan(exchange, exchange->worker->worker_config->runtime);

    return (plan != NULL ? plan : exchange->plan)->route;
}

static const struct auth_plan *auth_of(const struct plan *plan)
{
    return plan == NULL || plan->policy->auth == NULL ? NULL : plan->policy->auth->auth;
}

/* ---- credentials ---- */

/* The runtime config that authenticated the request. */
static const struct runtime_config *pinned_runtime(const struct recheck *recheck)
{
    return recheck->exchange->worker_config->runtime;
}

static void reject(struct recheck *recheck, enum revocation_cause cause)
{
    if (recheck->cause == REVOCATION_NONE)
        recheck->cause = cause;
}

/* A credential belonged to the Consumer `was` and belongs to `is`. Either may be NULL. The
 * upstream received the Consumer's name, so the credential must keep it. */
static bool check_owner(struct recheck *recheck, const struct consumer *was,
                        const struct consumer *is)
{
    if (was != NULL && (is == NULL || !slice_equal(was->name, is->name))) {
        reject(recheck, REVOCATION_CREDENTIAL);
        return false;
    }
    if (is != NULL && is->is_disabled) {
        reject(recheck, REVOCATION_CONSUMER_DISABLED);
        return false;
    }
    recheck->has_valid = true;
    recheck->keeps_consumer |= was != NULL;
    if (is != NULL)
        recheck->principal.known = is;
    return true;
}

static const struct credential *find(const struct recheck *recheck,
                                     enum credential_kind kind, struct slice text)
{
    const struct credential *credential =
        consumers_find(lookup_consumers(recheck->runtime), kind, text,
                       worker_wall_ms(recheck->exchange->worker));

    return credential == NULL || credential->is_ambiguous ? NULL : credential;
}

static void check_api_key(struct recheck *recheck, const struct credential *was)
{
    const struct credential *is = find(recheck, CREDENTIAL_API_KEY, was->text);

    recheck->had_consumer = true;
    if (check_owner(recheck, was->consumer, is == NULL ? NULL : is->consumer) && is != NULL)
        revocation_note_expiry(&recheck->exchange->worker->revocation, is->until_ms);
}

/* Tools that generate the configuration hash the same password with a new salt on each run,
 * so a changed hash proves nothing. */
static enum password_state compare_password(struct exchange *exchange,
                                            const struct credential *user)
{
    struct grant *grant = exchange->grant;

    if (slice_equal(user->password_hash, grant->credentials.user->password_hash))
        return PASSWORD_GOOD;
    if (!slice_equal(user->password_hash, grant->compared_hash)) {
        password_check_drop(exchange);
        grant->compared_hash = arena_copy(&exchange->arena, user->password_hash);
    } else if (auth_request_of(exchange)->password == NULL) {
        return PASSWORD_GOOD; /* it was in the cache */
    }
    const struct password_query query = {.user = user->text,
                                         .password = grant->credentials.password,
                                         .hash = user->password_hash,
                                         .client_ip = grant_client_ip(exchange)};
    const enum password_state state = password_check(exchange, &query);
    if (state == PASSWORD_OVERLOADED) { /* the next sweep tries again */
        grant->compared_hash.size = 0;
        revocation_note_expiry(&exchange->worker->revocation, 0);
    }
    return state;
}

static void check_password(struct recheck *recheck, const struct credential *was)
{
    const struct credential *is = find(recheck, CREDENTIAL_USER, was->text);
    const enum password_state state = is == NULL || is->consumer->is_disabled
                                          ? PASSWORD_GOOD
                                          : compare_password(recheck->exchange, is);

    recheck->had_consumer = true;
    if (state == PASSWORD_GOOD)
        check_owner(recheck, was->consumer, is == NULL ? NULL : is->consumer);
    else
        reject(recheck, state == PASSWORD_BAD ? REVOCATION_CREDENTIAL
                                              : REVOCATION_PASSWORD_UNCHECKED);
}

static bool is_same_key(const struct jwk *a, const struct jwk *b)
{
    if (a->key == NULL || b->key == NULL)
        return a->key == b->key && slice_equal(a->secret, b->secret);
    return a->key == b->key || EVP_PKEY_eq(a->key, b->key) == 1;
}

/* Compares keys instead of verifying the signature, which would cost far more. */
static bool accepts_token(const struct recheck *recheck, const struct key_set *set)
{
    const struct grant_credentials *kept = &recheck->exchange->grant->credentials;
    const struct key_set *was =
        lookup_key_set(pinned_runtime(recheck), recheck->auth->jwt->jwks);

    if (!slice_equal(set->issuer, was->issuer) ||
        (set->algorithms >> kept->jwt->algorithm & 1) == 0)
        return false;
    for (size_t i = 0; set->jwks != NULL && i < set->jwks->count; i++)
        if (jwt_may_use_key(kept->jwt, &set->jwks->keys[i]) &&
            is_same_key(kept->signing_key, &set->jwks->keys[i]))
            return true;
    return set->jwks == NULL;
}

static bool has_signing_key(const struct recheck *recheck)
{
    const struct auth_plan *auth = auth_of(recheck->plan);
    uint32_t count;
    const struct key_set *sets = lookup_key_sets(recheck->runtime, &count);

    if (auth != NULL && auth->jwt != NULL)
        return accepts_token(recheck, lookup_key_set(recheck->runtime, auth->jwt->jwks));
    for (uint32_t i = 0; i < count; i++)
        if (accepts_token(recheck, &sets[i]))
            return true;
    /* A route that is open to all needs no Jwks. */
    return recheck->plan != NULL && auth == NULL;
}

static void check_token(struct recheck *recheck, const struct grant_credentials *kept)
{
    const struct credential *was = NULL, *is = NULL;

    if (kept->jwt_subject.size > 0) {
        was = consumers_find(lookup_consumers(pinned_runtime(recheck)), CREDENTIAL_SUBJECT,
                             kept->jwt_subject, 0);
        is = find(recheck, CREDENTIAL_SUBJECT, kept->jwt_subject);
    }
    recheck->had_consumer |= was != NULL;
    if (!has_signing_key(recheck)) {
        reject(recheck, REVOCATION_SIGNING_KEY);
    } else if (check_owner(recheck, was == NULL ? NULL : was->consumer,
                           is == NULL ? NULL : is->consumer)) {
        recheck->jwt = *kept->jwt;
        recheck->jwt.arena = recheck->scratch; /* the exchange's must not grow by scans */
        recheck->principal.jwt = &recheck->jwt;
    }
}

static void check_certificate(struct recheck *recheck)
{
    const struct client_info *peer = recheck->exchange->downstream->peer;
    struct auth_ctx before = {.runtime = pinned_runtime(recheck),
                              .auth = recheck->auth,
                              .client_cert = peer->client_cert != NULL
                                                 ? peer->client_cert
                                                 : peer->unused_client_cert};
    struct auth_ctx now = {.runtime = recheck->runtime,
                           .auth = recheck->auth,
                           .client_cert = peer->client_cert};

    auth_method_by_certificate(&before);
    recheck->had_consumer |= before.principal.known != NULL;
    const enum auth_method outcome = auth_method_by_certificate(&now);
    if (outcome == AUTH_METHOD_GOOD)
        check_owner(recheck, before.principal.known, now.principal.known);
    else if (outcome == AUTH_METHOD_BAD)
        reject(recheck,
               now.is_disabled ? REVOCATION_CONSUMER_DISABLED : REVOCATION_CREDENTIAL);
    else if (recheck->plan == NULL || auth_of(recheck->plan) != NULL)
        reject(recheck, REVOCATION_CLIENT_CA); /* the Listener has no clientAuth any more */
}

static enum revocation_cause check_credentials(struct recheck *recheck)
{
    const struct grant_credentials *kept = &recheck->exchange->grant->credentials;

    if (kept->api_key != NULL)
        check_api_key(recheck, kept->api_key);
    if (kept->jwt != NULL)
        check_token(recheck, kept);
    if (kept->has_certificate)
        check_certificate(recheck);
    if (kept->user != NULL)
        check_password(recheck, kept->user);
    const bool is_one_enough =
        !recheck->auth->needs_all &&
        (recheck->had_consumer ? recheck->keeps_consumer : recheck->has_valid);
    return is_one_enough ? REVOCATION_NONE : recheck->cause;
}

/* ---- rules ---- */

static bool is_denied(const struct plan *plan, struct slice client_ip)
{
    for (uint32_t i = 0; plan != NULL && i < plan->policy->addresses_count; i++) {
        struct addresses_plan readable = *plan->policy->addresses[i];
        const struct addresses_plan *section = &readable;
        readable.denies_all = false;
        if (addresses_find_denying(&section, 1, client_ip) != NULL)
            return true;
    }
    return false;
}

/* The client may have sent credentials for a method that was not enabled then. */
static bool has_new_method(const struct auth_plan *was, const struct auth_plan *is)
{
    if (was == NULL || is == NULL)
        return is != NULL;
    return (is->api_key != NULL && was->api_key == NULL) ||
           (is->jwt != NULL && was->jwt == NULL) ||
           (is->cert != NULL && was->cert == NULL) ||
           (is->asks_password && !was->asks_password);
}

static bool is_forbidden(const struct recheck *recheck)
{
    const struct exchange *exchange = recheck->exchange;
    const struct plan_auth *auth =
        recheck->plan == NULL ? NULL : recheck->plan->policy->auth;
    const struct authorize_request request = {
        .method = exchange->grant->method,
        .path = exchange->grant->path,
        .client_ip = grant_client_ip(exchange),
        .subject = client_info_subject(exchange->downstream->peer),
        .principal = &recheck->principal,
        .arena = recheck->scratch};

    if (auth == NULL || exchange->is_raw || has_new_method(recheck->auth, auth->auth))
        return false;
    for (uint32_t i = 0; i < auth->authorize_count; i++)
        if (!auth->authorize[i].is_dry_run &&
            !authorize_allows(&auth->authorize[i], &request))
            return true;
    return false;
}

enum revocation_cause grant_check(struct exchange *exchange, struct arena *scratch)
{
    const struct runtime_config *runtime = exchange->worker->worker_config->runtime;
    const struct slice client_ip = grant_client_ip(exchange);
    struct recheck recheck = {.exchange = exchange,
                              .scratch = scratch,
                              .runtime = runtime,
                              .plan = current_plan(exchange, runtime),
                              .auth = auth_of(exchange->plan)};

    if (ban_covers_request(exchange, recheck.plan != NULL ? recheck.plan : exchange->plan,
                           client_ip))
        return REVOCATION_BANNED;
    if (is_denied(recheck.plan, client_ip))
        return REVOCATION_ADDRESS_DENIED;
    /* A request that is still being authenticated gets its target afterwards. */
    if (exchange->grant == NULL || !exchange->grant->has_target)
        return REVOCATION_NONE;
    const enum revocation_cause cause =
        recheck.auth == NULL ? REVOCATION_NONE : check_credentials(&recheck);
    if (cause != REVOCATION_NONE)
        return cause;
    return is_forbidden(&recheck) ? REVOCATION_FORBIDDEN : REVOCATION_NONE;
}
