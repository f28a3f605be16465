/* Tokens that say who calls: JSON Web Tokens, signed (RFC 7515, 7519).
 *
 * Reading, checking the signature and checking what it says are apart, so that who has seen
 * a token before need not look at its signature again. Nothing here asks a clock, and
 * nothing in the token says how it is to be checked but `alg` and `kid`, which choose among
 * what is configured. Texts are borrowed from the token or stand in the arena. Any thread.
 */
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
    struct scan_value value;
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
    const struct slice *audience; /* one has to be named; none: not looked at */
    uint32_t audience_count;
    uint64_t leeway_ms;
};

struct slice jwt_result_text(enum jwt_result result);
/* The frame and the header. */
enum jwt_result jwt_read(struct slice token, struct arena *arena, struct jwt *ret_jwt);
/* `algorithms`: bits that are allowed. JWT_UNKNOWN_KEY: newer keys may do. After JWT_OK,
 * *ret_key is the key of `jwks` that signed the token; `ret_key` may be NULL. */
enum jwt_result jwt_verify(const struct jwt *jwt, const struct jwks *jwks,
                           uint32_t algorithms, const struct jwk **ret_key);
/* Whether the key fits the token's `alg` and `kid`. */
bool jwt_may_use_key(const struct jwt *jwt, const struct jwk *key);
/* Only once the signature is known to be good. */
enum jwt_result jwt_read_claims(struct jwt *jwt, struct arena *arena);
enum jwt_result jwt_check(const struct jwt *jwt, const struct jwt_rules *rules,
                          uint64_t wall_ms);
/* Returns the claim with this name, or else the nested claim with this dotted path
 * (`realm_access.roles`). Names may contain dots: at each level the longest one that leads
 * to a value wins. NULL: there is none. */
const struct scan_value *jwt_claim(const struct jwt *jwt, struct slice name);
/* What a claim says as one text: of a list its texts with `separator` between; empty for
 * what has none. data NULL: out of memory. */
struct slice jwt_text(const struct scan_value *value, char separator, struct arena *arena);
/* Whether it is this text, or a list that has it; numbers and booleans as they are written.
 */
bool jwt_says(const struct scan_value *value, struct slice text, struct arena *arena);

#endif
