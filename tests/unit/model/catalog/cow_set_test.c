/* Compares copy-on-write sets, and copies of them, with a plain sorted array. */
#include "tests/unit/model/fixture.h"

#include "base/rng.h"
#include "model/catalog/cow_set.h"

#define NAMES  2100 /* three levels */
#define STEPS  20000
#define COPIES 8

static struct resource *resources[NAMES];

static int setup(void **state)
{
    struct diagnostics diagnostics;

    (void)state;
    diagnostics_init(&diagnostics);
    for (int i = 0; i < NAMES; i++) {
        char text[160];
        snprintf(text, sizeof text,
                 GW "kind: Region\nmetadata: {name: a-long-name-%d}\nspec: {}\n", i);
        resources[i] = decode_text(text, &diagnostics);
        assert_non_null(resources[i]);
    }
    diagnostics_deinit(&diagnostics);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    for (int i = 0; i < NAMES; i++) {
        assert_int_equal(resources[i]->references, 1); /* nothing holds on to one */
        resource_unref(resources[i]);
    }
    return 0;
}

struct model {
    bool has[NAMES];
    size_t count;
};

static uint64_t order_of(const struct resource *resource)
{
    return cow_set_name_order(resource->name);
}

static void assert_same(const struct cow_set *cow_set, const struct model *model)
{
    struct cow_set_cursor cursor = cow_set_first(cow_set);
    const struct resource *resource, *last = NULL;
    size_t count = 0;

    while ((resource = cow_set_next(&cursor)) != NULL) {
        assert_true(last == NULL || slice_compare(last->name, resource->name) < 0);
        last = resource;
        count++;
    }
    assert_int_equal(count, model->count);
    assert_int_equal(cow_set_count(cow_set), model->count);
    for (int i = 0; i < NAMES; i++)
        assert_ptr_equal(
            cow_set_get(cow_set, order_of(resources[i]), KIND_REGION, resources[i]->name),
            model->has[i] ? resources[i] : NULL);
}

static bool replay(void *context, const struct resource *before,
                   const struct resource *after)
{
    struct model *model = context;
    size_t i = 0;

    assert_true((before == NULL) != (after == NULL)); /* each name has one resource */
    while (resources[i] != before && resources[i] != after)
        i++;
    assert_int_equal(model->has[i], before != NULL);
    model->has[i] = after != NULL;
    return true;
}

static void assert_diff(const struct cow_set *before, struct model replayed,
                        const struct cow_set *after, const struct model *model)
{
    assert_true(cow_set_diff(before, after, replay, &replayed));
    assert_memory_equal(replayed.has, model->has, sizeof model->has);
}

static void copies_keep_what_they_had(void **state)
{
    struct cow_set cow_set, copies[COPIES];
    struct model model = {.count = 0}, models[COPIES] = {0};
    struct rng rng;

    (void)state;
    rng_init(&rng, 4);
    cow_set_init(&cow_set);
    for (int i = 0; i < COPIES; i++)
        cow_set_init(&copies[i]);
    for (int step = 0; step < STEPS; step++) {
        size_t i = rng_below(&rng, NAMES);
        /* Grows at first, shrinks in the end. */
        if (rng_below(&rng, STEPS) > (uint64_t)step) {
            assert_true(cow_set_put(&cow_set, order_of(resources[i]), resources[i]));
            model.count += !model.has[i];
            model.has[i] = true;
        } else {
            bool found;
            assert_true(cow_set_remove(&cow_set, order_of(resources[i]), KIND_REGION,
                                       resources[i]->name, &found));
            assert_int_equal(found, model.has[i]);
            model.count -= model.has[i];
            model.has[i] = false;
        }
        if (rng_chance(&rng, 10)) {
            size_t copy = rng_below(&rng, COPIES);
            assert_same(&copies[copy], &models[copy]);
            assert_diff(&copies[copy], models[copy], &cow_set, &model);
            cow_set_deinit(&copies[copy]);
            cow_set_share(&cow_set, &copies[copy]);
            models[copy] = model;
        }
        if (rng_chance(&rng, 2)) { /* a copy may be changed, too */
            size_t copy = rng_below(&rng, COPIES);
            assert_true(cow_set_put(&copies[copy], order_of(resources[i]), resources[i]));
            models[copy].count += !models[copy].has[i];
            models[copy].has[i] = true;
        }
    }
    assert_same(&cow_set, &model);
    for (int i = 0; i < COPIES; i++) {
        assert_same(&copies[i], &models[i]);
        cow_set_deinit(&copies[i]);
    }
    cow_set_deinit(&cow_set);
}

static void items_of_one_order_stand_together(void **state)
{
    struct cow_set cow_set;
    const struct resource *resource;
    size_t count = 0;

    (void)state;
    cow_set_init(&cow_set);
    for (size_t i = 0; i < NAMES; i++)
        assert_true(cow_set_put(&cow_set, i % 7, resources[i]));
    struct cow_set_cursor cursor = cow_set_seek(&cow_set, 3);
    while ((resource = cow_set_next_of(&cursor, 3)) != NULL)
        count++;
    assert_int_equal(count, NAMES / 7);
    cursor = cow_set_seek(&cow_set, 99);
    assert_null(cow_set_next_of(&cursor, 99));
    cow_set_deinit(&cow_set);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(copies_keep_what_they_had),
        cmocka_unit_test(items_of_one_order_stand_together),
    };
    return cmocka_run_group_tests(tests, setup, teardown);
}
