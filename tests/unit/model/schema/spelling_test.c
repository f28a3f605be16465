/* Resource files as people write them: spellings, lists, endpoint URLs and content. */
#include "tests/unit/model/fixture.h"

#include "model/review/review.h"

#define OBJECT(kind, name, spec) \
    "{apiVersion: gw/v1, kind: " kind ", metadata: {name: " name "}, spec: {" spec "}}"
#define POLICY(name) OBJECT("Policy", name, "timeout: 1s")
#define SERVICE(address, more) \
    OBJECT("Service", "s", "endpoints: [{name: e, address: '" address "'}]" more)
#define BODY(content) OBJECT("Route", "r", "respond: {body: {" content "}}")

static struct source source;
static struct change change;
static struct diagnostics diagnostics;
static struct buffer out;
static struct slice file_content;

static int setup(void **state)
{
    (void)state;
    source_init(&source);
    change_init(&change);
    diagnostics_init(&diagnostics);
    buffer_init(&out, 0);
    return 0;
}

static int teardown(void **state)
{
    (void)state;
    buffer_deinit(&out);
    diagnostics_deinit(&diagnostics);
    change_deinit(&change);
    source_deinit(&source);
    return 0;
}

static bool read_file(void *context, struct arena *arena, struct slice file,
                      struct slice path, struct slice *ret_content, struct error *err)
{
    (void)context, (void)file, (void)path, (void)err;
    *ret_content = arena_copy(arena, file_content);
    return true;
}

/* Replaces what the previous call loaded. */
static bool load(const char *text)
{
    teardown(NULL);
    setup(NULL);
    return source_add(&source, SLICE("f"), slice_from_string(text), &diagnostics) &&
           source_load_content(&source, read_file, NULL, NULL, &diagnostics) &&
           source_decode(&source, &change, &diagnostics);
}

static void assert_output_has(const char *part)
{
    if (slice_find(buffer_slice(&out), slice_from_string(part)) == SIZE_MAX)
        fail_msg("'%s' is not in: %.*s", part, SLICE_ARG(buffer_slice(&out)));
}

static void assert_loads(const char *text)
{
    const bool ok = load(text);

    print_diagnostics(&diagnostics);
    assert_true(ok);
}

static void assert_sends(const char *text, const char *json)
{
    struct json_writer writer;

    assert_loads(text);
    json_writer_init(&writer, &out, false);
    source_emit_objects(&writer, &source);
    assert_output_has(json);
}

static void assert_stores(const char *text, const char *json)
{
    struct json_writer writer;

    assert_loads(text);
    json_writer_init(&writer, &out, false);
    change_emit(&writer, &change);
    assert_output_has(json);
}

static void assert_rejects(const char *text, const char *message)
{
    assert_false(load(text));
    source_print(&source, &diagnostics, &out);
    assert_output_has(message);
}

static void other_spellings_are_sent_and_stored_in_the_canonical_one(void **state)
{
    static const char *const cases[][2] = {
        {OBJECT("Policy", "p", "timeout: 1m30s"), "\"timeout\":\"90s\""},
        {OBJECT("Policy", "p", "retry: {methods: [get, Put], retryAfter: False}"),
         "\"methods\":[\"GET\",\"PUT\"],\"retryAfter\":false"},
        {OBJECT("Policy", "p", "rateLimit: {rate: 100/min}"), "\"rate\":\"100/1m\""},
        {OBJECT("Route", "r", "respond: {status: 2.04e2}"), "\"status\":204"},
        {SERVICE("a:1", ", pool: {streamWindow: 10MB}"), "\"10000000B\""},
        {SERVICE("a:1", ", balance: Round-Robin"), "\"round-robin\""},
        {SERVICE("a:1", ", bufferRequests: yes"), "\"bufferRequests\":true"},
        {SERVICE("a:1", ", slowStart: {from: 5 %}"), "\"5%\""},
        {BODY("inline: True"), "\"inline\":\"True\""},
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        assert_sends(cases[i][0], cases[i][1]);
        assert_stores(cases[i][0], cases[i][1]);
    }
    assert_rejects(SERVICE("a:1", ", pool: {streamWindow: 10m}"), "ambiguous");
    assert_rejects(OBJECT("Policy", "p", "retry: {max: 1.000}"), "without separators");
}

static void an_endpoint_url_is_stored_as_host_and_port(void **state)
{
    (void)state;
    assert_stores(SERVICE("http://a:81", ""), "\"a:81\"");
    assert_stores(SERVICE("HTTP://a/", ""), "\"a:80\"");
    assert_stores(SERVICE("https://[::1]", ", tls: {}"), "\"[::1]:443\"");
    assert_rejects(SERVICE("a", ""), "add a port");
    assert_rejects(OBJECT("Service", "s", "endpoints: ['http://a']"),
                   "write {name: ..., address: ...}");
    assert_rejects(SERVICE("http://a/v1", ""), "rewrite.prefix");
    assert_rejects(SERVICE("http://u:p@a", ""), "with credentials is not supported");
    assert_rejects(
        OBJECT("Route", "r", "respond: {}, match: {path: {regex: '(?:abcdefgh){9000}'}}"),
        "65,536");
    assert_rejects(SERVICE("grpc://a:1", ""), "http or https");
}

static void a_source_line_is_printed_without_control_characters(void **state)
{
    (void)state;
    assert_rejects("a: x\xc2\x9b"
                   "y\xe9\n",
                   "| a: x y?\n");
}

static void errors_do_not_show_passwords(void **state)
{
#define FORTY "0123456789012345678901234567890123456789"
    static const char *const cases[][2] = {
        {SERVICE("http://u:pw/w@a", ""), "http://u:****@a"},
        {SERVICE("u:pw@a:80", ""), "'u:**@a:80'"},
        {OBJECT("Webhook", "w", "url: 'ftp://u:pw@a/'"), "'ftp://u:**@a/' is"},
        {OBJECT("Webhook", "w", "url: 'u:pw@a/'"), "without user:password@"},
        {OBJECT("Webhook", "w", "url: 'https://u:pw" FORTY FORTY "@a/'"), "**' is not"},
        {OBJECT("Webhook", "w", "url: 'ftp://u:pw pw@a/'"), "'ftp://u:*****@a/' is"},
        {OBJECT("Webhook", "w", "url: ftp://u:pw pw@a/"), "url: ftp://u:*****@a/"},
        {SERVICE("u:pw pw@a:80", ""), "'u:*****@a:80'"},
        {OBJECT("Policy", "p", "auth: {forward: {service: s, path: 'u:pw@a'}}"),
         "'u:**@a' is not a path"},
        {OBJECT("Policy", "p", "auth: {forward: {service: s, path: 'http://u:a/pw@a'}}"),
         "is a URL, not a path"},
        {OBJECT("Listener", "l", "bind: ':1', protocol: 'http://u:pw" FORTY FORTY "@a'"),
         "http://u:**"},
        {OBJECT("Webhook", "w", "url: 'ftp://a:21', x: 'b@c'"), "'ftp://a:21', x: 'b@c'"},
        {OBJECT("Webhook", "w", "url: 'mailto:ops@a'"), "'mailto:ops@a' is"},
        {OBJECT("Webhook", "w", "url: '/:id/@me'"), "'/:id/@me' is"},
    };

    (void)state;
    for (size_t i = 0; i < sizeof cases / sizeof *cases; i++) {
        assert_rejects(cases[i][0], cases[i][1]);
        assert_true(slice_find(buffer_slice(&out), SLICE("pw")) == SIZE_MAX);
    }
}

static void a_name_in_a_map_cannot_contain_nul(void **state)
{
    (void)state;
    assert_rejects(OBJECT("Policy", "p, labels: {\"a\\0b\": c}", "timeout: 1s"), "NUL");
}

static void an_endpoint_scheme_must_agree_with_tls(void **state)
{
    struct catalog catalog;

    (void)state;
    assert_rejects(SERVICE("https://a:80", ""), "add 'tls: {}'");
    assert_rejects(SERVICE("http://a:443", ", tls: {}"), "contradicts spec.tls");
    assert_loads("[" SERVICE("http://a", "") ", " OBJECT(
        "Cluster", "default", "defaults: {service: {tls: {}}}") "]");
    catalog_init(&catalog);
    catalog_apply(&catalog, &change, NULL, NULL);
    review_change(&catalog, &change, &diagnostics);
    assert_true(has_problem(&diagnostics, "contradiction", "defaults.service.tls"));
    catalog_deinit(&catalog);
}

static void a_list_of_resources_is_read_in_every_form(void **state)
{
#define BOTH "[" POLICY("a") ", " POLICY("b") "]"
    static const char *const lists[] = {
        BOTH,
        "{apiVersion: v1, kind: List, metadata: {}, items: " BOTH "}",
        "{$schema: s.json, items: [" POLICY("a") ", " POLICY("b") "]}",
        "{revision: '7', stale: false, items: " BOTH "}",
        "[{kind: PolicyList, items: [" POLICY("a") "]}]\n---\nitems: []\n---\n" POLICY("b"),
        "{x-base: &p " POLICY("a") ", items: [*p, {<<: *p, metadata: {name: b}}]}",
    };

    (void)state;
    for (size_t i = 0; i < sizeof lists / sizeof *lists; i++) {
        assert_loads(lists[i]);
        assert_int_equal(change.count, 2);
        assert_true(slice_equal(change.items[1].name, SLICE("b")));
    }
    assert_rejects("{items: " BOTH ", continue: b}", "one page");
    assert_rejects("{kind: List, item: " BOTH "}", "unknown field 'item'");
    assert_rejects("{kind: list, items: []}", "expected kind: List");
    assert_rejects("{kind: List, items: }", "needs 'items'");
    assert_rejects("items:\r- " POLICY("a") "\r- " POLICY("B") "\r", "    3 | - {");
}

static void note_format(void *context, const char *path, uint64_t needed)
{
    (void)path;
    *(uint64_t *)context = needed;
}

static uint64_t format_needed(void)
{
    const struct resource *resource = change.items[0].resource;
    uint64_t needed = 6;

    schema_newer_fields(kind_schema(resource->kind), resource->spec, "spec", 6, note_format,
                        &needed);
    return needed;
}

static void a_body_keeps_its_bytes(void **state)
{
    (void)state;
    file_content = SLICE("\xff\xfe\0$${a}\r");
    assert_stores(BODY("file: x"), "{\"base64\":\"//4AJCR7YX0N\"}");
    assert_int_equal(format_needed(), 7);
    assert_stores(BODY("base64: '//4A JCR7 YX0N'"), "{\"base64\":\"//4AJCR7YX0N\"}");
    file_content = SLICE("\xef\xbb\xbf${a}\r");
    assert_stores(BODY("file: x"), "{\"inline\":\"\xef\xbb\xbf$${a}\\r\"}");
    assert_int_equal(format_needed(), 6);
    assert_rejects(BODY("base64: '*'"), "invalid base64");
}

static void a_deny_list_is_stored_so_that_every_version_reads_it(void **state)
{
    static const char policy[] = OBJECT("Policy", "p", "addresses: {denyList: {file: x}}");

    (void)state;
    file_content = SLICE("\xef\xbb\xbf# note\r10.0.0.1\r");
    assert_sends(policy, "\"# note\\n10.0.0.1\\n\"");
    file_content = SLICE("10.0.0.1\r\n");
    assert_stores(policy, "\"10.0.0.1\\r\\n\"");
    assert_int_equal(format_needed(), 6);
    file_content = SLICE("10.0.0.1\xc2\xa0# note\n");
    assert_loads(policy);
    assert_int_equal(format_needed(), 7);
    file_content = SLICE("10.0.0.1\n# caf\xe9\n");
    assert_rejects(policy, "line 2 of the content is not UTF-8");
    assert_stores(OBJECT("Policy", "p", "addresses: {denyList: {inline: \"#\\r::1\"}}"),
                  "\"#\\n::1\"");
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, setup, teardown)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(other_spellings_are_sent_and_stored_in_the_canonical_one),
        TEST(an_endpoint_url_is_stored_as_host_and_port),
        TEST(a_source_line_is_printed_without_control_characters),
        TEST(errors_do_not_show_passwords),
        TEST(a_name_in_a_map_cannot_contain_nul),
        TEST(an_endpoint_scheme_must_agree_with_tls),
        TEST(a_list_of_resources_is_read_in_every_form),
        TEST(a_body_keeps_its_bytes),
        TEST(a_deny_list_is_stored_so_that_every_version_reads_it),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
