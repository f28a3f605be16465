/* Breakers that depend on each other: Services, their routes and endpoints, and the
 * region's path. Three nodes, their arbiter and the verdict rate, in simulated time.
 *
 * Services are named "sN", their endpoints "sN/M" and their routes "sN:M". */
#include "base/rng.h"
#include "base/table.h"
#include "resilience/breaker/arbiter.h"
#include "resilience/breaker/egress_breaker.h"
#include "resilience/breaker/observer_internal.h"
#include "tests/unit/resilience/tag_hooks.h"
#include "tests/unit/spec.h"

#include <stdio.h>
#include <stdlib.h>

#define NODES     3
#define STEP_MS   50
#define SERVICES  10
#define ENDPOINTS 600
#define ROUTES    3

struct key {
    char text[32];
    struct slice name, key;
    unsigned service;
    bool is_service, is_deleted;
    bool is_dead;           /* endpoint: it refuses connections */
    bool has_bad_check;     /* endpoint: its check fails without a connection failure */
    unsigned error_percent; /* route or Service: of its requests */
    unsigned per_step;      /* route or Service: requests to each node */
    uint64_t refused_ms;    /* of the last refused request of this route or Service */
    struct breaker record;
    struct tag tags[NODES];
};

struct service {
    struct key *own, *endpoints[ENDPOINTS], *routes[ROUTES];
};

static struct world {
    struct breaker_rules rules, path_rules;
    enum observer_check check;
    unsigned service_count;
    struct service services[SERVICES];
    struct key *path;
    struct table keys; /* by name; owned */
    struct observer *observers[NODES];
    size_t numbers[NODES];
    struct arbiter *arbiter;
    struct observer_time time;
    struct rng rng;
    uint64_t index, sent;
} world;

static struct key *find(struct slice name)
{
    const size_t at = slice_find_byte(name, '@');
    struct key *key =
        table_get(&world.keys, at == SIZE_MAX ? name : slice_sub(name, 0, at));

    return key == NULL || key->is_deleted ? NULL : key;
}

static struct key *add_key(unsigned service, const char *name)
{
    struct key *key = calloc(1, sizeof *key);

    assert_non_null(key);
    key->key =
        slice_of(key->text, (size_t)snprintf(key->text, sizeof key->text, "%s@eu", name));
    key->name = slice_sub(key->key, 0, strlen(name));
    key->service = service;
    for (size_t i = 0; i < NODES; i++)
        key->tags[i] = (struct tag){.key = key, .word.share = GW_SHARE_ALL};
    assert_true(table_put(&world.keys, key->name, key));
    return key;
}

/* ---- hooks ---- */

static bool hook_service(void *owner, struct slice name, struct observer_service *ret)
{
    (void)owner;
    *ret = (struct observer_service){.rules = &world.rules,
                                     .request_ms = 60000,
                                     .check = world.check,
                                     .has_series = true};
    return find(name) != NULL;
}

static bool hook_path(void *owner, struct observer_service *ret)
{
    (void)owner;
    *ret = (struct observer_service){.rules = &world.path_rules,
                                     .check = OBSERVER_CHECK_CONNECT};
    return true;
}

static void *hook_open(void *owner, struct slice name)
{
    return &find(name)->tags[*(size_t *)owner];
}

static void hook_close(void *owner, void *tag)
{
    (void)owner;
    ((struct tag *)tag)->probe.number = 0;
}

static bool rules_of(void *owner, struct slice key, struct breaker_rules *ret_rules)
{
    (void)owner;
    *ret_rules = egress_breaker_is_key(key) ? world.path_rules : world.rules;
    return find(key) != NULL;
}

/* ---- requests and checks ---- */

static void end_probe(size_t node, struct key *key, enum observer_outcome outcome,
                      uint64_t client)
{
    const uint64_t number = key->tags[node].probe.number;

    key->tags[node].probe.number = 0;
    observer_probed(world.observers[node], key->name, number, outcome, client, &world.time);
}

static bool admit(struct tag *tag, uint64_t client, bool *ret_is_trial)
{
    if (tag->word.share == GW_SHARE_ALL)
        return true;
    tag->asked_ms = world.time.now_ms;
    *ret_is_trial =
        tag->probe.number != 0 && tag->probe.call_ms != 0 && client != tag->probe.barred;
    return *ret_is_trial || tag->word.share > 0;
}

/* `route` is NULL if the Service has only one. Requests go to its first endpoint. */
static void request(size_t node, struct service *service, struct key *route)
{
    struct key *source = route != NULL ? route : service->own;
    const uint64_t client = 1 + rng_below(&world.rng, 20);
    const bool is_dead = service->endpoints[0]->is_dead;
    const bool is_good = !is_dead && rng_below(&world.rng, 100) >= source->error_percent;
    const enum observer_outcome outcome = is_good ? OBSERVER_GOOD : OBSERVER_BAD;
    bool is_trial = false, is_route_trial = false;
    struct observer_outcomes news = {.good = is_good,
                                     .bad = !is_good,
                                     .client = client,
                                     .well = is_good ? client : 0,
                                     .kind = is_dead ? FAILURE_CONNECT : FAILURE_REQUEST};

    if (!admit(&service->own->tags[node], client, &is_trial) ||
        (route != NULL && !admit(&route->tags[node], client, &is_route_trial))) {
        source->refused_ms = world.time.now_ms;
        if (is_trial)
            end_probe(node, service->own, OBSERVER_VOID, client);
        return;
    }
    world.sent++;
    if (route != NULL && !is_dead) {
        news.name = news.route = route->name;
        observer_hear(world.observers[node], &news, &world.time);
    }
    news.name = service->endpoints[0]->name;
    observer_hear(world.observers[node], &news, &world.time);
    if (is_trial)
        end_probe(node, service->own, outcome, client);
    if (is_route_trial)
        end_probe(node, route, is_dead ? OBSERVER_VOID : outcome, client);
}

static enum observer_outcome check(const struct key *endpoint)
{
    return endpoint->is_dead         ? OBSERVER_UNREACHABLE
           : endpoint->has_bad_check ? OBSERVER_BAD
                                     : OBSERVER_GOOD;
}

/* The path is probed at a dead Service, so it stays open. */
static void follow_probe(size_t node, struct key *key)
{
    const struct observer_probe *probe = &key->tags[node].probe;
    const struct key *endpoint = key->is_service || key == world.path
                                     ? world.services[key->service].endpoints[0]
                                     : key;

    if (probe->number != 0 && world.time.now_ms >= probe->call_ms)
        end_probe(node, key, probe->check_ms == 0 ? OBSERVER_VOID : check(endpoint), 0);
}

static void check_regularly(size_t node, const struct key *endpoint)
{
    struct observer *observer = world.observers[node];
    const enum observer_outcome outcome = check(endpoint);

    if (world.time.now_ms % 2000 != 0 || !observer_may_check(observer, endpoint->name))
        return;
    observer_checked(observer, endpoint->name,
                     outcome == OBSERVER_GOOD ? CHECK_WELL : CHECK_FAILS, &world.time);
    if (outcome != OBSERVER_GOOD)
        observer_check_failed(observer, endpoint->name, outcome == OBSERVER_UNREACHABLE);
}

static void serve(size_t node, struct service *service)
{
    for (unsigned k = 0; k < service->own->per_step; k++)
        request(node, service, NULL);
    for (size_t i = 0; i < ROUTES; i++) {
        struct key *route = service->routes[i];
        for (unsigned k = 0; k < route->per_step; k++)
            request(node, service, route);
        follow_probe(node, route);
    }
    follow_probe(node, service->own);
    for (size_t i = 0; i < world.rules.endpoints; i++) {
        follow_probe(node, service->endpoints[i]);
        check_regularly(node, service->endpoints[i]);
    }
}

/* ---- the cluster ---- */

static void publish(struct key *key, enum breaker_outcome outcome)
{
    const struct breaker *record = outcome == BREAKER_GONE ? NULL : &key->record;

    if (outcome == BREAKER_SAME)
        return;
    arbiter_record(world.arbiter, key->key, record);
    for (size_t i = 0; i < NODES; i++)
        observer_record(world.observers[i], key->key, record, &world.time);
}

/* One log entry a step, which is slower than a real cluster. */
static void commit(void)
{
    static struct arbiter_work work;
    struct breaker_input input = {
        .now_ms = world.time.log_ms, .index = ++world.index, .region_nodes = NODES};
    struct table_slot *slot;
    size_t position = 0;

    arbiter_take(world.arbiter, world.time.log_ms, &work);
    for (size_t i = 0; i < work.ask_count; i++)
        observer_asked(world.observers[work.asks[i].node - 1], work.asks[i].key,
                       &world.time);
    for (size_t i = 0; i < work.act_count; i++) {
        const struct slice text = work.acts[i].key;
        struct key *key = table_get(&world.keys, slice_sub(text, 0, text.size - 3));
        input.key = key->key;
        publish(key, breaker_apply(&key->record, &work.acts[i], &input));
    }
    while (work.is_tick && (slot = table_next(&world.keys, &position)) != NULL) {
        struct key *key = slot->value;
        input.key = key->key;
        publish(key, breaker_expire(&key->record, &input));
    }
    arbiter_settle(world.arbiter, world.time.log_ms);
}

static void step(void)
{
    struct message_item items[MESSAGE_ITEMS];

    world.time.now_ms += STEP_MS;
    world.time.boot_ms += STEP_MS;
    world.time.log_ms += STEP_MS;
    for (size_t node = 0; node < NODES; node++) {
        for (size_t i = 0; i < world.service_count; i++)
            serve(node, &world.services[i]);
        follow_probe(node, world.path);
        observer_turn(world.observers[node], &world.time);
        const size_t count = observer_batch(world.observers[node], items, &world.time);
        for (size_t k = 0; k < count; k++)
            arbiter_receive(world.arbiter, &items[k], world.time.log_ms);
    }
    commit();
}

static void run(uint64_t ms)
{
    for (uint64_t i = 0; i < ms / STEP_MS; i++)
        step();
}

static void add_service(unsigned number, unsigned endpoints)
{
    struct service *service = &world.services[number];
    char name[24];

    snprintf(name, sizeof name, "s%u", number);
    service->own = add_key(number, name);
    service->own->is_service = true;
    for (unsigned i = 0; i < endpoints; i++) {
        snprintf(name, sizeof name, "s%u/%u", number, i);
        service->endpoints[i] = add_key(number, name);
    }
    for (unsigned i = 0; i < ROUTES; i++) {
        snprintf(name, sizeof name, "s%u:%u", number, i);
        service->routes[i] = add_key(number, name);
    }
}

static void start(unsigned services, unsigned endpoints, const char *fields)
{
    const struct cluster_spec *cluster = spec_from(&cluster_schema, "");
    struct arbiter_node nodes[NODES];

    world = (struct world){.check = OBSERVER_CHECK_CONNECT,
                           .service_count = services,
                           .time = {1000000, 2000000, 3000000}};
    rng_init(&world.rng, 1);
    table_init(&world.keys);
    rules_of_service(&world.rules, spec_from(&service_schema, fields), &cluster->verdicts,
                     endpoints, 1);
    egress_breaker_rules(&world.path_rules, &cluster->verdicts, services, 1);
    world.path = add_key(0, "_path");
    for (unsigned i = 0; i < services; i++)
        add_service(i, endpoints);
    world.arbiter = arbiter_new(
        &(struct arbiter_options){.rules = rules_of, .rate_per_s = 200, .burst = 2000});
    arbiter_lead(world.arbiter, world.time.log_ms);
    for (size_t i = 0; i < NODES; i++) {
        const struct observer_hooks hooks = {.owner = &world.numbers[i],
                                             .service = hook_service,
                                             .path = hook_path,
                                             .open = hook_open,
                                             .close = hook_close,
                                             .say = hook_say,
                                             .probe = hook_probe,
                                             .asked_ms = hook_asked,
                                             .is_prober = hook_is_prober};
        world.numbers[i] = i;
        world.observers[i] = observer_new(&hooks, i + 1, SLICE("eu"), i);
        observer_led(world.observers[i], 1, 1, &world.time);
        nodes[i] = (struct arbiter_node){i + 1, SLICE("eu"), true};
    }
    arbiter_nodes(world.arbiter, nodes, NODES);
    run(ARBITER_HEARING_MS);
}

static int stop(void **state)
{
    struct table_slot *slot;
    size_t position = 0;

    (void)state;
    for (size_t i = 0; i < NODES; i++)
        observer_free(world.observers[i]);
    arbiter_free(world.arbiter);
    while ((slot = table_next(&world.keys, &position)) != NULL)
        free(slot->value);
    table_deinit(&world.keys);
    return 0;
}

/* Returns for how much of the next `ms` requests of `source` are refused. */
static uint64_t refused_for(const struct key *source, uint64_t ms)
{
    const uint64_t from_ms = world.time.now_ms;

    run(ms);
    return source->refused_ms > from_ms ? source->refused_ms - from_ms : 0;
}

/* ---- routes ---- */

static struct key *route(unsigned number)
{
    return world.services[0].routes[number];
}

/* The first `failing` of two busy routes fail until their breakers are open. */
static void break_routes(unsigned failing)
{
    start(1, 1, "");
    route(0)->per_step = route(1)->per_step = 3;
    run(3000);
    for (unsigned i = 0; i < failing; i++)
        route(i)->error_percent = 100;
    run(20000);
    assert_int_equal(route(0)->record.state, BREAKER_OPEN);
}

static void a_route_gets_a_trickle_until_it_is_healthy(void **state)
{
    (void)state;
    break_routes(1);
    assert_int_equal(route(1)->refused_ms, 0);
    route(1)->per_step = 0;
    world.sent = 0;
    run(60000);
    assert_in_range(world.sent, 30, 90);
    route(0)->error_percent = 0;
    assert_in_range(refused_for(route(0), 15000), 0, 1500);
    assert_int_equal(route(0)->record.state, BREAKER_CLOSED);
}

static void an_idle_route_closes(void **state)
{
    (void)state;
    break_routes(1);
    route(0)->per_step = 0;
    run(12000);
    assert_int_equal(route(0)->record.state, BREAKER_CLOSED);
}

static void a_deleted_route_leaves_nothing(void **state)
{
    struct observer_view view;

    (void)state;
    break_routes(1);
    route(0)->per_step = 0;
    route(0)->is_deleted = true;
    for (size_t i = 0; i < NODES; i++) {
        observer_configured(world.observers[i]);
        assert_int_equal(route(0)->tags[i].word.share, GW_SHARE_ALL);
        assert_false(observer_view(world.observers[i], route(0)->name, &view));
    }
    arbiter_revise(world.arbiter);
    run(15000);
    assert_int_equal(route(0)->record.state, BREAKER_CLOSED);
    assert_int_equal(route(0)->record.lease.epoch, 0);
}

static void a_service_and_its_routes_recover_together(void **state)
{
    (void)state;
    break_routes(2);
    assert_int_equal(world.services[0].own->record.state, BREAKER_OPEN);
    world.sent = 0;
    run(30000);
    assert_in_range(world.sent, 1, 2 * 45);
    route(0)->error_percent = route(1)->error_percent = 0;
    run(1500);
    assert_int_equal(refused_for(route(0), 15000), 0);
    assert_true(route(1)->refused_ms + 15000 <= world.time.now_ms);
    assert_int_equal(world.services[0].own->record.state, BREAKER_CLOSED);
}

static void a_route_that_was_quiet_is_served_while_the_others_fail(void **state)
{
    (void)state;
    break_routes(2);
    assert_int_equal(world.services[0].own->record.state, BREAKER_OPEN);
    route(2)->per_step = 1;
    assert_int_equal(refused_for(route(2), 15000), 0);
    assert_int_equal(world.services[0].own->record.state, BREAKER_CLOSED);
    assert_int_equal(route(0)->record.state, BREAKER_OPEN);
}

static void an_upstream_that_recovers_in_part_is_served(void **state)
{
    (void)state;
    start(1, 1, "");
    struct key *service = world.services[0].own;
    service->per_step = 3;
    service->error_percent = 100;
    run(10000);
    assert_int_equal(service->record.state, BREAKER_OPEN);
    service->error_percent = 75;
    assert_in_range(refused_for(service, 60000), 0, 15000);
}

static struct key *break_service(const char *fields)
{
    start(1, 1, fields);
    struct key *service = world.services[0].own;
    service->per_step = 3;
    service->error_percent = 100;
    run(10000);
    assert_int_equal(service->record.state, BREAKER_OPEN);
    return service;
}

static void hear_success(size_t node)
{
    const struct observer_outcomes news = {
        .name = world.services[0].endpoints[0]->name, .good = 1, .well = 1};

    observer_hear(world.observers[node], &news, &world.time);
}

static void one_success_ends_the_refusals_although_errors_go_on(void **state)
{
    (void)state;
    struct key *service = break_service("");
    const size_t node = service->record.lease.node % NODES; /* not the lease holder */

    assert_true(service->tags[node].word.allows_extra_trials);
    hear_success(node);
    for (unsigned i = 0; i < 10000 / STEP_MS && service->record.state == BREAKER_OPEN;
         i++) {
        step();
        assert_true(service->tags[node].word.share > 0);
    }
    assert_int_equal(service->record.state, BREAKER_RECOVERING);
    run(5000);
    assert_int_equal(service->record.state, BREAKER_OPEN);
}

static void a_set_threshold_allows_no_extra_trials(void **state)
{
    (void)state;
    struct key *service = break_service("breaker: {failureRatio: 50%}");

    hear_success(0);
    step();
    assert_int_equal(service->tags[0].word.share, 0);
    assert_false(service->tags[0].word.allows_extra_trials);
}

static void a_connection_outage_allows_no_extra_trials(void **state)
{
    (void)state;
    struct key *service = break_service("");

    world.services[0].endpoints[0]->is_dead = true;
    run(10000);
    for (size_t i = 0; i < NODES; i++)
        assert_false(service->tags[i].word.allows_extra_trials);
}

static void the_keys_of_failing_routes_are_limited(void **state)
{
    (void)state;
    start(1, 1, "");
    for (unsigned i = ROUTES; i < OBSERVER_ROUTES_MAX + 100; i++) {
        char name[24];
        snprintf(name, sizeof name, "s0:%u", i);
        struct key *key = add_key(0, name);
        key->error_percent = 100;
        request(0, &world.services[0], key);
    }
    assert_in_range(observer_count(world.observers[0]), 1, OBSERVER_ROUTES_MAX + 3);
}

/* ---- the region's path ---- */

static void error_statuses_leave_the_path_closed(void **state)
{
    (void)state;
    start(SERVICES, 1, "");
    for (size_t i = 0; i < SERVICES; i++) {
        world.services[i].own->per_step = 2;
        world.services[i].own->error_percent = 100;
    }
    run(10000);
    assert_int_equal(world.services[SERVICES - 1].own->record.state, BREAKER_OPEN);
    assert_int_equal(world.path->record.index, 0);
}

static void assert_bad_checks_leave_the_path_closed(enum observer_check kind)
{
    start(SERVICES, 1, "");
    world.check = kind;
    for (size_t i = 0; i < SERVICES; i++)
        world.services[i].endpoints[0]->has_bad_check = true;
    run(20000);
    assert_int_equal(world.services[0].endpoints[0]->record.state, BREAKER_OPEN);
    assert_int_equal(world.path->record.index, 0);
}

static void slow_or_failing_health_pages_leave_the_path_closed(void **state)
{
    (void)state;
    assert_bad_checks_leave_the_path_closed(OBSERVER_CHECK_REQUEST);
}

static void dead_health_ports_leave_the_path_closed(void **state)
{
    (void)state;
    assert_bad_checks_leave_the_path_closed(OBSERVER_CHECK_CONNECT);
}

/* Returns the only Service that is still reached. */
static struct service *break_path(const char *fields)
{
    start(SERVICES, 1, fields);
    for (size_t i = 0; i < SERVICES - 1; i++)
        world.services[i].endpoints[0]->is_dead = true;
    run(10000);
    assert_true(breaker_is_out(&world.path->record));
    return &world.services[SERVICES - 1];
}

static void a_broken_path_refuses_no_service_on_old_checks(void **state)
{
    (void)state;
    struct service *service = break_path("");
    for (size_t i = 0; i < NODES; i++) {
        observer_checked(world.observers[i], service->endpoints[0]->name, CHECK_FAILS,
                         &world.time);
        observer_check_failed(world.observers[i], service->endpoints[0]->name, true);
    }
    step();
    service->own->per_step = 1;
    assert_int_equal(refused_for(service->own, 15000), 0);
}

static void a_broken_path_refuses_no_service_whose_health_port_is_dead(void **state)
{
    (void)state;
    struct service *service = break_path("");
    service->endpoints[0]->has_bad_check = true;
    run(10000);
    service->own->per_step = 1;
    assert_int_equal(refused_for(service->own, 15000), 0);
}

static void a_service_on_a_broken_path_is_served_when_it_returns(void **state)
{
    (void)state;
    break_path("");
    struct service *service = &world.services[1];
    service->own->per_step = 1;
    assert_int_equal(refused_for(service->own, 5000), 5000);
    service->endpoints[0]->is_dead = false;
    assert_in_range(refused_for(service->own, 30000), 0, 700);
}

static void a_broken_path_refuses_no_service_without_a_breaker(void **state)
{
    (void)state;
    break_path("breaker: {enabled: false}");
    world.services[1].own->per_step = 1;
    assert_int_equal(refused_for(world.services[1].own, 5000), 0);
}

/* ---- many endpoints ---- */

static void set_dead(bool is_dead)
{
    for (size_t i = 1; i < ENDPOINTS; i++)
        world.services[0].endpoints[i]->is_dead = is_dead;
}

static unsigned count_out(void)
{
    unsigned count = 0;

    for (size_t i = 0; i < ENDPOINTS; i++)
        for (size_t node = 0; node < NODES; node++)
            count += world.services[0].endpoints[i]->tags[node].word.share == 0;
    return count;
}

static void hundreds_of_dead_endpoints_return_at_once(void **state)
{
    (void)state;
    start(1, ENDPOINTS, "");
    world.services[0].own->per_step = 1;
    for (uint64_t outage_ms = 8000; outage_ms < 100000; outage_ms *= 9) {
        set_dead(true);
        run(outage_ms);
        assert_int_equal(count_out(), (ENDPOINTS - 1) * NODES);
        assert_int_equal(world.services[0].endpoints[1]->record.state, BREAKER_OPEN);
        set_dead(false);
        run(1500);
        assert_int_equal(count_out(), 0);
        run(5000);
    }
}

int main(void)
{
#define TEST(name) cmocka_unit_test_teardown(name, stop)
    const struct CMUnitTest tests[] = {
        TEST(a_route_gets_a_trickle_until_it_is_healthy),
        TEST(an_idle_route_closes),
        TEST(a_deleted_route_leaves_nothing),
        TEST(a_service_and_its_routes_recover_together),
        TEST(a_route_that_was_quiet_is_served_while_the_others_fail),
        TEST(an_upstream_that_recovers_in_part_is_served),
        TEST(one_success_ends_the_refusals_although_errors_go_on),
        TEST(a_set_threshold_allows_no_extra_trials),
        TEST(a_connection_outage_allows_no_extra_trials),
        TEST(the_keys_of_failing_routes_are_limited),
        TEST(error_statuses_leave_the_path_closed),
        TEST(slow_or_failing_health_pages_leave_the_path_closed),
        TEST(dead_health_ports_leave_the_path_closed),
        TEST(a_broken_path_refuses_no_service_on_old_checks),
        TEST(a_broken_path_refuses_no_service_whose_health_port_is_dead),
        TEST(a_service_on_a_broken_path_is_served_when_it_returns),
        TEST(a_broken_path_refuses_no_service_without_a_breaker),
        TEST(hundreds_of_dead_endpoints_return_at_once),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
