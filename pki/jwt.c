/* JWT parsing and verification. The jwk, jku, x5u and x5c headers are ignored, because they
 * would let a token supply its own key. A token with a critical extension is rejected (RFC
 * 7515 §4.1.11). So is one without `exp`, which would be valid forever. */
#include "pki/jwt.h"

#include "base/hash.h"
#include "pki/base64.h"

#include <openssl/crypto.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/rsa.h>

#define NAMELESS_TRIES 4u  /* keys tried where the token names none */
#define PAIRWISE_MAX   32u /* up to this many names, comparing is cheaper than hashing */
#define SECONDS_MAX    (UINT64_MAX / 2000)

struct slice jwt_result_text(enum jwt_result result)
{
    static const struct slice texts[] = {
#define X(name, text) {text, sizeof(text) - 1},
        JWT_RESULTS(X)
#undef X
    };
    return texts[result];
}

/* ---- reading ---- */

/* Returns JWT_MALFORMED if a name occurs twice, because the upstream might read the other
 * value. A token's header is read before its signature is checked, so the cost must be
 * linear for any input: hence the keyed hash. */
static enum jwt_result check_unique(const struct jwt_claim *claims, uint32_t count,
                                    struct arena *arena)
{
    if (count <= PAIRWISE_MAX) {
        for (uint32_t i = 1; i < count; i++)
            for (uint32_t j = 0; j < i; j++)
                if (slice_equal(claims[i].name, claims[j].name))
                    return JWT_MALFORMED;
        return JWT_OK;
    }
    const size_t slot_count = 2 * (size_t)count;
    uint32_t *slots = arena_zalloc(arena, slot_count * sizeof *slots); /* index + 1 */
    if (slots == NULL)
        return JWT_NO_MEMORY;
    for (uint32_t i = 0; i < count; i++) {
        size_t at = hash_keyed(claims[i].name) % slot_count;
        for (; slots[at] != 0; at = (at + 1) % slot_count)
            if (slice_equal(claims[slots[at] - 1].name, claims[i].name))
                return JWT_MALFORMED;
        slots[at] = i + 1;
    }
    return JWT_OK;
}

/* Reads the members of a JSON object. Only the size of the token limits their number. */
static enum jwt_result read_members(struct slice text, struct arena *arena,
                                    struct jwt_claim **ret_claims, uint32_t *ret_count)
{
    struct json_scan_value object, name;
    struct jwt_claim claim;
    uint32_t count = 0;

    if (!json_scan_text(text, &object) || object.type != JSON_SCAN_OBJECT)
        return JWT_MALFORMED;
    for (struct slice rest = object.text; json_scan_member(&rest, &name, &claim.value);)
        count++;
    struct jwt_claim *claims = arena_alloc(arena, (count + 1) * sizeof *claims);
    if (claims == NULL)
        return JWT_NO_MEMORY;
    count = 0;
    for (struct slice rest = object.text; json_scan_member(&rest, &name, &claim.value);) {
        claim.name = json_scan_string(&name, arena);
        if (claim.name.data == NULL)
            return JWT_NO_MEMORY;
        claims[count++] = claim;
    }
    *ret_claims = claims;
    *ret_count = count;
    return check_unique(claims, count, arena);
}

static const struct json_scan_value *find(const struct jwt_claim *claims, uint32_t count,
                                          struct slice name)
{
    for (uint32_t i = 0; i < count; i++)
        if (slice_equal(claims[i].name, name))
            return &claims[i].value;
    return NULL;
}

static enum jwt_result read_header(struct slice header, struct arena *arena,
                                   struct jwt *jwt)
{
    struct jwt_claim *members;
    uint32_t count;
    enum jwt_result result = read_members(header, arena, &members, &count);

    if (result != JWT_OK)
        return result;
    const struct json_scan_value *algorithm = find(members, count, SLICE("alg")),
                                 *kid = find(members, count, SLICE("kid"));
    if (find(members, count, SLICE("crit")) != NULL)
        return JWT_CRITICAL;
    if (algorithm == NULL || algorithm->type != JSON_SCAN_STRING ||
        (kid != NULL && kid->type != JSON_SCAN_STRING))
        return JWT_MALFORMED;
    jwt->algorithm = (uint8_t)jwt_algorithm_of(algorithm->text);
    jwt->kid = kid == NULL ? SLICE("") : json_scan_string(kid, arena);
    return jwt->algorithm == JWT_ALGORITHM_COUNT ? JWT_BAD_ALGORITHM : JWT_OK;
}

enum jwt_result jwt_read(struct slice token, struct arena *arena, struct jwt *ret_jwt)
{
    size_t first = slice_find_byte(token, '.');
    struct slice rest = first == SIZE_MAX ? SLICE("") : slice_from(token, first + 1);
    size_t second = slice_find_byte(rest, '.');

    if (token.size > JWT_BYTES_MAX)
        return JWT_TOO_LARGE;
    if (second == SIZE_MAX || first == 0 || second == 0)
        return JWT_MALFORMED;
    *ret_jwt = (struct jwt){
        .token = token,
        .signed_part = slice_sub(token, 0, first + 1 + second),
        .payload = slice_sub(rest, 0, second),
        .signature = base64url_decode_in(arena, slice_from(rest, second + 1)),
    };
    struct slice header = base64url_decode_in(arena, slice_sub(token, 0, first));
    if (header.data == NULL || ret_jwt->signature.data == NULL)
        return JWT_MALFORMED;
    return read_header(header, arena, ret_jwt);
}

enum jwt_result jwt_read_claims(struct jwt *jwt, struct arena *arena)
{
    struct slice payload = base64url_decode_in(arena, jwt->payload);

    jwt->arena = arena;
    return payload.data == NULL
               ? JWT_MALFORMED
               : read_members(payload, arena, &jwt->claims, &jwt->claim_count);
}

/* ---- the signature ---- */

static size_t put_integer(unsigned char *out, const unsigned char *bytes, size_t size)
{
    while (size > 1 && bytes[0] == 0) {
        bytes++;
        size--;
    }
    size_t pad = bytes[0] >> 7;
    out[0] = 0x02;
    out[1] = (unsigned char)(size + pad);
    out[2] = 0;
    memcpy(out + 2 + pad, bytes, size);
    return 2 + pad + size;
}

/* A sequence header of up to 3 bytes, and two integers with up to 3 bytes before each. */
#define DER_BYTES (3 + 2 * (3 + JWKS_COORDINATE_BYTES_MAX))

/* Converts r and s, which RFC 7518 §3.4 puts side by side, to the DER that OpenSSL takes.
 * Returns an empty slice if the size does not fit the curve. */
static struct slice der_of(struct slice signature, size_t half,
                           unsigned char out[DER_BYTES])
{
    const unsigned char *bytes = (const unsigned char *)signature.data;

    if (signature.size != 2 * half)
        return (struct slice){NULL, 0};
    size_t size = put_integer(out + 3, bytes, half);
    size += put_integer(out + 3 + size, bytes + half, half);
    out[2] = (unsigned char)size;
    if (size < 128) {
        out[1] = 0x30;
        return slice_of(out + 1, size + 2);
    }
    out[0] = 0x30;
    out[1] = 0x81; /* the long form of a length */
    return slice_of(out, size + 3);
}

static const EVP_MD *digest_of(uint8_t algorithm)
{
    switch (algorithm) {
    case JWT_EDDSA:
        return NULL;
    case JWT_RS384:
    case JWT_PS384:
    case JWT_ES384:
        return EVP_sha384();
    case JWT_RS512:
    case JWT_PS512:
    case JWT_ES512:
        return EVP_sha512();
    default:
        return EVP_sha256();
    }
}

static bool is_signed_by(const struct jwt *jwt, EVP_PKEY *key)
{
    EVP_MD_CTX *context = EVP_MD_CTX_new();
    EVP_PKEY_CTX *options = NULL; /* the context's */
    struct slice signature = jwt->signature;
    unsigned char der[DER_BYTES];
    const size_t half = jwt_coordinate_bytes((enum jwt_algorithm)jwt->algorithm);
    bool is_pss = jwt->algorithm >= JWT_PS256 && jwt->algorithm <= JWT_PS512;

    if (half > 0)
        signature = der_of(signature, half, der);
    bool is_good =
        context != NULL && signature.size > 0 &&
        EVP_DigestVerifyInit(context, &options, digest_of(jwt->algorithm), NULL, key) ==
            1 &&
        (!is_pss ||
         (EVP_PKEY_CTX_set_rsa_padding(options, RSA_PKCS1_PSS_PADDING) == 1 &&
          EVP_PKEY_CTX_set_rsa_pss_saltlen(options, RSA_PSS_SALTLEN_DIGEST) == 1)) &&
        EVP_DigestVerify(context, (const unsigned char *)signature.data, signature.size,
                         (const unsigned char *)jwt->signed_part.data,
                         jwt->signed_part.size) == 1;
    EVP_MD_CTX_free(context);
    ERR_clear_error();
    return is_good;
}

static bool is_sealed_by(const struct jwt *jwt, struct slice secret)
{
    unsigned char sum[EVP_MAX_MD_SIZE];
    size_t size = 0;

    return EVP_Q_mac(NULL, "HMAC", NULL, "SHA256", NULL, secret.data, secret.size,
                     (const unsigned char *)jwt->signed_part.data, jwt->signed_part.size,
                     sum, sizeof sum, &size) != NULL &&
           size == jwt->signature.size &&
           CRYPTO_memcmp(sum, jwt->signature.data, size) == 0;
}

bool jwt_may_use_key(const struct jwt *jwt, const struct jwk *key)
{
    return (key->algorithms >> jwt->algorithm & 1) != 0 &&
           (jwt->kid.size == 0 || key->kid.size == 0 || slice_equal(key->kid, jwt->kid));
}

enum jwt_result jwt_verify(const struct jwt *jwt, const struct jwks *jwks,
                           uint32_t algorithms, const struct jwk **ret_key)
{
    unsigned tried = 0;

    if ((algorithms >> jwt->algorithm & 1) == 0)
        return JWT_BAD_ALGORITHM;
    for (size_t i = 0; i < jwks->count && tried < NAMELESS_TRIES; i++) {
        const struct jwk *key = &jwks->keys[i];
        if (!jwt_may_use_key(jwt, key))
            continue;
        tried++;
        if (ret_key != NULL)
            *ret_key = key;
        if (key->key != NULL ? is_signed_by(jwt, key->key) : is_sealed_by(jwt, key->secret))
            return JWT_OK;
    }
    return tried == 0 ? JWT_UNKNOWN_KEY : JWT_BAD_SIGNATURE;
}

/* ---- claims ---- */

struct path_match {
    struct json_scan_value value;
    size_t name_size; /* of the member that leads to it; 0: no match yet */
};

/* Updates *match if `path` is this member or leads through it, unless a longer name has
 * matched. Of nested members with the same name the last one counts (RFC 7519 §4). The
 * scanner limits the depth. */
static void match_member(struct slice name, const struct json_scan_value *value,
                         struct slice path, struct arena *arena, struct path_match *match)
{
    struct path_match inner = {.name_size = 0};
    struct json_scan_value key, member;

    if (name.size == 0 || name.size < match->name_size || !slice_starts_with(path, name))
        return;
    if (name.size == path.size) {
        *match = (struct path_match){*value, name.size};
        return;
    }
    if (path.data[name.size] != '.' || value->type != JSON_SCAN_OBJECT)
        return;
    for (struct slice rest = value->text; json_scan_member(&rest, &key, &member);)
        match_member(json_scan_string(&key, arena), &member,
                     slice_from(path, name.size + 1), arena, &inner);
    if (inner.name_size > 0)
        *match = (struct path_match){inner.value, name.size};
}

const struct json_scan_value *jwt_claim(const struct jwt *jwt, struct slice name)
{
    const struct json_scan_value *literal = find(jwt->claims, jwt->claim_count, name);
    struct path_match match = {.name_size = 0};

    if (literal != NULL || slice_find_byte(name, '.') == SIZE_MAX)
        return literal;
    for (uint32_t i = 0; i < jwt->claim_count; i++)
        match_member(jwt->claims[i].name, &jwt->claims[i].value, name, jwt->arena, &match);
    struct json_scan_value *nested =
        match.name_size == 0 ? NULL : arena_alloc(jwt->arena, sizeof *nested);
    if (nested != NULL)
        *nested = match.value;
    return nested;
}

/* Converts seconds since 1970 to milliseconds, without the fraction. Large values saturate:
 * some issuers write INT64_MAX for "never". */
static bool time_of(const struct json_scan_value *value, uint64_t *ret_ms)
{
    uint64_t seconds;

    if (value == NULL || value->type != JSON_SCAN_NUMBER ||
        slice_find_byte(value->text, 'e') != SIZE_MAX ||
        slice_find_byte(value->text, 'E') != SIZE_MAX ||
        !slice_parse_u64(slice_sub(value->text, 0, slice_find_byte(value->text, '.')),
                         &seconds))
        return false;
    *ret_ms = (seconds < SECONDS_MAX ? seconds : SECONDS_MAX) * 1000;
    return true;
}

static bool is_string(const struct json_scan_value *value, struct slice text,
                      struct arena *arena)
{
    if (value->type != JSON_SCAN_STRING)
        return false;
    const struct slice string = json_scan_string(value, arena);
    return string.data != NULL && slice_equal(string, text);
}

static bool is_for(const struct json_scan_value *audience, const struct jwt_rules *rules,
                   struct arena *arena)
{
    struct json_scan_value item;

    if (audience == NULL)
        return false;
    for (uint32_t i = 0; i < rules->audience_count; i++) {
        if (is_string(audience, rules->audience[i], arena))
            return true;
        for (struct slice rest = audience->type == JSON_SCAN_ARRAY ? audience->text
                                                                   : SLICE("");
             json_scan_item(&rest, &item);)
            if (is_string(&item, rules->audience[i], arena))
                return true;
    }
    return false;
}

enum jwt_result jwt_check(const struct jwt *jwt, const struct jwt_rules *rules,
                          uint64_t wall_ms)
{
    const struct json_scan_value *issuer = jwt_claim(jwt, SLICE("iss")),
                                 *from = jwt_claim(jwt, SLICE("nbf"));
    uint64_t expires_ms, from_ms = 0;

    if (issuer == NULL || !is_string(issuer, rules->issuer, jwt->arena))
        return JWT_WRONG_ISSUER;
    if (rules->audience_count > 0 &&
        !is_for(jwt_claim(jwt, SLICE("aud")), rules, jwt->arena))
        return JWT_WRONG_AUDIENCE;
    if (!time_of(jwt_claim(jwt, SLICE("exp")), &expires_ms) ||
        expires_ms + rules->leeway_ms <= wall_ms)
        return JWT_EXPIRED;
    if (from != NULL && (!time_of(from, &from_ms) || from_ms > wall_ms + rules->leeway_ms))
        return JWT_TOO_EARLY;
    return JWT_OK;
}

struct slice jwt_text(const struct json_scan_value *value, char separator,
                      struct arena *arena)
{
    struct json_scan_value item;
    size_t size = 0;

    if (value->type == JSON_SCAN_STRING)
        return json_scan_string(value, arena);
    if (value->type == JSON_SCAN_NUMBER || value->type == JSON_SCAN_TRUE ||
        value->type == JSON_SCAN_FALSE)
        return value->text;
    if (value->type != JSON_SCAN_ARRAY)
        return SLICE("");
    char *out = arena_alloc(arena, value->text.size + 1); /* each had quotes or a comma */
    for (struct slice rest = value->text; out != NULL && json_scan_item(&rest, &item);) {
        struct slice text =
            item.type == JSON_SCAN_ARRAY ? SLICE("") : jwt_text(&item, ',', arena);
        if (text.data == NULL)
            return text;
        if (size > 0)
            out[size++] = separator;
        memcpy(out + size, text.data, text.size);
        size += text.size;
    }
    return slice_of(out, out == NULL ? 0 : size);
}

bool jwt_claim_matches(const struct json_scan_value *value, struct slice text,
                       struct arena *arena)
{
    struct json_scan_value item;

    if (value->type != JSON_SCAN_ARRAY)
        return value->type != JSON_SCAN_OBJECT && value->type != JSON_SCAN_NULL &&
               slice_equal(jwt_text(value, ',', arena), text);
    for (struct slice rest = value->text; json_scan_item(&rest, &item);)
        if (item.type != JSON_SCAN_ARRAY && jwt_claim_matches(&item, text, arena))
            return true;
    return false;
}
