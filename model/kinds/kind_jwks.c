/* The fields of Jwks. Both gwctl and the leader validate inline keys here. A symmetric
 * key in the Raft log or a backup would let any reader sign tokens, so it must be sealed
 * or come from a file on each node. */
#include "model/kinds/kind_jwks.h"
#include "model/kinds/ca_bundle.h"

#include "model/formats/units.h"
#include "model/formats/url_format.h"
#include "model/kinds/kind_type.h"
#include "model/schema/schema_macros.h"
#include "pki/jwks.h"

static bool is_algorithm(struct slice text)
{
    return jwt_algorithm_of(text) != JWT_ALGORITHM_COUNT;
}

static bool is_issuer(struct slice text)
{
    return text.size > 0 && header_value_is_valid(text);
}

/* Format 7 added issuers that are not URLs, ES384 and ES512. */
#define BITS_FORMAT_7 (1u << JWT_ES384 | 1u << JWT_ES512)

static uint64_t issuer_format(const void *value)
{
    return url_is_valid(*(const struct slice *)value) ? url_format(value) : 7;
}

static uint64_t algorithm_format(const void *value)
{
    return (BITS_FORMAT_7 >> jwt_algorithm_of(*(const struct slice *)value) & 1) != 0 ? 7
                                                                                      : 0;
}

#define KEYS_MAX_FORMAT_6 100u

/* An older node skips P-384, P-521 and irregular keys, and rejects a set that has no other
 * key. It also rejects a byte order mark, and has a lower limit on the number of keys. */
static uint64_t keys_format(const void *value)
{
    const struct blob *keys = value;
    struct jwks *jwks = NULL;
    struct error err;
    uint32_t algorithms = 0;

    if (keys->form != BLOB_INLINE || jwks_from_json(keys->value, &jwks, &err) != GW_OK)
        return 0;
    for (size_t i = 0; i < jwks->count; i++)
        if (!jwks->keys[i].is_irregular)
            algorithms |= jwks->keys[i].algorithms;
    const bool is_rejected = jwks->is_irregular || jwks->listed_count > KEYS_MAX_FORMAT_6;
    jwks_unref(jwks);
    return is_rejected || (algorithms & ~BITS_FORMAT_7) == 0 ? 7 : 0;
}

static const struct field fields[] = {
    STRING(
        1, struct jwks_spec, issuer, "issuer", .required = true, .check = is_issuer,
        .value_format = issuer_format,
        .expected = "the `iss` of the tokens, such as https://id.example or shop-auth",
        .help =
            "The exact `iss` of a token. It must be a URL unless `url` or `keys` is set."),
    URL(2, struct jwks_spec, url, "url", .value_format = url_format,
        .help = "HTTPS URL of the key set (default: found by OpenID Connect discovery at "
                "the issuer)."),
    BLOB(3, struct jwks_spec, keys, "keys", .value_format = keys_format,
         .help = "The key set itself, as a JWKS document, instead of url."),
    BLOB(4, struct jwks_spec, ca, "ca", .empty = EMPTY_NOT_NULL,
         .value_format = ca_bundle_format,
         .help = "CA certificates that verify the server at url (default: the system's)."),
    LIST(
        STRING, 5, struct jwks_spec, algorithms, "algorithms",
        .initial = "[RS256, RS384, RS512, PS256, PS384, PS512, ES256, ES384, ES512, EdDSA]",
        .check = is_algorithm, .value_format = algorithm_format, .empty = EMPTY_REJECTED,
        .expected =
            "RS256, RS384, RS512, PS256, PS384, PS512, ES256, ES384, ES512, EdDSA or HS256",
        .help = "Accepted signature algorithms. HS256 may be added with `keys`."),
    DURATION(6, struct jwks_spec, leeway_ms, "leeway", .initial = "60s", .min = 0,
             .max = 3600000,
             .help = "Allowed clock skew when a token's times are checked."),
    DURATION(7, struct jwks_spec, refresh_ms, "refresh", .initial = "10m", .min = 10000,
             .max = 86400000, .help = "Interval at which the keys are fetched again."),
    DURATION(8, struct jwks_spec, refetch_every_ms, "refetchEvery", .initial = "30s",
             .min = 1000, .max = 3600000,
             .help = "The shortest interval between fetches for an unknown key id."),
    DURATION(9, struct jwks_spec, stale_for_ms, "staleFor", .initial = "24h", .min = 0,
             .max = 2592000000,
             .help = "How long the last keys stay in use while fetches fail."),
    DURATION(10, struct jwks_spec, timeout_ms, "timeout", .initial = "5s", .min = 100,
             .max = 60000, .help = "Time limit of one fetch."),
    END,
};

/* Anyone who can tamper with the fetched keys can forge tokens. */
static bool is_safe(struct slice url)
{
    return url.size == 0 || url_is_trustworthy(url);
}

static void check(struct decode *decode, const void *object, const struct value *value)
{
    const struct jwks_spec *spec = object;
    struct jwks *jwks = NULL;
    struct error err;
    bool is_symmetric = false;
    const bool needs_discovery =
        spec->issuer.size > 0 && spec->url.size == 0 && spec->keys.form == BLOB_NONE;

    for (size_t i = 0; i < spec->algorithms.count; i++)
        is_symmetric |= jwt_algorithm_of(spec->algorithms.items[i]) == JWT_HS256;
    if (spec->url.size > 0 && spec->keys.form != BLOB_NONE)
        decode_error(decode, value, "url", "bad_value", "set either url or keys, not both");
    if (!is_safe(spec->url))
        decode_error(
            decode, value, "url", "bad_value",
            "keys must be fetched over https, unless the server is on the node itself");
    if (needs_discovery && !url_is_valid(spec->issuer))
        decode_error(
            decode, value, "issuer", "bad_value",
            "'%.*s' is not a URL, so its keys cannot be discovered: set url or keys",
            SLICE_ARG(spec->issuer));
    else if (needs_discovery && !is_safe(spec->issuer))
        decode_error(
            decode, value, "issuer", "bad_value",
            "keys must be fetched over https, unless the server is on the node itself");
    if (is_symmetric && spec->keys.form == BLOB_NONE)
        decode_error(decode, value, "algorithms", "bad_value",
                     "HS256 requires the keys field, because anyone who can fetch a "
                     "symmetric key can sign tokens");
    if (spec->keys.form != BLOB_INLINE)
        return;
    if (jwks_from_json(spec->keys.value, &jwks, &err) != GW_OK) {
        json_read(decode->arena, spec->keys.value, &err); /* explains a syntax error */
        decode_error(decode, value, "keys", "bad_content", "%s", err.text);
    } else if (jwks->has_secrets) {
        decode_error(
            decode, value, "keys", "bad_content",
            "an HS256 key is a secret: encrypt it with gwctl seal and write {sealed: …}");
    }
    jwks_unref(jwks);
}

PUBLIC_SCHEMA(jwks_schema, struct jwks_spec, "Jwks", .fields = fields, .check = check,
              .help = "A JWT issuer and its signing keys.");

KIND_TYPE(jwks, 4, KIND_WITH_SECRETS, .summarize = NULL);
