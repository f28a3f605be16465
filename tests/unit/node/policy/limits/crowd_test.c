/* Counting who is there. */
#include "node/policy/limits/crowd.h"

#include <pthread.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define KEY UINT64_C(0x1234000000000001)

static struct crowd crowd;

static int start(void **state)
{
    (void)state;
    return crowd_init(&crowd) ? 0 : -1;
}

static int end(void **state)
{
    (void)state;
    crowd_deinit(&crowd);
    return 0;
}

static void so_many_are_let_in_and_no_more(void **state)
{
    crowd_place *places[3], *other;
    (void)state;
    for (int i = 0; i < 3; i++)
        assert_true(crowd_enter(&crowd, KEY, 3, &places[i]));
    assert_false(crowd_enter(&crowd, KEY, 3, &other));
    assert_true(crowd_enter(&crowd, KEY + 1, 3, &other)); /* the same line */
    crowd_leave(places[1]);
    assert_true(crowd_enter(&crowd, KEY, 3, &places[1]));
    assert_false(crowd_enter(&crowd, KEY, 3, &other));
}

static void who_finds_no_place_is_not_counted(void **state)
{
    crowd_place *place;
    (void)state;
    for (uint64_t i = 0; i < CROWD_WAYS; i++)
        assert_true(crowd_enter(&crowd, KEY + i, 1, &place));
    for (int i = 0; i < 3; i++) {
        assert_true(crowd_enter(&crowd, KEY + CROWD_WAYS, 1, &place));
        assert_null(place);
        crowd_leave(place);
    }
    assert_false(crowd_enter(&crowd, KEY, 1, &place));
}

static _Atomic int inside, most;

static void *come_and_go(void *unused)
{
    (void)unused;
    for (int i = 0; i < 100000; i++) {
        crowd_place *place;
        if (!crowd_enter(&crowd, KEY, 3, &place))
            continue;
        int now = ++inside;
        if (now > most)
            most = now;
        inside--;
        crowd_leave(place);
    }
    return NULL;
}

static void threads_share_one_limit(void **state)
{
    pthread_t threads[8];
    crowd_place *place;
    (void)state;
    for (int i = 0; i < 8; i++)
        pthread_create(&threads[i], NULL, come_and_go, NULL);
    for (int i = 0; i < 8; i++)
        pthread_join(threads[i], NULL);
    assert_in_range(most, 1, 3);
    for (int i = 0; i < 3; i++) /* and all have left */
        assert_true(crowd_enter(&crowd, KEY, 3, &place));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(so_many_are_let_in_and_no_more, start, end),
        cmocka_unit_test_setup_teardown(who_finds_no_place_is_not_counted, start, end),
        cmocka_unit_test_setup_teardown(threads_share_one_limit, start, end),
    };
    return cmocka_run_group_tests_name("crowd", tests, NULL, NULL);
}
