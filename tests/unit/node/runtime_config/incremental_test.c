/* Incremental compilation: after random changes, the result equals a full compile, and a
 * change rebuilds only its dependents. The program has its own copy of the two files with
 * injected bugs. GW_SEEDS sets the number of random runs. */
#define GW_PLANTS
#include "node/runtime_config/objects/route_index.c" /* NOLINT(bugprone-suspicious-include) */
#include "node/runtime_config/routes/route_changes.c" /* NOLINT(bugprone-suspicious-include) */

#include "base/rng.h"
#include "model/value/value.h"
#include "node/runtime_config/request_path.h"
#include "tests/unit/node/runtime_config/config_dump.h"

#include <stdio.h>
#include <sys/wait.h>
#include <unistd.h>

#include <setjmp.h>
#include <stdarg.h>
#include <stddef.h>
#include <stdint.h>

#include <cmocka.h>

#define NAMES      4u /* of each kind but Route */
#define ROUTES     10u
#define STEPS      150u
#define KEPT       4u /* old runtime configs */
#define REQUESTS   12u
#define COUNT(all) (sizeof(all) / sizeof *(all))

/* The inputs of a compile. */
struct world {
    struct rng rng;
    struct catalog catalog;
    struct compile_options options;
    struct compile_files files;
    struct discovered *discovered;
    unsigned file_versions[NAMES]; /* 0: the file cannot be read */
    char content[64];
};

/* ---- files and secrets ---- */

/* The content is valid as a body, a header value and a list of addresses. */
static enum result read_file(void *owner, struct slice path, struct slice *ret_content,
                             struct error *err)
{
    struct world *world = owner;
    const unsigned version = world->file_versions[path.data[path.size - 1] - '0'];

    if (version == 0)
        return error_set(err, GW_NOT_FOUND, "cannot read '%.*s'", SLICE_ARG(path));
    snprintf(world->content, sizeof world->content, "10.1.0.%u", version);
    *ret_content = slice_from_string(world->content);
    return GW_OK;
}

static enum result open_blob(void *owner, const struct resource *resource, const char *path,
                             const struct blob *blob, struct slice *ret_content,
                             struct error *err)
{
    const struct world *world = owner;

    (void)resource;
    (void)path;
    if (blob->form == BLOB_NODE_FILE)
        return read_file(owner, blob->value, ret_content, err);
    *ret_content = SLICE("token");
    return world->files.key_version % 2 == 0 ? GW_OK
                                             : error_set(err, GW_INVALID, "wrong key");
}

static void world_init(struct world *world, uint64_t seed)
{
    *world = (struct world){.files = {.owner = world, .read = read_file, .open = open_blob},
                            .discovered = discovered_new(),
                            .file_versions = {1, 1, 1, 1}};
    rng_init(&world->rng, seed);
    catalog_init(&world->catalog);
    world->options = (struct compile_options){.node_name = SLICE("eu-1"),
                                              .node_region = SLICE("eu"),
                                              .node_zone = SLICE("a"),
                                              .health_state = health_state_new(),
                                              .files = &world->files};
}

/* Returns whether every health state slot was released. */
static bool world_deinit(struct world *world)
{
    const bool is_clean = health_slot_count(world->options.health_state) == 0;

    health_state_free(world->options.health_state);
    discovered_unref(world->discovered);
    catalog_deinit(&world->catalog);
    return is_clean;
}

/* NULL: the compile failed. */
static struct runtime_config *compile_world(struct world *world,
                                            const struct runtime_config *previous)
{
    struct runtime_config *runtime = NULL;
    struct error err = ERROR_NONE;

    world->options.previous = previous;
    world->options.discovered = world->discovered;
    runtime_config_compile(&world->catalog, &world->options, &runtime, &err);
    return runtime;
}

static void put(struct world *world, enum kind kind, const char *name, const char *spec)
{
    struct diagnostics diagnostics;
    struct arena arena;

    diagnostics_init(&diagnostics);
    arena_init(&arena, 0, 0);
    const struct slice text = arena_printf(
        &arena, "{apiVersion: gw/v1, kind: %s, metadata: {name: %s}, spec: {%s}}",
        kind_name(kind), name, spec);
    const struct value *roots = yaml_read(&arena, SLICE("test"), text, &diagnostics);
    struct resource *resource =
        roots == NULL ? NULL
                      : resource_decode(roots->first, SLICE("test"), 0, &diagnostics);
    if (resource == NULL)
        fail_msg("%s: %.*s", text.data, SLICE_ARG(diagnostics_first(&diagnostics)));
    resource->mod_revision = ++world->options.revision;
    assert_true(catalog_put(&world->catalog, resource));
    resource_unref(resource);
    arena_deinit(&arena);
    diagnostics_deinit(&diagnostics);
}

/* ---- random changes ---- */

/* A spec is a list of parts, and a part has alternatives separated by '|'. One of them is
 * chosen, and may be empty. Each '#' becomes a digit below NAMES. */
static const char *const route_parts[] = {
    "match: {hosts: [h#.test], path: {prefix: /p#}}|match: {hosts: [h#.test]}|"
    "match: {hosts: ['*.test'], path: {exact: /p#/x}, methods: [POST]}|"
    "match: {path: {regex: '^/p#/[a-z]+$'}}|match: {path: {prefix: '/p#/a%3Ab'}}|"
    "match: {listeners: [l#], path: {prefix: /p#}}|match: {listeners: [l#, l#]}|"
    "match: {hosts: [h#.test.], headers: [{name: x-tenant, exact: t#}]}",
    "service: s#|service: s#, rewrite: {host: h#.test}|service: s#, mirror: {service: "
    "s#}|service: s#, fallback: {service: s#}|"
    "split: [{service: s0, weight: 1#}, {service: s1, weight: 5}]|"
    "service: s#, fallback: {respond: {status: 503, body: {nodeFile: /srv/f#}}}|"
    "respond: {status: 200, body: {nodeFile: /srv/f#}}|respond: {status: 20#}|"
    "respond: {status: 200, body: {nodeFile: /srv/f#}}|redirect: {host: h#.test}",
    "||policies: [p#]|policies: [p0, p1]|policies: [p3, p2]",
    "||priority: #",
    "||||||||||bulkhead: {inFlight: 1#}|maintenance: {enabled: true}",
    NULL};

static const char *const policy_parts[] = {
    "||timeout: 1#s|idle: 60s|importance: high|bodyBytes: 1#KiB|retry: {max: #}",
    "||||auth: {apiKey: {header: x-key#, query: key#}}|"
    "auth: {forward: {service: s#, take: [x-user#]}}|"
    "auth: {jwt: {jwks: j#, audience: [a], claimsToHeaders: {email: x-mail#}}}",
    "|||authorize: {default: allow, rules: [{effect: deny, paths: [/p#]}]}",
    "||||addresses: {allow: [10.0.0.#/32]}|addresses: {denyList: {nodeFile: /srv/f#}}",
    "||||headers: {request: {set: {x-a: v#}}, response: {add: {x-b: '${route}'}}}|"
    "headers: {request: {set: {x-token#: {nodeFile: /srv/f#}}}}|"
    "headers: {request: {set: {x-token: {sealed: SEALED}}}}",
    "||||rateLimit: {rate: 1#/s, key: route, scope: node}|rateLimit: {rate: 1#/s, scope: "
    "cluster}|"
    "inFlight: {max: 1#}|ban: {after: 1#, window: 1m}",
    "||||||cors: {origins: ['https://h#.test']}|compress: {level: 3}|anomaly: {}|"
    "accessLog: {sample: 1#%}",
    NULL};

static const char *const listener_parts[] = {
    "bind: '127.0.0.1:808#'",
    "|||mode: tcp, service: s#|mode: tls-passthrough|httpsRedirects: [{hosts: [h#.test]}]",
    "|||policies: [p#]|mandatoryPolicies: [p#]|limits: {bodyBytes: 1#MiB}",
    "|||regions: [us]", NULL};

static const char *const service_parts[] = {
    "endpoints: [{name: a, address: '10.0.0.1:80#'}]|dns: [{name: d#.test, port: 80}]|"
    "endpoints: [{name: a, address: '10.0.0.1:80', region: eu}, "
    "{name: b, address: '10.0.1.#:80', region: us, weight: 1#}]",
    "||locality: strict", "||sticky: {cookie: c}", NULL};

static const char *const consumer_parts[] = {
    "jwtSubjects: [\"https://id.test\\u007cu#\"]", "|groups: [g#]",
    "||disabled: true|failClosedAfter: 5s",
    "||importance: high|quota: {limit: 1#, per: day}", NULL};

static const char *const jwks_parts[] = {
    "issuer: 'https://i#.test', keys: {nodeFile: /srv/f#}", NULL};

static const char *const cluster_parts[] = {
    "|defaults: {timeout: 1#s}|defaults: {policies: [p#]}|"
    "defaults: {service: {health: {interval: 1#s}}}",
    "|telemetry: {accessLog: {redact: [header.x-key#]}}", NULL};

static unsigned below(struct world *world, size_t bound)
{
    return (unsigned)rng_below(&world->rng, bound);
}

/* Appends one alternative of `part`. */
static void append_choice(struct world *world, struct buffer *out, const char *part)
{
    size_t count = 1;

    for (const char *at = part; *at != '\0'; at++)
        count += *at == '|';
    for (unsigned skip = below(world, count); skip > 0; skip--)
        part = strchr(part, '|') + 1;
    if (out->size > 0 && *part != '|' && *part != '\0')
        buffer_append_slice(out, SLICE(", "));
    for (; *part != '|' && *part != '\0'; part++)
        buffer_append_byte(out, *part == '#' ? (char)('0' + below(world, NAMES)) : *part);
}

static void put_random(struct world *world, enum kind kind, const char *name,
                       const char *const *parts)
{
    struct buffer spec;

    buffer_init(&spec, 0);
    for (; *parts != NULL; parts++)
        append_choice(world, &spec, *parts);
    if (kind == KIND_ROUTE && below(world, 3) == 0)
        for (parts = policy_parts; *parts != NULL; parts++)
            append_choice(world, &spec, *parts);
    buffer_append_byte(&spec, '\0');
    put(world, kind, name, spec.data);
    buffer_deinit(&spec);
}

static void change_resource(struct world *world)
{
    static const struct {
        enum kind kind;
        char letter;
        const char *const *parts;
    } kinds[] = {{KIND_ROUTE, 'r', route_parts},     {KIND_ROUTE, 'r', route_parts},
                 {KIND_ROUTE, 'r', route_parts},     {KIND_POLICY, 'p', policy_parts},
                 {KIND_POLICY, 'p', policy_parts},   {KIND_LISTENER, 'l', listener_parts},
                 {KIND_SERVICE, 's', service_parts}, {KIND_CONSUMER, 'c', consumer_parts},
                 {KIND_JWKS, 'j', jwks_parts}};
    const unsigned at = below(world, COUNT(kinds));
    const enum kind kind = kinds[at].kind;
    const char name[] = {kinds[at].letter,
                         (char)('0' + below(world, kind == KIND_ROUTE ? ROUTES : NAMES)),
                         '\0'};

    if (below(world, 4) == 0)
        catalog_delete(&world->catalog, kind, slice_from_string(name));
    else
        put_random(world, kind, name, kinds[at].parts);
}

static void change_dns(struct world *world)
{
    struct discovered_address addresses[] = {{"10.2.0.1", .weight = 1},
                                             {"10.2.0.2", .weight = 1}};
    struct discovered *next = discovered_clone(world->discovered);
    char name[16];

    snprintf(name, sizeof name, "d%u.test", below(world, NAMES));
    assert_true(
        discovered_put(next, slice_from_string(name), false, addresses, below(world, 3)));
    discovered_unref(world->discovered);
    world->discovered = next;
}

static void change_something(struct world *world)
{
    switch (below(world, 32)) {
    case 0:
        put_random(world, KIND_CLUSTER, "test", cluster_parts);
        break;
    case 1:
        world->files.key_version++;
        break;
    case 2:
        world->options.node_region = below(world, 2) == 0 ? SLICE("eu") : SLICE("us");
        break;
    case 3:
        world->options.no_quorum_ms = below(world, 2) * 10000u;
        break;
    case 4:
    case 5:
        change_dns(world);
        break;
    case 6:
    case 7:
        world->file_versions[below(world, NAMES)] = below(world, 3);
        break;
    default:
        change_resource(world);
    }
}

/* A compile fails while a Route or a Listener names a Service that does not exist. */
static void add_missing_services(struct world *world)
{
    for (char name[] = "s0"; name[1] < (char)('0' + NAMES); name[1]++)
        if (catalog_get(&world->catalog, KIND_SERVICE, slice_from_string(name)) == NULL)
            put_random(world, KIND_SERVICE, name, service_parts);
}

/* ---- comparing ---- */

static void dump_credential(struct buffer *out, const struct runtime_config *runtime,
                            struct slice subject)
{
    const struct credential *credential =
        consumers_find(lookup_consumers(runtime), CREDENTIAL_SUBJECT, subject, 1);

    if (credential == NULL)
        return;
    TEXT(credential->consumer->name);
    TEXT(credential->consumer->group_list);
    NUMBER(credential->consumer->is_disabled);
}

static void dump_request(struct buffer *out, const struct runtime_config *runtime,
                         struct rng *rng, struct arena *arena)
{
    static const char *const endings[] = {"",        "/x",     "/a:b", "/a%3Ab",
                                          "/..;/p0", "/a%2Fb", "//x"};
    const unsigned number = (unsigned)rng_below(rng, NAMES);
    struct http_header headers[1];
    struct http_message message;
    struct match_state state = {0};
    uint32_t allowed = 0;

    message_init(&message, headers, 1);
    message.method = rng_chance(rng, 500) ? HTTP_METHOD_GET : HTTP_METHOD_POST;
    message.method_name = http_method_name(message.method);
    message_add(&message, SLICE("x-tenant"), arena_printf(arena, "t%u", number));
    struct route_query query = {.message = &message, .state = &state};
    query.listener = runtime_config_listener_named(
        runtime, arena_printf(arena, "l%u", (unsigned)rng_below(rng, NAMES)));
    query.host = arena_printf(arena, "h%u.test", (unsigned)rng_below(rng, NAMES));
    const char *ending = endings[rng_below(rng, COUNT(endings))];
    NUMBER(request_path_parse(
        &query, arena_printf(arena, "/p%u%s", (unsigned)rng_below(rng, NAMES), ending),
        arena));
    const struct plan *plan = runtime_config_plan(runtime, &query, &allowed);
    NUMBER(allowed);
    if (plan != NULL) {
        NUMBER(request_path_check(runtime, &query, plan, arena));
        dump_plan(out, runtime, plan);
    }
    plan = runtime_config_plan_of_name(runtime, query.listener, query.host);
    if (plan != NULL)
        dump_plan(out, runtime, plan);
    NUMBER(runtime_config_has_allowed(runtime, (const uint8_t[]){10, 0, 0, (uint8_t)number},
                                      false));
    TEXT(lookup_key_set(runtime, arena_printf(arena, "j%u", number))->issuer);
    dump_credential(out, runtime, arena_printf(arena, "https://id.test|u%u", number));
    buffer_append_byte(out, '\n');
}

/* Replaces `out` with the config's contents and its results for the requests of `seed`. */
static void observe(struct buffer *out, const struct runtime_config *runtime, uint64_t seed)
{
    struct arena arena;
    struct rng rng;

    buffer_reset(out);
    if (runtime == NULL)
        return;
    config_dump(out, runtime);
    rng_init(&rng, seed);
    arena_init(&arena, 0, 0);
    for (unsigned i = 0; i < REQUESTS; i++)
        dump_request(out, runtime, &rng, &arena);
    arena_deinit(&arena);
}

static bool is_same_text(const char *what, struct slice got, struct slice wanted)
{
    struct slice got_line = SLICE(""), wanted_line = SLICE("");

    if (slice_equal(got, wanted))
        return true;
    while (slice_next(&got, '\n', &got_line) && slice_next(&wanted, '\n', &wanted_line) &&
           slice_equal(got_line, wanted_line))
        continue;
    if (getenv("GW_PLANT") == NULL)
        fprintf(stderr, "%s:\n%.*s\nexpected:\n%.*s\n", what, SLICE_ARG(got_line),
                SLICE_ARG(wanted_line));
    return false;
}

struct run {
    struct world world;
    struct runtime_config *current;
    struct kept {
        struct runtime_config *runtime;
        struct buffer text; /* as observed when it was new */
        uint64_t seed;
    } kept[KEPT];
    struct buffer got, wanted;
    unsigned failed_compiles;
};

/* Later compiles must not have changed an old runtime config. */
static bool release_kept(struct run *run, struct kept *kept)
{
    observe(&run->got, kept->runtime, kept->seed);
    runtime_config_unref(kept->runtime);
    kept->runtime = NULL;
    return is_same_text("an old revision", buffer_slice(&run->got),
                        buffer_slice(&kept->text));
}

static bool run_step(struct run *run)
{
    struct world *world = &run->world;
    const uint64_t seed = rng_next(&world->rng);

    for (unsigned count = 1 + below(world, 3); count > 0; count--)
        change_something(world);
    struct runtime_config *next = compile_world(world, run->current);
    struct runtime_config *full = compile_world(world, NULL);
    observe(&run->got, next, seed);
    observe(&run->wanted, full, seed);
    runtime_config_unref(full);
    bool is_correct = is_same_text("the incremental result", buffer_slice(&run->got),
                                   buffer_slice(&run->wanted));
    if (next == NULL) {
        run->failed_compiles++;
        add_missing_services(world);
        return is_correct;
    }
    struct kept *kept = &run->kept[below(world, KEPT)];
    is_correct &= release_kept(run, kept);
    kept->runtime = runtime_config_ref(next);
    kept->seed = seed;
    observe(&kept->text, next, seed);
    runtime_config_unref(run->current);
    run->current = next;
    return is_correct;
}

static bool run_seed(uint64_t seed, unsigned *failed_compiles)
{
    struct run run = {0};
    bool is_correct = true;

    world_init(&run.world, seed);
    buffer_init(&run.got, 0);
    buffer_init(&run.wanted, 0);
    for (unsigned i = 0; i < KEPT; i++)
        buffer_init(&run.kept[i].text, 0);
    add_missing_services(&run.world);
    for (unsigned step = 0; is_correct && step < STEPS; step++)
        is_correct = run_step(&run);
    runtime_config_unref(run.current);
    for (unsigned i = 0; i < KEPT; i++) {
        is_correct &= release_kept(&run, &run.kept[i]);
        buffer_deinit(&run.kept[i].text);
    }
    buffer_deinit(&run.got);
    buffer_deinit(&run.wanted);
    *failed_compiles += run.failed_compiles;
    return world_deinit(&run.world) && is_correct;
}

#define SEEDS 10u

/* A process reads GW_PLANT once, so each bug gets a child, and this test runs first. */
static void injected_bugs_are_found(void **state)
{
    static const char *const bugs[] = {
        "index_changes_previous",    "notes_stay",
        "route_breakers_stay",       "listener_policy_is_missed",
        "route_policy_is_missed",    "class_change_is_missed",
        "listener_number_is_missed", "file_change_is_missed",
        "key_change_is_missed"};

    (void)state;
    for (size_t i = 0; i < COUNT(bugs); i++) {
        const pid_t child = fork();
        unsigned failed_compiles = 0;
        int status;
        if (child == 0) {
            setenv("CMOCKA_TEST_ABORT", "1", 1); /* or the child would run the next test */
            setenv("GW_PLANT", bugs[i], 1);
            for (uint64_t seed = 1; seed <= SEEDS; seed++)
                if (!run_seed(seed, &failed_compiles))
                    _exit(0);
            _exit(1);
        }
        assert_int_equal(waitpid(child, &status, 0), child);
        if (status != 0)
            fail_msg("the injected bug '%s' was not found: status %d", bugs[i], status);
    }
}

static void incremental_result_equals_a_full_compile(void **state)
{
    const char *setting = getenv("GW_SEEDS");
    const uint64_t seeds = setting == NULL ? SEEDS : strtoull(setting, NULL, 10);
    unsigned failed_compiles = 0;

    (void)state;
    for (uint64_t seed = 1; seed <= seeds; seed++)
        if (!run_seed(seed, &failed_compiles))
            fail_msg("seed %llu", (unsigned long long)seed);
    assert_in_range(failed_compiles, 1, seeds * STEPS / 4);
}

/* ---- what is shared ---- */

#define ENDPOINT(port) "endpoints: [{name: a, address: '10.0.0.1:" #port "'}]"
#define RULES          "authorize: {default: allow, rules: [{effect: deny, paths: [/admin]}]}"

static struct runtime_config *compile_shop(struct world *world)
{
    world_init(world, 0);
    put(world, KIND_LISTENER, "l1", "bind: '127.0.0.1:8080'");
    put(world, KIND_SERVICE, "s0", ENDPOINT(80));
    put(world, KIND_SERVICE, "s1", ENDPOINT(80));
    put(world, KIND_POLICY, "p0", RULES ", rateLimit: {rate: 5/s, key: route}");
    put(world, KIND_POLICY, "p1", "addresses: {denyList: {nodeFile: /srv/f0}}");
    put(world, KIND_ROUTE, "a", "match: {hosts: [a]}, service: s0, policies: [p0]");
    put(world, KIND_ROUTE, "b", "match: {hosts: [b]}, service: s0, policies: [p0]");
    put(world, KIND_ROUTE, "c",
        "match: {hosts: [c]}, service: s0, policies: [p1, p0], inFlight: {max: 3}");
    put(world, KIND_ROUTE, "d", "match: {hosts: [d], listeners: [l1]}, service: s1");
    struct runtime_config *runtime = compile_world(world, NULL);
    assert_non_null(runtime);
    return runtime;
}

/* Compiles the next revision. `names` has a letter for each Route that must be new. */
static void assert_rebuilt(struct world *world, struct runtime_config **runtime,
                           const char *names)
{
    struct runtime_config *next = compile_world(world, *runtime);
    char rebuilt[8] = "";

    assert_non_null(next);
    for (const char *name = "abcde"; *name != '\0'; name++)
        if (routes_find(next, slice_of(name, 1)) !=
            routes_find(*runtime, slice_of(name, 1)))
            rebuilt[strlen(rebuilt)] = *name;
    assert_string_equal(rebuilt, names);
    runtime_config_unref(*runtime);
    *runtime = next;
}

static void a_change_rebuilds_only_its_dependents(void **state)
{
    struct world world;
    struct runtime_config *runtime = compile_shop(&world);

    (void)state;
    put(&world, KIND_SERVICE, "s0", ENDPOINT(81));
    put(&world, KIND_CONSUMER, "ann", "groups: [staff], importance: high");
    put(&world, KIND_LISTENER, "l1", "bind: '127.0.0.1:8081'");
    put(&world, KIND_LISTENER, "l2", "bind: '127.0.0.1:8082', mode: tls-passthrough");
    put(&world, KIND_POLICY, "unused", "timeout: 1s");
    put(&world, KIND_CLUSTER, "test", "reasonHeader: false");
    assert_rebuilt(&world, &runtime, "");
    put(&world, KIND_ROUTE, "a", "match: {hosts: [other]}, service: s0, policies: [p0]");
    assert_rebuilt(&world, &runtime, "a");
    put(&world, KIND_POLICY, "p0", RULES);
    assert_rebuilt(&world, &runtime, "abc");
    world.file_versions[0]++;
    assert_rebuilt(&world, &runtime, "c");
    put(&world, KIND_LISTENER, "l0", "bind: '127.0.0.1:8083'");
    assert_rebuilt(&world, &runtime, "d");
    put(&world, KIND_ROUTE, "e", "match: {hosts: [e]}, service: s1");
    assert_rebuilt(&world, &runtime, "de");
    put(&world, KIND_LISTENER, "l1", "bind: '127.0.0.1:8081', policies: [p1]");
    assert_rebuilt(&world, &runtime, "abcde");
    runtime_config_unref(runtime);
    assert_true(world_deinit(&world));
}

static const struct plan_policy *policy_of(const struct runtime_config *runtime,
                                           const char *route)
{
    return runtime_config_route_plan(runtime, slice_from_string(route))->policy;
}

static void a_shared_policy_is_compiled_once(void **state)
{
    struct world world;
    struct runtime_config *runtime = compile_shop(&world);
    const struct plan_policy *combined = policy_of(runtime, "c");
    const struct authorize_rule_plan *rules = combined->auth->authorize->rules;
    const struct addresses_plan *deny_list = combined->addresses[0];

    (void)state;
    assert_ptr_equal(policy_of(runtime, "a"), policy_of(runtime, "b"));
    assert_ptr_equal(policy_of(runtime, "a")->auth->authorize->rules, rules);
    /* The only user of a Policy changes. Limits of its own are counted under its name. */
    put(&world, KIND_ROUTE, "c",
        "match: {hosts: [c]}, service: s0, policies: [p1], inFlight: {max: 3}");
    put(&world, KIND_ROUTE, "b",
        "match: {hosts: [b]}, service: s0, policies: [p0], inFlight: {max: 3}");
    assert_rebuilt(&world, &runtime, "bc");
    assert_ptr_equal(policy_of(runtime, "c")->addresses[0], deny_list);
    assert_ptr_equal(policy_of(runtime, "b")->auth->authorize->rules, rules);
    assert_int_not_equal(policy_of(runtime, "b")->in_flight->who.id,
                         policy_of(runtime, "c")->in_flight->who.id);
    runtime_config_unref(runtime);
    assert_true(world_deinit(&world));
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(injected_bugs_are_found),
        cmocka_unit_test(incremental_result_equals_a_full_compile),
        cmocka_unit_test(a_change_rebuilds_only_its_dependents),
        cmocka_unit_test(a_shared_policy_is_compiled_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
