/* A drill's totals while nodes come and go. The counting functions are private, so this
 * test includes the source file. */
#include "node/control/drill/drill.c" /* NOLINT(bugprone-suspicious-include) */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static struct drilling drilling;
static struct member_list list;

static void begin(size_t nodes)
{
    memset(&drilling, 0, sizeof drilling);
    drilling.has_begun = true;
    list.count = nodes;
    for (size_t i = 0; i < nodes; i++)
        list.lines[i] = (struct member_line){.id = i + 1, .has_status = true};
    count(&drilling, &list, 100);
}

static void nodes_that_were_replaced_make_room(void **state)
{
    (void)state;
    begin(MEMBER_PEERS);
    for (uint64_t i = 0; i < 100; i++) {
        list.lines[0] =
            (struct member_line){.id = 100 + i, .has_status = true, .answered = 1000};
        count(&drilling, &list, 200 + 400 * i);
        assert_int_equal(drilling.count_count, MEMBER_PEERS);
        list.lines[0].answered += 2;
        list.lines[MEMBER_PEERS - 1].answered += 1;
        count(&drilling, &list, 400 + 400 * i);
    }
    assert_int_equal(drill_sum(&drilling.timeline, 0).requests, 300);
}

static void what_a_silent_node_saw_counts_when_it_is_heard_again(void **state)
{
    (void)state;
    begin(3);
    list.lines[1].has_status = false;
    count(&drilling, &list, 200);
    list.lines[1] = (struct member_line){.id = 2, .has_status = true, .answered = 7};
    count(&drilling, &list, 400);
    assert_int_equal(drill_sum(&drilling.timeline, 0).requests, 7);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(nodes_that_were_replaced_make_room),
        cmocka_unit_test(what_a_silent_node_saw_counts_when_it_is_heard_again),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
