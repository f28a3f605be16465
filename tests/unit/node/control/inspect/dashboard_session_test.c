/* Dashboard logins: a code opens one session, and every session expires. */
#include "node/control/inspect/dashboard_session.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

static struct dashboard_sessions sessions;

static int setup(void **state)
{
    (void)state;
    memset(&sessions, 0, sizeof sessions);
    return 0;
}

static struct dashboard_credentials grounds;

static void a_code_opens_once(void **state)
{
    (void)state;
    char code[DASHBOARD_SECRET_SIZE];

    dashboard_code_make(&sessions, SLICE("admin:ann"), grounds, 1000, code);
    assert_string_equal(
        dashboard_code_take(&sessions, slice_from_string(code), 2000, &grounds),
        "admin:ann");
    assert_null(dashboard_code_take(&sessions, slice_from_string(code), 2000, &grounds));
    assert_int_equal(sessions.refused, 1);
}

static void a_code_is_good_for_a_while_only(void **state)
{
    (void)state;
    char code[DASHBOARD_SECRET_SIZE];

    dashboard_code_make(&sessions, SLICE("socket"), grounds, 1000, code);
    assert_null(dashboard_code_take(&sessions, slice_from_string(code),
                                    1000 + DASHBOARD_CODE_MS, &grounds));
}

static void a_code_is_no_cookie(void **state)
{
    (void)state;
    char code[DASHBOARD_SECRET_SIZE];

    dashboard_code_make(&sessions, SLICE("socket"), grounds, 1000, code);
    assert_null(dashboard_session_find(&sessions, slice_from_string(code), 1000, &grounds));
}

static void a_session_ends_by_time_and_by_its_owner(void **state)
{
    (void)state;
    char first[DASHBOARD_SECRET_SIZE], second[DASHBOARD_SECRET_SIZE];

    dashboard_session_begin(&sessions, SLICE("admin:ann"), grounds, 1000, first);
    dashboard_session_begin(&sessions, SLICE("admin:bob"), grounds, 1000, second);
    assert_string_equal(
        dashboard_session_find(&sessions, slice_from_string(first), 1000, &grounds),
        "admin:ann");
    dashboard_session_end(&sessions, slice_from_string(first), 1000);
    assert_null(
        dashboard_session_find(&sessions, slice_from_string(first), 1000, &grounds));
    assert_string_equal(dashboard_session_find(&sessions, slice_from_string(second),
                                               999 + DASHBOARD_SESSION_MS, &grounds),
                        "admin:bob");
    assert_null(dashboard_session_find(&sessions, slice_from_string(second),
                                       1000 + DASHBOARD_SESSION_MS, &grounds));
}

static void an_empty_or_zero_secret_finds_no_session(void **state)
{
    (void)state;
    char zeros[DASHBOARD_SECRET_SIZE];

    memset(zeros, '0', sizeof zeros - 1);
    zeros[sizeof zeros - 1] = '\0';
    assert_null(dashboard_session_find(&sessions, SLICE(""), 1, &grounds));
    assert_null(dashboard_session_find(&sessions, (struct slice){0}, 0, &grounds));
    assert_null(dashboard_session_find(&sessions, slice_from_string(zeros), 0, &grounds));
}

static void above_the_limit_the_one_that_ends_first_goes(void **state)
{
    (void)state;
    char first[DASHBOARD_SECRET_SIZE], second[DASHBOARD_SECRET_SIZE],
        later[DASHBOARD_SECRET_SIZE];

    dashboard_session_begin(&sessions, SLICE("a"), grounds, 1, first);
    dashboard_session_begin(&sessions, SLICE("b"), grounds, 2, second);
    for (size_t i = 2; i <= DASHBOARD_SESSIONS_MAX; i++)
        dashboard_session_begin(&sessions, SLICE("c"), grounds, 1 + i, later);
    assert_null(dashboard_session_find(&sessions, slice_from_string(first), 100, &grounds));
    assert_string_equal(
        dashboard_session_find(&sessions, slice_from_string(second), 100, &grounds), "b");
    assert_string_equal(
        dashboard_session_find(&sessions, slice_from_string(later), 100, &grounds), "c");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup(a_code_opens_once, setup),
        cmocka_unit_test_setup(a_code_is_good_for_a_while_only, setup),
        cmocka_unit_test_setup(a_code_is_no_cookie, setup),
        cmocka_unit_test_setup(a_session_ends_by_time_and_by_its_owner, setup),
        cmocka_unit_test_setup(an_empty_or_zero_secret_finds_no_session, setup),
        cmocka_unit_test_setup(above_the_limit_the_one_that_ends_first_goes, setup),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
