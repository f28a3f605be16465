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

static const struct form drill_form = {
    .fields = {{"kind", FORM_TEXT, .is_required = true,
                .values =
                    "evacuate partition oneway kill-leader disk-stall blackhole restore"},
               {"region", FORM_TEXT, "The target of the drill."},
               {"for", FORM_TEXT, "The duration, from 1s to 10m."},
               {"dryRun", FORM_FLAG, "Return the plan without running it."},
               {"detach", FORM_FLAG, "Keep running when no client polls the drill."}},
    .refusal = GW_INVALID};

/* ---- reads ---- */

static void emit_known(struct emit *emit, const char *key, uint64_t value)
{
    emit_key(emit, key);
    if (value != DRILL_UNKNOWN)
        emit_u64(emit, value);
    else
        emit_null(emit);
}

static void emit_report(struct emit *emit, const struct drill_record *drill)
{
    const struct drill_report *report = &drill->report;
    const char *missed =
        drill_missed(drill->kind, drill->end, drill->ended_ms - drill->begun_ms, report);

    emit_key(emit, "report");
    if (!drill->has_report) {
        emit_null(emit);
        return;
    }
    emit_object(emit);
    emit_key(emit, "met");
    emit_bool(emit, missed == NULL);
    emit_key(emit, "missed");
    if (missed == NULL)
        emit_null(emit);
    else
        emit_cstring(emit, missed);
    emit_known(emit, "rtoMs", report->recovery_ms);
    emit_known(emit, "rpo", report->missing);
    emit_known(emit, "acknowledged", report->acknowledged);
    emit_known(emit, "silenceMs", report->silence_ms);
    emit_known(emit, "agreementMs", report->agreement_ms);
    emit_known(emit, "requests", report->requests);
    emit_known(emit, "lost", report->lost);
    emit_known(emit, "probes", report->probes);
    emit_known(emit, "restoreMs", report->restore_ms);
    emit_object_end(emit);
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

static void emit_drill(struct emit *emit, const struct control *control, struct slice id,
                       const struct drill_record *drill)
{
    char at[TIME_TEXT_SIZE];
    bool runs = drill->end == DRILL_GOES_ON;

    time_format(drill->begun_wall_ms, at);
    emit_object(emit);
    emit_key(emit, "id");
    emit_string(emit, id);
    emit_key(emit, "kind");
    emit_cstring(emit, drill_kind_name(drill->kind));
    emit_key(emit, "target");
    emit_string(emit, drill->target);
    emit_key(emit, "state");
    emit_cstring(emit, state_of(control, drill));
    emit_key(emit, "end");
    if (runs)
        emit_null(emit);
    else
        emit_cstring(emit, drill_end_name(drill->end));
    emit_key(emit, "at");
    emit_cstring(emit, at);
    emit_key(emit, "forMs");
    emit_u64(emit, drill->for_ms);
    emit_key(emit, "lastedMs");
    if (runs)
        emit_null(emit);
    else
        emit_u64(emit, lasted_ms(drill));
    emit_key(emit, "by");
    emit_string(emit, drill->actor);
    emit_report(emit, drill);
    emit_object_end(emit);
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
    struct emit emit;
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
        request_begin_own(request, &emit);
        emit_key(&emit, "drills");
        emit_array(&emit);
    } else {
        request->is_stale = control_leader(control) == 0;
        emit_init(&emit, &request->out, false);
    }
    for (size_t i = 0; i < listing->count; i++)
        emit_drill(&emit, control, listing->items[i].id, &listing->items[i].drill);
    /* The leader's reply that the drill has started may arrive before its log entry. */
    bool is_early = listing->count == 0 && drill_runs_here(control, only);
    if (only.size == 0) {
        emit_array_end(&emit);
        emit_object_end(&emit);
    } else if (is_early) {
        emit_object(&emit);
        emit_key(&emit, "id");
        emit_string(&emit, only);
        emit_key(&emit, "state");
        emit_cstring(&emit, "running");
        emit_object_end(&emit);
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
        drill_heard(request->control, request->parts[2]);
    reply_with_drills(request, request->parts[2]);
}

/* ---- writes ---- */

static void reply_with_plan(struct request *request, const struct drill_plan *plan)
{
    struct emit emit;

    emit_init(&emit, &request->out, false);
    emit_object(&emit);
    emit_key(&emit, "id");
    emit_null(&emit);
    emit_key(&emit, "kind");
    emit_cstring(&emit, drill_kind_name(plan->act.begin.kind));
    emit_key(&emit, "target");
    emit_string(&emit, plan->act.begin.target);
    emit_key(&emit, "forMs");
    emit_u64(&emit, plan->act.begin.for_ms);
    emit_key(&emit, "faults");
    emit_u64(&emit, plan->act.fault_count);
    emit_key(&emit, "handOver");
    emit_bool(&emit, plan->must_hand_over);
    emit_object_end(&emit);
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
    enum result result = drill_answered(call, &text);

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
