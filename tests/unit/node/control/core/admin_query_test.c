/* The check of the admin API's query strings, against the real routes table. */
#include "node/control/core/admin_routes.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>

#include <cmocka.h>

static const struct admin_route *route_of(const char *method, const char *path)
{
    admin_route_each (route)
        if (strcmp(route->method, method) == 0 && strcmp(route->path, path) == 0)
            return route;
    fail_msg("no route %s %s", method, path);
    return NULL;
}

/* Expects the error or the first warning to contain `expected`; "" expects neither. */
static void check(const struct admin_route *route, const char *query, enum result code,
                  const char *expected)
{
    const struct query_rules rules = admin_route_query_rules(route);
    struct error err = ERROR_NONE;
    struct diagnostics warnings;

    diagnostics_init(&warnings);
    const enum result result =
        query_check(&rules, slice_from_string(query), &warnings, &err);
    const struct slice text = result != GW_OK      ? slice_from_string(err.text)
                              : warnings.count > 0 ? warnings.items[0].message
                                                   : SLICE("");
    if (result != code ||
        (expected[0] == '\0' ? text.size != 0
                             : slice_find(text, slice_from_string(expected)) == SIZE_MAX))
        fail_msg("%s %s?%s: got '%.*s', expected '%s'", route->method, route->path, query,
                 SLICE_ARG(text), expected);
    diagnostics_deinit(&warnings);
}

static void no_write_ignores_a_misspelt_dry_run(void **state)
{
    static const char *const queries[] = {
        "dryrun=true",  "dry-run=true",  "dry_run=true", "DRYRUN",        "DryRun=1",
        "dryRn=true",   "dyrRun=true",   "drRun=true",   "dry=true",      "dry%52un=true",
        "?dryRun=true", "dryRun%3Dtrue", "dryRun[]=1",   "isDryRun=true", "dry+run=true",
        "mode=dry-run", "a=1;dryrun=1",  "&&amp;dryrun", "--dry-run",     "dryRun%20=true"};

    (void)state;
    admin_route_each (route) {
        const bool has_dry_run = query_declared(route->query, SLICE("dryRun")) != NULL;
        if (!admin_route_is_write(route))
            continue;
        for (size_t k = 0; k < sizeof queries / sizeof queries[0]; k++)
            check(route, queries[k], GW_MALFORMED,
                  has_dry_run ? "did you mean 'dryRun'?" : "dry run");
        if (!has_dry_run)
            check(route, "dryRun=true", GW_MALFORMED, "dry run");
    }
}

static void dry_run_on_another_route_names_the_alternative(void **state)
{
    (void)state;
    check(route_of("POST", "v1/regions/*/drain"), "dryRun", GW_MALFORMED, "request body");
    check(route_of("POST", "v1/bans"), "dryRun", GW_MALFORMED, "has no dry run");
    check(route_of("POST", "v1/bans"), "dryRun=false", GW_OK, "'dryRun' was ignored");
    check(route_of("POST", "v1/explain"), "dryRun", GW_OK, "");
}

static void near_misses_of_other_parameters_are_rejected(void **state)
{
    const struct admin_route *apply = route_of("POST", "v1/apply");

    (void)state;
    check(apply, "if-revision=3", GW_MALFORMED, "'ifRevision'?");
    check(apply, "revision=3", GW_MALFORMED, "'ifRevision'?");
    check(apply, "wait=1&waitfor=all", GW_MALFORMED, "'waitFor'?");
    check(apply, "stirct", GW_MALFORMED, "'strict'?");
    check(route_of("POST", "v1/drain"), "Node=eu-1", GW_MALFORMED, "'node'?");
    check(route_of("DELETE", "v1/cluster/members/*"), "forced", GW_MALFORMED, "'force'?");
}

static void values_are_understood_or_rejected(void **state)
{
    const struct admin_route *apply = route_of("POST", "v1/apply");

    (void)state;
    check(apply, "dryRun&dryRun=&dryRun=True&dryRun=yes&dryRun=1", GW_OK, "");
    check(apply, "dryRun=false&dryRun=0&wait=5&wait=5&", GW_OK, "");
    check(apply, "dryRun=False", GW_MALFORMED, "dryRun=true or dryRun=false");
    check(apply, "dryRun=false&dryRun=true", GW_MALFORMED, "twice");
    check(apply, "ifRevision=1&ifRevision=2", GW_MALFORMED, "twice");
    check(apply, "x=1;dryRun=1", GW_MALFORMED, "write '&' before 'dryRun'");
    check(apply, "message=a;dryRun", GW_MALFORMED, "write '&' before 'dryRun'");
    check(apply, "message=a;b", GW_OK, "");
    check(apply, "mode=dry-run", GW_MALFORMED, "'mode=dry-run'");
    check(route_of("GET", "v1/resources/*"), "selector=a&selector=b", GW_MALFORMED,
          "twice");
    check(apply, "dryRun=%zz", GW_MALFORMED, "percent-encoding");
    check(apply, "ifRevision=1%00", GW_MALFORMED, "percent-encoding");
    check(apply, "message=100%", GW_MALFORMED, "percent-encoding");
    check(route_of("DELETE", "v1/cluster/members/*"), "force=no", GW_MALFORMED,
          "force=false");
    check(route_of("GET", "v1/resources/*"), "selector=a%", GW_MALFORMED,
          "percent-encoding");
}

static void other_unknown_parameters_get_a_warning_on_writes(void **state)
{
    const struct admin_route *apply = route_of("POST", "v1/apply");

    (void)state;
    check(apply, "pretty=true", GW_OK, "'pretty' was ignored");
    check(apply, "reason=x&message=after%20a%20dry%20run", GW_OK, "'reason' was ignored");
    check(apply, "pretty&strict=false", GW_OK, "'pretty' was ignored");
    check(apply, "pretty&strict=true", GW_MALFORMED, "'pretty'");
    check(route_of("GET", "v1/resources/*"), "dryrun&limt=1", GW_OK, "");
}

static void warnings_are_merged_into_any_response(void **state)
{
    static const char *const cases[][2] = {
        {"{}", "{\"warnings\":[1]}"},
        {"{\"a\":{}}", "{\"a\":{},\"warnings\":[1]}"},
        {"{\"a\":0,\"warnings\":[]}", "{\"a\":0,\"warnings\":[1]}"},
        {"{\"a\":0,\"warnings\":[2],\"b\":0}", "{\"a\":0,\"warnings\":[1,2],\"b\":0}"}};
    struct buffer out;

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof cases[0]; i++) {
        buffer_init(&out, 0);
        query_merge_warnings(&out, slice_from_string(cases[i][0]), SLICE("[1]"));
        assert_true(slice_equal(buffer_slice(&out), slice_from_string(cases[i][1])));
        buffer_deinit(&out);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(no_write_ignores_a_misspelt_dry_run),
        cmocka_unit_test(dry_run_on_another_route_names_the_alternative),
        cmocka_unit_test(near_misses_of_other_parameters_are_rejected),
        cmocka_unit_test(values_are_understood_or_rejected),
        cmocka_unit_test(other_unknown_parameters_get_a_warning_on_writes),
        cmocka_unit_test(warnings_are_merged_into_any_response),
    };

    return cmocka_run_group_tests(tests, NULL, NULL);
}
