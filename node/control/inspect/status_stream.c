/* Counters are read on the thread pool, because there may be ten thousand routes. The
 * member's view of its peers is added on the loop. */
#include "node/control/inspect/status_stream.h"

#include "base/log.h"
#include "base/time.h"
#include "node/control/core/api_common.h"
#include "node/control/core/api_macros.h"
#include "node/control/doctor/findings.h"
#include "raft/fsm/events.h"

#include <stdlib.h>

#define QUEUED_MAX (256u << 10) /* above this, an update is skipped */

struct status_stream {
    struct list_link link;
    struct control *control;
    struct http_server_request *call;
    uint64_t began_ms, moved_ms;
};

static void status_streams_init(struct status_streams *status_streams)
{
    *status_streams = (struct status_streams){0};
    list_init(&status_streams->list);
    traffic_init(&status_streams->traffic);
    buffer_init(&status_streams->text, 0);
}

static void status_streams_deinit(struct status_streams *status_streams)
{
    traffic_deinit(&status_streams->traffic);
    buffer_deinit(&status_streams->text);
}

static void end(struct status_stream *live)
{
    struct http_server_request *request = live->call;

    request->context = NULL;
    request->on_gone = NULL;
    list_remove(&live->link);
    status_stream_state(live->control)->count--;
    free(live);
    http_server_reply_end(request);
}

static void on_gone(struct http_server_request *request)
{
    end(request->context);
}

/* ---- updates ---- */

static void sample_traffic(struct job *job)
{
    struct control *control = job->owner;
    struct status_streams *status_streams = status_stream_state(control);
    uint64_t first;
    struct txn *txn;
    struct json_writer writer;

    traffic_update(&status_streams->traffic, control->options.metrics,
                   status_streams->looked_ms);
    if (env_begin_read(control->env, &txn) == GW_OK) {
        events_range(txn, &first, &status_streams->last_event);
        txn_abort(txn);
    }
    buffer_reset(&status_streams->text);
    buffer_append_slice(&status_streams->text, SLICE("data: "));
    json_writer_init(&writer, &status_streams->text, false);
    json_write_object(&writer);
    traffic_emit(&status_streams->traffic, &writer);
}

/* The rest of the object that the job began. */
static void emit_cluster(struct control *control, struct buffer *text)
{
    const struct node_entry *leader = nodes_by_id(&control->nodes, control_leader(control));
    struct json_writer writer;
    struct findings *findings = findings_collect(control);
    struct buffer rest;
    char at[TIME_TEXT_SIZE];

    if (findings == NULL) {
        text->failed = true;
        return;
    }
    const struct member_list *list = &findings->members;
    time_format(time_wall_ms(), at);
    buffer_init(&rest, 0);
    json_writer_init(&writer, &rest, false);
    json_write_object(&writer);
    json_write_key(&writer, "at");
    json_write_cstring(&writer, at);
    json_write_key(&writer, "node");
    json_write_cstring(&writer, control->options.identity.name);
    json_write_key(&writer, "region");
    json_write_cstring(&writer, control->region);
    json_write_key(&writer, "clusterName");
    json_write_cstring(&writer, control->nodes.cluster_name);
    json_write_key(&writer, "revision");
    json_write_u64_string(&writer, control->visible_revision);
    json_write_key(&writer, "leader");
    json_write_cstring(&writer, leader == NULL ? NULL : leader->name);
    json_write_key(&writer, "health");
    json_write_cstring(&writer, findings_health(findings));
    json_write_key(&writer, "voters");
    json_write_u64(&writer, list->voters);
    json_write_key(&writer, "votersHeard");
    json_write_u64(&writer, list->have);
    json_write_key(&writer, "lastEvent");
    json_write_u64_string(&writer, status_stream_state(control)->last_event);
    json_write_key(&writer, "members");
    members_emit(&writer, list);
    json_write_object_end(&writer);
    free(findings);
    buffer_append_byte(text, ',');
    buffer_append_slice(text,
                        slice_from(buffer_slice(&rest), 1)); /* after its opening brace */
    buffer_append_slice(text, SLICE("\n\n"));
    text->failed |= rest.failed;
    buffer_deinit(&rest);
}

static void send_update(struct status_stream *live, struct slice text, uint64_t now_ms)
{
    size_t queued = http_server_reply_queued(live->call);

    if (queued == 0)
        live->moved_ms = now_ms;
    if (now_ms - live->moved_ms > STATUS_STREAM_STALL_MS) {
        status_stream_state(live->control)->cut++;
        log_event(LOG_WARN, "live", "stream cut", LOG_STR("why", "its client is too slow"),
                  LOG_MESSAGE("closed a live view because its client reads too slowly"));
        end(live);
    } else if (!live->control->is_still_authorized(live->control, live->call) ||
               (queued < QUEUED_MAX &&
                http_server_reply_write(live->call, text) == GW_CLOSED)) {
        end(live);
    }
}

static void looked(struct job *job)
{
    struct control *control = job->owner;
    struct status_streams *status_streams = status_stream_state(control);
    uint64_t now_ms = control_now_ms(control);
    struct list_link all, *link;

    status_streams->is_looking = false;
    if (control->is_ending)
        return;
    emit_cluster(control, &status_streams->text);
    if (status_streams->text.failed)
        return; /* out of memory: retried in a second */
    list_init(&all);
    while ((link = list_take_first(&status_streams->list)) != NULL)
        list_append(&all, link);
    while ((link = list_take_first(&all)) != NULL) {
        list_append(&status_streams->list, link);
        send_update(container_of(link, struct status_stream, link),
                    buffer_slice(&status_streams->text), now_ms);
    }
}

static void status_stream_tick(struct control *control, uint64_t now_ms)
{
    struct status_streams *status_streams = status_stream_state(control);

    list_each (&status_streams->list, link) {
        struct status_stream *live = container_of(link, struct status_stream, link);
        if (now_ms - live->began_ms > STATUS_STREAM_TURN_MS || control->is_draining) {
            end(live);
            break; /* the other streams are handled a second later */
        }
    }
    if (status_streams->is_looking || control->is_ending)
        return;
    if (status_streams->count == 0) {
        if (status_streams->traffic.looked_ms != 0) {
            traffic_deinit(&status_streams->traffic);
            traffic_init(&status_streams->traffic);
        }
        return;
    }
    status_streams->is_looking = true;
    status_streams->looked_ms = now_ms;
    job_start(&status_streams->job, control->loop, sample_traffic, looked, control);
}

static void status_stream_get(struct request *request)
{
    static const struct http_field fields[] = {
        {SLICE("content-type"), SLICE("text/event-stream")},
        {SLICE("cache-control"), SLICE("no-store")}};
    struct control *control = request->control;
    struct status_streams *status_streams = status_stream_state(control);

    if (request->call == NULL) {
        request_fail(request, GW_MALFORMED, "a live view cannot be forwarded");
        return;
    }
    if (control->is_draining) {
        request_fail(request, GW_CLOSED, "this node is shutting down: use another node");
        return;
    }
    if (status_streams->count >= STATUS_STREAM_MAX) {
        status_streams->refused++;
        request_fail(
            request, GW_LIMIT,
            "this node has reached its limit of %u open live views: use another node",
            STATUS_STREAM_MAX);
        return;
    }
    struct status_stream *live = calloc(1, sizeof *live);
    if (live == NULL) {
        request_fail(request, GW_NO_MEMORY, "live view");
        return;
    }
    live->control = control;
    live->began_ms = live->moved_ms = control_now_ms(control);
    list_append(&status_streams->list, &live->link);
    status_streams->count++;
    status_streams->begun++;
    struct http_server_request *call = live->call = request_detach(request);
    call->context = live;
    call->on_gone = on_gone;
    http_server_reply_begin(call, 200, fields, sizeof fields / sizeof fields[0]);
    if (call->is_head)
        end(live);
    else if (http_server_reply_write(call, SLICE("retry: 1000\n\n")) == GW_CLOSED)
        end(live);
}

static enum result on_open(struct control *control, struct error *err)
{
    (void)err;
    status_streams_init(status_stream_state(control));
    return GW_OK;
}

static void on_deinit(struct control *control)
{
    status_streams_deinit(status_stream_state(control));
}

/* ---- admin routes ---- */

/* clang-format off */
static const struct admin_route admin_routes[] = {
    {"GET", "v1/live", LEAST_VIEWER, status_stream_get,
     "streamLiveState", "Stream the dashboard's data.",
     .responses = {{200, &api_event_stream}}},
    {0},
};
/* clang-format on */

static struct control_module status_stream_module = {
    .name = "status_stream",
    .order = ORDER_STATUS_STREAM,
    .state_size = sizeof(struct status_streams),
    .routes = admin_routes,
    .open = on_open,
    .tick_1s = status_stream_tick,
    .deinit = on_deinit,
};
CONTROL_MODULE(status_stream_module);

struct status_streams *status_stream_state(const struct control *control)
{
    return control_module_state(control, &status_stream_module);
}
