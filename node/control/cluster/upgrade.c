/* /v1/cluster/upgrade: shows which formats the members can read and which one is
 * stored, and raises the stored format.
 *
 * Each member reports the formats that it reads in its status message, once a second.
 * A member that reports none predates that field. Finalizing is one log entry,
 * proposed only while every member is reachable and reads the new format. Afterwards
 * older versions cannot take part, and the step cannot be undone. */
#include "node/control/cluster/upgrade.h"

#include "base/time.h"
#include "base/unpack.h"
#include "node/control/cluster/members.h"
#include "node/control/core/api_common.h"
#include "node/control/core/api_macros.h"
#include "node/control/core/request.h"
#include "raft/fsm/system.h"
#include "raft/transport/hello.h"

#include <stdio.h>

#define NAMES_SIZE 512

struct reading {
    uint64_t protocol, format;
    bool is_known;
};

/* Reads the numbers in a status message. Unknown keys are skipped. */
static struct reading read_status(struct slice status)
{
    struct reading reading = {.protocol = 1, .format = FORMAT_OLDEST};
    struct unpack_reader reader;
    size_t count;

    unpack_reader_init(&reader, status);
    if (status.size == 0 || !unpack_read_map(&reader, &count))
        return reading;
    reading.is_known = true;
    for (size_t i = 0; i < count; i++) {
        struct slice key;
        bool ok = unpack_read_string(&reader, &key);
        if (ok && slice_equal(key, SLICE("protocol")))
            ok = unpack_read_u64(&reader, &reading.protocol);
        else if (ok && slice_equal(key, SLICE("format")))
            ok = unpack_read_u64(&reader, &reading.format);
        else if (ok)
            ok = unpack_skip(&reader, NULL);
        if (!ok)
            break;
    }
    return reading;
}

static struct reading reading_of(const struct control *control, uint64_t id)
{
    if (id == control->options.identity.node_id)
        return (struct reading){PEER_PROTOCOL, format_supported, true};
    for (unsigned i = 0; control->view != NULL && i < control->view->peer_count; i++) {
        if (control->view->peers[i].id == id)
            return read_status(control->view->peers[i].status);
    }
    return (struct reading){0};
}

bool upgrade_leader_knows(const struct control *control, uint64_t format)
{
    return control->nodes.format >= format ||
           reading_of(control, control_leader(control)).format >= format;
}

/* The members that block the upgrade, by reason. */
struct blockers {
    struct member_list members;
    char older[NAMES_SIZE], away[NAMES_SIZE];
};

static void add_name(char *names, const char *name)
{
    size_t used = strlen(names);

    snprintf(names + used, NAMES_SIZE - used, "%s%s", used == 0 ? "" : ", ", name);
}

static void find_blockers(const struct control *control, struct blockers *ret_standing)
{
    memset(ret_standing, 0, sizeof *ret_standing);
    members_gather(control, &ret_standing->members);
    for (size_t i = 0; i < ret_standing->members.count; i++) {
        const struct member_line *line = &ret_standing->members.lines[i];
        struct reading reading = reading_of(control, line->id);
        const char *name = line->node == NULL ? "?" : line->node->name;
        if (!line->is_reachable || !reading.is_known)
            add_name(ret_standing->away, name);
        else if (reading.format < format_supported)
            add_name(ret_standing->older, name);
    }
}

/* Describes what blocks the upgrade or what remains to do. Empty if there is nothing. */
static void describe(const struct control *control, const struct blockers *blockers,
                     char *out, size_t size)
{
    const unsigned long long target = format_supported;
    const bool is_older = blockers->older[0] != '\0', is_away = blockers->away[0] != '\0';

    out[0] = '\0';
    if (control->nodes.format >= format_supported)
        return;
    if (is_older || is_away)
        snprintf(out, size, "format %llu needs every member: %s%s%s%s%s", target,
                 is_older ? "of an older version: " : "", blockers->older,
                 is_older && is_away ? "; " : "", is_away ? "not reached: " : "",
                 blockers->away);
}

/* ---- status ---- */

static void emit_members(struct json_writer *writer, const struct control *control,
                         const struct member_list *list)
{
    json_write_array(writer);
    for (size_t i = 0; i < list->count; i++) {
        const struct member_line *line = &list->lines[i];
        struct reading reading = reading_of(control, line->id);
        json_write_object(writer);
        json_write_key(writer, "id");
        json_write_u64_string(writer, line->id);
        json_write_key(writer, "name");
        json_write_cstring(writer, line->node == NULL ? "" : line->node->name);
        json_write_key(writer, "state");
        json_write_cstring(writer, line->state);
        json_write_key(writer, "version");
        json_write_cstring(writer, line->node == NULL ? "" : line->node->version);
        json_write_key(writer, "protocol");
        if (reading.is_known)
            json_write_u64(writer, reading.protocol);
        else
            json_write_null(writer);
        json_write_key(writer, "format");
        if (reading.is_known)
            json_write_u64(writer, reading.format);
        else
            json_write_null(writer);
        json_write_object_end(writer);
    }
    json_write_array_end(writer);
}

static void emit_changes(struct json_writer *writer, const struct control *control)
{
    json_write_array(writer);
    for (uint64_t format = control->nodes.format + 1; format <= format_supported;
         format++) {
        if (format_description(format) != NULL)
            json_write_cstring(writer, format_description(format));
    }
    json_write_array_end(writer);
}

static void write_status(struct request *request, bool changed)
{
    const struct control *control = request->control;
    struct blockers blockers;
    struct json_writer writer;
    char why[2 * NAMES_SIZE + 128];

    find_blockers(control, &blockers);
    describe(control, &blockers, why, sizeof why);
    buffer_reset(&request->out);
    json_writer_init(&writer, &request->out, false);
    json_write_object(&writer);
    json_write_key(&writer, "revision");
    json_write_u64_string(&writer, control->visible->catalog.revision);
    json_write_key(&writer, "stale");
    json_write_bool(&writer, control_leader(control) == 0);
    json_write_key(&writer, "storedFormat");
    json_write_u64(&writer, control->nodes.format);
    json_write_key(&writer, "targetFormat");
    json_write_u64(&writer, format_supported > control->nodes.format
                                ? format_supported
                                : control->nodes.format);
    json_write_key(&writer, "finalized");
    json_write_bool(&writer, control->nodes.format >= format_supported);
    json_write_key(&writer, "changed");
    json_write_bool(&writer, changed);
    json_write_key(&writer, "why");
    json_write_cstring(&writer, why[0] == '\0' ? NULL : why);
    json_write_key(&writer, "brings");
    emit_changes(&writer, control);
    json_write_key(&writer, "members");
    emit_members(&writer, control, &blockers.members);
    json_write_object_end(&writer);
}

static void upgrade_status(struct request *request)
{
    request->is_stale = control_leader(request->control) == 0;
    write_status(request, false);
    request_reply(request, 200, buffer_slice(&request->out));
}

/* ---- finalizing ---- */

static void reply_now(struct request *request)
{
    write_status(request, request->wait_revision != 0);
    request_reply(request, 200, buffer_slice(&request->out));
}

static void finalized(struct control_call *call)
{
    struct request *request = call->owner;

    if (call->member.result == GW_OK) {
        request->wait_revision = call->member.index; /* the format has changed */
        request_linearize(request, reply_now);
    } else {
        request_fail_call(request, call);
    }
    control_call_free(call);
}

static bool reject_if_blocked(struct request *request)
{
    const struct control *control = request->control;
    struct blockers blockers;
    char why[2 * NAMES_SIZE + 128];

    find_blockers(control, &blockers);
    describe(control, &blockers, why, sizeof why);
    if (why[0] == '\0')
        return false;
    request_fail(request, GW_CONFLICT,
                 "%s; next: run the newer gwd on each of them, then repeat the command; "
                 "for a node that is permanently gone: gwctl cluster remove NODE",
                 why);
    return true;
}

static void finalize(struct request *request)
{
    struct control *control = request->control;
    const struct command_header header = {.wall_ms = time_wall_ms(),
                                          .actor = request_audit(request)};
    struct buffer command;

    if (control->nodes.format >= format_supported) {
        request_linearize(request, reply_now);
        return;
    }
    if (reject_if_blocked(request))
        return;
    buffer_init(&command, 4096);
    if (!format_encode(&command, &header, format_supported) ||
        !control_call(control, MEMBER_PROPOSE, buffer_slice(&command), 0, 0, finalized,
                      request))
        request_fail(request, GW_NO_MEMORY, "finalize the upgrade");
    buffer_deinit(&command);
}

static void upgrade_finalize(struct request *request)
{
    /* Check before forwarding: the leader may be too old to understand the request. */
    if (control_leader(request->control) != 0 && reject_if_blocked(request))
        return;
    request_at_leader(request, finalize);
}

bool upgrade_allows(struct request *request, uint64_t format, const char *what)
{
    if (request->control->nodes.format >= format)
        return true;
    request_fail(
        request, GW_CONFLICT,
        "%s needs stored format %llu, this cluster stores %llu; next: gwctl cluster "
        "upgrade finalize, once every node runs this version",
        what, (unsigned long long)format,
        (unsigned long long)request->control->nodes.format);
    return false;
}

/* ---- admin routes ---- */

/* clang-format off */
static TYPE(api_member_version, "MemberVersion", NULL,
     STRING("id"),
     STRING("name"),
     STRING("state"),
     STRING("version"),
     INTEGER("protocol", NULLABLE),
     INTEGER("format", NULLABLE));

static TYPE(api_upgrade, "Upgrade", "The state of a rolling upgrade.",
     INCLUDE(api_stamp),
     INTEGER("storedFormat"),
     INTEGER("targetFormat"),
     BOOLEAN("finalized"),
     BOOLEAN("changed"),
     STRING("why", NULLABLE, HELP("What prevents finalizing.")),
     STRING("brings", LIST, HELP("The features that finalizing enables.")),
     OBJECTS(api_member_version, "members"),
     INCLUDE(api_warnings));

static const struct admin_route admin_routes[] = {
    {"GET", "v1/cluster/upgrade", LEAST_VIEWER, upgrade_status,
     "getUpgrade", "Get the state of an upgrade.",
     .responses = {{200, &api_upgrade}}},
    {"POST", "v1/cluster/upgrade/finalize", LEAST_ADMIN, upgrade_finalize,
     "finalizeUpgrade", "Raise the stored format.",
     .responses = {{200, &api_upgrade}}},
    {0},
};
/* clang-format on */

static struct control_module upgrade_module = {
    .name = "upgrade",
    .routes = admin_routes,
};
CONTROL_MODULE(upgrade_module);
