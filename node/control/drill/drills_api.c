/* /v1/drills: lists drills and their reports, and starts and aborts them. The node that
 * receives a request handles it, and reads need no quorum. That node also runs the drill. A
 * waiting client polls the same node (?wait), which notices when the polling stops. */
#include "base/time.h"
#include "model/formats/units.h"
#include "node/control/cluster/upgrade.h"
#include "node/control/core/api_common.h"
#include "node/control/core/api_macros.h"
#include "node/control/core/request.h"
#include "node/control/drill/drill.h"
#include "node/control/drill/drill_api_types.h"
#include "raft/fsm/drills.h"

#include <stdlib.h>

#define FOR_MS     60000
#define FOR_MIN_MS 1000
#define REPORT_MS  60000 /* no report is expected this long after the end */

static const struct body_fields drill_form = {
    .fields = {{"kind", BODY_FIELD_TEXT, .is_required = true,
                .values =
                    "evacuate partition oneway kill-leader disk-stall blackhole restore"},
               {"region", BODY_FIELD_TEXT, "The target of the drill."},
               {"for", BODY_FIELD_TEXT, "The duration, from 1s to 10m."},
               {"dryRun", BODY_FIELD_FLAG, "Return the plan without running it."},
               {"detach", BODY_FIELD_FLAG, "Keep running when no client polls the drill."}},
    .refusal = GW_INVALID};

/* ---- reads ---- */

static void emit_known(struct json_writer *writer, const char *key, uint64_t value)
{
    json_write_key(writer, key);
    if (value != DRILL_UNKNOWN)
        json_write_u64(writer, value);
    else
        json_write_null(writer);
}

static void emit_report(struct json_writer *writer, const struct drill_record *drill)
{
    const struct drill_report *report = &drill->report;
    const char *missed =
        drill_missed(drill->kind, drill->end, drill->ended_ms - drill->begun_ms, report);

    json_write_key(writer, "report");
    if (!drill->has_report) {
        json_write_null(writer);
        return;
    }
    json_write_object(writer);
    json_write_key(writer, "met");
    json_write_bool(writer, missed == NULL);
    json_write_key(writer, "missed");
    if (missed == NULL)
        json_write_null(writer);
    else
        json_write_cstring(writer, missed);
    emit_known(writer, "rtoMs", report->recovery_ms);
    emit_known(writer, "rpo", report->missing);
    emit_known(writer, "acknowledged", report->acknowledged);
    emit_known(writer, "silenceMs", report->silence_ms);
    emit_known(writer, "agreementMs", report->agreement_ms);
    emit_known(writer, "requests", report->requests);
    emit_known(writer, "lost", report->lost);
    emit_known(writer, "probes", report->probes);
    emit_known(writer, "restoreMs", report->restore_ms);
    json_write_object_end(writer);
}

/* "settling": waiting for recovery from the injected failures. "lost": the node that ran
 * the drill is lost. */
static const char *state_of(const struct control *control, const struct drill_record *drill)
{
    if (drill->end == DRILL_GOES_ON)
        return "running";
    if (drill->has_report)
        return "done";
    return drill->end == DRILL_RUNNER_LOST ||
                   log_clock_now_ms(control) > drill->ended_ms + REPORT_MS
               ? "lost"
               : "settling";
}

/* Log time may stand still during an election, but a completed drill has lasted its full
 * duration. */
static uint64_t lasted_ms(const struct drill_record *drill)
{
    uint64_t by_log_ms = drill->ended_ms - drill->begun_ms;

    return drill->end == DRILL_OVER && drill->kind != DRILL_RESTORE &&
                   by_log_ms < drill->for_ms
               ? drill->for_ms
               : by_log_ms;
}

static void emit_drill(struct json_writer *writer, const struct control *control,
                       struct slice id, const struct drill_record *drill)
{
    char at[TIME_TEXT_SIZE];
    bool runs = drill->end == DRILL_GOES_ON;

    time_format(drill->begun_wall_ms, at);
    json_write_object(writer);
    json_write_key(writer, "id");
    json_write_string(writer, id);
    json_write_key(writer, "kind");
    json_write_cstring(writer, drill_kind_name(drill->kind));
    json_write_key(writer, "target");
    json_write_string(writer, drill->target);
    json_write_key(writer, "state");
    json_write_cstring(writer, state_of(control, drill));
    json_write_key(writer, "end");
    if (runs)
        json_write_null(writer);
    else
        json_write_cstring(writer, drill_end_name(drill->end));
    json_write_key(writer, "at");
    json_write_cstring(writer, at);
    json_write_key(writer, "forMs");
    json_write_u64(writer, drill->for_ms);
    json_write_key(writer, "lastedMs");
    if (runs)
        json_write_null(writer);
    else
        json_write_u64(writer, lasted_ms(drill));
    json_write_key(writer, "by");
    json_write_string(writer, drill->actor);
    emit_report(writer, drill);
    json_write_object_end(writer);
}

struct item {
    struct slice id;
    struct drill_record drill;
};
struct listing {
    struct slice only; /* an id; empty: all */
    size_t count;
    struct item items[DRILLS_KEPT + 1];
};

static bool take(void *owner, struct slice key, const struct record *record)
{
    struct listing *listing = owner;
    struct slice id = slice_from(key, DRILL_PREFIX.size);

    if (listing->only.size > 0 && !slice_equal(id, listing->only))
        return true;
    listing->items[listing->count].id = id;
    listing->count +=
        drill_record_unpack(record->value, &listing->items[listing->count].drill);
    return listing->count <= DRILLS_KEPT;
}

static int newest_first(const void *a, const void *b)
{
    const struct item *left = a, *right = b;

    return left->drill.index < right->drill.index   ? 1
           : left->drill.index > right->drill.index ? -1
                                                    : 0;
}

static void reply_with_drills(struct request *request, struct slice only)
{
    struct control *control = request->control;
    struct listing *listing = calloc(1, sizeof *listing);
    struct json_writer writer;
    struct txn *txn;

    if (listing == NULL || env_begin_read(control->env, &txn) != GW_OK) {
        free(listing);
        request_fail(request, GW_NO_MEMORY, "read the drills");
        return;
    }
    listing->only = only;
    record_walk(txn, DRILL_PREFIX, take, listing);
    qsort(listing->items, listing->count, sizeof listing->items[0], newest_first);
    if (only.size == 0) {
        request_begin_own(request, &writer);
        json_write_key(&writer, "drills");
        json_write_array(&writer);
    } else {
        request->is_stale = control_leader(control) == 0;
        json_writer_init(&writer, &request->out, false);
    }
    for (size_t i = 0; i < listing->count; i++)
        emit_drill(&writer, control, listing->items[i].id, &listing->items[i].drill);
    /* The leader's reply that the drill has started may arrive before its log entry. */
    bool is_early = listing->count == 0 && drill_runs_here(control, only);
    if (only.size == 0) {
        json_write_array_end(&writer);
        json_write_object_end(&writer);
    } else if (is_early) {
        json_write_object(&writer);
        json_write_key(&writer, "id");
        json_write_string(&writer, only);
        json_write_key(&writer, "state");
        json_write_cstring(&writer, "running");
        json_write_object_end(&writer);
    }
    txn_abort(txn);
    if (only.size > 0 && listing->count == 0 && !is_early)
        request_fail(request, GW_NOT_FOUND,
                     "there is no drill '%.*s'; next: gwctl drill list", SLICE_ARG(only));
    else
        request_reply(request, is_early ? 202 : 200, buffer_slice(&request->out));
    free(listing);
}

static void drills_list(struct request *request)
{
    reply_with_drills(request, (struct slice){"", 0});
}

static void drills_get(struct request *request)
{
    if (request_flag(request, "wait"))
        drill_note_poll(request->control, request->parts[2]);
    reply_with_drills(request, request->parts[2]);
}

/* ---- writes ---- */

static void reply_with_plan(struct request *request, const struct drill_plan *plan)
{
    struct json_writer writer;

    json_writer_init(&writer, &request->out, false);
    json_write_object(&writer);
    json_write_key(&writer, "id");
    json_write_null(&writer);
    json_write_key(&writer, "kind");
    json_write_cstring(&writer, drill_kind_name(plan->act.begin.kind));
    json_write_key(&writer, "target");
    json_write_string(&writer, plan->act.begin.target);
    json_write_key(&writer, "forMs");
    json_write_u64(&writer, plan->act.begin.for_ms);
    json_write_key(&writer, "faults");
    json_write_u64(&writer, plan->act.fault_count);
    json_write_key(&writer, "handOver");
    json_write_bool(&writer, plan->must_hand_over);
    json_write_object_end(&writer);
    request_reply(request, 200, buffer_slice(&request->out));
}

static void drills_run(struct request *request)
{
    const struct value *body;
    struct drill_plan plan = {.broken_count = 0};
    uint64_t for_ms = FOR_MS;

    if (!upgrade_allows(request, 3, "drills") ||
        (body = request_form(request, &drill_form)) == NULL)
        return;
    enum drill_kind kind = drill_kind_of(value_text(body, "kind"));
    struct slice text = value_text(body, "for");
    if (kind == 0) {
        request_fail(request, GW_INVALID,
                     "kind: expected evacuate, partition, oneway, kill-leader, disk-stall, "
                     "blackhole or restore");
        return;
    }
    if (text.size > 0 && (!duration_parse(text, &for_ms) || for_ms < FOR_MIN_MS ||
                          for_ms > DRILL_FOR_MAX_MS)) {
        request_fail(request, GW_INVALID, "for: expected a duration from 1s to 10m");
        return;
    }
    plan.has_operator = !slice_equal(value_text(body, "detach"), SLICE("true"));
    plan.is_trial = slice_equal(value_text(body, "dryRun"), SLICE("true"));
    if (!drill_plan(request, kind, value_text(body, "region"), for_ms, &plan))
        return;
    if (plan.is_trial)
        reply_with_plan(request, &plan);
    else
        drill_start(request, &plan);
}

static void aborted(struct control_call *call)
{
    struct request *request = call->owner;
    struct slice text;
    enum result result = drill_read_reply(call, &text);

    if (result == GW_OK)
        request_reply_changed(request, true);
    else if (result == GW_NO_QUORUM || result == GW_NOT_LEADER)
        request_fail_no_quorum(request);
    else
        request_fail(request, result, "%.*s", SLICE_ARG(text));
    control_call_free(call);
}

static void drills_abort(struct request *request)
{
    const struct drill_act act = {
        .type = DRILL_END, .id = request->parts[2], .end = DRILL_ABORTED};

    if (act.id.size > DRILL_ID_LIMIT)
        request_fail(request, GW_NOT_FOUND, "there is no drill with that ID");
    else if (!drill_send(request->control, &act, aborted, request))
        request_fail(request, GW_NO_MEMORY, "end the drill");
}

/* ---- admin routes ---- */

/* clang-format off */
static PARAMETER(param_keep_drill, "wait", QUERY_FLAG,
          "Keep a drill running that was started without detach.");
static PARAMETER(param_drill_id, "id");

static NULLABLE_TYPE(api_report, "DrillReport",
     "What the drill measured. A figure is null if it was not measured.",
     BOOLEAN("met"),
     STRING("missed", NULLABLE),
     INTEGER("rtoMs", NULLABLE),
     INTEGER("rpo", NULLABLE),
     INTEGER("acknowledged", NULLABLE),
     INTEGER("silenceMs", NULLABLE),
     INTEGER("agreementMs", NULLABLE),
     INTEGER("requests", NULLABLE),
     INTEGER("lost", NULLABLE),
     INTEGER("probes", NULLABLE),
     INTEGER("restoreMs", NULLABLE));

static TYPE(api_drill, "Drill", "One drill.",
     STRING("id"),
     STRING("kind"),
     STRING("target"),
     STRING("state"),
     STRING("end", NULLABLE),
     TIME("at"),
     INTEGER("forMs"),
     INTEGER("lastedMs", NULLABLE),
     STRING("by"),
     OBJECT(api_report, "report"));

static TYPE(api_drill_starting, "StartingDrill", "The drill has no record yet.", STRING("id"),
     STRING("state"));

static TYPE(api_drill_list, "DrillList", "Drills, newest first.", INCLUDE(api_stamp),
     OBJECTS(api_drill, "drills"));

static FORM_TYPE(api_drill_request, "DrillRequest", drill_form);

static TYPE(api_drill_plan, "DrillPlan", "The result of a dry run.",
     STRING("id", NULLABLE),
     STRING("kind"),
     STRING("target"),
     INTEGER("forMs"),
     INTEGER("faults"),
     BOOLEAN("handOver", HELP("This node must give up the leadership first.")),
     INCLUDE(api_warnings));

static const struct admin_route admin_routes[] = {
    {"GET", "v1/drills", LEAST_VIEWER, drills_list,
     "listDrills", "List the drills.",
     .responses = {{200, &api_drill_list}}},
    {"POST", "v1/drills", LEAST_OPERATOR, drills_run,
     "runDrill", "Start a drill.",
     .has_dry_run_in_body = true,
     .body = &api_drill_request,
     .responses = {{200, &api_drill_plan}, {201, &api_created}}},
    {"GET", "v1/drills/*", LEAST_VIEWER, drills_get,
     "getDrill", "Get a drill.",
     .path_parameter = &param_drill_id,
     QUERY(&param_keep_drill),
     .responses = {{200, &api_drill}, {202, &api_drill_starting}}},
    {"POST", "v1/drills/*/abort", LEAST_OPERATOR, drills_abort,
     "abortDrill", "Abort a drill.",
     .path_parameter = &param_drill_id,
     .responses = {{200, &api_changed}}},
    {0},
};
/* clang-format on */

static struct control_module drills_api_module = {
    .name = "drills_api",
    .routes = admin_routes,
};
CONTROL_MODULE(drills_api_module);
