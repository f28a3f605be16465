/* Signed JSON Web Tokens (RFC 7515, RFC 7519). Any thread.
 *
 * Parsing, signature verification and claim validation are separate steps, so a caller can
 * skip the signature of a token that it has already verified. The time is an argument. Only
 * `alg` and `kid` in the token affect verification, and they only select among configured
 * keys. Strings borrow from the token or from the arena. */
#ifndef GW_PKI_JWT_H
#define GW_PKI_JWT_H

#include "base/json_scan.h"
#include "pki/jwks.h"

#define JWT_BYTES_MAX ((size_t)16 << 10)

/* X(name, the access log's reason_detail) */
#define JWT_RESULTS(X)                                             \
    X(OK, "")                                                      \
    X(MALFORMED, "the token is malformed")                         \
    X(TOO_LARGE, "the token is larger than 16 KiB")                \
    X(CRITICAL, "the token has an unsupported critical extension") \
    X(BAD_ALGORITHM, "the token's algorithm is not allowed")       \
    X(NO_KEYS, "the Jwks has no keys on this node")                \
    X(UNKNOWN_KEY, "the token's key is not known")                 \
    X(BAD_SIGNATURE, "the token's signature is wrong")             \
    X(EXPIRED, "the token has expired")                            \
    X(TOO_EARLY, "the token is not valid yet")                     \
    X(WRONG_ISSUER, "the token's issuer does not match")           \
    X(WRONG_AUDIENCE, "the token's audience does not match")       \
    X(NO_MEMORY, "out of memory")

enum jwt_result {
#define X(name, text) JWT_##name,
    JWT_RESULTS(X)
#undef X
        JWT_RESULT_COUNT
};

struct jwt_claim {
    struct slice name;
    struct json_scan_value value;
};

struct jwt {
    struct slice token;
    struct slice signed_part; /* header.payload */
    struct slice signature;   /* bytes */
    struct slice payload;     /* still encoded */
    struct slice kid;         /* empty: none */
    uint8_t algorithm;        /* enum jwt_algorithm */
    struct jwt_claim *claims; /* after jwt_read_claims */
    uint32_t claim_count;
    struct arena *arena; /* borrowed; the one given to jwt_read_claims */
};

struct jwt_rules {
    struct slice issuer;
    const struct slice *audience; /* one must match; empty: not checked */
    uint32_t audience_count;
    uint64_t leeway_ms;
};

struct slice jwt_result_text(enum jwt_result result);
/* Splits the token and parses its header. */
enum jwt_result jwt_read(struct slice token, struct arena *arena, struct jwt *ret_jwt);
/* `algorithms` is the bit set of allowed algorithms. After JWT_UNKNOWN_KEY, a refreshed key
 * set may succeed. After JWT_OK, *ret_key is the key of `jwks` that signed the token;
 * `ret_key` may be NULL. */
enum jwt_result jwt_verify(const struct jwt *jwt, const struct jwks *jwks,
                           uint32_t algorithms, const struct jwk **ret_key);
/* Whether the key fits the token's `alg` and `kid`. */
bool jwt_may_use_key(const struct jwt *jwt, const struct jwk *key);
/* Call it only after the signature has been verified. */
enum jwt_result jwt_read_claims(struct jwt *jwt, struct arena *arena);
enum jwt_result jwt_check(const struct jwt *jwt, const struct jwt_rules *rules,
                          uint64_t wall_ms);
/* Returns the claim with this name, or else the nested claim with this dotted path
 * (`realm_access.roles`). Names may contain dots: at each level the longest one that leads
 * to a value wins. NULL: there is none. */
const struct json_scan_value *jwt_claim(const struct jwt *jwt, struct slice name);
/* Returns a claim as one string. A list's items are joined by `separator`, and a value
 * without a text form is empty. NULL data: out of memory. */
struct slice jwt_text(const struct json_scan_value *value, char separator,
                      struct arena *arena);
/* Whether the claim equals `text`, or is a list that contains it. Numbers and booleans are
 * compared as written. */
bool jwt_claim_matches(const struct json_scan_value *value, struct slice text,
                       struct arena *arena);

#endif
