/* The status listener: plain HTTP for load balancers, orchestrators and Prometheus. It is
 * read-only, and its health pages reveal no routes or consumers. /livez checks that the
 * event loops run and never depends on Raft. /readyz stays ready without a leader, because
 * traffic is still served. */
#include "model/formats/units.h"
#include "node/control/core/node_status.h"
#include "node/control/core/ports.h"
#include "node/control/doctor/findings.h"
#include "node/control/inspect/gauges.h"
#include "node/control/traffic/steering.h"

#include <stdio.h>
#include <stdlib.h>

#define STALL_MS 10000 /* a loop that is blocked this long is not alive */

static void reply(struct http_server_request *request, unsigned status, const char *type,
                  struct slice body)
{
    const struct http_field fields[] = {{SLICE("content-type"), slice_from_string(type)},
                                        {SLICE("cache-control"), SLICE("no-store")}};
    http_server_reply(request, status, fields, 2, body);
}

static void livez(struct control *control, struct http_server_request *request)
{
    uint64_t now_ms = control_now_ms(control);
    bool alive = true;

    for (unsigned i = 0; control->has_side && i < control->side.workers; i++) {
        /* The workers report an age, and the member reports a timestamp. */
        alive &= control->side.turned_ms(control->side.owner, i) < STALL_MS;
    }
    uint64_t member_ms = control->member == NULL ? 0 : member_turned_ms(control->member);
    if (!control->is_halted)
        alive &= member_ms == 0 || now_ms < member_ms + STALL_MS;
    reply(request, alive ? 200 : 503, "text/plain",
          alive ? SLICE("ok\n") : SLICE("stalled\n"));
}

static bool has_word(const struct http_server_request *request, struct slice word)
{
    char value[16];

    return http_server_request_query(request, word, value, sizeof value) &&
           strcmp(value, "false") != 0 && strcmp(value, "0") != 0;
}

/* Without the names of resources, since this port asks for no credentials. */
static void append_conditions(struct control *control, struct buffer *out)
{
    struct findings *findings = findings_collect(control);

    for (size_t i = 0; findings != NULL && i < findings->count; i++) {
        const struct finding *finding = &findings->items[i], *first = findings->items;
        while (strcmp(first->condition, finding->condition) != 0)
            first++;
        if (first == finding && finding->severity != SEVERITY_NOTICE)
            buffer_printf(out, "finding %s\n", finding->condition);
    }
    free(findings);
}

static void readyz(struct control *control, struct http_server_request *request)
{
    struct buffer why, out;

    buffer_init(&why, 4096);
    buffer_init(&out, 8192);
    bool ready = control_is_ready(control, &why);
    if (has_word(request, SLICE("leader")) && !control_is_leader(control)) {
        buffer_printf(&why, "%snot the leader", why.size == 0 ? "" : "\n");
        ready = false;
    }
    if (has_word(request, SLICE("weight"))) {
        buffer_printf(&out, "%u\n", ready ? steering_weight(control) : 0);
    } else if (has_word(request, SLICE("verbose"))) {
        buffer_printf(&out, "node %s\nready %s\nleader %s\nrevision %llu\n",
                      control->options.identity.name, ready ? "yes" : "no",
                      control_leader(control) == 0 ? "none"
                      : control_is_leader(control) ? "this node"
                                                   : "known",
                      (unsigned long long)control->served_revision);
        struct slice rest = buffer_slice(&why), line;
        while (slice_next(&rest, '\n', &line))
            buffer_printf(&out, "reason %.*s\n", SLICE_ARG(line));
        append_conditions(control, &out);
    } else if (ready) {
        buffer_append_slice(&out, SLICE("ok\n"));
    } else {
        buffer_append_slice(&out, buffer_slice(&why));
        buffer_append_byte(&out, '\n');
    }
    reply(request, ready ? 200 : 503, "text/plain", buffer_slice(&out));
    buffer_deinit(&why);
    buffer_deinit(&out);
}

static bool may_read_metrics(const struct control *control,
                             const struct http_server_request *request)
{
    const struct address *peer = &request->peer;
    bool is_v6;
    const uint8_t *bytes;

    if (peer->size == 0)
        return false;
    is_v6 = peer->any.sa_family == AF_INET6;
    bytes = is_v6 ? (const uint8_t *)&peer->ip6.sin6_addr
                  : (const uint8_t *)&peer->ip4.sin_addr;
    for (size_t i = 0; i < control->options.metrics_from_count; i++) {
        if (cidr_contains(&control->options.metrics_from[i], bytes, is_v6))
            return true;
    }
    return false;
}

static void metrics(struct control *control, struct http_server_request *request)
{
    struct buffer out;

    if (!may_read_metrics(control, request)) {
        reply(request, 403, "text/plain",
              SLICE("this address may not read metrics: see health.metricsFrom\n"));
        return;
    }
    gauges_update(control);
    buffer_init(&out, 64u << 20);
    metrics_render(control->options.metrics, &out);
    findings_render_metric(control, &out);
    reply(request, out.failed ? 500 : 200, "text/plain; version=0.0.4; charset=utf-8",
          out.failed ? SLICE("out of memory\n") : buffer_slice(&out));
    buffer_deinit(&out);
}

static void handle(struct http_server_request *request, void *owner)
{
    struct control *control = owner;

    if (!slice_equal(request->method, SLICE("GET")) && !request->is_head)
        reply(request, 405, "text/plain", SLICE("read-only\n"));
    else if (slice_equal(request->path, SLICE("/livez")))
        livez(control, request);
    else if (slice_equal(request->path, SLICE("/readyz")))
        readyz(control, request);
    else if (slice_equal(request->path, SLICE("/metrics")))
        metrics(control, request);
    else
        reply(request, 404, "text/plain",
              SLICE("not found: this port serves /livez, /readyz and /metrics\n"));
}

static enum result status_open(struct control *control, struct error *err)
{
    const struct http_server_config config = {.handler = handle,
                                              .owner = control,
                                              .body_limit = 4096,
                                              .server_name = "quorumgate"};
    int fd;

    if (control->options.health_listen[0] == '\0')
        return GW_OK;
    if (http_server_open(control->loop, &config, &control->status, err) != GW_OK ||
        ports_open(&control->options, PORT_HEALTH, &fd, err) != GW_OK ||
        http_server_listen(control->status, fd, NULL, err) != GW_OK)
        return error_wrap(err, "open the status port '%s'", control->options.health_listen);
    return GW_OK;
}

static void on_stop(struct control *control)
{
    if (control->status != NULL)
        http_server_close(control->status, NULL, NULL);
}

static struct control_module status_module = {
    .name = "status",
    .order = ORDER_STATUS_PORT,
    .listen = status_open,
    .stop = on_stop,
};
CONTROL_MODULE(status_module);
