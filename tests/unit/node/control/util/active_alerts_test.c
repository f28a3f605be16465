/* An alert is reported once when it begins and once when it ends. */
#include "node/control/util/active_alerts.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

#define NODE SLICE("node/us-1")

static void recall(struct active_alerts *active_alerts, enum event_type type,
                   struct slice object, struct slice value)
{
    active_alerts_replay(active_alerts,
                         &(struct event){.type = type, .object = object, .value = value});
}

static void it_is_told_once_and_once_more_when_it_is_over(void **state)
{
    struct active_alerts active_alerts = {.count = 0};
    (void)state;

    assert_false(
        active_alerts_has_changed(&active_alerts, EVENT_DISK_LOW, NODE, SLICE("enough")));
    assert_true(
        active_alerts_has_changed(&active_alerts, EVENT_DISK_LOW, NODE, SLICE("low")));
    recall(&active_alerts, EVENT_DISK_LOW, NODE, SLICE("low"));
    assert_false(
        active_alerts_has_changed(&active_alerts, EVENT_DISK_LOW, NODE, SLICE("low")));
    assert_true(active_alerts_has_changed(&active_alerts, EVENT_DISK_LOW,
                                          SLICE("node/us-2"), SLICE("low")));
    assert_true(active_alerts_has_changed(&active_alerts, EVENT_DIVERGENCE, NODE,
                                          SLICE("quarantined")));
    assert_true(
        active_alerts_has_changed(&active_alerts, EVENT_DISK_LOW, NODE, SLICE("enough")));
    recall(&active_alerts, EVENT_DISK_LOW, NODE, SLICE("enough"));
    assert_int_equal(active_alerts.count, 0);
}

static void what_gets_worse_is_told_again(void **state)
{
    struct active_alerts active_alerts = {.count = 0};
    struct slice shop = SLICE("certificate/shop");
    (void)state;

    recall(&active_alerts, EVENT_CERTIFICATE_EXPIRING, shop, SLICE("expiring"));
    assert_true(active_alerts_has_changed(&active_alerts, EVENT_CERTIFICATE_EXPIRING, shop,
                                          SLICE("expired")));
    recall(&active_alerts, EVENT_CERTIFICATE_EXPIRING, shop, SLICE("expired"));
    assert_int_equal(active_alerts.count, 1);
    assert_false(active_alerts_has_changed(&active_alerts, EVENT_CERTIFICATE_EXPIRING, shop,
                                           SLICE("expired")));
}

static void other_events_are_none_of_them(void **state)
{
    struct active_alerts active_alerts = {.count = 0};
    (void)state;

    recall(&active_alerts, EVENT_LEADER_CHANGE, NODE, SLICE("7"));
    recall(&active_alerts, EVENT_BREAKER_OPEN, SLICE("service/web"), SLICE("open"));
    assert_int_equal(active_alerts.count, 0);
}

static void with_too_many_nothing_more_is_told(void **state)
{
    struct active_alerts active_alerts = {.count = 0};
    char object[32];
    (void)state;

    for (int i = 0; i <= ACTIVE_ALERTS_MAX; i++) {
        snprintf(object, sizeof object, "certificate/%d", i);
        recall(&active_alerts, EVENT_CERTIFICATE_EXPIRING, slice_from_string(object),
               SLICE("expiring"));
    }
    assert_int_equal(active_alerts.count, ACTIVE_ALERTS_MAX);
    assert_false(
        active_alerts_has_changed(&active_alerts, EVENT_DISK_LOW, NODE, SLICE("low")));
    assert_true(active_alerts_has_changed(&active_alerts, EVENT_CERTIFICATE_EXPIRING,
                                          SLICE("certificate/0"), SLICE("renewed")));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(it_is_told_once_and_once_more_when_it_is_over),
        cmocka_unit_test(what_gets_worse_is_told_again),
        cmocka_unit_test(other_events_are_none_of_them),
        cmocka_unit_test(with_too_many_nothing_more_is_told),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
