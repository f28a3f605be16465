/* W3C Trace Context §3.2 and §3.3, and sampling by trace id. */
#include "http/trace_context.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <string.h>

#include <cmocka.h>

#define TRACE "4bf92f3577b34da6a3ce929d0e0e4736"
#define SPAN  "00f067aa0ba902b7"

static bool parses(const char *text)
{
    struct trace_context context;
    return trace_context_parse(slice_from_string(text), &context);
}

static void a_context_goes_through_as_it_came(void **state)
{
    const char *text = "00-" TRACE "-" SPAN "-01";
    struct trace_context context;
    char out[TRACE_PARENT_SIZE];

    (void)state;
    assert_true(trace_context_parse(slice_from_string(text), &context));
    assert_memory_equal(context.trace, TRACE, sizeof context.trace);
    assert_memory_equal(context.span, SPAN, sizeof context.span);
    assert_int_equal(context.flags, TRACE_FLAG_SAMPLED);
    trace_context_write(&context, out);
    assert_memory_equal(out, text, sizeof out);
}

static void what_is_not_to_the_letter_is_none(void **state)
{
    (void)state;
    assert_false(parses(""));
    assert_false(parses("00-" TRACE "-" SPAN "-0"));
    assert_false(parses("00-" TRACE "-" SPAN "-01-more")); /* version 00 has no more */
    assert_false(parses("00-" TRACE "-" SPAN "-0x"));
    assert_false(parses("00_" TRACE "-" SPAN "-01"));
    assert_false(parses("00-" TRACE "_" SPAN "-01"));
    assert_false(parses("00-" TRACE "-" SPAN "_01"));
    assert_false(parses("ff-" TRACE "-" SPAN "-01"));
    assert_false(parses("00-4BF92F3577B34DA6A3CE929D0E0E4736-" SPAN "-01"));
    assert_false(parses("00-00000000000000000000000000000000-" SPAN "-01"));
    assert_false(parses("00-" TRACE "-0000000000000000-01"));
}

static void a_later_version_may_say_more(void **state)
{
    struct trace_context context;

    (void)state;
    assert_true(parses("cc-" TRACE "-" SPAN "-01"));
    assert_true(parses("cc-" TRACE "-" SPAN "-01-what the future brings"));
    assert_false(parses("cc-" TRACE "-" SPAN "-01.more"));
    assert_true(trace_context_parse(SLICE("00-" TRACE "-" SPAN "-fe"), &context));
    assert_int_equal(context.flags, 0); /* of flags only what is known goes on */
}

static void a_state_is_a_list_of_members(void **state)
{
    char many[33 * 4 + 1] = "";

    (void)state;
    assert_true(trace_state_is_valid(SLICE("congo=t61rcWkgMzE,rojo=00f067aa0ba902b7")));
    assert_true(trace_state_is_valid(SLICE("a=1, ,\tfw529a3039@dt=x y")));
    assert_false(trace_state_is_valid(SLICE("")));
    assert_false(trace_state_is_valid(SLICE("congo")));
    assert_false(trace_state_is_valid(SLICE("Congo=1")));
    assert_false(trace_state_is_valid(SLICE("=1")));
    assert_false(trace_state_is_valid(SLICE("a=1=2")));
    assert_false(trace_state_is_valid(SLICE("a=\x01")));
    for (int i = 0; i < 32; i++)
        strcat(many, "a=1,");
    assert_true(trace_state_is_valid(slice_from_string(many)));
    strcat(many, "a=1");
    assert_false(trace_state_is_valid(slice_from_string(many)));
}

static void the_id_decides_alike_everywhere(void **state)
{
    struct trace_context context;
    unsigned in = 0;

    (void)state;
    assert_true(trace_context_parse(SLICE("00-" TRACE "-" SPAN "-01"), &context));
    assert_true(trace_context_randomness(&context) == UINT64_C(0xce929d0e0e4736));
    for (uint64_t i = 0; i < 10000; i++) {
        uint64_t chance = (UINT64_C(1) << 56) / 10000 * i;
        bool is_in = trace_randomness_is_within(chance, 500);
        in += is_in;
        /* A trace sampled at a small share is sampled at every larger one. */
        assert_true(!is_in || trace_randomness_is_within(chance, 600));
    }
    assert_in_range(in, 499, 501);
    assert_false(trace_randomness_is_within((UINT64_C(1) << 56) - 1, 0));
    assert_true(trace_randomness_is_within(0, 10000));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_context_goes_through_as_it_came),
        cmocka_unit_test(what_is_not_to_the_letter_is_none),
        cmocka_unit_test(a_later_version_may_say_more),
        cmocka_unit_test(a_state_is_a_list_of_members),
        cmocka_unit_test(the_id_decides_alike_everywhere),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
