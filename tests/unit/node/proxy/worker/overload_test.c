/* A worker with too much to do, or with no memory left. */
#include "node/proxy/downstream/client.h"
#include "node/proxy/worker/worker_internal.h"
#include "tests/unit/node/proxy/fixture.h"

static struct origin origin;
static struct gateway gateway;

#define AT      "apiVersion: gw/v1\n"
#define MEMORY  ((uint64_t)20 << 20)
#define CLIENTS 200

/* Their keys are "a" and "b". */
static const char callers[] =
    "---\n" AT "kind: Route\nmetadata: {name: known}\n"
    "spec: {match: {path: {prefix: /known}}, service: one, auth: {apiKey: {query: key}}}\n"
    "---\n" AT "kind: Consumer\nmetadata: {name: a}\n"
    "spec: {importance: best-effort, apiKeys: [{id: k, sha256: "
    "ca978112ca1bbdcafac231b39a23dc4da786eff8147c4e72b9807785afee48bb}]}\n"
    "---\n" AT "kind: Consumer\nmetadata: {name: b}\n"
    "spec: {apiKeys: [{id: k, sha256: "
    "3e23e8160039594a33894f6564e1b1348bbd7a0088d42c4acb73eeaed59c009d}]}\n";

/* Routes of all tiers, "/low" and so on. */
static const char *yaml_of(const char *overload)
{
    static const char *const tiers[] = {"best-effort", "batch", "low",
                                        "normal",      "high",  "critical"};
    static char yaml[4096];
    int size = snprintf(yaml, sizeof yaml,
                        "%s---\n" AT "kind: Cluster\nmetadata: {name: test}\n"
                        "spec: {overload: %s}\n",
                        plain_yaml(origin.port), overload);
    for (unsigned i = 0; i < 6; i++)
        size += snprintf(yaml + size, sizeof yaml - (size_t)size,
                         "---\n" AT "kind: Route\nmetadata: {name: %s}\n"
                         "spec: {match: {path: {prefix: /%s}}, service: one, "
                         "importance: %s}\n",
                         tiers[i], tiers[i], tiers[i]);
    snprintf(yaml + size, sizeof yaml - (size_t)size, "%s", callers);
    return yaml;
}

static int set_up(void **state)
{
    (void)state;
    origin_start(&origin, "one");
    gateway_memory_bytes = MEMORY;
    return 0;
}

static int tear_down(void **state)
{
    (void)state;
    origin_stop(&origin);
    return 0;
}

static _Atomic uint64_t used_bytes;

static uint64_t tell_used(void)
{
    return used_bytes;
}

static bool is_closed_after(const char *request)
{
    struct answer answer;
    ask(gateway.port, request, &answer);
    const char *connection = header_of(&answer, "connection");
    bool closes = connection != NULL && strcmp(connection, "close") == 0;
    answer_free(&answer);
    return closes;
}

static void as_memory_goes_connections_are_not_kept_then_nothing_is_taken(void **state)
{
    (void)state;
    gateway_memory_used = tell_used;
    used_bytes = MEMORY / 2;
    gateway_start(&gateway, yaml_of("{}"));
    assert_false(is_closed_after(GET("/")));
    used_bytes = MEMORY / 100 * 93;
    eventually(is_closed_after(GET("/")));
    assert_int_equal(ask_status(gateway.port, GET("/")), 200);
    used_bytes = MEMORY / 100 * 96;
    eventually(ask_status(gateway.port, GET("/")) == 503);
    used_bytes = MEMORY / 2;
    eventually(!is_closed_after(GET("/")));
    assert_int_equal(ask_status(gateway.port, GET("/")), 200);
    gateway_publish(&gateway, yaml_of("{keepAliveOff: '40%', reject: '60%'}"), 2);
    eventually(is_closed_after(GET("/")));
    assert_int_equal(ask_status(gateway.port, GET("/")), 200);
    used_bytes = MEMORY / 100 * 61;
    eventually(ask_status(gateway.port, GET("/")) == 503);
    gateway_stop(&gateway);
    gateway_memory_used = NULL;
}

static bool is_shed(const char *request)
{
    struct answer answer;
    ask(gateway.port, request, &answer);
    bool is_shed = answer.status == 503;
    if (is_shed) {
        assert_header(&answer, "gw-reason", "shed");
        assert_header(&answer, "retry-after", "1");
    }
    answer_free(&answer);
    return is_shed;
}

/* Connections fill the memory for buffers to nearly all of it. */
static void the_least_important_requests_are_shed_first(void **state)
{
    struct visitor tcp_server[CLIENTS];
    char overload[64];
    (void)state;
    gateway_start(&gateway, yaml_of("{}"));
    for (int i = 0; i < CLIENTS; i++)
        visitor_open(&tcp_server[i], gateway.port);
    double held = 0;
    eventually((held = gateway_metric(&gateway, "gw_buffer_bytes")) >=
               CLIENTS * sizeof(struct client));
    assert_false(is_shed(GET("/best-effort")));
    snprintf(overload, sizeof overload, "{bufferMemory: \"%.2f%%\"}",
             held * 1.1 * 100 / MEMORY);
    gateway_publish(&gateway, yaml_of(overload), 2);
    bool has_shed = false; /* some of them are, at first */
    eventually(has_shed || (has_shed = is_shed(GET("/best-effort"))));
    assert_false(is_shed(GET("/normal")));
    assert_false(is_shed(GET("/critical")));
    has_shed = false;
    eventually(has_shed || (has_shed = is_shed(GET("/known?key=a"))));
    assert_int_equal(ask_status(gateway.port, GET("/known?key=b")), 200);
    assert_true(gateway_metric(&gateway,
                               "gw_requests_shed_total{importance=\"best-effort\"}") >= 1);

    for (int i = 0; i < CLIENTS; i++)
        visitor_close(&tcp_server[i]);
    unsigned in_a_row = 0;
    eventually(in_a_row >= 50 ||
               (in_a_row = is_shed(GET("/best-effort")) ? 0 : in_a_row + 1) >= 50);
    gateway_stop(&gateway);
}

static struct worker *_Atomic dawdler;

/* On the worker's thread: a request was 150 ms late, which is fine by default. */
static uint64_t dawdle(void)
{
    if (dawdler != NULL)
        overload_note(&dawdler->overload, 150000, 0);
    return 0;
}

static void a_worker_that_is_later_than_it_may_be_sheds(void **state)
{
    bool has_shed = false;
    (void)state;
    gateway_memory_used = dawdle;
    gateway_start(&gateway, yaml_of("{loopLag: 10ms}"));
    dawdler = gateway.worker;
    eventually(has_shed || (has_shed = is_shed(GET("/best-effort"))));
    gateway_stop(&gateway);
    gateway_memory_used = NULL;
}

int main(void)
{
    const struct CMUnitTest tests[] = {
        cmocka_unit_test(as_memory_goes_connections_are_not_kept_then_nothing_is_taken),
        cmocka_unit_test(the_least_important_requests_are_shed_first),
        cmocka_unit_test(a_worker_that_is_later_than_it_may_be_sheds),
    };
    return cmocka_run_group_tests(tests, set_up, tear_down);
}
