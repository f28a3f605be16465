/* Each way that the Policy asks for is tried, and what came of it weighed: with `require:
 * any` one good credential is enough, whatever else was sent; wrong ones are never as good
 * as none. Two that are good but of different Consumers are somebody who is not what he
 * says. */
#include "node/proxy/filters/guard.h"

#include "http/field_lines.h"
#include "http/fields.h"
#include "node/proxy/filters/inquiry.h"
#include "node/proxy/filters/nametag.h"
#include "node/proxy/filters/proof.h"

#include <stdlib.h>

static struct guard_desk *desk_new(void)
{
    struct guard_desk *desk = calloc(1, sizeof *desk);
    if (desk != NULL && !sha256_init(&desk->sha256)) {
        guard_desk_free(desk);
        desk = NULL;
    }
    return desk;
}

struct guard_desk *guard_desk_of(struct worker *worker)
{
    if (worker->guard == NULL) {
        worker->guard = desk_new();
        worker->allocated += worker->guard != NULL;
    }
    return worker->guard;
}

void guard_desk_free(struct guard_desk *desk)
{
    if (desk == NULL)
        return;
    sha256_deinit(&desk->sha256);
    free(desk);
}

bool guard_hash(struct worker *worker, struct slice text, uint8_t ret_hash[GUARD_HASH])
{
    struct guard_desk *desk = guard_desk_of(worker);

    return desk != NULL && sha256_of(&desk->sha256, text, ret_hash);
}

static struct told *told_of(struct worker *worker, const uint8_t hash[GUARD_HASH])
{
    uint32_t place;

    memcpy(&place, hash, sizeof place);
    return &worker->guard->told[place & (TOLD - 1)];
}

void guard_remember(struct worker *worker, const uint8_t hash[GUARD_HASH],
                    const struct inquiry_answer *answer, uint64_t until_ms)
{
    struct told *told = told_of(worker, hash);

    if (answer->headers.size + answer->body.size > sizeof told->text)
        return;
    memcpy(told->hash, hash, GUARD_HASH);
    told->until_ms = until_ms;
    told->state = answer->state;
    told->status = answer->status;
    told->header_size = (uint16_t)answer->headers.size;
    told->body_size = (uint16_t)answer->body.size;
    if (told->header_size > 0)
        memcpy(told->text, answer->headers.data, told->header_size);
    if (told->body_size > 0)
        memcpy(told->text + told->header_size, answer->body.data, told->body_size);
}

bool guard_recall(struct worker *worker, const uint8_t hash[GUARD_HASH],
                  struct arena *arena, struct inquiry_answer *ret_answer)
{
    const struct told *told = told_of(worker, hash);

    if (told->until_ms <= core_now_ms(worker) || memcmp(told->hash, hash, GUARD_HASH) != 0)
        return false;
    struct slice text = arena_copy(
        arena, slice_of(told->text, (size_t)told->header_size + told->body_size));
    if (text.data == NULL)
        return false;
    *ret_answer = (struct inquiry_answer){.state = told->state,
                                          .status = told->status,
                                          .headers = slice_sub(text, 0, told->header_size),
                                          .body = slice_from(text, told->header_size)};
    return true;
}

/* ---- all ways ---- */

static enum reason weigh(const struct hearing *hearing, const unsigned counts[PROOFS])
{
    const struct auth_plan *auth = hearing->auth;
    bool is_good =
        auth->needs_all ? counts[PROOF_GOOD] == auth->count : counts[PROOF_GOOD] > 0;

    if (hearing->has_conflict)
        return REASON_AUTH_INVALID;
    if (is_good)
        return hearing->lacks_scope ? REASON_FORBIDDEN : REASON_NONE;
    if (hearing->is_forbidden)
        return REASON_FORBIDDEN;
    if (counts[PROOF_BAD] > 0)
        return REASON_AUTH_INVALID;
    return counts[PROOF_GOOD] == 0 && auth->is_optional ? REASON_NONE : REASON_AUTH_MISSING;
}

static enum reason authenticate(struct hearing *hearing)
{
    unsigned counts[PROOFS] = {0};

    if (hearing->auth->api_key != NULL)
        counts[proof_by_key(hearing)]++;
    bool has_wrong_secret = counts[PROOF_BAD] > 0;
    if (hearing->auth->jwt != NULL)
        counts[proof_by_token(hearing)]++;
    if (hearing->auth->cert != NULL)
        counts[proof_by_certificate(hearing)]++;
    const unsigned bad_before_password = counts[PROOF_BAD];
    /* What costs most comes last, and only where it can change something. */
    if (hearing->auth->asks_password && !hearing->has_conflict &&
        (hearing->auth->needs_all ? counts[PROOF_BAD] == 0 : counts[PROOF_GOOD] == 0))
        counts[proof_by_password(hearing)]++;
    else if (hearing->auth->asks_password)
        proof_drop_password(hearing);
    has_wrong_secret |= counts[PROOF_BAD] > bad_before_password;
    if (hearing->auth->forward != NULL && !hearing->has_conflict &&
        counts[PROOF_ASKED] == 0 &&
        (hearing->auth->needs_all ? counts[PROOF_BAD] == 0 : counts[PROOF_GOOD] == 0)) {
        const bool has_wrong_credential = counts[PROOF_BAD] > 0;
        counts[proof_by_service(hearing)]++;
        if (has_wrong_credential) /* an API client needs the 401, not a login page */
            hearing->denial = NULL;
    }
    /* An outage must not hide the guessing of API keys or passwords. */
    hearing->is_unchecked &= !has_wrong_secret;
    if (hearing->is_overloaded)
        return REASON_OVERLOADED;
    hearing->is_asked = counts[PROOF_ASKED] > 0;
    return hearing->is_asked ? REASON_NONE : weigh(hearing, counts);
}

/* What the token says, for the upstream. A claim that no header can carry is not there. */
static bool tell_claims(struct hearing *hearing, struct http_message *message)
{
    const struct jwt_plan *plan = hearing->auth->jwt;
    const struct jwt *jwt = hearing->principal.jwt;

    for (uint32_t i = 0; jwt != NULL && i < plan->claim_header_count; i++) {
        const struct scan_value *claim = jwt_claim(jwt, plan->claim_headers[i].name);
        if (claim == NULL)
            continue;
        struct slice text = jwt_text(claim, ',', &hearing->exchange->arena);
        if (text.data == NULL)
            return false;
        if (fields_is_value(text) &&
            !message_add(message, plan->claim_headers[i].value, slice_trim(text)))
            return false;
    }
    return true;
}

static bool tell_taken(struct http_message *message, struct slice taken)
{
    struct slice name, value;

    while (field_lines_next(&taken, &name, &value))
        if (!message_add(message, name, value))
            return false;
    return true;
}

/* What goes on: without what ends here, and with who he is. */
static bool introduce(struct hearing *hearing)
{
    unsigned claims =
        hearing->principal.jwt == NULL ? 0 : hearing->auth->jwt->claim_header_count;
    const struct principal *principal = &hearing->principal;
    const struct forward_plan *forward = hearing->auth->forward;

    /* The upstream trusts this header, so the client's own never reaches it. */
    if (forward != NULL && forward->takes_authorization) {
        if (hearing->gone_count == GONE_MAX)
            return false;
        hearing->gone[hearing->gone_count++] = SLICE("authorization");
    }
    struct http_message *message =
        nametag_copy(hearing->exchange, hearing->query->message, hearing->gone,
                     hearing->gone_count, 2 + claims + field_lines_count(hearing->taken));

    if (message == NULL)
        return false;
    if (hearing->gone_count > 0)
        hearing->query->shown = hearing->query->message;
    hearing->query->message = message;
    message->query = hearing->query->query;
    if (!tell_claims(hearing, message) || !tell_taken(message, hearing->taken))
        return false;
    if (principal->consumer.size > 0 &&
        !message_add(message, SLICE("x-consumer"), principal->consumer))
        return false;
    return principal->known == NULL || principal->known->group_count == 0 ||
           message_add(message, SLICE("x-consumer-groups"), principal->known->group_list);
}

/* ---- who may ---- */

static enum reason refusal_by(const struct authorize_plan *plan,
                              const struct authorize_call *call,
                              const struct route_query *query)
{
    const bool normalizes = query->listener != NULL && query->listener->normalizes_paths;

    return !normalizes && authorize_is_ambiguous(plan, call) ? REASON_BAD_REQUEST
                                                             : REASON_FORBIDDEN;
}

static enum reason authorize(struct exchange *exchange, const struct route_query *query,
                             const struct principal *principal,
                             const struct template_vars *vars)
{
    const struct plan_guard *guard = exchange->plan->guard;
    const struct authorize_call call = {.method = query->message->method_name,
                                        .path = query->path,
                                        .client_ip = vars->client_ip,
                                        .subject = vars->cert_subject,
                                        .principal = principal,
                                        .arena = &exchange->arena};

    for (uint32_t i = 0; i < guard->authorize_count; i++) {
        const struct authorize_plan *plan = &guard->authorize[i];
        if (authorize_allows(plan, &call))
            continue;
        counts_refusal(&exchange->worker->counts, plan->name,
                       plan->is_dry_run ? REFUSAL_WOULD_FORBID : REFUSAL_FORBIDDEN);
        exchange->reason_detail = arena_printf(
            &exchange->arena, plan->is_dry_run ? "%.*s would forbid it" : "%.*s forbids it",
            SLICE_ARG(plan->name));
        if (plan->is_dry_run)
            continue;
        const enum reason reason = refusal_by(plan, &call, query);
        if (reason == REASON_BAD_REQUEST)
            exchange->bad_request_cause =
                SLICE("the path is ambiguous: access depends on how a server reads its "
                      "escapes, parameters or slashes");
        return reason;
    }
    return REASON_NONE;
}

enum reason guard_admit(struct exchange *exchange, struct route_query *query,
                        struct template_vars *vars)
{
    const struct plan_guard *guard = exchange->plan->guard;
    struct hearing hearing = {.exchange = exchange,
                              .arena = &exchange->arena,
                              .badge = exchange->caller->peer->badge,
                              .detail = &exchange->reason_detail,
                              .auth = guard->auth,
                              .query = query,
                              .vars = vars,
                              .wall_ms = core_wall_ms(exchange->worker)};

    hearing.principal.consumer = vars->consumer;
    if (guard->auth != NULL) {
        hearing.principal.consumer = (struct slice){NULL, 0};
        hearing.desk = guard_desk_of(exchange->worker);
        enum reason reason = authenticate(&hearing);
        if (hearing.is_asked)
            exchange->phase = PHASE_ASKED;
        if (reason == REASON_NONE && exchange->phase == PHASE_ASKED)
            return REASON_NONE; /* it will be asked anew */
        if (reason == REASON_NONE &&
            (!introduce(&hearing) || !grant_keep_credentials(exchange, &hearing.valid)))
            reason = REASON_OVERLOADED;
        if (reason == REASON_AUTH_MISSING || reason == REASON_AUTH_INVALID)
            counts_refusal(&exchange->worker->counts, guard->auth->name,
                           reason == REASON_AUTH_MISSING ? REFUSAL_MISSING
                                                         : REFUSAL_INVALID);
        exchange->auth_cookies = hearing.cookies;
        if (reason != REASON_NONE) {
            exchange->is_auth_unavailable = hearing.is_unchecked;
            exchange->denial = reason == REASON_OVERLOADED ? NULL : hearing.denial;
            return reason;
        }
        exchange->consumer = vars->consumer = hearing.principal.consumer;
        if (hearing.principal.known != NULL && hearing.principal.known->own_tier != 0)
            exchange->tier = (uint8_t)(hearing.principal.known->own_tier - 1);
        vars->jwt = hearing.principal.jwt;
        exchange->own_rate =
            hearing.principal.known == NULL ? NULL : hearing.principal.known->rate;
    }
    return authorize(exchange, query, &hearing.principal, vars);
}

/* ---- a call that is only thought of ---- */

static bool goes_by_source(const struct authorize_plan *plan)
{
    for (uint32_t i = 0; i < plan->rule_count; i++)
        if (plan->rules[i].source_count > 0)
            return true;
    return false;
}

static bool goes_by_certificate(const struct authorize_plan *plan)
{
    for (uint32_t i = 0; i < plan->rule_count; i++)
        if (plan->rules[i].certificates.count > 0)
            return true;
    return false;
}

enum reason guard_foresee(const struct plan_guard *guard, struct foresight *sight)
{
    struct route_query query = *sight->query;
    struct slice detail = SLICE("");
    struct hearing hearing = {.arena = sight->arena,
                              .detail = &detail,
                              .auth = guard->auth,
                              .query = &query,
                              .wall_ms = sight->wall_ms};
    const struct authorize_call call = {.method = query.message->method_name,
                                        .path = query.path,
                                        .client_ip = sight->client_ip,
                                        .principal = &hearing.principal,
                                        .arena = sight->arena};

    if (guard->auth != NULL) {
        hearing.desk = desk_new();
        enum reason reason = authenticate(&hearing);
        guard_desk_free(hearing.desk);
        if (reason == REASON_AUTH_MISSING && guard->auth->cert != NULL)
            detail = SLICE("as it is without a client certificate");
        if (reason != REASON_NONE) {
            sight->by =
                arena_printf(sight->arena, "%.*s%s%.*s", SLICE_ARG(guard->auth->name),
                             detail.size > 0 ? ", " : "", SLICE_ARG(detail));
            return reason;
        }
        if (hearing.is_asked) {
            foresight_doubt(sight, guard->auth->name, "lets him in, and he may (--send)");
            return REASON_NONE;
        }
    }
    for (uint32_t i = 0; i < guard->authorize_count; i++) {
        const struct authorize_plan *plan = &guard->authorize[i];
        if (plan->is_dry_run)
            continue;
        if (sight->client_ip.size == 0 && goes_by_source(plan)) {
            foresight_doubt(sight, plan->name, "allows it from his address (--from)");
        } else if (goes_by_certificate(plan)) {
            foresight_doubt(sight, plan->name, "allows it with his certificate");
        } else if (!authorize_allows(plan, &call)) {
            sight->by = plan->name;
            return refusal_by(plan, &call, &query);
        }
    }
    return REASON_NONE;
}
