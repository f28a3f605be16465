/* The drill record is rewritten with each mark: a few hundred bytes, five times a second,
 * while a drill runs. */
#include "raft/fsm/drills.h"

#include "raft/fsm/events.h"
#include "raft/fsm/fault_point.h"
#include "raft/fsm/refusal.h"
#include "raft/fsm/regions.h"

#include <stdio.h>
#include <stdlib.h>

/* Refusal and event texts in this file are replicated state: see raft/fsm/refusal.h. */

#define KEY_SIZE 64

/* ---- packing ---- */

static void report_pack(struct buffer *out, const struct drill_report *report)
{
    pack_array(out, 10);
    pack_u64(out, report->recovery_ms);
    pack_u64(out, report->acknowledged);
    pack_u64(out, report->missing);
    pack_u64(out, report->silence_ms);
    pack_u64(out, report->agreement_ms);
    pack_u64(out, report->requests);
    pack_u64(out, report->lost);
    pack_u64(out, report->probes);
    pack_u64(out, report->restore_ms);
    pack_bool(out, report->is_same);
}

static void report_unpack(struct unpack *in, struct drill_report *report)
{
    unpack_array(in, 10);
    report->recovery_ms = unpack_u64(in);
    report->acknowledged = unpack_u64(in);
    report->missing = unpack_u64(in);
    report->silence_ms = unpack_u64(in);
    report->agreement_ms = unpack_u64(in);
    report->requests = unpack_u64(in);
    report->lost = unpack_u64(in);
    report->probes = unpack_u64(in);
    report->restore_ms = unpack_u64(in);
    report->is_same = unpack_bool(in);
}

static void record_pack(struct buffer *out, const struct drill_record *record)
{
    pack_array(out, 15);
    pack_u64(out, 1);
    pack_u64(out, record->kind);
    pack_u64(out, record->end);
    pack_text(out, record->region);
    pack_text(out, record->target);
    pack_text(out, record->actor);
    pack_u64(out, record->runner);
    pack_u64(out, record->for_ms);
    pack_u64(out, record->begun_wall_ms);
    pack_u64(out, record->begun_ms);
    pack_u64(out, record->renewed_ms);
    pack_u64(out, record->ended_ms);
    pack_u64(out, record->index);
    pack_bytes(out, record->marks);
    if (record->has_report)
        report_pack(out, &record->report);
    else
        pack_nil(out);
}

bool drill_record_unpack(struct slice bytes, struct drill_record *ret_record)
{
    struct unpack in = unpack_init(bytes);
    struct drill_record record = {0};

    unpack_array(&in, 15);
    if (unpack_u64(&in) != 1)
        return false;
    record.kind = (enum drill_kind)unpack_u64_max(&in, DRILL_KINDS - 1);
    record.end = (enum drill_end)unpack_u64_max(&in, DRILL_ENDS - 1);
    record.region = unpack_text(&in, DRILL_NAME_LIMIT);
    record.target = unpack_text(&in, DRILL_NAME_LIMIT);
    record.actor = unpack_text(&in, DRILL_NAME_LIMIT);
    record.runner = unpack_u64(&in);
    record.for_ms = unpack_u64_max(&in, DRILL_FOR_MAX_MS);
    record.begun_wall_ms = unpack_u64(&in);
    record.begun_ms = unpack_u64(&in);
    record.renewed_ms = unpack_u64(&in);
    record.ended_ms = unpack_u64(&in);
    record.index = unpack_u64(&in);
    record.marks = unpack_bytes(&in, DRILL_MARK_BYTES);
    record.has_report = !unpack_nil(&in);
    if (record.has_report)
        report_unpack(&in, &record.report);
    if (!unpack_done(&in) || record.kind == 0)
        return false;
    *ret_record = record;
    return true;
}

bool drill_has_mark(struct slice marks, uint32_t number)
{
    return number / 8 < marks.size && (marks.data[number / 8] >> (number % 8) & 1) != 0;
}

void drill_act_pack(struct buffer *out, const struct drill_act *act)
{
    pack_array(out, 3);
    pack_u64(out, act->type);
    pack_text(out, act->id);
    switch (act->type) {
    case DRILL_BEGIN:
        pack_array(out, 8);
        pack_u64(out, act->begin.kind);
        pack_text(out, act->begin.region);
        pack_text(out, act->begin.target);
        pack_text(out, act->begin.actor);
        pack_u64(out, act->begin.runner);
        pack_u64(out, act->begin.for_ms);
        pack_array(out, act->fault_count);
        for (size_t i = 0; i < act->fault_count; i++)
            pack_bytes(out, act->faults[i]);
        pack_bytes(out, act->evacuation);
        return;
    case DRILL_MARK:
        pack_u64(out, act->number);
        return;
    case DRILL_END:
        pack_u64(out, act->end);
        return;
    case DRILL_REPORT:
        report_pack(out, &act->report);
        return;
    }
}

static void begin_unpack(struct unpack *in, struct drill_act *act)
{
    unpack_array(in, 8);
    act->begin.kind = (enum drill_kind)unpack_u64_max(in, DRILL_KINDS - 1);
    act->begin.region = unpack_text(in, DRILL_NAME_LIMIT);
    act->begin.target = unpack_text(in, DRILL_NAME_LIMIT);
    act->begin.actor = unpack_text(in, DRILL_NAME_LIMIT);
    act->begin.runner = unpack_u64(in);
    act->begin.for_ms = unpack_u64_max(in, DRILL_FOR_MAX_MS);
    act->fault_count = unpack_array_max(in, DRILL_FAULTS_MAX);
    for (size_t i = 0; i < act->fault_count; i++)
        act->faults[i] = unpack_bytes(in, 4096);
    act->evacuation = unpack_bytes(in, 65536);
    if (act->begin.kind == 0)
        in->failed = true;
}

bool drill_act_unpack(struct slice bytes, struct drill_act *ret_act)
{
    struct unpack in = unpack_init(bytes);

    memset(ret_act, 0, sizeof *ret_act);
    unpack_array(&in, 3);
    ret_act->type = (enum drill_act_type)unpack_u64_max(&in, DRILL_REPORT);
    ret_act->id = unpack_text(&in, DRILL_ID_LIMIT);
    switch (ret_act->type) {
    case DRILL_BEGIN:
        begin_unpack(&in, ret_act);
        break;
    case DRILL_MARK:
        ret_act->number = (uint32_t)unpack_u64_max(&in, DRILL_MARKS_MAX - 1);
        break;
    case DRILL_END:
        ret_act->end = (enum drill_end)unpack_u64_max(&in, DRILL_ENDS - 1);
        break;
    case DRILL_REPORT:
        report_unpack(&in, &ret_act->report);
        break;
    default:
        return false;
    }
    return unpack_done(&in) && ret_act->id.size > 0;
}

bool drill_encode(struct buffer *out, const struct command_header *header,
                  const struct drill_act *act)
{
    struct command_header numbered = *header;

    numbered.number = COMMAND_DRILL;
    command_begin(out, &numbered);
    drill_act_pack(out, act);
    return !out->failed;
}

/* ---- records ---- */

static struct slice key_of(struct slice id, char *out)
{
    int size = snprintf(out, KEY_SIZE, "_drill/%.*s", SLICE_ARG(id));

    return slice_of(out, (size_t)size);
}

static enum result put(struct command_context *call, struct slice id,
                       const struct drill_record *record)
{
    char key[KEY_SIZE];
    struct buffer out;
    enum result result = GW_NO_MEMORY;

    buffer_init(&out, 0);
    record_pack(&out, record);
    if (!out.failed)
        result = record_put(call->txn, key_of(id, key), buffer_slice(&out), call->index);
    buffer_deinit(&out);
    return result;
}

struct search {
    size_t count;
    bool is_busy;
    uint64_t oldest; /* index */
    char oldest_key[KEY_SIZE], busy_id[DRILL_ID_LIMIT + 1];
};

static bool look(void *owner, struct slice key, const struct record *record)
{
    struct search *search = owner;
    struct drill_record drill;

    search->count++;
    if (!drill_record_unpack(record->value, &drill))
        return true;
    if (drill.end == DRILL_GOES_ON) {
        search->is_busy = true;
        snprintf(search->busy_id, sizeof search->busy_id, "%.*s",
                 SLICE_ARG(slice_from(key, DRILL_PREFIX.size)));
    }
    if (search->oldest == 0 || drill.index < search->oldest) {
        search->oldest = drill.index;
        snprintf(search->oldest_key, sizeof search->oldest_key, "%.*s", SLICE_ARG(key));
    }
    return true;
}

static enum result note(struct command_context *call, struct slice id,
                        const struct drill_record *record, const char *value,
                        const char *message)
{
    char object[KEY_SIZE];
    int size = snprintf(object, sizeof object, "drill/%.*s", SLICE_ARG(id));

    return events_note(call, &(struct event){.type = EVENT_DRILL,
                                             .object = slice_of(object, (size_t)size),
                                             .region = record->region,
                                             .value = slice_from_string(value),
                                             .message = slice_from_string(message),
                                             .actor = call->header->actor});
}

/* ---- faults ---- */

size_t drill_faults_limit(uint64_t format)
{
    return format < DRILL_MANY_FORMAT ? DRILL_FAULTS_FEW : DRILL_FAULTS_MAX;
}

static enum result put_faults(struct command_context *call, const struct drill_act *act)
{
    enum result result = GW_OK;

    for (size_t i = 0; result == GW_OK && i < act->fault_count; i++) {
        char key[KEY_SIZE];
        int size = snprintf(key, sizeof key, "_fault/%.*s-%zu", SLICE_ARG(act->id), i);
        result =
            record_put(call->txn, slice_of(key, (size_t)size), act->faults[i], call->index);
    }
    return result;
}

static enum result take_back(struct command_context *call, struct slice id,
                             const struct drill_record *record)
{
    struct regions regions;
    enum result result = GW_OK;

    for (size_t i = 0; result == GW_OK && i < drill_faults_limit(call->format); i++) {
        char key[KEY_SIZE];
        int size = snprintf(key, sizeof key, "_fault/%.*s-%zu", SLICE_ARG(id), i);
        result = record_delete(call->txn, slice_of(key, (size_t)size), call->index);
    }
    if (result == GW_OK)
        result = regions_get(call->txn, &regions);
    return result == GW_OK && regions_end_drill(&regions, record->region, record->begun_ms,
                                                call->state->now_ms)
               ? regions_put(call, &regions)
               : result;
}

/* ---- actions ---- */

static enum result begin(struct command_context *call, struct drill_act *act)
{
    static const char no_marks[DRILL_MARK_BYTES];
    struct search search = {0};
    struct drill_record *record = &act->begin;
    enum result result = record_walk(call->txn, DRILL_PREFIX, look, &search);

    if (result != GW_OK)
        return result;
    if (search.is_busy)
        return command_refuse(call, GW_CONFLICT,
                              "drill '%s' still runs; wait for its end, or gwctl drill "
                              "abort %s",
                              search.busy_id, search.busy_id);
    if (act->evacuation.size > 0) {
        struct command_context order = *call;
        order.body = act->evacuation;
        result = regions_apply(&order); /* a rejection goes into the shared result */
        if (result != GW_OK || call->answer->result != GW_OK)
            return result;
    }
    if (search.count >= DRILLS_KEPT)
        result =
            record_delete(call->txn, slice_from_string(search.oldest_key), call->index);
    record->begun_ms = record->renewed_ms = call->state->now_ms;
    record->begun_wall_ms = call->header->wall_ms;
    record->index = call->index;
    record->marks = slice_of(no_marks, sizeof no_marks);
    if (result == GW_OK)
        result = put_faults(call, act);
    if (result == GW_OK)
        result = put(call, act->id, record);
    return result == GW_OK
               ? note(call, act->id, record, "begun", drill_kind_name(record->kind))
               : result;
}

/* `record` points into a copy. */
static enum result go_on(struct command_context *call, const struct drill_act *act,
                         struct drill_record *record)
{
    char marks[DRILL_MARK_BYTES] = {0};
    const char *what, *why;
    enum result result = GW_OK;

    memcpy(marks, record->marks.data, record->marks.size);
    record->marks = slice_of(marks, sizeof marks);
    switch (act->type) {
    case DRILL_MARK:
        marks[act->number / 8] |= (char)(1 << act->number % 8);
        record->renewed_ms = call->state->now_ms;
        return put(call, act->id, record);
    case DRILL_END:
        if (record->end != DRILL_GOES_ON)
            return command_refuse(call, GW_CONFLICT, "drill '%.*s' is over",
                                  SLICE_ARG(act->id));
        record->end = act->end == DRILL_GOES_ON ? DRILL_ABORTED : act->end;
        record->ended_ms = call->state->now_ms;
        result = take_back(call, act->id, record);
        what = "ended";
        why = drill_end_name(record->end);
        break;
    default:
        record->has_report = true;
        record->report = act->report;
        why = drill_missed(record->kind, record->end, record->ended_ms - record->begun_ms,
                           &act->report);
        what = why == NULL ? "met" : "missed";
        why = why == NULL ? "every objective" : why;
    }
    if (result == GW_OK)
        result = put(call, act->id, record);
    return result == GW_OK ? note(call, act->id, record, what, why) : result;
}

enum result drill_apply(struct command_context *call)
{
    struct drill_act *act = malloc(sizeof *act);
    struct drill_record drill;
    struct record record;
    struct buffer copy;
    char key[KEY_SIZE];
    enum result result;

    if (act == NULL)
        return GW_NO_MEMORY;
    if (!drill_act_unpack(call->body, act) ||
        act->fault_count > drill_faults_limit(call->format)) {
        result = command_malformed(call);
    } else if (act->type == DRILL_BEGIN) {
        result = begin(call, act);
    } else {
        result = record_get(call->txn, key_of(act->id, key), &record);
        buffer_init(&copy, 0);
        if (result == GW_NOT_FOUND)
            result = command_refuse(call, GW_NOT_FOUND, "there is no drill '%.*s'",
                                    SLICE_ARG(act->id));
        else if (result == GW_OK && !buffer_append_slice(&copy, record.value))
            result = GW_NO_MEMORY;
        else if (result == GW_OK && !drill_record_unpack(buffer_slice(&copy), &drill))
            result = GW_DAMAGED;
        else if (result == GW_OK)
            result = go_on(call, act, &drill);
        buffer_deinit(&copy);
    }
    free(act);
    return result;
}
