/* Listeners that relay bytes: which Route a server name selects, which Routes are
 * skipped, and how that is explained. */
#include "node/runtime_config/runtime_config.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define HEAD(kind, name) \
    "---\napiVersion: gw/v1\nkind: " kind "\nmetadata: {name: " name "}\nspec: "

/* clang-format off */
static const char world[] =
    HEAD("Listener", "http") "{bind: \":1\"}\n"
    HEAD("Listener", "pass") "{bind: \":2\", mode: tls-passthrough, policies: [quiet]}\n"
    HEAD("Listener", "other") "{bind: \":3\", mode: tls-passthrough}\n"
    HEAD("Listener", "tcp") "{bind: \":4\", mode: tcp, service: one, policies: [quiet]}\n"
    HEAD("Policy", "quiet") "{idle: 7s}\n"
    HEAD("Service", "one") "{endpoints: [{name: o, address: \"127.0.0.1:1\"}]}\n"
    HEAD("Route", "exact") "{match: {hosts: [a.example]}, service: one}\n"
    HEAD("Route", "wild") "{match: {hosts: [\"*.example\"]}, service: one}\n"
    HEAD("Route", "loud") "{match: {hosts: [\"*.loud.example\"]}, priority: 5, service: one}\n"
    HEAD("Route", "b-there") "{match: {hosts: [b.example], listeners: [other, tcp]}, service: one}\n"
    HEAD("Route", "path") "{match: {hosts: [a.example], path: {prefix: /a}}, priority: 9, service: one}\n"
    HEAD("Route", "root") "{match: {hosts: [a.example], path: {exact: /}}, priority: 9, service: one}\n"
    HEAD("Route", "method") "{match: {hosts: [a.example], methods: [GET]}, priority: 9, service: one}\n"
    HEAD("Route", "header") "{match: {hosts: [a.example], headers: [{name: x, present: false}]}, "
                            "priority: 9, service: one}\n"
    HEAD("Route", "query") "{match: {hosts: [a.example], query: [{name: x, present: false}]}, "
                           "priority: 9, service: one}\n"
    HEAD("Route", "answer") "{match: {hosts: [a.example]}, priority: 9, respond: {status: 200}}\n"
    HEAD("Route", "web") "{match: {hosts: [w.test], listeners: [http]}, service: one}\n";
/* clang-format on */

static struct catalog catalog;
static struct health_state *health_state;
static struct runtime_config *runtime;
static struct explain_route explained;

static int world_start(void **state)
{
    struct diagnostics diagnostics;
    struct arena arena;
    struct error err = ERROR_NONE;

    (void)state;
    catalog_init(&catalog);
    diagnostics_init(&diagnostics);
    arena_init(&arena, 0, 0);
    struct value *documents =
        yaml_read(&arena, SLICE("test.yaml"), slice_from_string(world), &diagnostics);
    for (struct value *root = documents->first; root != NULL; root = root->next) {
        struct resource *resource =
            resource_decode(root, SLICE("test.yaml"), 0, &diagnostics);
        assert_non_null(resource);
        assert_true(catalog_put(&catalog, resource));
        resource_unref(resource);
    }
    arena_deinit(&arena);
    diagnostics_deinit(&diagnostics);
    health_state = health_state_new();
    const struct compile_options options = {.revision = 7,
                                            .node_name = SLICE("eu-1"),
                                            .node_region = SLICE("eu"),
                                            .health_state = health_state};
    assert_int_equal(runtime_config_compile(&catalog, &options, &runtime, &err), GW_OK);
    assert_int_equal(runtime_config_warning_count(runtime), 0);
    return 0;
}

static int world_end(void **state)
{
    (void)state;
    runtime_config_unref(runtime);
    health_state_free(health_state);
    catalog_deinit(&catalog);
    return 0;
}

static const struct runtime_config_listener *listener_of(const char *name)
{
    return runtime_config_listener_named(runtime, slice_from_string(name));
}

static const struct plan *plan_of(const char *listener, const char *name)
{
    return runtime_config_plan_of_name(runtime, listener_of(listener),
                                       slice_from_string(name));
}

static void assert_route(const struct plan *plan, const char *route)
{
    assert_non_null(plan);
    assert_int_equal(plan->route.size, strlen(route));
    assert_memory_equal(plan->route.data, route, plan->route.size);
}

static void names_find_their_routes_and_those_of_more_are_passed_over(void **state)
{
    (void)state;
    assert_route(plan_of("pass", "a.example"), "exact");
    assert_route(plan_of("pass", "x.example"), "wild");
    assert_route(plan_of("pass", "a.loud.example"), "loud");
    assert_route(plan_of("pass", "b.example"), "wild");
    assert_route(plan_of("other", "b.example"), "b-there");
    assert_null(plan_of("pass", "example"));
    assert_null(plan_of("pass", "w.test"));
    assert_null(plan_of("pass", ""));
}

static void policies_are_those_of_the_listener(void **state)
{
    (void)state;
    assert_int_equal(plan_of("pass", "a.example")->policy->idle_ms, 7000);
    assert_int_equal(plan_of("other", "a.example")->policy->idle_ms, 60000);
}

static void explain(const char *listener, const char *name)
{
    runtime_config_explain_tcp(runtime, listener_of(listener), slice_from_string(name),
                               &explained);
}

static void assert_why(const char *route, const char *why)
{
    for (unsigned i = 0; i < explained.skipped_count; i++)
        if (slice_equal(explained.skipped[i].route, slice_from_string(route))) {
            assert_string_equal(explained.skipped[i].why, why);
            return;
        }
    fail_msg("%s is not told of", route);
}

static void what_a_name_gets_is_explained(void **state)
{
    (void)state;
    explain("pass", "a.example");
    assert_route(explained.plan, "exact");
    assert_int_equal(explained.skipped_count, 7);
    assert_why("wild", "outranked by exact");
    assert_why("path", "matches by path, which TLS passthrough cannot see");
    assert_why("root", "matches by path, which TLS passthrough cannot see");
    assert_why("method", "matches by methods, which TLS passthrough cannot see");
    assert_why("header", "matches by headers, which TLS passthrough cannot see");
    assert_why("query", "matches by query, which TLS passthrough cannot see");
    assert_why("answer", "has respond or redirect, which needs an HTTP request");
    explain("pass", "b.example");
    assert_route(explained.plan, "wild");
    assert_why("b-there", "not on listener pass");
}

static void what_gets_nothing_is_explained(void **state)
{
    (void)state;
    explain("pass", "w.test");
    assert_null(explained.plan);
    assert_why("web", "not on listener pass");
    assert_why("exact", "host w.test is not among its hosts");
    explain("pass", "");
    assert_null(explained.plan);
    assert_why("wild", "host (none) is not among its hosts");
}

static void a_listener_of_mode_tcp_has_no_routes(void **state)
{
    (void)state;
    explain("tcp", "a.example");
    assert_route(explained.plan, "Listener/tcp");
    assert_int_equal(explained.skipped_count, 1);
    assert_why("b-there",
               "a Listener in mode tcp sends all connections to its own Service");
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(names_find_their_routes_and_those_of_more_are_passed_over),
        cmocka_unit_test(policies_are_those_of_the_listener),
        cmocka_unit_test(what_a_name_gets_is_explained),
        cmocka_unit_test(what_gets_nothing_is_explained),
        cmocka_unit_test(a_listener_of_mode_tcp_has_no_routes),
    };
    return cmocka_run_group_tests(tests, world_start, world_end);
}
