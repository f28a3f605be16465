/* The JSON scanner for request data: accepted input, rejected input and extracted
 * values. */
#include "base/json_scan.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

static void json_is_taken_and_nothing_else(void **state)
{
    static const char *const good[] = {"{}",
                                       " [ ] ",
                                       "0",
                                       "-1.5e+3",
                                       "\"\"",
                                       "true",
                                       "{\"a\":1,\"b\":[1,2,{\"c\":null}]}",
                                       "\"\\u00e9\\ud83d\\ude00\\/\"",
                                       "[[[[[[[[1]]]]]]]]",
                                       NULL};
    static const char *const bad[] = {"",
                                      "{",
                                      "}",
                                      "[1,]",
                                      "[,1]",
                                      "{\"a\"}",
                                      "{\"a\":}",
                                      "{a:1}",
                                      "{\"a\":1,}",
                                      "01",
                                      "1.",
                                      ".5",
                                      "+1",
                                      "1e",
                                      "NaN",
                                      "'a'",
                                      "\"\t\"",
                                      "\"\\x\"",
                                      "\"\\u12\"",
                                      "\"\\ud800\"",
                                      "\"\\udc00\"",
                                      "\"\\ud800\\u0041\"",
                                      "\"\\u0000\"",
                                      "tru",
                                      "1 2",
                                      "{} {}",
                                      "\"a",
                                      "\xff",
                                      "[[[[[[[[[[[[[[[[[1]]]]]]]]]]]]]]]]]",
                                      "[1 2]",
                                      "{\"a\":1 \"b\":2}",
                                      "{\"a\" 1}",
                                      "// a\n1",
                                      NULL};
    struct json_scan_value value;
    (void)state;
    for (int i = 0; good[i] != NULL; i++)
        if (!json_scan_text(slice_from_string(good[i]), &value))
            fail_msg("refused: %s", good[i]);
    for (int i = 0; bad[i] != NULL; i++)
        if (json_scan_text(slice_from_string(bad[i]), &value))
            fail_msg("taken: %s", bad[i]);
}

static void every_cut_is_refused(void **state)
{
    const struct slice whole =
        SLICE("{\"a\\n\":[1.5e3,true,{\"b\":\"\\ud83d\\ude00\"}],\"c\":-2}");
    struct json_scan_value value;
    (void)state;
    for (size_t size = 0; size < whole.size; size++) {
        char *cut = malloc(size + 1); /* for the sanitizer */
        memcpy(cut, whole.data, size);
        assert_false(json_scan_text(slice_of(cut, size), &value));
        free(cut);
    }
    assert_true(json_scan_text(whole, &value));
}

static void members_come_one_by_one(void **state)
{
    struct json_scan_value value, name, part;
    struct arena arena;
    (void)state;
    arena_init(&arena, 0, 0);
    assert_true(json_scan_text(
        SLICE(" { \"a\\/b\" : \"x\\u00e9\\ud83d\\ude00\\n\" , \"list\":[ 1 , \"two\"]}"),
        &value));
    assert_int_equal(value.type, JSON_SCAN_OBJECT);
    struct slice rest = value.text;
    assert_true(json_scan_member(&rest, &name, &part));
    assert_true(slice_equal(json_scan_string(&name, &arena), SLICE("a/b")));
    assert_true(
        slice_equal(json_scan_string(&part, &arena), SLICE("x\xc3\xa9\xf0\x9f\x98\x80\n")));
    assert_true(json_scan_member(&rest, &name, &part));
    assert_true(slice_equal(name.text, SLICE("list")));
    assert_int_equal(part.type, JSON_SCAN_ARRAY);
    struct slice items = part.text;
    assert_true(json_scan_item(&items, &value));
    assert_true(slice_equal(value.text, SLICE("1")));
    assert_true(json_scan_item(&items, &value));
    assert_true(slice_equal(value.text, SLICE("two")));
    assert_false(json_scan_item(&items, &value));
    assert_false(json_scan_member(&rest, &name, &part));
    arena_deinit(&arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(json_is_taken_and_nothing_else),
        cmocka_unit_test(every_cut_is_refused),
        cmocka_unit_test(members_come_one_by_one),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
