/* Usage checkpoints as log entries. */
#include "raft/fsm/usage.h"

#include "tests/unit/raft/machine.h"

#include "store/format.h"

#define WALL_MS UINT64_C(1800000000000)

static void apply(struct machine *m, uint64_t sequence, uint64_t wall_ms)
{
    const struct usage_item item = {.key = 7,
                                    .interval_ns = WALL_MS + 3600000,
                                    .burst = PERIOD_DAY_HOURS,
                                    .amount = 5,
                                    .type = USAGE_CALENDAR};
    struct buffer body, command;

    buffer_init(&body, 0);
    buffer_init(&command, 0);
    usage_body_pack(&body, 1, sequence, 3, &item, 1, 0);
    assert_true(usage_encode(&command, &(struct command_header){.wall_ms = wall_ms},
                             buffer_slice(&body)));
    assert_int_equal(m_apply(m, &command), GW_OK);
    buffer_deinit(&body);
}

static void a_checkpoint_is_applied_once_and_records_the_time_of_the_leader(void **state)
{
    struct usage_mark mark;
    struct usage_page page;
    struct machine m;

    (void)state;
    m_init(&m);
    assert_int_equal(format_put(m.txn, 1, FORMAT_NEWEST), GW_OK);
    apply(&m, 1, WALL_MS);
    apply(&m, 2, WALL_MS + 1000);
    apply(&m, 2, WALL_MS + 2000);
    assert_int_equal(usage_mark_get(m.txn, &mark), GW_OK);
    assert_int_equal(mark.changed, m.index - 1);
    assert_int_equal(mark.wall_ms, WALL_MS + 1000);
    assert_int_equal(usage_page_get(m.txn, 0, &page), GW_OK);
    assert_int_equal(page.count, 1);
    assert_int_equal(page.rows[0].bucket.due_ns, 10);
    m_deinit(&m);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_checkpoint_is_applied_once_and_records_the_time_of_the_leader),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
