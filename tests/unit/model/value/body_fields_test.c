/* Request bodies without a schema table: unknown and mistyped fields are rejected. */
#include "tests/unit/model/fixture.h"

#include "model/value/body_fields.h"

static const struct body_fields form = {
    .fields = {{"kind", BODY_FIELD_TEXT},
               {"to", BODY_FIELD_TEXT | BODY_FIELD_NUMBER},
               {"ca", BODY_FIELD_FLAG},
               {"headers", BODY_FIELD_LIST}},
    .refusal = GW_INVALID,
};

/* The refusal's words; NULL: it is taken. Valid until the next. */
static const char *refusal(const struct body_fields *of, const char *body, enum result code)
{
    static struct error err;
    struct arena arena;

    err = (struct error)ERROR_NONE;
    arena_init(&arena, 4096, 64u << 10);
    const struct value *root = body_fields_read(of, &arena, slice_from_string(body), &err);
    assert_int_equal(root == NULL, err.code != GW_OK);
    if (root == NULL)
        assert_int_equal(err.code, code);
    arena_deinit(&arena);
    return root == NULL ? err.text : NULL;
}

static void check_refused(const char *body, const char *words)
{
    const char *text = refusal(&form, body, GW_INVALID);

    assert_non_null(text);
    assert_string_equal(text, words);
}

static void each_field_is_of_its_kind(void **state)
{
    (void)state;
    check_refused("{\"kind\":[\"route\"]}", "kind: expected a string");
    check_refused("{\"kind\":{}}", "kind: expected a string");
    check_refused("{\"kind\":5}", "kind: expected a string");
    check_refused("{\"kind\":true}", "kind: expected a string");
    check_refused("{\"to\":[3]}", "to: expected a number");
    check_refused("{\"to\":false}", "to: expected a number");
    check_refused("{\"ca\":[true]}", "ca: expected true or false");
    check_refused("{\"ca\":\"true\"}", "ca: expected true or false");
    check_refused("{\"ca\":1}", "ca: expected true or false");
    check_refused("{\"headers\":\"a: b\"}", "headers: expected a list");
}

static void what_is_of_its_kind_is_taken_and_null_is_absent(void **state)
{
    (void)state;
    assert_null(refusal(&form, "{}", GW_OK));
    assert_null(
        refusal(&form, "{\"kind\":\"a\",\"to\":3,\"ca\":false,\"headers\":[1]}", GW_OK));
    assert_null(refusal(&form, "{\"to\":\"3\"}", GW_OK));
    assert_null(refusal(&form, "{\"kind\":null,\"to\":null,\"ca\":null}", GW_OK));
}

static void an_unknown_field_is_named_and_the_known_ones_are_listed(void **state)
{
    (void)state;
    check_refused(
        "{\"kind\":\"a\",\"knd\":\"b\"}",
        "unknown field 'knd' in the body; expected one of: kind, to, ca, headers");
    check_refused("{\"\":null}",
                  "unknown field '' in the body; expected one of: kind, to, ca, headers");
}

static void a_body_is_an_object(void **state)
{
    static const char *const bodies[] = {"[]", "5", "\"kind\"", "null", "true"};

    (void)state;
    for (size_t i = 0; i < sizeof bodies / sizeof bodies[0]; i++)
        check_refused(
            bodies[i],
            "the body must be an object with these fields: kind, to, ca, headers");
    assert_non_null(refusal(&form, "{", GW_MALFORMED));
    assert_non_null(refusal(&form, "{\"to\":1,\"to\":2}", GW_MALFORMED));
}

static void nothing_at_all_is_taken_where_that_means_something(void **state)
{
    struct body_fields optional = form;

    (void)state;
    optional.may_be_missing = true;
    assert_non_null(refusal(&form, "", GW_MALFORMED));
    assert_null(refusal(&optional, "", GW_OK));
    assert_non_null(refusal(&optional, " ", GW_MALFORMED));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_field_is_of_its_kind),
        cmocka_unit_test(what_is_of_its_kind_is_taken_and_null_is_absent),
        cmocka_unit_test(an_unknown_field_is_named_and_the_known_ones_are_listed),
        cmocka_unit_test(a_body_is_an_object),
        cmocka_unit_test(nothing_at_all_is_taken_where_that_means_something),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
