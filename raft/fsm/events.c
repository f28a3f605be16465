/* Each event is a separate record, so adding one costs only its own size. New events evict
 * the oldest. After the limit is lowered, each new event evicts a few more, so no single
 * entry pays for all of them. */
#include "raft/fsm/events.h"

#include "raft/fsm/refusal.h"
#include "raft/fsm/retention.h"

#include <stdio.h>

#define KEY_SIZE      32
#define DROPPED_MAX   64 /* by one entry */
#define FORMAT_EVENTS 3

struct events_mark {
    uint64_t first, next; /* ids; equal if there are no events */
    uint64_t keep;
};

const char *event_type_name(enum event_type type)
{
    static const char *const names[EVENT_TYPES] = {"",
                                                   "leader-change",
                                                   "member-change",
                                                   "breaker-open",
                                                   "breaker-closed",
                                                   "endpoint-down",
                                                   "endpoint-up",
                                                   "region-state",
                                                   "config-applied",
                                                   "certificate-expiring",
                                                   "desired-nodes",
                                                   "ban",
                                                   "divergence",
                                                   "disk-low",
                                                   "drill",
                                                   "anomaly",
                                                   "audit",
                                                   "webhook-failed"};

    return names[type];
}

static struct slice key_of(uint64_t id, char *out)
{
    int size = snprintf(out, KEY_SIZE, "_event/%016llx", (unsigned long long)id);

    return slice_of(out, (size_t)size);
}

/* ---- the range of stored events ---- */

/* Returns GW_NOT_FOUND if no event was ever recorded. */
static enum result mark_get(struct txn *txn, struct events_mark *ret_mark)
{
    struct record record;
    enum result result = record_get(txn, EVENTS_KEY, &record);

    *ret_mark = (struct events_mark){1, 1, RETENTION_EVENTS};
    if (result != GW_OK)
        return result;
    struct unpack in = unpack_init(record.value);
    unpack_array(&in, 4);
    unpack_u64(&in);
    ret_mark->first = unpack_u64(&in);
    ret_mark->next = unpack_u64(&in);
    ret_mark->keep = unpack_u64(&in);
    return unpack_done(&in) ? GW_OK : GW_DAMAGED;
}

static enum result mark_put(struct command_context *call, const struct events_mark *mark)
{
    struct buffer out;
    enum result result = GW_NO_MEMORY;

    buffer_init(&out, 64);
    pack_array(&out, 4);
    pack_u64(&out, 1);
    pack_u64(&out, mark->first);
    pack_u64(&out, mark->next);
    pack_u64(&out, mark->keep);
    if (!out.failed)
        result = record_put(call->txn, EVENTS_KEY, buffer_slice(&out), call->index);
    buffer_deinit(&out);
    return result;
}

enum result events_configured(struct command_context *call)
{
    struct events_mark mark;
    struct retention retention;
    enum result result = mark_get(call->txn, &mark);

    if (result != GW_OK) /* the first event reads the setting */
        return result == GW_NOT_FOUND ? GW_OK : result;
    result = retention_get(call->txn, &retention);
    if (result != GW_OK || retention.events == mark.keep)
        return result;
    mark.keep = retention.events;
    return mark_put(call, &mark);
}

enum result events_range(struct txn *txn, uint64_t *ret_first, uint64_t *ret_last)
{
    struct events_mark mark;
    enum result result = mark_get(txn, &mark);
    bool has_any = mark.next > mark.first;

    *ret_first = has_any ? mark.first : 0;
    *ret_last = has_any ? mark.next - 1 : 0;
    return result == GW_NOT_FOUND ? GW_OK : result;
}

/* ---- a single event ---- */

/* Truncates at a character boundary, because the text is displayed. */
static struct slice cut(struct slice text)
{
    size_t size = text.size;

    if (size > EVENT_TEXT_LIMIT) {
        size = EVENT_TEXT_LIMIT;
        while (size > 0 && ((unsigned char)text.data[size] & 0xc0) == 0x80)
            size--;
    }
    return slice_sub(text, 0, size);
}

static void pack(struct buffer *out, const struct event *event)
{
    pack_array(out, 10);
    pack_u64(out, 1);
    pack_u64(out, event->type);
    pack_u64(out, event->index);
    pack_u64(out, event->now_ms);
    pack_u64(out, event->wall_ms);
    pack_text(out, cut(event->object));
    pack_text(out, cut(event->region));
    pack_text(out, cut(event->value));
    pack_text(out, cut(event->message));
    pack_text(out, cut(event->actor));
}

static bool unpack(struct slice bytes, struct event *ret_event)
{
    struct unpack in = unpack_init(bytes);
    struct event event = {0};

    unpack_array(&in, 10);
    if (unpack_u64(&in) != 1)
        return false;
    event.type = (enum event_type)unpack_u64_max(&in, EVENT_TYPES - 1);
    event.index = unpack_u64(&in);
    event.now_ms = unpack_u64(&in);
    event.wall_ms = unpack_u64(&in);
    event.object = unpack_text(&in, EVENT_TEXT_LIMIT);
    event.region = unpack_text(&in, EVENT_TEXT_LIMIT);
    event.value = unpack_text(&in, EVENT_TEXT_LIMIT);
    event.message = unpack_text(&in, EVENT_TEXT_LIMIT);
    event.actor = unpack_text(&in, EVENT_TEXT_LIMIT);
    if (!unpack_done(&in) || event.type == 0)
        return false;
    *ret_event = event;
    return true;
}

enum result event_get(struct txn *txn, uint64_t id, struct event *ret_event)
{
    char key[KEY_SIZE];
    struct record record;
    enum result result = record_get(txn, key_of(id, key), &record);

    if (result != GW_OK)
        return result;
    if (!unpack(record.value, ret_event))
        return GW_DAMAGED;
    ret_event->id = id;
    return GW_OK;
}

enum result events_note(struct command_context *call, const struct event *event)
{
    struct event noted = *event;
    struct events_mark mark;
    struct buffer out;
    char key[KEY_SIZE];

    call->is_told = true;
    if (call->format < FORMAT_EVENTS)
        return GW_OK;
    noted.index = call->index;
    noted.now_ms = call->state->now_ms;
    noted.wall_ms = call->header->wall_ms;
    buffer_init(&out, 0);
    pack(&out, &noted); /* before anything is written: see the header */
    enum result result = out.failed ? GW_NO_MEMORY : mark_get(call->txn, &mark);
    if (result == GW_NOT_FOUND) {
        struct retention retention;
        result = retention_get(call->txn, &retention);
        mark.keep = retention.events;
    }
    if (result == GW_OK)
        result =
            record_put(call->txn, key_of(mark.next, key), buffer_slice(&out), call->index);
    buffer_deinit(&out);
    if (result != GW_OK)
        return result;
    mark.next++;
    for (unsigned i = 0; i < DROPPED_MAX && mark.next - mark.first > mark.keep; i++) {
        result = record_delete(call->txn, key_of(mark.first++, key), call->index);
        if (result != GW_OK)
            return result;
    }
    return mark_put(call, &mark);
}

enum result events_audit(struct command_context *call)
{
    const struct command_actor actor = command_actor(call->header->actor);

    if (call->is_told || call->format < FORMAT_AUDIT || actor.what.size == 0)
        return GW_OK;
    return events_note(call, &(struct event){.type = EVENT_AUDIT,
                                             .object = actor.what,
                                             .actor = call->header->actor});
}

/* ---- COMMAND_EVENT ---- */

bool event_encode(struct buffer *out, const struct command_header *header,
                  const struct event *event)
{
    struct command_header numbered = *header;

    numbered.number = COMMAND_EVENT;
    command_begin(out, &numbered);
    pack(out, event);
    return !out->failed;
}

enum result event_apply(struct command_context *call)
{
    struct event event;

    return unpack(call->body, &event) ? events_note(call, &event) : command_malformed(call);
}
