/* Keys, and the messages between nodes and the leader's arbiter. */
#include "resilience/breaker/message.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void a_key_comes_apart_as_it_was_made(void **state)
{
    (void)state;
    struct verdict_key parts;
    char space[VERDICT_KEY_MAX];
    struct slice key =
        verdict_key_make(SLICE("shop"), SLICE("[::1]:80"), SLICE("eu"), space);

    assert_true(slice_equal(key, SLICE("shop/[::1]:80@eu")));
    assert_true(verdict_key_parse(key, &parts));
    assert_true(slice_equal(parts.service, SLICE("shop")));
    assert_true(slice_equal(parts.endpoint, SLICE("[::1]:80")));
    assert_true(slice_equal(parts.region, SLICE("eu")));
    key = verdict_key_make(SLICE("shop"), SLICE(""), SLICE("eu"), space);
    assert_true(verdict_key_parse(key, &parts));
    assert_int_equal(parts.endpoint.size, 0);
}

static void what_is_no_key_is_refused(void **state)
{
    (void)state;
    const char *const wrong[] = {"", "shop", "@eu", "shop@", "/x@eu", "shop/@eu", "a@b@c"};
    struct verdict_key parts;
    char space[VERDICT_KEY_MAX], long_name[VERDICT_KEY_MAX];

    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
        assert_false(verdict_key_parse(slice_from_string(wrong[i]), &parts));
    memset(long_name, 'a', sizeof long_name);
    struct slice name = slice_of(long_name, sizeof long_name);
    assert_int_equal(verdict_key_make(name, SLICE(""), SLICE("eu"), space).size, 0);
}

static void a_message_arrives_as_it_was_sent(void **state)
{
    (void)state;
    const struct message_item sent[] = {
        {.type = MESSAGE_VOTE,
         .key = SLICE("a@eu"),
         .vote = {.node = 99, .vote = VOTE_BAD, .at_ms = 5, .requests = 7, .decays = 2}},
        {.type = MESSAGE_CLAIM, .key = SLICE("b@eu"), .number = 3, .timeout_ms = 500},
        {.type = MESSAGE_PROBED, .key = SLICE("b@eu"), .epoch = 12, .is_good = true},
        {.type = MESSAGE_STEP, .key = SLICE("c@eu"), .step = 2, .vote = {.requests = 9}},
        {.type = MESSAGE_ASK, .key = SLICE("d@eu")},
    };
    struct message_item got[MESSAGE_ITEMS];
    struct buffer out;
    size_t count;

    buffer_init(&out, 0);
    message_pack(&out, sent, 5);
    assert_int_equal(out.data[0], MESSAGE_FIRST_BYTE);
    assert_true(message_unpack(buffer_slice(&out), 4, got, &count));
    assert_int_equal(count, 5);
    assert_int_equal(got[0].vote.node, 4); /* the real sender, not the claimed one */
    assert_int_equal(got[0].vote.requests, 7);
    assert_int_equal(got[1].number, 3);
    assert_int_equal(got[2].epoch, 12);
    assert_true(got[2].is_good);
    assert_int_equal(got[3].step, 2);
    assert_int_equal(got[3].vote.requests, 9);
    assert_true(slice_equal(got[4].key, SLICE("d@eu")));
    for (size_t size = 0; size < out.size; size++)
        assert_false(message_unpack(slice_of(out.data, size), 4, got, &count));
    buffer_deinit(&out);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_key_comes_apart_as_it_was_made),
        cmocka_unit_test(what_is_no_key_is_refused),
        cmocka_unit_test(a_message_arrives_as_it_was_sent),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
