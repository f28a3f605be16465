/* Fuzzes JWT verification: no forged token is accepted, JSON that we accept is also
 * valid for jansson, and its strings are valid. The first byte selects whether the rest
 * is a whole token, or a bare payload or header, which base64 would hide from the
 * fuzzer. */
#include "pki/jwt.h"

#include "pki/base64.h"
#include "tests/fuzz/fuzz.h"

#include <jansson.h>

/* P-256 and Ed25519 public keys. The fuzzer does not have the private keys. */
static const char keys[] = "{\"keys\":[{\"kty\":\"EC\",\"crv\":\"P-256\",\"kid\":\"a\","
                           "\"x\":\"f83OJ3D2xF1Bg8vub9tLe1gHMzV76e8Tus9uPHvRVEU\","
                           "\"y\":\"x_FEzRu9m36HLN_tue659LNpXW6pCyStikYjKIWI5a0\"},"
                           "{\"kty\":\"OKP\",\"crv\":\"Ed25519\","
                           "\"x\":\"11qYAYKxCrfVS_7TyWQHOg7hcvPapiMlrwIaaPcHURo\"}]}";

static void check_value(const struct json_scan_value *value, struct arena *arena,
                        unsigned depth)
{
    struct json_scan_value part, name;

    CHECK(depth < 20);
    struct slice text = jwt_text(value, ',', arena);
    CHECK(text.data != NULL && text.size <= value->text.size + 1 && slice_is_utf8(text));
    if (value->type == JSON_SCAN_STRING)
        CHECK(memchr(text.data, '\0', text.size) == NULL);
    for (struct slice rest = value->text;
         value->type == JSON_SCAN_ARRAY && json_scan_item(&rest, &part);)
        check_value(&part, arena, depth + 1);
    for (struct slice rest = value->text;
         value->type == JSON_SCAN_OBJECT && json_scan_member(&rest, &name, &part);)
        check_value(&part, arena, depth + 1);
}

static void fuzz_json(struct slice text, struct arena *arena)
{
    struct json_scan_value value;
    json_error_t error;

    if (!json_scan_text(text, &value))
        return;
    json_t *same = json_loadb(text.data, text.size, JSON_DECODE_ANY, &error);
    CHECK(same != NULL || json_error_code(&error) == json_error_numeric_overflow);
    json_decref(same);
    check_value(&value, arena, 0);
}

static void fuzz_token(struct slice token, const struct jwks *jwks, struct arena *arena)
{
    static const struct slice audience = {"shop", 4};
    const struct jwt_rules rules = {{"https://id", 10}, &audience, 1, 1000};
    struct jwt jwt;

    if (jwt_read(token, arena, &jwt) != JWT_OK)
        return;
    CHECK(jwt.algorithm < JWT_ALGORITHM_COUNT);
    CHECK(jwt_verify(&jwt, jwks, UINT32_MAX, NULL) != JWT_OK);
    if (jwt_read_claims(&jwt, arena) != JWT_OK)
        return;
    jwt_check(&jwt, &rules, 1700000000000u);
    const struct json_scan_value *nested = jwt_claim(&jwt, SLICE("a.a.a"));
    if (nested != NULL)
        jwt_text(nested, ',', arena);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static struct jwks *jwks;
    struct arena arena;
    struct error err;

    if (jwks == NULL)
        CHECK(jwks_from_json(slice_from_string(keys), &jwks, &err) == GW_OK &&
              jwks->count == 2);
    if (size == 0)
        return 0;
    arena_init(&arena, 0, 0);
    char *copy = exact_copy(data + 1, size - 1);
    struct slice text = slice_of(copy, size - 1);
    if (data[0] % 3 == 0) {
        fuzz_token(text, jwks, &arena);
    } else {
        struct buffer token;
        fuzz_json(text, &arena);
        buffer_init(&token, 0);
        base64url_encode(&token, data[0] % 3 == 1 ? SLICE("{\"alg\":\"ES256\"}") : text);
        buffer_append_byte(&token, '.');
        base64url_encode(&token, data[0] % 3 == 1 ? text : SLICE("{}"));
        buffer_append_slice(&token, SLICE(".AAAA"));
        fuzz_token(buffer_slice(&token), jwks, &arena);
        buffer_deinit(&token);
    }
    free(copy);
    arena_deinit(&arena);
    return 0;
}
