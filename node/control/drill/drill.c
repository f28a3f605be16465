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
    uint64_t id, answered, failed, probes;
};

struct drilling {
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
    struct node_count counts[MEMBER_PEERS];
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
static void drop_departed(struct drilling *drilling, const struct member_list *list)
{
    size_t kept = 0;

    for (size_t k = 0; k < drilling->count_count; k++) {
        size_t i = 0;
        while (i < list->count && list->lines[i].id != drilling->counts[k].id)
            i++;
        if (i < list->count)
            drilling->counts[kept++] = drilling->counts[k];
    }
    drilling->count_count = kept;
}

static void count(struct drilling *drilling, const struct member_list *list,
                  uint64_t now_ms)
{
    struct drill_sample sample = {.at_ms = now_ms};

    drop_departed(drilling, list);
    for (size_t i = 0; i < list->count; i++) {
        const struct member_line *line = &list->lines[i];
        size_t k = 0;
        while (k < drilling->count_count && drilling->counts[k].id != line->id)
            k++;
        struct node_count *node = &drilling->counts[k];
        if (!line->has_status)
            continue;
        if (k == drilling->count_count) {
            drilling->count_count++;
            *node =
                (struct node_count){line->id, line->answered, line->failed, line->probes};
            continue;
        }
        sample.requests += counter_delta(&node->answered, line->answered);
        sample.failures += counter_delta(&node->failed, line->failed);
        drilling->report.probes += counter_delta(&node->probes, line->probes);
    }
    if (drilling->has_begun && drilling->traffic != NULL)
        drill_traffic_collect(drilling->traffic, list, drilling->begun_ms,
                              &drilling->timeline);
    else if (drilling->has_begun) /* older nodes report only their totals */
        drill_timeline_add(&drilling->timeline, &sample);
}

static void note_silence(struct drilling *drilling, uint64_t now_ms)
{
    if (now_ms - drilling->marked_ms > drilling->report.silence_ms)
        drilling->report.silence_ms = now_ms - drilling->marked_ms;
}

/* Returns the drill that a reply belongs to, or NULL if it is gone. */
static struct drilling *run_of_call(const struct control_call *call)
{
    struct drilling *drilling = drill_state(call->control)->drilling;

    return drilling != NULL && drilling->number == (uintptr_t)call->owner ? drilling : NULL;
}

static void marked(struct control_call *call)
{
    struct drilling *drilling = run_of_call(call);
    struct slice text;

    if (drilling != NULL && drilling->is_marking) {
        uint32_t number = drilling->next_mark++;
        drilling->is_marking = false;
        if (drill_answered(call, &text) == GW_OK) {
            uint64_t now_ms = control_now_ms(call->control);
            drilling->acknowledged[number / 8] |= (char)(1 << number % 8);
            drilling->report.acknowledged++;
            note_silence(drilling, now_ms);
            drilling->marked_ms = now_ms;
        }
    }
    control_call_free(call);
}

static void mark(struct drilling *drilling)
{
    const struct drill_act act = {.type = DRILL_MARK,
                                  .id = slice_from_string(drilling->id),
                                  .number = drilling->next_mark};

    if (!drilling->is_marking && drilling->next_mark < DRILL_MARKS_MAX)
        drilling->is_marking =
            drill_send(drilling->control, &act, marked, (void *)drilling->number);
}

/* ---- ending ---- */

static bool is_broken(const struct drilling *drilling, uint64_t id)
{
    for (size_t i = 0; i < drilling->broken_count; i++) {
        if (drilling->broken[i] == id)
            return true;
    }
    return false;
}

static enum drill_end check_end(struct drilling *drilling, const struct member_list *list,
                                uint64_t now_ms)
{
    const struct control *control = drilling->control;
    const struct cluster_spec *cluster =
        catalog_settings(control->visible == NULL ? NULL : &control->visible->catalog);
    struct drill_input input = {
        .now_ms = now_ms,
        .begun_ms = drilling->begun_ms,
        .until_ms = drilling->until_ms,
        .operator_ms = drilling->operator_ms,
        .abort_errors = cluster->drills.abort_errors,
        .lately = drill_sum(&drilling->timeline,
                            now_ms > DRILL_HELD_MS ? now_ms - DRILL_HELD_MS : 0),
        .voters = list->voters};
    bool is_unwell = false;

    for (size_t i = 0; i < list->count; i++) {
        const struct member_line *line = &list->lines[i];
        if (is_broken(drilling, line->id))
            continue;
        input.voters_left += line->is_voter && line->was_seen && line->seen_ms < UNWELL_MS;
        is_unwell |= !line->is_reachable && line->node != NULL &&
                     strcmp(line->node->region, drilling->region) != 0;
    }
    drilling->unwell_ms = !is_unwell                 ? 0
                          : drilling->unwell_ms == 0 ? now_ms
                                                     : drilling->unwell_ms;
    input.is_other_region_unwell = is_unwell && now_ms > drilling->unwell_ms + UNWELL_MS;
    return drill_judge(&input);
}

static void asked(struct control_call *call)
{
    struct drilling *drilling = run_of_call(call);

    if (drilling != NULL)
        drilling->is_asking = false;
    control_call_free(call);
}

static void end(struct drilling *drilling, enum drill_end why)
{
    const struct drill_act act = {
        .type = DRILL_END, .id = slice_from_string(drilling->id), .end = why};

    if (!drilling->is_asking)
        drilling->is_asking =
            drill_send(drilling->control, &act, asked, (void *)drilling->number);
}

/* ---- the report ---- */

/* Finds the cluster's first decision after the entry that started the drill. Log time may
 * stand still during an election, so the decision is dated no earlier than the last time
 * this node saw none. */
static void find_agreement(struct drilling *drilling, struct txn *txn,
                           const struct drill_record *record, uint64_t now_ms)
{
    uint64_t *agreement_ms = &drilling->report.agreement_ms;
    uint64_t first, last;
    struct event event;

    if (*agreement_ms != DRILL_UNKNOWN || events_range(txn, &first, &last) != GW_OK)
        return;
    for (uint64_t id = last;
         id > drilling->event_id && id >= first && event_get(txn, id, &event) == GW_OK &&
         event.index >= record->index;
         id--) {
        bool is_decision =
            event.type == EVENT_LEADER_CHANGE || event.type == EVENT_BREAKER_OPEN ||
            event.type == EVENT_ENDPOINT_DOWN || event.type == EVENT_REGION_STATE;
        if (is_decision && (record->ended_ms == 0 || event.now_ms < record->ended_ms))
            *agreement_ms = event.now_ms - record->begun_ms;
    }
    drilling->event_id = last;
    if (*agreement_ms == DRILL_UNKNOWN)
        drilling->undecided_ms = now_ms - drilling->begun_ms;
    else if (*agreement_ms < drilling->undecided_ms)
        *agreement_ms = drilling->undecided_ms;
}

static void reported(struct control_call *call)
{
    struct drilling *drilling = run_of_call(call);
    struct slice text;
    enum result result = drill_answered(call, &text);

    if (drilling != NULL) {
        drilling->is_asking = false;
        drilling->is_reported = result == GW_OK || result == GW_NOT_FOUND;
    }
    control_call_free(call);
}

static void report(struct drilling *drilling, const struct drill_record *record)
{
    struct drill_report *report = &drilling->report;
    struct drill_sample sum = drill_sum(&drilling->timeline, drilling->begun_ms);

    report->missing = 0;
    for (uint32_t i = 0; i < drilling->next_mark; i++)
        report->missing +=
            drill_has_mark(slice_of(drilling->acknowledged, DRILL_MARK_BYTES), i) &&
            !drill_has_mark(record->marks, i);
    report->requests = sum.requests;
    report->lost = sum.failures;
    if (!drill_recovery(&drilling->timeline, drilling->begun_ms, &report->recovery_ms))
        report->recovery_ms = DRILL_UNKNOWN;
    const struct drill_act act = {
        .type = DRILL_REPORT, .id = slice_from_string(drilling->id), .report = *report};
    drilling->is_asking =
        drill_send(drilling->control, &act, reported, (void *)drilling->number);
}

/* Success counts only after it has lasted for a while, even if it began only when the drill
 * ended. Nodes that were cut off must also have reported their traffic. */
static bool has_settled(const struct drilling *drilling, const struct member_list *list,
                        uint64_t now_ms)
{
    uint64_t recovery_ms;

    if (now_ms < drilling->ended_ms + SETTLE_MIN_MS)
        return false;
    if (drilling->kind == DRILL_RESTORE || now_ms > drilling->ended_ms + SETTLE_MAX_MS)
        return true;
    for (size_t i = 0; i < list->count; i++) {
        if (!list->lines[i].is_reachable)
            return false;
    }
    const uint64_t complete_ms = now_ms - SETTLE_MIN_MS / 2;
    if (drilling->traffic != NULL &&
        !drill_traffic_is_complete(drilling->traffic, list, complete_ms))
        return false;
    return drill_recovery(&drilling->timeline, drilling->begun_ms, &recovery_ms) ||
           drill_sum(&drilling->timeline, drilling->begun_ms).requests == 0;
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
static void note_started(struct drilling *drilling, uint64_t at_ms)
{
    drilling->has_begun = true;
    drilling->until_ms += at_ms - drilling->begun_ms;
    drilling->begun_ms = drilling->marked_ms = at_ms;
    if (drilling->kind == DRILL_RESTORE)
        drilling->trial = restore_trial_start(drilling->control);
    log_event(LOG_WARN, "drill", "drill begun", LOG_STR("id", drilling->id),
              LOG_MESSAGE("a drill started"));
}

static void begin_if_recorded(struct drilling *drilling)
{
    struct drill_record record;
    struct txn *txn;

    if (drilling->has_begun || env_begin_read(drilling->control->env, &txn) != GW_OK)
        return;
    bool is_known = read_record(txn, drilling->id, &record);
    txn_abort(txn);
    if (is_known)
        note_started(drilling, drilling->begun_ms); /* when it was sent */
}

/* False: the drill has finished. */
static bool step(struct drilling *drilling, uint64_t now_ms)
{
    struct control *control = drilling->control;
    struct member_list list;
    struct drill_record record;
    struct txn *txn;

    members_gather(control, &list);
    count(drilling, &list, now_ms);
    begin_if_recorded(drilling);
    if (!drilling->has_begun)
        return true;
    if (drilling->is_reported || env_begin_read(control->env, &txn) != GW_OK)
        return !drilling->is_reported;
    bool is_known = read_record(txn, drilling->id, &record);
    bool is_tried = drilling->trial != NULL &&
                    restore_trial_take(&drilling->trial, &drilling->report.restore_ms,
                                       &drilling->report.is_same);
    if (is_known)
        find_agreement(drilling, txn, &record, now_ms);
    if (is_known && record.end != DRILL_GOES_ON && drilling->ended_ms == 0)
        drilling->ended_ms = now_ms;
    if (drilling->ended_ms == 0) {
        enum drill_end why = check_end(drilling, &list, now_ms);
        note_silence(drilling, now_ms);
        mark(drilling);
        if (drilling->kind == DRILL_RESTORE && (is_tried || why == DRILL_OVER))
            why = drilling->trial == NULL ? DRILL_OVER : DRILL_GOES_ON;
        if (why != DRILL_GOES_ON)
            end(drilling, why);
    } else if (is_known && !drilling->is_marking && !drilling->is_asking &&
               has_settled(drilling, &list, now_ms)) {
        report(drilling, &record);
    }
    txn_abort(txn);
    /* The record may be gone, or there may be no quorum for a report. */
    return drilling->trial != NULL || now_ms < drilling->until_ms + GIVE_UP_MS;
}

/* ---- starting ---- */

static void forget(struct control *control)
{
    if (drill_state(control)->drilling != NULL) {
        restore_trial_leave(drill_state(control)->drilling->trial);
        drill_traffic_free(drill_state(control)->drilling->traffic);
    }
    free(drill_state(control)->drilling);
    drill_state(control)->drilling = NULL;
}

static void reply_with_id(struct request *request, const char *id)
{
    struct emit emit;

    emit_init(&emit, &request->out, false);
    emit_object(&emit);
    emit_key(&emit, "id");
    emit_cstring(&emit, id);
    emit_object_end(&emit);
    request_reply(request, 201, buffer_slice(&request->out));
}

static void begun(struct control_call *call)
{
    struct control *control = call->control;
    struct drilling *drilling = drill_state(control)->drilling;
    struct request *request = call->owner;
    struct slice text;
    enum result result = drill_answered(call, &text);

    if (drilling != NULL && result == GW_OK && !drilling->has_begun)
        note_started(drilling, control_now_ms(control));
    else if (drilling != NULL)
        begin_if_recorded(drilling);
    if (drilling != NULL && drilling->has_begun) {
        drilling->is_asking = false;
        drilling->operator_ms = drilling->operator_ms == 0 ? 0 : control_now_ms(control);
        reply_with_id(request, drilling->id);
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
        read_record(txn, drill_state(control)->drilling->id, &record) && record.has_report;
    txn_abort(txn);
    return has;
}

void drill_start(struct request *request, const struct drill_plan *plan)
{
    struct control *control = request->control;
    const struct drill_record *begin = &plan->act.begin;
    struct drill_act act = plan->act;
    uint64_t now_ms = control_now_ms(control);

    if (drill_state(control)->drilling != NULL && has_report(control))
        forget(control); /* already finished; the next tick would free it */
    if (drill_state(control)->drilling != NULL) {
        request_fail(
            request, GW_CONFLICT,
            "drill '%s' is not over yet; wait for its report, or gwctl drill abort "
            "%s",
            drill_state(control)->drilling->id, drill_state(control)->drilling->id);
        return;
    }
    struct drilling *drilling = calloc(1, sizeof *drilling);
    if (drilling == NULL || (control->nodes.format >= DRILL_TRAFFIC_FORMAT &&
                             (drilling->traffic = drill_traffic_new(control)) == NULL)) {
        free(drilling);
        request_fail(request, GW_NO_MEMORY, "begin the drill");
        return;
    }
    drilling->control = control;
    drilling->number = ++drill_state(control)->count;
    drilling->kind = begin->kind;
    drilling->is_asking = true; /* so that it does not end before the reply */
    drilling->begun_ms = now_ms;
    drilling->until_ms = now_ms + begin->for_ms;
    drilling->operator_ms = plan->has_operator ? now_ms : 0;
    drilling->broken_count = plan->broken_count;
    drilling->report.agreement_ms = drilling->report.restore_ms = DRILL_UNKNOWN;
    memcpy(drilling->broken, plan->broken, sizeof drilling->broken);
    snprintf(drilling->region, sizeof drilling->region, "%.*s", SLICE_ARG(begin->region));
    snprintf(drilling->id, sizeof drilling->id, "%s-%06lx", drill_kind_name(begin->kind),
             (unsigned long)(rng_next(&control->rng) >> 40));
    drill_state(control)->drilling = drilling;
    act.id = slice_from_string(drilling->id);
    step(drilling, now_ms); /* excludes earlier traffic */
    if (!drill_send(control, &act, begun, request)) {
        forget(control);
        request_fail(request, GW_NO_MEMORY, "begin the drill");
    }
}

bool drill_runs_here(const struct control *control, struct slice id)
{
    const struct drilling *drilling = drill_state(control)->drilling;

    return drilling != NULL && slice_equal(slice_from_string(drilling->id), id);
}

void drill_heard(struct control *control, struct slice id)
{
    struct drilling *drilling = drill_state(control)->drilling;

    if (drill_runs_here(control, id) && drilling->operator_ms != 0)
        drilling->operator_ms = control_now_ms(control);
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
    if (state->drilling != NULL && !step(state->drilling, now_ms))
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
