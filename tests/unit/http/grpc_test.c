/* Detection of gRPC requests, and the gRPC status that they get. */
#include "http/grpc.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

static void calls_are_told_by_their_content_type(void **state)
{
    (void)state;
    assert_true(grpc_is_call(SLICE("application/grpc")));
    assert_true(grpc_is_call(SLICE("Application/gRPC+proto")));
    assert_true(grpc_is_call(SLICE("application/grpc; a=b")));
    assert_false(grpc_is_call(SLICE("application/grpc-web")));
    assert_false(grpc_is_call(SLICE("application/grp")));
    assert_false(grpc_is_call(SLICE("")));
}

static void statuses_are_those_of_the_mapping(void **state)
{
    (void)state;
    assert_int_equal(grpc_status_of(503), 14);
    assert_int_equal(grpc_status_of(404), 12);
    assert_int_equal(grpc_status_of(413), 2);
    assert_int_equal(grpc_status_of(400), 13);
}

static void timeouts_are_digits_and_a_unit(void **state)
{
    uint64_t ms = 0;
    (void)state;
    assert_true(grpc_timeout(SLICE("100m"), &ms));
    assert_int_equal(ms, 100);
    assert_true(grpc_timeout(SLICE("99999999H"), &ms));
    assert_int_equal(ms, UINT64_C(99999999) * 3600000);
    assert_true(grpc_timeout(SLICE("2M"), &ms));
    assert_int_equal(ms, 120000);
    assert_true(grpc_timeout(SLICE("1S"), &ms));
    assert_int_equal(ms, 1000);
    assert_true(grpc_timeout(SLICE("1001u"), &ms));
    assert_int_equal(ms, 2);
    assert_true(grpc_timeout(SLICE("1n"), &ms));
    assert_int_equal(ms, 1);
    assert_false(grpc_timeout(SLICE(""), &ms));
    assert_false(grpc_timeout(SLICE("m"), &ms));
    assert_false(grpc_timeout(SLICE("100"), &ms));
    assert_false(grpc_timeout(SLICE("-1S"), &ms));
    assert_false(grpc_timeout(SLICE("1.5S"), &ms));
    assert_false(grpc_timeout(SLICE("100s"), &ms));
    assert_false(grpc_timeout(SLICE("100000000m"), &ms));
}

static void assert_told(uint64_t ms, const char *text)
{
    char room[GRPC_TIMEOUT_SIZE];
    assert_true(slice_equal(grpc_timeout_text(ms, room), slice_from_string(text)));
}

static void a_timeout_is_told_with_eight_digits(void **state)
{
    (void)state;
    assert_told(1, "1m");
    assert_told(99999999, "99999999m");
    assert_told(100000001, "100001S");
    assert_told(UINT64_C(99999999) * 1000 + 1, "27778H");
    assert_told(UINT64_MAX - 1, "99999999H");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(calls_are_told_by_their_content_type),
        cmocka_unit_test(statuses_are_those_of_the_mapping),
        cmocka_unit_test(timeouts_are_digits_and_a_unit),
        cmocka_unit_test(a_timeout_is_told_with_eight_digits),
    };
    return cmocka_run_group_tests_name("grpc", tests, NULL, NULL);
}
