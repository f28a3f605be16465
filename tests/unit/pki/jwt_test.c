/* JWT verification: each algorithm, and the known attacks that bypass the signature. */
#include "tests/unit/pki/issuer.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define ALL    ((1u << JWT_ALGORITHM_COUNT) - 1)
#define NOW_MS 1700000000000u
#define PAYLOAD               \
    "{\"iss\":\"https:\\/\\/" \
    "id\",\"aud\":[\"shop\",\"b\"],\"exp\":1700000100,\"sub\":\"ann\"}"

static struct issuer issuer;
static struct jwks *keys, *secrets;
static struct arena arena;
static const struct slice audience[] = {{"x", 1}, {"shop", 4}};
static const struct jwt_rules rules = {{"https://id", 10}, audience, 2, 0};

static int start(void **state)
{
    struct error err;
    (void)state;
    issuer_init(&issuer);
    arena_init(&arena, 0, 0);
    assert_int_equal(jwks_from_json(slice_from_string(issuer.jwks), &keys, &err), GW_OK);
    assert_int_equal(jwks_from_json(slice_from_string(issuer.secret_jwks), &secrets, &err),
                     GW_OK);
    assert_int_equal(keys->count, 3);
    assert_true(secrets->has_secrets && !keys->has_secrets);
    return 0;
}

static int end(void **state)
{
    (void)state;
    jwks_unref(keys);
    jwks_unref(secrets);
    arena_deinit(&arena);
    issuer_deinit(&issuer);
    return 0;
}

static enum jwt_result judge(const char *token, const struct jwks *with)
{
    struct jwt jwt;
    arena_reset(&arena);
    enum jwt_result result = jwt_read(slice_from_string(token), &arena, &jwt);
    if (result == JWT_OK)
        result = jwt_verify(&jwt, with, ALL, NULL);
    if (result == JWT_OK)
        result = jwt_read_claims(&jwt, &arena);
    return result == JWT_OK ? jwt_check(&jwt, &rules, NOW_MS) : result;
}

static enum jwt_result judge_and_free(char *token)
{
    enum jwt_result result = judge(token, keys);
    free(token);
    return result;
}

static char *by_rsa(const char *header, const char *payload)
{
    return issuer_token(issuer.rsa, SLICE(""), EVP_sha256(), false, header, payload);
}

static void each_algorithm_is_verified(void **state)
{
    const struct {
        EVP_PKEY *key;
        const EVP_MD *digest;
        bool is_pss;
        const char *header;
    } all[] = {
        {issuer.rsa, EVP_sha256(), false, "{\"alg\":\"RS256\",\"kid\":\"rsa\"}"},
        {issuer.rsa, EVP_sha384(), false, "{\"alg\":\"RS384\"}"},
        {issuer.rsa, EVP_sha512(), false, "{\"alg\":\"RS512\"}"},
        {issuer.rsa, EVP_sha256(), true, "{\"alg\":\"PS256\",\"typ\":\"JWT\"}"},
        {issuer.rsa, EVP_sha384(), true, "{\"alg\":\"PS384\"}"},
        {issuer.rsa, EVP_sha512(), true, "{\"alg\":\"PS512\"}"},
        {issuer.ec, EVP_sha256(), false, "{\"alg\":\"ES256\",\"kid\":\"ec\"}"},
        {issuer.ed, NULL, false, "{\"alg\":\"EdDSA\",\"kid\":\"ed\"}"},
    };
    (void)state;
    for (size_t i = 0; i < sizeof all / sizeof *all; i++) {
        char *token = issuer_token(all[i].key, SLICE(""), all[i].digest, all[i].is_pss,
                                   all[i].header, PAYLOAD);
        assert_int_equal(judge(token, keys), JWT_OK);
        /* One other bit, anywhere, and it is nothing. */
        size_t size = strlen(token);
        for (size_t at = 0; at < size; at += 7) {
            char c = token[at];
            token[at] = c == 'A' ? 'B' : 'A';
            assert_true(c == token[at] || judge(token, keys) != JWT_OK);
            token[at] = c;
        }
        free(token);
    }
    char *token = issuer_token(NULL, SLICE(ISSUER_SECRET), NULL, false,
                               "{\"alg\":\"HS256\"}", PAYLOAD);
    assert_int_equal(judge(token, secrets), JWT_OK);
    free(token);
}

static void no_algorithm_is_none(void **state)
{
    static const char *const names[] = {"none",  "None",  "NONE",  "nOnE", "",
                                        "HS512", "RS257", "rs256", NULL};
    char header[64];
    (void)state;
    for (int i = 0; names[i] != NULL; i++) {
        snprintf(header, sizeof header, "{\"alg\":\"%s\",\"kid\":\"rsa\"}", names[i]);
        assert_int_equal(
            judge_and_free(issuer_token(NULL, SLICE(""), NULL, false, header, PAYLOAD)),
            JWT_BAD_ALGORITHM);
    }
    assert_int_equal(judge_and_free(by_rsa("{\"kid\":\"rsa\"}", PAYLOAD)), JWT_MALFORMED);
    /* A good header, and nothing behind the last dot. */
    assert_int_equal(
        judge_and_free(issuer_token(NULL, SLICE(""), NULL, false,
                                    "{\"alg\":\"RS256\",\"kid\":\"rsa\"}", PAYLOAD)),
        JWT_BAD_SIGNATURE);
}

/* CVE-2015-9235: a public key must not be accepted as an HMAC secret. */
static void a_public_key_is_no_secret(void **state)
{
    BIO *bio = BIO_new(BIO_s_mem());
    char *pem;
    (void)state;
    PEM_write_bio_PUBKEY(bio, issuer.rsa);
    long size = BIO_get_mem_data(bio, &pem);
    const struct slice secrets_of_all[] = {slice_of(pem, (size_t)size),
                                           slice_of(pem, (size_t)size - 1),
                                           slice_from_string(issuer.jwks)};
    for (size_t i = 0; i < 3; i++) {
        assert_int_equal(
            judge_and_free(issuer_token(NULL, secrets_of_all[i], NULL, false,
                                        "{\"alg\":\"HS256\",\"kid\":\"rsa\"}", PAYLOAD)),
            JWT_UNKNOWN_KEY);
        assert_int_equal(judge_and_free(issuer_token(NULL, secrets_of_all[i], NULL, false,
                                                     "{\"alg\":\"HS256\"}", PAYLOAD)),
                         JWT_UNKNOWN_KEY);
    }
    BIO_free(bio);
}

static void a_token_does_not_choose_its_key(void **state)
{
    static const char *const headers[] = {
        "{\"alg\":\"RS256\",\"kid\":\"../../dev/null\"}",
        "{\"alg\":\"RS256\",\"kid\":\"' or 1=1 --\"}",
        "{\"alg\":\"RS256\",\"kid\":\"ec\"}",
        "{\"alg\":\"RS256\",\"kid\":\"RSA\"}",
        "{\"alg\":\"RS256\",\"kid\":\"rsa \"}",
        NULL,
    };
    struct issuer other;
    char header[4500], kid[10241];
    (void)state;
    for (int i = 0; headers[i] != NULL; i++)
        assert_int_equal(judge_and_free(by_rsa(headers[i], PAYLOAD)), JWT_UNKNOWN_KEY);
    assert_int_equal(
        judge_and_free(by_rsa("{\"alg\":\"RS256\",\"kid\":\"rsa\\u0000\"}", PAYLOAD)),
        JWT_MALFORMED);
    assert_int_equal(
        judge_and_free(by_rsa("{\"alg\":\"RS256\",\"kid\":[\"rsa\"]}", PAYLOAD)),
        JWT_MALFORMED);
    memset(kid, 'k', sizeof kid);
    kid[4000] = '\0';
    snprintf(header, sizeof header, "{\"alg\":\"RS256\",\"kid\":\"%s\"}", kid);
    assert_int_equal(judge_and_free(by_rsa(header, PAYLOAD)), JWT_UNKNOWN_KEY);
    /* It brings the key that it was signed with. */
    issuer_init(&other);
    struct slice own = slice_from_string(strchr(other.jwks, '[') + 1);
    own.size = slice_find_byte(own, '}') + 1;
    snprintf(header, sizeof header,
             "{\"alg\":\"RS256\",\"kid\":\"rsa\",\"jku\":\"https://evil\",\"x5u\":\"https:/"
             "/evil\","
             "\"jwk\":%.*s}",
             SLICE_ARG(own));
    char *token = issuer_token(other.rsa, SLICE(""), EVP_sha256(), false, header, PAYLOAD);
    assert_int_equal(judge_and_free(token), JWT_BAD_SIGNATURE);
    issuer_deinit(&other);
    assert_int_equal(judge_and_free(by_rsa(
                         "{\"alg\":\"RS256\",\"crit\":[\"b64\"],\"b64\":false}", PAYLOAD)),
                     JWT_CRITICAL);
}

/* CVE-2022-21449: zeros fit every text. */
static void zeros_are_no_signature(void **state)
{
    struct buffer text;
    static const char zeros[66];
    static const size_t sizes[] = {64, 63, 65, 0, 1, 32};
    (void)state;
    for (size_t i = 0; i < sizeof sizes / sizeof *sizes; i++) {
        buffer_init(&text, 0);
        base64url_encode(&text, SLICE("{\"alg\":\"ES256\"}"));
        buffer_append_byte(&text, '.');
        base64url_encode(&text, SLICE(PAYLOAD));
        buffer_append_byte(&text, '.');
        base64url_encode(&text, slice_of(zeros, sizes[i]));
        buffer_append_byte(&text, '\0');
        assert_int_equal(judge(text.data, keys), JWT_BAD_SIGNATURE);
        buffer_deinit(&text);
    }
}

static void what_it_says_has_to_fit(void **state)
{
#define SAYS(exp, iss, aud) "{\"exp\":" exp ",\"iss\":" iss ",\"aud\":" aud "}"
    static const struct {
        const char *payload;
        enum jwt_result result;
    } all[] = {
        {SAYS("1700000001", "\"https://id\"", "\"shop\""), JWT_OK},
        {SAYS("1700000001.9", "\"https://id\"", "[\"a\",\"shop\"]"), JWT_OK},
        {SAYS("9223372036854775807", "\"https://id\"", "\"shop\""), JWT_OK},
        {SAYS("1700000000", "\"https://id\"", "\"shop\""), JWT_EXPIRED},
        {SAYS("-1", "\"https://id\"", "\"shop\""), JWT_EXPIRED},
        {SAYS("1e99", "\"https://id\"", "\"shop\""), JWT_EXPIRED},
        {SAYS("99999999999999999999999", "\"https://id\"", "\"shop\""), JWT_EXPIRED},
        {SAYS("\"1700000001\"", "\"https://id\"", "\"shop\""), JWT_EXPIRED},
        {SAYS("null", "\"https://id\"", "\"shop\""), JWT_EXPIRED},
        {"{\"iss\":\"https://id\",\"aud\":\"shop\"}", JWT_EXPIRED},
        {SAYS("1700000001", "\"https://id/\"", "\"shop\""), JWT_WRONG_ISSUER},
        {SAYS("1700000001", "[\"https://id\"]", "\"shop\""), JWT_WRONG_ISSUER},
        {"{\"exp\":1700000001,\"aud\":\"shop\"}", JWT_WRONG_ISSUER},
        {SAYS("1700000001", "\"https://id\"", "\"shops\""), JWT_WRONG_AUDIENCE},
        {SAYS("1700000001", "\"https://id\"", "{\"shop\":1}"), JWT_WRONG_AUDIENCE},
        {SAYS("1700000001", "\"https://id\"", "[]"), JWT_WRONG_AUDIENCE},
        {"{\"exp\":1700000001,\"iss\":\"https://id\"}", JWT_WRONG_AUDIENCE},
        {"{\"exp\":1700000001,\"iss\":\"https://id\",\"aud\":\"shop\",\"nbf\":1700000001}",
         JWT_TOO_EARLY},
        {"{\"exp\":1700000001,\"iss\":\"https://id\",\"aud\":\"shop\",\"nbf\":\"0\"}",
         JWT_TOO_EARLY},
        {"{\"exp\":1,\"iss\":\"https://id\",\"aud\":\"shop\",\"exp\":1700000001}",
         JWT_MALFORMED},
        {"{\"exp\":1,\"iss\":\"https://id\",\"aud\":\"shop\",\"\\u0065xp\":1700000001}",
         JWT_MALFORMED},
        {"[]", JWT_MALFORMED},
        {"", JWT_MALFORMED},
        {"{\"exp\":1700000001", JWT_MALFORMED},
    };
    (void)state;
    for (size_t i = 0; i < sizeof all / sizeof *all; i++) {
        enum jwt_result result =
            judge_and_free(by_rsa("{\"alg\":\"RS256\",\"kid\":\"rsa\"}", all[i].payload));
        if (result != all[i].result)
            fail_msg("%s: %d, not %d", all[i].payload, (int)result, (int)all[i].result);
    }
}

static void leeway_goes_both_ways(void **state)
{
    const struct jwt_rules late = {{"https://id", 10}, NULL, 0, 5000};
    struct jwt jwt;
    char *token = by_rsa("{\"alg\":\"RS256\"}",
                         "{\"exp\":1700000000,\"iss\":\"https://id\",\"nbf\":1699999990}");
    (void)state;
    arena_reset(&arena);
    assert_int_equal(jwt_read(slice_from_string(token), &arena, &jwt), JWT_OK);
    assert_int_equal(jwt_read_claims(&jwt, &arena), JWT_OK);
    assert_int_equal(jwt_check(&jwt, &late, NOW_MS + 4999), JWT_OK);
    assert_int_equal(jwt_check(&jwt, &late, NOW_MS + 5000), JWT_EXPIRED);
    assert_int_equal(jwt_check(&jwt, &late, NOW_MS - 15000), JWT_OK);
    assert_int_equal(jwt_check(&jwt, &late, NOW_MS - 15001), JWT_TOO_EARLY);
    free(token);
}

static void what_is_no_token_is_refused(void **state)
{
    static const char *const all[] = {"",
                                      ".",
                                      "..",
                                      "a.b",
                                      "a..c",
                                      ".b.c",
                                      "e30.e30.",
                                      "e30.e30.e30.e30",
                                      "e3 0.e30.AAAA",
                                      "e30=.e30.AAAA",
                                      "e31.e30.AAAA",
                                      NULL};
    char *large = malloc(20000);
    (void)state;
    for (int i = 0; all[i] != NULL; i++)
        assert_int_equal(judge(all[i], keys), JWT_MALFORMED);
    memset(large, 'A', 19999);
    large[19999] = '\0';
    large[100] = large[200] = '.';
    assert_int_equal(judge(large, keys), JWT_TOO_LARGE);
    free(large);
}

static void only_what_is_allowed_counts(void **state)
{
    struct jwt jwt;
    char *token = by_rsa("{\"alg\":\"RS256\",\"kid\":\"rsa\"}", PAYLOAD);
    (void)state;
    arena_reset(&arena);
    assert_int_equal(jwt_read(slice_from_string(token), &arena, &jwt), JWT_OK);
    assert_int_equal(jwt_verify(&jwt, keys, ALL & ~(1u << JWT_RS256), NULL),
                     JWT_BAD_ALGORITHM);
    free(token);
}

static void sets_without_a_good_key_are_refused(void **state)
{
    static const char *const all[] = {
        "",
        "[]",
        "{}",
        "{\"keys\":{}}",
        "{\"keys\":[]}",
        "{\"keys\":[1,\"a\",null]}",
        "{\"keys\":[{\"kty\":\"RSA\",\"n\":\"AQAB\",\"e\":\"AQAB\"}]}", /* small */
        "{\"keys\":[{\"kty\":\"oct\",\"k\":\"c2hvcnQ\"}]}",
        "{\"keys\":[{\"kty\":\"EC\",\"crv\":\"P-256\","
        "\"x\":\"AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA\","
        "\"y\":\"AAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAAA\"}]}", /* not on the curve */
        "{\"keys\":[{\"kty\":\"oct\",\"d\":\"x\"}]}",
        "{\"keys\":[],\"keys\":[]}",
        NULL};
    struct jwks *jwks;
    struct error err;
    (void)state;
    for (int i = 0; all[i] != NULL; i++)
        if (jwks_from_json(slice_from_string(all[i]), &jwks, &err) == GW_OK)
            fail_msg("taken: %s", all[i]);
}

static enum jwt_result judge_with_members(unsigned count, bool in_header, const char *last)
{
    struct buffer text;

    buffer_init(&text, 0);
    buffer_append_byte(&text, '{');
    for (unsigned i = 0; i < count; i++)
        buffer_printf(&text, "\"%x\":1,", i);
    buffer_printf(&text, "%s%s", last, in_header ? "\"alg\":\"RS256\"}" : &PAYLOAD[1]);
    buffer_append_byte(&text, '\0');
    char *token =
        in_header ? by_rsa(text.data, PAYLOAD) : by_rsa("{\"alg\":\"RS256\"}", text.data);
    buffer_deinit(&text);
    return judge_and_free(token);
}

static void only_the_size_limits_the_number_of_claims(void **state)
{
    (void)state;
    for (int in_header = 0; in_header < 2; in_header++) {
        assert_int_equal(judge_with_members(129, in_header, ""), JWT_OK);
        assert_int_equal(judge_with_members(1400, in_header, ""), JWT_OK);
        assert_int_equal(judge_with_members(1400, in_header, "\"\\u0061\":2,"),
                         JWT_MALFORMED);
        assert_int_equal(judge_with_members(1700, in_header, ""), JWT_TOO_LARGE);
    }
}

/* Appends a parameter of the key in padded standard base64, with leading zeros. */
static void append_irregular(struct buffer *out, const char *name, const EVP_PKEY *key,
                             const char *parameter, int size)
{
    unsigned char bytes[2048];
    BIGNUM *number = NULL;

    assert_int_equal(EVP_PKEY_get_bn_param(key, parameter, &number), 1);
    assert_int_equal(BN_bn2binpad(number, bytes, size), size);
    BN_free(number);
    buffer_printf(out, ",\"%s\":\"", name);
    base64_encode(out, slice_of(bytes, (size_t)size));
    buffer_append_byte(out, '"');
}

static void irregular_encodings_of_a_key_are_accepted(void **state)
{
    struct buffer text;
    struct jwks *jwks;
    struct error err;
    (void)state;
    buffer_init(&text, 0);
    buffer_printf(&text, "\xef\xbb\xbf{\"keys\":[{\"kty\":\"RSA\",\"key_ops\":[]");
    append_irregular(&text, "n", issuer.rsa, "n", 1100);
    append_irregular(&text, "e", issuer.rsa, "e", 10);
    buffer_printf(&text, "},{\"kty\":\"EC\",\"crv\":\"P-256\"");
    append_irregular(&text, "x", issuer.ec, "qx", 33);
    append_irregular(&text, "y", issuer.ec, "qy", 32);
    buffer_printf(&text, "},{\"use\":\"enc\"},{\"key_ops\":[\"encrypt\"]}]}");
    assert_int_equal(jwks_from_json(buffer_slice(&text), &jwks, &err), GW_OK);
    assert_int_equal(jwks->count, 2);
    assert_int_equal(EVP_PKEY_eq(jwks->keys[0].key, issuer.rsa), 1);
    assert_int_equal(EVP_PKEY_eq(jwks->keys[1].key, issuer.ec), 1);
    assert_string_equal(jwks->skipped.data, "keys[3]: 'key_ops' does not include 'verify'");
    jwks_unref(jwks);
    buffer_deinit(&text);
}

static enum result parse_copies(const char *key, unsigned count, struct error *err)
{
    struct buffer text;
    struct jwks *jwks = NULL;

    buffer_init(&text, 0);
    for (unsigned i = 0; i < count; i++)
        buffer_printf(&text, "%s{%s}", i == 0 ? "{\"keys\":[" : ",", key);
    buffer_printf(&text, "]}");
    const enum result result = jwks_from_json(buffer_slice(&text), &jwks, err);
    jwks_unref(jwks);
    buffer_deinit(&text);
    return result;
}

#define ED25519                                                  \
    "\"kty\":\"OKP\",\"crv\":\"Ed25519\",\"x\":\"11qYAYKxCrfVS_" \
    "7TyWQHOg7hcvPapiMlrwIaaPcHURo=\""

static void a_rejected_key_set_names_the_cause(void **state)
{
    static const char *const cases[][2] = {
        {"\"kty\":\"RSA\",\"n\":\"AQAB\",\"e\":\"AQAB\"", "fewer than 2048 bits"},
        {"\"kty\":\"RSA\",\"n\":\"A!AB\",\"e\":\"AQAB\"", "not base64url"},
        {"\"kty\":\"EC\",\"crv\":\"P-256\",\"x\":\"AQ\",\"y\":\"AQ\"",
         "not a valid public key"},
        {"\"kty\":\"OKP\",\"crv\":\"Ed448\"", "unsupported 'kty' or 'crv'"},
        {ED25519 ",\"alg\":\"RS256\"", "'alg'"},
        {ED25519 ",\"use\":\"enc\"", "no signature key"}};
    struct error err;
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        assert_int_equal(parse_copies(cases[i][0], 1, &err), GW_INVALID);
        assert_non_null(strstr(err.text, cases[i][1]));
    }
    assert_int_equal(parse_copies(ED25519, 1000, &err), GW_OK);
    assert_int_equal(parse_copies(ED25519, 1001, &err), GW_INVALID);
    assert_string_equal(err.text, "the JWKS has 1001 keys: the limit is 1000");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_algorithm_is_verified),
        cmocka_unit_test(no_algorithm_is_none),
        cmocka_unit_test(a_public_key_is_no_secret),
        cmocka_unit_test(a_token_does_not_choose_its_key),
        cmocka_unit_test(zeros_are_no_signature),
        cmocka_unit_test(what_it_says_has_to_fit),
        cmocka_unit_test(leeway_goes_both_ways),
        cmocka_unit_test(what_is_no_token_is_refused),
        cmocka_unit_test(only_what_is_allowed_counts),
        cmocka_unit_test(only_the_size_limits_the_number_of_claims),
        cmocka_unit_test(irregular_encodings_of_a_key_are_accepted),
        cmocka_unit_test(a_rejected_key_set_names_the_cause),
        cmocka_unit_test(sets_without_a_good_key_are_refused),
    };
    return cmocka_run_group_tests(tests, start, end);
}
