/* The fixture of the proxy's tests: an upstream (origin.h), a client (visitor.h), and
 * between them a real worker. gateway_start() takes its configuration as YAML. */
#ifndef GW_TESTS_UNIT_NODE_PROXY_FIXTURE_H
#define GW_TESTS_UNIT_NODE_PROXY_FIXTURE_H

#include "base/list.h"
#include "model/review/catalog_check.h"
#include "model/source/source.h"
#include "node/health_state/health_state.h"
#include "node/proxy/filters/filter_list.h"
#include "node/proxy/worker/worker.h"
#include "tests/unit/node/proxy/backend.h"
#include "tests/unit/node/proxy/origin.h"
#include "tests/unit/node/proxy/visitor.h"

#include <signal.h>

struct gateway {
    struct health_state *health_state;
    struct metrics *metrics;
    struct worker *worker;
    uint16_t port;
    uv_loop_t loop; /* the control plane's loop, which the test runs */
    struct mailbox control;
    uint64_t serves; /* the last reported revision */
    bool drained;
};

static void gateway_mail(struct mail *mail, void *owner)
{
    struct gateway *gateway = owner;
    struct worker_mail *from = container_of(mail, struct worker_mail, mail);
    if (from->type == WORKER_SERVES)
        gateway->serves = from->revision;
    else
        gateway->drained = true;
    free(from);
}

/* Modifies each runtime config in ways that YAML cannot express. May be NULL. */
static void (*gateway_patch)(struct runtime_config *runtime) UNUSED;

/* The other gateways, for relaying. Without any, nothing is relayed. */
static const struct relay_gateway *gateway_others UNUSED;
static size_t gateway_other_count UNUSED;
static const struct compile_tls *gateway_tls UNUSED;

/* Compiles the YAML. Fails the test and prints the problems if it is invalid. */
static struct runtime_config *gateway_compile(struct gateway *gateway, const char *yaml,
                                              uint64_t revision)
{
    struct buffer shown;
    struct source source;
    struct diagnostics diagnostics;
    struct change change;
    struct catalog empty, catalog;
    struct runtime_config *runtime = NULL;
    struct error err = ERROR_NONE;
    size_t changed;

    buffer_init(&shown, 0);
    source_init(&source);
    diagnostics_init(&diagnostics);
    change_init(&change);
    catalog_init(&empty);
    source_add(&source, SLICE("test.yaml"), slice_from_string(yaml), &diagnostics);
    source_decode(&source, &change, &diagnostics);
    bool ok = change_validate(&change, &empty, NULL, 0, 0, SLICE("test"), &catalog,
                              &changed, &diagnostics) &&
              !diagnostics_failed(&diagnostics);
    if (!ok) {
        source_print(&source, &diagnostics, &shown);
        print_error("%.*s\n", SLICE_ARG(buffer_slice(&shown)));
    } else {
        const struct compile_options options = {.revision = revision,
                                                .node_name = SLICE("eu-1"),
                                                .node_region = SLICE("eu"),
                                                .health_state = gateway->health_state,
                                                .gateways = gateway_others,
                                                .gateway_count = gateway_other_count,
                                                .compile_filters = filter_list_compile,
                                                .tls = gateway_tls};
        ok = runtime_config_compile(&catalog, &options, &runtime, &err) == GW_OK;
        if (!ok)
            print_error("the configuration is refused: %s\n", err.text);
    }
    catalog_deinit(&catalog);
    catalog_deinit(&empty);
    change_deinit(&change);
    diagnostics_deinit(&diagnostics);
    source_deinit(&source);
    buffer_deinit(&shown);
    assert_true(ok);
    if (gateway_patch != NULL)
        gateway_patch(runtime);
    return runtime;
}

static void gateway_wait_serves(struct gateway *gateway, uint64_t revision)
{
    uint64_t until_ms = time_monotonic_ms() + 1000u * WAIT_S;
    while (gateway->serves != revision && time_monotonic_ms() < until_ms) {
        uv_run(&gateway->loop, UV_RUN_NOWAIT);
        usleep(500);
    }
    assert_int_equal(gateway->serves, revision);
}

static void UNUSED gateway_publish(struct gateway *gateway, const char *yaml,
                                   uint64_t revision)
{
    worker_publish(gateway->worker, gateway_compile(gateway, yaml, revision), NULL, 0);
    gateway_wait_serves(gateway, revision);
}

static struct access_log *gateway_access_log UNUSED; /* for gateway_start; NULL: none */
static struct spans *gateway_spans UNUSED;           /* likewise */
static uint64_t gateway_memory_bytes UNUSED;         /* likewise; 0: no limit */
static uint64_t gateway_descriptors UNUSED;          /* likewise; 0: no limit */
/* Likewise: how much of an unread response the kernel buffers; 0: its default
 * (megabytes). */
static int gateway_unread_bytes UNUSED;

static unsigned gateway_workers UNUSED; /* the node's nominal worker count; 0: 1 */
static struct shared_counters *gateway_shared_counters
    UNUSED; /* shared with others; NULL: its own */

static uint64_t (*gateway_memory_used)(void) UNUSED; /* likewise; NULL: unknown */

/* The Listener of the YAML is named "http". */
static void gateway_start(struct gateway *gateway, const char *yaml)
{
    struct error err = ERROR_NONE;
    memset(gateway, 0, sizeof *gateway);
    signal(SIGPIPE, SIG_IGN);
    gateway->health_state = health_state_new();
    gateway->metrics = metrics_new(10000);
    uv_loop_init(&gateway->loop);
    assert_int_equal(
        mailbox_open(&gateway->control, &gateway->loop, gateway_mail, gateway, &err),
        GW_OK);
    const struct worker_options options = {.number = 0,
                                           .count = gateway_workers,
                                           .shared_counters = gateway_shared_counters,
                                           .metrics = gateway->metrics,
                                           .control = &gateway->control,
                                           .access_log = gateway_access_log,
                                           .spans = gateway_spans,
                                           .descriptors = gateway_descriptors,
                                           .memory_bytes = gateway_memory_bytes,
                                           .memory_used_bytes = gateway_memory_used,
                                           .ring = backend_ring(),
                                           .node_name = SLICE("eu-1")};
    assert_int_equal(worker_start(&options, &gateway->worker, &err), GW_OK);
    struct worker_socket socket = {.listener = "http"};
    assert_int_equal(listener_open_fd(SLICE("127.0.0.1:0"), &socket.fd, &err), GW_OK);
    gateway->port = port_of(socket.fd);
    if (gateway_unread_bytes > 0) /* connections inherit it */
        setsockopt(socket.fd, SOL_SOCKET, SO_SNDBUF, &gateway_unread_bytes,
                   sizeof gateway_unread_bytes);
    worker_publish(gateway->worker, gateway_compile(gateway, yaml, 1), &socket, 1);
    gateway_wait_serves(gateway, 1);
}

static void gateway_stop(struct gateway *gateway)
{
    worker_stop(gateway->worker);
    mailbox_close(&gateway->control, NULL);
    uv_run(&gateway->loop, UV_RUN_DEFAULT);
    assert_int_equal(uv_loop_close(&gateway->loop), 0);
    metrics_free(gateway->metrics);
    health_state_free(gateway->health_state);
}

/* The value of a series, by the start of its line; 0 when there is none. */
static double UNUSED gateway_metric(struct gateway *gateway, const char *series)
{
    struct buffer out;
    double value = 0;
    buffer_init(&out, 0);
    metrics_render(gateway->metrics, &out);
    buffer_append_byte(&out, '\0');
    size_t size = strlen(series);
    for (char *line = out.data; line != NULL;
         line = strchr(line, '\n') == NULL ? NULL : strchr(line, '\n') + 1)
        if (strncmp(line, series, size) == 0 && line[size] == ' ')
            value = strtod(line + size, NULL);
    buffer_deinit(&out);
    return value;
}

/* A Listener, one Service of one endpoint, a Route for everything. */
static UNUSED const char *plain_yaml(uint16_t port)
{
    static char yaml[2048];
    snprintf(yaml, sizeof yaml,
             "apiVersion: gw/v1\nkind: Listener\nmetadata: {name: http}\n"
             "spec: {bind: \"127.0.0.1:8080\", protocols: [http/1.1]}\n---\n"
             "apiVersion: gw/v1\nkind: Service\nmetadata: {name: one}\n"
             "spec: {endpoints: [{name: one-1, address: \"127.0.0.1:%u\"}]}\n---\n"
             "apiVersion: gw/v1\nkind: Route\nmetadata: {name: all}\n"
             "spec: {match: {path: {prefix: /}}, service: one}\n",
             (unsigned)port);
    return yaml;
}

#endif
