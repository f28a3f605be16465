/* Text files: encodings, byte order marks and line endings. */
#include "base/text.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define BOM "\xef\xbb\xbf"

static enum result normalize(struct slice given, struct buffer *text, struct error *err)
{
    buffer_init(text, 0);
    buffer_append_slice(text, given);
    return text_normalize(text, err);
}

static void assert_normalized(struct slice given, const char *expected)
{
    struct buffer text;
    struct error err;

    assert_int_equal(normalize(given, &text, &err), GW_OK);
    assert_true(text_is_normal(buffer_slice(&text)));
    buffer_append_byte(&text, '\0');
    assert_string_equal(text.data, expected);
    buffer_deinit(&text);
}

static void every_line_ending_becomes_lf(void **state)
{
    (void)state;
    assert_normalized(SLICE("a\r\nb\rc\nd\r\r\ne\r\rf"), "a\nb\nc\nd\ne\n\nf");
    assert_normalized(SLICE("\r"), "\n");
    assert_normalized(SLICE(""), "");
    assert_true(text_is_normal_or_crlf(SLICE("a\r\nb\n")));
    assert_false(text_is_normal_or_crlf(SLICE("a\r\nb\r")));
    assert_false(text_is_normal(SLICE("a\r\n")));
}

static void byte_order_marks_are_removed_from_joined_files(void **state)
{
    (void)state;
    assert_normalized(SLICE(BOM BOM "x\r\n" BOM "y" BOM "z"), "x\ny" BOM "z");
    assert_normalized(SLICE("x\n" BOM "y"), "x\ny");
    assert_normalized(SLICE(BOM), "");
}

static void utf16_and_utf32_are_converted_with_or_without_a_mark(void **state)
{
    (void)state;
    assert_normalized(SLICE("\xff\xfex\0\xfc\0\x3d\xd8\xa7\xde\r\0\n\0"), "xü🚧\n");
    assert_normalized(SLICE("\xfe\xff\0x\x20\xac"), "x€");
    assert_normalized(SLICE("x\0y\0"), "xy");
    assert_normalized(SLICE("\0x\0y"), "xy");
    assert_normalized(SLICE("\xff\xfe\0\0\xa7\xf6\x01\0"), "🚧");
    assert_normalized(SLICE("\0\0\0x"), "x");
}

static void invalid_utf16_is_rejected_with_its_line(void **state)
{
    const struct slice cases[] = {SLICE("\xff\xfe\n\0x"), SLICE("\xff\xfe\n\0\x3d\xd8x\0"),
                                  SLICE("\xff\xfe\n\0\x3d\xd8")};
    struct buffer text;
    struct error err;

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        assert_int_equal(normalize(cases[i], &text, &err), GW_MALFORMED);
        assert_non_null(strstr(err.text, "invalid UTF-16 on line 2"));
        assert_true(slice_equal(buffer_slice(&text), cases[i]));
        buffer_deinit(&text);
    }
}

static void trimming_removes_invisible_characters(void **state)
{
    (void)state;
    assert_true(
        slice_equal(text_trim(SLICE(BOM " \xc2\xa0ü x\xe2\x80\x8b\r\n")), SLICE("ü x")));
    assert_int_equal(text_trim(SLICE(" \n ")).size, 0);
}

static void columns_count_characters(void **state)
{
    const struct slice text = SLICE("x\nü€y\xfc");

    (void)state;
    assert_int_equal(text_find_invalid_utf8(text), 8);
    assert_int_equal(text_position_of(text, 7).line, 2);
    assert_int_equal(text_position_of(text, 7).column, 3);
    assert_int_equal(text_offset_of(text, (struct text_position){2, 3}), 7);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_line_ending_becomes_lf),
        cmocka_unit_test(byte_order_marks_are_removed_from_joined_files),
        cmocka_unit_test(utf16_and_utf32_are_converted_with_or_without_a_mark),
        cmocka_unit_test(invalid_utf16_is_rejected_with_its_line),
        cmocka_unit_test(trimming_removes_invisible_characters),
        cmocka_unit_test(columns_count_characters),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
