/* Compiling YAML into a runtime config: routing, plans, expansion, explanations, memory
 * ownership, and the time for 10,000 routes. */
#include "node/runtime_config/runtime_config.h"

#include "base/rng.h"
#include "base/time.h"
#include "http/h1_parse.h"
#include "http/uri.h"
#include "http/uri_path.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define HEAD(kind, name) \
    "---\napiVersion: gw/v1\nkind: " kind "\nmetadata: {name: " name "}\nspec: "

/* The formatter would stack the literals to the right, 500 columns wide. */
/* clang-format off */
static const char world[] =
    HEAD("Region", "eu") "{failover: [us, ap]}\n"
    HEAD("Region", "us") "{failover: [eu, ap]}\n"
    HEAD("Region", "ap") "{failover: [us, eu]}\n"
    HEAD("Listener", "http") "{bind: \":8080\", trustedProxies: [10.0.0.0/8]}\n"
    HEAD("Listener", "inner") "{bind: \"127.0.0.1:8081\", policies: [short], limits: "
    "{bodyBytes: 1KiB}}\n"
    HEAD("Listener", "elsewhere") "{bind: \":8082\", regions: [ap]}\n"
    HEAD("Policy", "short") "{timeout: 1s}\n"
    HEAD("Policy", "careful") "\n"
    "  timeout: 2s\n"
    "  retry: {max: 2, when: [connect-failure, reset, 503], perTry: 500ms}\n"
    "  headers: {response: {set: {x-served-by: \"${node}\"}}}\n"
    HEAD("Service", "hello") "\n"
    "  endpoints:\n"
    "    - {name: h1, address: \"127.0.0.1:9001\", region: eu}\n"
    "    - {name: h2, address: \"127.0.0.1:9002\", region: us, weight: 3}\n"
    "    - {name: h3, address: \"[::1]:9003\", region: ap}\n"
    HEAD("Service", "next") "{endpoints: [{name: n1, address: \"127.0.0.1:9004\", "
    "region: eu}], balance: round-robin, connectTimeout: 300ms}\n"
    HEAD("Route", "hello") "\n"
    "  match: {hosts: [demo.example], path: {prefix: /hello}, methods: [GET, HEAD]}\n"
    "  split:\n"
    "    - {service: hello, weight: 95}\n"
    "    - {service: next, weight: 5, when: {header: x-canary, exact: \"1\"}}\n"
    "  policies: [careful]\n"
    HEAD("Route", "api") "\n"
    "  match: {hosts: [\"*.example\"], path: {prefix: /api}}\n"
    "  service: next\n"
    "  rewrite: {prefix: /v2, host: \"${header.x-tenant}.inner\"}\n"
    HEAD("Route", "inner-api") "\n"
    "  match: {hosts: [a.example], path: {prefix: /api}, listeners: [inner]}\n"
    "  service: hello\n"
    HEAD("Route", "regex") "\n"
    "  match: {path: {regex: \"^/user/([a-z]+)/([0-9]+)$\"}}\n"
    "  service: hello\n"
    "  rewrite: {regex: \"^/user/([a-z]+)/\", path: "
    "\"/u/${capture.1}?from=${region}\"}\n"
    "  headers: {request: {set: {x-user: \"${header.x-trace}-${method}\"}}}\n"
    HEAD("Route", "old") "\n"
    "  match: {path: {exact: /old}}\n"
    "  redirect: {scheme: https, path: \"/new/${host}\"}\n"
    HEAD("Route", "moved") "\n"
    "  match: {path: {prefix: /moved}}\n"
    "  redirect: {status: 302}\n"
    HEAD("Route", "fixed") "\n"
    "  match: {path: {exact: \"/caf%c3%a9\"}}\n"
    "  respond: {status: 418, headers: {x-where: \"${region}/${zone}\"}, body: "
    "{inline: \"short and stout\"}}\n"
    HEAD("Route", "loud") "\n"
    "  match: {path: {prefix: /hello/loud}}\n"
    "  priority: 10\n"
    "  service: next\n"
    "  headers: {request: {set: {x-who: \"${jwt.sub}\"}}}\n";
/* clang-format on */

struct world {
    struct catalog catalog;
    struct health_state *health_state;
    struct runtime_config *runtime;
    struct http_header headers[20];
    struct http_message message;
    struct arena arena;
};

static void catalog_read(struct catalog *catalog, struct slice text)
{
    struct diagnostics diagnostics;
    struct arena arena;

    catalog_init(catalog);
    diagnostics_init(&diagnostics);
    arena_init(&arena, 0, 0);
    struct value *documents = yaml_read(&arena, SLICE("test.yaml"), text, &diagnostics);
    assert_non_null(documents);
    for (struct value *root = documents->first; root != NULL; root = root->next) {
        struct resource *resource =
            resource_decode(root, SLICE("test.yaml"), 0, &diagnostics);
        if (resource == NULL)
            print_error("%.*s\n", SLICE_ARG(diagnostics_first(&diagnostics)));
        assert_non_null(resource);
        assert_true(catalog_put(catalog, resource));
        resource_unref(resource);
    }
    arena_deinit(&arena);
    diagnostics_deinit(&diagnostics);
}

static struct compile_options options_of(struct health_state *health_state)
{
    return (struct compile_options){.revision = 7,
                                    .node_name = SLICE("eu-1"),
                                    .node_region = SLICE("eu"),
                                    .node_zone = SLICE("a"),
                                    .health_state = health_state};
}

static int world_start(void **state)
{
    struct world *w = calloc(1, sizeof *w);
    struct error err = ERROR_NONE;

    catalog_read(&w->catalog, slice_from_string(world));
    w->health_state = health_state_new();
    struct compile_options options = options_of(w->health_state);
    if (runtime_config_compile(&w->catalog, &options, &w->runtime, &err) != GW_OK)
        print_error("%s\n", err.text);
    assert_int_equal(err.code, GW_OK);
    arena_init(&w->arena, 0, 0);
    message_init(&w->message, w->headers, 20);
    w->message.method = HTTP_METHOD_GET;
    w->message.method_name = SLICE("GET");
    *state = w;
    return 0;
}

static int world_end(void **state)
{
    struct world *w = *state;

    runtime_config_unref(w->runtime);
    assert_int_equal(health_slot_count(w->health_state), 0);
    health_state_free(w->health_state);
    catalog_deinit(&w->catalog);
    arena_deinit(&w->arena);
    free(w);
    return 0;
}

static struct route_query ask(struct world *w, const char *listener, const char *host,
                              const char *path)
{
    return (struct route_query){
        .listener = runtime_config_listener_named(w->runtime, slice_from_string(listener)),
        .host = slice_from_string(host),
        .path = slice_from_string(path),
        .message = &w->message};
}

static const struct plan *plan_of(struct world *w, const char *listener, const char *host,
                                  const char *path)
{
    struct route_query query = ask(w, listener, host, path);
    uint32_t allowed;
    return runtime_config_plan(w->runtime, &query, &allowed);
}

static void assert_text(struct slice got, const char *wanted)
{
    if (!slice_equal(got, slice_from_string(wanted)))
        print_error("got '%.*s', not '%s'\n", SLICE_ARG(got), wanted);
    assert_true(slice_equal(got, slice_from_string(wanted)));
}

static void calls_find_their_plans(void **state)
{
    struct world *w = *state;
    const struct plan *plan = plan_of(w, "http", "demo.example", "/hello/x");

    assert_text(plan->route, "hello");
    assert_int_equal(plan->action, PLAN_PROXY);
    assert_int_equal(plan->options->split_count, 2);
    assert_int_equal(plan->options->weight_total, 100);
    assert_text(plan->options->splits[0].service->name, "hello");
    assert_text(plan->options->splits[1].when->header, "x-canary");
    assert_text(plan->options->splits[1].when->exact, "1");
    assert_false(plan->options->splits[1].when->is_present_enough);
    assert_text(plan_of(w, "http", "demo.example", "/hello/loud/x")->route, "loud");
    assert_text(plan_of(w, "http", "b.example", "/api/x")->route, "api");
    assert_text(plan_of(w, "http", "a.example", "/api/x")->route, "api");
    assert_text(plan_of(w, "inner", "a.example", "/api/x")->route, "inner-api");
    assert_text(plan_of(w, "http", "x", "/caf%C3%A9")->route, "fixed");
    assert_null(plan_of(w, "http", "x", "/nothing"));

    struct route_query query = ask(w, "http", "demo.example", "/hello");
    uint32_t allowed;
    w->message.method = HTTP_METHOD_POST;
    assert_null(runtime_config_plan(w->runtime, &query, &allowed));
    assert_int_equal(allowed, 1u << HTTP_METHOD_GET | 1u << HTTP_METHOD_HEAD);
}

static void assert_pattern(struct world *w, const char *route, size_t capacity,
                           const char *wanted)
{
    const struct plan *plan =
        runtime_config_route_plan(w->runtime, slice_from_string(route));

    assert_text(plan_path_pattern(plan, arena_alloc(&w->arena, capacity), capacity),
                wanted);
}

static void a_path_pattern_marks_a_prefix_with_a_star(void **state)
{
    struct world *w = *state;

    assert_pattern(w, "api", 64, "/api/*");
    assert_pattern(w, "api", 5, "/api/");
    assert_pattern(w, "api", 4, "/api");
    assert_pattern(w, "old", 64, "/old");
    assert_pattern(w, "regex", 64, "^/user/([a-z]+)/([0-9]+)$");
}

static void policies_are_those_of_route_and_listener(void **state)
{
    struct world *w = *state;
    const struct plan *http = plan_of(w, "http", "demo.example", "/hello");
    const struct plan *inner = plan_of(w, "inner", "demo.example", "/hello");

    assert_int_equal(http->policy->timeout_ms, 2000);
    assert_int_equal(http->policy->retry.max, 2);
    assert_int_equal(http->policy->retry.per_try_ms, 500);
    assert_true(retry_plan_has_status(&http->policy->retry, 503));
    assert_int_equal(http->policy->response_header_count, 1);
    assert_text(http->policy->response_headers[0].name, "x-served-by");
    assert_int_equal(http->policy->body_bytes, 10 << 20);
    assert_int_equal(inner->policy->body_bytes, 1024);
    assert_int_equal(inner->policy->timeout_ms, 2000);
    assert_int_equal(plan_of(w, "http", "b.example", "/api")->policy->timeout_ms, 0);
    assert_int_equal(plan_of(w, "inner", "b.example", "/api")->policy->timeout_ms, 1000);
    assert_ptr_not_equal(http, inner);
    assert_null(runtime_config_route_plan(w->runtime, SLICE("absent")));
}

static const struct target_health_settings *health_of(const struct runtime_config *runtime,
                                                      const char *name)
{
    return runtime_config_service(runtime, slice_from_string(name))->watch;
}

#define CHECKED(name, fields)                                             \
    "---\napiVersion: gw/v1\nkind: Service\nmetadata: {name: " name "}\n" \
    "spec: {endpoints: [{name: e, address: 'h:1'}], " fields "}\n"

static void only_equal_health_settings_are_shared(void **state)
{
    /* clang-format off */
    static const char text[] =
        CHECKED("first", "health: {path: /a, host: bc, expect: [200]}")
        CHECKED("equal", "health: {path: /a, host: bc, expect: [200]}, drain: 1s")
        CHECKED("path", "health: {path: /ab, host: c, expect: [200]}")
        CHECKED("host", "health: {path: /a, host: bd, expect: [200]}")
        CHECKED("status", "health: {path: /a, host: bc, expect: [204]}")
        CHECKED("port", "health: {path: /a, host: bc, expect: [200], port: 81}")
        CHECKED("rules", "health: {path: /a, host: bc, expect: [200]}, breaker: {probes: 9}");
    /* clang-format on */
    static const char *const others[] = {"path", "host", "status", "port", "rules"};
    struct compile_options options = options_of(((struct world *)*state)->health_state);
    struct catalog catalog;
    struct runtime_config *runtime;
    struct error err = ERROR_NONE;

    catalog_read(&catalog, slice_from_string(text));
    assert_int_equal(runtime_config_compile(&catalog, &options, &runtime, &err), GW_OK);
    const struct target_health_settings *first = health_of(runtime, "first");
    assert_ptr_equal(health_of(runtime, "equal"), first);
    for (size_t i = 0; i < sizeof others / sizeof others[0]; i++)
        assert_ptr_not_equal(health_of(runtime, others[i]), first);
    assert_text(first->path, "/a");
    assert_text(first->host, "bc");
    assert_text(first->method, "GET");
    assert_int_equal(first->expect[0], 200);
    runtime_config_unref(runtime);
    catalog_deinit(&catalog);
}

static void services_carry_endpoints_slots_and_localities(void **state)
{
    struct world *w = *state;
    const struct target_service *hello = runtime_config_service(w->runtime, SLICE("hello"));
    struct rng rng;

    assert_int_equal(runtime_config_service_count(w->runtime), 2);
    assert_ptr_equal(runtime_config_service_at(w->runtime, hello->number), hello);
    assert_null(runtime_config_service(w->runtime, SLICE("other")));
    assert_int_equal(hello->endpoint_count, 3);
    assert_text(hello->endpoints[0].key, "hello/127.0.0.1:9001");
    assert_text(hello->endpoints[2].host, "::1");
    assert_int_equal(hello->endpoints[2].port, 9003);
    assert_int_equal(hello->retry_ratio, 2000);
    assert_int_equal(hello->retry_floor, 3);
    assert_int_equal(hello->connect_timeout_ms, 10000);
    const struct target_service *next = runtime_config_service(w->runtime, SLICE("next"));
    assert_int_equal(next->connect_timeout_ms, 300);
    assert_int_equal(next->balance, BALANCE_ROUND_ROBIN);

    rng_init(&rng, 1);
    struct balance_request call = {.set = &hello->balance_set, .rng = &rng};
    assert_int_equal(balance_pick(&call), 0); /* eu */
    health_slot_set(hello->endpoints[0].health_state, HEALTH_STATE_DOWN);
    assert_int_equal(balance_pick(&call), 1); /* us, by eu's failover list */
    health_slot_set(hello->endpoints[1].health_state, HEALTH_STATE_DOWN);
    assert_int_equal(balance_pick(&call), 2);
}

static void what_dns_found_stands_beside_what_is_configured(void **state)
{
    static const char text[] =
        HEAD("Service", "mixed") "{endpoints: [{name: one, address: \"127.0.0.1:80\"}], "
                                 "dns: [{name: app.test, port: 80, weight: 3}, {name: "
                                 "_w._tcp.app.test, type: srv}]}\n";
    static const struct discovered_address plain[] = {
        {"127.0.0.1", 0, 1}, {"127.0.0.2", 0, 1}, {"::1", 0, 1}};
    static const struct discovered_address srv[] = {{"127.0.0.2", 81, 900}};
    struct discovered *discovered = discovered_new();
    struct health_state *health_state = health_state_new();
    struct compile_options options = options_of(health_state);
    struct catalog catalog;
    struct runtime_config *runtime;
    struct error err = ERROR_NONE;
    (void)state;

    catalog_read(&catalog, slice_from_string(text));
    assert_true(discovered_put(discovered, SLICE("app.test"), false, plain, 3));
    assert_true(discovered_put(discovered, SLICE("_w._tcp.app.test"), true, srv, 1));
    options.discovered = discovered;
    assert_int_equal(runtime_config_compile(&catalog, &options, &runtime, &err), GW_OK);
    discovered_unref(discovered); /* nothing of it is kept */
    const struct target_service *mixed = runtime_config_service(runtime, SLICE("mixed"));
    assert_int_equal(mixed->endpoint_count, 4);
    assert_text(mixed->endpoints[0].name, "one"); /* once, though DNS has it too */
    assert_int_equal(mixed->endpoints[0].dns.size, 0);
    assert_text(mixed->endpoints[1].key, "mixed/127.0.0.2:80");
    assert_text(mixed->endpoints[1].dns, "app.test");
    assert_int_equal(mixed->endpoints[1].weight, 3);
    assert_text(mixed->endpoints[2].key, "mixed/[::1]:80");
    assert_text(mixed->endpoints[2].host, "::1");
    assert_text(mixed->endpoints[3].name, "127.0.0.2:81");
    assert_int_equal(mixed->endpoints[3].weight, 900);
    assert_non_null(mixed->endpoints[3].health_state);
    runtime_config_unref(runtime);

    options.discovered = NULL;
    assert_int_equal(runtime_config_compile(&catalog, &options, &runtime, &err), GW_OK);
    assert_int_equal(runtime_config_service(runtime, SLICE("mixed"))->endpoint_count, 1);
    runtime_config_unref(runtime);
    catalog_deinit(&catalog);
    health_state_free(health_state);
}

/* The endpoints that are asked one after another as the one before goes down. */
static void assert_order(const struct catalog *catalog, const char *service,
                         const char *wanted)
{
    struct health_state *health_state = health_state_new();
    struct compile_options options = options_of(health_state);
    struct runtime_config *runtime;
    struct error err = ERROR_NONE;
    struct rng rng;
    char order[16] = "";
    uint32_t index;

    rng_init(&rng, 1);
    assert_int_equal(runtime_config_compile(catalog, &options, &runtime, &err), GW_OK);
    const struct target_service *target =
        runtime_config_service(runtime, slice_from_string(service));
    struct balance_request call = {.set = &target->balance_set, .rng = &rng};
    while ((index = balance_pick(&call)) != BALANCE_NONE) {
        order[strlen(order)] = target->endpoints[index].name.data[0];
        health_slot_set(target->endpoints[index].health_state, HEALTH_STATE_DOWN);
    }
    assert_string_equal(order, wanted);
    runtime_config_unref(runtime);
    health_state_free(health_state);
}

/* While no endpoint is down, requests go to the first tier, by its weights. */
static void srv_priorities_are_tiers_and_weights_multiply(void **state)
{
    static const char text[] =
        HEAD("Service", "srv") "{dns: [{name: a.test, type: srv, weight: 10}]}\n";
    static const struct discovered_address found[] = {
        {"127.0.0.2", 80, 100, 0}, {"127.0.0.3", 80, 300, 0}, {"127.0.0.4", 80, 1, 1}};
    struct discovered *discovered = discovered_new();
    struct health_state *health_state = health_state_new();
    struct compile_options options = options_of(health_state);
    struct catalog catalog;
    struct runtime_config *runtime;
    struct error err = ERROR_NONE;
    struct rng rng;
    unsigned calls[3] = {0};
    (void)state;

    rng_init(&rng, 1);
    catalog_read(&catalog, slice_from_string(text));
    assert_true(discovered_put(discovered, SLICE("a.test"), true, found, 3));
    options.discovered = discovered;
    assert_int_equal(runtime_config_compile(&catalog, &options, &runtime, &err), GW_OK);
    discovered_unref(discovered);
    const struct target_service *srv = runtime_config_service(runtime, SLICE("srv"));
    struct balance_request call = {
        .set = &srv->balance_set, .method = BALANCE_RANDOM, .rng = &rng};
    for (unsigned i = 0; i < 4000; i++)
        calls[balance_pick(&call)]++;
    assert_in_range(calls[0], 850, 1150); /* one of four */
    assert_int_equal(calls[2], 0);
    health_slot_set(srv->endpoints[0].health_state, HEALTH_STATE_DOWN);
    health_slot_set(srv->endpoints[1].health_state, HEALTH_STATE_DOWN);
    assert_int_equal(balance_pick(&call), 2);
    runtime_config_unref(runtime);
    catalog_deinit(&catalog);
    health_state_free(health_state);
}

static void localities_are_zone_region_and_failover_list(void **state)
{
    (void)state;
    struct catalog catalog;
    static const char *const services[][3] = {
        {"prefer", "", "zrua"}, /* eu fails over to us, then ap */
        {"strict", "locality: strict, ", "zr"},
        {"own", "failover: [ap, us], ", "zrau"},
    };
    char text[4096];
    size_t size = (size_t)snprintf(text, sizeof text, "%s",
                                   HEAD("Region", "eu") "{failover: [us, ap]}\n" HEAD(
                                       "Region", "us") "{}\n" HEAD("Region", "ap") "{}\n");
    for (unsigned i = 0; i < 3; i++)
        size += (size_t)snprintf(
            text + size, sizeof text - size,
            "---\napiVersion: gw/v1\nkind: Service\nmetadata: {name: %s}\n"
            "spec: {%sendpoints: [{name: a, address: \"h:1\", region: ap, zone: a},"
            "{name: u, address: \"h:2\", region: us}, {name: r, address: \"h:3\", "
            "region: eu, zone: b}, {name: z, address: \"h:4\", region: eu, zone: a}]}\n",
            services[i][0], services[i][1]);
    catalog_read(&catalog, slice_of(text, size));
    for (unsigned i = 0; i < 3; i++)
        assert_order(&catalog, services[i][0], services[i][2]);
    catalog_deinit(&catalog);
}

static void listeners_are_those_of_this_node(void **state)
{
    struct world *w = *state;
    const struct runtime_config_listener *http =
        runtime_config_listener_named(w->runtime, SLICE("http"));

    assert_int_equal(runtime_config_listener_count(w->runtime), 2);
    assert_null(runtime_config_listener_named(w->runtime, SLICE("elsewhere")));
    assert_string_equal(http->bind, ":8080");
    assert_true(cidr_set_has_text(http->trusted_proxies, SLICE("10.1.2.3")));
    assert_true(http->forwarded_x && !http->forwarded_rfc7239);
    assert_int_equal(http->header_bytes, 32 * 1024);

    struct bind_override override = {SLICE("http"), SLICE("127.0.0.1:1")};
    struct compile_options options = options_of(w->health_state);
    struct runtime_config *other;
    struct error err;
    options.overrides = &override;
    options.override_count = 1;
    assert_int_equal(runtime_config_compile(&w->catalog, &options, &other, &err), GW_OK);
    assert_string_equal(runtime_config_listener_named(other, SLICE("http"))->bind,
                        "127.0.0.1:1");
    runtime_config_unref(other);
}

static struct slice expand(struct world *w, const struct plan *plan,
                           const struct route_query *query, const struct template *template)
{
    struct template_vars vars = {.runtime = w->runtime,
                                 .plan = plan,
                                 .query = query,
                                 .scheme = SLICE("http"),
                                 .client_ip = SLICE("192.0.2.1")};
    return template_expand(template, &vars, &w->arena);
}

static struct slice location(struct world *w, const struct plan *plan,
                             const struct route_query *query)
{
    struct template_vars vars = {
        .runtime = w->runtime, .plan = plan, .query = query, .scheme = SLICE("http")};
    return plan_redirect_location(plan->options->response, &vars, &w->arena);
}

static void templates_are_expanded(void **state)
{
    struct world *w = *state;
    struct route_query query = ask(w, "http", "demo.example", "/hello");
    const struct plan *plan = plan_of(w, "http", "demo.example", "/hello");
    assert_text(expand(w, plan, &query, plan->policy->response_headers[0].value), "eu-1");

    query = ask(w, "http", "x", "/user/ann/12");
    plan = plan_of(w, "http", "x", "/user/ann/12");
    message_add(&w->message, SLICE("X-Trace"), SLICE("t1"));
    assert_text(expand(w, plan, &query, plan->policy->request_headers[0].value), "t1-GET");

    plan = plan_of(w, "http", "x", "/caf%C3%A9");
    assert_int_equal(plan->action, PLAN_RESPOND);
    assert_int_equal(plan->options->response->status, 418);
    assert_text(plan->options->response->body, "short and stout");
    assert_text(expand(w, plan, &query, plan->options->response->headers[0].value), "eu/a");
}

static void redirects_keep_what_they_do_not_change(void **state)
{
    struct world *w = *state;
    struct route_query query = ask(w, "http", "x.example", "/old");
    const struct plan *plan = plan_of(w, "http", "x.example", "/old");

    w->message.host = SLICE("X.example:8080");
    assert_int_equal(plan->action, PLAN_REDIRECT);
    assert_int_equal(plan->options->response->status, 308);
    query.query = SLICE("a=1");
    assert_text(location(w, plan, &query), "https://x.example/new/x.example?a=1");
    query = ask(w, "http", "x.example", "/moved/to");
    plan = plan_of(w, "http", "x.example", "/moved/to");
    assert_int_equal(plan->options->response->status, 302);
    assert_text(location(w, plan, &query), "http://x.example:8080/moved/to");
    w->message.host = SLICE("[::1]");
    query.host = SLICE("[::1]");
    assert_text(location(w, plan, &query), "http://[::1]/moved/to");
}

/* Where the one Route of a snapshot sends a request: its Location, or its target. */
static struct slice sent_to(struct world *w, const char *action, const char *path,
                            struct slice query_text)
{
    struct compile_options options = options_of(w->health_state);
    struct error err = ERROR_NONE;
    struct catalog catalog;

    catalog_read(
        &catalog,
        arena_printf(
            &w->arena, "%s%s%s{match: {path: {regex: \"^/old/?(.*)\"}}, %s}\n",
            HEAD("Listener", "http") "{bind: \":8080\"}\n",
            HEAD("Service", "s") "{endpoints: [{name: a, address: \"127.0.0.1:1\"}]}\n",
            HEAD("Route", "r"), action));
    runtime_config_unref(w->runtime);
    assert_int_equal(runtime_config_compile(&catalog, &options, &w->runtime, &err), GW_OK);
    catalog_deinit(&w->catalog);
    w->catalog = catalog;
    const struct plan *plan = plan_of(w, "http", "x", path);
    struct route_query query = ask(w, "http", "x", path);
    struct template_vars vars = {.runtime = w->runtime, .plan = plan, .query = &query};
    query.query = query_text;
    return plan->action == PLAN_REDIRECT ? location(w, plan, &query)
                                         : plan_rewrite_target(plan, &vars, &w->arena);
}

static void a_path_never_goes_on_with_the_host_of_a_redirect(void **state)
{
    static const char bare[] = "redirect: {path: \"${capture.1}\"}";
    struct slice none = {NULL, 0};

    assert_text(sent_to(*state, bare, "/old/@evil.example", none),
                "http://x/@evil.example");
    assert_text(sent_to(*state, bare, "/old/.evil.example", none),
                "http://x/.evil.example");
    assert_text(sent_to(*state, bare, "/old", SLICE("a=//")), "http://x/?a=//");
    assert_text(sent_to(*state, "redirect: {path: \"${path}/\"}", "/old/a", SLICE("q")),
                "http://x/old/a/?q");
}

static void a_path_that_is_put_into_a_query_stays_one_value(void **state)
{
    struct slice none = {NULL, 0};

    assert_text(sent_to(*state,
                        "service: s, rewrite: {path: \"/${capture.1}?id=${capture.1}\"}",
                        "/old/a+%20&admin=1", none),
                "/a+%20&admin=1?id=a%2B%20%26admin=1");
    assert_text(
        sent_to(*state, "redirect: {path: \"/login?next=${path}\"}", "/old/a;b&c", none),
        "http://x/login?next=/old/a%3Bb%26c");
}

static void a_query_that_a_rewrite_places_is_sent_once(void **state)
{
    assert_text(sent_to(*state, "service: s, rewrite: {path: \"/new?${query}&k=1\"}",
                        "/old", SLICE("a=1&b")),
                "/new?a=1&b&k=1");
}

static struct slice rewritten(const struct plan *plan, struct slice path, struct slice text,
                              struct template_vars *vars, struct arena *arena)
{
    static struct route_query query;

    query =
        (struct route_query){.path = path, .query = text, .message = vars->query->message};
    vars->query = &query;
    return plan_rewrite_target(plan, vars, arena);
}

static void targets_are_rewritten(void **state)
{
    struct world *w = *state;
    const struct plan *plan = plan_of(w, "http", "b.example", "/api/x");
    struct route_query query = ask(w, "http", "b.example", "/api/x");
    struct template_vars vars = {.runtime = w->runtime, .plan = plan, .query = &query};
    struct slice none = {NULL, 0};
    struct arena *arena = &w->arena;

    assert_text(rewritten(plan, SLICE("/api/x"), none, &vars, arena), "/v2/x");
    assert_text(rewritten(plan, SLICE("/api"), SLICE("q"), &vars, arena), "/v2?q");
    assert_text(rewritten(plan, SLICE("/api/"), SLICE(""), &vars, arena), "/v2/?");
    message_add(&w->message, SLICE("x-tenant"), SLICE("acme"));
    assert_text(template_expand(plan->options->rewrite->host, &vars, arena), "acme.inner");

    plan = plan_of(w, "http", "x", "/user/ann/12");
    vars.plan = plan;
    assert_text(rewritten(plan, SLICE("/user/ann/12"), SLICE("b"), &vars, arena),
                "/u/ann?from=eu&b");
    assert_text(vars.captures[1], "ann");

    /* Nothing to rewrite: the bytes themselves. */
    static const char target[] = "/hello/x?a=1";
    plan = plan_of(w, "http", "demo.example", "/hello/x");
    struct slice same =
        rewritten(plan, slice_of(target, 8), slice_of(target + 9, 3), &vars, arena);
    assert_ptr_equal(same.data, target);
    assert_int_equal(same.size, 12);
}

static const char *why_of(const struct explain_route *explained, const char *route)
{
    for (unsigned i = 0; i < explained->skipped_count; i++)
        if (slice_equal(explained->skipped[i].route, slice_from_string(route)))
            return explained->skipped[i].why;
    return "not told";
}

static void explain_tells_why_not(void **state)
{
    struct world *w = *state;
    struct route_query query = ask(w, "http", "a.example", "/api/x");
    struct explain_route *explained = calloc(1, sizeof *explained);

    runtime_config_explain(w->runtime, &query, explained);
    assert_text(explained->plan->route, "api");
    assert_string_equal(why_of(explained, "inner-api"), "not on listener http");
    assert_string_equal(why_of(explained, "old"), "path is not /old");
    assert_string_equal(why_of(explained, "hello"), "not told");

    query = ask(w, "http", "demo.example", "/hello/loud");
    w->message.method = HTTP_METHOD_POST;
    w->message.method_name = SLICE("POST");
    runtime_config_explain(w->runtime, &query, explained);
    assert_text(explained->plan->route, "loud");
    assert_string_equal(why_of(explained, "hello"), "method POST is not among its methods");
    w->message.method = HTTP_METHOD_GET;
    runtime_config_explain(w->runtime, &query, explained);
    assert_string_equal(why_of(explained, "hello"), "outranked by loud");

    query = ask(w, "http", "else.where", "/hello");
    runtime_config_explain(w->runtime, &query, explained);
    assert_null(explained->plan);
    assert_string_equal(why_of(explained, "hello"),
                        "host else.where is not among its hosts");
    free(explained);
}

static struct runtime_config *unused_one;

static void note_unused(void *context, struct runtime_config *runtime)
{
    ++*(int *)context;
    unused_one = runtime;
}

static void the_last_reference_gives_everything_back(void **state)
{
    struct world *w = *state;
    struct compile_options options = options_of(w->health_state);
    struct runtime_config *runtime;
    struct error err;
    int calls = 0;

    size_t before = health_slot_count(w->health_state);
    options.on_unused = note_unused;
    options.context = &calls;
    assert_int_equal(runtime_config_compile(&w->catalog, &options, &runtime, &err), GW_OK);
    assert_int_equal(health_slot_count(w->health_state), before); /* the same slots */
    assert_ptr_equal(runtime_config_ref(runtime), runtime);
    runtime_config_unref(runtime);
    assert_int_equal(calls, 0);
    runtime_config_unref(runtime);
    assert_int_equal(calls, 1);
    runtime_config_dispose(unused_one);
    runtime_config_unref(NULL);
    runtime_config_dispose(NULL);
}

static void assert_catalog_refused(struct catalog *catalog, const char *said)
{
    struct health_state *health_state = health_state_new();
    struct compile_options options = options_of(health_state);
    struct runtime_config *runtime;
    struct error err = ERROR_NONE;

    assert_int_equal(runtime_config_compile(catalog, &options, &runtime, &err), GW_INVALID);
    if (strstr(err.text, said) == NULL)
        print_error("%s\n", err.text);
    assert_non_null(strstr(err.text, said));
    assert_int_equal(health_slot_count(health_state), 0);
    health_state_free(health_state);
}

static void assert_refused(const char *text, const char *said)
{
    struct catalog catalog;

    catalog_read(&catalog, slice_from_string(text));
    assert_catalog_refused(&catalog, said);
    catalog_deinit(&catalog);
}

/* A record that this version's decoder would not have let in, as an older one or another
 * node may have stored it: packed with `good` in it, stored with `bad`, of the same length.
 */
static void catalog_put_record(struct catalog *catalog, const char *good, const char *bad)
{
    const struct resource *old = catalog_get(catalog, KIND_ROUTE, SLICE("r"));
    struct buffer value;
    struct error err = ERROR_NONE;

    buffer_init(&value, 0);
    resource_pack(&value, old);
    char *at = memmem(value.data, value.size, good, strlen(good));
    assert_non_null(at);
    memcpy(at, bad, strlen(good));
    struct resource *resource =
        resource_unpack(SLICE("route/r"), buffer_slice(&value), 1, 1, &err);
    assert_non_null(resource);
    assert_true(catalog_put(catalog, resource));
    resource_unref(resource);
    buffer_deinit(&value);
}

static void what_cannot_be_compiled_names_the_object(void **state)
{
    (void)state;
    static const char service[] =
        HEAD("Service", "s") "{endpoints: [{name: a, address: \"127.0.0.1:1\"}]}\n";
    struct catalog catalog;
    char text[1024];

    assert_refused(HEAD("Route", "r") "{service: gone}\n",
                   "compile revision 7: Route/r: service 'gone' is not defined");
    snprintf(text, sizeof text, "%s%s", service,
             HEAD("Route", "r") "{service: s, headers: {response: {remove: [upgrad3]}}}\n");
    catalog_read(&catalog, slice_from_string(text));
    catalog_put_record(&catalog, "upgrad3", "upgrade");
    assert_catalog_refused(&catalog, "Route/r: headers: response: header 'upgrade'");
    catalog_deinit(&catalog);
}

/* --- speed ------------------------------------------------------------------ */

static void catalog_of_routes(struct catalog *catalog, unsigned count)
{
    struct buffer text;

    buffer_init(&text, 0);
    buffer_printf(&text, HEAD("Policy", "careful") "{timeout: 2s, headers: {response: "
                                                   "{set: {x-node: \"${node}\"}}}}\n");
    buffer_printf(&text, HEAD("Listener", "http") "{bind: \":8080\"}\n");
    for (unsigned i = 0; i < 100; i++)
        buffer_printf(&text,
                      "---\napiVersion: gw/v1\nkind: Service\nmetadata: {name: s%u}\n"
                      "spec: {endpoints: [{name: a, address: \"127.0.0.1:%u\"}]}\n",
                      i, 9000 + i);
    for (unsigned i = 0; i < count; i++)
        buffer_printf(&text,
                      "---\napiVersion: gw/v1\nkind: Route\nmetadata: {name: r%05u}\n"
                      "spec: {match: {hosts: [h%u.example], path: {prefix: /p%u/api}, "
                      "methods: [GET, POST]}, service: s%u, policies: [careful]}\n",
                      i, i % 1000, i, i % 100);
    catalog_read(catalog, buffer_slice(&text));
    buffer_deinit(&text);
}

/* As the proxy does it: parse the head, put host and path into form, look up. */
static double routed_ns(const struct runtime_config *runtime, unsigned count)
{
    enum { HEADS = 4096, ROUNDS = 30 };
    struct rng rng;
    struct arena arena;
    struct http_header headers[20];
    struct http_message message;
    const struct h1_limits limits = H1_LIMITS_DEFAULT;
    const struct runtime_config_listener *listener = runtime_config_listener_at(runtime, 0);
    struct slice *heads = calloc(HEADS, sizeof *heads);
    double best = 1e9;

    rng_init(&rng, 3);
    arena_init(&arena, 256 * 1024, 0);
    for (unsigned i = 0; i < HEADS; i++) {
        unsigned which = (unsigned)rng_below(&rng, count);
        heads[i] = arena_printf(&arena,
                                "GET /p%u/api/items/42?page=2 HTTP/1.1\r\n"
                                "Host: h%u.example\r\nUser-Agent: test/1.0\r\n"
                                "Accept: application/json\r\n\r\n",
                                which, which % 1000);
    }
    for (unsigned round = 0; round < ROUNDS; round++) {
        uint64_t before = time_monotonic_us();
        for (unsigned i = 0; i < HEADS; i++) {
            char path[128], host[128];
            struct h1_parse parse;
            struct uri_host name;
            struct route_query query = {.listener = listener, .message = &message};
            uint32_t allowed;
            h1_parse_init(&parse, &message, headers, 20);
            if (h1_parse_request(&parse, &message, heads[i], &limits) != H1_DONE ||
                !uri_path_normalise(message.path, path, &query.path) ||
                !uri_host_split(message.host, &name))
                abort();
            query.host = uri_host_lower(name.host, host);
            query.query = message.query;
            if (runtime_config_plan(runtime, &query, &allowed) == NULL)
                abort();
        }
        double ns = (double)(time_monotonic_us() - before) * 1000.0 / HEADS;
        if (ns < best)
            best = ns;
    }
    arena_deinit(&arena);
    free(heads);
    return best;
}

static void ten_thousand_routes_compile_quickly(void **state)
{
    (void)state;
    static const unsigned counts[] = {10, 1000, 10000};
    double routed[3];

    for (unsigned i = 0; i < 3; i++) {
        struct health_state *health_state = health_state_new();
        struct compile_options options = options_of(health_state);
        struct catalog catalog;
        struct runtime_config *runtime;
        struct error err;
        catalog_of_routes(&catalog, counts[i]);
        uint64_t before = time_monotonic_us();
        assert_int_equal(runtime_config_compile(&catalog, &options, &runtime, &err), GW_OK);
        uint64_t compiled = time_monotonic_us();
        routed[i] = routed_ns(runtime, counts[i]);
        uint64_t between = time_monotonic_us();
        runtime_config_unref(runtime);
        uint64_t after = time_monotonic_us();
        print_message("%u routes: compiled in %.1f ms, freed in %.1f ms, a request's head "
                      "parsed and routed in %.0f ns (%+.0f %%)\n",
                      counts[i], (double)(compiled - before) / 1000.0,
                      (double)(after - between) / 1000.0, routed[i],
                      100.0 * (routed[i] / routed[0] - 1.0));
        assert_true(compiled - before < 3000000); /* 300 ms, and slack for sanitizers */
        health_state_free(health_state);
        catalog_deinit(&catalog);
    }
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, world_start, world_end)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(calls_find_their_plans),
        TEST(a_path_pattern_marks_a_prefix_with_a_star),
        TEST(policies_are_those_of_route_and_listener),
        cmocka_unit_test(what_dns_found_stands_beside_what_is_configured),
        cmocka_unit_test(srv_priorities_are_tiers_and_weights_multiply),
        TEST(only_equal_health_settings_are_shared),
        TEST(services_carry_endpoints_slots_and_localities),
        cmocka_unit_test(localities_are_zone_region_and_failover_list),
        TEST(listeners_are_those_of_this_node),
        TEST(templates_are_expanded),
        TEST(redirects_keep_what_they_do_not_change),
        TEST(a_path_never_goes_on_with_the_host_of_a_redirect),
        TEST(a_path_that_is_put_into_a_query_stays_one_value),
        TEST(a_query_that_a_rewrite_places_is_sent_once),
        TEST(targets_are_rewritten),
        TEST(explain_tells_why_not),
        TEST(the_last_reference_gives_everything_back),
        cmocka_unit_test(what_cannot_be_compiled_names_the_object),
        cmocka_unit_test(ten_thousand_routes_compile_quickly),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
