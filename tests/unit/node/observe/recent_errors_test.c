/* The record of recent error responses. */
#include "node/observe/recent_errors.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include <cmocka.h>

static struct slice name_of(unsigned number)
{
    static char text[32];
    snprintf(text, sizeof text, "eu-1-0badcafe-%x", number);
    return slice_from_string(text);
}

static void assert_found(struct recent_errors *recent_errors, unsigned number,
                         const char *about)
{
    struct buffer out;
    buffer_init(&out, 0);
    assert_int_equal(recent_errors_find(recent_errors, name_of(number), &out),
                     about != NULL);
    assert_true(
        slice_equal(buffer_slice(&out), slice_from_string(about == NULL ? "" : about)));
    buffer_deinit(&out);
}

static void the_newest_are_kept(void **state)
{
    struct recent_errors *recent_errors = recent_errors_new();
    (void)state;

    assert_found(recent_errors, 0, NULL);
    for (unsigned i = 0; i < RECENT_ERRORS_MAX + 5; i++)
        recent_errors_put(recent_errors, name_of(i), SLICE("{}"));
    assert_found(recent_errors, 4, NULL);
    assert_found(recent_errors, 5, "{}");
    recent_errors_put(recent_errors, name_of(5), SLICE("{\"again\":1}"));
    assert_found(recent_errors, 5, "{\"again\":1}");
    recent_errors_free(recent_errors);
}

static void long_ones_push_out_more(void **state)
{
    static char about[3000];
    struct recent_errors *recent_errors = recent_errors_new();
    unsigned count = 3 * RECENT_ERRORS_BYTES / sizeof about, kept = 0;
    struct buffer out;
    (void)state;

    memset(about, 'x', sizeof about);
    for (unsigned i = 0; i < count; i++) {
        about[0] = (char)('a' + i % 26);
        recent_errors_put(recent_errors, name_of(i), slice_of(about, sizeof about));
    }
    for (unsigned i = 0; i < count; i++) {
        buffer_init(&out, 0);
        if (recent_errors_find(recent_errors, name_of(i), &out)) {
            kept++;
            assert_int_equal(out.size, sizeof about);
            assert_int_equal(out.data[0], 'a' + i % 26);
            assert_int_equal(out.data[sizeof about - 1], 'x');
        }
        buffer_deinit(&out);
    }
    assert_in_range(kept, RECENT_ERRORS_BYTES / sizeof about - 50,
                    RECENT_ERRORS_BYTES / sizeof about);
    recent_errors_free(recent_errors);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_newest_are_kept),
        cmocka_unit_test(long_ones_push_out_more),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
