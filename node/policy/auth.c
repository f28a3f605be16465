/* Compiles the `auth` section: the authentication methods of a route. */
#include "node/policy/policy.h"

#include "base/buffer.h"

/* An auth service may have to call its identity provider to refresh a session. With
 * `onError: allow` the timeout is the delay of every request while the service hangs. */
#define FORWARD_TIMEOUT_MS       10000u
#define FORWARD_ALLOW_TIMEOUT_MS 500u

/* Builds the WWW-Authenticate value (RFC 9110 §11.6.1). Client certificates and forward
 * authentication have no scheme, so it may be empty. The header is then left out, as with
 * nginx's auth_request. */
static struct slice challenge_of(struct arena *arena, const struct auth_policy *auth)
{
    struct buffer text;

    buffer_init(&text, 0);
    if (auth->jwt != NULL)
        buffer_append_slice(&text, SLICE("Bearer"));
    if (auth->basic != NULL) { /* drops bytes that would break the quoted realm */
        buffer_printf(&text, "%sBasic realm=\"", text.size > 0 ? ", " : "");
        for (size_t i = 0; i < auth->basic->realm.size; i++) {
            char c = auth->basic->realm.data[i];
            if (c >= ' ' && c != '"' && c != '\\' && c != 0x7f)
                buffer_append_byte(&text, c);
        }
        buffer_append_slice(&text, SLICE("\", charset=\"UTF-8\""));
    }
    if (auth->api_key != NULL)
        buffer_printf(&text, "%sApiKey", text.size > 0 ? ", " : "");
    struct slice copy = arena_copy(arena, buffer_slice(&text));
    buffer_deinit(&text);
    return copy;
}

static bool compile_key(struct policy_compile *compile, const struct auth_api_key *policy,
                        struct auth_plan *plan)
{
    struct api_key_plan *key = arena_zalloc(compile->arena, sizeof *key);

    if (key == NULL)
        return false;
    *key = (struct api_key_plan){.header = arena_copy(compile->arena, policy->header),
                                 .query = arena_copy(compile->arena, policy->query),
                                 .forward = policy->forward};
    plan->api_key = key;
    plan->count++;
    return key->header.data != NULL &&
           policy_note(compile, NOTE_SECRET_HEADER, key->header) &&
           (key->query.size == 0 || policy_note(compile, NOTE_SECRET_QUERY, key->query));
}

static bool compile_places(struct policy_compile *compile, const struct auth_jwt *policy,
                           struct jwt_plan *plan)
{
    struct jwt_source *places =
        arena_zalloc(compile->arena, (policy->from.count + 1) * sizeof *places);

    for (size_t i = 0; places != NULL && i < policy->from.count; i++) {
        struct slice text = policy->from.items[i];
        places[i].is_query = slice_starts_with(text, SLICE("query."));
        places[i].name =
            arena_copy(compile->arena, slice_from(text, slice_find_byte(text, '.') + 1));
        if (places[i].name.data == NULL ||
            !policy_note(compile,
                         places[i].is_query ? NOTE_SECRET_QUERY : NOTE_SECRET_HEADER,
                         places[i].name))
            return false;
    }
    plan->places = places;
    plan->place_count = (uint32_t)policy->from.count;
    return places != NULL;
}

static bool compile_claim_headers(struct policy_compile *compile,
                                  const struct auth_jwt *policy, struct jwt_plan *plan)
{
    size_t count = policy->claims_to_headers.count;
    struct pair *pairs = arena_zalloc(compile->arena, (count + 1) * sizeof *pairs);

    for (size_t i = 0; pairs != NULL && i < count; i++) {
        const struct pair *from = &policy->claims_to_headers.items[i];
        pairs[i].name = arena_copy(compile->arena, from->name);
        pairs[i].value = arena_copy(compile->arena, from->value);
        if (pairs[i].name.data == NULL || pairs[i].value.data == NULL ||
            !policy_note(compile, NOTE_IDENTITY_HEADER, pairs[i].value))
            return false;
    }
    plan->claim_headers = pairs;
    plan->claim_header_count = (uint32_t)count;
    return pairs != NULL;
}

static bool compile_jwt(struct policy_compile *compile, const struct auth_jwt *policy,
                        struct auth_plan *auth)
{
    struct jwt_plan *plan = arena_zalloc(compile->arena, sizeof *plan);

    if (plan == NULL || !compile_places(compile, policy, plan) ||
        !compile_claim_headers(compile, policy, plan) ||
        !texts_copy(compile->arena, policy->scopes.items, policy->scopes.count,
                    &plan->scopes) ||
        !texts_copy(compile->arena, policy->audience.items, policy->audience.count,
                    &plan->audience))
        return false;
    plan->jwks = arena_copy(compile->arena, policy->jwks);
    plan->forward = policy->forward;
    auth->jwt = plan;
    auth->count++;
    return plan->jwks.data != NULL && policy_note(compile, NOTE_KEY_SET, plan->jwks);
}

static bool compile_cert(struct policy_compile *compile,
                         const struct auth_client_cert *policy, struct auth_plan *auth)
{
    struct cert_plan *plan = arena_zalloc(compile->arena, sizeof *plan);

    if (plan == NULL)
        return false;
    plan->names = (uint8_t)policy->consumer;
    auth->cert = plan;
    auth->count++;
    return true;
}

static bool compile_forward(struct policy_compile *compile,
                            const struct auth_forward *policy, struct auth_plan *auth)
{
    struct arena *arena = compile->arena;
    struct forward_plan *plan = arena_zalloc(arena, sizeof *plan);

    if (plan == NULL)
        return false;
    plan->service = arena_copy(arena, policy->service);
    plan->path = arena_copy(arena, policy->path);
    plan->cache_ms = policy_ms(policy->cache_ms);
    plan->allows_failure = policy->on_error == ON_ERROR_ALLOW;
    plan->timeout_ms = policy->timeout_ms != GW_ABSENT ? policy_ms(policy->timeout_ms)
                       : plan->allows_failure          ? FORWARD_ALLOW_TIMEOUT_MS
                                                       : FORWARD_TIMEOUT_MS;
    plan->relays = policy->relay;
    plan->host = policy->host;
    auth->forward = plan;
    auth->count++;
    if (plan->path.data == NULL || plan->service.data == NULL ||
        !policy_note(compile, NOTE_AUTH_SERVICE, plan->service) ||
        !texts_copy(arena, policy->send.items, policy->send.count, &plan->send) ||
        !texts_copy(arena, policy->take.items, policy->take.count, &plan->take))
        return false;
    for (uint32_t i = 0; i < plan->take.count; i++)
        if (slice_equal(plan->take.items[i], SLICE("authorization")))
            plan->takes_authorization = true;
        else if (!policy_note(compile, NOTE_IDENTITY_HEADER, plan->take.items[i]))
            return false;
    return true;
}

static enum result compile_section(struct policy_compile *compile,
                                   const struct effective_section *section,
                                   const void **ret_value, struct error *err)
{
    const struct auth_policy *policy = section->section;
    struct auth_plan *plan = arena_zalloc(compile->arena, sizeof *plan);
    if (plan == NULL)
        return error_set(err, GW_NO_MEMORY, "compile auth");
    *plan = (struct auth_plan){.name = policy_section_name(compile->arena, section),
                               .needs_all = policy->require == REQUIRE_ALL,
                               .is_optional = policy->optional,
                               .challenge = challenge_of(compile->arena, policy)};
    plan->asks_password = policy->basic != NULL;
    plan->count += plan->asks_password;
    if (plan->name.data == NULL ||
        (policy->api_key != NULL && !compile_key(compile, policy->api_key, plan)) ||
        (policy->forward != NULL && !compile_forward(compile, policy->forward, plan)) ||
        (policy->client_cert != NULL &&
         !compile_cert(compile, policy->client_cert, plan)) ||
        (policy->jwt != NULL && !compile_jwt(compile, policy->jwt, plan)))
        return error_set(err, GW_NO_MEMORY, "compile auth");
    *ret_value = plan->count > 0 ? plan : NULL; /* none given: anonymous */
    return GW_OK;
}

static enum result compile_auth(struct policy_compile *compile,
                                const struct effective *effective,
                                struct policy_set *ret_set, struct error *err)
{
    const struct effective_section section = {effective->auth, effective->auth_origin};
    const void *plan = NULL;

    if (effective->auth != NULL &&
        policy_share(compile, &section, compile_section, &plan, err) != GW_OK)
        return err->code;
    ret_set->auth = plan;
    return GW_OK;
}

const struct policy_type policy_auth = {.name = "auth", .compile = compile_auth};
