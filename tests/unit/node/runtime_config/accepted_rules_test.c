/* Property: a rule that `apply` accepts without a warning matches the request that its
 * author meant.
 *
 * Each case draws a host and a path as plain characters. The rule and the request then
 * spell them independently, by the tables below and without any code of the product.
 * Some paths also get a typical mistake, which must be reported or else match all the
 * same.
 *
 * This file includes the normalisers, to inject bugs into them. The property must fail
 * with each. */
#include "base/injected_bug.h"

static const char *planted = "";
#undef GW_INJECTED_BUG
#define GW_INJECTED_BUG(name) (strcmp(planted, name) == 0)

#include "http/uri_path.c"            // NOLINT(bugprone-suspicious-include)
#include "model/formats/match_form.c" // NOLINT(bugprone-suspicious-include)

#include "base/rng.h"
#include "model/review/review.h"
#include "node/runtime_config/request_path.h"
#include "tests/unit/node/compiled.h"

#define CASES            3000
#define TEXT_SIZE        1024
#define COUNT(array)     (sizeof(array) / sizeof *(array))
#define PICK(rng, array) (array)[rng_below(rng, COUNT(array))]

/* Equivalent spellings, the plain one first. A client cannot send a raw space. */
static const char *const characters[][3] = {
    {"a", "%61", "a"},
    {"Z", "%5a", "%5A"},
    {"7", "%37", "7"},
    {"~", "%7e", "%7E"},
    {"x.y", "x%2ey", "x%2Ey"},
    {"x y", "x%20y", "x%20y"},
    {"ü", "%c3%bc", "%C3%BC"},
    {"日", "%E6%97%a5", "%e6%97%A5"},
    {"😀", "%F0%9F%98%80", "%f0%9f%98%80"},
    {"%25", "%25", "%25"},
    {"%3f", "%3F", "%3f"},
    {"@", "@", "@"},
};
static const char *const slashes[] = {"/", "/", "/", "//", "/./", "/up/../"};
static const char *const regex_slashes[] = {"/",   "/",  "/",   "/",  "/",
                                            "\\/", "/+", "[/]", "//", "/\\./"};

/* The end of a rule's path, and what its author expects it to match. */
static const char *const mistakes[][2] = {
    {"?x=1", "?x=1"}, {"#top", ""},       {"/*", "/any"}, {"/{id}", "/42"},
    {"/:id", "/42"},  {"/.*", "/any"},    {"$", ""},      {"/100%", "/100%25"},
    {" ", ""},        {"/[0-9]+", "/42"},
};

/* Spellings in a rule, then in a request. */
static const char *const hosts[][2][3] = {
    {{"app.test", "App.TEST", "app.test."}, {"app.test:8080", "APP.test.", "app.test.:80"}},
    {{"*.app.test", "*.APP.test.", "*.test"},
     {"a.app.test", "A.b.App.test.", "a.app.test:1"}},
    {{"büro.test", "BÜRO.test.", "xn--bro-hoa.test"},
     {"xn--bro-hoa.test", "XN--BRO-HOA.test.", "xn--bro-hoa.test:443"}},
    {{"2001:db8::a", "[2001:DB8:0::A]", "2001:0db8:0:0:0:0:0:000a"},
     {"[2001:db8::a]", "[2001:DB8::A]:80", "[2001:db8:0::a]"}},
    {{"10.0.0.1", "10.0.0.1.", "10.0.0.1"}, {"10.0.0.1", "10.0.0.1:80", "10.0.0.1."}},
};

enum rule {
    EXACT,
    PREFIX,
    REGEX,
    DENY,
    ALLOW,
    STRIP,
    REWRITE,
    REDIRECT,
    TO_HTTPS,
    RULE_COUNT
};

/* HOST and PATH are replaced. Except for EXACT, the request has "/tail" after the path. */
static const char *const templates[RULE_COUNT] = {
    [EXACT] = "match: {hosts: ['HOST'], path: {exact: 'PATH'}}, service: s",
    [PREFIX] = "match: {hosts: ['HOST'], path: {prefix: 'PATH'}}, service: s",
    [REGEX] = "match: {path: {regex: '^PATH/tail$'}}, service: s",
    [DENY] =
        "authorize: {default: allow, rules: [{effect: deny, paths: ['PATH']}]}, service: s",
    [ALLOW] = "authorize: {rules: [{paths: ['PATH']}]}, service: s",
    [STRIP] = "match: {path: {prefix: 'PATH'}}, rewrite: {prefix: /neü}, service: s",
    [REWRITE] = "rewrite: {regex: '^PATH/(tail)', path: '/neü/${capture.1}'}, service: s",
    [REDIRECT] = ("match: {path: {regex: '^PATH/(tail)'}}, redirect: {host: '::1', path: "
                  "'/neü/${capture.1}'}"),
    [TO_HTTPS] = "bind: ':80', httpsRedirects: [{hosts: ['HOST']}]",
};

struct example {
    enum rule rule;
    char spec[TEXT_SIZE];
    char target[TEXT_SIZE];
    const char *host;
};

static void append(char *text, const char *more)
{
    const size_t size = strlen(text);

    assert_true(size + strlen(more) < TEXT_SIZE);
    memcpy(text + size, more, strlen(more) + 1);
}

static void draw_paths(struct rng *rng, char *path, struct example *example)
{
    const bool is_regex =
        example->rule == REGEX || example->rule == REWRITE || example->rule == REDIRECT;

    for (uint64_t segments = rng_between(rng, 1, 3); segments > 0; segments--) {
        append(path, is_regex ? PICK(rng, regex_slashes) : PICK(rng, slashes));
        append(example->target, PICK(rng, slashes));
        for (uint64_t count = rng_between(rng, 1, 3); count > 0; count--) {
            const char *const *spellings = PICK(rng, characters);
            const char *sent = spellings[rng_below(rng, 3)];
            append(path,
                   spellings[is_regex && rng_chance(rng, 500) ? 0 : rng_below(rng, 3)]);
            append(example->target, strchr(sent, ' ') != NULL ? spellings[1] : sent);
        }
    }
    if (!is_regex && rng_chance(rng, 150)) {
        const char *const *mistake = PICK(rng, mistakes);
        append(path, mistake[0]);
        append(example->target, mistake[1]);
    }
    if (example->rule != EXACT && strchr(example->target, '?') == NULL)
        append(example->target, "/tail");
}

static void draw(struct rng *rng, struct example *example)
{
    const size_t host = rng_below(rng, COUNT(hosts));
    char path[TEXT_SIZE] = "";

    *example = (struct example){.rule = (enum rule)rng_below(rng, RULE_COUNT),
                                .host = PICK(rng, hosts[host][1])};
    draw_paths(rng, path, example);
    for (const char *at = templates[example->rule]; *at != '\0';) {
        const bool is_host = strncmp(at, "HOST", 4) == 0,
                   is_path = strncmp(at, "PATH", 4) == 0;
        append(example->spec, is_host   ? PICK(rng, hosts[host][0])
                              : is_path ? path
                                        : (char[]){*at, '\0'});
        at += is_host || is_path ? 4 : 1;
    }
}

#define RULE "{apiVersion: gw/v1, kind: %s, metadata: {name: x}, spec: {%s}}\n"

static const char *kind_of(const struct example *example)
{
    return example->rule == TO_HTTPS ? "Listener" : "Route";
}

static bool is_accepted(const struct example *example, struct arena *arena)
{
    const struct slice text = arena_printf(arena, RULE, kind_of(example), example->spec);
    struct diagnostics diagnostics;
    struct catalog catalog;

    diagnostics_init(&diagnostics);
    catalog_init(&catalog);
    const struct value *roots = yaml_read(arena, SLICE("test"), text, &diagnostics);
    assert_non_null(roots);
    struct resource *resource =
        resource_decode(roots->first, SLICE("test"), 0, &diagnostics);
    if (resource != NULL)
        review_stored(&catalog, resource, &diagnostics);
    const bool is_silent = diagnostics.count == 0;
    resource_unref(resource);
    catalog_deinit(&catalog);
    diagnostics_deinit(&diagnostics);
    return is_silent;
}

static bool has_effect(const struct example *example, const struct runtime_config *runtime,
                       const struct plan *plan, const struct route_query *query,
                       struct arena *arena)
{
    struct template_vars vars = {
        .runtime = runtime, .plan = plan, .query = query, .scheme = SLICE("http")};
    const struct authorize_request call = {.method = SLICE("GET"),
                                           .path = query->path,
                                           .client_ip = SLICE("10.0.0.9"),
                                           .principal = &(struct principal){.known = NULL},
                                           .arena = arena};

    switch (example->rule) {
    case DENY:
    case ALLOW:
        return authorize_allows(&plan->policy->auth->authorize[0], &call) ==
               (example->rule == ALLOW);
    case STRIP:
    case REWRITE:
        return slice_equal(plan_rewrite_target(plan, &vars, arena),
                           SLICE("/ne%C3%BC/tail"));
    case REDIRECT:
        return slice_equal(plan_redirect_location(plan->options->response, &vars, arena),
                           SLICE("http://[::1]/ne%C3%BC/tail"));
    default:
        return true;
    }
}

/* Takes the request through the steps that the proxy does. */
static bool matches(const struct example *example, struct health_state *health_state,
                    struct arena *arena)
{
    const struct compile_options options = {.node_name = SLICE("n"),
                                            .health_state = health_state};
    struct runtime_config *runtime = compiled(
        &options,
        RULE OBJECT("Listener", "l", "bind: ':81'")
            OBJECT("Service", "s", "endpoints: [{name: e, address: '127.0.0.1:1'}]"),
        kind_of(example), example->spec);
    struct http_message message;
    struct http_header header;
    char host_buffer[URI_HOST_MAX + 1];
    struct uri_host host;
    struct uri target;
    uint32_t allowed;

    message_init(&message, &header, 1);
    message.method = HTTP_METHOD_GET;
    assert_true(uri_split(slice_from_string(example->target), &target));
    assert_true(uri_host_split(slice_from_string(example->host), &host));
    struct route_query query = {
        .listener = runtime_config_listener_named(
            runtime, example->rule == TO_HTTPS ? SLICE("x") : SLICE("l")),
        .host = uri_host_normalise(host.host, host_buffer),
        .query = target.query,
        .message = &message};
    assert_int_equal(request_path_parse(&query, target.path, arena), GW_OK);
    const struct plan *plan = runtime_config_plan(runtime, &query, &allowed);
    const bool is_match = plan != NULL &&
                          request_path_check(runtime, &query, plan, arena) == GW_OK &&
                          has_effect(example, runtime, plan, &query, arena);
    runtime_config_unref(runtime);
    return is_match;
}

/* Returns false at the first counterexample. `accepted` counts the rules of each kind. */
static bool property_holds(struct example *example, unsigned *accepted)
{
    struct health_state *health_state = health_state_new();
    struct arena arena;
    struct rng rng;
    bool holds = true;

    rng_init(&rng, 18);
    arena_init(&arena, 0, 0);
    for (unsigned i = 0; i < CASES && holds; i++) {
        draw(&rng, example);
        if (is_accepted(example, &arena)) {
            accepted[example->rule]++;
            holds = matches(example, health_state, &arena);
        }
        arena_reset(&arena);
    }
    arena_deinit(&arena);
    health_state_free(health_state);
    return holds;
}

static void every_accepted_rule_matches_its_request(void **state)
{
    unsigned accepted[RULE_COUNT] = {0};
    struct example example;

    (void)state;
    if (!property_holds(&example, accepted))
        fail_msg("{%s} does not match %s %s", example.spec, example.host, example.target);
    /* Rejecting everything would also satisfy the property. */
    for (size_t i = 0; i < RULE_COUNT; i++)
        assert_in_range(accepted[i], CASES / RULE_COUNT / 3, CASES);
}

static void the_property_fails_with_each_planted_bug(void **state)
{
    static const char *const bugs[] = {
        "rule-path-as-written",  "rule-path-keeps-segments",      "rule-host-as-written",
        "rule-regex-lower-case", "path-keeps-unreserved-escapes", "path-keeps-raw-utf8"};
    unsigned accepted[RULE_COUNT] = {0};
    struct example example;

    (void)state;
    for (size_t i = 0; i < COUNT(bugs); i++) {
        planted = bugs[i];
        const bool holds = property_holds(&example, accepted);
        planted = "";
        if (holds)
            fail_msg("the planted bug '%s' is not found", bugs[i]);
        print_message("%s: {%s} misses %s %s\n", bugs[i], example.spec, example.host,
                      example.target);
    }
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(every_accepted_rule_matches_its_request),
        cmocka_unit_test(the_property_fails_with_each_planted_bug),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
