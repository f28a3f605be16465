/* Client address rules. */
#include "model/formats/units.h"
#include "node/policy/policy.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static struct arena arena;

static int start(void **state)
{
    (void)state;
    arena_init(&arena, 0, 0);
    return 0;
}

static int end(void **state)
{
    (void)state;
    arena_deinit(&arena);
    return 0;
}

static struct cidr cidr(const char *text)
{
    struct cidr cidr;
    assert_true(cidr_parse(slice_from_string(text), &cidr));
    return cidr;
}

static struct effective effective;
static struct effective_section stack[4];

static void stacked(const struct addresses_policy *policy)
{
    static const struct resource resources[] = {{.kind = KIND_POLICY, .name = SLICE("a")},
                                                {.kind = KIND_POLICY, .name = SLICE("b")}};

    stack[effective.addresses.count] = (struct effective_section){
        .section = policy, .origin.resource = &resources[effective.addresses.count]};
    effective.addresses.items = stack;
    effective.addresses.count++;
}

static bool is_taken(const char *address)
{
    struct policy_compile compile = {.arena = &arena};
    struct policy_set set = {0};
    struct error err;

    assert_int_equal(policy_addresses.compile(&compile, &effective, &set, &err), GW_OK);
    return addresses_find_denying(set.addresses, set.addresses_count,
                                  slice_from_string(address)) == NULL;
}

static void an_allowed_prefix_overrides_a_denied_one(void **state)
{
    (void)state;
    struct cidr allow[] = {cidr("10.1.0.0/16")}, deny[] = {cidr("10.0.0.0/8")};
    struct addresses_policy both = {.allow = {allow, 1}, .deny = {deny, 1}};

    effective = (struct effective){0};
    stacked(&both);
    assert_true(is_taken("10.1.2.3"));
    assert_false(is_taken("10.2.2.3"));
    assert_false(is_taken("192.168.0.1")); /* not allowed, where some are */
    assert_false(is_taken("nonsense"));
}

static void an_address_on_the_deny_list_is_refused(void **state)
{
    (void)state;
    struct addresses_policy list = {
        .deny_list = {BLOB_INLINE,
                      SLICE("# of today\n192.0.2.0/24 # all of it\r\n\n2001:db8::/32\n")}};

    effective = (struct effective){0};
    stacked(&list);
    assert_false(is_taken("192.0.2.77"));
    assert_false(is_taken("2001:db8::1"));
    assert_false(is_taken("::ffff:192.0.2.1")); /* the same address, dressed up */
    assert_true(is_taken("192.0.3.1"));
    assert_true(is_taken("2001:db9::1"));
}

static void of_several_each_has_a_say(void **state)
{
    (void)state;
    struct cidr all[] = {cidr("0.0.0.0/0")}, one[] = {cidr("192.0.2.7/32")};
    struct addresses_policy first = {.allow = {all, 1}}, second = {.deny = {one, 1}};

    effective = (struct effective){0};
    stacked(&first);
    stacked(&second);
    assert_true(is_taken("192.0.2.6"));
    assert_false(is_taken("192.0.2.7"));
}

static void a_line_that_is_no_prefix_is_named(void **state)
{
    (void)state;
    size_t count;

    assert_int_equal(cidr_lines(SLICE("192.0.2.1\n# x\n192.0.2.300\n"), NULL, &count), 3);
    assert_int_equal(cidr_lines(SLICE("\n\n"), NULL, &count), 0);
    assert_int_equal(count, 0);
    assert_int_equal(cidr_lines(SLICE("192.0.2.1\n::/0"), NULL, &count), 0);
    assert_int_equal(count, 2);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(an_allowed_prefix_overrides_a_denied_one, start,
                                        end),
        cmocka_unit_test_setup_teardown(an_address_on_the_deny_list_is_refused, start, end),
        cmocka_unit_test_setup_teardown(of_several_each_has_a_say, start, end),
        cmocka_unit_test(a_line_that_is_no_prefix_is_named),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
