/* Of two stored Routes that differ only in spelling, the one that served a request under
 * stored format 6 keeps serving it. */
#include "node/runtime_config/runtime_config_internal.h"
#include "tests/unit/node/compiled.h"

struct tie {
    const char *winner, *loser; /* matches */
    const char *host, *path;    /* of the request, in normal form */
};

/* Returns the first letter of the name of the Route that gets the request. */
static char route_of(const char *a, const char *b, const struct tie *tie)
{
    const struct compile_options options = {.node_name = SLICE("n"),
                                            .health_state = health_state_new()};
    struct runtime_config *runtime =
        compiled(&options,
                 OBJECT("Listener", "l", "bind: ':81'")
                     OBJECT("Route", "a", "respond: {}, match: {%s}")
                         OBJECT("Route", "b", "respond: {}, match: {%s}"),
                 a, b);
    const struct route_query query = {
        .listener = runtime_config_listener_named(runtime, SLICE("l")),
        .host = slice_from_string(tie->host),
        .path = slice_from_string(tie->path)};
    uint32_t allowed;
    const struct plan *plan = router_find(runtime->routes.router, &query, &allowed);

    assert_non_null(plan);
    const char name = plan->route.data[0];
    runtime_config_unref(runtime);
    health_state_free(options.health_state);
    return name;
}

static void the_route_that_served_wins_whatever_its_name(void **state)
{
    static const struct tie ties[] = {
        {"hosts: [b.test]", "hosts: [b.test.]", "b.test", "/"},
        {"hosts: ['*.test']", "hosts: ['*.test.']", "b.test", "/"},
        {"hosts: ['::1']", "hosts: ['0::1']", "[::1]", "/"},
        {"hosts: [a.test., b.test]", "hosts: [a.test, b.test.]", "b.test", "/"},
        {"hosts: [b.test., b.test]", "hosts: [b.test.]", "b.test", "/"},
        {"path: {prefix: /b%C3%BCro}", "path: {prefix: /büro}", "x", "/b%C3%BCro/a"},
        {"path: {exact: //b%c3%bcro}", "path: {exact: /büro}", "x", "/b%C3%BCro"},
        {"path: {exact: /ü/../a%20b}", "path: {exact: /a b}", "x", "/a%20b"},
        {"path: {regex: ^/b%C3%BCro}", "path: {regex: ^/büro}", "x", "/b%C3%BCro"},
        {"path: {regex: ^/a%2F}", "path: {regex: ^/a%2f}", "x", "/a%2F"},
        {"path: {regex: '^/ü|^/%20'}", "path: {regex: '^/%C3%BC|^/ '}", "x", "/%20"},
        {"hosts: [b.test], path: {regex: a}", "hosts: [b.test.], path: {regex: a}",
         "b.test", "/a"},
        /* Not ties: the more specific Route wins, however it is spelled. */
        {"path: {prefix: /ü/public}", "path: {prefix: /%C3%BC}", "x", "/%C3%BC/public"},
        {"hosts: [b.test.], methods: [GET]", "hosts: [b.test]", "b.test", "/"},
        {"path: {regex: ü}, methods: [GET]", "path: {regex: '%C3%BC'}", "x", "/%C3%BC"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof ties / sizeof *ties; i++)
        if (route_of(ties[i].winner, ties[i].loser, &ties[i]) != 'a' ||
            route_of(ties[i].loser, ties[i].winner, &ties[i]) != 'b')
            fail_msg("'%s' lost to '%s'", ties[i].winner, ties[i].loser);
}

static void the_name_decides_where_the_spelling_does_not(void **state)
{
    static const struct tie ties[] = {
        {"path: {prefix: /a}", "path: {prefix: /%61}", "x", "/a"},
        {"path: {regex: '^/ü|^/a'}", "path: {regex: '^/%C3%BC|^/a'}", "x", "/a"},
        {"path: {regex: ^/ü}", "path: {regex: ^/}", "x", "/%C3%BC"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof ties / sizeof *ties; i++) {
        assert_int_equal(route_of(ties[i].winner, ties[i].loser, &ties[i]), 'a');
        assert_int_equal(route_of(ties[i].loser, ties[i].winner, &ties[i]), 'a');
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(the_route_that_served_wins_whatever_its_name),
        cmocka_unit_test(the_name_decides_where_the_spelling_does_not),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
