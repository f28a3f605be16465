/* Which limits `doctor` is told about, and for how long. */
#include "node/policy/limits/limit_hits.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static struct limit_hits hits;

static void add_count(void *owner, const struct limit_hit *hit)
{
    *(uint64_t *)owner += hit->count;
}

static uint64_t reported(uint64_t now_ms)
{
    uint64_t count = 0;

    limit_hits_each_recent(&hits, now_ms, add_count, &count);
    return count;
}

static void a_limit_is_reported_until_it_has_not_been_hit_for_a_while(void **state)
{
    (void)state;
    limit_hits_init(&hits);
    limit_hits_add(&hits, LIMIT_KIND_CONNECTIONS, "web", 2, 1000);
    limit_hits_add(&hits, LIMIT_KIND_CONNECTIONS, "web", 3, 2000);
    limit_hits_add(&hits, LIMIT_KIND_IDLE, "web", 100, 2000); /* routine */
    assert_int_equal(reported(1999 + LIMIT_HITS_RECENT_MS), 5);
    assert_int_equal(reported(2000 + LIMIT_HITS_RECENT_MS), 0);
    limit_hits_add(&hits, LIMIT_KIND_CONNECTIONS, "web", 1, 2000 + LIMIT_HITS_RECENT_MS);
    assert_int_equal(reported(2000 + LIMIT_HITS_RECENT_MS), 1);
    limit_hits_deinit(&hits);
}

static void a_full_table_makes_room_no_faster_than_it_may_log(void **state)
{
    char name[16];
    (void)state;
    limit_hits_init(&hits);
    for (unsigned i = 0; i <= LIMIT_HITS_MAX; i++) {
        snprintf(name, sizeof name, "listener-%u", i);
        limit_hits_add(&hits, LIMIT_KIND_IDLE, name, 1, 1000);
    }
    limit_hits_add(&hits, LIMIT_KIND_CONNECTIONS, "web", 1, 1001);
    assert_int_equal(reported(1001), 0);
    limit_hits_add(&hits, LIMIT_KIND_CONNECTIONS, "web", 1, 1000 + LIMIT_HITS_LOG_MS);
    assert_int_equal(reported(1000 + LIMIT_HITS_LOG_MS), 1);
    limit_hits_deinit(&hits);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_limit_is_reported_until_it_has_not_been_hit_for_a_while),
        cmocka_unit_test(a_full_table_makes_room_no_faster_than_it_may_log),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
