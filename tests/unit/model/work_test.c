/* Limits on the cost of operations. Cost is counted in steps instead of time, so that
 * results do not depend on the machine or its load. A step is a basic block of base/ or
 * model/: this program has its own copy of them, compiled to call the counter below
 * (tests/unit/CMakeLists.txt). Libraries are not counted. */
#include "model/review/catalog_check.h"
#include "tests/unit/model/fixture.h"

static uint64_t steps;

/* What the compiler puts into each basic block. */
void __sanitizer_cov_trace_pc(void); /* NOLINT(bugprone-reserved-identifier) */
void __sanitizer_cov_trace_pc(void)  /* NOLINT(bugprone-reserved-identifier) */
{
    steps++;
}

struct cost {
    uint64_t decoded, checked;
};

/* A configuration of so many routes, all new. */
static struct cost cost_of_routes(unsigned count)
{
    struct diagnostics diagnostics;
    struct catalog before, after;
    struct change change;
    struct source source;
    struct buffer text;
    size_t changed;

    diagnostics_init(&diagnostics);
    catalog_init(&before);
    catalog_init(&after);
    change_init(&change);
    source_init(&source);
    buffer_init(&text, 0);
    buffer_printf(&text,
                  GW "kind: Service\nmetadata: {name: cart}\n"
                     "spec: {endpoints: [{name: c1, address: \"127.0.0.1:9000\"}]}\n");
    for (unsigned i = 0; i < count; i++)
        buffer_printf(
            &text,
            "---\n" GW "kind: Route\nmetadata: {name: r%u}\nspec:\n"
            "  match: {hosts: [h%u.example], path: {prefix: /p%u}}\n  service: cart\n",
            i * 7919 % 10007, i % 100, i);
    buffer_append_byte(&text, '\0');
    assert_true(
        source_add(&source, SLICE("t"), slice_of(text.data, text.size - 1), &diagnostics));

    uint64_t start = steps;
    assert_true(source_decode(&source, &change, &diagnostics));
    uint64_t decoded = steps;
    assert_true(change_validate(&change, &before, NULL, 0, 1000, SLICE("me"), &after,
                                &changed, &diagnostics));
    struct cost cost = {decoded - start, steps - decoded};
    assert_int_equal(catalog_count(&after, KIND_ROUTE), count);

    printf("%u routes: decoded in %.0f steps each, checked in %.0f\n", count,
           (double)cost.decoded / count, (double)cost.checked / count);
    source_deinit(&source);
    buffer_deinit(&text);
    change_deinit(&change);
    catalog_deinit(&before);
    catalog_deinit(&after);
    diagnostics_deinit(&diagnostics);
    return cost;
}

static void each_of_ten_thousand_routes_costs_what_one_of_a_thousand_does(void **state)
{
    (void)state;
    struct cost some = cost_of_routes(1000), many = cost_of_routes(10000);

    assert_true(some.checked > 1000); /* it does count */
    /* Ten times as many, and a little for what is sorted; all against all would be a
     * hundred times. */
    assert_true(many.decoded < 15 * some.decoded);
    assert_true(many.checked < 15 * some.checked);
}

/* The steps that it takes to refuse a text for `code`. */
static uint64_t cost_of_refusal(const char *text, const char *code, const char *limit)
{
    struct diagnostics diagnostics;
    struct arena arena;

    arena_init(&arena, 0, 0);
    diagnostics_init(&diagnostics);
    uint64_t start = steps;
    assert_null(yaml_read(&arena, SLICE("t.yaml"), slice_from_string(text), &diagnostics));
    uint64_t cost = steps - start;
    assert_true(has_problem(&diagnostics, code, limit));
    printf("%s: refused in %llu steps\n", code, (unsigned long long)cost);
    diagnostics_deinit(&diagnostics);
    arena_deinit(&arena);
    return cost;
}

static void a_hundred_thousand_brackets_are_refused_at_once(void **state)
{
    (void)state;
    char *text = malloc(100001);

    memset(text, '[', 100000);
    text[100000] = '\0';
    assert_true(cost_of_refusal(text, "too_deep", "64") < 100000);
    free(text);
}

static void a_billion_laughs_are_refused(void **state)
{
    (void)state;
    char text[2048];
    size_t size =
        (size_t)snprintf(text, sizeof text, "a0: &a0 [lol,lol,lol,lol,lol,lol]\n");

    for (int i = 1; i < 20; i++)
        size += (size_t)snprintf(text + size, sizeof text - size,
                                 "a%d: &a%d [*a%d,*a%d,*a%d,*a%d,*a%d,*a%d]\n", i, i, i - 1,
                                 i - 1, i - 1, i - 1, i - 1, i - 1);
    assert_true(cost_of_refusal(text, "too_many_aliases", "nodes") < 10000000);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(each_of_ten_thousand_routes_costs_what_one_of_a_thousand_does),
        cmocka_unit_test(a_hundred_thousand_brackets_are_refused_at_once),
        cmocka_unit_test(a_billion_laughs_are_refused),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
