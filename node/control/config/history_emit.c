/* The history holds only keys of resources. A key that this version does not know is
 * omitted. */
#include "node/control/config/history_emit.h"

#include "base/time.h"
#include "model/catalog/resource.h"
#include "raft/fsm/command.h"

bool history_filter_read(struct request *request, struct history_filter *ret_filter)
{
    struct slice text;

    *ret_filter = (struct history_filter){.kind = KIND_NONE};
    if (request_query(request, "kind", &text) && !slice_equal(text, SLICE("all"))) {
        ret_filter->kind = kind_by_name(text);
        if (ret_filter->kind == KIND_NONE) {
            const char *nearest = kind_suggest(text);
            request_fail(request, GW_NOT_FOUND, "there is no kind '%.*s'%s%s%s",
                         SLICE_ARG(text), nearest == NULL ? "" : " (did you mean '",
                         nearest == NULL ? "" : nearest, nearest == NULL ? "" : "'?)");
            return false;
        }
    }
    if (request_query(request, "name", &text))
        ret_filter->name = text;
    return true;
}

bool history_filter_takes(const struct history_filter *filter, struct slice key,
                          enum kind *ret_kind, struct slice *ret_name)
{
    return resource_key_parse(key, ret_kind, ret_name) &&
           (filter->kind == KIND_NONE || filter->kind == *ret_kind) &&
           (filter->name.size == 0 || slice_equal(filter->name, *ret_name));
}

bool history_matches(const struct history_filter *filter, struct slice packed)
{
    struct unpack in;
    struct history_header header;
    struct history_item item;
    enum kind kind;
    struct slice name;

    if (!history_entry_open(packed, &in, &header))
        return false;
    for (uint32_t i = 0; i < header.item_count; i++) {
        if (!history_entry_next(&in, &item))
            return false;
        if (history_filter_takes(filter, item.key, &kind, &name))
            return true;
    }
    return false;
}

static void emit_header(struct json_writer *writer, uint64_t revision,
                        const struct history_header *header)
{
    char at[TIME_TEXT_SIZE];

    time_format(header->wall_ms, at);
    json_write_key(writer, "revision");
    json_write_u64_string(writer, revision);
    json_write_key(writer, "at");
    json_write_cstring(writer, at);
    json_write_key(writer, "by");
    json_write_string(writer, command_actor(header->actor).who);
    json_write_key(writer, "message");
    json_write_string(writer, header->message);
    json_write_key(writer, "changeCount");
    json_write_u64(writer, header->item_count);
}

const char *history_action_name(enum history_action action)
{
    static const char *const words[] = {[HISTORY_CREATED] = "created",
                                        [HISTORY_CHANGED] = "changed",
                                        [HISTORY_DELETED] = "deleted"};

    return words[action];
}

static void emit_change(struct json_writer *writer, enum kind kind, struct slice name,
                        enum history_action action)
{
    json_write_key(writer, "kind");
    json_write_cstring(writer, kind_name(kind));
    json_write_key(writer, "name");
    json_write_string(writer, name);
    json_write_key(writer, "action");
    json_write_cstring(writer, history_action_name(action));
}

void history_emit(struct json_writer *writer, uint64_t revision,
                  const struct history_filter *filter, struct slice packed)
{
    struct unpack in;
    struct history_header header;
    struct history_item item;
    enum kind kind;
    struct slice name;
    unsigned told = 0;

    if (!history_entry_open(packed, &in, &header))
        return;
    json_write_object(writer);
    emit_header(writer, revision, &header);
    json_write_key(writer, "changes");
    json_write_array(writer);
    for (uint32_t i = 0; i < header.item_count && told < HISTORY_CHANGES_MAX; i++) {
        if (!history_entry_next(&in, &item))
            break;
        if (!history_filter_takes(filter, item.key, &kind, &name))
            continue;
        told++;
        json_write_object(writer);
        emit_change(writer, kind, name, item.action);
        json_write_object_end(writer);
    }
    json_write_array_end(writer);
    json_write_object_end(writer);
}
