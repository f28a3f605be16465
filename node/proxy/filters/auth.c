/* Tries each authentication method that the Policy enables, and combines the results. With
 * `require: any`, one valid credential is enough. An invalid credential is never treated as
 * a missing one. Valid credentials of two different Consumers are rejected. */
#include "node/proxy/filters/auth.h"

#include "http/field_lines.h"
#include "http/fields.h"
#include "node/proxy/exchange/identity_headers.h"
#include "node/proxy/filters/auth_methods.h"
#include "node/proxy/filters/forward_auth.h"
#include "node/proxy/filters/password_check.h"

#include <stdlib.h>

static void state_free(struct auth_state *state)
{
    if (state == NULL)
        return;
    sha256_deinit(&state->sha256);
    free(state);
}

static struct auth_state *state_new(void)
{
    struct auth_state *state = calloc(1, sizeof *state);
    if (state != NULL && !sha256_init(&state->sha256)) {
        state_free(state);
        state = NULL;
    }
    return state;
}

struct auth_state *auth_state_of(struct worker *worker)
{
    struct auth_worker *auth = auth_worker_of(worker);

    if (auth->caches == NULL) {
        auth->caches = state_new();
        worker->allocated += auth->caches != NULL;
    }
    return auth->caches;
}

bool auth_hash(struct worker *worker, struct slice text, uint8_t ret_hash[AUTH_HASH])
{
    struct auth_state *state = auth_state_of(worker);

    return state != NULL && sha256_of(&state->sha256, text, ret_hash);
}

static struct cached_decision *cache_entry_of(struct worker *worker,
                                              const uint8_t hash[AUTH_HASH])
{
    uint32_t index;

    memcpy(&index, hash, sizeof index);
    return &auth_worker_of(worker)->caches->decisions[index & (CACHED_DECISIONS - 1)];
}

void auth_cache_put(struct worker *worker, const uint8_t hash[AUTH_HASH],
                    const struct forward_auth_decision *decision, uint64_t until_ms)
{
    struct cached_decision *entry = cache_entry_of(worker, hash);

    if (decision->headers.size + decision->body.size > sizeof entry->text)
        return;
    memcpy(entry->hash, hash, AUTH_HASH);
    entry->until_ms = until_ms;
    entry->state = decision->state;
    entry->status = decision->status;
    entry->header_size = (uint16_t)decision->headers.size;
    entry->body_size = (uint16_t)decision->body.size;
    if (entry->header_size > 0)
        memcpy(entry->text, decision->headers.data, entry->header_size);
    if (entry->body_size > 0)
        memcpy(entry->text + entry->header_size, decision->body.data, entry->body_size);
}

bool auth_cache_get(struct worker *worker, const uint8_t hash[AUTH_HASH],
                    struct arena *arena, struct forward_auth_decision *ret_decision)
{
    const struct cached_decision *entry = cache_entry_of(worker, hash);

    if (entry->until_ms <= worker_now_ms(worker) ||
        memcmp(entry->hash, hash, AUTH_HASH) != 0)
        return false;
    struct slice text = arena_copy(
        arena, slice_of(entry->text, (size_t)entry->header_size + entry->body_size));
    if (text.data == NULL)
        return false;
    *ret_decision =
        (struct forward_auth_decision){.state = entry->state,
                                       .status = entry->status,
                                       .headers = slice_sub(text, 0, entry->header_size),
                                       .body = slice_from(text, entry->header_size)};
    return true;
}

/* ---- authentication ---- */

static enum reason combine_results(const struct auth_ctx *auth_ctx,
                                   const unsigned counts[AUTH_METHOD_RESULT_COUNT])
{
    const struct auth_plan *auth = auth_ctx->auth;
    bool is_good = auth->needs_all ? counts[AUTH_METHOD_GOOD] == auth->count
                                   : counts[AUTH_METHOD_GOOD] > 0;

    if (auth_ctx->has_conflict)
        return REASON_AUTH_INVALID;
    if (is_good)
        return auth_ctx->lacks_scope ? REASON_FORBIDDEN : REASON_NONE;
    if (auth_ctx->is_forbidden)
        return REASON_FORBIDDEN;
    if (counts[AUTH_METHOD_BAD] > 0)
        return REASON_AUTH_INVALID;
    return counts[AUTH_METHOD_GOOD] == 0 && auth->is_optional ? REASON_NONE
                                                              : REASON_AUTH_MISSING;
}

static enum reason authenticate(struct auth_ctx *auth_ctx)
{
    unsigned counts[AUTH_METHOD_RESULT_COUNT] = {0};

    if (auth_ctx->auth->api_key != NULL)
        counts[auth_method_by_key(auth_ctx)]++;
    bool has_wrong_secret = counts[AUTH_METHOD_BAD] > 0;
    if (auth_ctx->auth->jwt != NULL)
        counts[auth_method_by_token(auth_ctx)]++;
    if (auth_ctx->auth->cert != NULL)
        counts[auth_method_by_certificate(auth_ctx)]++;
    const unsigned bad_before_password = counts[AUTH_METHOD_BAD];
    /* The expensive methods run last, and only if they can change the result. */
    if (auth_ctx->auth->asks_password && !auth_ctx->has_conflict &&
        (auth_ctx->auth->needs_all ? counts[AUTH_METHOD_BAD] == 0
                                   : counts[AUTH_METHOD_GOOD] == 0))
        counts[auth_method_by_password(auth_ctx)]++;
    else if (auth_ctx->auth->asks_password)
        auth_method_drop_password(auth_ctx);
    has_wrong_secret |= counts[AUTH_METHOD_BAD] > bad_before_password;
    if (auth_ctx->auth->forward != NULL && !auth_ctx->has_conflict &&
        counts[AUTH_METHOD_PENDING] == 0 &&
        (auth_ctx->auth->needs_all ? counts[AUTH_METHOD_BAD] == 0
                                   : counts[AUTH_METHOD_GOOD] == 0)) {
        const bool has_wrong_credential = counts[AUTH_METHOD_BAD] > 0;
        counts[auth_method_by_service(auth_ctx)]++;
        if (has_wrong_credential) /* an API client needs the 401, not a login page */
            auth_ctx->denial = NULL;
    }
    /* An outage must not hide the guessing of API keys or passwords. */
    auth_ctx->is_unchecked &= !has_wrong_secret;
    if (auth_ctx->is_overloaded)
        return REASON_OVERLOADED;
    auth_ctx->is_pending = counts[AUTH_METHOD_PENDING] > 0;
    return auth_ctx->is_pending ? REASON_NONE : combine_results(auth_ctx, counts);
}

/* Adds the token's claims as upstream headers. Skips a claim that is not a valid header
 * value. */
static bool add_claim_headers(struct auth_ctx *auth_ctx, struct http_message *message)
{
    const struct jwt_plan *plan = auth_ctx->auth->jwt;
    const struct jwt *jwt = auth_ctx->principal.jwt;

    for (uint32_t i = 0; jwt != NULL && i < plan->claim_header_count; i++) {
        const struct json_scan_value *claim = jwt_claim(jwt, plan->claim_headers[i].name);
        if (claim == NULL)
            continue;
        struct slice text = jwt_text(claim, ',', &auth_ctx->exchange->arena);
        if (text.data == NULL)
            return false;
        if (fields_is_value(text) &&
            !message_add(message, plan->claim_headers[i].value, slice_trim(text)))
            return false;
    }
    return true;
}

static bool add_auth_service_headers(struct http_message *message, struct slice taken)
{
    struct slice name, value;

    while (field_lines_next(&taken, &name, &value))
        if (!message_add(message, name, value))
            return false;
    return true;
}

/* Rewrites the request for the upstream: removes the credentials that end at the gateway,
 * and adds the identity headers. */
static bool rewrite_for_upstream(struct auth_ctx *auth_ctx)
{
    unsigned claims =
        auth_ctx->principal.jwt == NULL ? 0 : auth_ctx->auth->jwt->claim_header_count;
    const struct principal *principal = &auth_ctx->principal;
    const struct forward_plan *forward = auth_ctx->auth->forward;

    /* The upstream trusts this header, so the client's own never reaches it. */
    if (forward != NULL && forward->takes_authorization) {
        if (auth_ctx->removed_header_count == AUTH_REMOVED_HEADERS_MAX)
            return false;
        auth_ctx->removed_headers[auth_ctx->removed_header_count++] =
            SLICE("authorization");
    }
    struct http_message *message = identity_headers_copy(
        auth_ctx->exchange, auth_ctx->query->message, auth_ctx->removed_headers,
        auth_ctx->removed_header_count, 2 + claims + field_lines_count(auth_ctx->taken));

    if (message == NULL)
        return false;
    if (auth_ctx->removed_header_count > 0)
        auth_ctx->query->original_message = auth_ctx->query->message;
    auth_ctx->query->message = message;
    message->query = auth_ctx->query->query;
    if (!add_claim_headers(auth_ctx, message) ||
        !add_auth_service_headers(message, auth_ctx->taken))
        return false;
    if (principal->consumer.size > 0 &&
        !message_add(message, SLICE("x-consumer"), principal->consumer))
        return false;
    return principal->known == NULL || principal->known->group_count == 0 ||
           message_add(message, SLICE("x-consumer-groups"), principal->known->group_list);
}

/* ---- authorization ---- */

static enum reason refusal_by(const struct authorize_plan *plan,
                              const struct authorize_request *request,
                              const struct route_query *query)
{
    const bool normalizes = query->listener != NULL && query->listener->normalizes_paths;

    return !normalizes && authorize_is_ambiguous(plan, request) ? REASON_BAD_REQUEST
                                                                : REASON_FORBIDDEN;
}

static enum reason authorize(struct exchange *exchange, const struct route_query *query,
                             const struct principal *principal,
                             const struct template_vars *vars)
{
    const struct plan_auth *auth = exchange->plan->policy->auth;
    const struct authorize_request request = {.method = query->message->method_name,
                                              .path = query->path,
                                              .client_ip = vars->client_ip,
                                              .subject = vars->cert_subject,
                                              .principal = principal,
                                              .arena = &exchange->arena};

    for (uint32_t i = 0; i < auth->authorize_count; i++) {
        const struct authorize_plan *plan = &auth->authorize[i];
        if (authorize_allows(plan, &request))
            continue;
        worker_metrics_refusal(&exchange->worker->counts, plan->name,
                               plan->is_dry_run ? REFUSAL_WOULD_FORBID : REFUSAL_FORBIDDEN);
        exchange->reason_detail = arena_printf(
            &exchange->arena, plan->is_dry_run ? "%.*s would forbid it" : "%.*s forbids it",
            SLICE_ARG(plan->name));
        if (plan->is_dry_run)
            continue;
        const enum reason reason = refusal_by(plan, &request, query);
        if (reason == REASON_BAD_REQUEST)
            exchange->bad_request_cause =
                SLICE("the path is ambiguous: access depends on how a server reads its "
                      "escapes, parameters or slashes");
        return reason;
    }
    return REASON_NONE;
}

static enum filter_result on_request(struct filter_ctx *ctx)
{
    struct exchange *exchange = ctx->exchange;
    struct auth_request *request = ctx->state;
    struct route_query *query = ctx->query;
    struct template_vars *vars = ctx->vars;
    const struct plan_auth *auth = exchange->plan->policy->auth;
    struct auth_ctx auth_ctx = {.exchange = exchange,
                                .arena = &exchange->arena,
                                .client_cert = exchange->downstream->peer->client_cert,
                                .detail = &exchange->reason_detail,
                                .runtime = exchange->worker_config->runtime,
                                .auth = auth->auth,
                                .query = query,
                                .vars = vars,
                                .wall_ms = worker_wall_ms(exchange->worker)};

    auth_ctx.principal.consumer = vars->consumer;
    if (auth->auth != NULL) {
        auth_ctx.principal.consumer = (struct slice){NULL, 0};
        auth_ctx.state = auth_state_of(exchange->worker);
        enum reason reason = authenticate(&auth_ctx);
        if (auth_ctx.is_pending)
            return FILTER_PAUSE;
        if (reason == REASON_NONE && (!rewrite_for_upstream(&auth_ctx) ||
                                      !grant_keep_credentials(exchange, &auth_ctx.valid)))
            reason = REASON_OVERLOADED;
        if (reason == REASON_AUTH_MISSING || reason == REASON_AUTH_INVALID)
            worker_metrics_refusal(&exchange->worker->counts, auth->auth->name,
                                   reason == REASON_AUTH_MISSING ? REFUSAL_MISSING
                                                                 : REFUSAL_INVALID);
        request->cookies = auth_ctx.cookies;
        if (reason != REASON_NONE) {
            exchange->is_auth_unavailable = auth_ctx.is_unchecked;
            if (reason != REASON_OVERLOADED && auth_ctx.denial != NULL) {
                request->denial = (struct exchange_denial){auth_ctx.denial->status,
                                                           auth_ctx.denial->headers,
                                                           auth_ctx.denial->body};
                exchange->denial = &request->denial;
            }
            return filter_reject(ctx, reason);
        }
        exchange->consumer = vars->consumer = auth_ctx.principal.consumer;
        if (auth_ctx.principal.known != NULL && auth_ctx.principal.known->own_tier != 0)
            exchange->tier = (uint8_t)(auth_ctx.principal.known->own_tier - 1);
        vars->jwt = auth_ctx.principal.jwt;
        exchange->own_rate =
            auth_ctx.principal.known == NULL ? NULL : auth_ctx.principal.known->rate;
    }
    return filter_result_of(ctx, authorize(exchange, query, &auth_ctx.principal, vars));
}

/* ---- explain ---- */

static bool uses_sources(const struct authorize_plan *plan)
{
    for (uint32_t i = 0; i < plan->rule_count; i++)
        if (plan->rules[i].source_count > 0)
            return true;
    return false;
}

static bool uses_certificates(const struct authorize_plan *plan)
{
    for (uint32_t i = 0; i < plan->rule_count; i++)
        if (plan->rules[i].certificates.count > 0)
            return true;
    return false;
}

static enum reason predict(const struct plan_auth *auth, struct dry_run_result *dry_run)
{
    struct route_query query = *dry_run->query;
    struct slice detail = SLICE("");
    struct auth_ctx auth_ctx = {.arena = dry_run->arena,
                                .detail = &detail,
                                .runtime = dry_run->runtime,
                                .auth = auth->auth,
                                .query = &query,
                                .wall_ms = dry_run->wall_ms};
    const struct authorize_request request = {.method = query.message->method_name,
                                              .path = query.path,
                                              .client_ip = dry_run->client_ip,
                                              .principal = &auth_ctx.principal,
                                              .arena = dry_run->arena};

    if (auth->auth != NULL) {
        auth_ctx.state = state_new();
        enum reason reason = authenticate(&auth_ctx);
        state_free(auth_ctx.state);
        if (reason == REASON_AUTH_MISSING && auth->auth->cert != NULL)
            detail = SLICE("assuming no client certificate");
        if (reason != REASON_NONE) {
            dry_run->by =
                arena_printf(dry_run->arena, "%.*s%s%.*s", SLICE_ARG(auth->auth->name),
                             detail.size > 0 ? ", " : "", SLICE_ARG(detail));
            return reason;
        }
        if (auth_ctx.is_pending) {
            dry_run_result_add_condition(
                dry_run, auth->auth->name,
                "authenticates the client and it is authorized (--send)");
            return REASON_NONE;
        }
    }
    for (uint32_t i = 0; i < auth->authorize_count; i++) {
        const struct authorize_plan *plan = &auth->authorize[i];
        if (plan->is_dry_run)
            continue;
        if (dry_run->client_ip.size == 0 && uses_sources(plan)) {
            dry_run_result_add_condition(dry_run, plan->name,
                                         "allows it from the client's address (--from)");
        } else if (uses_certificates(plan)) {
            dry_run_result_add_condition(dry_run, plan->name,
                                         "allows it with the client's certificate");
        } else if (!authorize_allows(plan, &request)) {
            dry_run->by = plan->name;
            return refusal_by(plan, &request, &query);
        }
    }
    return REASON_NONE;
}

static enum filter_result explain(struct filter_ctx *ctx)
{
    return filter_result_of(ctx, predict(ctx->plan->policy->auth, ctx->dry_run));
}

/* ---- the filter ---- */

static uint32_t count_cookies(struct filter_ctx *ctx)
{
    const struct auth_request *request = ctx->state;

    return field_lines_count(request->cookies);
}

static bool add_cookies(struct filter_ctx *ctx)
{
    const struct auth_request *request = ctx->state;
    struct slice cookies = request->cookies, name, value;

    while (field_lines_next(&cookies, &name, &value))
        exchange_add_change(ctx->exchange, name, value, true);
    return true;
}

static void on_release(struct filter_ctx *ctx)
{
    password_check_drop(ctx->exchange);
    forward_auth_drop(ctx->exchange);
}

static bool is_used(const struct plan *plan)
{
    return plan->policy->auth != NULL;
}

static void worker_deinit(struct worker *worker, void *state)
{
    struct auth_worker *auth = state;

    (void)worker;
    state_free(auth->caches);
    password_checker_free(auth->passwords);
}

const struct filter_type auth_filter = {
    .name = "auth",
    .stage = FILTER_STAGE_AUTH,
    .tcp = FILTER_TCP_DENY, /* a TCP connection carries no credentials */
    .state_size = sizeof(struct auth_request),
    .is_used = is_used,
    .on_request = on_request,
    .explain = explain,
    .count_headers = count_cookies,
    .add_headers = add_cookies,
    .on_release = on_release,
    .worker_state_size = sizeof(struct auth_worker),
    .worker_deinit = worker_deinit,
};
