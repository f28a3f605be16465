/* With millions of clients the counters do not grow, and a client at its limit stays
 * limited. */
#include "node/policy/limits/shared_counters.h"

#include "base/rng.h"
#include "node/policy/limits/quota_client.h"

#include <malloc.h>
#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>

#include <cmocka.h>

#define MILLION 1000000u
#define MIB     (1u << 20)
#define NOW_MS  UINT64_C(86400000) /* all arrive at once: no entry expires */
#define NOW_NS  (NOW_MS * 1000000)
#define GREEDY  UINT64_C(0x1234567890abcdef)
#define BATCH   4096u

static const struct quota_rule rule = {.rate = {.interval_ns = 1000000000, .burst = 100}};

/* Touched or not. A sanitizer has a heap of its own, and this says nothing. */
static size_t heap_bytes(void)
{
    const struct mallinfo2 heap = mallinfo2();

    return heap.uordblks + heap.hblkhd;
}

static void a_node_counts_a_million_clients_in_16_mib(void **state)
{
    const size_t before = heap_bytes();
    struct rate_table table;
    struct rng rng;

    (void)state;
    rng_init(&rng, 1);
    assert_true(rate_table_init(&table));
    assert_true(rate_table_take(&table, &rule.rate, GREEDY, 100, NOW_NS));
    for (unsigned i = 0; i < MILLION; i++)
        assert_true(rate_table_take(&table, &rule.rate, rng_next(&rng), 1, NOW_NS));
    assert_false(rate_table_take(&table, &rule.rate, GREEDY, 1, NOW_NS));
    print_message("# %zu KiB, %llu gave way\n", (heap_bytes() - before) >> 10,
                  (unsigned long long)table.evicted);
    assert_true(heap_bytes() - before <= 17 * MIB);
    rate_table_deinit(&table);
}

static struct quota_owner *owner_of_all(void)
{
    const struct quota_node nodes[] = {{1, 7, QUOTA_BY_DEMAND}, {2, 7, QUOTA_BY_DEMAND}};
    struct quota_owner *owner = quota_owner_new(1, QUOTA_KEYS);
    struct quota_record record;
    struct quota_lead lead;

    quota_lead_begin(&lead, 0);
    quota_lead_heard(&lead, 1, 0, 1);
    assert_true(quota_lead_next(&lead, &(struct quota_record){0}, nodes, 2, QUOTA_LEASES,
                                2000, &record));
    quota_owner_record(owner, &record, 1);
    quota_owner_confirmed(owner, record.version, UINT64_MAX, NOW_MS, 2000);
    return owner;
}

static bool admits(struct quota_table *table, uint64_t key, uint64_t cost)
{
    bool is_hopeful;

    return quota_table_ask(table, &rule, key, cost, NOW_NS, &is_hopeful).is_admitted &&
           quota_table_take(table, &rule, key, cost, NOW_NS);
}

/* Each client uses enough of its floor to cause a request to the owner, and also uses
 * the other node. */
static void a_million_clients_of_a_shared_limit_fit_in_128_mib(void **state)
{
    static struct quota_ask asks[BATCH];
    const size_t before = heap_bytes();
    struct quota_owner *owner = owner_of_all();
    struct quota_ask ask = {.node = 2, .burst = 100, .span_us = 100000000, .demand = 1000};
    struct quota_table table;
    struct quota_grant grant;
    struct rng rng;
    unsigned admitted = 0;

    (void)state;
    rng_init(&rng, 1);
    assert_true(quota_table_init(&table));
    table.floor = QUOTA_WHOLE / 10;
    struct quota_client *asker = quota_client_new(&table, 1);
    assert_true(admits(&table, GREEDY, 10));
    for (unsigned i = 1; i <= MILLION; i++) {
        ask.key = rng_next(&rng);
        admitted += admits(&table, ask.key, 6);
        assert_true(quota_owner_ask(owner, &ask, NOW_MS, &grant));
        if (i % BATCH == 0)
            quota_client_take(asker, NOW_MS, asks, BATCH);
    }
    assert_false(admits(&table, GREEDY, 1));
    assert_int_equal(quota_client_count(asker), QUOTA_ASKED_KEYS);
    assert_int_equal(quota_owner_count(owner), QUOTA_KEYS);
    assert_int_equal(quota_owner_turned_away(owner), MILLION - QUOTA_KEYS);
    print_message("# %zu KiB, %u admitted\n", (heap_bytes() - before) >> 10, admitted);
    assert_true(admitted >= MILLION / 100 * 95);
    assert_true(heap_bytes() - before <= 128 * MIB);
    quota_client_free(asker);
    quota_owner_free(owner);
    quota_table_deinit(&table);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_node_counts_a_million_clients_in_16_mib),
        cmocka_unit_test(a_million_clients_of_a_shared_limit_fit_in_128_mib),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
