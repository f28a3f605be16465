/* In a status message, failures are a flat array with four items for each Listener: name,
 * cause, bind address and error text. Left-out Certificates have three items each: name,
 * Listener and error text. */
#include "node/control/publish/listener_status.h"

#include "base/unpack.h"
#include "model/formats/units.h"
#include "node/control/cluster/members.h"
#include "node/control/core/api_common.h"
#include "node/control/core/api_macros.h"
#include "node/control/core/node_status.h"
#include "node/control/core/request.h"
#include "node/control/publish/listeners.h"
#include "node/control/publish/publish.h"

#define STATUS_KEY        "failedListeners"
#define ITEMS_PER_FAILURE 4
/* A status message has a limited size. Further failures are sent without their error text,
 * and only those of the newest Listeners are sent at all. */
#define ERROR_TEXTS_MAX 8
#define FAILURES_MAX    64

#define UNUSABLE_KEY       "unusableCertificates"
#define ITEMS_PER_UNUSABLE 3
#define UNUSABLE_MAX       16 /* in a status message */

/* A list in the status message, and in the response to a write under the same key. */
struct report {
    const char *key;
    void (*pack)(const struct publish *publish, size_t max, struct buffer *out);
    void (*emit)(struct json_writer *writer, struct unpack_reader *reader, const char *node,
                 const struct change *change, bool *is_list_open);
};

static struct slice cause_of(const struct listener_entry *entry)
{
    return slice_starts_with(slice_from_string(entry->why), SLICE("tls: ")) ? SLICE("tls")
                                                                            : SLICE("bind");
}

/* A draining node does not try to open new Listeners, so they have no error text. */
static bool has_failed(const struct listener_entry *entry)
{
    return entry->state == LISTENER_FAILED && entry->why[0] != '\0';
}

static size_t count_failures(const struct publish *publish, size_t first_rank)
{
    size_t count = 0;

    for (size_t i = 0; i < publish->listener_count; i++)
        count += has_failed(&publish->listeners[i]) &&
                 publish->listeners[i].age_rank >= first_rank;
    return count;
}

/* Packs the failures of the newest Listeners, `max` at most. */
static void pack_failures(const struct publish *publish, size_t max, struct buffer *out)
{
    size_t first_rank = 0, count;

    while ((count = count_failures(publish, first_rank)) > max)
        first_rank += count - max;
    pack_array(out, count * ITEMS_PER_FAILURE);
    count = 0;
    for (size_t i = 0; i < publish->listener_count; i++) {
        const struct listener_entry *entry = &publish->listeners[i];
        if (!has_failed(entry) || entry->age_rank < first_rank)
            continue;
        pack_text(out, slice_from_string(entry->name));
        pack_text(out, cause_of(entry));
        pack_text(out, slice_from_string(entry->bind));
        pack_text(out, count++ < ERROR_TEXTS_MAX ? slice_from_string(entry->why)
                                                 : SLICE("see the log of that node"));
    }
}

static void pack_unusable(const struct publish *publish, size_t max, struct buffer *out)
{
    const struct tls_problem *problems = publish->tls_problems;
    size_t count = 0;

    while (count < publish->tls_problem_count && count < max && problems[count].is_left_out)
        count++;
    pack_array(out, count * ITEMS_PER_UNUSABLE);
    for (size_t i = 0; i < count; i++) {
        pack_text(out, slice_from_string(problems[i].certificate));
        pack_text(out, slice_from_string(problems[i].listener));
        pack_text(out, slice_from_string(problems[i].why));
    }
}

static void listener_status_pack(struct control *control, struct buffer *status)
{
    pack_text(status, SLICE(STATUS_KEY));
    pack_failures(publish_state(control), FAILURES_MAX, status);
    pack_text(status, SLICE(UNUSABLE_KEY));
    pack_unusable(publish_state(control), UNUSABLE_MAX, status);
}

static void open_item(struct json_writer *writer, const char *key, bool *is_list_open)
{
    if (!*is_list_open) {
        json_write_key(writer, key);
        json_write_array(writer);
        *is_list_open = true;
    }
    json_write_object(writer);
}

static void emit_node_failures(struct json_writer *writer, struct unpack_reader *reader,
                               const char *node, const struct change *change,
                               bool *is_list_open)
{
    struct slice name, cause, bind, error;
    size_t count;

    if (!unpack_read_array(reader, &count))
        return;
    for (; count >= ITEMS_PER_FAILURE; count -= ITEMS_PER_FAILURE) {
        if (!unpack_read_string(reader, &name) || !unpack_read_string(reader, &cause) ||
            !unpack_read_string(reader, &bind) || !unpack_read_string(reader, &error))
            return;
        if (change_find(change, KIND_LISTENER, name) == NULL)
            continue;
        open_item(writer, STATUS_KEY, is_list_open);
        json_write_text(writer, "name", name);
        json_write_text(writer, "node", slice_from_string(node));
        json_write_text(writer, "bind", bind);
        json_write_text(writer, "cause", cause);
        json_write_text(writer, "error", error);
        json_write_object_end(writer);
    }
}

static void emit_node_unusable(struct json_writer *writer, struct unpack_reader *reader,
                               const char *node, const struct change *change,
                               bool *is_list_open)
{
    struct slice name, listener, error;
    size_t count;

    if (!unpack_read_array(reader, &count))
        return;
    for (; count >= ITEMS_PER_UNUSABLE; count -= ITEMS_PER_UNUSABLE) {
        if (!unpack_read_string(reader, &name) || !unpack_read_string(reader, &listener) ||
            !unpack_read_string(reader, &error))
            return;
        if (change_find(change, KIND_CERTIFICATE, name) == NULL &&
            change_find(change, KIND_LISTENER, listener) == NULL)
            continue;
        open_item(writer, UNUSABLE_KEY, is_list_open);
        json_write_text(writer, "name", name);
        json_write_text(writer, "listener", listener);
        json_write_text(writer, "node", slice_from_string(node));
        json_write_text(writer, "error", error);
        json_write_object_end(writer);
    }
}

static bool was_awaited(const struct request *request, uint64_t node_id)
{
    for (size_t i = 0; i < request->awaited_count; i++)
        if (request->awaited[i] == node_id)
            return true;
    return false;
}

static void emit_report(struct json_writer *writer, const struct request *request,
                        const struct change *change, const struct report *report)
{
    const struct control *control = request->control;
    struct member_list list;
    struct buffer own;
    bool is_list_open = false;

    if (request->awaited_count == 0)
        return;
    buffer_init(&own, 0);
    report->pack(publish_state(control), SIZE_MAX, &own);
    writer->buffer->failed |= own.failed;
    members_gather(control, &list);
    for (size_t i = 0; i < list.count; i++) {
        const struct member_line *line = &list.lines[i];
        struct unpack_reader reader;
        /* The failures of a node that lags belong to an older configuration. */
        if (line->node == NULL || !was_awaited(request, line->id) ||
            line->served < request->wait_revision)
            continue;
        if (line->id == control->options.identity.node_id)
            unpack_reader_init(&reader, buffer_slice(&own));
        else if (!peer_status_find(control, line->id, slice_from_string(report->key),
                                   &reader))
            continue;
        report->emit(writer, &reader, line->node->name, change, &is_list_open);
    }
    if (is_list_open)
        json_write_array_end(writer);
    buffer_deinit(&own);
}

void listener_status_emit_failed(struct json_writer *writer, const struct request *request,
                                 const struct change *change)
{
    static const struct report failures = {STATUS_KEY, pack_failures, emit_node_failures};
    static const struct report unusable = {UNUSABLE_KEY, pack_unusable, emit_node_unusable};

    emit_report(writer, request, change, &failures);
    emit_report(writer, request, change, &unusable);
}

static void listener_status_get(struct request *request)
{
    const struct control *control = request->control;
    const struct node_entry *self = control_self(control);
    /* A client of the UNIX socket runs on this machine. */
    const bool is_local = self == NULL || slice_equal(request->actor, SLICE("socket"));
    struct json_writer writer;

    request_begin_own(request, &writer);
    json_write_text(&writer, "node", slice_from_string(control->options.identity.name));
    json_write_key(&writer, "items");
    json_write_array(&writer);
    for (size_t i = 0; i < publish_state(control)->listener_count; i++) {
        const struct listener_entry *entry = &publish_state(control)->listeners[i];
        char address[NODE_ADDRESS_LIMIT + 16];
        host_port_outside(slice_from_string(entry->bind),
                          slice_from_string(is_local ? "127.0.0.1:1" : self->admin),
                          address, sizeof address);
        json_write_object(&writer);
        json_write_text(&writer, "name", slice_from_string(entry->name));
        json_write_text(&writer, "bind", slice_from_string(entry->bind));
        json_write_text(&writer, "address", slice_from_string(address));
        json_write_text(&writer, "state",
                        entry->state == LISTENER_OPEN ? SLICE("open") : SLICE("failed"));
        json_write_text(&writer, "error", slice_from_string(entry->why));
        json_write_object_end(&writer);
    }
    json_write_array_end(&writer);
    json_write_object_end(&writer);
    request_reply(request, 200, buffer_slice(&request->out));
}

/* ---- admin routes ---- */

/* clang-format off */
static TYPE(api_listener, "ListenerStatus", NULL,
     STRING("name"),
     STRING("bind", NULLABLE),
     STRING("address", NULLABLE, HELP("The address at which the client can reach it.")),
     STRING("state", HELP("open or failed.")),
     STRING("error", NULLABLE));

static TYPE(api_listener_list, "ListenerStatusList", "The Listeners of this node.",
     INCLUDE(api_stamp),
     STRING("node"),
     OBJECTS(api_listener, "items"));

static const struct admin_route admin_routes[] = {
    {"GET", "v1/listeners", LEAST_VIEWER, listener_status_get,
     "listListenerStatus", "List the state of this node's Listeners.",
     .responses = {{200, &api_listener_list}}},
    {0},
};
/* clang-format on */

static struct control_module listener_status_module = {
    .name = "listener_status",
    .routes = admin_routes,
    .pack_status = listener_status_pack,
    .status_keys = 2,
};
CONTROL_MODULE(listener_status_module);
