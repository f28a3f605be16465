/* Fuzzes the JWKS parser: every accepted key fits an algorithm, and none accepts a token
 * without a valid signature. */
#include "pki/jwt.h"

#include "tests/fuzz/fuzz.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static const char *const tokens[] = {"eyJhbGciOiJSUzI1NiJ9.e30.AAAA", /* RS256 */
                                         "eyJhbGciOiJFUzI1NiJ9.e30.AAAA", /* ES256 */
                                         "eyJhbGciOiJFZERTQSJ9.e30.AAAA", /* EdDSA */
                                         "eyJhbGciOiJIUzI1NiJ9.e30.AAAA" /* HS256 */};
    struct jwks *jwks = NULL;
    struct error err;
    struct arena arena;
    char *copy = exact_copy(data, size);

    arena_init(&arena, 0, 0);
    if (jwks_from_json(slice_of(copy, size), &jwks, &err) == GW_OK) {
        CHECK(jwks->count > 0 && jwks->count <= JWKS_KEYS_MAX);
        for (size_t i = 0; i < jwks->count; i++)
            CHECK(jwks->keys[i].algorithms != 0 &&
                  (jwks->keys[i].key == NULL) != (jwks->keys[i].secret.size == 0));
        for (size_t i = 0; i < sizeof tokens / sizeof *tokens; i++) {
            struct jwt jwt;
            CHECK(jwt_read(slice_from_string(tokens[i]), &arena, &jwt) == JWT_OK);
            CHECK(jwt_verify(&jwt, jwks, UINT32_MAX, NULL) != JWT_OK);
        }
    } else {
        CHECK(err.text[0] != '\0');
    }
    jwks_unref(jwks);
    arena_deinit(&arena);
    free(copy);
    return 0;
}
