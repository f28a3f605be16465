/* Which addresses a name has: those agreed by the cluster, or those resolved locally. */
#include "node/control/discovery/dns_select.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct discover_set one(uint8_t last)
{
    struct discover_set set = {.count = 0};

    discover_set_add(&set, &(struct discover_address){
                               .bytes = {10, 0, 0, last}, .port = 80, .weight = 1});
    return set;
}

#define SERVES(accord, last)                                          \
    do {                                                              \
        struct discover_set wanted_set = one(last);                   \
        assert_true(discover_set_equal(&(accord)->set, &wanted_set)); \
    } while (0)

static void alone_the_own_answer_counts(void **state)
{
    struct dns_select accord = {.index = 0};
    struct discover_set first = one(1), second = one(2);
    (void)state;

    assert_true(dns_select_agree(&accord, DISCOVER_ALONE, &first, 7));
    SERVES(&accord, 1); /* as after a restart */
    assert_true(dns_select_find(&accord, DISCOVER_ALONE, &second));
    SERVES(&accord, 2);
    assert_false(dns_select_has_unrecorded(&accord, DISCOVER_ALONE));
}

static void the_resolver_serves_a_response_once_it_is_agreed(void **state)
{
    struct dns_select accord = {.index = 0};
    struct discover_set first = one(1), second = one(2);
    (void)state;

    dns_select_agree(&accord, DISCOVER_RESOLVES, &first, 7);
    assert_false(dns_select_find(&accord, DISCOVER_RESOLVES, &second));
    SERVES(&accord, 1);
    assert_true(dns_select_has_unrecorded(&accord, DISCOVER_RESOLVES));
    assert_true(dns_select_agree(&accord, DISCOVER_RESOLVES, &second, 9));
    SERVES(&accord, 2);
    assert_false(dns_select_has_unrecorded(&accord, DISCOVER_RESOLVES));
    assert_false(dns_select_agree(&accord, DISCOVER_RESOLVES, &second, 9));
}

static void a_response_of_an_earlier_lease_is_no_news(void **state)
{
    struct dns_select accord = {.index = 0};
    struct discover_set first = one(1), second = one(2);
    (void)state;

    dns_select_find(&accord, DISCOVER_RESOLVES, &first);
    dns_select_turn(&accord, DISCOVER_RESOLVES, DISCOVER_FOLLOWS, 1000);
    dns_select_agree(&accord, DISCOVER_FOLLOWS, &second, 9);
    dns_select_turn(&accord, DISCOVER_FOLLOWS, DISCOVER_RESOLVES, 2000);
    assert_false(dns_select_has_unrecorded(&accord, DISCOVER_RESOLVES));
}

static void a_reconnected_node_briefly_keeps_its_own_result(void **state)
{
    struct dns_select accord = {.index = 0};
    struct discover_set first = one(1), second = one(2);
    (void)state;

    dns_select_agree(&accord, DISCOVER_FOLLOWS, &first, 7);
    dns_select_turn(&accord, DISCOVER_FOLLOWS, DISCOVER_ALONE, 1000);
    SERVES(&accord, 1);
    dns_select_find(&accord, DISCOVER_ALONE, &second);
    dns_select_turn(&accord, DISCOVER_ALONE, DISCOVER_FOLLOWS, 10000);
    assert_false(dns_select_update(&accord, DISCOVER_FOLLOWS, 14999));
    SERVES(&accord, 2);
    assert_true(dns_select_update(&accord, DISCOVER_FOLLOWS, 15000));
    SERVES(&accord, 1);
}

static void what_is_agreed_again_ends_that_moment(void **state)
{
    struct dns_select accord = {.index = 0};
    struct discover_set first = one(1), second = one(2), third = one(3);
    (void)state;

    dns_select_agree(&accord, DISCOVER_ALONE, &first, 7);
    dns_select_find(&accord, DISCOVER_ALONE, &second);
    dns_select_turn(&accord, DISCOVER_ALONE, DISCOVER_RESOLVES, 10000);
    /* What it found a moment ago is news for the others. */
    assert_true(dns_select_has_unrecorded(&accord, DISCOVER_RESOLVES));
    assert_true(dns_select_agree(&accord, DISCOVER_RESOLVES, &third, 9));
    SERVES(&accord, 3);
}

static void without_an_accord_what_there_was_stays(void **state)
{
    struct dns_select accord = {.index = 0};
    struct discover_set first = one(1);
    (void)state;

    dns_select_find(&accord, DISCOVER_ALONE, &first);
    dns_select_turn(&accord, DISCOVER_ALONE, DISCOVER_FOLLOWS, 1000);
    assert_false(dns_select_update(&accord, DISCOVER_FOLLOWS, 90000));
    SERVES(&accord, 1);
    dns_select_agree(&accord, DISCOVER_FOLLOWS, &first, 7);
    assert_false(dns_select_agree(&accord, DISCOVER_FOLLOWS, NULL, 0));
    SERVES(&accord, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(alone_the_own_answer_counts),
        cmocka_unit_test(the_resolver_serves_a_response_once_it_is_agreed),
        cmocka_unit_test(a_response_of_an_earlier_lease_is_no_news),
        cmocka_unit_test(a_reconnected_node_briefly_keeps_its_own_result),
        cmocka_unit_test(what_is_agreed_again_ends_that_moment),
        cmocka_unit_test(without_an_accord_what_there_was_stays),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
