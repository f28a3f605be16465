/* Checks each kind of credential. Two credentials of the same kind are invalid, because the
 * upstream might trust the one that was not checked. */
#include "node/proxy/filters/auth_methods.h"

#include "http/fields.h"
#include "node/policy/jwks_unknown_keys.h"
#include "node/proxy/filters/forward_auth.h"
#include "node/proxy/filters/password_check.h"
#include "node/runtime_config/lookup.h"
#include "pki/base64.h"

static void remove_header(struct auth_ctx *auth_ctx, struct slice name)
{
    if (auth_ctx->removed_header_count < AUTH_REMOVED_HEADERS_MAX)
        auth_ctx->removed_headers[auth_ctx->removed_header_count++] = name;
    else
        auth_ctx->has_conflict = true; /* unreachable: there are fewer methods */
}

/* Returns AUTH_METHOD_BAD if the Consumer is disabled, or if an earlier credential
 * identified another one. */
static enum auth_method identify_consumer(struct auth_ctx *auth_ctx,
                                          const struct consumer *consumer)
{
    struct principal *principal = &auth_ctx->principal;

    auth_ctx->is_disabled |= consumer->is_disabled;
    if (consumer->is_disabled)
        return AUTH_METHOD_BAD;
    if (principal->known != NULL && principal->known != consumer) {
        auth_ctx->has_conflict = true;
        return AUTH_METHOD_BAD;
    }
    principal->known = consumer;
    principal->consumer = consumer->name;
    return AUTH_METHOD_GOOD;
}

/* The upstream might trust an invalid credential that the gateway forwards. The request is
 * then rejected even if another credential is valid. */
static enum auth_method reject_credential(struct auth_ctx *auth_ctx, bool is_forwarded)
{
    auth_ctx->has_conflict |= is_forwarded;
    return AUTH_METHOD_BAD;
}

/* ---- API keys ---- */

static int hex_digit(char c)
{
    if (c >= '0' && c <= '9')
        return c - '0';
    c |= 0x20;
    return c >= 'a' && c <= 'f' ? c - 'a' + 10 : -1;
}

/* A part of a query, decoded into the arena. data NULL: out of memory. */
static struct slice decode(struct arena *arena, struct slice text)
{
    char *out = arena_alloc(arena, text.size + 1);
    size_t size = 0;

    for (size_t i = 0; out != NULL && i < text.size; i++) {
        int high = -1, low = -1;
        if (text.data[i] == '%' && i + 2 < text.size) {
            high = hex_digit(text.data[i + 1]);
            low = hex_digit(text.data[i + 2]);
        }
        if (high >= 0 && low >= 0) {
            out[size++] = (char)(high << 4 | low);
            i += 2;
        } else {
            out[size++] = text.data[i] == '+' ? ' ' : text.data[i];
        }
    }
    return slice_of(out, out == NULL ? 0 : size);
}

/* Reads a query parameter and removes it, unless `stays`. If it is repeated, returns the
 * last value; *ret_count has the number. False: out of memory. */
static bool take_parameter(struct auth_ctx *auth_ctx, struct slice wanted, bool stays,
                           struct slice *ret_value, unsigned *ret_count)
{
    struct arena *arena = auth_ctx->arena;
    struct slice rest = auth_ctx->query->query, part;
    char *kept = arena_alloc(arena, rest.size + 1);
    size_t size = 0;

    *ret_count = 0;
    if (kept == NULL)
        return false;
    while (slice_next(&rest, '&', &part)) {
        size_t mark = slice_find_byte(part, '=');
        struct slice name = decode(arena, slice_sub(part, 0, mark));
        if (name.data == NULL)
            return false;
        if (slice_equal(name, wanted)) {
            *ret_value =
                decode(arena, mark == SIZE_MAX ? SLICE("") : slice_from(part, mark + 1));
            if (ret_value->data == NULL)
                return false;
            ++*ret_count;
            continue;
        }
        if (size > 0)
            kept[size++] = '&';
        memcpy(kept + size, part.data, part.size);
        size += part.size;
    }
    if (*ret_count > 0 && !stays)
        auth_ctx->query->query = slice_of(size == 0 ? NULL : kept, size);
    return true;
}

static enum auth_method check_key(struct auth_ctx *auth_ctx, struct slice key)
{
    const struct auth_state *state = auth_ctx->state;
    uint8_t hash[SHA256_SIZE];

    if (state == NULL || key.size == 0 ||
        !sha256_of((struct sha256 *)(uintptr_t)&state->sha256, key, hash))
        return AUTH_METHOD_BAD;
    const struct credential *credential =
        consumers_find(lookup_consumers(auth_ctx->runtime), CREDENTIAL_API_KEY,
                       slice_of(hash, sizeof hash), auth_ctx->wall_ms);
    if (credential == NULL || credential->is_ambiguous ||
        identify_consumer(auth_ctx, credential->consumer) != AUTH_METHOD_GOOD)
        return AUTH_METHOD_BAD;
    auth_ctx->valid.api_key = credential;
    return AUTH_METHOD_GOOD;
}

enum auth_method auth_method_by_key(struct auth_ctx *auth_ctx)
{
    const struct api_key_plan *plan = auth_ctx->auth->api_key;
    const struct http_message *message = auth_ctx->query->message;
    const struct http_header *header = message_find(message, plan->header, NULL);
    struct slice value = {NULL, 0};
    unsigned count = 0;

    if (plan->query.size > 0 && auth_ctx->query->query.size > 0 &&
        !take_parameter(auth_ctx, plan->query, plan->forward, &value, &count))
        return AUTH_METHOD_BAD;
    if (header != NULL) {
        if (!plan->forward)
            remove_header(auth_ctx, plan->header);
        value = header->value;
        count += message_find(message, plan->header, header) == NULL ? 1 : 2;
    }
    /* Two keys are invalid: the upstream might trust the unchecked one. */
    if (count == 0)
        return AUTH_METHOD_NONE;
    enum auth_method outcome = count > 1 ? AUTH_METHOD_BAD : check_key(auth_ctx, value);
    return outcome == AUTH_METHOD_BAD ? reject_credential(auth_ctx, plan->forward)
                                      : outcome;
}

/* ---- tokens ---- */

/* Strips "Bearer " (RFC 6750 §2.1). False: the value has another scheme. */
static bool take_bearer(struct slice *value)
{
    if (value->size < 7 || !slice_equal_nocase(slice_sub(*value, 0, 7), SLICE("Bearer ")))
        return false;
    *value = slice_trim(slice_from(*value, 7));
    return true;
}

/* Returns the number of tokens. Two are invalid: the upstream might trust the unchecked
 * one. */
static unsigned find_token(struct auth_ctx *auth_ctx, const struct jwt_plan *plan,
                           struct slice *ret_token)
{
    const struct http_message *message = auth_ctx->query->message;
    unsigned count = 0, more;

    for (uint32_t i = 0; i < plan->place_count; i++) {
        const struct jwt_source *place = &plan->places[i];
        if (place->is_query) {
            if (auth_ctx->query->query.size == 0)
                continue;
            if (!take_parameter(auth_ctx, place->name, plan->forward, ret_token, &more))
                return 2;
            count += more;
            continue;
        }
        const struct http_header *header = message_find(message, place->name, NULL);
        bool is_authorization = header != NULL && header->id == HTTP_HEADER_AUTHORIZATION;
        for (; header != NULL; header = message_find(message, place->name, header)) {
            struct slice value = header->value;
            if (!take_bearer(&value) && is_authorization)
                continue;
            *ret_token = value;
            count++;
            if (!plan->forward)
                remove_header(auth_ctx, place->name);
        }
    }
    return count;
}

/* Verifying the signature costs about fifty times as much as hashing the token, so the
 * cache is checked first. */
static enum jwt_result verify(struct auth_ctx *auth_ctx, const struct jwt *jwt,
                              const struct key_set *keys)
{
    struct auth_state *state = auth_ctx->state;
    uint8_t hash[SHA256_SIZE];
    uint32_t place;

    if ((keys->algorithms >> jwt->algorithm & 1) == 0)
        return JWT_BAD_ALGORITHM;
    if (state == NULL || !sha256_of(&state->sha256, jwt->token, hash))
        return JWT_NO_MEMORY;
    memcpy(&place, hash, sizeof place);
    struct seen_token *seen = &state->seen[place & (SEEN_TOKENS - 1)];
    if (seen->keys == keys->jwks->id && memcmp(seen->hash, hash, sizeof hash) == 0) {
        auth_ctx->valid.signing_key = seen->signer;
        return JWT_OK;
    }
    enum jwt_result result =
        jwt_verify(jwt, keys->jwks, keys->algorithms, &auth_ctx->valid.signing_key);
    if (result == JWT_OK) {
        seen->signer = auth_ctx->valid.signing_key;
        seen->keys = keys->jwks->id;
        memcpy(seen->hash, hash, sizeof hash);
    } else if (result == JWT_UNKNOWN_KEY && keys->wanted != NULL) {
        auth_ctx->is_unchecked |= !jwks_unknown_keys_add(keys->wanted, jwt->kid);
    } else if (result == JWT_BAD_SIGNATURE && jwt->kid.size == 0 && keys->wanted != NULL) {
        /* Without a key id, a rotated key looks like a wrong signature. */
        auth_ctx->is_unchecked |= atomic_load(&keys->wanted->is_failing);
    }
    return result;
}

static enum jwt_result validate_token(struct auth_ctx *auth_ctx, const struct key_set *keys,
                                      struct slice token, struct jwt *jwt)
{
    struct arena *arena = auth_ctx->arena;
    const struct texts *audience = &auth_ctx->auth->jwt->audience;
    const struct jwt_rules rules = {.issuer = keys->issuer,
                                    .audience = audience->items,
                                    .audience_count = audience->count,
                                    .leeway_ms = keys->leeway_ms};
    enum jwt_result result = jwt_read(token, arena, jwt);

    if (result == JWT_OK && keys->jwks == NULL)
        return JWT_NO_KEYS;
    if (result == JWT_OK)
        result = verify(auth_ctx, jwt, keys);
    if (result == JWT_OK)
        result = jwt_read_claims(jwt, arena);
    return result == JWT_OK ? jwt_check(jwt, &rules, auth_ctx->wall_ms) : result;
}

/* Identifies the client as the Consumer with this subject, or else by the subject. */
static enum auth_method identify_by_subject(struct auth_ctx *auth_ctx,
                                            const struct key_set *keys,
                                            const struct jwt *jwt)
{
    const struct json_scan_value *claim = jwt_claim(jwt, SLICE("sub"));
    struct arena *arena = auth_ctx->arena;
    struct principal *principal = &auth_ctx->principal;

    if (claim == NULL || claim->type != JSON_SCAN_STRING)
        return AUTH_METHOD_GOOD;
    struct slice subject = json_scan_string(claim, arena);
    struct slice full =
        arena_printf(arena, "%.*s|%.*s", SLICE_ARG(keys->issuer), SLICE_ARG(subject));
    if (subject.data == NULL || full.data == NULL || !fields_is_value(subject))
        return AUTH_METHOD_BAD;
    auth_ctx->valid.jwt_subject = full;
    const struct credential *credential = consumers_find(
        lookup_consumers(auth_ctx->runtime), CREDENTIAL_SUBJECT, full, auth_ctx->wall_ms);
    if (credential != NULL)
        return credential->is_ambiguous ? AUTH_METHOD_BAD
                                        : identify_consumer(auth_ctx, credential->consumer);
    if (principal->known == NULL)
        principal->consumer = arena_printf(arena, "jwt:%.*s", SLICE_ARG(subject));
    return AUTH_METHOD_GOOD;
}

enum auth_method auth_method_by_token(struct auth_ctx *auth_ctx)
{
    const struct jwt_plan *plan = auth_ctx->auth->jwt;
    struct jwt *jwt = arena_alloc(auth_ctx->arena, sizeof *jwt);
    struct slice token = {NULL, 0};
    unsigned count = find_token(auth_ctx, plan, &token);

    if (count == 0)
        return AUTH_METHOD_NONE;
    if (count > 1 || jwt == NULL)
        return reject_credential(auth_ctx, plan->forward);
    const struct key_set *keys = lookup_key_set(auth_ctx->runtime, plan->jwks);
    enum jwt_result result = validate_token(auth_ctx, keys, token, jwt);
    if (result != JWT_OK) {
        *auth_ctx->detail = jwt_result_text(result);
        auth_ctx->is_unchecked |= result == JWT_NO_KEYS || result == JWT_NO_MEMORY;
        return reject_credential(auth_ctx, plan->forward);
    }
    enum auth_method outcome = identify_by_subject(auth_ctx, keys, jwt);
    if (outcome == AUTH_METHOD_BAD)
        return reject_credential(auth_ctx, plan->forward);
    auth_ctx->principal.jwt = auth_ctx->valid.jwt = jwt;
    for (uint32_t i = 0; i < plan->scopes.count && outcome == AUTH_METHOD_GOOD; i++)
        auth_ctx->lacks_scope |= !principal_has_scope(
            &auth_ctx->principal, plan->scopes.items[i], auth_ctx->arena);
    return outcome;
}

/* ---- certificates ---- */

static enum auth_method look_up(struct auth_ctx *auth_ctx, enum credential_kind kind,
                                struct slice text)
{
    const struct credential *credential =
        consumers_find(lookup_consumers(auth_ctx->runtime), kind, text, auth_ctx->wall_ms);

    return credential == NULL         ? AUTH_METHOD_NONE
           : credential->is_ambiguous ? AUTH_METHOD_BAD
                                      : identify_consumer(auth_ctx, credential->consumer);
}

/* The TLS handshake has already verified the certificate against the Listener's CAs. */
enum auth_method auth_method_by_certificate(struct auth_ctx *auth_ctx)
{
    const struct client_cert *client_cert = auth_ctx->client_cert;
    const uint8_t names = auth_ctx->auth->cert->names;
    struct principal *principal = &auth_ctx->principal;
    enum auth_method outcome = AUTH_METHOD_NONE;

    if (client_cert == NULL)
        return AUTH_METHOD_NONE;
    if (names == CERT_SUBJECT)
        outcome = look_up(auth_ctx, CREDENTIAL_CERT_SUBJECT, client_cert->subject);
    for (unsigned i = 0; names == CERT_SAN_DNS || names == CERT_SAN_URI; i++) {
        if (i == client_cert->name_count || outcome == AUTH_METHOD_BAD)
            break;
        if (client_cert->names[i].is_uri != (names == CERT_SAN_URI))
            continue;
        enum auth_method more = look_up(
            auth_ctx, names == CERT_SAN_URI ? CREDENTIAL_CERT_URI : CREDENTIAL_CERT_DNS,
            client_cert->names[i].text);
        outcome = more == AUTH_METHOD_NONE ? outcome : more;
    }
    if (outcome == AUTH_METHOD_NONE && principal->consumer.size == 0)
        principal->consumer = client_cert->subject;
    auth_ctx->valid.has_certificate = outcome != AUTH_METHOD_BAD;
    return outcome == AUTH_METHOD_BAD ? AUTH_METHOD_BAD : AUTH_METHOD_GOOD;
}

/* ---- passwords ---- */

/* Parses "Basic BASE64" (RFC 7617). False: there is no such header. The data of *ret_pair
 * is NULL if the header is repeated or invalid. */
static bool take_basic(struct auth_ctx *auth_ctx, struct slice *ret_pair)
{
    const struct http_header *header =
        message_header(auth_ctx->query->message, HTTP_HEADER_AUTHORIZATION);

    *ret_pair = (struct slice){NULL, 0};
    if (header == NULL || header->value.size < 6 ||
        !slice_equal_nocase(slice_sub(header->value, 0, 6), SLICE("Basic ")))
        return false;
    if (message_find(auth_ctx->query->message, header->name, header) == NULL)
        *ret_pair =
            base64_decode_in(auth_ctx->arena, slice_trim(slice_from(header->value, 6)));
    remove_header(auth_ctx, SLICE("authorization"));
    return true;
}

enum auth_method auth_method_by_password(struct auth_ctx *auth_ctx)
{
    const struct consumers *consumers = lookup_consumers(auth_ctx->runtime);
    struct slice pair;

    if (!take_basic(auth_ctx, &pair))
        return AUTH_METHOD_NONE;
    size_t colon = slice_find_byte(pair, ':');
    if (pair.data == NULL || colon == SIZE_MAX ||
        memchr(pair.data, '\0', pair.size) != NULL)
        return AUTH_METHOD_BAD;
    if (auth_ctx->exchange == NULL)
        return AUTH_METHOD_PENDING;
    const struct slice user = slice_sub(pair, 0, colon);
    const struct credential *credential =
        consumers_find(consumers, CREDENTIAL_USER, user, auth_ctx->wall_ms);
    const struct password_query query = {
        .user = user,
        .password = slice_from(pair, colon + 1),
        .hash = credential != NULL ? credential->password_hash
                                   : consumers_decoy_hash(consumers, user),
        .is_decoy = credential == NULL,
        .client_ip = auth_ctx->vars->client_ip};

    switch (password_check(auth_ctx->exchange, &query)) {
    case PASSWORD_PENDING:
        return AUTH_METHOD_PENDING;
    case PASSWORD_OVERLOADED:
        *auth_ctx->detail = SLICE("password_queue");
        auth_ctx->is_overloaded = true;
        return AUTH_METHOD_PENDING;
    case PASSWORD_GOOD:
        if (credential == NULL || credential->is_ambiguous ||
            identify_consumer(auth_ctx, credential->consumer) != AUTH_METHOD_GOOD)
            break;
        auth_ctx->valid.user = credential;
        auth_ctx->valid.password = query.password;
        return AUTH_METHOD_GOOD;
    case PASSWORD_BAD:
        break;
    }
    return AUTH_METHOD_BAD;
}

void auth_method_drop_password(struct auth_ctx *auth_ctx)
{
    struct slice pair;

    take_basic(auth_ctx, &pair);
}

/* ---- forward authentication ---- */

enum auth_method auth_method_by_service(struct auth_ctx *auth_ctx)
{
    const struct forward_plan *plan = auth_ctx->auth->forward;
    const struct http_message *message = auth_ctx->query->message;

    if (auth_ctx->exchange == NULL)
        return AUTH_METHOD_PENDING;
    const struct forward_auth_decision *decision =
        forward_auth_check(auth_ctx->exchange, plan, auth_ctx->query, auth_ctx->vars);
    bool has_credentials = message_header(message, HTTP_HEADER_AUTHORIZATION) != NULL ||
                           message_header(message, HTTP_HEADER_COOKIE) != NULL;

    if (decision->state == FORWARD_AUTH_PENDING)
        return AUTH_METHOD_PENDING;
    if (decision->state == FORWARD_AUTH_FAILED && plan->allows_failure)
        return AUTH_METHOD_GOOD;
    if (decision->state == FORWARD_AUTH_ALLOWED) {
        auth_ctx->taken = decision->headers;
        auth_ctx->cookies = decision->cookies;
        return AUTH_METHOD_GOOD;
    }
    auth_ctx->is_unchecked |=
        decision->state == FORWARD_AUTH_FAILED || decision->is_service_fault;
    if (decision->detail.size > 0)
        *auth_ctx->detail = decision->detail;
    if (decision->status != 0)
        auth_ctx->denial = decision;
    if (decision->state != FORWARD_AUTH_UNAUTHENTICATED) {
        auth_ctx->is_forbidden = true;
        return AUTH_METHOD_BAD;
    }
    for (uint32_t i = 0; i < plan->send.count; i++)
        has_credentials |= message_find(message, plan->send.items[i], NULL) != NULL;
    return has_credentials ? AUTH_METHOD_BAD : AUTH_METHOD_NONE;
}
