/* /v1/traffic: this node's counters for each route and service since it started. `gwctl
 * top` derives rates and latencies from two readings. Rows are in the order in which they
 * were first counted, so their positions are stable. */
#include "base/table.h"
#include "base/time.h"
#include "node/control/core/api_common.h"
#include "node/control/core/api_macros.h"
#include "node/control/core/request_internal.h"
#include "node/control/doctor/findings.h"
#include "node/control/inspect/gauges.h"
#include "node/control/util/traffic_read.h"

struct row {
    struct row *next;
    struct slice name;
    uint64_t requests, failed;
    uint64_t durations[METRIC_BUCKETS];
};

struct rows {
    struct table by_name;
    struct row *first, **end;
};

struct listing { /* in the request's arena */
    struct job job;
    struct request *request;
    struct json_writer writer;
    struct rows rows[TRAFFIC_SORTS];
};

/* NULL: out of memory. */
static struct row *row_of(struct listing *listing, struct rows *rows, struct slice name)
{
    struct arena *arena = &listing->request->arena;
    struct row *row = table_get(&rows->by_name, name);

    if (row != NULL || (row = arena_zalloc(arena, sizeof *row)) == NULL)
        return row;
    row->name = arena_copy(arena, name);
    if (row->name.data == NULL || !table_put(&rows->by_name, row->name, row))
        return NULL;
    *rows->end = row;
    rows->end = &row->next;
    return row;
}

static void visit_item(void *owner, const struct traffic_item *item)
{
    struct listing *listing = owner;
    struct row *row = row_of(listing, &listing->rows[item->sort], item->name);

    if (row == NULL || item->class == TRAFFIC_CANCELLED)
        return;
    row->requests += item->count;
    if (item->class == TRAFFIC_FAILED)
        row->failed += item->count;
    for (unsigned i = 0; item->buckets != NULL && i < METRIC_BUCKETS; i++)
        row->durations[i] += item->buckets[i];
}

static void emit_rows(struct json_writer *writer, const char *key, struct rows *rows)
{
    json_write_key(writer, key);
    json_write_array(writer);
    for (const struct row *row = rows->first; row != NULL; row = row->next) {
        json_write_object(writer);
        json_write_text(writer, "name", row->name);
        json_write_key(writer, "requests");
        json_write_u64(writer, row->requests);
        json_write_key(writer, "failed");
        json_write_u64(writer, row->failed);
        json_write_key(writer, "durations");
        json_write_array(writer);
        for (unsigned i = 0; i < METRIC_BUCKETS; i++)
            json_write_u64(writer, row->durations[i]);
        json_write_array_end(writer);
        json_write_object_end(writer);
    }
    json_write_array_end(writer);
}

static void run(struct job *job)
{
    struct listing *listing = job->owner;

    for (size_t i = 0; i < TRAFFIC_SORTS; i++) {
        table_init(&listing->rows[i].by_name);
        listing->rows[i].end = &listing->rows[i].first;
    }
    json_write_key(&listing->writer, "atMs");
    json_write_u64(&listing->writer, time_monotonic_ms());
    traffic_read(listing->request->control->options.metrics, visit_item, listing);
    emit_rows(&listing->writer, "routes", &listing->rows[TRAFFIC_ROUTES]);
    emit_rows(&listing->writer, "services", &listing->rows[TRAFFIC_SERVICES]);
    json_write_object_end(&listing->writer);
    for (size_t i = 0; i < TRAFFIC_SORTS; i++)
        table_deinit(&listing->rows[i].by_name);
}

static void done(struct job *job)
{
    struct request *request = ((struct listing *)job->owner)->request;

    if (request->out.failed)
        request_fail(request, GW_NO_MEMORY, "write the traffic");
    else
        request_reply(request, 200, buffer_slice(&request->out));
}

static void traffic_get(struct request *request)
{
    const struct control *control = request->control;
    struct listing *listing = arena_zalloc(&request->arena, sizeof *listing);

    if (listing == NULL) {
        request_fail(request, GW_NO_MEMORY, "write the traffic");
        return;
    }
    listing->request = request;
    request_begin_own(request, &listing->writer);
    json_write_text(&listing->writer, "node",
                    slice_from_string(control->options.identity.name));
    json_write_text(&listing->writer, "region", slice_from_string(control->region));
    job_start(&listing->job, control->loop, run, done, listing);
}

/* Serves the metrics page for admins that cannot reach the status port. */
static void traffic_metrics(struct request *request)
{
    gauges_update(request->control);
    metrics_render(request->control->options.metrics, &request->out);
    findings_render_metric(request->control, &request->out);
    request_reply_typed(request, 200, "text/plain; version=0.0.4",
                        buffer_slice(&request->out));
}

/* ---- admin routes ---- */

/* clang-format off */
static const struct api_type api_metrics = {.help = "Metrics in the Prometheus text format.",
     .media_type = "text/plain"};

static TYPE(api_counters, "TrafficCounters", NULL,
     STRING("name", NULLABLE),
     INTEGER("requests"),
     INTEGER("failed"),
     INTEGER("durations", LIST, HELP("The buckets of the latency histogram.")));

static TYPE(api_traffic, "Traffic", "This node's counters since it started.",
     INCLUDE(api_stamp),
     STRING("node"),
     STRING("region", NULLABLE),
     INTEGER("atMs", HELP("The node's monotonic clock.")),
     OBJECTS(api_counters, "routes"),
     OBJECTS(api_counters, "services"));

static const struct admin_route admin_routes[] = {
    {"GET", "v1/metrics", LEAST_VIEWER, traffic_metrics,
     "getMetrics", "Get this node's metrics.",
     .responses = {{200, &api_metrics}}},
    {"GET", "v1/traffic", LEAST_VIEWER, traffic_get,
     "getTraffic", "Get this node's request counters.",
     .responses = {{200, &api_traffic}}},
    {0},
};
/* clang-format on */

static struct control_module traffic_module = {
    .name = "traffic",
    .routes = admin_routes,
};
CONTROL_MODULE(traffic_module);
