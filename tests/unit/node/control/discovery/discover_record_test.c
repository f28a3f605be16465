/* Discovery records round-trip, and malformed ones do not decode. */
#include "node/control/discovery/discover_record.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void a_set_comes_back_as_it_was(void **state)
{
    struct discover_set set = {.count = 0}, back;
    struct buffer out;
    (void)state;

    for (unsigned i = 0; i < DISCOVER_ADDRESSES_MAX; i++)
        discover_set_add(&set, &(struct discover_address){.bytes = {10, 0, 0, (uint8_t)i},
                                                          .is_ip6 = i % 2 == 1,
                                                          .port = (uint16_t)(8000 + i),
                                                          .weight = (uint16_t)i,
                                                          .tier = (uint8_t)(i % 3),
                                                          .target = UINT64_MAX - i});
    buffer_init(&out, 0);
    discover_set_pack(&out, &set);
    assert_false(out.failed);
    assert_true(discover_set_unpack(buffer_slice(&out), &back));
    assert_true(discover_set_equal(&set, &back));
    assert_int_equal(back.items[5].target, set.items[5].target);
    for (size_t size = 0; size < out.size; size++)
        assert_false(discover_set_unpack(slice_of(out.data, size), &back));
    buffer_deinit(&out);
}

static void a_set_may_be_empty(void **state)
{
    struct discover_set set = {.count = 0};
    struct buffer out;
    (void)state;

    buffer_init(&out, 0);
    discover_set_pack(&out, &set);
    set.count = 1;
    assert_true(discover_set_unpack(buffer_slice(&out), &set));
    assert_int_equal(set.count, 0);
    buffer_deinit(&out);
}

static void a_key_names_region_type_and_name(void **state)
{
    const struct discover_key key = {SLICE("eu"), SLICE("_web._tcp.app.test"), true};
    char text[DISCOVER_KEY_SIZE];
    struct discover_key back;
    (void)state;

    assert_true(slice_equal(discover_key_format(&key, text),
                            SLICE("_dns/eu/srv/_web._tcp.app.test")));
    assert_true(discover_key_parse(slice_from_string(text), &back));
    assert_true(back.is_srv && slice_equal(back.region, key.region) &&
                slice_equal(back.name, key.name));
    assert_false(discover_key_parse(SLICE("_dns"), &back));
    assert_false(discover_key_parse(SLICE("_dns/eu/a/"), &back));
    assert_false(discover_key_parse(SLICE("_dns//a/app.test"), &back));
    assert_false(discover_key_parse(SLICE("_dns/eu/mx/app.test"), &back));
    assert_false(discover_key_parse(SLICE("_keys/next"), &back));
    assert_false(discover_key_parse(SLICE("_dns/eu/a/app\0.test"), &back));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_set_comes_back_as_it_was),
        cmocka_unit_test(a_set_may_be_empty),
        cmocka_unit_test(a_key_names_region_type_and_name),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
