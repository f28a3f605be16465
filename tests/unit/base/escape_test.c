/* Escaping of control characters. */
#include "base/escape.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void assert_escaped(const char *text, enum escape_mode mode, const char *expected)
{
    struct buffer out;

    buffer_init(&out, 0);
    escape_controls(&out, slice_from_string(text), mode);
    buffer_append_byte(&out, '\0');
    assert_string_equal(out.data, expected);
    buffer_deinit(&out);
}

static void control_characters_become_json_escapes(void **state)
{
    (void)state;
    assert_escaped("a\033[0m\r\n\t\177", ESCAPE_ONE_LINE, "a\\u001b[0m\\r\\n\\t\\u007f");
    assert_escaped("\xc2\x9b\xe2\x80\xa8", ESCAPE_ONE_LINE, "\\u009b\\u2028");
    assert_escaped("a\r\n\tb", ESCAPE_KEEP_LINES, "a\\r\n\tb");
}

static void bytes_that_are_not_utf8_are_shown_in_hex(void **state)
{
    (void)state;
    assert_escaped("\x9b-\xe2\x80", ESCAPE_ONE_LINE, "\\x9b-\\xe2\\x80");
}

static void ordinary_text_is_unchanged(void **state)
{
    static const char text[] = "büro \\n שלום 日本 \xf0\x9f\x9a\xa7";

    (void)state;
    assert_false(escape_is_needed(slice_from_string(text)));
    assert_escaped(text, ESCAPE_ONE_LINE, text);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(control_characters_become_json_escapes),
        cmocka_unit_test(bytes_that_are_not_utf8_are_shown_in_hex),
        cmocka_unit_test(ordinary_text_is_unchanged),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
