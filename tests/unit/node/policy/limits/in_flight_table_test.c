/* Counting requests and connections in flight. */
#include "node/policy/limits/in_flight_table.h"

#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define KEY UINT64_C(0x1234000000000001)

static struct in_flight_table crowd;

static int start(void **state)
{
    (void)state;
    return in_flight_table_init(&crowd) ? 0 : -1;
}

static int end(void **state)
{
    (void)state;
    in_flight_table_deinit(&crowd);
    return 0;
}

static void so_many_are_let_in_and_no_more(void **state)
{
    in_flight_table_place *places[3], *other;
    (void)state;
    for (int i = 0; i < 3; i++)
        assert_true(in_flight_table_enter(&crowd, KEY, 3, &places[i]));
    assert_false(in_flight_table_enter(&crowd, KEY, 3, &other));
    assert_true(in_flight_table_enter(&crowd, KEY + 1, 3, &other)); /* the same line */
    in_flight_table_leave(places[1]);
    assert_true(in_flight_table_enter(&crowd, KEY, 3, &places[1]));
    assert_false(in_flight_table_enter(&crowd, KEY, 3, &other));
}

static void a_key_without_a_free_slot_is_admitted_uncounted(void **state)
{
    in_flight_table_place *place;
    (void)state;
    for (uint64_t i = 0; i < IN_FLIGHT_TABLE_WAYS; i++)
        assert_true(in_flight_table_enter(&crowd, KEY + i, 1, &place));
    for (int i = 0; i < 3; i++) {
        assert_true(in_flight_table_enter(&crowd, KEY + IN_FLIGHT_TABLE_WAYS, 1, &place));
        assert_null(place);
        in_flight_table_leave(place);
    }
    assert_false(in_flight_table_enter(&crowd, KEY, 1, &place));
}

static _Atomic int inside, most;

static void *come_and_go(void *unused)
{
    (void)unused;
    for (int i = 0; i < 100000; i++) {
        in_flight_table_place *place;
        if (!in_flight_table_enter(&crowd, KEY, 3, &place))
            continue;
        int now = ++inside;
        if (now > most)
            most = now;
        inside--;
        in_flight_table_leave(place);
    }
    return NULL;
}

static void threads_share_one_limit(void **state)
{
    pthread_t threads[8];
    in_flight_table_place *place;
    (void)state;
    for (int i = 0; i < 8; i++)
        pthread_create(&threads[i], NULL, come_and_go, NULL);
    for (int i = 0; i < 8; i++)
        pthread_join(threads[i], NULL);
    assert_in_range(most, 1, 3);
    for (int i = 0; i < 3; i++) /* and all have left */
        assert_true(in_flight_table_enter(&crowd, KEY, 3, &place));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(so_many_are_let_in_and_no_more, start, end),
        cmocka_unit_test_setup_teardown(a_key_without_a_free_slot_is_admitted_uncounted,
                                        start, end),
        cmocka_unit_test_setup_teardown(threads_share_one_limit, start, end),
    };
    return cmocka_run_group_tests_name("crowd", tests, NULL, NULL);
}
