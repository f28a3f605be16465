/* Five times a second, the node that runs a drill sums the traffic of all nodes, writes the
 * next marker once the last one is acknowledged, and checks the conditions that end the
 * drill. It then waits until requests have succeeded for long enough, verifies its markers,
 * and writes the report. */
#include "node/control/drill/drill.h"
#include "base/log.h"
#include "node/control/cluster/members.h"
#include "node/control/core/node_status.h"
#include "node/control/core/request.h"
#include "node/control/drill/drill_restore.h"
#include "node/control/drill/drill_traffic.h"
#include "node/control/events/events.h"
#include "node/control/traffic/region.h"
#include "raft/fsm/drills.h"
#include "resilience/traffic/reachability.h"

#include <stdio.h>
#include <stdlib.h>

#define SETTLE_MAX_MS 30000 /* for all nodes to return, and 10 s of success */
#define SETTLE_MIN_MS 2000  /* for the last markers to become visible */
#define GIVE_UP_MS    60000
#define UNWELL_MS     3000 /* allows a link to reconnect */

struct node_count {
    uint64_t id, responded, failed, probes;
};

struct drill_run {
    uintptr_t number; /* replies for an earlier drill are ignored */
    char id[DRILL_ID_LIMIT + 1];
    enum drill_kind kind;
    char region[64];
    struct control *control;
    bool has_begun, is_asking, is_marking, is_reported;
    uint64_t begun_ms, until_ms, ended_ms; /* monotonic */
    uint64_t operator_ms, unwell_ms, marked_ms;
    uint64_t undecided_ms; /* time since the start at which nothing was decided yet */
    uint64_t event_id;     /* the last event examined */
    uint64_t broken[NODES_LIMIT];
    size_t broken_count;
    uint32_t next_mark;
    char acknowledged[DRILL_MARK_BYTES];
    struct drill_report report;
    struct node_count counts[PEER_MAX];
    size_t count_count;
    struct drill_timeline timeline;
    struct drill_traffic *traffic; /* owned; NULL before stored format 7 */
    struct restore_trial *trial;   /* for kind restore; NULL: none, or finished */
};

/* ---- measuring ---- */

static uint64_t counter_delta(uint64_t *last, uint64_t now)
{
    uint64_t by = now >= *last ? now - *last : now; /* a lower value means a restart */

    *last = now;
    return by;
}

/* Frees the slots of nodes that left the cluster, so there are never more counts than
 * members. */
static void drop_departed(struct drill_run *drill_run, const struct member_list *list)
{
    size_t kept = 0;

    for (size_t k = 0; k < drill_run->count_count; k++) {
        size_t i = 0;
        while (i < list->count && list->lines[i].id != drill_run->counts[k].id)
            i++;
        if (i < list->count)
            drill_run->counts[kept++] = drill_run->counts[k];
    }
    drill_run->count_count = kept;
}

static void count(struct drill_run *drill_run, const struct member_list *list,
                  uint64_t now_ms)
{
    struct drill_sample sample = {.at_ms = now_ms};

    drop_departed(drill_run, list);
    for (size_t i = 0; i < list->count; i++) {
        const struct member_line *line = &list->lines[i];
        size_t k = 0;
        while (k < drill_run->count_count && drill_run->counts[k].id != line->id)
            k++;
        struct node_count *node = &drill_run->counts[k];
        if (!line->has_status)
            continue;
        if (k == drill_run->count_count) {
            drill_run->count_count++;
            *node =
                (struct node_count){line->id, line->responded, line->failed, line->probes};
            continue;
        }
        sample.requests += counter_delta(&node->responded, line->responded);
        sample.failures += counter_delta(&node->failed, line->failed);
        drill_run->report.probes += counter_delta(&node->probes, line->probes);
    }
    if (drill_run->has_begun && drill_run->traffic != NULL)
        drill_traffic_collect(drill_run->traffic, list, drill_run->begun_ms,
                              &drill_run->timeline);
    else if (drill_run->has_begun) /* older nodes report only their totals */
        drill_timeline_add(&drill_run->timeline, &sample);
}

static void note_silence(struct drill_run *drill_run, uint64_t now_ms)
{
    if (now_ms - drill_run->marked_ms > drill_run->report.silence_ms)
        drill_run->report.silence_ms = now_ms - drill_run->marked_ms;
}

/* Returns the drill that a reply belongs to, or NULL if it is gone. */
static struct drill_run *run_of_call(const struct control_call *call)
{
    struct drill_run *drill_run = drill_state(call->control)->drill_run;

    return drill_run != NULL && drill_run->number == (uintptr_t)call->owner ? drill_run
                                                                            : NULL;
}

static void marked(struct control_call *call)
{
    struct drill_run *drill_run = run_of_call(call);
    struct slice text;

    if (drill_run != NULL && drill_run->is_marking) {
        uint32_t number = drill_run->next_mark++;
        drill_run->is_marking = false;
        if (drill_read_reply(call, &text) == GW_OK) {
            uint64_t now_ms = control_now_ms(call->control);
            drill_run->acknowledged[number / 8] |= (char)(1 << number % 8);
            drill_run->report.acknowledged++;
            note_silence(drill_run, now_ms);
            drill_run->marked_ms = now_ms;
        }
    }
    control_call_free(call);
}

static void mark(struct drill_run *drill_run)
{
    const struct drill_act act = {.type = DRILL_MARK,
                                  .id = slice_from_string(drill_run->id),
                                  .number = drill_run->next_mark};

    if (!drill_run->is_marking && drill_run->next_mark < DRILL_MARKS_MAX)
        drill_run->is_marking =
            drill_send(drill_run->control, &act, marked, (void *)drill_run->number);
}

/* ---- ending ---- */

static bool is_broken(const struct drill_run *drill_run, uint64_t id)
{
    for (size_t i = 0; i < drill_run->broken_count; i++) {
        if (drill_run->broken[i] == id)
            return true;
    }
    return false;
}

static enum drill_end check_end(struct drill_run *drill_run, const struct member_list *list,
                                uint64_t now_ms)
{
    const struct control *control = drill_run->control;
    const struct cluster_spec *cluster =
        catalog_settings(control->visible == NULL ? NULL : &control->visible->catalog);
    struct drill_input input = {
        .now_ms = now_ms,
        .begun_ms = drill_run->begun_ms,
        .until_ms = drill_run->until_ms,
        .operator_ms = drill_run->operator_ms,
        .abort_errors = cluster->drills.abort_errors,
        .lately = drill_sum(&drill_run->timeline,
                            now_ms > DRILL_HELD_MS ? now_ms - DRILL_HELD_MS : 0),
        .voters = list->voters};
    bool is_unwell = false;

    for (size_t i = 0; i < list->count; i++) {
        const struct member_line *line = &list->lines[i];
        if (is_broken(drill_run, line->id))
            continue;
        input.voters_left += line->is_voter && line->was_seen && line->seen_ms < UNWELL_MS;
        is_unwell |= !line->is_reachable && line->node != NULL &&
                     strcmp(line->node->region, drill_run->region) != 0;
    }
    drill_run->unwell_ms = !is_unwell                  ? 0
                           : drill_run->unwell_ms == 0 ? now_ms
                                                       : drill_run->unwell_ms;
    input.is_other_region_unwell = is_unwell && now_ms > drill_run->unwell_ms + UNWELL_MS;
    return drill_check_end(&input);
}

static void asked(struct control_call *call)
{
    struct drill_run *drill_run = run_of_call(call);

    if (drill_run != NULL)
        drill_run->is_asking = false;
    control_call_free(call);
}

static void end(struct drill_run *drill_run, enum drill_end why)
{
    const struct drill_act act = {
        .type = DRILL_END, .id = slice_from_string(drill_run->id), .end = why};

    if (!drill_run->is_asking)
        drill_run->is_asking =
            drill_send(drill_run->control, &act, asked, (void *)drill_run->number);
}

/* ---- the report ---- */

/* Finds the cluster's first decision after the entry that started the drill. Log time may
 * stand still during an election, so the decision is dated no earlier than the last time
 * this node saw none. */
static void find_agreement(struct drill_run *drill_run, struct txn *txn,
                           const struct drill_record *record, uint64_t now_ms)
{
    uint64_t *agreement_ms = &drill_run->report.agreement_ms;
    uint64_t first, last;
    struct event event;

    if (*agreement_ms != DRILL_UNKNOWN || events_range(txn, &first, &last) != GW_OK)
        return;
    for (uint64_t id = last;
         id > drill_run->event_id && id >= first && event_get(txn, id, &event) == GW_OK &&
         event.index >= record->index;
         id--) {
        bool is_decision =
            event.type == EVENT_LEADER_CHANGE || event.type == EVENT_BREAKER_OPEN ||
            event.type == EVENT_ENDPOINT_DOWN || event.type == EVENT_REGION_STATE;
        if (is_decision && (record->ended_ms == 0 || event.now_ms < record->ended_ms))
            *agreement_ms = event.now_ms - record->begun_ms;
    }
    drill_run->event_id = last;
    if (*agreement_ms == DRILL_UNKNOWN)
        drill_run->undecided_ms = now_ms - drill_run->begun_ms;
    else if (*agreement_ms < drill_run->undecided_ms)
        *agreement_ms = drill_run->undecided_ms;
}

static void reported(struct control_call *call)
{
    struct drill_run *drill_run = run_of_call(call);
    struct slice text;
    enum result result = drill_read_reply(call, &text);

    if (drill_run != NULL) {
        drill_run->is_asking = false;
        drill_run->is_reported = result == GW_OK || result == GW_NOT_FOUND;
    }
    control_call_free(call);
}

static void report(struct drill_run *drill_run, const struct drill_record *record)
{
    struct drill_report *report = &drill_run->report;
    struct drill_sample sum = drill_sum(&drill_run->timeline, drill_run->begun_ms);

    report->missing = 0;
    for (uint32_t i = 0; i < drill_run->next_mark; i++)
        report->missing +=
            drill_has_mark(slice_of(drill_run->acknowledged, DRILL_MARK_BYTES), i) &&
            !drill_has_mark(record->marks, i);
    report->requests = sum.requests;
    report->lost = sum.failures;
    if (!drill_recovery(&drill_run->timeline, drill_run->begun_ms, &report->recovery_ms))
        report->recovery_ms = DRILL_UNKNOWN;
    const struct drill_act act = {
        .type = DRILL_REPORT, .id = slice_from_string(drill_run->id), .report = *report};
    drill_run->is_asking =
        drill_send(drill_run->control, &act, reported, (void *)drill_run->number);
}

/* Success counts only after it has lasted for a while, even if it began only when the drill
 * ended. Nodes that were cut off must also have reported their traffic. */
static bool has_settled(const struct drill_run *drill_run, const struct member_list *list,
                        uint64_t now_ms)
{
    uint64_t recovery_ms;

    if (now_ms < drill_run->ended_ms + SETTLE_MIN_MS)
        return false;
    if (drill_run->kind == DRILL_RESTORE || now_ms > drill_run->ended_ms + SETTLE_MAX_MS)
        return true;
    for (size_t i = 0; i < list->count; i++) {
        if (!list->lines[i].is_reachable)
            return false;
    }
    const uint64_t complete_ms = now_ms - SETTLE_MIN_MS / 2;
    if (drill_run->traffic != NULL &&
        !drill_traffic_is_complete(drill_run->traffic, list, complete_ms))
        return false;
    return drill_recovery(&drill_run->timeline, drill_run->begun_ms, &recovery_ms) ||
           drill_sum(&drill_run->timeline, drill_run->begun_ms).requests == 0;
}

static bool read_record(struct txn *txn, const char *id, struct drill_record *ret_record)
{
    struct record record;
    char key[64];
    int size = snprintf(key, sizeof key, "_drill/%s", id);

    return record_get(txn, slice_of(key, (size_t)size), &record) == GW_OK &&
           drill_record_unpack(record.value, ret_record);
}

/* Triggered by the leader's reply or by the drill's record, whichever arrives first. A
 * drill may cut the leader off before it has replied. */
static void note_started(struct drill_run *drill_run, uint64_t at_ms)
{
    drill_run->has_begun = true;
    drill_run->until_ms += at_ms - drill_run->begun_ms;
    drill_run->begun_ms = drill_run->marked_ms = at_ms;
    if (drill_run->kind == DRILL_RESTORE)
        drill_run->trial = restore_trial_start(drill_run->control);
    log_event(LOG_WARN, "drill", "drill begun", LOG_STR("id", drill_run->id),
              LOG_MESSAGE("a drill started"));
}

static void begin_if_recorded(struct drill_run *drill_run)
{
    struct drill_record record;
    struct txn *txn;

    if (drill_run->has_begun || env_begin_read(drill_run->control->env, &txn) != GW_OK)
        return;
    bool is_known = read_record(txn, drill_run->id, &record);
    txn_abort(txn);
    if (is_known)
        note_started(drill_run, drill_run->begun_ms); /* when it was sent */
}

/* False: the drill has finished. */
static bool step(struct drill_run *drill_run, uint64_t now_ms)
{
    struct control *control = drill_run->control;
    struct member_list list;
    struct drill_record record;
    struct txn *txn;

    members_gather(control, &list);
    count(drill_run, &list, now_ms);
    begin_if_recorded(drill_run);
    if (!drill_run->has_begun)
        return true;
    if (drill_run->is_reported || env_begin_read(control->env, &txn) != GW_OK)
        return !drill_run->is_reported;
    bool is_known = read_record(txn, drill_run->id, &record);
    bool is_tried = drill_run->trial != NULL &&
                    restore_trial_take(&drill_run->trial, &drill_run->report.restore_ms,
                                       &drill_run->report.is_same);
    if (is_known)
        find_agreement(drill_run, txn, &record, now_ms);
    if (is_known && record.end != DRILL_GOES_ON && drill_run->ended_ms == 0)
        drill_run->ended_ms = now_ms;
    if (drill_run->ended_ms == 0) {
        enum drill_end why = check_end(drill_run, &list, now_ms);
        note_silence(drill_run, now_ms);
        mark(drill_run);
        if (drill_run->kind == DRILL_RESTORE && (is_tried || why == DRILL_OVER))
            why = drill_run->trial == NULL ? DRILL_OVER : DRILL_GOES_ON;
        if (why != DRILL_GOES_ON)
            end(drill_run, why);
    } else if (is_known && !drill_run->is_marking && !drill_run->is_asking &&
               has_settled(drill_run, &list, now_ms)) {
        report(drill_run, &record);
    }
    txn_abort(txn);
    /* The record may be gone, or there may be no quorum for a report. */
    return drill_run->trial != NULL || now_ms < drill_run->until_ms + GIVE_UP_MS;
}

/* ---- starting ---- */

static void forget(struct control *control)
{
    if (drill_state(control)->drill_run != NULL) {
        restore_trial_leave(drill_state(control)->drill_run->trial);
        drill_traffic_free(drill_state(control)->drill_run->traffic);
    }
    free(drill_state(control)->drill_run);
    drill_state(control)->drill_run = NULL;
}

static void reply_with_id(struct request *request, const char *id)
{
    struct json_writer writer;

    json_writer_init(&writer, &request->out, false);
    json_write_object(&writer);
    json_write_key(&writer, "id");
    json_write_cstring(&writer, id);
    json_write_object_end(&writer);
    request_reply(request, 201, buffer_slice(&request->out));
}

static void begun(struct control_call *call)
{
    struct control *control = call->control;
    struct drill_run *drill_run = drill_state(control)->drill_run;
    struct request *request = call->owner;
    struct slice text;
    enum result result = drill_read_reply(call, &text);

    if (drill_run != NULL && result == GW_OK && !drill_run->has_begun)
        note_started(drill_run, control_now_ms(control));
    else if (drill_run != NULL)
        begin_if_recorded(drill_run);
    if (drill_run != NULL && drill_run->has_begun) {
        drill_run->is_asking = false;
        drill_run->operator_ms = drill_run->operator_ms == 0 ? 0 : control_now_ms(control);
        reply_with_id(request, drill_run->id);
    } else {
        forget(control);
        if (result == GW_NO_QUORUM)
            request_fail_no_quorum(request);
        else
            request_fail(request, result == GW_OK ? GW_CLOSED : result, "%.*s",
                         SLICE_ARG(text));
    }
    control_call_free(call);
}

static bool has_report(struct control *control)
{
    struct drill_record record;
    struct txn *txn;

    if (env_begin_read(control->env, &txn) != GW_OK)
        return false;
    bool has =
        read_record(txn, drill_state(control)->drill_run->id, &record) && record.has_report;
    txn_abort(txn);
    return has;
}

void drill_start(struct request *request, const struct drill_plan *plan)
{
    struct control *control = request->control;
    const struct drill_record *begin = &plan->act.begin;
    struct drill_act act = plan->act;
    uint64_t now_ms = control_now_ms(control);

    if (drill_state(control)->drill_run != NULL && has_report(control))
        forget(control); /* already finished; the next tick would free it */
    if (drill_state(control)->drill_run != NULL) {
        request_fail(
            request, GW_CONFLICT,
            "drill '%s' is not over yet; wait for its report, or gwctl drill abort "
            "%s",
            drill_state(control)->drill_run->id, drill_state(control)->drill_run->id);
        return;
    }
    struct drill_run *drill_run = calloc(1, sizeof *drill_run);
    if (drill_run == NULL || (control->nodes.format >= DRILL_TRAFFIC_FORMAT &&
                              (drill_run->traffic = drill_traffic_new(control)) == NULL)) {
        free(drill_run);
        request_fail(request, GW_NO_MEMORY, "begin the drill");
        return;
    }
    drill_run->control = control;
    drill_run->number = ++drill_state(control)->count;
    drill_run->kind = begin->kind;
    drill_run->is_asking = true; /* so that it does not end before the reply */
    drill_run->begun_ms = now_ms;
    drill_run->until_ms = now_ms + begin->for_ms;
    drill_run->operator_ms = plan->has_operator ? now_ms : 0;
    drill_run->broken_count = plan->broken_count;
    drill_run->report.agreement_ms = drill_run->report.restore_ms = DRILL_UNKNOWN;
    memcpy(drill_run->broken, plan->broken, sizeof drill_run->broken);
    snprintf(drill_run->region, sizeof drill_run->region, "%.*s", SLICE_ARG(begin->region));
    snprintf(drill_run->id, sizeof drill_run->id, "%s-%06lx", drill_kind_name(begin->kind),
             (unsigned long)(rng_next(&control->rng) >> 40));
    drill_state(control)->drill_run = drill_run;
    act.id = slice_from_string(drill_run->id);
    step(drill_run, now_ms); /* excludes earlier traffic */
    if (!drill_send(control, &act, begun, request)) {
        forget(control);
        request_fail(request, GW_NO_MEMORY, "begin the drill");
    }
}

bool drill_runs_here(const struct control *control, struct slice id)
{
    const struct drill_run *drill_run = drill_state(control)->drill_run;

    return drill_run != NULL && slice_equal(slice_from_string(drill_run->id), id);
}

void drill_note_poll(struct control *control, struct slice id)
{
    struct drill_run *drill_run = drill_state(control)->drill_run;

    if (drill_runs_here(control, id) && drill_run->operator_ms != 0)
        drill_run->operator_ms = control_now_ms(control);
}

/* ---- on every node ---- */

struct drill_scan {
    uint64_t now_ms;               /* log time */
    bool breaks;                   /* a drill is injecting failures */
    bool measures;                 /* a drill is running or its report is pending */
    char lost[DRILL_ID_LIMIT + 1]; /* a drill whose runner is lost */
};

static bool look_at(void *owner, struct slice key, const struct record *record)
{
    struct drill_scan *drill_scan = owner;
    struct drill_record drill;

    if (!drill_record_unpack(record->value, &drill) ||
        (drill.end != DRILL_GOES_ON && drill_scan->now_ms > drill.ended_ms + SETTLE_MAX_MS))
        return true;
    drill_scan->breaks |= drill.end == DRILL_GOES_ON;
    drill_scan->measures |= !drill.has_report;
    if (drill.end == DRILL_GOES_ON &&
        drill_scan->now_ms > drill.renewed_ms + DRILL_LEASE_MS)
        snprintf(drill_scan->lost, sizeof drill_scan->lost, "%.*s",
                 SLICE_ARG(slice_from(key, DRILL_PREFIX.size)));
    return true;
}

static void ended(struct control_call *call)
{
    drill_state(call->control)->is_ending = false;
    control_call_free(call);
}

static void drills_tick(struct control *control, uint64_t now_ms)
{
    struct drill_state *state = drill_state(control);
    struct drill_scan drill_scan = {.now_ms = log_clock_now_ms(control)};
    struct txn *txn;

    drill_history_update(control, now_ms);
    if (control->is_ending || env_begin_read(control->env, &txn) != GW_OK)
        return;
    record_walk(txn, DRILL_PREFIX, look_at, &drill_scan);
    txn_abort(txn);
    if (state->is_broken &&
        !drill_scan.breaks) /* observations made during the drill are discarded */
        reachability_lead(&region_state(control)->reachability);
    state->is_broken = drill_scan.breaks;
    if (drill_scan.measures) /* one status per second is too coarse for measuring */
        control_status_send(control);
    if (drill_scan.lost[0] != '\0' && control_is_leader(control) && !state->is_ending) {
        const struct drill_act act = {.type = DRILL_END,
                                      .id = slice_from_string(drill_scan.lost),
                                      .end = DRILL_RUNNER_LOST};
        state->is_ending = drill_send(control, &act, ended, NULL);
    }
    if (state->drill_run != NULL && !step(state->drill_run, now_ms))
        forget(control);
}

static void drills_close(struct control *control)
{
    forget(control);
}

static struct control_module drill_module = {
    .name = "drill",
    .order = ORDER_DRILLS,
    .state_size = sizeof(struct drill_state),
    .tick = drills_tick,
    .close = drills_close,
};
CONTROL_MODULE(drill_module);

struct drill_state *drill_state(const struct control *control)
{
    return control_module_state(control, &drill_module);
}
