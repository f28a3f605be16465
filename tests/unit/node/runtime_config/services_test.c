/* Incremental compilation of Services: what a change rebuilds, and that the result equals
 * that of a full compile. */
#include "node/runtime_config/runtime_config.h"

#include "base/rng.h"

#include <setjmp.h>
#include <stdarg.h>
#include <stdio.h>
#include <stdlib.h>

#include <cmocka.h>

#define COUNT_OF(array) (sizeof(array) / sizeof(array)[0])
#define ENDPOINT        "endpoints: [{name: a, address: \"10.0.0.1:80\"}]"

static struct {
    struct catalog catalog;
    struct compile_options options;
    struct discovered *discovered;
    struct runtime_config *runtime;
    char changed[256]; /* the names that the last compile rebuilt, each followed by a space
                        */
    char contexts[4];  /* their addresses stand for TLS contexts */
    unsigned tls_version;
    int tls_references;
} world;

static enum result dial(void *owner, const struct catalog *catalog, struct slice name,
                        const struct service_spec *service, struct tls_upstream **ret_dial,
                        struct error *err)
{
    (void)owner, (void)catalog, (void)name, (void)service, (void)err;
    *ret_dial = (void *)&world.contexts[world.tls_version % COUNT_OF(world.contexts)];
    world.tls_references++;
    return GW_OK;
}

static void undial(struct tls_upstream *context)
{
    world.tls_references -= context != NULL;
}

static void unserve(struct tls_server *context)
{
    (void)context;
}

static bool relay(void *owner, struct tls_server **ret_serve,
                  struct tls_upstream **ret_dial)
{
    (void)owner;
    *ret_serve = NULL;
    *ret_dial = NULL;
    return true;
}

static int set_up(void **state)
{
    static const struct compile_tls tls = {
        .dial = dial, .undial = undial, .unserve = unserve, .relay = relay};

    (void)state;
    memset(&world, 0, sizeof world);
    catalog_init(&world.catalog);
    world.discovered = discovered_new();
    world.options = (struct compile_options){.node_name = SLICE("eu-1"),
                                             .node_region = SLICE("eu"),
                                             .health_state = health_state_new(),
                                             .discovered = world.discovered,
                                             .tls = &tls};
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    runtime_config_unref(world.runtime);
    assert_int_equal(health_slot_count(world.options.health_state), 0);
    assert_int_equal(world.tls_references, 0);
    health_state_free(world.options.health_state);
    discovered_unref(world.discovered);
    catalog_deinit(&world.catalog);
    return 0;
}

static void put(const char *kind, const char *name, const char *spec)
{
    struct diagnostics diagnostics;
    struct arena arena;

    diagnostics_init(&diagnostics);
    arena_init(&arena, 0, 0);
    const struct slice text = arena_printf(
        &arena, "apiVersion: gw/v1\nkind: %s\nmetadata: {name: %s}\nspec: {%s}\n", kind,
        name, spec);
    struct value *documents = yaml_read(&arena, SLICE("test.yaml"), text, &diagnostics);
    assert_non_null(documents);
    struct resource *resource =
        resource_decode(documents->first, SLICE("test.yaml"), 0, &diagnostics);
    if (resource == NULL)
        fail_msg("%s: %.*s", spec, SLICE_ARG(diagnostics_first(&diagnostics)));
    assert_true(catalog_put(&world.catalog, resource));
    resource_unref(resource);
    arena_deinit(&arena);
    diagnostics_deinit(&diagnostics);
}

static void resolve(const char *name, unsigned first, unsigned count)
{
    struct discovered_address addresses[4] = {0};

    for (unsigned i = 0; i < count; i++) {
        snprintf(addresses[i].host, sizeof addresses[i].host, "10.1.0.%u", first + i);
        addresses[i].weight = 1;
    }
    assert_true(
        discovered_put(world.discovered, slice_from_string(name), false, addresses, count));
}

/* NULL: the compile failed. */
static struct runtime_config *compile_from(const struct runtime_config *previous)
{
    struct runtime_config *runtime = NULL;
    struct error err = ERROR_NONE;

    world.options.previous = previous;
    return runtime_config_compile(&world.catalog, &world.options, &runtime, &err) == GW_OK
               ? runtime
               : NULL;
}

static void count_change(void *context, const struct target_service *before,
                         const struct target_service *after)
{
    assert_ptr_not_equal(before, after);
    if (before != NULL && after != NULL)
        assert_true(slice_equal(before->name, after->name));
    *(unsigned *)context += after != NULL;
}

/* Compiles incrementally, and returns the names of the Services that were rebuilt. */
static const char *advance(void)
{
    struct runtime_config *next = compile_from(world.runtime);
    const struct target_service *service;
    unsigned rebuilt = 0, reported = 0;
    size_t size = 0;

    assert_non_null(next);
    world.changed[0] = '\0';
    struct service_cursor services = runtime_config_services(next);
    while ((service = service_cursor_next(&services)) != NULL) {
        if (world.runtime != NULL &&
            runtime_config_service(world.runtime, service->name) == service)
            continue;
        size += (size_t)snprintf(world.changed + size, sizeof world.changed - size, "%.*s ",
                                 SLICE_ARG(service->name));
        rebuilt++;
    }
    runtime_config_diff_services(world.runtime, next, count_change, &reported);
    assert_int_equal(reported, rebuilt);
    runtime_config_unref(world.runtime);
    world.runtime = next;
    return world.changed;
}

static const struct target_service *service_named(const char *name)
{
    return runtime_config_service(world.runtime, slice_from_string(name));
}

static void a_changed_service_is_rebuilt_alone_and_keeps_its_handle(void **state)
{
    (void)state;
    put("Service", "b", ENDPOINT);
    put("Service", "c", ENDPOINT);
    assert_string_equal(advance(), "b c ");
    assert_string_equal(advance(), "");
    const struct target_service *old = target_service_ref(service_named("c"));
    put("Service", "a", ENDPOINT);
    put("Service", "c", "endpoints: [{name: a, address: \"10.0.0.2:80\"}]");
    assert_string_equal(advance(), "a c ");
    assert_ptr_equal(runtime_config_service_of(world.runtime, old->handle),
                     service_named("c"));
    assert_string_equal(old->endpoints[0].key.data, "c/10.0.0.1:80");
    target_service_unref(old);
}

static void a_dns_result_rebuilds_the_services_that_list_its_name(void **state)
{
    (void)state;
    put("Service", "a", "dns: [{name: one.test, port: 80}]");
    put("Service", "b", "dns: [{name: one.test, port: 81}, {name: two.test, port: 80}]");
    put("Service", "c", ENDPOINT);
    advance();
    resolve("one.test", 1, 2);
    assert_string_equal(advance(), "a b ");
    resolve("one.test", 1, 2);
    resolve("two.test", 5, 1);
    assert_string_equal(advance(), "b ");
    assert_int_equal(service_named("b")->endpoint_count, 3);
}

static void a_new_tls_context_rebuilds_the_services_that_use_it(void **state)
{
    (void)state;
    put("Service", "a", ENDPOINT ", tls: {}");
    put("Service", "b", ENDPOINT);
    advance();
    assert_string_equal(advance(), "");
    world.tls_version++;
    assert_string_equal(advance(), "a ");
}

static void only_the_second_user_of_a_cookie_name_rebuilds_the_first(void **state)
{
    (void)state;
    put("Service", "a", ENDPOINT ", sticky: {cookie: at}");
    advance();
    put("Service", "b", ENDPOINT ", sticky: {cookie: at}");
    assert_string_equal(advance(), "a b ");
    put("Service", "b", ENDPOINT ", sticky: {cookie: at}, drain: 1s");
    assert_string_equal(advance(), "b ");
    put("Service", "c", ENDPOINT ", sticky: {cookie: at}");
    assert_string_equal(advance(), "c ");
}

static void a_third_route_does_not_rebuild_its_service(void **state)
{
    (void)state;
    put("Service", "a", ENDPOINT);
    put("Route", "one", "match: {path: {prefix: /1}}, service: a");
    advance();
    put("Route", "two", "match: {path: {prefix: /2}}, service: a");
    assert_string_equal(advance(), "a ");
    put("Route", "three", "match: {path: {prefix: /3}}, service: a");
    assert_string_equal(advance(), "");
}

static void gateways_are_shared_until_one_changes(void **state)
{
    struct relay_gateway gateway = {2, SLICE("us-1"), SLICE("us"), SLICE("10.0.0.2:7000")};

    (void)state;
    world.options.gateways = &gateway;
    world.options.gateway_count = 1;
    advance();
    const struct target_endpoint *first =
        runtime_config_relay(world.runtime)->service.endpoints;
    advance();
    assert_ptr_equal(runtime_config_relay(world.runtime)->service.endpoints, first);
    gateway.address = SLICE("10.0.0.2:7001");
    advance();
    assert_int_equal(runtime_config_relay(world.runtime)->service.endpoints[0].port, 7001);
}

/* ---- the comparison with a full compile ---- */

static void describe_service(const struct target_service *service, struct buffer *out)
{
    const struct balance_set *set = &service->balance_set;

    buffer_printf(out, "\n%.*s: %u %d %d %u %u %u %u [%.*s] [%.*s] %p %p %u %u",
                  SLICE_ARG(service->name), service->route_count, service->is_auth_service,
                  service->is_strictly_local, service->balance, service->spill,
                  service->home_count, service->drain_ms, SLICE_ARG(service->sticky_cookie),
                  SLICE_ARG(service->sticky_other_cookie), (void *)service->tls,
                  (void *)service->check_tls, service->watch->type,
                  service->watch->request_ms);
    for (uint32_t i = 0; i < service->endpoint_count; i++)
        buffer_printf(out, " %.*s %u %p", SLICE_ARG(service->endpoints[i].key),
                      service->endpoints[i].weight,
                      (void *)service->endpoints[i].health_state);
    for (uint32_t tier = 0; tier < set->tier_count; tier++) {
        buffer_printf(out, " tier %u:", set->tiers[tier].ring.count);
        for (uint32_t i = set->tiers[tier].begin; i < set->tiers[tier].end; i++)
            buffer_printf(out, " %u", set->members[i].index);
    }
}

static void describe(const struct runtime_config *runtime, struct buffer *out)
{
    struct service_cursor services = runtime_config_services(runtime);
    const struct target_service *service;

    buffer_printf(out, "%u", runtime_config_service_count(runtime));
    while ((service = service_cursor_next(&services)) != NULL) {
        assert_ptr_equal(runtime_config_service_of(runtime, service->handle), service);
        describe_service(service, out);
        if (service->in_region != NULL)
            describe_service(service->in_region, out);
    }
    assert_null(runtime_config_service_at(runtime, runtime_config_service_count(runtime)));
    buffer_append_byte(out, '\0');
}

#define PICK(rng, array) (array)[rng_below(rng, COUNT_OF(array))]

static const char *const service_names[] = {"a", "b", "c", "d", "e", "f"};

static void change_service(struct rng *rng)
{
    static const char *const sources[] = {
        ENDPOINT, "dns: [{name: one.test, port: 80}]",
        "dns: [{name: one.test, port: 80, region: us}, {name: two.test, port: 80}]",
        ("endpoints: [{name: a, address: \"10.0.0.1:80\", region: us}, "
         "{name: b, address: \"10.0.0.2:80\", region: eu, zone: x}, "
         "{name: c, address: \"10.0.0.3:80\", region: eu}, "
         "{name: d, address: \"10.0.0.4:80\", region: ap}]")};
    static const char *const settings[] = {"drain: 1s",
                                           "sticky: {cookie: at}",
                                           "sticky: {cookie: at}",
                                           "sticky: {cookie: other}",
                                           "tls: {}",
                                           "health: {type: https}",
                                           "locality: strict",
                                           "balance: hash, hash: {by: path}"};
    char spec[512];

    snprintf(spec, sizeof spec, "%s, %s", PICK(rng, sources), PICK(rng, settings));
    put("Service", PICK(rng, service_names), spec);
}

static void change_route(struct rng *rng)
{
    static const char *const names[] = {"r1", "r2", "r3", "r4"};
    static const char *const others[][2] = {{"fallback: {service: ", "}"},
                                            {"mirror: {service: ", "}"},
                                            {"auth: {forward: {service: ", "}}"}};
    const char *name = PICK(rng, names);
    const char *const *other = PICK(rng, others);
    char spec[256];

    snprintf(spec, sizeof spec, "match: {path: {prefix: /%s}}, service: %s, %s%s%s", name,
             PICK(rng, service_names), other[0], PICK(rng, service_names), other[1]);
    if (rng_below(rng, 3) == 0)
        catalog_delete(&world.catalog, KIND_ROUTE, slice_from_string(name));
    else
        put("Route", name, spec);
}

static void change_surroundings(struct rng *rng)
{
    static const char *const regions[] = {"failover: [us, ap]", "failover: [ap, us]"};
    static const char *const clusters[] = {
        "defaults: {timeout: 3s}", "defaults: {service: {locality: none, drain: 5s}}",
        "defaults: {service: {tls: {}}}"};

    switch (rng_below(rng, 5)) {
    case 0:
        put("Region", "eu", PICK(rng, regions));
        break;
    case 1:
        put("Cluster", "cluster", PICK(rng, clusters));
        break;
    case 2:
        world.options.node_region = rng_below(rng, 2) == 0 ? SLICE("eu") : SLICE("us");
        break;
    case 3:
        world.options.node_zone = rng_below(rng, 2) == 0 ? SLICE("x") : SLICE("y");
        break;
    default:
        world.tls_version++;
    }
}

static void change_something(struct rng *rng)
{
    const uint64_t kind = rng_below(rng, 10);

    if (kind < 4)
        change_service(rng);
    else if (kind < 6)
        change_route(rng);
    else if (kind < 7)
        catalog_delete(&world.catalog, KIND_SERVICE,
                       slice_from_string(PICK(rng, service_names)));
    else if (kind < 9)
        resolve(rng_below(rng, 2) == 0 ? "one.test" : "two.test",
                (unsigned)rng_below(rng, 3), (unsigned)rng_below(rng, 4));
    else
        change_surroundings(rng);
}

/* Some steps leave a Route without its Service. Both compiles must then fail. */
static void random_changes_give_the_result_of_a_full_compile(void **state)
{
    unsigned compared = 0, failed = 0;
    struct rng rng;

    (void)state;
    rng_init(&rng, 1);
    for (unsigned step = 0; step < 2000; step++) {
        for (uint64_t left = 1 + rng_below(&rng, 3); left > 0; left--)
            change_something(&rng);
        struct runtime_config *full = compile_from(NULL);
        if (full == NULL) {
            assert_null(compile_from(world.runtime));
            failed++;
            continue;
        }
        struct buffer expected, actual;
        buffer_init(&expected, 0);
        buffer_init(&actual, 0);
        advance();
        describe(full, &expected);
        describe(world.runtime, &actual);
        assert_string_equal(actual.data, expected.data);
        buffer_deinit(&expected);
        buffer_deinit(&actual);
        runtime_config_unref(full);
        compared++;
    }
    assert_true(compared > 200 && failed > 0);
}

#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)

int main(void)
{
    const struct CMUnitTest tests[] = {
        TEST(a_changed_service_is_rebuilt_alone_and_keeps_its_handle),
        TEST(a_dns_result_rebuilds_the_services_that_list_its_name),
        TEST(a_new_tls_context_rebuilds_the_services_that_use_it),
        TEST(only_the_second_user_of_a_cookie_name_rebuilds_the_first),
        TEST(a_third_route_does_not_rebuild_its_service),
        TEST(gateways_are_shared_until_one_changes),
        TEST(random_changes_give_the_result_of_a_full_compile),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
