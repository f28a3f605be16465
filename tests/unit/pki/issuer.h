/* A JWT issuer for tests: keys of each type, their JWKS, and valid or invalid tokens
 * with any claims. */
#ifndef GW_TESTS_UNIT_PKI_ISSUER_H
#define GW_TESTS_UNIT_PKI_ISSUER_H

#include "pki/base64.h"
#include "pki/jwt.h"

#include <openssl/core_names.h>
#include <openssl/ec.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>
#include <stdio.h>
#include <stdlib.h>

#define ISSUER_SECRET "0123456789abcdef0123456789abcdef"

struct issuer {
    EVP_PKEY *rsa, *ec, *ed;
    char jwks[4096];       /* kids "rsa", "ec", "ed" */
    char secret_jwks[256]; /* kid "oct" */
};

/* Writes `around`, with its star replaced by the bytes in base64. */
static void issuer_put(char *out, size_t size, const char *around, const void *bytes,
                       size_t count)
{
    struct buffer text;
    buffer_init(&text, 0);
    base64url_encode(&text, slice_of(bytes, count));
    buffer_append_byte(&text, '\0');
    const char *star = strchr(around, '*');
    size_t used = strlen(out);
    snprintf(out + used, size - used, "%.*s%s%s", (int)(star - around), around, text.data,
             star + 1);
    buffer_deinit(&text);
}

static void issuer_put_number(struct issuer *issuer, const char *around, const char *name)
{
    BIGNUM *number = NULL;
    unsigned char bytes[600];
    EVP_PKEY_get_bn_param(issuer->rsa, name, &number);
    int size = BN_bn2bin(number, bytes);
    issuer_put(issuer->jwks, sizeof issuer->jwks, around, bytes, (size_t)size);
    BN_free(number);
}

static void issuer_init(struct issuer *issuer)
{
    unsigned char point[80];
    size_t size = 0;
    memset(issuer, 0, sizeof *issuer);
    issuer->rsa = EVP_RSA_gen(2048);
    issuer->ec = EVP_EC_gen("P-256");
    issuer->ed = EVP_PKEY_Q_keygen(NULL, NULL, "ED25519");
    snprintf(issuer->jwks, sizeof issuer->jwks,
             "{\"keys\":[{\"kty\":\"RSA\",\"kid\":\"rsa\",");
    issuer_put_number(issuer, "\"n\":\"*\",", OSSL_PKEY_PARAM_RSA_N);
    issuer_put_number(issuer, "\"e\":\"*\"},", OSSL_PKEY_PARAM_RSA_E);
    EVP_PKEY_get_octet_string_param(issuer->ec, OSSL_PKEY_PARAM_PUB_KEY, point,
                                    sizeof point, &size);
    issuer_put(issuer->jwks, sizeof issuer->jwks,
               "{\"kty\":\"EC\",\"crv\":\"P-256\",\"kid\":\"ec\",\"x\":\"*\",", point + 1,
               32);
    issuer_put(issuer->jwks, sizeof issuer->jwks, "\"y\":\"*\"},", point + 33, 32);
    size = sizeof point;
    EVP_PKEY_get_raw_public_key(issuer->ed, point, &size);
    issuer_put(issuer->jwks, sizeof issuer->jwks,
               "{\"kty\":\"OKP\",\"crv\":\"Ed25519\",\"kid\":\"ed\",\"x\":\"*\"}]}", point,
               size);
    issuer_put(issuer->secret_jwks, sizeof issuer->secret_jwks,
               "{\"keys\":[{\"kty\":\"oct\",\"kid\":\"oct\",\"k\":\"*\"}]}", ISSUER_SECRET,
               32);
}

static void issuer_deinit(struct issuer *issuer)
{
    EVP_PKEY_free(issuer->rsa);
    EVP_PKEY_free(issuer->ec);
    EVP_PKEY_free(issuer->ed);
}

/* Converts a DER signature to the concatenation of r and s. */
static size_t issuer_flat(unsigned char *signature, size_t size)
{
    const unsigned char *at = signature;
    unsigned char flat[64];
    ECDSA_SIG *parts = d2i_ECDSA_SIG(NULL, &at, (long)size);
    BN_bn2binpad(ECDSA_SIG_get0_r(parts), flat, 32);
    BN_bn2binpad(ECDSA_SIG_get0_s(parts), flat + 32, 32);
    ECDSA_SIG_free(parts);
    memcpy(signature, flat, sizeof flat);
    return sizeof flat;
}

/* Signs with `key`, or else with an HMAC of `secret`. With neither, the token is
 * unsigned. The caller frees it. */
static __attribute__((unused)) char *issuer_token(EVP_PKEY *key, struct slice secret,
                                                  const EVP_MD *digest, bool is_pss,
                                                  const char *header, const char *payload)
{
    struct buffer text;
    unsigned char signature[1024];
    size_t size = sizeof signature;
    buffer_init(&text, 0);
    base64url_encode(&text, slice_from_string(header));
    buffer_append_byte(&text, '.');
    base64url_encode(&text, slice_from_string(payload));
    if (key != NULL) {
        EVP_MD_CTX *context = EVP_MD_CTX_new();
        EVP_PKEY_CTX *options;
        EVP_DigestSignInit(context, &options, digest, NULL, key);
        if (is_pss) {
            EVP_PKEY_CTX_set_rsa_padding(options, RSA_PKCS1_PSS_PADDING);
            EVP_PKEY_CTX_set_rsa_pss_saltlen(options, RSA_PSS_SALTLEN_DIGEST);
        }
        EVP_DigestSign(context, signature, &size, (const unsigned char *)text.data,
                       text.size);
        EVP_MD_CTX_free(context);
        if (EVP_PKEY_is_a(key, "EC"))
            size = issuer_flat(signature, size);
    } else if (secret.size > 0) {
        EVP_Q_mac(NULL, "HMAC", NULL, "SHA256", NULL, secret.data, secret.size,
                  (const unsigned char *)text.data, text.size, signature, sizeof signature,
                  &size);
    } else {
        size = 0;
    }
    buffer_append_byte(&text, '.');
    base64url_encode(&text, slice_of(signature, size));
    buffer_append_byte(&text, '\0');
    return buffer_take(&text, &size);
}

#endif
