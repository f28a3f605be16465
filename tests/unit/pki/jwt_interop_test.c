/* Tokens that PyJWT signed, and claims as identity providers nest them. */
#include "pki/base64.h"
#include "pki/jwt.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define ALL ((1u << JWT_ALGORITHM_COUNT) - 1)

/* P-384, P-521 with a short x, P-256, and three keys that are of no use for signatures. */
static const char key_set[] =
    "{\"keys\":[{\"kty\":\"EC\",\"crv\":\"P-384\",\"x\":\"c3-Tuu3yqLkMZMKx_DMCwFwZjzeMwH"
    "fi1y233p0j466iofrDPgBtaLGBIE4u6vwk\",\"y\":\"9DfgXgjp3UZ5CQKl-s1EskYQFme7Z"
    "spAHRFeDFUlbGIZk_itf0qDW3PIvM9hTrcZ\"},{\"kty\":\"EC\",\"crv\":\"P-521\",\"x\":\"T"
    "r5P70nkgMbP0yJLBeJXLiUaqI08HC7ifD7pDIYyU8fdICMx5lFFWsYugXWvZ-t5U0MkSqf"
    "mkZGWEDBcIOQVIZ8\",\"y\":\"f8XCyU2pAPRCHsliR8UEEzCsWv99Jes_uQ_QPBoRIiga8zH"
    "k06BPZTKqv-SUkDTh4NE4Qa2D26NVLkO_ZmNzK2s\"},{\"kty\":\"EC\",\"crv\":\"P-256\",\""
    "x\":\"hZuJdoNU0V5zYZftV4aM41G6y2Oy0aLYM88HBOceV0Q\",\"y\":\"eg-gTN0kWOXccvjW"
    "fncqzXXCIgcGzCwdwRchvkCNndU\"},{\"kty\":\"EC\",\"crv\":\"P-384\",\"x\":\"c3-Tuu3yq"
    "LkMZMKx_DMCwFwZjzeMwHfi1y233p0j466iofrDPgBtaLGBIE4u6vwk\",\"y\":\"9DfgXgjp"
    "3UZ5CQKl-s1EskYQFme7ZspAHRFeDFUlbGIZk_itf0qDW3PIvM9hTrcZ\",\"use\":\"enc\","
    "\"alg\":\"ECDH-ES\"},{\"kty\":\"AKP\",\"pub\":\"AAAA\"},{\"kty\":\"EC\",\"crv\":"
    "\"secp256"
    "k1\",\"x\":\"AA\",\"y\":\"AA\"}]}";
static const char es384[] =
    "eyJhbGciOiJFUzM4NCIsInR5cCI6IkpXVCJ9.eyJpc3MiOiJzaFx1MDBmNnAifQ.twdkbh"
    "yBoo8E5PaV3HKpHlCfcWpQKARUqt5ZJGmHenhsT51Cg6OJad1ije6V06Fp2mlSFsGpzKmy"
    "qhRNFogyUZk8NYozdEEPLDEiHbZ6kjA7gQf7N1bzXXkQnlheWPei";
static const char es512[] =
    "eyJhbGciOiJFUzUxMiIsInR5cCI6IkpXVCJ9.eyJpc3MiOiJzaFx1MDBmNnAifQ.Ab5P2Y"
    "j1sC4tzSlUu5ZSzhKS1YTlgm4OJhLsnjzJ407pkrnhUEg4qnuN7VnBcVc1M6HklOcWJRkV"
    "4-jZ9WiOcrE9AZvTeQ2GH2ZpqOdfPRrEWcvmXodbgJ9BiTcbkH-e4zpQrioCWs4uaN5Lct"
    "7oSySilehXV-lnxkhtr5tFxQSZTGd3";
/* A correct signature over SHA-384, but by the P-256 key. */
static const char es384_on_p256[] =
    "eyJhbGciOiJFUzM4NCJ9.e30.AAAAAAAAAAAAAAAAAAAAAG7piHRcqx9GRQLRBepnwWbZI"
    "7WPtlyhrueWHIPYrLzdAAAAAAAAAAAAAAAAAAAAAGpetVPQ1Um2-o43X3tvGlbxMrzcLiV"
    "EYCrmbZ6n-RAB";

static struct arena arena;

static int set_up(void **state)
{
    (void)state;
    arena_init(&arena, 0, 0);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    arena_deinit(&arena);
    return 0;
}

static enum jwt_result verify(const char *token, bool is_altered)
{
    struct jwks *keys;
    struct error err;
    struct jwt jwt;

    assert_int_equal(jwks_from_json(slice_from_string(key_set), &keys, &err), GW_OK);
    assert_int_equal(keys->count, 3);
    assert_int_equal(jwt_read(slice_from_string(token), &arena, &jwt), JWT_OK);
    jwt.signed_part.size -= is_altered;
    const enum jwt_result result = jwt_verify(&jwt, keys, ALL, NULL);
    jwks_unref(keys);
    return result;
}

static void es384_and_es512_are_verified(void **state)
{
    (void)state;
    assert_int_equal(verify(es384, false), JWT_OK);
    assert_int_equal(verify(es512, false), JWT_OK);
    assert_int_equal(verify(es384, true), JWT_BAD_SIGNATURE);
    assert_int_equal(verify(es512, true), JWT_BAD_SIGNATURE);
}

static void the_curve_must_fit_the_algorithm(void **state)
{
    (void)state;
    assert_int_equal(verify(es384_on_p256, false), JWT_BAD_SIGNATURE);
}

static struct jwt with_claims(const char *json)
{
    struct buffer text;

    buffer_init(&text, 0);
    base64url_encode(&text, slice_from_string(json));
    struct jwt jwt = {.payload = arena_copy(&arena, buffer_slice(&text))};
    buffer_deinit(&text);
    assert_int_equal(jwt_read_claims(&jwt, &arena), JWT_OK);
    return jwt;
}

static void an_issuer_is_compared_without_its_escapes(void **state)
{
    const struct jwt jwt = with_claims("{\"iss\":\"R\\u0026D\",\"exp\":9}");
    (void)state;
    assert_int_equal(jwt_check(&jwt, &(struct jwt_rules){.issuer = SLICE("R&D")}, 0),
                     JWT_OK);
    assert_int_equal(jwt_check(&jwt, &(struct jwt_rules){.issuer = SLICE("R")}, 0),
                     JWT_WRONG_ISSUER);
}

static void nested_claims_are_found_and_a_literal_name_wins(void **state)
{
    static const char *const cases[][2] = {{"realm.roles", "a,b"},
                                           {"realm.level", "3"},
                                           {"realm.on", "true"},
                                           {"x.y", "literal"},
                                           {"https://e.com/roles", "admin"},
                                           {"https://e.com/app.id", "7"},
                                           {"kubernetes.io.pod.name", "web"},
                                           {"access.my.app.role", "long"},
                                           {"access.my.app.other", "short"},
                                           {"realm.none", NULL},
                                           {"realm.", NULL},
                                           {".realm", NULL},
                                           {"realm.roles.a", NULL},
                                           {"realmroles", NULL}};
    const struct jwt jwt = with_claims(
        "{\"realm\":{\"roles\":[\"a\",\"b\"],\"level\":3,\"on\":true},\"x\":{\"y\":"
        "\"nested\"},\"x"
        ".y\":\"literal\",\"https://e.com/roles\":[\"admin\"],\"https://e.com/app\":{\"id"
        "\":7},\"kubernetes.io\":{\"pod\":{\"name\":\"web\"}},\"access\":{\"my.app\":{"
        "\"role\""
        ":\"long\"},\"my\":{\"app\":{\"role\":\"short\",\"other\":\"short\"}}}}");
    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        const struct json_scan_value *value =
            jwt_claim(&jwt, slice_from_string(cases[i][0]));
        if ((value == NULL) != (cases[i][1] == NULL) ||
            (value != NULL &&
             !slice_equal(jwt_text(value, ',', &arena), slice_from_string(cases[i][1]))))
            fail_msg("wrong value for %s", cases[i][0]);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(es384_and_es512_are_verified),
        cmocka_unit_test(the_curve_must_fit_the_algorithm),
        cmocka_unit_test(an_issuer_is_compared_without_its_escapes),
        cmocka_unit_test(nested_claims_are_found_and_a_literal_name_wins),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
