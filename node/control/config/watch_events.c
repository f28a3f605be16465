/* An event:
 *   event: changed
 *   data: {"revision","action","kind","name","at","by","message","resource"}
 *   id: 4183          only on the last event of a revision
 * If the last revision read has no change that matches the filter, a bare id follows. The
 * client stores it and dispatches no event. So a watch of a kind that rarely changes can be
 * resumed after the history has been compacted. */
#include "node/control/config/watch_events.h"

#include "base/injected_bug.h"
#include "base/time.h"
#include "model/catalog/resource.h"
#include "node/control/config/history_emit.h"
#include "raft/fsm/command.h"

static enum result emit_resource(struct json_writer *writer, const struct replay_item *item,
                                 struct error *err)
{
    const struct record *after = &item->after;

    json_write_key(writer, "resource");
    if (item->action == HISTORY_DELETED) {
        json_write_null(writer);
        return GW_OK;
    }
    struct resource *resource = resource_unpack(
        item->key, after->value, after->create_revision, after->mod_revision, err);
    if (resource == NULL)
        return error_wrap(err, "read '%.*s' from the history", SLICE_ARG(item->key));
    resource_emit(writer, resource, RESOURCE_GET);
    resource_unref(resource);
    return GW_OK;
}

static enum result write_event(struct buffer *text, const struct replay_entry *entry,
                               const struct replay_item *item, enum kind kind,
                               struct slice name, struct error *err)
{
    const char *action = history_action_name(item->action);
    char at[TIME_TEXT_SIZE];
    struct json_writer writer;

    time_format(entry->header.wall_ms, at);
    buffer_printf(text, "event: %s\ndata: ", action);
    json_writer_init(&writer, text, false);
    json_write_object(&writer);
    json_write_key(&writer, "revision");
    json_write_u64_string(&writer, entry->revision);
    json_write_key(&writer, "action");
    json_write_cstring(&writer, action);
    json_write_key(&writer, "kind");
    json_write_cstring(&writer, kind_name(kind));
    json_write_key(&writer, "name");
    json_write_string(&writer, name);
    json_write_key(&writer, "at");
    json_write_cstring(&writer, at);
    json_write_key(&writer, "by");
    json_write_string(&writer, command_actor(entry->header.actor).who);
    json_write_key(&writer, "message");
    json_write_string(&writer, entry->header.message);
    enum result result = emit_resource(&writer, item, err);
    json_write_object_end(&writer);
    buffer_append_byte(text, '\n');
    return result;
}

/* The id follows the last event, so each event is terminated by the next one or by the
 * id. */
static enum result write_entry(struct buffer *text, const struct replay_entry *entry,
                               const struct history_filter *filter, bool *ret_has_any,
                               struct error *err)
{
    enum result result = GW_OK;
    bool has_any = false;

    for (uint32_t i = 0; result == GW_OK && i < entry->header.item_count; i++) {
        const struct replay_item *item = &entry->items[i];
        enum kind kind;
        struct slice name;
        if (!history_filter_takes(filter, item->key, &kind, &name))
            continue;
        if (has_any)
            buffer_append_byte(text, '\n');
        has_any = true;
        result = write_event(text, entry, item, kind, name, err);
    }
    if (has_any)
        buffer_printf(text, "id: %llu\n\n", (unsigned long long)entry->revision);
    *ret_has_any = has_any;
    return result;
}

static enum result write_replay(struct txn *txn, const struct history_filter *filter,
                                uint64_t since, struct buffer *text, uint64_t *until,
                                struct error *err)
{
    struct replay replay;
    bool has_any = true;

    enum result result = replay_read(txn, since, *until, &replay);
    if (result != GW_OK)
        return error_set(err, result, "read the history: %s", result_text(result));
    for (size_t i = 0; result == GW_OK && i < replay.count; i++) {
        if (GW_INJECTED_BUG("watch-gap") && replay.entries[i].revision % 64 == 0)
            continue;
        result = write_entry(text, &replay.entries[i], filter, &has_any, err);
        if (text->size >= WATCH_EVENTS_BYTES) {
            *until = replay.entries[i].revision;
            break;
        }
    }
    if (!has_any)
        buffer_printf(text, "id: %llu\n\n", (unsigned long long)*until);
    replay_deinit(&replay);
    if (result == GW_OK && text->failed)
        result = error_set(err, GW_NO_MEMORY, "write the events");
    return result;
}

enum result watch_events_read(struct env *env, enum kind kind, struct slice name,
                              uint64_t since, struct buffer *text, uint64_t *ret_until,
                              struct error *err)
{
    const struct history_filter filter = {.kind = kind, .name = name};
    struct record_state state;
    struct txn *txn;
    uint64_t until = since;

    enum result result = env_begin_read(env, &txn);
    if (result == GW_OK)
        result = record_state_get(txn, &state);
    if (result != GW_OK)
        error_set(err, result, "read the history: %s", result_text(result));
    else if (state.revision > since) {
        until = state.revision;
        result = write_replay(txn, &filter, since, text, &until, err);
    }
    txn_abort(txn);
    if (result == GW_OK)
        *ret_until = until;
    return result;
}
