/* The size limits of a drill. The checks are private, so this test includes the source
 * file, and replaces request_fail() to read the message. */
#define request_fail record_failure
#include "node/control/drill/drill_plan.c" /* NOLINT(bugprone-suspicious-include) */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdio.h>

#include <cmocka.h>

static char failure[512];

void record_failure(struct request *request, enum result code, const char *format, ...)
{
    va_list arguments;

    (void)request;
    assert_int_equal(code, GW_CONFLICT);
    va_start(arguments, format);
    vsnprintf(failure, sizeof failure, format, arguments);
    va_end(arguments);
}

static bool allows_links(uint64_t format, size_t count)
{
    static struct control control;
    static struct request request = {.control = &control};
    static struct drill_plan plan = {.act.begin.kind = DRILL_PARTITION};
    struct planning planning = {.request = &request, .plan = &plan, .fault_count = count};

    control.nodes.format = format;
    return check_size(&planning);
}

static void an_upgrade_is_suggested_if_it_raises_the_limit(void **state)
{
    (void)state;
    assert_true(allows_links(5, 16));
    assert_false(allows_links(5, 18));
    assert_non_null(strstr(failure, "gwctl cluster upgrade"));
}

static void too_many_links_for_any_format_name_the_fixed_limit(void **state)
{
    (void)state;
    assert_true(allows_links(7, 256));
    assert_false(allows_links(7, 300));
    assert_non_null(strstr(failure, "300 links"));
    assert_non_null(strstr(failure, "the limit is 256"));
    assert_null(strstr(failure, "upgrade"));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_upgrade_is_suggested_if_it_raises_the_limit),
        cmocka_unit_test(too_many_links_for_any_format_name_the_fixed_limit),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
