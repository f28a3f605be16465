/* A drain is local to the node and is not in the log, so it works without a quorum. An
 * empty file preserves it across restarts: a node under maintenance must not attract
 * clients because its supervisor restarted it. An operator must therefore undrain the node,
 * and `gwctl doctor` shows a reminder. */
#include "node/control/traffic/cordon.h"

#include "base/log.h"
#include "base/unpack.h"
#include "node/control/core/api_common.h"
#include "node/control/core/api_macros.h"
#include "node/control/core/node_status.h"
#include "node/control/core/request.h"
#include "node/control/events/events.h"
#include "node/control/traffic/steering.h"

#include <errno.h>
#include <fcntl.h>
#include <limits.h>
#include <stdio.h>
#include <unistd.h>

static const char *mark_path(const struct control *control, char path[PATH_MAX])
{
    snprintf(path, PATH_MAX, "%s/drained", control->options.data_dir);
    return path;
}

/* A broken disk is a reason to drain a node, so a write error does not fail the drain. */
static void mark(const struct control *control, bool is_on)
{
    char path[PATH_MAX];

    mark_path(control, path);
    int rc = is_on ? open(path, O_WRONLY | O_CREAT | O_CLOEXEC, 0600) : unlink(path);
    if (rc < 0)
        log_event(
            LOG_WARN, "control", "this order holds until a restart only",
            LOG_STR("file", path), LOG_STR("why", strerror(errno)),
            LOG_MESSAGE(
                "cannot save the drain state; it applies only until the next restart"));
    else if (is_on)
        close(rc);
}

static void set(struct control *control, bool is_on)
{
    cordon_state(control)->is_on = is_on;
    cordon_state(control)->since_ms = cordon_state(control)->called_ms =
        control_now_ms(control);
    log_event(LOG_INFO, "control", is_on ? "drained until gwctl undrain" : "undrained",
              LOG_MESSAGE(is_on ? "this node is drained until gwctl undrain"
                                : "this node is no longer drained"));
}

/* Restores the drain state at startup. */
static void cordon_restore(struct control *control)
{
    char path[PATH_MAX];

    if (access(mark_path(control, path), F_OK) == 0)
        set(control, true);
}

/* Workers are updated on every tick, because some may be new. */
static void cordon_tick(struct control *control)
{
    struct cordon *leave = cordon_state(control);
    const uint64_t before = leave->begun;

    leave->begun = leave->in_flight = 0;
    for (unsigned i = 0; control->has_side && i < control->side.workers; i++) {
        struct control_load load;
        control->side.leave(control->side.owner, i, leave->is_on);
        control->side.load(control->side.owner, i, &load);
        leave->begun += load.begun;
        leave->in_flight += load.in_flight;
    }
    if (leave->begun != before)
        leave->called_ms = control_now_ms(control);
}

static void cordon_pack(struct control *control, struct buffer *status)
{
    pack_text(status, SLICE("drained"));
    pack_u64(status, cordon_state(control)->is_on);
}

bool cordon_is_on(const struct control *control, uint64_t id)
{
    struct unpack_reader reader;
    uint64_t word;

    if (id == control->options.identity.node_id)
        return cordon_state(control)->is_on;
    return peer_status_find(control, id, SLICE("drained"), &reader) &&
           unpack_read_u64(&reader, &word) && word != 0;
}

/* A node is drained when no request is in flight, none has arrived for drain.delay, and all
 * of our DNS responses that name it have expired. */
static const char *state_of(const struct control *control)
{
    const struct cluster_spec *cluster =
        catalog_settings(control->visible == NULL ? NULL : &control->visible->catalog);
    const struct cordon *leave = cordon_state(control);
    const uint64_t now_ms = control_now_ms(control);

    if (!leave->is_on)
        return "active";
    bool is_named = cluster->dns != NULL && cluster->dns->zone.size > 0 &&
                    now_ms < leave->since_ms + cluster->dns->ttl_ms;
    bool is_called =
        leave->in_flight > 0 || now_ms < leave->called_ms + control->options.drain_delay_ms;
    return is_named || is_called ? "draining" : "drained";
}

static void reply_with_state(struct request *request)
{
    struct control *control = request->control;
    struct json_writer writer;

    cordon_tick(control);
    request_begin_own(request, &writer);
    json_write_key(&writer, "node");
    json_write_cstring(&writer, control->options.identity.name);
    json_write_key(&writer, "state");
    json_write_cstring(&writer, state_of(control));
    json_write_key(&writer, "ready");
    json_write_bool(&writer, control_is_ready(control, NULL));
    json_write_key(&writer, "inFlight");
    json_write_u64(&writer, cordon_state(control)->in_flight);
    json_write_object_end(&writer);
    request_reply(request, 200, buffer_slice(&request->out));
}

static void order(struct request *request, bool is_on)
{
    static const struct body_fields nothing = {.refusal = GW_MALFORMED,
                                               .may_be_missing = true};
    struct control *control = request->control;

    if (request_form(request, &nothing) == NULL)
        return;
    if (cordon_state(control)->is_on != is_on) {
        set(control, is_on);
        mark(control, is_on);
        steering_update(control);
        control_status_send(control);
        events_record_request(request);
    }
    reply_with_state(request);
}

static void begin(struct request *request)
{
    order(request, true);
}

static void end(struct request *request)
{
    order(request, false);
}

static void cordon_get(struct request *request)
{
    request_at_node(request, reply_with_state);
}

static void cordon_begin(struct request *request)
{
    request_at_node(request, begin);
}

static void cordon_end(struct request *request)
{
    request_at_node(request, end);
}

static void on_tick(struct control *control, uint64_t now_ms)
{
    (void)now_ms;
    cordon_tick(control);
}

static bool check_ready(const struct control *control, struct buffer *why)
{
    if (!cordon_state(control)->is_on)
        return true;
    control_add_unready_reason(why, "drained until gwctl undrain");
    return false;
}

/* ---- admin routes ---- */

/* clang-format off */
static TYPE(api_drain, "DrainStatus", "Whether the node is draining.",
     INCLUDE(api_stamp),
     STRING("node"),
     STRING("state", HELP("active, draining or drained.")),
     BOOLEAN("ready"),
     INTEGER("inFlight"),
     INCLUDE(api_warnings));

static const struct admin_route admin_routes[] = {
    {"GET", "v1/drain", LEAST_VIEWER, cordon_get,
     "getDrain", "Check whether a node is draining.",
     QUERY(&param_node),
     .responses = {{200, &api_drain}}},
    {"POST", "v1/drain", LEAST_OPERATOR, cordon_begin,
     "drainNode", "Drain a node.",
     QUERY(&param_node), .is_safe = true,
     .responses = {{200, &api_drain}}},
    {"POST", "v1/undrain", LEAST_OPERATOR, cordon_end,
     "undrainNode", "End the drain of a node.",
     QUERY(&param_node), .is_safe = true,
     .responses = {{200, &api_drain}}},
    {0},
};
/* clang-format on */

static struct control_module cordon_module = {
    .name = "cordon",
    .order = ORDER_CORDON,
    .state_size = sizeof(struct cordon),
    .routes = admin_routes,
    .load = cordon_restore,
    .tick = on_tick,
    .is_ready = check_ready,
    .pack_status = cordon_pack,
    .status_keys = 1,
};
CONTROL_MODULE(cordon_module);

struct cordon *cordon_state(const struct control *control)
{
    return control_module_state(control, &cordon_module);
}
