/* A catalog version that is loaded incrementally equals one loaded from scratch,
 * whatever changed in between, and decodes far fewer records. */
#include "tests/unit/raft/transaction.h"
#include "tests/unit/store/scratch.h"

#include "base/rng.h"
#include "node/control/util/catalog_version.h"

#define NAMES 40

static struct scratch scratch;
static uint64_t entry_index;
static struct rng rng;

static void begin(void)
{
    scratch_init(&scratch);
    scratch_open(&scratch, 0);
    entry_index = 0;
    rng_init(&rng, 3);
}

static void apply(const struct transaction_item *items, size_t count)
{
    struct txn *txn;

    assert_int_equal(env_begin_write(scratch.env, &txn), GW_OK);
    transact(txn, ++entry_index, items, count, "");
    assert_int_equal(txn_commit(txn), GW_OK);
}

static void random_transaction(void)
{
    struct transaction_item items[4] = {0};
    char keys[4][32];
    struct buffer values[4];
    size_t count = 1 + rng_below(&rng, 4);

    for (size_t i = 0; i < count; i++) {
        struct arena arena;
        struct error err = ERROR_NONE;
        struct diagnostics diagnostics;
        char json[200];
        /* No key twice in one transaction. */
        uint64_t number = rng_below(&rng, NAMES / 4) * 4 + i;

        snprintf(keys[i], sizeof keys[i], "policy/p%llu", (unsigned long long)number);
        items[i].key = slice_from_string(keys[i]);
        buffer_init(&values[i], 0);
        items[i].is_delete = rng_chance(&rng, 300);
        if (items[i].is_delete)
            continue;
        arena_init(&arena, 0, 0);
        diagnostics_init(&diagnostics);
        snprintf(json, sizeof json,
                 "{\"apiVersion\":\"gw/"
                 "v1\",\"kind\":\"Policy\",\"metadata\":{\"name\":\"p%llu\"},"
                 "\"spec\":{\"timeout\":\"%llums\"}}",
                 (unsigned long long)number, (unsigned long long)rng_between(&rng, 1, 5));
        struct resource *resource = resource_decode(
            json_read(&arena, slice_from_string(json), &err), SLICE(""), 0, &diagnostics);
        assert_non_null(resource);
        resource_pack(&values[i], resource);
        items[i].value = buffer_slice(&values[i]);
        resource_unref(resource);
        diagnostics_deinit(&diagnostics);
        arena_deinit(&arena);
    }
    apply(items, count);
    for (size_t i = 0; i < count; i++)
        buffer_deinit(&values[i]);
}

static struct catalog_version *read_after(const struct catalog_version *before)
{
    struct catalog_version *catalog_version = NULL;
    struct error err = ERROR_NONE;

    if (catalog_version_read(scratch.env, before, true, &catalog_version, &err) != GW_OK)
        fail_msg("%s", err.text);
    return catalog_version;
}

static void assert_same(const struct catalog_version *a, const struct catalog_version *b)
{
    struct cow_set_cursor left = cow_set_first(&a->catalog.by_kind[KIND_POLICY]);
    struct cow_set_cursor right = cow_set_first(&b->catalog.by_kind[KIND_POLICY]);
    const struct resource *x, *y;

    assert_int_equal(a->applied, b->applied);
    assert_int_equal(a->conf_sequence, b->conf_sequence);
    assert_int_equal(a->catalog.revision, b->catalog.revision);
    assert_int_equal(cow_set_count(&a->catalog.by_kind[KIND_POLICY]),
                     cow_set_count(&b->catalog.by_kind[KIND_POLICY]));
    while ((x = cow_set_next(&left)) != NULL) {
        y = cow_set_next(&right);
        assert_true(slice_equal(x->name, y->name));
        assert_int_equal(x->mod_revision, y->mod_revision);
        assert_int_equal(x->create_revision, y->create_revision);
        assert_true(resource_equal(x, y));
    }
}

static void read_by_changes_is_read_again(void **state)
{
    (void)state;
    begin();
    struct catalog_version *catalog_version = read_after(NULL);
    unsigned few = 0;
    for (int round = 0; round < 300; round++) {
        uint64_t entries = rng_below(&rng, 6);
        for (uint64_t i = 0; i < entries; i++)
            random_transaction();
        struct catalog_version *next = read_after(catalog_version),
                               *again = read_after(NULL), *quick;
        struct error err = ERROR_NONE;
        if (catalog_version_read_few(scratch.env, catalog_version, true, &quick, &err) ==
            GW_OK) {
            assert_same(quick, again);
            catalog_version_unref(quick);
            few++;
        }
        assert_same(next, again);
        assert_int_equal(cow_set_count(&next->catalog.referrers),
                         cow_set_count(&again->catalog.referrers));
        catalog_version_unref(again);
        catalog_version_unref(catalog_version);
        catalog_version = next;
    }
    assert_true(few > 200);
    catalog_version_unref(catalog_version);
    scratch_deinit(&scratch);
}

static void further_back_than_the_history_reaches_is_read_again(void **state)
{
    (void)state;
    begin();
    for (int i = 0; i < 10; i++)
        random_transaction();
    struct catalog_version *old = read_after(NULL);
    for (int i = 0; i < 1200; i++)
        random_transaction();
    struct catalog_version *next = read_after(old), *again = read_after(NULL), *quick;
    struct error err = ERROR_NONE;
    assert_same(next, again);
    assert_int_equal(catalog_version_read_few(scratch.env, old, true, &quick, &err),
                     GW_LIMIT);
    assert_int_equal(catalog_version_read_few(scratch.env, NULL, true, &quick, &err),
                     GW_LIMIT);
    catalog_version_unref(old);
    catalog_version_unref(next);
    catalog_version_unref(again);
    scratch_deinit(&scratch);
}

static void what_did_not_change_is_shared(void **state)
{
    (void)state;
    begin();
    for (int i = 0; i < 100; i++)
        random_transaction();
    struct catalog_version *before = read_after(NULL);
    random_transaction();
    struct catalog_version *after = read_after(before);
    size_t shared = 0;
    const struct resource *resource;
    catalog_each(&before->catalog, KIND_POLICY, resource) shared +=
        catalog_get(&after->catalog, KIND_POLICY, resource->name) == resource;
    assert_true(shared + 4 >= catalog_count(&before->catalog, KIND_POLICY));
    catalog_version_unref(before);
    catalog_version_unref(after);
    scratch_deinit(&scratch);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(read_by_changes_is_read_again),
        cmocka_unit_test(further_back_than_the_history_reaches_is_read_again),
        cmocka_unit_test(what_did_not_change_is_shared),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
