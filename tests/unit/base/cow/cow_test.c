/* Compares versions of a cow_map and a cow_array with plain arrays, after random changes.
 */
#include "base/cow/cow_array.h"
#include "base/cow/cow_map.h"
#include "base/rng.h"

#include <stdio.h>
#include <stdlib.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define KEYS     5000u /* more than two levels of the array */
#define VERSIONS 4u

struct entry {
    struct cow_item item; /* first */
    uint32_t number;
    char key[16];
};

struct version {
    struct cow_map map;
    struct cow_array array;
    struct cow_item *expected[KEYS];
};

static size_t live_count;

static void entry_free(struct cow_item *item)
{
    live_count--;
    free(item);
}

static struct slice key_of(char *text, uint32_t number)
{
    return slice_of(text, (size_t)snprintf(text, 16, "k%u", number));
}

static void put(struct version *version, uint32_t number)
{
    struct entry *entry = calloc(1, sizeof *entry);

    live_count++;
    entry->number = number;
    cow_item_init(&entry->item, key_of(entry->key, number), entry_free);
    assert_true(cow_map_put(&version->map, &entry->item));
    assert_true(cow_array_set(&version->array, number, &entry->item));
    version->expected[number] = &entry->item;
    cow_item_unref(&entry->item);
}

static void erase(struct version *version, uint32_t number)
{
    char key[16];

    assert_true(cow_map_remove(&version->map, key_of(key, number)));
    assert_true(cow_array_set(&version->array, number, NULL));
    version->expected[number] = NULL;
}

static void version_deinit(struct version *version)
{
    cow_map_deinit(&version->map);
    cow_array_deinit(&version->array);
}

static bool count_item(void *context, struct cow_item *item)
{
    (void)item;
    ++*(uint32_t *)context;
    return true;
}

static void check_contents(const struct version *version)
{
    uint32_t count = 0, visited = 0, free_number = KEYS;
    char key[16];

    for (uint32_t i = 0; i < KEYS; i++) {
        assert_ptr_equal(cow_map_get(&version->map, key_of(key, i)), version->expected[i]);
        assert_ptr_equal(cow_array_get(&version->array, i), version->expected[i]);
        if (version->expected[i] != NULL)
            assert_ptr_equal(cow_array_nth(&version->array, count++), version->expected[i]);
        else if (free_number == KEYS)
            free_number = i;
    }
    assert_null(cow_array_nth(&version->array, count));
    assert_int_equal(cow_array_free_number(&version->array), free_number);
    assert_int_equal(cow_array_count(&version->array), count);
    assert_int_equal(version->map.count, count);
    assert_true(cow_map_each(&version->map, count_item, &visited));
    assert_int_equal(visited, count);
}

static bool replay(void *context, struct cow_item *before, struct cow_item *after)
{
    struct cow_item **items = context;
    const uint32_t number = ((struct entry *)(before != NULL ? before : after))->number;

    assert_ptr_not_equal(before, after);
    assert_ptr_equal(items[number], before);
    items[number] = after;
    return true;
}

static void check_diff(const struct version *before, const struct version *after)
{
    static struct cow_item *items[KEYS];

    memcpy(items, before->expected, sizeof items);
    assert_true(cow_map_diff(&before->map, &after->map, replay, items));
    assert_memory_equal(items, after->expected, sizeof items);
    memcpy(items, before->expected, sizeof items);
    assert_true(cow_array_diff(&before->array, &after->array, replay, items));
    assert_memory_equal(items, after->expected, sizeof items);
}

static void versions_keep_their_contents_while_others_change(void **state)
{
    static struct version versions[VERSIONS];
    struct rng rng;
    (void)state;

    rng_init(&rng, 1);
    for (uint32_t i = 0; i < KEYS; i++)
        put(&versions[0], i);
    check_contents(&versions[0]);
    for (unsigned round = 0; round < 120; round++) {
        struct version *from = &versions[rng_below(&rng, VERSIONS)];
        struct version *to = &versions[rng_below(&rng, VERSIONS)];
        if (from != to) {
            version_deinit(to);
            memcpy(to->expected, from->expected, sizeof to->expected);
            cow_map_share(&from->map, &to->map);
            cow_array_share(&from->array, &to->array);
        }
        const uint64_t put_share = rng_below(&rng, 3);
        for (uint64_t left = UINT64_C(1) << rng_below(&rng, 15); left > 0; left--)
            (rng_below(&rng, 2) < put_share ? put : erase)(to,
                                                           (uint32_t)rng_below(&rng, KEYS));
        check_contents(from);
        check_contents(to);
        check_diff(from, to);
        check_diff(to, &versions[0]);
    }
    for (unsigned i = 0; i < VERSIONS; i++)
        version_deinit(&versions[i]);
    assert_int_equal(live_count, 0);
}

static bool stop(void *context, struct cow_item *before, struct cow_item *after)
{
    (void)before;
    return !count_item(context, after);
}

static void a_diff_ends_when_the_callback_returns_false(void **state)
{
    static struct version empty, full;
    uint32_t calls = 0;
    (void)state;

    for (uint32_t i = 0; i < 100; i++)
        put(&full, i);
    assert_false(cow_map_diff(&empty.map, &full.map, stop, &calls));
    assert_false(cow_array_diff(&empty.array, &full.array, stop, &calls));
    assert_int_equal(calls, 2);
    version_deinit(&full);
}

static void an_array_rejects_a_number_beyond_its_capacity(void **state)
{
    static struct version version;
    (void)state;

    put(&version, 0);
    assert_false(cow_array_set(&version.array, COW_ARRAY_CAPACITY, version.expected[0]));
    assert_null(cow_array_get(&version.array, COW_ARRAY_CAPACITY));
    assert_true(cow_array_set(&version.array, COW_ARRAY_CAPACITY - 1, version.expected[0]));
    assert_int_equal(cow_array_count(&version.array), 2);
    version_deinit(&version);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(versions_keep_their_contents_while_others_change),
        cmocka_unit_test(a_diff_ends_when_the_callback_returns_false),
        cmocka_unit_test(an_array_rejects_a_number_beyond_its_capacity),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
