/* A drill's totals while nodes come and go. The counting functions are private, so this
 * test includes the source file. */
#include "node/control/drill/drill.c" /* NOLINT(bugprone-suspicious-include) */

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

static struct drill_run drill_run;
static struct member_list list;

static void begin(size_t nodes)
{
    memset(&drill_run, 0, sizeof drill_run);
    drill_run.has_begun = true;
    list.count = nodes;
    for (size_t i = 0; i < nodes; i++)
        list.lines[i] = (struct member_line){.id = i + 1, .has_status = true};
    count(&drill_run, &list, 100);
}

static void nodes_that_were_replaced_make_room(void **state)
{
    (void)state;
    begin(PEER_MAX);
    for (uint64_t i = 0; i < 100; i++) {
        list.lines[0] =
            (struct member_line){.id = 1000 + i, .has_status = true, .responded = 1000};
        count(&drill_run, &list, 200 + 400 * i);
        assert_int_equal(drill_run.count_count, PEER_MAX);
        list.lines[0].responded += 2;
        list.lines[PEER_MAX - 1].responded += 1;
        count(&drill_run, &list, 400 + 400 * i);
    }
    assert_int_equal(drill_sum(&drill_run.timeline, 0).requests, 300);
}

static void what_a_silent_node_saw_counts_when_it_is_heard_again(void **state)
{
    (void)state;
    begin(3);
    list.lines[1].has_status = false;
    count(&drill_run, &list, 200);
    list.lines[1] = (struct member_line){.id = 2, .has_status = true, .responded = 7};
    count(&drill_run, &list, 400);
    assert_int_equal(drill_sum(&drill_run.timeline, 0).requests, 7);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(nodes_that_were_replaced_make_room),
        cmocka_unit_test(what_a_silent_node_saw_counts_when_it_is_heard_again),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
