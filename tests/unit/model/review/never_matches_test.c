/* Rules that cannot match are errors, probable mistakes are warnings, and ordinary rules
 * get neither. tests/unit/node/runtime_config/accepted_rules_test.c shows that accepted
 * rules match. */
#include "model/formats/match_form.h"
#include "model/review/route_clash.h"
#include "tests/unit/model/reviewed.h"

static void paths_are_reviewed_in_routes_and_rules(void **state)
{
    static const struct reviewed rows[] = {
        {"/", SILENT},
        {"/büro/my files", SILENT},
        {"/a//b/../c/", SILENT},
        {"/v1/items:batch", SILENT},
        {"/odata/Products(1)/$metadata", SILENT},
        {"/c++/@scope%2Fname", SILENT},
        {"/.well-known/-", SILENT},
        {"/a%3Fb%23c%25", SILENT},
        {"/a?x=1", ERROR, "write '/a'"},
        {"/a#top", ERROR, "write '/a'"},
        {"/100%", ERROR, "%25"},
        {"/a%00", ERROR, "NUL"},
        {"/a/..;/b", ERROR, "dot segment"},
        {"https://shop.test/a/b", ERROR, "write '/a/b'"},
        {"admin", ERROR, "write '/admin'"},
        {"^/admin", ERROR, "regex"},
        {"/admin/*", WARNING, "'/admin' covers"},
        {"/*", WARNING, "'/' covers"},
        {"/users/{id}/x", WARNING, "'/users' covers"},
        {"/users/:id", WARNING, "parameter"},
        {"/users/<id>", WARNING, "parameter"},
        {"/users/.*", WARNING, "regex"},
        {"/v[12]", WARNING, "regex"},
        {"/(a|b)", WARNING, "regex"},
        {"/admin$", WARNING, "write '/admin'"},
        {"/admin ", WARNING, "write '/admin'"},
        {"/a, /b", WARNING, "one path"},
        {"/shop.v1.", WARNING, "whole segments"},
        {"/.", WARNING, "means '/'"},
    };

    (void)state;
    ASSERT_ROWS("Route", "service: s, match: {path: {prefix: '", "'}}", rows);
    ASSERT_ROWS("Policy", "authorize: {rules: [{paths: ['", "']}]}", rows);
    assert_rows("Route", "service: s, match: {path: {exact: '", "'}}", rows,
                sizeof rows / sizeof *rows - 2);
}

static void path_regexes_are_reviewed(void **state)
{
    static const struct reviewed rows[] = {
        {"^/büro/my files/\\d{1,3}$", SILENT},
        {"^/a/[^/?# ]+/?$", SILENT},
        {"^/a//?b", SILENT},
        {"^(?:/v1)?/a%2fb", SILENT},
        {"(?x) ^ /a  # a comment?", SILENT},
        {"\\.(png|jpe?g)$", SILENT},
        {"^/\\{a\\}", SILENT},
        {"^/a(?:[/?]|$)[&]", SILENT},
        {"/~ann/a=/", SILENT},
        {"(?i)^/(?:ü|Ü)ber/straße/日本", SILENT},
        {"^/ü(?i)ber(?-i)ä", SILENT},
        {"^/a[?]b=1", ERROR, "match.query"},
        {"^/a[\\#]", ERROR, "'#'"},
        {"^/a[?]?", WARNING, "a part of"},
        {"[?&]b=1", WARNING, "match.query"},
        {"~* \\.php$", ERROR, "(?i)"},
        {"~ ^/a", ERROR, "leave out"},
        {"= /x", ERROR, "exact"},
        {"^~ /x", ERROR, "prefix"},
        {"/^\\/a/i", ERROR, "slashes around"},
        {"(?i)^/über", WARNING, "'ü'"},
        {"^/(?i:Файл)", WARNING, "both cases"},
        {"^/a\\?x=1", ERROR, "match.query"},
        {"^/a#b", ERROR, "'#'"},
        {"^admin/", ERROR, "^/"},
        {"(?i)^https://shop", ERROR, "path alone"},
        {"^$", ERROR, "^/"},
        {"/a//b", ERROR, "single slash"},
        {"/\\.\\./", ERROR, "dot segments"},
        {"^/%7Eann", ERROR, "decoded"},
        {"(?<=(?:ä|ab))c", ERROR, "escapes"},
        {"^/a(\\?.*)?$", WARNING, "a part of"},
        {"^/a|^b", WARNING, "a part of"},
        {"^/b[uü]ro", WARNING, "(?:ä|ö)"},
        {"^/\\p{L}+$", WARNING, "non-ASCII"},
        {"^/my\\sfiles", WARNING, "%20"},
        {"^/[a-z ]+$", WARNING, "%20"},
        {"^/a/*/b", WARNING, "wildcard"},
        {"^/users/{id}$", WARNING, "parameter"},
    };

    (void)state;
    ASSERT_ROWS("Route", "service: s, match: {path: {regex: '", "'}}", rows);
    ASSERT_ROWS("Route", "service: s, rewrite: {path: /, regex: '", "'}", rows);
}

static void regexes_keep_their_syntax_in_normal_form(void **state)
{
    static const char *const pairs[][2] = {
        {"^/ü+ \\ x", "^/(?:%C3%BC)+%20%20x"},
        {"(?x)ü (?#c){2}", "(?x)(?:%C3%BC) (?#c){2}"},
        {"\\xc3\\x41%c3%2[fF]", "%C3\\x41%C3%2[fF]"},
        {"\\Q/a b.\\E.", "\\/a%20b\\.."},
        {"[] ü[:alpha:] ] ", "[] ü[:alpha:] ]%20"},
        {"(?x) a\\ b # ü\n(?-x) (?# ü)", "(?x) a%20b # ü\n(?-x)%20(?# ü)"},
        {"(?<=(?:ä|ab))c", "(?<=(?:ä|ab))c"},
    };
    struct arena arena;

    (void)state;
    arena_init(&arena, 0, 0);
    for (size_t i = 0; i < sizeof pairs / sizeof *pairs; i++)
        assert_string_equal(
            arena_string(&arena, match_form_regex(&arena, slice_from_string(pairs[i][0]))),
            pairs[i][1]);
    arena_deinit(&arena);
}

static void hosts_get_the_right_form_as_a_hint(void **state)
{
    static const struct reviewed rows[] = {
        {"App.Test.", SILENT},
        {"*.büro.test", SILENT},
        {"[::1]", SILENT},
        {"app.test:8080", ERROR, "write 'app.test'; the Listener"},
        {"https://app.test/", ERROR, "URL"},
        {"app.test/api", ERROR, "has a path"},
        {"*", ERROR, "leave the list out"},
        {"app.*.test", ERROR, "*.example.com"},
        {".app.test", ERROR, "*.example.com"},
    };
    static const struct reviewed redirects[] = {
        {"{hosts: [a.test, b.test.]}", SILENT},
        {"{hosts: [a.test]}, {hosts: [a.test.]}", ERROR, "same host"},
        {"{hosts: ['::1'], except: ['0::1']}", ERROR, "same host"},
    };
    static const struct reviewed origins[] = {
        {"https://*.App.test:8443", SILENT},
        {"http://[::1]:3000", SILENT},
        {"app://.", SILENT},
        {"app://a b", ERROR, "not an origin"},
        {"https://büro.test:8443", ERROR, "write 'https://xn--bro-hoa.test:8443'"},
        {"http://[0::1]", ERROR, "write 'http://[::1]'"},
        {"https://a.test?x", ERROR, "not an origin"},
        {"https://a.test ", ERROR, "not an origin"},
        {"https://a.test.", WARNING, "trailing dot"},
    };

    (void)state;
    ASSERT_ROWS("Route", "service: s, match: {hosts: ['", "']}", rows);
    ASSERT_ROWS("Listener", "bind: ':80', httpsRedirects: [{hosts: ['", "']}]", rows);
    ASSERT_ROWS("Listener", "bind: ':80', httpsRedirects: [", "]", redirects);
    ASSERT_ROWS("Policy", "cors: {origins: ['", "']}", origins);
}

static void other_spellings_are_stored_as_older_nodes_read_them(void **state)
{
    static const char *const rows[][3] = {
        {"Certificate", "internal: {}, hosts: [BÜRO.test.]",
         "internal: {}, hosts: [xn--bro-hoa.test]"},
        {"Service", "dns: [{name: faß.test, port: 1}], health: {path: '/ü?a b'}",
         "dns: [{name: xn--fa-hia.test, port: 1}], health: {path: '/%C3%BC?a%20b'}"},
        {"Policy", "auth: {forward: {service: s, path: /ü}}",
         "auth: {forward: {service: s, path: /%C3%BC}}"},
        {"Route", "service: s, rewrite: {host: büro.test, prefix: /a b}",
         "service: s, rewrite: {host: xn--bro-hoa.test, prefix: /a%20b}"},
    };
    struct diagnostics diagnostics;

    (void)state;
    diagnostics_init(&diagnostics);
    for (size_t i = 0; i < sizeof rows / sizeof *rows; i++) {
        struct resource *given = decode_spec(rows[i][0], "x", rows[i][1], &diagnostics);
        struct resource *stored = decode_spec(rows[i][0], "x", rows[i][2], &diagnostics);
        print_diagnostics(&diagnostics);
        assert_true(given != NULL && stored != NULL && resource_equal(given, stored));
        resource_unref(given);
        resource_unref(stored);
    }
    diagnostics_deinit(&diagnostics);
}

static void conditions_that_no_request_meets_are_reported(void **state)
{
    static const struct reviewed rows[] = {
        {"methods: [GET, PROPFIND, PURGE]", SILENT},
        {"methods: ['*']", ERROR, "leave methods out"},
        {"methods: [GET|POST]", ERROR, "[GET, POST]"},
        {"methods: [DELET]", WARNING, "'DELETE'"},
        {"methods: [TRACE, TRACK]", SILENT},
        {"headers: [{name: a, prefix: 'Bearer '}, {name: a, regex: x}]", SILENT},
        {"headers: [{name: a}, {name: A, present: false}]", ERROR, "present and absent"},
        {"headers: [{name: a, exact: x}, {name: a, exact: y}]", WARNING, "twice"},
        {"headers: [{name: a, exact: 'x '}]", ERROR, "white space"},
        {"headers: [{name: a, prefix: ' x'}]", ERROR, "white space"},
        {"headers: [{name: a, exact: \"x\\n\"}]", ERROR, "control"},
        {"headers: [{name: a, exact: '*'}]", WARNING, "wildcard"},
        {"headers: [{name: x-consumer, exact: ann}]", WARNING, "authorize"},
        {"headers: [{name: x-debug-*}]", WARNING, "by name"},
        {"headers: [{name: a, regex: '~*bot'}]", WARNING, "(?i)"},
        {"query: [{name: a, regex: '~^x'}]", WARNING, "nginx"},
        {"query: [{name: 'a[]', exact: '100% ü'}]", SILENT},
        {"query: [{name: a, exact: x}, {name: a, present: false}]", ERROR,
         "present and absent"},
        {"query: [{name: a=1}]", ERROR, "name: page"},
        {"query: [{name: '?a'}]", ERROR, "name: page"},
        {"query: [{name: a, exact: x%20y}]", WARNING, "decoded"},
    };

    (void)state;
    ASSERT_ROWS("Route", "service: s, match: {", "}", rows);
}

static void rewrites_and_redirects_that_cannot_work_are_reported(void **state)
{
    static const struct reviewed rewrites[] = {
        {"host: '${header.x-tenant}.inner:8080'", SILENT},
        {"regex: '^/api/(.*)', path: '/${capture.1}?u=http://a/../b'", SILENT},
        {"host: 'http://inner:80/'", ERROR, "write 'inner:80'"},
        {"prefix: 'http://inner/v2'", ERROR, "write '/v2'"},
        {"path: '/a/../b'", ERROR, "400"},
        {"regex: '^/api/(.*)', path: '/${capture.2}'", ERROR, "always empty"},
        {"regex: '^/api/(.*)', path: '/$1'", WARNING, "${capture.1}"},
        {"regex: '^/users/', path: /", WARNING, "start with '/api'"},
        {"prefix: '/v2/*'", WARNING, "literally"},
    };
    static const struct reviewed redirects[] = {
        {"path: '/login?next=https://${host}${path}'", SILENT},
        {"path: 'https://new.test/a'", ERROR, "scheme: https"},
        {"path: '//new.test/a'", ERROR, "scheme: https"},
        {"host: 'new.test:8443'", ERROR, "write 'new.test'"},
        {"path: '/${capture.1}'", ERROR, "always empty"},
        {"path: '/new$request_uri'", WARNING, "${path}"},
    };

    (void)state;
    ASSERT_ROWS("Route", "service: s, match: {path: {prefix: /api}}, rewrite: {", "}",
                rewrites);
    ASSERT_ROWS("Route", "redirect: {", "}", redirects);
}

static void unreachable_authorize_rules_are_reported(void **state)
{
    static const struct reviewed rows[] = {
        {"{paths: [/büro/a]}, {paths: [/b%c3%bcro], methods: [HEAD]}, {paths: [/]}",
         SILENT},
        {"{groups: [a]}, {effect: deny}", SILENT},
        {"{paths: [/admin]}", WARNING, "before any rewrite"},
        {"{paths: [/büros]}", WARNING, "before any rewrite"},
        {"{methods: [POST]}", WARNING, "none of these methods"},
        {"{paths: [/büro]}, {effect: deny, paths: [/büro/a]}", WARNING, "never used"},
        {"{scopes: [read write]}", ERROR, "[read, write]"},
        {"{certificates: [/CN=ann]}", ERROR, "CN=ann,O=Shop"},
        {"{certificates: ['CN=ann, O=Shop']}", ERROR, "CN=ann,O=Shop"},
        {"{certificates: ['CN=ann,o=Shop']}", ERROR, "CN=ann,O=Shop"},
        {"{certificates: ['emailAddress=a@b.test,O=Shop\\, Inc.']}", SILENT},
        {"{groups: ['*']}", WARNING, "wildcard"},
    };

    (void)state;
    ASSERT_ROWS(
        "Route",
        "service: s, match: {path: {prefix: /büro}, methods: [GET]}, authorize: {rules: [",
        "]}", rows);
    ASSERT_ROWS("Route",
                "service: s, match: {path: {regex: '^/b%C3%BCro/'}, methods: [GET]}, "
                "authorize: {rules: [",
                "]}", rows);
}

/* Applies Route b beside Route a, and returns the outcome of the check for clashes. */
static enum outcome clash(const char *a, const char *b, bool is_stored)
{
    struct diagnostics diagnostics;
    struct catalog catalog;
    struct change change;

    diagnostics_init(&diagnostics);
    catalog_init(&catalog);
    change_init(&change);
    struct resource *first = decode_spec("Route", "a", a, &diagnostics);
    struct resource *second = decode_spec("Route", "b", b, &diagnostics);
    assert_true(catalog_put(&catalog, first) && catalog_put(&catalog, second));
    assert_true(change_put(&change, resource_ref(second), 1));
    if (is_stored)
        change.items[0].stored = resource_ref(second);
    route_clash_check(&catalog, &change, &diagnostics);
    const enum outcome outcome = diagnostics.errors > 0     ? ERROR
                                 : diagnostics.warnings > 0 ? WARNING
                                                            : SILENT;
    change_deinit(&change);
    resource_unref(first);
    resource_unref(second);
    catalog_deinit(&catalog);
    diagnostics_deinit(&diagnostics);
    return outcome;
}

static void two_spellings_of_a_match_clash(void **state)
{
#define MATCH(text) "service: s, match: {" text "}"
    static const char *const pairs[][2] = {
        {MATCH("path: {prefix: /büro}"), MATCH("path: {prefix: //b%c3%bcro}")},
        {MATCH("path: {regex: ^/büro}"), MATCH("path: {regex: ^/b%C3%BCro}")},
        {MATCH("path: {exact: /a b}"), MATCH("path: {exact: /x/../%61%20b}")},
        {MATCH("path: {regex: /a%2f}"), MATCH("path: {regex: /a%2F}")},
        {MATCH("hosts: [a.test]"), MATCH("hosts: [A.test.]")},
        {MATCH("hosts: ['::1']"), MATCH("hosts: ['0:0::1']")},
    };

    (void)state;
    for (size_t i = 0; i < sizeof pairs / sizeof *pairs; i++) {
        assert_int_equal(clash(pairs[i][0], pairs[i][1], false), ERROR);
        assert_int_equal(clash(pairs[i][0], pairs[i][1], true), WARNING);
    }
    assert_int_equal(
        clash(MATCH("path: {exact: /a/b}"), MATCH("path: {exact: /a%2Fb}"), false), SILENT);
    assert_int_equal(
        clash(MATCH("path: {prefix: /a}"), MATCH("path: {prefix: /a/}"), false), SILENT);
}

static void settings_that_do_nothing_are_reported(void **state)
{
    static const struct reviewed rows[] = {
        {"headers: {request: {remove: [x-a]}, response: {remove: []}}", SILENT},
        {"headers: {request: {remove: [x-a, x-internal-*]}}", WARNING, "remove[1]"},
        {"headers: {response: {remove: ['*']}}", WARNING, "by name"},
        {"auth: {forward: {service: s, take: [x-user-*]}}", WARNING, "take[0]"},
        {"auth: {forward: {service: s, send: [x-user-*]}}", WARNING, "send[0]"},
        {"headers: {request: {remove: null}}", ERROR, "empty"},
        {"headers: {response: {remove: null}}", ERROR, "empty"},
        {"auth: {optional: true, apiKey: {}}", SILENT},
        {"auth: {optional: true}", ERROR, "optional but no method"},
        {"auth: {optional: false}", ERROR, "optional but no method"},
    };

    (void)state;
    ASSERT_ROWS("Policy", "", "", rows);
    ASSERT_ROWS("Route", "service: s, ", "", rows);
}

static void deny_entries_beside_allow_are_reported(void **state)
{
    static const struct reviewed rows[] = {
        {"allow: [10.0.0.0/8], deny: []", SILENT},
        {"deny: [10.0.0.0/8], denyList: {nodeFile: /list}", SILENT},
        {"allow: [127.0.0.0/8], deny: [127.0.0.1]", ERROR, "separate Policy"},
        {"allow: [10.0.0.1], deny: [10.0.0.1]", ERROR, "deny[0]"},
        {"allow: [11.0.0.0/8, 10.0.0.0/24, 10.0.0.0/8, 10.1.0.0/16, 9.0.0.0/8], "
         "deny: [8.0.0.1, 10.2.0.0/16]",
         ERROR, "'10.0.0.0/8' in allow"},
        {"allow: ['2001:db8::/32'], deny: ['2001:db8::1']", ERROR},
        {"allow: [10.0.0.0/9], deny: ['::ffff:10.127.0.1']", ERROR},
        {"allow: ['::/0'], deny: [10.0.0.1]", ERROR},
        {"allow: [10.0.0.0/8], denyList: {inline: \"9.0.0.1\\n10.0.0.1\"}", ERROR,
         "'10.0.0.1/32'"},
        {"allow: [10.0.0.0/8], denyList: {nodeFile: /list}", ERROR, "separate Policy"},
        {"allow: [10.0.0.0/8], denyList: {inline: 9.0.0.1}", WARNING, "no effect"},
        {"allow: [10.0.0.0/9], deny: [10.128.0.1, '::1']", WARNING, "no effect"},
        {"allow: [10.0.0.0/16], deny: [10.0.0.0/8]", WARNING, "authorize"},
        {"allow: [10.0.0.0/8], deny: [0.0.0.0/0]", WARNING, "no effect"},
    };

    (void)state;
    ASSERT_ROWS("Policy", "addresses: {", "}", rows);
    ASSERT_ROWS("Route", "service: s, addresses: {", "}", rows);
}

static void nginx_variables_are_reported(void **state)
{
    static const struct reviewed values[] = {
        {"$remote_addr", WARNING, "${client.ip}"},
        {"${scheme}://$host", WARNING, "${host}"},
        {"$scheme", WARNING, "${scheme}"},
        {"$proxy_add_x_forwarded_for", WARNING, "X-Forwarded-For"},
        {"a $http_user_agent", WARNING, "${header.user-agent}"},
        {"t=$upstream_response_time", WARNING, "'$upstream_response_time'"},
        {"$cors_origin", WARNING, "'$cors_origin'"},
        {"$5", SILENT},
        {"US$ 5, $$, $", SILENT},
        {"$2b$10$host.8uOickgx2ZMRZoMyeIjZAgcfl7p92ldGxad68LJZdL17lhWy", SILENT},
        {"$hostile $schema $metadata pa$s_word", SILENT},
        {"${host} $${host}", SILENT},
    };
    static const struct reviewed routes[] = {
        {"service: s, rewrite: {host: $http_host}", WARNING, "${host}"},
        {"service: s, rewrite: {path: /$remote_user}", WARNING, "${consumer}"},
        {"service: s, rewrite: {prefix: /$host}", WARNING, "no variables"},
        {"service: s, rewrite: {path: /$hostile}", SILENT},
        {"redirect: {path: '/?from=$scheme'}", WARNING, "${scheme}"},
        {"service: s, auth: {forward: {service: s, path: /a$request_uri}}", WARNING,
         "no variables"},
        {"service: s, fallback: {respond: {headers: {a: $host}}}", WARNING, "fallback"},
        {"respond: {}, match: {path: {regex: ^/(.*)}}, headers: {response: {set: {a: $1}}}",
         WARNING, "${capture.1}"},
        {"respond: {headers: {a: $5, b: $1.50}}, match: {path: {regex: ^/(.*)}}", SILENT},
    };
    static const struct reviewed health[] = {{"/$host", WARNING, "no variables"}};

    (void)state;
    ASSERT_ROWS("Policy", "headers: {request: {set: {a: '", "'}}}", values);
    ASSERT_ROWS("Route", "service: s, headers: {response: {add: {a: '", "'}}}", values);
    ASSERT_ROWS("Route", "respond: {headers: {a: '", "'}}", values);
    ASSERT_ROWS("Route", "respond: {body: {inline: '", "'}}", values);
    ASSERT_ROWS("Route", "", "", routes);
    ASSERT_ROWS("Service", "dns: [{name: a.test, port: 1}], health: {path: ", "}", health);
}

static void an_escape_with_its_percent_sign_in_a_class_is_reported(void **state)
{
    static const struct reviewed rows[] = {
        {"^/u/[%]40admin", WARNING, "write %40"},
        {"^/u/[\\%]3a", WARNING, "':'"},
        {"^/u/%40admin", SILENT},
        {"^/u/[^%]40[a-z%]40", SILENT},
        {"^/u/[%][0-9A-F]{2}[%]20", SILENT},
    };

    (void)state;
    ASSERT_ROWS("Route", "service: s, match: {path: {regex: '", "'}}", rows);
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(paths_are_reviewed_in_routes_and_rules),
        cmocka_unit_test(path_regexes_are_reviewed),
        cmocka_unit_test(regexes_keep_their_syntax_in_normal_form),
        cmocka_unit_test(hosts_get_the_right_form_as_a_hint),
        cmocka_unit_test(other_spellings_are_stored_as_older_nodes_read_them),
        cmocka_unit_test(conditions_that_no_request_meets_are_reported),
        cmocka_unit_test(rewrites_and_redirects_that_cannot_work_are_reported),
        cmocka_unit_test(unreachable_authorize_rules_are_reported),
        cmocka_unit_test(settings_that_do_nothing_are_reported),
        cmocka_unit_test(deny_entries_beside_allow_are_reported),
        cmocka_unit_test(nginx_variables_are_reported),
        cmocka_unit_test(an_escape_with_its_percent_sign_in_a_class_is_reported),
        cmocka_unit_test(two_spellings_of_a_match_clash),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
