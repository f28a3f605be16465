/* Compares the table with a flag in each item. */
#include "base/list.h"
#include "base/rng.h"
#include "node/policy/limits/chain_table.h"

#include <stdio.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define ITEMS 300

static struct item {
    char key[16];
    struct chain_link link;
    bool is_added;
} items[ITEMS];
static struct chain_table table;

static struct slice key_of(struct chain_link *link)
{
    return slice_from_string(container_of(link, struct item, link)->key);
}

static int set_up(void **state)
{
    (void)state;
    memset(items, 0, sizeof items);
    for (unsigned i = 1; i < ITEMS; i++) /* the first key is empty */
        snprintf(items[i].key, sizeof items[i].key, "%u", i);
    chain_table_init(&table, key_of);
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    chain_table_deinit(&table);
    return 0;
}

static void toggle(struct chain_link *link)
{
    struct item *item = container_of(link, struct item, link);

    if (item->is_added) {
        chain_table_remove(&table, link);
        link->next = NULL; /* as if it were freed */
    } else {
        assert_true(chain_table_add(&table, link));
    }
    item->is_added = !item->is_added;
}

static void finds_exactly_the_items_that_were_added(void **state)
{
    struct rng rng;
    (void)state;

    rng_init(&rng, 1);
    for (unsigned i = 0; i < 20 * ITEMS; i++) {
        struct item *item = &items[rng_below(&rng, ITEMS)];
        assert_ptr_equal(chain_table_get(&table, key_of(&item->link)),
                         item->is_added ? &item->link : NULL);
        toggle(&item->link);
    }
}

static void a_visit_may_remove_its_item(void **state)
{
    (void)state;

    chain_table_each(&table, toggle);
    for (unsigned i = 0; i < ITEMS; i++)
        toggle(&items[i].link);
    assert_int_equal(table.count, ITEMS);
    chain_table_each(&table, toggle);
    assert_int_equal(table.count, 0);
    for (unsigned i = 0; i < ITEMS; i++)
        assert_false(items[i].is_added);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(finds_exactly_the_items_that_were_added, set_up,
                                        tear_down),
        cmocka_unit_test_setup_teardown(a_visit_may_remove_its_item, set_up, tear_down),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
