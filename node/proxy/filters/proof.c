/* What one credential shows. Of two of a kind the upstream might take the other one for
 * good, so they are none. */
#include "node/proxy/filters/proof.h"

#include "http/fields.h"
#include "node/policy/key_demand.h"
#include "node/proxy/filters/inquiry.h"
#include "node/proxy/filters/password_check.h"
#include "pki/base64.h"

static void remove_header(struct hearing *hearing, struct slice name)
{
    if (hearing->gone_count < GONE_MAX)
        hearing->gone[hearing->gone_count++] = name;
    else
        hearing->has_conflict = true; /* cannot be: there are fewer ways */
}

/* PROOF_BAD: he is disabled, or somebody else than he said before. */
static enum proof recognise(struct hearing *hearing, const struct consumer *consumer)
{
    struct principal *principal = &hearing->principal;

    hearing->is_disabled |= consumer->is_disabled;
    if (consumer->is_disabled)
        return PROOF_BAD;
    if (principal->known != NULL && principal->known != consumer) {
        hearing->has_conflict = true;
        return PROOF_BAD;
    }
    principal->known = consumer;
    principal->consumer = consumer->name;
    return PROOF_GOOD;
}

/* What is wrong and yet goes on might be believed by the upstream, since it came through
 * here: then no other credential makes it good. */
static enum proof goes_on_unproven(struct hearing *hearing, bool is_forwarded)
{
    hearing->has_conflict |= is_forwarded;
    return PROOF_BAD;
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

/* Takes the parameter's value out of the query, unless `stays`. The last one counts where
 * several are: *ret_count says how many. False: out of memory. */
static bool take_parameter(struct hearing *hearing, struct slice wanted, bool stays,
                           struct slice *ret_value, unsigned *ret_count)
{
    struct arena *arena = hearing->arena;
    struct slice rest = hearing->query->query, part;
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
        hearing->query->query = slice_of(size == 0 ? NULL : kept, size);
    return true;
}

static enum proof check_key(struct hearing *hearing, struct slice key)
{
    const struct guard_desk *desk = hearing->desk;
    uint8_t hash[SHA256_SIZE];

    if (desk == NULL || key.size == 0 ||
        !sha256_of((struct sha256 *)(uintptr_t)&desk->sha256, key, hash))
        return PROOF_BAD;
    const struct credential *credential =
        consumers_find(hearing->auth->consumers, CREDENTIAL_API_KEY,
                       slice_of(hash, sizeof hash), hearing->wall_ms);
    if (credential == NULL || credential->is_ambiguous ||
        recognise(hearing, credential->consumer) != PROOF_GOOD)
        return PROOF_BAD;
    hearing->valid.api_key = credential;
    return PROOF_GOOD;
}

enum proof proof_by_key(struct hearing *hearing)
{
    const struct api_key_plan *plan = hearing->auth->api_key;
    const struct http_message *message = hearing->query->message;
    const struct http_header *header = message_find(message, plan->header, NULL);
    struct slice value = {NULL, 0};
    unsigned count = 0;

    if (plan->query.size > 0 && hearing->query->query.size > 0 &&
        !take_parameter(hearing, plan->query, plan->forward, &value, &count))
        return PROOF_BAD;
    if (header != NULL) {
        if (!plan->forward)
            remove_header(hearing, plan->header);
        value = header->value;
        count += message_find(message, plan->header, header) == NULL ? 1 : 2;
    }
    /* Of two keys the upstream might take the other one for his. */
    if (count == 0)
        return PROOF_NONE;
    enum proof proof = count > 1 ? PROOF_BAD : check_key(hearing, value);
    return proof == PROOF_BAD ? goes_on_unproven(hearing, plan->forward) : proof;
}

/* ---- tokens ---- */

/* "Bearer TOKEN" (RFC 6750 §2.1). False: it is something else, and none of ours. */
static bool take_bearer(struct slice *value)
{
    if (value->size < 7 || !slice_equal_nocase(slice_sub(*value, 0, 7), SLICE("Bearer ")))
        return false;
    *value = slice_trim(slice_from(*value, 7));
    return true;
}

/* Two tokens are none: the upstream might take the other one. */
static unsigned find_token(struct hearing *hearing, const struct jwt_plan *plan,
                           struct slice *ret_token)
{
    const struct http_message *message = hearing->query->message;
    unsigned count = 0, more;

    for (uint32_t i = 0; i < plan->place_count; i++) {
        const struct jwt_place *place = &plan->places[i];
        if (place->is_query) {
            if (hearing->query->query.size == 0)
                continue;
            if (!take_parameter(hearing, place->name, plan->forward, ret_token, &more))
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
                remove_header(hearing, place->name);
        }
    }
    return count;
}

/* By its signature, which costs some fifty times its hash: so that is looked up first. */
static enum jwt_result verify(struct hearing *hearing, const struct jwt *jwt,
                              const struct key_set *keys)
{
    struct guard_desk *desk = hearing->desk;
    uint8_t hash[SHA256_SIZE];
    uint32_t place;

    if ((keys->algorithms >> jwt->algorithm & 1) == 0)
        return JWT_BAD_ALGORITHM;
    if (desk == NULL || !sha256_of(&desk->sha256, jwt->token, hash))
        return JWT_NO_MEMORY;
    memcpy(&place, hash, sizeof place);
    struct seen_token *seen = &desk->seen[place & (SEEN_TOKENS - 1)];
    if (seen->keys == keys->jwks->id && memcmp(seen->hash, hash, sizeof hash) == 0) {
        hearing->valid.signing_key = seen->signer;
        return JWT_OK;
    }
    enum jwt_result result =
        jwt_verify(jwt, keys->jwks, keys->algorithms, &hearing->valid.signing_key);
    if (result == JWT_OK) {
        seen->signer = hearing->valid.signing_key;
        seen->keys = keys->jwks->id;
        memcpy(seen->hash, hash, sizeof hash);
    } else if (result == JWT_UNKNOWN_KEY && keys->wanted != NULL) {
        hearing->is_unchecked |= !key_demand_add(keys->wanted, jwt->kid);
    } else if (result == JWT_BAD_SIGNATURE && jwt->kid.size == 0 && keys->wanted != NULL) {
        /* Without a key id, a rotated key looks like a wrong signature. */
        hearing->is_unchecked |= atomic_load(&keys->wanted->is_failing);
    }
    return result;
}

static enum jwt_result judge(struct hearing *hearing, const struct jwt_plan *plan,
                             struct slice token, struct jwt *jwt)
{
    struct arena *arena = hearing->arena;
    enum jwt_result result = jwt_read(token, arena, jwt);

    if (result == JWT_OK && plan->keys->jwks == NULL)
        return JWT_NO_KEYS;
    if (result == JWT_OK)
        result = verify(hearing, jwt, plan->keys);
    if (result == JWT_OK)
        result = jwt_read_claims(jwt, arena);
    return result == JWT_OK ? jwt_check(jwt, &plan->rules, hearing->wall_ms) : result;
}

/* The Consumer who has this subject, else the subject. */
static enum proof name_bearer(struct hearing *hearing, const struct jwt *jwt)
{
    const struct scan_value *claim = jwt_claim(jwt, SLICE("sub"));
    struct arena *arena = hearing->arena;
    struct principal *principal = &hearing->principal;

    if (claim == NULL || claim->type != SCAN_STRING)
        return PROOF_GOOD;
    struct slice subject = scan_string(claim, arena);
    struct slice full =
        arena_printf(arena, "%.*s|%.*s", SLICE_ARG(hearing->auth->jwt->keys->issuer),
                     SLICE_ARG(subject));
    if (subject.data == NULL || full.data == NULL || !fields_is_value(subject))
        return PROOF_BAD;
    hearing->valid.jwt_subject = full;
    const struct credential *credential = consumers_find(
        hearing->auth->consumers, CREDENTIAL_SUBJECT, full, hearing->wall_ms);
    if (credential != NULL)
        return credential->is_ambiguous ? PROOF_BAD
                                        : recognise(hearing, credential->consumer);
    if (principal->known == NULL)
        principal->consumer = arena_printf(arena, "jwt:%.*s", SLICE_ARG(subject));
    return PROOF_GOOD;
}

enum proof proof_by_token(struct hearing *hearing)
{
    const struct jwt_plan *plan = hearing->auth->jwt;
    struct jwt *jwt = arena_alloc(hearing->arena, sizeof *jwt);
    struct slice token = {NULL, 0};
    unsigned count = find_token(hearing, plan, &token);

    if (count == 0)
        return PROOF_NONE;
    if (count > 1 || jwt == NULL)
        return goes_on_unproven(hearing, plan->forward);
    enum jwt_result result = judge(hearing, plan, token, jwt);
    if (result != JWT_OK) {
        *hearing->detail = jwt_result_text(result);
        hearing->is_unchecked |= result == JWT_NO_KEYS || result == JWT_NO_MEMORY;
        return goes_on_unproven(hearing, plan->forward);
    }
    enum proof proof = name_bearer(hearing, jwt);
    if (proof == PROOF_BAD)
        return goes_on_unproven(hearing, plan->forward);
    hearing->principal.jwt = hearing->valid.jwt = jwt;
    for (uint32_t i = 0; i < plan->scopes.count && proof == PROOF_GOOD; i++)
        hearing->lacks_scope |= !principal_has_scope(&hearing->principal,
                                                     plan->scopes.items[i], hearing->arena);
    return proof;
}

/* ---- certificates ---- */

static enum proof look_up(struct hearing *hearing, enum credential_kind kind,
                          struct slice text)
{
    const struct credential *credential =
        consumers_find(hearing->auth->consumers, kind, text, hearing->wall_ms);

    return credential == NULL         ? PROOF_NONE
           : credential->is_ambiguous ? PROOF_BAD
                                      : recognise(hearing, credential->consumer);
}

/* The handshake has seen to it that an authority of the Listener signed it. */
enum proof proof_by_certificate(struct hearing *hearing)
{
    const struct badge *badge = hearing->badge;
    const uint8_t names = hearing->auth->cert->names;
    struct principal *principal = &hearing->principal;
    enum proof proof = PROOF_NONE;

    if (badge == NULL)
        return PROOF_NONE;
    if (names == CERT_SUBJECT)
        proof = look_up(hearing, CREDENTIAL_CERT_SUBJECT, badge->subject);
    for (unsigned i = 0; names == CERT_SAN_DNS || names == CERT_SAN_URI; i++) {
        if (i == badge->name_count || proof == PROOF_BAD)
            break;
        if (badge->names[i].is_uri != (names == CERT_SAN_URI))
            continue;
        enum proof more = look_up(
            hearing, names == CERT_SAN_URI ? CREDENTIAL_CERT_URI : CREDENTIAL_CERT_DNS,
            badge->names[i].text);
        proof = more == PROOF_NONE ? proof : more;
    }
    if (proof == PROOF_NONE && principal->consumer.size == 0)
        principal->consumer = badge->subject;
    hearing->valid.has_certificate = proof != PROOF_BAD;
    return proof == PROOF_BAD ? PROOF_BAD : PROOF_GOOD;
}

/* ---- passwords ---- */

/* "Basic BASE64" (RFC 7617), once. False: there is none. */
static bool take_basic(struct hearing *hearing, struct slice *ret_pair)
{
    const struct http_header *header =
        message_header(hearing->query->message, HTTP_HEADER_AUTHORIZATION);

    *ret_pair = (struct slice){NULL, 0};
    if (header == NULL || header->value.size < 6 ||
        !slice_equal_nocase(slice_sub(header->value, 0, 6), SLICE("Basic ")))
        return false;
    if (message_find(hearing->query->message, header->name, header) == NULL)
        *ret_pair =
            base64_decode_in(hearing->arena, slice_trim(slice_from(header->value, 6)));
    remove_header(hearing, SLICE("authorization"));
    return true;
}

enum proof proof_by_password(struct hearing *hearing)
{
    const struct consumers *consumers = hearing->auth->consumers;
    struct slice pair;

    if (!take_basic(hearing, &pair))
        return PROOF_NONE;
    size_t colon = slice_find_byte(pair, ':');
    if (pair.data == NULL || colon == SIZE_MAX ||
        memchr(pair.data, '\0', pair.size) != NULL)
        return PROOF_BAD;
    if (hearing->exchange == NULL)
        return PROOF_ASKED;
    const struct slice user = slice_sub(pair, 0, colon);
    const struct credential *credential =
        consumers_find(consumers, CREDENTIAL_USER, user, hearing->wall_ms);
    const struct password_query query = {
        .user = user,
        .password = slice_from(pair, colon + 1),
        .hash = credential != NULL ? credential->password_hash
                                   : consumers_decoy_hash(consumers, user),
        .is_decoy = credential == NULL,
        .client_ip = hearing->vars->client_ip};

    switch (password_check(hearing->exchange, &query)) {
    case PASSWORD_PENDING:
        return PROOF_ASKED;
    case PASSWORD_OVERLOADED:
        *hearing->detail = SLICE("password_queue");
        hearing->is_overloaded = true;
        return PROOF_ASKED;
    case PASSWORD_GOOD:
        if (credential == NULL || credential->is_ambiguous ||
            recognise(hearing, credential->consumer) != PROOF_GOOD)
            break;
        hearing->valid.user = credential;
        hearing->valid.password = query.password;
        return PROOF_GOOD;
    case PASSWORD_BAD:
        break;
    }
    return PROOF_BAD;
}

void proof_drop_password(struct hearing *hearing)
{
    struct slice pair;

    take_basic(hearing, &pair);
}

/* ---- forward authentication ---- */

enum proof proof_by_service(struct hearing *hearing)
{
    const struct forward_plan *plan = hearing->auth->forward;
    const struct http_message *message = hearing->query->message;

    if (hearing->exchange == NULL)
        return PROOF_ASKED;
    const struct inquiry_answer *answer =
        inquiry_ask(hearing->exchange, plan, hearing->query, hearing->vars);
    bool shows_any = message_header(message, HTTP_HEADER_AUTHORIZATION) != NULL ||
                     message_header(message, HTTP_HEADER_COOKIE) != NULL;

    if (answer->state == INQUIRY_PENDING)
        return PROOF_ASKED;
    if (answer->state == INQUIRY_FAILED && plan->allows_failure)
        return PROOF_GOOD;
    if (answer->state == INQUIRY_ALLOWED) {
        hearing->taken = answer->headers;
        hearing->cookies = answer->cookies;
        return PROOF_GOOD;
    }
    hearing->is_unchecked |= answer->state == INQUIRY_FAILED || answer->is_service_fault;
    if (answer->detail.size > 0)
        *hearing->detail = answer->detail;
    if (answer->status != 0)
        hearing->denial = answer;
    if (answer->state != INQUIRY_UNAUTHENTICATED) {
        hearing->is_forbidden = true;
        return PROOF_BAD;
    }
    for (uint32_t i = 0; i < plan->send.count; i++)
        shows_any |= message_find(message, plan->send.items[i], NULL) != NULL;
    return shows_any ? PROOF_BAD : PROOF_NONE;
}
