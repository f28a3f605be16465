/* Events are recorded by the commands that change state, bounded, and identical on every
 * node. */
#include "raft/fsm/events.h"
#include "raft/fsm/retention.h"

#include "tests/unit/model/fixture.h"
#include "tests/unit/raft/machine.h"

static void begin(struct machine *m)
{
    m_init(m);
    assert_int_equal(format_put(m->txn, 1, FORMAT_NEWEST), GW_OK);
}

static enum result tell(struct machine *m, const struct event *event)
{
    struct buffer command;

    buffer_init(&command, 0);
    assert_true(event_encode(
        &command, &(struct command_header){.stamp_ms = 5000, .wall_ms = 77}, event));
    return m_apply(m, &command);
}

static void range_is(struct machine *m, uint64_t first, uint64_t last)
{
    uint64_t is_first, is_last;

    assert_int_equal(events_range(m->txn, &is_first, &is_last), GW_OK);
    assert_int_equal(is_first, first);
    assert_int_equal(is_last, last);
}

static void an_event_is_kept_with_its_entry_and_time(void **state)
{
    struct machine m;
    struct event event;

    (void)state;
    begin(&m);
    range_is(&m, 0, 0);
    assert_int_equal(tell(&m, &(struct event){.type = EVENT_DESIRED_NODES,
                                              .value = SLICE("5"),
                                              .message = SLICE("saturated")}),
                     GW_OK);
    range_is(&m, 1, 1);
    assert_int_equal(event_get(m.txn, 1, &event), GW_OK);
    assert_int_equal(event.type, EVENT_DESIRED_NODES);
    assert_true(slice_equal(event.value, SLICE("5")));
    assert_int_equal(event.index, m.index);
    assert_int_equal(event.now_ms, 5000);
    assert_int_equal(event.wall_ms, 77);
    assert_int_equal(m.answer.revision, 0); /* no configuration */
    assert_int_equal(event_get(m.txn, 2, &event), GW_NOT_FOUND);
    m_deinit(&m);
}

static void a_change_of_the_configuration_notes_one(void **state)
{
    struct machine m;
    struct event event;

    (void)state;
    begin(&m);
    assert_int_equal(m_put(&m, "route/a", "one"), GW_OK);
    assert_int_equal(m_put(&m, "route/a", "one"), GW_OK); /* nothing changed */
    range_is(&m, 1, 1);
    assert_int_equal(event_get(m.txn, 1, &event), GW_OK);
    assert_int_equal(event.type, EVENT_CONFIG_APPLIED);
    assert_true(slice_equal(event.object, SLICE("route/a")));
    assert_true(slice_equal(event.actor, SLICE("ann")));
    m_deinit(&m);
}

static void before_its_stored_format_nothing_is_noted(void **state)
{
    struct machine m;

    (void)state;
    m_init(&m);
    assert_int_equal(m_put(&m, "route/a", "one"), GW_OK);
    range_is(&m, 0, 0);
    m_deinit(&m);
}

static void the_oldest_go_when_there_are_enough(void **state)
{
    struct machine m;
    struct event event;

    (void)state;
    begin(&m);
    for (int i = 0; i < (int)RETENTION_EVENTS + 3; i++)
        assert_int_equal(
            tell(&m, &(struct event){.type = EVENT_BAN, .object = SLICE("10.0.0.1")}),
            GW_OK);
    range_is(&m, 4, (int)RETENTION_EVENTS + 3);
    assert_int_equal(event_get(m.txn, 3, &event), GW_NOT_FOUND);
    m_deinit(&m);
}

static void as_many_are_kept_as_the_cluster_says(void **state)
{
    struct diagnostics diagnostics;
    struct buffer packed;
    struct machine m;

    (void)state;
    begin(&m);
    diagnostics_init(&diagnostics);
    buffer_init(&packed, 0);
    struct resource *cluster =
        decode_text(GW "kind: Cluster\nmetadata: {name: c}\nspec: {events: {keep: 100}}\n",
                    &diagnostics);
    assert_non_null(cluster);
    resource_pack(&packed, cluster);
    const struct transaction_item item = {.key = SLICE("cluster/c"),
                                          .value = buffer_slice(&packed)};
    assert_int_equal(m_put(&m, "route/a", "one"), GW_OK);
    assert_int_equal(m_change(&m, &item, 1, ANY_REVISION, &plain), GW_OK);
    for (int i = 2; i < 130; i++)
        assert_int_equal(tell(&m, &(struct event){.type = EVENT_BAN}), GW_OK);
    range_is(&m, 31, 130);
    resource_unref(cluster);
    buffer_deinit(&packed);
    diagnostics_deinit(&diagnostics);
    m_deinit(&m);
}

static void a_long_text_is_cut_between_characters(void **state)
{
    struct machine m;
    struct event event;
    char text[EVENT_TEXT_LIMIT + 1];

    (void)state;
    begin(&m);
    memset(text, 'a', sizeof text);
    memcpy(text + EVENT_TEXT_LIMIT - 1, "\xc3\xa4", 2);
    assert_int_equal(tell(&m, &(struct event){.type = EVENT_BAN,
                                              .message = slice_of(text, sizeof text)}),
                     GW_OK);
    assert_int_equal(event_get(m.txn, 1, &event), GW_OK);
    assert_int_equal(event.message.size, EVENT_TEXT_LIMIT - 1);
    m_deinit(&m);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(an_event_is_kept_with_its_entry_and_time),
        cmocka_unit_test(a_change_of_the_configuration_notes_one),
        cmocka_unit_test(before_its_stored_format_nothing_is_noted),
        cmocka_unit_test(the_oldest_go_when_there_are_enough),
        cmocka_unit_test(as_many_are_kept_as_the_cluster_says),
        cmocka_unit_test(a_long_text_is_cut_between_characters),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
