/* The registry of control-plane modules: their order, and the conflicts that it rejects. */
#include "node/control/core/module.h"

#include "node/control/core/admin_routes.h"

#include <setjmp.h>
#include <stdarg.h>

#include <cmocka.h>

static void drop_message(struct control *control, struct member_forwarded *forwarded)
{
    (void)control;
    (void)forwarded;
}

/* `expected` is a part of the error text, or NULL if the modules must be accepted. */
static void check_pair(struct control_module a, struct control_module b,
                       const char *expected)
{
    struct module_registry registry = {0};
    struct error err = ERROR_NONE;

    module_registry_add(&registry, &a);
    module_registry_add(&registry, &b);
    assert_int_equal(module_registry_check(&registry, &err),
                     expected == NULL ? GW_OK : GW_CONFLICT);
    if (expected != NULL && strstr(err.text, expected) == NULL)
        fail_msg("got '%s', expected '%s'", err.text, expected);
}

static void check_routes(const char *method, const char *path, const char *id,
                         const char *expected)
{
    const struct admin_route first[] = {{"GET", "v1/things/*", .id = "getThing"}, {0}};
    const struct admin_route second[] = {{method, path, .id = id}, {0}};

    check_pair((struct control_module){.name = "a", .routes = first},
               (struct control_module){.name = "b", .routes = second}, expected);
}

static void modules_are_sorted_by_order_then_name(void **state)
{
    struct control_module sorted[] = {{.name = "z", .order = ORDER_DISK},
                                      {.name = "y", .order = ORDER_TRACES},
                                      {.name = "b"},
                                      {.name = "c"},
                                      {.name = "a", .order = ORDER_FINDINGS}};
    const size_t count = sizeof sorted / sizeof sorted[0];

    (void)state;
    for (size_t start = 0; start < count; start++) {
        for (size_t step = 1; step < count; step++) {
            struct module_registry registry = {0};
            for (size_t i = 0; i < count; i++)
                module_registry_add(&registry, &sorted[(start + i * step) % count]);
            assert_ptr_equal(registry.first, &sorted[0]);
            assert_ptr_equal(registry.last, &sorted[count - 1]);
            for (size_t i = 0; i < count; i++) {
                assert_ptr_equal(sorted[i].previous, i == 0 ? NULL : &sorted[i - 1]);
                assert_ptr_equal(sorted[i].next, i == count - 1 ? NULL : &sorted[i + 1]);
            }
        }
    }
}

static void a_duplicate_name_is_rejected(void **state)
{
    (void)state;
    check_pair((struct control_module){.name = "a"},
               (struct control_module){.name = "a", .order = ORDER_DISK},
               "two modules are named 'a'");
}

static void routes_that_match_the_same_request_are_rejected(void **state)
{
    (void)state;
    check_routes(
        "GET", "v1/things/*", "other",
        "route 'GET /v1/things/*' of module 'b' overlaps '/v1/things/*' of module 'a'");
    check_routes("GET", "v1/things/one", "other", "overlaps");
    check_routes("GET", "v1/*/one", "other", "overlaps");
    check_routes("PUT", "v1/things/*", "other", NULL);
    check_routes("GET", "v1/things", "other", NULL);
    check_routes("GET", "v1/things/*/parts", "other", NULL);
    check_routes("GET", "v1/others/*", "other", NULL);
}

static void a_duplicate_operation_id_is_rejected(void **state)
{
    (void)state;
    check_routes("GET", "v1/others", "getThing", "both use the operation ID 'getThing'");
}

static void a_duplicate_peer_message_is_rejected(void **state)
{
    static const struct peer_handler first[] = {{'X', drop_message}, {0}};
    static const struct peer_handler second[] = {
        {'Y', drop_message}, {'X', drop_message}, {0}};

    (void)state;
    check_pair((struct control_module){.name = "a", .peer_handlers = first},
               (struct control_module){.name = "b", .peer_handlers = second},
               "peer message 'X' of module 'b' already has a handler");
}

static void the_real_modules_do_not_conflict(void **state)
{
    struct error err = ERROR_NONE;

    (void)state;
    if (module_registry_check(&control_modules, &err) != GW_OK)
        fail_msg("%s", err.text);
    assert_string_equal(control_modules.first->name, "disk");
    assert_string_equal(control_modules.last->name, "findings");
}

static void released_peer_messages_have_handlers_and_only_join_is_open(void **state)
{
    (void)state;
    for (const char *type = "ABCDEHJKNPQSTUV"; *type != '\0'; type++)
        assert_non_null(module_registry_peer_handler(&control_modules, (uint8_t)*type));
    for (unsigned type = 0; type <= UINT8_MAX; type++) {
        const struct peer_handler *handler =
            module_registry_peer_handler(&control_modules, (uint8_t)type);
        assert_int_equal(handler != NULL && handler->accepts_non_members, type == 'J');
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(modules_are_sorted_by_order_then_name),
        cmocka_unit_test(a_duplicate_name_is_rejected),
        cmocka_unit_test(routes_that_match_the_same_request_are_rejected),
        cmocka_unit_test(a_duplicate_operation_id_is_rejected),
        cmocka_unit_test(a_duplicate_peer_message_is_rejected),
        cmocka_unit_test(the_real_modules_do_not_conflict),
        cmocka_unit_test(released_peer_messages_have_handlers_and_only_join_is_open),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
