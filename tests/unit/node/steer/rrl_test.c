/* DNS response rate limiting for one network, in simulated microseconds. */
#include "node/steer/rrl.h"

#include "base/hash.h"
#include "base/rng.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdlib.h>

#include <cmocka.h>

static struct rrl rrl;
static const struct rate rate = {.count = 200, .per_ms = 1000};
static uint64_t now_us;

static int setup(void **state)
{
    (void)state;
    hash_key_set(1, 2);
    now_us = 1000000000;
    return rrl_init(&rrl) ? 0 : 1;
}

static int teardown(void **state)
{
    (void)state;
    rrl_deinit(&rrl);
    return 0;
}

static unsigned answered(const char *address, bool is_v6, unsigned questions)
{
    unsigned answers = 0;

    for (unsigned i = 0; i < questions; i++)
        answers +=
            rrl_ask(&rrl, &rate, (const uint8_t *)address, is_v6, now_us) == RRL_ANSWER;
    return answers;
}

static void a_network_gets_its_rate_and_no_more(void **state)
{
    (void)state;
    assert_int_equal(answered("\x0a\1\2\1", false, 1000), 200);
    assert_int_equal(answered("\x0a\1\2\xff", false, 10), 0); /* the same /24 */
    assert_int_equal(answered("\x0a\1\3\1", false, 10), 10);
    now_us += 100000;
    assert_int_equal(answered("\x0a\1\2\1", false, 1000), 20);
    now_us += 60000000;
    assert_int_equal(answered("\x0a\1\2\1", false, 1000), 200);
}

static void a_network_of_ipv6_is_a_56(void **state)
{
    (void)state;
    assert_int_equal(answered("\xfd\0\0\0\0\0\1\1\0\0\0\0\0\0\0\1", true, 300), 200);
    assert_int_equal(answered("\xfd\0\0\0\0\0\1\2\0\0\0\0\0\0\0\1", true, 10), 0);
    assert_int_equal(answered("\xfd\0\0\0\0\0\2\1\0\0\0\0\0\0\0\1", true, 10), 10);
}

/* One that was not forged finds its way to TCP. */
static void every_second_refusal_is_a_short_answer(void **state)
{
    const uint8_t address[4] = {10, 0, 0, 1};
    (void)state;

    answered("\x0a\0\0\1", false, 200);
    assert_int_equal(rrl_ask(&rrl, &rate, address, false, now_us), RRL_SHORT);
    assert_int_equal(rrl_ask(&rrl, &rate, address, false, now_us), RRL_SILENT);
    assert_int_equal(rrl_ask(&rrl, &rate, address, false, now_us), RRL_SHORT);
}

/* A million queries a second arrive from random sources for three seconds. A legitimate
 * client that sends 100 a second is served throughout. */
static void a_flood_from_everywhere_costs_others_nothing(void **state)
{
    struct rng rng;
    unsigned lost = 0;
    (void)state;

    rng_init(&rng, 3);
    for (int i = 0; i < 3000000; i++) {
        uint64_t source = rng_next(&rng);
        now_us++;
        rrl_ask(&rrl, &rate, (const uint8_t *)&source, false, now_us);
        if (i % 10000 == 0)
            lost += 1 - answered("\x0a\1\2\1", false, 1);
    }
    assert_int_equal(lost, 0);
}

static void a_high_rate_never_refuses(void **state)
{
    const struct rate high = {.count = 100000000, .per_ms = 1000};
    const uint8_t address[4] = {10, 0, 0, 1};
    (void)state;

    for (int i = 0; i < 100000; i++)
        assert_int_equal(rrl_ask(&rrl, &high, address, false, now_us), RRL_ANSWER);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
#define T(test) cmocka_unit_test_setup_teardown(test, setup, teardown)
        T(a_network_gets_its_rate_and_no_more),
        T(a_network_of_ipv6_is_a_56),
        T(every_second_refusal_is_a_short_answer),
        T(a_flood_from_everywhere_costs_others_nothing),
        T(a_high_rate_never_refuses),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
