/* Endpoint sets: order, limit and weights, and when to resolve again. */
#include "node/control/discovery/discover_set.h"

#include <setjmp.h>
#include <stdarg.h>
#include <string.h>

#include <cmocka.h>

static struct discover_address address_of(uint8_t last, uint16_t port, uint16_t weight)
{
    return (struct discover_address){
        .bytes = {10, 0, 0, last}, .port = port, .weight = weight, .target = 1};
}

static void add(struct discover_set *set, uint8_t last, uint16_t port, uint16_t weight)
{
    struct discover_address address = address_of(last, port, weight);
    discover_set_add(set, &address);
}

static void the_order_of_answers_does_not_matter(void **state)
{
    struct discover_set a = {0}, b = {0};
    (void)state;

    add(&a, 1, 80, 1), add(&a, 2, 80, 1), add(&a, 3, 80, 1);
    add(&b, 3, 80, 1), add(&b, 1, 80, 1), add(&b, 2, 80, 1), add(&b, 1, 80, 1);
    assert_true(discover_set_equal(&a, &b));
    add(&b, 1, 81, 1);
    assert_false(discover_set_equal(&a, &b));
}

static void another_weight_is_another_set(void **state)
{
    struct discover_set a = {0}, b = {0};
    (void)state;

    add(&a, 1, 80, 1);
    add(&b, 1, 80, 2);
    assert_false(discover_set_equal(&a, &b));
}

static void of_too_many_the_same_ones_stay(void **state)
{
    struct discover_set up = {0}, down = {0};
    (void)state;

    for (int i = 0; i < 200; i++) {
        add(&up, (uint8_t)i, 80, 1);
        add(&down, (uint8_t)(199 - i), 80, 1);
    }
    assert_int_equal(up.count, DISCOVER_ADDRESSES_MAX);
    assert_int_equal(up.dropped, 200 - DISCOVER_ADDRESSES_MAX);
    assert_true(discover_set_equal(&up, &down));
}

static void the_65th_address_is_the_first_to_be_dropped(void **state)
{
    struct discover_set set = {0};
    (void)state;

    for (uint8_t i = 1; i <= 64; i++)
        add(&set, i, 80, 1);
    add(&set, 64, 80, 1);
    assert_int_equal(set.count, 64);
    assert_int_equal(set.dropped, 0);
    add(&set, 65, 80, 1);
    assert_int_equal(set.count, 64);
    assert_int_equal(set.dropped, 1);
    assert_int_equal(set.items[63].bytes[3], 64);
}

static void backups_fall_out_first(void **state)
{
    struct discover_set up = {0}, down = {0};
    (void)state;

    for (int i = 0; i < 200; i++) {
        struct discover_address a = address_of((uint8_t)i, 80, 1);
        struct discover_address b = address_of((uint8_t)(199 - i), 80, 1);
        a.tier = a.bytes[3] < 170, b.tier = b.bytes[3] < 170;
        discover_set_add(&up, &a);
        discover_set_add(&down, &b);
    }
    assert_true(discover_set_equal(&up, &down));
    assert_int_equal(up.count, DISCOVER_ADDRESSES_MAX);
    assert_int_equal(up.items[33].bytes[3], 33);
    assert_int_equal(up.items[34].bytes[3], 170);
    up.items[0].tier = 0;
    assert_false(discover_set_equal(&up, &down));
}

static void weights_are_scaled_to_what_an_endpoint_may_have(void **state)
{
    struct discovered_address out[DISCOVER_ADDRESSES_MAX];
    struct discover_set set = {0};
    (void)state;

    add(&set, 1, 80, 0), add(&set, 2, 80, 20000), add(&set, 3, 80, 40000);
    discover_set_write(&set, out);
    assert_int_equal(out[0].weight, 1);
    assert_int_equal(out[1].weight, 500);
    assert_int_equal(out[2].weight, 1000);
    assert_string_equal(out[1].host, "10.0.0.2");
}

static void what_did_not_answer_keeps_its_own_only(void **state)
{
    struct discover_set before = {0}, fresh = {0};
    struct discover_address other = address_of(9, 80, 1);
    (void)state;

    other.target = 2;
    add(&before, 1, 80, 1);
    discover_set_add(&before, &other);
    discover_set_keep(&fresh, &before, 2, false);
    assert_int_equal(fresh.count, 1);
    assert_int_equal(fresh.items[0].bytes[3], 9);
    discover_set_keep(&fresh, &before, 1, true);
    assert_int_equal(fresh.count, 1);
}

static void targets_stand_by_priority(void **state)
{
    struct discover_targets targets = {0};
    struct dns_record record = {.type = DNS_RECORD_SRV, .port = 80};
    (void)state;

    record.priority = 20, strcpy(record.target, "a.test");
    discover_targets_add(&targets, &record);
    record.priority = 10, strcpy(record.target, "c.test");
    discover_targets_add(&targets, &record);
    strcpy(record.target, "b.test");
    discover_targets_add(&targets, &record);
    assert_string_equal(targets.items[0].name, "b.test");
    assert_int_equal(discover_targets_tier(&targets, 0), 0);
    assert_int_equal(discover_targets_tier(&targets, 1), 0);
    assert_int_equal(discover_targets_tier(&targets, 2), 1);
}

static void the_next_time_is_within_the_limits_and_backs_off(void **state)
{
    (void)state;
    assert_int_equal(discover_wait_ms(5000, 60000, 30, 0), 30000);
    assert_int_equal(discover_wait_ms(5000, 60000, 0, 0), 5000);
    assert_int_equal(discover_wait_ms(5000, 60000, UINT32_MAX, 0), 60000);
    assert_int_equal(discover_wait_ms(5000, 60000, 30, 1), 5000);
    assert_int_equal(discover_wait_ms(5000, 60000, 30, 3), 20000);
    assert_int_equal(discover_wait_ms(5000, 60000, 30, 1000), 60000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_order_of_answers_does_not_matter),
        cmocka_unit_test(another_weight_is_another_set),
        cmocka_unit_test(of_too_many_the_same_ones_stay),
        cmocka_unit_test(the_65th_address_is_the_first_to_be_dropped),
        cmocka_unit_test(backups_fall_out_first),
        cmocka_unit_test(weights_are_scaled_to_what_an_endpoint_may_have),
        cmocka_unit_test(what_did_not_answer_keeps_its_own_only),
        cmocka_unit_test(targets_stand_by_priority),
        cmocka_unit_test(the_next_time_is_within_the_limits_and_backs_off),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
