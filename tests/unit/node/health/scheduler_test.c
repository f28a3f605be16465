/* Periodic health checks and the checks of probes, from a Service's YAML to the wire and
 * into the health state. The health thread's modules and the upstream run on the test's own
 * loop. */
#include "node/health/health_internal.h"

#include "net/tls/tls_upstream.h"
#include "tests/unit/node/compiled.h"
#include "tests/unit/node/proxy/talk.h"

#include <signal.h>

#define NODES 5

/* The second endpoint gets no requests or checks, but it allows the first to be ejected. */
#define SERVICE(name, fields)                                                         \
    OBJECT("Service", name,                                                           \
           "endpoints: [{name: a, address: '127.0.0.1:%u'}, {name: b, address: '127." \
           "0.0.1:1', weight: 0}], " fields)
#define EJECTS_ALL "outlier: {maxEjected: 100%%}, "
#define OFTEN      "interval: 100ms, timeout: 10s"

/* Answers whatever it hears with `status`; 0: it takes no connection up. */
struct upstream {
    int fd;
    uint16_t port;
    unsigned status, visits;
    int visitor;     /* -1: none */
    char heard[512]; /* last */
};

static struct upstream one, two;
static struct health nodes[NODES];
static struct health_state *health_state;
static struct runtime_config *runtime;
static uv_loop_t uv;

static void upstream_open(struct upstream *upstream)
{
    struct error err;

    *upstream = (struct upstream){.status = 200, .visitor = -1};
    assert_int_equal(listener_open_fd(SLICE("127.0.0.1:0"), &upstream->fd, &err), GW_OK);
    upstream->port = port_of(upstream->fd);
}

static void upstream_turn(struct upstream *upstream)
{
    if (upstream->status != 0 && upstream->visitor < 0)
        upstream->visitor = accept(upstream->fd, NULL, NULL);
    if (upstream->visitor < 0)
        return;
    ssize_t got =
        recv(upstream->visitor, upstream->heard, sizeof upstream->heard - 1, MSG_DONTWAIT);
    if (got < 0)
        return;
    upstream->heard[got] = '\0';
    upstream->visits++;
    write_text(upstream->visitor, "HTTP/1.1 %u So\r\nContent-Length: 0\r\n\r\n",
               upstream->status);
    close(upstream->visitor);
    upstream->visitor = -1;
}

static void upstream_close(struct upstream *upstream)
{
    if (upstream->visitor >= 0)
        close(upstream->visitor);
    close(upstream->fd);
}

static enum result dial(void *owner, const struct catalog *catalog, struct slice name,
                        const struct service_spec *service, struct tls_upstream **ret_dial,
                        struct error *err)
{
    (void)owner, (void)catalog, (void)name, (void)service;
    return tls_upstream_new(&(struct tls_upstream_config){.verify = TLS_UPSTREAM_NONE},
                            ret_dial, err);
}

static const struct compile_tls tls = {.dial = dial, .undial = tls_upstream_unref};
static struct compile_options options = {.tls = &tls};

static int set_up(void **state)
{
    (void)state;
    signal(SIGPIPE, SIG_IGN);
    memset(nodes, 0, sizeof nodes);
    options.health_state = health_state = health_state_new();
    options.node_region = SLICE("eu");
    upstream_open(&one);
    upstream_open(&two);
    return uv_loop_init(&uv);
}

/* So many nodes of one region, which hear each other and have a leader. */
static void start(size_t count, struct runtime_config *given)
{
    struct observer_hooks hooks = observer_io_hooks;
    struct error err;

    runtime = given;
    for (size_t i = 0; i < count; i++) {
        struct health *node = hooks.owner = &nodes[i];
        *node = (struct health){.options = {.node = i + 1, .health_state = health_state},
                                .runtime = runtime,
                                .region = "eu",
                                .node_count = count,
                                .leader = 1};
        for (size_t k = 0; k < count; k++)
            node->nodes[k] =
                (struct health_node){.id = k + 1, .region = "eu", .seen_ms = 1};
        rng_init(&node->rng, i + 1);
        list_init(&node->probing);
        shared_checks_init(&node->probe_checks, &node->loop);
        assert_int_equal(loop_open(&node->loop, &uv, &err), GW_OK);
        const struct observer_time time = health_time(node);
        node->observer = observer_new(&hooks, i + 1, SLICE("eu"), 1);
        observer_led(node->observer, 1, 1, &time);
        assert_true(scheduler_open(node));
        scheduler_follow(node);
    }
}

static int tear_down(void **state)
{
    (void)state;
    for (size_t i = 0; i < NODES && nodes[i].runtime != NULL; i++) {
        scheduler_close(&nodes[i]);
        observer_free(nodes[i].observer);
        shared_checks_deinit(&nodes[i].probe_checks);
        loop_close(&nodes[i].loop, NULL, NULL);
    }
    uv_run(&uv, UV_RUN_DEFAULT);
    runtime_config_unref(runtime);
    health_state_free(health_state);
    upstream_close(&one);
    upstream_close(&two);
    return uv_loop_close(&uv);
}

/* Runs one turn of every node and upstream. No check both begins and ends in one turn.
 * Returns the number of checks that have ended so far. */
static uint64_t turn(void)
{
    uint64_t checks = 0;

    upstream_turn(&one);
    upstream_turn(&two);
    uv_run(&uv, UV_RUN_NOWAIT);
    for (size_t i = 0; i < NODES && nodes[i].runtime != NULL; i++) {
        const struct observer_time time = health_time(&nodes[i]);
        observer_turn(nodes[i].observer, &time);
        checks += nodes[i].checks;
    }
    return checks;
}

static bool next_check_passes(void)
{
    const uint64_t checks = nodes[0].checks, failed = nodes[0].checks_failed;

    eventually(turn() > checks);
    return nodes[0].checks_failed == failed;
}

static const struct target_service *service_named(const char *name)
{
    return runtime_config_service(runtime, slice_from_string(name));
}

static bool is_called(void)
{
    return health_slot_state(service_named("shop")->endpoints[0].health_state) ==
           HEALTH_STATE_UP;
}

static bool has_heard_tls(const struct upstream *upstream)
{
    return upstream->heard[0] == 0x16; /* RFC 8446 §5.1: a handshake */
}

/* ---- what is asked ---- */

static void a_check_asks_what_and_where_the_service_says(void **state)
{
    (void)state;
    start(1, compiled(&options,
                      SERVICE("shop", "health: {method: HEAD, path: /well, host: "
                                      "shop.example, port: %u, " OFTEN "}"),
                      one.port, two.port));
    assert_true(next_check_passes());
    assert_non_null(strstr(two.heard, "HEAD /well HTTP/1.1\r\nhost: shop.example\r\n"));
    assert_int_equal(one.visits, 0);
}

static void only_what_is_expected_passes(void **state)
{
    (void)state;
    start(1, compiled(&options,
                      SERVICE("shop", "health: {path: /, expect: [204, 4xx], " OFTEN "}"),
                      one.port));
    assert_false(next_check_passes());
    one.status = 204;
    assert_true(next_check_passes());
    one.status = 418;
    assert_true(next_check_passes());
}

static void by_tcp_a_connection_is_enough_though_there_is_a_path(void **state)
{
    (void)state;
    one.status = 503;
    start(1, compiled(&options, SERVICE("shop", "health: {type: tcp, path: /, " OFTEN "}"),
                      one.port));
    assert_true(next_check_passes());
}

static void by_https_tls_is_spoken_though_requests_are_plain(void **state)
{
    (void)state;
    start(1,
          compiled(&options, SERVICE("shop", "health: {type: https, path: /, " OFTEN "}"),
                   one.port));
    assert_false(next_check_passes());
    assert_true(has_heard_tls(&one));
    assert_null(service_named("shop")->tls);
}

static void by_http_none_is_spoken_at_a_port_of_its_own(void **state)
{
    (void)state;
    start(1, compiled(&options,
                      SERVICE("shop", "tls: {}, health: {type: http, port: %u, " OFTEN "}")
                          SERVICE("same", "tls: {}, health: {type: http, " OFTEN "}"),
                      one.port, one.port, two.port));
    eventually((turn(), one.visits > 0 && two.visits > 0));
    assert_non_null(strstr(one.heard, "GET / HTTP/1.1\r\n"));
    assert_true(has_heard_tls(&two));
}

static void by_grpc_http2_is_spoken_and_by_none_nothing(void **state)
{
    (void)state;
    start(1, compiled(&options,
                      SERVICE("shop", "health: {type: grpc, " OFTEN "}")
                          SERVICE("none", "health: {type: none, " OFTEN "}"),
                      one.port, two.port));
    eventually((turn(), one.visits >= 3));
    assert_memory_equal(one.heard, "PRI * HTTP/2.0", 14);
    assert_int_equal(two.visits, 0);
}

/* ---- check intervals and ownership ---- */

static void each_service_is_checked_at_its_own_interval(void **state)
{
    const uint64_t from_ms = time_monotonic_ms();
    (void)state;

    start(1, compiled(&options,
                      SERVICE("shop", "health: {path: /, " OFTEN "}")
                          SERVICE("seldom", "health: {path: /, interval: 1h}"),
                      one.port, two.port));
    eventually((turn(), one.visits >= 5));
    assert_true(time_monotonic_ms() - from_ms >= 4 * UINT64_C(90));
    assert_in_range(two.visits, 0, 1);
}

static void on_checked(void *owner, enum check_result result, const char *why)
{
    (void)why;
    assert_int_not_equal(result, CHECK_RESULT_PASSED);
    *(bool *)owner = true;
}

static struct check *check_of(const char *name, bool *is_over)
{
    const struct target_service *service = service_named(name);

    return check_start(&nodes[0].loop, runtime, service, &service->endpoints[0], on_checked,
                       is_over);
}

static void silence_is_borne_for_as_long_as_the_service_says(void **state)
{
    bool has_patient_failed = false, has_hasty_failed = false;
    (void)state;

    one.status = 0;
    start(1, compiled(&options,
                      SERVICE("patient", "health: {path: /, timeout: 10m}")
                          SERVICE("hasty", "health: {path: /, timeout: 20ms}"),
                      one.port, one.port));
    struct check *patient = check_of("patient", &has_patient_failed);
    check_of("hasty", &has_hasty_failed);
    eventually((turn(), has_hasty_failed));
    assert_false(has_patient_failed); /* though it began first */
    check_cancel(patient);
}

static void so_many_nodes_check_an_endpoint(void **state)
{
    unsigned checking = 0;
    (void)state;

    start(NODES,
          compiled(&options, SERVICE("shop", "health: {probers: 2, " OFTEN "}"), one.port));
    eventually(turn() >= 8);
    for (size_t i = 0; i < NODES; i++)
        checking += nodes[i].checks > 0;
    assert_int_equal(checking, 2);
}

static void all_do_where_each_goes_by_itself(void **state)
{
    (void)state;
    start(NODES,
          compiled(&options, SERVICE("shop", "breaker: {scope: node}, health: {" OFTEN "}"),
                   one.port));
    for (size_t i = 0; i < NODES; i++)
        eventually((turn(), nodes[i].checks > 0));
}

/* ---- what follows ---- */

static void an_endpoint_is_down_after_so_many_failures_in_a_row(void **state)
{
    static const unsigned statuses[] = {503, 200, 503, 503};
    (void)state;

    start(1, compiled(&options,
                      SERVICE("shop", EJECTS_ALL "health: {path: /, fall: 2, " OFTEN "}"),
                      one.port));
    for (size_t i = 0; i < 4; i++) {
        assert_true(is_called());
        one.status = statuses[i];
        next_check_passes();
    }
    assert_false(is_called());
}

/* Until the cluster has agreed that it is down: then probes bring it back. */
static void and_up_after_so_many_successes(void **state)
{
    (void)state;
    one.status = 503;
    start(1, compiled(&options,
                      SERVICE("shop",
                              EJECTS_ALL "health: {path: /, fall: 1, rise: 3, " OFTEN "}"),
                      one.port));
    assert_false(next_check_passes());
    one.status = 200;
    for (size_t i = 0; i < 3; i++) {
        assert_false(is_called());
        assert_true(next_check_passes());
    }
    assert_true(is_called());
}

static void a_slow_health_page_does_not_count_while_requests_succeed(void **state)
{
    (void)state;
    one.status = 0;
    start(1, compiled(
                 &options,
                 SERVICE("shop", EJECTS_ALL "health: {path: /, fall: 1, interval: 100ms}"),
                 one.port));
    const struct observer_time time = health_time(&nodes[0]);
    observer_hear(nodes[0].observer,
                  &(struct observer_outcomes){
                      .name = service_named("shop")->endpoints[0].key, .good = 1},
                  &time);
    assert_true(next_check_passes());
    assert_true(is_called());
}

static void with_too_few_endpoints_left_there_is_a_panic(void **state)
{
    const struct breaker down = {.state = BREAKER_FORCED_OPEN, .index = 1};
    (void)state;

    start(1, compiled(&options,
                      OBJECT("Service", "shop",
                             "panic: {below: 70%%}, health: {type: none}, endpoints: ["
                             "{name: a, address: 'h:1'}, {name: b, address: 'h:2'}, "
                             "{name: c, address: 'h:3'}, {name: d, address: 'h:4'}]")));
    const struct observer_time time = health_time(&nodes[0]);
    observer_record(nodes[0].observer, SLICE("shop/h:1@eu"), &down, &time);
    turn();
    assert_false(health_slot_is_panic(service_named("shop")->health_state));
    observer_record(nodes[0].observer, SLICE("shop/h:2@eu"), &down, &time);
    turn();
    assert_true(health_slot_is_panic(service_named("shop")->health_state));
}

static void panic_is_judged_on_the_endpoints_of_the_own_region(void **state)
{
    const struct breaker down = {.state = BREAKER_FORCED_OPEN, .index = 1};
    struct compile_options in_eu = options;
    (void)state;

    in_eu.node_region = SLICE("eu");
    start(1, compiled(&in_eu, OBJECT("Region", "eu", "") OBJECT("Region", "us", "")
                                  OBJECT("Service", "shop",
                                         "health: {type: none}, endpoints: ["
                                         "{name: a, address: 'h:1', region: eu}, "
                                         "{name: b, address: 'h:2', region: us}, "
                                         "{name: c, address: 'h:3', region: us}]")));
    const struct observer_time time = health_time(&nodes[0]);
    observer_record(nodes[0].observer, SLICE("shop/h:2@eu"), &down, &time);
    observer_record(nodes[0].observer, SLICE("shop/h:3@eu"), &down, &time);
    turn();
    assert_false(health_slot_is_panic(service_named("shop")->health_state));
    observer_record(nodes[0].observer, SLICE("shop/h:2@eu"), NULL, &time);
    observer_record(nodes[0].observer, SLICE("shop/h:3@eu"), NULL, &time);
    observer_record(nodes[0].observer, SLICE("shop/h:1@eu"), &down, &time);
    turn();
    assert_true(health_slot_is_panic(service_named("shop")->health_state));
}

/* ---- sharing ---- */

static bool is_up(const char *name)
{
    return health_slot_state(service_named(name)->endpoints[0].health_state) ==
           HEALTH_STATE_UP;
}

static void change_to(struct runtime_config *next)
{
    nodes[0].runtime = next;
    observer_configured(nodes[0].observer);
    scheduler_follow(&nodes[0]);
    runtime_config_unref(runtime);
    runtime = next;
}

static void services_share_a_check_and_keep_their_own_fall(void **state)
{
    (void)state;
    one.status = 503;
    start(1,
          compiled(&options,
                   SERVICE("shop", EJECTS_ALL "health: {path: /, fall: 1, " OFTEN "}")
                       SERVICE("bank", EJECTS_ALL "health: {path: /, fall: 3, " OFTEN "}"),
                   one.port, one.port));
    assert_false(next_check_passes());
    assert_false(is_up("shop"));
    assert_false(next_check_passes());
    assert_true(is_up("bank"));
    assert_false(next_check_passes());
    assert_false(is_up("bank"));
    assert_int_equal(one.visits, 3);
}

static void checks_that_differ_in_any_setting_are_not_shared(void **state)
{
    static const char *const others[] = {"health: {path: /other}",
                                         "health: {path: /, host: h}",
                                         "health: {path: /, method: HEAD}",
                                         "health: {path: /, port: 9}",
                                         "health: {path: /, expect: [204]}",
                                         "health: {path: /, type: tcp}",
                                         "health: {path: /, interval: 3s}",
                                         "health: {path: /, timeout: 3s}",
                                         "health: {path: /}, tls: {}",
                                         "health: {path: /}, protocol: h2",
                                         "health: {path: /}, proxyProtocol: v2"};
    (void)state;

    start(1, compiled(&options,
                      SERVICE("shop", "health: {path: /}")
                          SERVICE("bank", "health: {path: /, rise: 9}"),
                      one.port, one.port));
    assert_int_equal(scheduler_check_count(&nodes[0]), 1);
    for (size_t i = 0; i < sizeof others / sizeof *others; i++) {
        change_to(compiled(&options,
                           SERVICE("shop", "health: {path: /}") SERVICE("bank", "%s"),
                           one.port, one.port, others[i]));
        assert_int_equal(scheduler_check_count(&nodes[0]), 2);
    }
    change_to(compiled(&options, SERVICE("shop", "health: {type: none}"), one.port));
    assert_int_equal(scheduler_check_count(&nodes[0]), 0);
}

static void a_change_of_a_service_keeps_its_failure_count(void **state)
{
    (void)state;
    one.status = 503;
    start(1, compiled(&options,
                      SERVICE("bank", "health: {path: /, fall: 9, " OFTEN "}") SERVICE(
                          "shop", EJECTS_ALL "health: {path: /, fall: 9, " OFTEN "}"),
                      one.port, one.port));
    assert_false(next_check_passes());
    change_to(compiled(&options,
                       SERVICE("shop", EJECTS_ALL "health: {path: /, fall: 2, " OFTEN "}"),
                       one.port));
    assert_false(next_check_passes());
    assert_false(is_up("shop"));
}

static void a_fault_point_affects_one_service_of_a_shared_check(void **state)
{
    (void)state;
    start(1,
          compiled(&options,
                   SERVICE("bank", EJECTS_ALL "health: {path: /, fall: 1, " OFTEN "}")
                       SERVICE("shop", EJECTS_ALL "health: {path: /, fall: 1, " OFTEN "}"),
                   one.port, one.port));
    health_slot_hole_set(service_named("bank")->endpoints[0].health_state, UINT64_MAX);
    next_check_passes();
    assert_false(is_up("bank"));
    assert_true(is_up("shop"));
}

static uint64_t turn_with_new_connection(void)
{
    health_slot_note_connect(service_named("shop")->endpoints[0].health_state,
                             time_monotonic_ms());
    return turn();
}

static void a_new_connection_replaces_a_tcp_check(void **state)
{
    (void)state;
    start(1, compiled(&options, SERVICE("shop", "health: {" OFTEN "}"), one.port));
    eventually((turn_with_new_connection(), nodes[0].checks_skipped >= 3));
    assert_true(next_check_passes()); /* checks resume when the traffic ends */
}

static void a_new_connection_replaces_no_other_check(void **state)
{
    (void)state;
    start(1, compiled(&options, SERVICE("shop", "health: {path: /, " OFTEN "}"), one.port));
    eventually(turn_with_new_connection() >= 3);
    change_to(compiled(&options, SERVICE("shop", "health: {port: %u, " OFTEN "}"), one.port,
                       two.port));
    eventually(turn_with_new_connection() >= 6);
    assert_int_equal(nodes[0].checks_skipped, 0);
}

static unsigned count_checking_nodes(void)
{
    unsigned checking = 0;

    for (size_t i = 0; i < NODES; i++)
        nodes[i].checks = 0;
    eventually(turn() >= 8);
    for (size_t i = 0; i < NODES; i++)
        checking += nodes[i].checks > 0;
    return checking;
}

static void from_format_7_a_shared_check_has_one_set_of_probers(void **state)
{
    (void)state;
#define PROBED(name) SERVICE(name, "health: {probers: 1, " OFTEN "}")
    start(NODES, compiled(&options, PROBED("a") PROBED("b") PROBED("c") PROBED("d"),
                          one.port, one.port, one.port, one.port));
    for (size_t i = 0; i < NODES; i++) {
        nodes[i].format = 7;
        scheduler_follow_nodes(&nodes[i]);
    }
    assert_int_equal(count_checking_nodes(), 1);
}

static void another_node_takes_over_from_a_silent_prober(void **state)
{
    size_t prober = 0;
    (void)state;

    start(NODES, compiled(&options, PROBED("shop"), one.port));
    assert_int_equal(count_checking_nodes(), 1);
    while (nodes[prober].checks == 0)
        prober++;
    for (size_t i = 0; i < NODES; i++) {
        nodes[i].nodes[prober].seen_ms = 0;
        scheduler_follow_nodes(&nodes[i]);
    }
    assert_int_equal(count_checking_nodes(), 2); /* the silent one still counts itself */
}

/* ---- the checks of recovery probes ---- */

struct probe_result {
    struct shared_check_waiter *waiter;
    unsigned count;
    enum check_result result;
    struct probe_result *cancels; /* when its own result arrives; or NULL */
};

static void on_probed(void *owner, enum check_result result, const char *why)
{
    struct probe_result *probe = owner;

    (void)why;
    probe->count++;
    probe->result = result;
    if (probe->cancels != NULL)
        shared_check_cancel(probe->cancels->waiter);
}

static void probe_by(const char *name, uint64_t start_by_ms, struct probe_result *probe)
{
    const struct target_service *service = service_named(name);

    probe->waiter =
        shared_check_wait(&nodes[0].probe_checks,
                          &(struct shared_check_request){.runtime = runtime,
                                                         .service = service,
                                                         .endpoint = &service->endpoints[0],
                                                         .start_by_ms = start_by_ms,
                                                         .done = on_probed,
                                                         .owner = probe});
    assert_non_null(probe->waiter);
}

/* `shop` and `bank` have the same check. No regular checks run. */
static void start_without_regular_checks(void)
{
#define CHECKED(name, path) SERVICE(name, "health: {path: " path ", timeout: 10m}")
    start(1, compiled(&options,
                      CHECKED("shop", "/") CHECKED("bank", "/") CHECKED("other", "/other"),
                      one.port, one.port, one.port));
    scheduler_close(&nodes[0]);
}

/* Returns when a check has connected. The upstream responds in a later turn(). */
static void await_connection(void)
{
    eventually(
        (uv_run(&uv, UV_RUN_NOWAIT), (one.visitor = accept(one.fd, NULL, NULL)) >= 0));
}

static void probes_with_the_same_check_send_one_request(void **state)
{
    struct probe_result shop = {0}, bank = {0}, other = {0};
    (void)state;

    start_without_regular_checks();
    probe_by("shop", UINT64_MAX, &shop);
    probe_by("bank", UINT64_MAX, &bank);
    probe_by("other", UINT64_MAX, &other);
    eventually((turn(), shop.count + bank.count + other.count == 3));
    assert_int_equal(shop.result, CHECK_RESULT_PASSED);
    assert_int_equal(bank.result, CHECK_RESULT_PASSED);
    assert_int_equal(one.visits, 2);
    eventually((turn(), nodes[0].probe_checks.by_key.count == 0));
}

static void consecutive_probes_get_separate_checks_with_a_pause(void **state)
{
    const uint64_t from_ms = time_monotonic_ms();
    struct probe_result shop = {0};
    (void)state;

    start_without_regular_checks();
    for (unsigned i = 1; i <= 3; i++) {
        probe_by("shop", UINT64_MAX, &shop);
        eventually((turn(), shop.count == i));
        assert_int_equal(one.visits, i);
    }
    assert_true(time_monotonic_ms() - from_ms >= 100);
}

static void a_probe_does_not_pass_by_a_check_that_started_before_it(void **state)
{
    struct probe_result shop = {0}, bank = {0};
    (void)state;

    start_without_regular_checks();
    probe_by("shop", UINT64_MAX, &shop);
    await_connection();
    probe_by("bank", UINT64_MAX, &bank);
    eventually((turn(), shop.count == 1));
    one.status = 500;
    eventually((turn(), bank.count == 1));
    assert_int_equal(shop.result, CHECK_RESULT_PASSED);
    assert_int_equal(bank.result, CHECK_RESULT_FAILED);
}

static void a_probe_that_cannot_wait_takes_the_check_in_flight(void **state)
{
    struct probe_result shop = {0}, bank = {0};
    (void)state;

    start_without_regular_checks();
    probe_by("shop", UINT64_MAX, &shop);
    await_connection();
    probe_by("bank", 0, &bank);
    eventually((turn(), shop.count == 1));
    assert_int_equal(bank.count, 1);
    assert_int_equal(one.visits, 1);
}

static void cancelling_a_probe_leaves_the_check_to_the_others(void **state)
{
    struct probe_result first = {0}, last = {0}, bank = {.cancels = &last};
    (void)state;

    start_without_regular_checks();
    probe_by("shop", UINT64_MAX, &first);
    probe_by("bank", UINT64_MAX, &bank);
    probe_by("shop", UINT64_MAX, &last);
    await_connection();
    shared_check_cancel(first.waiter);
    eventually((turn(), bank.count == 1));
    assert_int_equal(bank.result, CHECK_RESULT_PASSED);
    assert_int_equal(first.count + last.count, 0);
}

static void a_fault_point_affects_the_probes_of_one_service(void **state)
{
    struct probe_result shop = {0}, bank = {0};
    (void)state;

    start_without_regular_checks();
    health_slot_hole_set(service_named("bank")->endpoints[0].health_state, UINT64_MAX);
    probe_by("shop", UINT64_MAX, &shop);
    await_connection();
    probe_by("bank", 0, &bank);
    eventually((turn(), shop.count == 1));
    assert_int_equal(shop.result, CHECK_RESULT_PASSED);
    assert_int_equal(bank.count, 0);
    shared_check_cancel(bank.waiter);
}

int main(void)
{
#define TEST(name) cmocka_unit_test_setup_teardown(name, set_up, tear_down)
    const struct CMUnitTest tests[] = {
        TEST(a_check_asks_what_and_where_the_service_says),
        TEST(only_what_is_expected_passes),
        TEST(by_tcp_a_connection_is_enough_though_there_is_a_path),
        TEST(by_https_tls_is_spoken_though_requests_are_plain),
        TEST(by_http_none_is_spoken_at_a_port_of_its_own),
        TEST(by_grpc_http2_is_spoken_and_by_none_nothing),
        TEST(each_service_is_checked_at_its_own_interval),
        TEST(silence_is_borne_for_as_long_as_the_service_says),
        TEST(so_many_nodes_check_an_endpoint),
        TEST(all_do_where_each_goes_by_itself),
        TEST(an_endpoint_is_down_after_so_many_failures_in_a_row),
        TEST(and_up_after_so_many_successes),
        TEST(a_slow_health_page_does_not_count_while_requests_succeed),
        TEST(services_share_a_check_and_keep_their_own_fall),
        TEST(checks_that_differ_in_any_setting_are_not_shared),
        TEST(a_change_of_a_service_keeps_its_failure_count),
        TEST(a_fault_point_affects_one_service_of_a_shared_check),
        TEST(a_new_connection_replaces_a_tcp_check),
        TEST(a_new_connection_replaces_no_other_check),
        TEST(from_format_7_a_shared_check_has_one_set_of_probers),
        TEST(another_node_takes_over_from_a_silent_prober),
        TEST(probes_with_the_same_check_send_one_request),
        TEST(consecutive_probes_get_separate_checks_with_a_pause),
        TEST(a_probe_does_not_pass_by_a_check_that_started_before_it),
        TEST(a_probe_that_cannot_wait_takes_the_check_in_flight),
        TEST(cancelling_a_probe_leaves_the_check_to_the_others),
        TEST(a_fault_point_affects_the_probes_of_one_service),
        TEST(with_too_few_endpoints_left_there_is_a_panic),
        TEST(panic_is_judged_on_the_endpoints_of_the_own_region),
    };
    return cmocka_run_group_tests(tests, NULL, NULL);
}
