/* A rollback that runs out of memory fails. An arena's limit stands in for the heap. */
#include "node/control/config/rollback.c" /* NOLINT(bugprone-suspicious-include) */

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void a_rollback_fails_if_it_cannot_keep_revocations(void **state)
{
    static struct request request;
    struct catalog_version version = {0};
    struct consumer_spec spec = {0};
    struct arena arena;
    struct resource resource = {.kind = KIND_CONSUMER, .consumer = &spec, .arena = &arena};
    struct change_item item = {
        .kind = KIND_CONSUMER, .name = SLICE("ann"), .resource = &resource};
    struct change change = {.items = &item, .count = 1};
    struct rollback rollback = {.request = &request, .catalog_version = &version};

    (void)state;
    arena_init(&arena, 0, 1);
    write_body(&rollback, &change);
    assert_int_equal(rollback.err.code, GW_NO_MEMORY);
    assert_int_equal(request.prepared.size, 0);
    arena_deinit(&arena);
}

static void a_key_is_never_copied_without_its_expiry(void **state)
{
    struct consumer_api_key key = {.id = SLICE("one"),
                                   .expires = SLICE("2030-01-01T00:00:00Z")};
    const struct consumer_spec spec = {0}, now = {.api_keys = {.items = &key, .count = 1}};
    const struct consumer_spec *kept = NULL;

    (void)state;
    for (size_t limit = 1; kept == NULL; limit++) {
        struct arena arena;
        arena_init(&arena, 0, limit);
        kept = consumer_keep_revocations(&arena, &spec, &now);
        if (kept != NULL)
            assert_true(slice_equal(kept->api_keys.items[0].expires, key.expires));
        arena_deinit(&arena);
    }
}

static void a_rollback_of_one_object_never_selects_all(void **state)
{
    static struct request request;
    struct rollback rollback = {.request = &request};
    struct error err;

    (void)state;
    arena_init(&request.arena, 0, 1);
    assert_false(read_key(&rollback, SLICE("route"), SLICE("cart"), &err));
    assert_int_equal(err.code, GW_NO_MEMORY);
    arena_deinit(&request.arena);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(a_rollback_fails_if_it_cannot_keep_revocations),
        cmocka_unit_test(a_key_is_never_copied_without_its_expiry),
        cmocka_unit_test(a_rollback_of_one_object_never_selects_all),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
