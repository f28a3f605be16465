/* The Consumer table: attributes other than credentials. */
#include "node/policy/consumers.h"

#include "node/policy/policy.h"
#include "tests/unit/model/fixture.h"

static struct catalog catalog;
static struct arena arena;

static int begin(void **state)
{
    (void)state;
    catalog_init(&catalog);
    arena_init(&arena, 0, 0);
    return 0;
}

static int end(void **state)
{
    (void)state;
    catalog_deinit(&catalog);
    arena_deinit(&arena);
    return 0;
}

/* Ann, who comes with a token, and has this beside. */
static void put(const char *spec)
{
    struct diagnostics diagnostics;
    char text[512];

    snprintf(text, sizeof text,
             GW "kind: Consumer\nmetadata: {name: ann}\n"
                "spec: {jwtSubjects: ['https://id.example|ann']%s}\n",
             spec);
    diagnostics_init(&diagnostics);
    struct resource *resource = decode_text(text, &diagnostics);
    assert_non_null(resource);
    assert_true(catalog_put(&catalog, resource));
    resource_unref(resource);
    diagnostics_deinit(&diagnostics);
}

static const struct consumer *ann(uint64_t alone_ms, struct consumers **ret_consumers)
{
    *ret_consumers = consumers_build(&arena, &catalog, alone_ms, NULL, NULL);
    assert_non_null(*ret_consumers);
    const struct credential *credential = consumers_find(
        *ret_consumers, CREDENTIAL_SUBJECT, SLICE("https://id.example|ann"), 1);
    assert_non_null(credential);
    return credential->consumer;
}

static void credentials_end_without_a_quorum(void **state)
{
    struct consumers *consumers;

    (void)state;
    put("");
    assert_false(ann(UINT32_MAX, &consumers)->is_disabled);
    put(", failClosedAfter: 1m");
    assert_false(ann(0, &consumers)->is_disabled);
    assert_false(ann(59999, &consumers)->is_disabled);
    assert_true(ann(60000, &consumers)->is_disabled);
}

static void some_matter_more_than_their_route(void **state)
{
    struct consumers *consumers;

    (void)state;
    put("");
    assert_int_equal(ann(0, &consumers)->own_tier, 0);
    assert_false(consumers->has_tiers);
    put(", importance: critical");
    assert_int_equal(ann(0, &consumers)->own_tier, POLICY_TIERS);
    assert_true(consumers->has_tiers);
    put(", importance: best-effort");
    assert_int_equal(ann(0, &consumers)->own_tier, 1);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test_setup_teardown(credentials_end_without_a_quorum, begin, end),
        cmocka_unit_test_setup_teardown(some_matter_more_than_their_route, begin, end),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
