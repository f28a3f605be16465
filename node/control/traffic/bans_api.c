/* /v1/bans: lists, adds and lifts bans. The list needs no quorum: it has the cluster bans
 * that are visible on this node, and its local bans. Admins cannot ban their own address;
 * the node that receives the request checks that. */
#include "base/time.h"
#include "model/formats/units.h"
#include "node/control/cluster/upgrade.h"
#include "node/control/core/api_common.h"
#include "node/control/core/api_macros.h"
#include "node/control/core/request.h"
#include "node/control/traffic/bans.h"
#include "raft/fsm/bans.h"

#include <string.h>

#define LIST_MAX 1000 /* read on the loop, in about 2 ms */

static const struct body_fields ban_form = {
    .fields = {{"cidr", BODY_FIELD_TEXT, "An IP address or a prefix.", .is_required = true},
               {"for", BODY_FIELD_TEXT, "The duration of the ban, 30d at most.",
                .is_required = true},
               {"reason", BODY_FIELD_TEXT, .is_required = true}},
    .refusal = GW_INVALID};

/* ---- the list ---- */

struct listing {
    struct json_writer *writer;
    const struct control *control;
    size_t count;
};

static void emit_evidence(struct json_writer *writer, const struct control *control,
                          const struct ban_record *ban)
{
    json_write_key(writer, "evidence");
    json_write_array(writer);
    for (uint32_t i = 0; i < ban->evidence_count; i++) {
        const struct node_entry *node = nodes_by_id(&control->nodes, ban->evidence[i].node);
        json_write_object(writer);
        json_write_key(writer, "node");
        if (node != NULL)
            json_write_cstring(writer, node->name);
        else
            json_write_u64_string(writer, ban->evidence[i].node);
        json_write_key(writer, "failures");
        json_write_u64(writer, ban->evidence[i].count);
        json_write_object_end(writer);
    }
    json_write_array_end(writer);
}

static bool list_one(void *owner, struct slice key, const struct record *record)
{
    struct listing *listing = owner;
    struct json_writer *writer = listing->writer;
    struct ban_record ban;

    if (!ban_record_unpack(record->value, &ban))
        return true;
    json_write_object(writer);
    json_write_key(writer, "cidr");
    json_write_string(writer, slice_from(key, BAN_PREFIX.size));
    json_write_key(writer, "by");
    json_write_cstring(writer, ban.actor.size > 0 ? "operator" : "cluster");
    json_write_text(writer, "action", ban.is_throttle ? SLICE("throttle") : SLICE("ban"));
    log_clock_emit(writer, listing->control, "since", ban.since_ms);
    log_clock_emit(writer, listing->control, "until", ban.until_ms);
    json_write_key(writer, "reason");
    json_write_string(writer, ban.why);
    json_write_text(writer, "actor", ban.actor);
    emit_evidence(writer, listing->control, &ban);
    json_write_object_end(writer);
    return ++listing->count < LIST_MAX;
}

static void bans_list(struct request *request)
{
    struct control *control = request->control;
    struct bans_mark mark = {0};
    struct json_writer writer;
    struct listing listing = {&writer, control, 0};
    struct txn *txn;

    if (env_begin_read(control->env, &txn) != GW_OK) {
        request_fail(request, GW_IO, "read the bans");
        return;
    }
    bans_mark_get(txn, &mark);
    request_begin_own(request, &writer);
    json_write_key(&writer, "count");
    json_write_u64(&writer, mark.count);
    json_write_key(&writer, "bans");
    json_write_array(&writer);
    bans_emit_local(&writer, control);
    record_walk(txn, BAN_PREFIX, list_one, &listing);
    json_write_array_end(&writer);
    json_write_object_end(&writer);
    txn_abort(txn);
    request_reply(request, 200, buffer_slice(&request->out));
}

/* ---- writes ---- */

static void propose(struct request *request, const struct ban_act *act,
                    control_call_fn done)
{
    const struct command_header header = {.wall_ms = time_wall_ms(),
                                          .actor = request_audit(request)};
    struct buffer command;

    buffer_init(&command, 0);
    if (!bans_encode(&command, &header, act, 1) ||
        !control_call(request->control, MEMBER_PROPOSE, buffer_slice(&command), 0, 0, done,
                      request))
        request_fail(request, GW_NO_MEMORY, "change the bans");
    buffer_deinit(&command);
}

static bool is_own_client(const struct request *request, const struct cidr *client)
{
    const struct address *peer = request->call == NULL ? NULL : &request->call->peer;

    if (peer == NULL || peer->size == 0)
        return false;
    return peer->any.sa_family == AF_INET6
               ? cidr_contains(client, peer->ip6.sin6_addr.s6_addr, true)
               : cidr_contains(client, (const uint8_t *)&peer->ip4.sin_addr, false);
}

/* False: the request has already been failed. */
static bool read_ban(struct request *request, struct ban_act *ret_act)
{
    const struct value *body = request_form(request, &ban_form);

    if (body == NULL)
        return false;
    struct slice cidr = value_text(body, "cidr"), time = value_text(body, "for");
    *ret_act = (struct ban_act){.type = BAN_BY_ORDER, .why = value_text(body, "reason")};
    if (!cidr_parse(cidr, &ret_act->about.client))
        request_fail(request, GW_INVALID,
                     "invalid cidr '%.*s': expected an IP address or a prefix",
                     SLICE_ARG(cidr));
    else if (!duration_parse(time, &ret_act->about.rules.for_ms) ||
             ret_act->about.rules.for_ms == 0 ||
             ret_act->about.rules.for_ms > BAN_FOR_MAX_MS)
        request_fail(request, GW_INVALID, "for: expected a duration of at most 30d");
    else if (ret_act->why.size == 0 || ret_act->why.size >= BAN_WHY_SIZE)
        request_fail(request, GW_INVALID, "reason: expected a text of 1 to %d bytes",
                     BAN_WHY_SIZE - 1);
    else if (is_own_client(request, &ret_act->about.client))
        request_fail(request, GW_CONFLICT,
                     "%.*s contains your own address; next: ban a narrower prefix",
                     SLICE_ARG(cidr));
    else
        return true;
    return false;
}

static void add(struct request *request)
{
    struct ban_act act;

    if (upgrade_allows(request, BANS_FORMAT, "bans") && read_ban(request, &act))
        propose(request, &act, request_changed);
}

static void bans_add(struct request *request)
{
    struct ban_act act;

    if (read_ban(request, &act))
        request_at_leader(request, add);
}

static void remove_ban(struct request *request)
{
    struct ban_act act = {.type = BAN_LIFT, .why = SLICE("by order")};

    if (cidr_parse(request->parts[2], &act.about.client))
        propose(request, &act, request_removed);
    else
        request_fail(request, GW_INVALID,
                     "invalid cidr '%.*s': expected an IP address or a prefix",
                     SLICE_ARG(request->parts[2]));
}

static bool is_decided(struct control *control, const struct cidr *client)
{
    char text[UNIT_TEXT_SIZE], key[UNIT_TEXT_SIZE + 8];
    struct record record;
    struct txn *txn;

    cidr_print(client, text);
    int size = snprintf(key, sizeof key, "_ban/%s", text);
    if (env_begin_read(control->env, &txn) != GW_OK)
        return true;
    bool is_there = record_get(txn, slice_of(key, (size_t)size), &record) == GW_OK;
    txn_abort(txn);
    return is_there;
}

/* A ban that is only local needs no log entry. */
static void bans_remove(struct request *request)
{
    struct cidr client;

    if (request->forwarded == NULL && cidr_parse(request->parts[2], &client) &&
        bans_lift_local(request->control, &client) &&
        !is_decided(request->control, &client))
        request_reply(request, 200, SLICE("{}"));
    else
        request_at_leader(request, remove_ban);
}

/* ---- admin routes ---- */

/* clang-format off */
static PARAMETER(param_cidr, "cidr", .help = "An IP address or a prefix.");

static TYPE(api_ban_evidence, "BanEvidence", NULL, STRING("node"), INTEGER("failures"));

static TYPE(api_ban, "Ban", NULL,
     STRING("cidr"),
     STRING("by", HELP("cluster, operator or node.")),
     STRING("action", HELP("ban or throttle.")),
     TIME("since", NULLABLE),
     TIME("until", NULLABLE),
     STRING("reason"),
     STRING("actor", NULLABLE),
     OBJECTS(api_ban_evidence, "evidence"));

static TYPE(api_ban_list, "BanList", "The banned clients.", INCLUDE(api_stamp), INTEGER("count"),
     OBJECTS(api_ban, "bans"));

static FORM_TYPE(api_ban_request, "BanRequest", ban_form);

static const struct admin_route admin_routes[] = {
    {"GET", "v1/bans", LEAST_VIEWER, bans_list,
     "listBans", "List the banned clients.",
     .responses = {{200, &api_ban_list}}},
    {"POST", "v1/bans", LEAST_OPERATOR, bans_add,
     "addBan", "Ban an address or a prefix.",
     .body = &api_ban_request, .responses = {{200, &api_changed}}},
    {"DELETE", "v1/bans/*", LEAST_OPERATOR, bans_remove,
     "removeBan", "Lift a ban.",
     .path_parameter = &param_cidr,
     .responses = {{200, &api_empty}}},
    {0},
};
/* clang-format on */

static struct control_module bans_api_module = {
    .name = "bans_api",
    .routes = admin_routes,
};
CONTROL_MODULE(bans_api_module);
