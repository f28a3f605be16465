/* A key's type determines its algorithms, and `alg` can only narrow them. An RSA key is
 * never used with HS256, whatever a token claims, because that would turn a public key into
 * a shared secret. */
#include "pki/jwks.h"

#include "pki/base64.h"
#include "pki/key.h"
#include "pki/random.h"

#include <jansson.h>
#include <openssl/bn.h>
#include <openssl/core_names.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/param_build.h>
#include <stdlib.h>

#define BIT(algorithm) (1u << JWT_##algorithm)
#define BITS_RSA \
    (BIT(RS256) | BIT(RS384) | BIT(RS512) | BIT(PS256) | BIT(PS384) | BIT(PS512))
#define RSA_BITS_MIN   2048
#define RSA_BITS_MAX   8192 /* bounds the cost of verification */
#define SECRET_MIN     32u  /* RFC 7518 §3.2 */
#define EXPONENT_BYTES 8u

/* Each ECDSA algorithm has exactly one curve (RFC 7518 §3.4). */
static const struct curve {
    const char *name;
    enum jwt_algorithm algorithm;
    size_t coordinate_bytes;
} curves[] = {{"P-256", JWT_ES256, 32}, {"P-384", JWT_ES384, 48}, {"P-521", JWT_ES512, 66}};

size_t jwt_coordinate_bytes(enum jwt_algorithm algorithm)
{
    for (size_t i = 0; i < sizeof curves / sizeof *curves; i++)
        if (curves[i].algorithm == algorithm)
            return curves[i].coordinate_bytes;
    return 0;
}

enum jwt_algorithm jwt_algorithm_of(struct slice name)
{
    static const struct slice names[] = {
#define X(constant, text) {text, sizeof(text) - 1},
        JWT_ALGORITHMS(X)
#undef X
    };
    unsigned at = 0;

    while (at < JWT_ALGORITHM_COUNT && !slice_equal(names[at], name))
        at++;
    return (enum jwt_algorithm)at;
}

static struct slice text_of(const json_t *key, const char *name)
{
    const json_t *value = json_object_get(key, name);

    return slice_of(json_string_value(value), json_string_length(value));
}

/* The key that is being parsed. */
struct key_reader {
    struct arena *arena;
    const json_t *json;
    bool is_irregular;
    const char *problem; /* the first reason to skip the key; NULL: none */
};

static void skip_key(struct key_reader *reader, const char *problem)
{
    if (reader->problem == NULL)
        reader->problem = problem;
}

/* Decodes a parameter. RFC 7518 asks for base64url without padding, but some issuers
 * publish padding or the standard alphabet, and common libraries accept both. */
static struct slice bytes_of(struct key_reader *reader, const char *name)
{
    struct slice text = text_of(reader->json, name);
    const bool is_standard =
        slice_find_byte(text, '+') != SIZE_MAX || slice_find_byte(text, '/') != SIZE_MAX;

    reader->is_irregular |= is_standard || slice_ends_with(text, SLICE("="));
    while (slice_ends_with(text, SLICE("=")))
        text.size--;
    const struct slice bytes = is_standard ? base64_decode_in(reader->arena, text)
                                           : base64url_decode_in(reader->arena, text);
    if (bytes.size == 0)
        skip_key(reader, "a key parameter is missing or is not base64url");
    return bytes;
}

/* Decodes an unsigned integer, and drops leading zeros that exceed `size_max`, such as the
 * sign byte of Java's BigInteger. */
static struct slice integer_of(struct key_reader *reader, const char *name, size_t size_max)
{
    struct slice bytes = bytes_of(reader, name);

    while (bytes.size > size_max && bytes.data[0] == 0) {
        bytes = slice_from(bytes, 1);
        reader->is_irregular = true;
    }
    if (bytes.size > size_max)
        skip_key(reader, "a key parameter is too large");
    return bytes;
}

static EVP_PKEY *from_params(const char *type, OSSL_PARAM_BLD *build)
{
    EVP_PKEY_CTX *context = EVP_PKEY_CTX_new_from_name(NULL, type, NULL);
    OSSL_PARAM *params = OSSL_PARAM_BLD_to_param(build);
    EVP_PKEY *key = NULL;

    if (context == NULL || params == NULL || EVP_PKEY_fromdata_init(context) != 1 ||
        EVP_PKEY_fromdata(context, &key, EVP_PKEY_PUBLIC_KEY, params) != 1)
        key = NULL;
    OSSL_PARAM_free(params);
    EVP_PKEY_CTX_free(context);
    return key;
}

static EVP_PKEY *rsa_key(struct key_reader *reader)
{
    const struct slice n = integer_of(reader, "n", RSA_BITS_MAX / 8 + 1);
    const struct slice e = integer_of(reader, "e", EXPONENT_BYTES);

    if (reader->problem != NULL)
        return NULL;
    BIGNUM *modulus = BN_bin2bn((const unsigned char *)n.data, (int)n.size, NULL);
    BIGNUM *exponent = BN_bin2bn((const unsigned char *)e.data, (int)e.size, NULL);
    OSSL_PARAM_BLD *build = OSSL_PARAM_BLD_new();
    EVP_PKEY *made = NULL;

    if (modulus != NULL && BN_num_bits(modulus) < RSA_BITS_MIN)
        skip_key(reader, "the RSA modulus has fewer than 2048 bits");
    else if (modulus != NULL && exponent != NULL && build != NULL && BN_is_odd(modulus) &&
             BN_is_odd(exponent) && !BN_is_one(exponent) &&
             OSSL_PARAM_BLD_push_BN(build, OSSL_PKEY_PARAM_RSA_N, modulus) == 1 &&
             OSSL_PARAM_BLD_push_BN(build, OSSL_PKEY_PARAM_RSA_E, exponent) == 1)
        made = from_params("RSA", build);
    OSSL_PARAM_BLD_free(build);
    BN_free(modulus);
    BN_free(exponent);
    return made;
}

static const struct curve *curve_of(const json_t *key)
{
    for (size_t i = 0; i < sizeof curves / sizeof *curves; i++)
        if (slice_equal(text_of(key, "crv"), slice_from_string(curves[i].name)))
            return &curves[i];
    return NULL;
}

/* Short coordinates are padded: some libraries drop leading zeros, and half of all P-521
 * coordinates have one. OpenSSL checks that the point is on the curve. */
static EVP_PKEY *ec_key(struct key_reader *reader, const struct curve *curve)
{
    const size_t size = curve->coordinate_bytes;
    const struct slice x = integer_of(reader, "x", size), y = integer_of(reader, "y", size);
    unsigned char point[1 + 2 * JWKS_COORDINATE_BYTES_MAX] = {4};
    EVP_PKEY *made = NULL;

    if (reader->problem != NULL)
        return NULL;
    memcpy(point + 1 + size - x.size, x.data, x.size);
    memcpy(point + 1 + 2 * size - y.size, y.data, y.size);
    OSSL_PARAM_BLD *build = OSSL_PARAM_BLD_new();
    if (build != NULL &&
        OSSL_PARAM_BLD_push_utf8_string(build, OSSL_PKEY_PARAM_GROUP_NAME, curve->name,
                                        0) == 1 &&
        OSSL_PARAM_BLD_push_octet_string(build, OSSL_PKEY_PARAM_PUB_KEY, point,
                                         1 + 2 * size) == 1)
        made = from_params("EC", build);
    OSSL_PARAM_BLD_free(build);
    return made;
}

static EVP_PKEY *ed25519_key(struct key_reader *reader)
{
    const struct slice x = bytes_of(reader, "x");

    return x.size == 32 ? EVP_PKEY_new_raw_public_key_ex(
                              NULL, "ED25519", NULL, (const unsigned char *)x.data, x.size)
                        : NULL;
}

/* `use` and `key_ops` restrict a key only if they are not empty. Some serializers write an
 * empty list for an unset `key_ops`. */
static bool is_for_signatures(struct key_reader *reader)
{
    const struct slice use = text_of(reader->json, "use");
    const json_t *operations = json_object_get(reader->json, "key_ops"), *operation;
    bool verifies = json_array_size(operations) == 0;
    size_t i;

    reader->is_irregular |= verifies && json_is_array(operations);
    json_array_foreach(operations, i, operation) verifies |=
        slice_equal(slice_from_string(json_string_value(operation)), SLICE("verify"));
    if (use.size > 0 && !slice_equal(use, SLICE("sig")))
        skip_key(reader, "'use' is not 'sig'");
    if (!verifies)
        skip_key(reader, "'key_ops' does not include 'verify'");
    return reader->problem == NULL;
}

/* Returns false, with reader->problem set, if the key cannot verify signatures. */
static bool read_key(struct key_reader *reader, struct jwk *ret_key)
{
    const json_t *key = reader->json;
    const struct slice type = text_of(key, "kty"), algorithm = text_of(key, "alg");
    const struct curve *curve = curve_of(key);

    *ret_key = (struct jwk){.kid = arena_copy(reader->arena, text_of(key, "kid"))};
    if (!is_for_signatures(reader))
        return false;
    if (slice_equal(type, SLICE("RSA"))) {
        ret_key->key = rsa_key(reader);
        ret_key->algorithms = BITS_RSA;
    } else if (slice_equal(type, SLICE("EC")) && curve != NULL) {
        ret_key->key = ec_key(reader, curve);
        ret_key->algorithms = 1u << curve->algorithm;
    } else if (slice_equal(type, SLICE("OKP")) &&
               slice_equal(text_of(key, "crv"), SLICE("Ed25519"))) {
        ret_key->key = ed25519_key(reader);
        ret_key->algorithms = BIT(EDDSA);
    } else if (slice_equal(type, SLICE("oct"))) {
        ret_key->secret = bytes_of(reader, "k");
        ret_key->algorithms = BIT(HS256);
        if (ret_key->secret.size < SECRET_MIN)
            skip_key(reader, "the secret has fewer than 256 bits");
    } else {
        skip_key(reader, "unsupported 'kty' or 'crv': expected RSA, P-256, P-384, P-521, "
                         "Ed25519 or oct");
    }
    if (ret_key->key == NULL && ret_key->secret.size == 0)
        skip_key(reader, "the parameters are not a valid public key");
    if (algorithm.size > 0) {
        enum jwt_algorithm only = jwt_algorithm_of(algorithm);
        ret_key->algorithms &= only == JWT_ALGORITHM_COUNT ? 0 : 1u << only;
    }
    if (ret_key->algorithms == 0)
        skip_key(reader, "'alg' is unsupported or does not fit the key");
    ret_key->is_irregular = reader->is_irregular;
    if (reader->problem != NULL)
        EVP_PKEY_free(ret_key->key);
    return reader->problem == NULL;
}

static enum result read_keys(struct jwks *jwks, const json_t *root, struct error *err)
{
    const json_t *keys = json_object_get(root, "keys"), *key;
    size_t i;

    if (!json_is_array(keys))
        return error_set(err, GW_INVALID, "invalid JWKS: expected an array 'keys'");
    jwks->listed_count = json_array_size(keys);
    if (jwks->listed_count > JWKS_KEYS_MAX)
        return error_set(err, GW_INVALID, "the JWKS has %zu keys: the limit is %u",
                         jwks->listed_count, JWKS_KEYS_MAX);
    jwks->keys = arena_zalloc(&jwks->arena, (jwks->listed_count + 1) * sizeof *jwks->keys);
    if (jwks->keys == NULL)
        return error_set(err, GW_NO_MEMORY, "read a JWKS");
    json_array_foreach(keys, i, key)
    {
        struct key_reader reader = {.arena = &jwks->arena, .json = key};

        if (json_object_get(key, "d") != NULL)
            return error_set(err, GW_INVALID, "keys[%zu] is a private key: remove 'd'", i);
        if (read_key(&reader, &jwks->keys[jwks->count]))
            jwks->has_secrets |= jwks->keys[jwks->count++].key == NULL;
        else if (jwks->skipped.size == 0 && !slice_equal(text_of(key, "use"), SLICE("enc")))
            jwks->skipped = arena_printf(&jwks->arena, "keys[%zu]: %s", i, reader.problem);
    }
    ERR_clear_error();
    if (jwks->count > 0)
        return GW_OK;
    if (jwks->skipped.size == 0)
        return error_set(err, GW_INVALID, "the JWKS has no signature key");
    return error_set(err, GW_INVALID, "the JWKS has no usable key: %.*s",
                     SLICE_ARG(jwks->skipped));
}

enum result jwks_from_json(struct slice text, struct jwks **ret_jwks, struct error *err)
{
    static uint64_t ids; /* atomic */
    json_error_t where;

    if (text.size > JWKS_BYTES_MAX)
        return error_set(err, GW_INVALID, "the JWKS is larger than 1 MiB");
    const bool has_mark = slice_starts_with(text, SLICE("\xef\xbb\xbf"));
    if (has_mark) /* RFC 8259 §8.1 lets a parser ignore a byte order mark */
        text = slice_from(text, 3);
    json_t *root = json_loadb(text.data == NULL ? "" : text.data, text.size,
                              JSON_REJECT_DUPLICATES, &where);
    if (root == NULL)
        /* The parser's message is left out, because it may quote a secret. */
        return error_set(err, GW_INVALID, "invalid JSON at line %d, column %d", where.line,
                         where.column);
    struct jwks *jwks = calloc(1, sizeof *jwks);
    enum result result = GW_NO_MEMORY;
    if (jwks != NULL) {
        jwks->references = 1;
        jwks->is_irregular = has_mark;
        jwks->id = __atomic_add_fetch(&ids, 1, __ATOMIC_RELAXED);
        arena_init(&jwks->arena, 0, 0);
        result = read_keys(jwks, root, err);
    } else {
        error_set(err, GW_NO_MEMORY, "read a JWKS");
    }
    json_decref(root);
    if (result == GW_OK)
        *ret_jwks = jwks;
    else
        jwks_unref(jwks);
    return result;
}

struct jwks *jwks_ref(struct jwks *jwks)
{
    if (jwks != NULL)
        __atomic_add_fetch(&jwks->references, 1, __ATOMIC_RELAXED);
    return jwks;
}

void jwks_unref(struct jwks *jwks)
{
    if (jwks == NULL || __atomic_sub_fetch(&jwks->references, 1, __ATOMIC_ACQ_REL) > 0)
        return;
    for (size_t i = 0; i < jwks->count; i++) {
        EVP_PKEY_free(jwks->keys[i].key);
        random_wipe((void *)(uintptr_t)jwks->keys[i].secret.data,
                    jwks->keys[i].secret.size);
    }
    arena_deinit(&jwks->arena);
    free(jwks);
}
