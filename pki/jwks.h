/* A parsed JSON Web Key Set (RFC 7517).
 *
 * It is immutable and reference-counted, so any thread may verify with it. Keys that cannot
 * verify signatures are skipped (§5). A set without a usable key is an error. */
#ifndef GW_PKI_JWKS_H
#define GW_PKI_JWKS_H

#include "base/arena.h"
#include "base/error.h"

#include <openssl/types.h>

#define JWKS_BYTES_MAX            ((size_t)1 << 20)
#define JWKS_KEYS_MAX             1000u /* bounds the parsing time on the control loop */
#define JWKS_COORDINATE_BYTES_MAX 66u   /* P-521 */

/* X(name, text) */
#define JWT_ALGORITHMS(X) \
    X(RS256, "RS256")     \
    X(RS384, "RS384")     \
    X(RS512, "RS512")     \
    X(PS256, "PS256")     \
    X(PS384, "PS384")     \
    X(PS512, "PS512")     \
    X(ES256, "ES256")     \
    X(ES384, "ES384")     \
    X(ES512, "ES512")     \
    X(EDDSA, "EdDSA")     \
    X(HS256, "HS256")

enum jwt_algorithm {
#define X(name, text) JWT_##name,
    JWT_ALGORITHMS(X)
#undef X
        JWT_ALGORITHM_COUNT /* also stands for invalid ones, such as "none" */
};

struct jwk {
    struct slice kid;    /* empty: no key ID */
    uint32_t algorithms; /* bits of enum jwt_algorithm that it may be used with */
    bool is_irregular;   /* its encoding deviates from RFC 7518, or its key_ops is empty */
    EVP_PKEY *key;       /* NULL for a symmetric key */
    struct slice secret; /* of HS256 */
};

struct jwks {
    unsigned references; /* atomic */
    uint64_t id;         /* unique within the process */
    struct arena arena;
    struct jwk *keys;
    size_t count;
    bool has_secrets;     /* has symmetric keys, which can also sign */
    bool is_irregular;    /* the document starts with a byte order mark */
    size_t listed_count;  /* of keys, including those that were skipped */
    struct slice skipped; /* which signature key was skipped first, and why; may be empty */
};

enum jwt_algorithm jwt_algorithm_of(struct slice name);
/* Returns the bytes of one coordinate on the algorithm's curve; 0 if it is not ECDSA. */
size_t jwt_coordinate_bytes(enum jwt_algorithm algorithm);
/* Fails with GW_INVALID and a message. The caller owns the only reference. */
enum result jwks_from_json(struct slice text, struct jwks **ret_jwks, struct error *err);
struct jwks *jwks_ref(struct jwks *jwks);
/* Accepts NULL. */
void jwks_unref(struct jwks *jwks);

#endif
