/* JSON output: escapes, nesting, depth. */
#include "base/json_write.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static struct buffer buffer;
static struct json_writer writer;

static void expect(const char *json)
{
    assert_false(buffer.failed);
    buffer_append_byte(&buffer, '\0');
    assert_string_equal(buffer.data, json);
    buffer_reset(&buffer);
}

static void expect_text(struct slice value, const char *json)
{
    json_writer_init(&writer, &buffer, false);
    json_write_string(&writer, value);
    expect(json);
}

static void strings_are_escaped(void **state)
{
    (void)state;
    expect_text(SLICE(""), "\"\"");
    expect_text(SLICE("a\"b\\c/"), "\"a\\\"b\\\\c/\"");
    expect_text(SLICE("\n\r\t\b\x01\0z"), "\"\\n\\r\\t\\u0008\\u0001\\u0000z\"");
    expect_text(SLICE("gr\xc3\xbc\xc3\x9f \xe2\x82\xac \xf0\x9f\x98\x80"),
                "\"gr\xc3\xbc\xc3\x9f \xe2\x82\xac \xf0\x9f\x98\x80\"");
}

static void bytes_that_are_no_utf_8_become_the_replacement_character(void **state)
{
#define R "\xef\xbf\xbd"
    (void)state;
    expect_text(SLICE("a\xff"
                      "b"),
                "\"a" R "b\"");
    expect_text(SLICE("\xc3"), "\"" R "\"");                   /* cut short */
    expect_text(SLICE("\xc0\xaf"), "\"" R R "\"");             /* overlong */
    expect_text(SLICE("\xed\xa0\x80"), "\"" R R R "\"");       /* surrogate */
    expect_text(SLICE("\xf4\x90\x80\x80"), "\"" R R R R "\""); /* too high */
    expect_text(SLICE("\x80"
                      "x\xe2\x82"),
                "\"" R "x" R R "\"");
    assert_true(slice_is_utf8(SLICE("\xf4\x8f\xbf\xbf\xed\x9f\xbf")));
    assert_false(slice_is_utf8(SLICE("a\xf5\x80\x80\x80")));
}

static void commas_and_nesting_are_its_business(void **state)
{
    (void)state;
    json_writer_init(&writer, &buffer, false);
    json_write_object(&writer);
    json_write_key(&writer, "a");
    json_write_array(&writer);
    json_write_u64(&writer, UINT64_MAX);
    json_write_i64(&writer, INT64_MIN);
    json_write_object(&writer);
    json_write_object_end(&writer);
    json_write_array_end(&writer);
    json_write_key(&writer, "b");
    json_write_bool(&writer, true);
    json_write_key(&writer, "c\n");
    json_write_cstring(&writer, NULL);
    json_write_key(&writer, "d");
    json_write_u64_string(&writer, 4182);
    json_write_key(&writer, "e");
    json_write_raw(&writer, SLICE("[1]"));
    json_write_object_end(&writer);
    expect("{\"a\":[18446744073709551615,-9223372036854775808,{}],\"b\":true,\"c\\n\":null,"
           "\"d\":\"4182\",\"e\":[1]}");
}

static void pretty_output_is_indented(void **state)
{
    (void)state;
    json_writer_init(&writer, &buffer, true);
    json_write_object(&writer);
    json_write_key(&writer, "a");
    json_write_array(&writer);
    json_write_u64(&writer, 1);
    json_write_u64(&writer, 2);
    json_write_array_end(&writer);
    json_write_key(&writer, "b");
    json_write_array(&writer);
    json_write_array_end(&writer);
    json_write_object_end(&writer);
    expect("{\n  \"a\": [\n    1,\n    2\n  ],\n  \"b\": []\n}");
}

static void too_deep_fails_and_stays_in_bounds(void **state)
{
    (void)state;
    json_writer_init(&writer, &buffer, false);
    for (int i = 0; i < JSON_WRITER_DEPTH; i++)
        json_write_array(&writer);
    assert_false(buffer.failed);
    for (int i = 0; i < 1000; i++)
        json_write_array(&writer);
    assert_true(buffer.failed);
    for (int i = 0; i < 2000; i++)
        json_write_array_end(&writer);
    buffer_reset(&buffer);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(strings_are_escaped),
        cmocka_unit_test(bytes_that_are_no_utf_8_become_the_replacement_character),
        cmocka_unit_test(commas_and_nesting_are_its_business),
        cmocka_unit_test(pretty_output_is_indented),
        cmocka_unit_test(too_deep_fails_and_stays_in_bounds),
    };
    int failed = cmocka_run_group_tests(tests, NULL, NULL);
    buffer_deinit(&buffer);
    return failed;
}
