/* Which node resolves names for each region. */
#include "node/control/discovery/resolver_lease.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

#define EU SLICE("eu")
#define US SLICE("us")

static void each_region_has_one_of_its_own(void **state)
{
    const struct resolver_candidate nodes[] = {
        {1, EU, true, false}, {2, US, true, false}, {3, EU, true, false}};
    struct resolver_leases leases = {.count = 0};
    (void)state;

    assert_true(resolver_leases_update(&leases, nodes, 3));
    assert_int_equal(leases.count, 2);
    assert_true(resolver_leases_of(&leases, EU) == 1 ||
                resolver_leases_of(&leases, EU) == 3);
    assert_int_equal(resolver_leases_of(&leases, US), 2);
    assert_int_equal(resolver_leases_of(&leases, SLICE("ap")), 0);
}

static void the_resolver_keeps_its_lease_while_it_is_eligible(void **state)
{
    struct resolver_candidate nodes[] = {
        {1, EU, true, false}, {2, EU, true, false}, {3, EU, true, false}};
    struct resolver_leases leases = {.count = 0};
    (void)state;

    resolver_leases_update(&leases, nodes, 3);
    uint64_t first = resolver_leases_of(&leases, EU);
    nodes[first - 1].is_eligible = false;
    assert_true(resolver_leases_update(&leases, nodes, 3));
    uint64_t second = resolver_leases_of(&leases, EU);
    assert_true(second != 0 && second != first);
    nodes[first - 1].is_eligible = true; /* it does not get the lease back */
    assert_false(resolver_leases_update(&leases, nodes, 3));
    assert_int_equal(resolver_leases_of(&leases, EU), second);
}

static void a_failing_resolver_passes_its_lease_to_a_working_node(void **state)
{
    struct resolver_candidate nodes[] = {{1, EU, true, false}, {2, EU, true, false}};
    struct resolver_leases leases = {.count = 0};
    (void)state;

    resolver_leases_update(&leases, nodes, 2);
    uint64_t first = resolver_leases_of(&leases, EU);
    nodes[first - 1].is_failing = true;
    assert_true(resolver_leases_update(&leases, nodes, 2));
    uint64_t second = resolver_leases_of(&leases, EU);
    assert_int_equal(second, 3 - first);
    nodes[second - 1].is_failing = true; /* all fail: the nodes are not the cause */
    assert_false(resolver_leases_update(&leases, nodes, 2));
}

static void without_nodes_a_region_has_none(void **state)
{
    struct resolver_candidate nodes[] = {{1, EU, true, false}};
    struct resolver_leases leases = {.count = 0};
    (void)state;

    resolver_leases_update(&leases, nodes, 1);
    nodes[0].is_eligible = false;
    assert_true(resolver_leases_update(&leases, nodes, 1));
    assert_int_equal(leases.count, 0);
    assert_false(resolver_leases_update(&leases, nodes, 1));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_region_has_one_of_its_own),
        cmocka_unit_test(the_resolver_keeps_its_lease_while_it_is_eligible),
        cmocka_unit_test(a_failing_resolver_passes_its_lease_to_a_working_node),
        cmocka_unit_test(without_nodes_a_region_has_none),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
