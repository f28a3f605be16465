/* Membership changes, handled by the leader: roles, removal and leadership transfer.
 *
 * A request states the desired result, and the membership plan
 * (raft/rules/membership_plan.h) reaches it step by step. Each response reports
 * whether the change is done and, if not, why. Requests are idempotent, so a client
 * waits by repeating its request.
 *
 * A voter is removed in two steps. First it gives up its vote while its links stay
 * open, so that the quorum is never lost. Then its record is deleted, which closes the
 * links. `force` skips the first step, except for the only voter: without it, no node
 * could give the vote to another. */
#include "base/time.h"
#include "node/control/cluster/members.h"
#include "node/control/cluster/raft_settings.h"
#include "node/control/core/api_common.h"
#include "node/control/core/api_macros.h"
#include "node/control/core/request.h"
#include "node/control/events/events.h"
#include "raft/fsm/tombstones.h"

#include <stdio.h>

static const struct body_fields member_role_form = {
    .fields = {{"role", BODY_FIELD_TEXT, .is_required = true, .values = MEMBER_ROLE_NAMES}},
    .refusal = GW_INVALID};

static const struct body_fields transfer_form = {
    .fields = {{"to", BODY_FIELD_TEXT, "The node that should become the leader."},
               {"from", BODY_FIELD_TEXT, "The node that should give up the leadership."}},
    .refusal = GW_MALFORMED,
    .may_be_missing = true};

/* ---- lookups ---- */

/* Finds a node by name or by ID. */
static const struct node_entry *find_node(const struct request *request, struct slice text)
{
    const struct node_entry *node = nodes_by_name(&request->control->nodes, text);
    uint64_t id;

    if (node == NULL && slice_parse_u64(text, &id))
        node = nodes_by_id(&request->control->nodes, id);
    return node;
}

static void fail_unknown(struct request *request, struct slice name)
{
    const struct nodes *nodes = &request->control->nodes;
    const char *best = NULL;
    size_t best_distance = 3;

    for (size_t i = 0; i < nodes->count; i++) {
        size_t distance =
            slice_distance(name, slice_from_string(nodes->items[i].name), best_distance);
        if (distance < best_distance) {
            best = nodes->items[i].name;
            best_distance = distance;
        }
    }
    request_fail(request, GW_NOT_FOUND,
                 "there is no node '%.*s'%s%s%s; next: gwctl cluster members",
                 SLICE_ARG(name), best == NULL ? "" : " (did you mean '",
                 best == NULL ? "" : best, best == NULL ? "" : "'?)");
}

static const struct member_line *line_of(const struct member_list *list, uint64_t id)
{
    for (size_t i = 0; i < list->count; i++) {
        if (list->lines[i].id == id)
            return &list->lines[i];
    }
    return NULL;
}

static bool wants_vote(const struct node_entry *node)
{
    return strcmp(node->role, "standby") != 0;
}

static bool has_explicit_role(const struct node_entry *node)
{
    return strcmp(node->role, "voter") == 0 || nodes_is_witness(node);
}

/* Whether any node other than `node` may vote. */
static bool has_other_candidate(const struct control *control,
                                const struct node_entry *node)
{
    for (size_t i = 0; i < control->nodes.count; i++) {
        const struct node_entry *other = &control->nodes.items[i];
        if (other->id != node->id && wants_vote(other))
            return true;
    }
    return false;
}

/* Whether a standby could take over the vote of `node`. */
static bool has_substitute(const struct member_list *list, const struct node_entry *node)
{
    for (size_t i = 0; i < list->count; i++) {
        const struct member_line *line = &list->lines[i];
        if (!line->is_voter && line->is_reachable && line->node != NULL &&
            line->id != node->id && wants_vote(line->node))
            return true;
    }
    return false;
}

/* Rejects a change that would leave fewer voters than a quorum. Returns true if it
 * did. */
static bool refuse_below_quorum(struct request *request, const struct member_list *list,
                                const struct node_entry *node, bool may_force)
{
    const struct member_line *line = line_of(list, node->id);
    unsigned left = list->voters - 1;

    if (!has_other_candidate(request->control, node)) {
        request_fail(request, GW_CONFLICT,
                     "'%s' is the last node that may vote; next: gwctl cluster role NODE "
                     "auto, for another node",
                     node->name);
        return true;
    }
    if (line == NULL || !line->is_voter || has_substitute(list, node))
        return false;
    unsigned have = list->have - line->is_available;
    if (left != 0 && have >= left / 2 + 1)
        return false;
    request_fail(request, GW_CONFLICT,
                 "without '%s' only %u of %u voters would be available: no quorum; next: "
                 "start the missing nodes, or join another node first%s",
                 node->name, have, left,
                 may_force ? " (--force overrides this check)" : "");
    return true;
}

/* ---- responses ---- */

static void emit_common(struct json_writer *writer, bool is_done, bool changed,
                        const char *why)
{
    json_write_key(writer, "done");
    json_write_bool(writer, is_done);
    json_write_key(writer, "changed");
    json_write_bool(writer, changed);
    json_write_key(writer, "why");
    if (is_done || why[0] == '\0')
        json_write_null(writer);
    else
        json_write_cstring(writer, why);
}

static void write_response(struct request *request, const struct node_entry *node,
                           const char *wanted, const char *role, bool is_done, bool changed,
                           const char *why)
{
    struct json_writer writer;

    buffer_reset(&request->out);
    json_writer_init(&writer, &request->out, false);
    json_write_object(&writer);
    json_write_key(&writer, "id");
    json_write_u64_string(&writer, node->id);
    json_write_key(&writer, "name");
    json_write_cstring(&writer, node->name);
    json_write_key(&writer, "wanted");
    json_write_cstring(&writer, wanted);
    json_write_key(&writer, "role");
    json_write_cstring(&writer, role);
    emit_common(&writer, is_done, changed, why);
    json_write_object_end(&writer);
}

static void write_transfer(struct request *request, bool is_done, const char *why)
{
    const struct control *control = request->control;
    const struct node_entry *leader = nodes_by_id(&control->nodes, control_leader(control));
    struct json_writer writer;

    buffer_reset(&request->out);
    json_writer_init(&writer, &request->out, false);
    json_write_object(&writer);
    json_write_key(&writer, "leader");
    json_write_cstring(&writer, leader == NULL ? NULL : leader->name);
    emit_common(&writer, is_done, !is_done, why);
    json_write_object_end(&writer);
}

/* Handles the Raft member's result. On success, the response is the content of `out`. */
static void change_done(struct control_call *call)
{
    struct request *request = call->owner;
    enum result result = call->member.result;
    struct command_detail detail;

    switch (result) {
    case GW_OK:
        request_reply(request, 200, buffer_slice(&request->out));
        break;
    case GW_NOT_LEADER:
    case GW_CLOSED:
        request_try_again(request, request->next);
        break;
    case GW_NO_QUORUM:
        request_fail_no_quorum(request);
        break;
    default:
        if (command_detail_unpack(buffer_slice(&call->member.reply), &detail) &&
            detail.text.size != 0)
            request_fail(request, result, "%.*s", SLICE_ARG(detail.text));
        else
            request_fail(request, result, "%s", result_text(result));
    }
    control_call_free(call);
}

static void propose(struct request *request, bool encoded, struct buffer *command)
{
    if (!encoded || !control_call(request->control, MEMBER_PROPOSE, buffer_slice(command),
                                  0, 0, change_done, request))
        request_fail(request, GW_INVALID, "could not encode the change");
    buffer_deinit(command);
}

/* A node reports its own location and addresses. An empty region keeps the stored one.
 * The other fields cannot be left out, so if this change overwrites a concurrent
 * update, the node proposes that update again (node_record.c). */
static void propose_role(struct request *request, const struct node_entry *node,
                         struct slice role)
{
    const struct command_header header = {.number = COMMAND_NODE_UPDATE,
                                          .wall_ms = time_wall_ms(),
                                          .actor = request_audit(request)};
    const struct node_record record = {.id = node->id,
                                       .name = slice_from_string(node->name),
                                       .zone = slice_from_string(node->zone),
                                       .peer = slice_from_string(node->peer),
                                       .admin = slice_from_string(node->admin),
                                       .role = role,
                                       .version = slice_from_string(node->version),
                                       .joined_ms = node->joined_ms};
    struct buffer command;

    buffer_init(&command, 0);
    propose(request, node_update_encode(&command, &header, &record), &command);
}

/* ---- transfer ---- */

static void transfer_begun(struct control_call *call)
{
    struct request *request = call->owner;

    switch (call->member.result) {
    case GW_OK:
    case GW_AGAIN:
        events_record_transfer(request);
        request_reply(request, 202, buffer_slice(&request->out));
        break;
    case GW_NOT_LEADER:
    case GW_CLOSED:
        request_try_again(request, request->next);
        break;
    case GW_NOT_FOUND:
        request_fail(request, GW_CONFLICT,
                     "no other voter can be reached; next: gwctl cluster members");
        break;
    default:
        request_fail(request, call->member.result, "%s", result_text(call->member.result));
    }
    control_call_free(call);
}

static void begin_transfer(struct request *request, uint64_t to, const char *why)
{
    write_transfer(request, false, why);
    if (!control_call(request->control, MEMBER_TRANSFER, (struct slice){0}, to, 0,
                      transfer_begun, request))
        request_fail(request, GW_NO_MEMORY, "hand over leadership");
}

static void transfer_to(struct request *request, const struct node_entry *node)
{
    struct control *control = request->control;
    struct member_list list;
    char why[200];

    members_gather(control, &list);
    const struct member_line *line = line_of(&list, node->id);
    if (line == NULL || !line->is_voter) {
        request_fail(request, GW_CONFLICT,
                     "'%s' has no vote, so it cannot lead; next: gwctl cluster promote %s",
                     node->name, node->name);
    } else if (!line->is_reachable) {
        request_fail(request, GW_CONFLICT,
                     "'%s' cannot be reached; next: gwctl cluster members", node->name);
    } else {
        snprintf(why, sizeof why, "'%s' has not taken over yet, %llu entries behind",
                 node->name, (unsigned long long)line->lag);
        begin_transfer(request, node->id, why);
    }
}

/* The body is {"to": NODE} or {"from": NODE}. With "from", leadership moves from that
 * node to the best candidate. With neither, it moves away from the current leader. */
static void transfer(struct request *request)
{
    struct control *control = request->control;
    const uint64_t self = control->options.identity.node_id;
    const struct value *body = request_form(request, &transfer_form);

    if (body == NULL)
        return;
    struct slice to = value_text(body, "to"), from = value_text(body, "from");
    const struct node_entry *node = find_node(request, to.size != 0 ? to : from);
    if (node == NULL && (to.size != 0 || from.size != 0)) {
        fail_unknown(request, to.size != 0 ? to : from);
    } else if (node != NULL && (to.size != 0) == (node->id == self)) {
        write_transfer(request, true, "");
        request_reply(request, 200, buffer_slice(&request->out));
    } else if (to.size != 0) {
        transfer_to(request, node);
    } else {
        begin_transfer(request, 0, "no other node has taken over yet");
    }
}

static void membership_transfer(struct request *request)
{
    request_at_leader(request, transfer);
}

/* ---- removal ---- */

static bool was_removed_before(const struct control *control, struct slice name)
{
    struct txn *txn;

    if (env_begin_read(control->env, &txn) != GW_OK)
        return false;
    bool was = tombstone_was(txn, name);
    txn_abort(txn);
    return was;
}

static void delete_record(struct request *request, const struct node_entry *node,
                          const struct member_line *line)
{
    const struct command_header header = {.number = COMMAND_NODE_REMOVE,
                                          .wall_ms = time_wall_ms(),
                                          .actor = request_audit(request)};
    struct buffer command;

    write_response(request, node, "removed", line == NULL ? "standby" : line->role, true,
                   true, "");
    buffer_init(&command, 0);
    propose(request, node_remove_encode(&command, &header, node->id), &command);
}

static void remove_node(struct request *request)
{
    struct control *control = request->control;
    const struct node_entry *node = find_node(request, request->parts[3]);
    struct node_entry gone = {0};
    struct member_list list;
    char why[200];

    if (node == NULL) {
        if (!was_removed_before(control, request->parts[3])) {
            fail_unknown(request, request->parts[3]);
            return;
        }
        snprintf(gone.name, sizeof gone.name, "%.*s", SLICE_ARG(request->parts[3]));
        write_response(request, &gone, "removed", "standby", true, false, "");
        request_reply(request, 200, buffer_slice(&request->out));
        return;
    }
    if (control->nodes.count == 1) {
        request_fail(request, GW_CONFLICT,
                     "'%s' is the last node; next: to shut down the cluster, stop the node "
                     "and remove its data directory",
                     node->name);
        return;
    }
    members_gather(control, &list);
    const struct member_line *line = line_of(&list, node->id);
    bool is_last = line != NULL && line->is_voter && list.voters == 1;
    bool is_forced = request_flag(request, "force") && !is_last;
    bool is_self = node->id == control->options.identity.node_id;
    if (is_forced && is_self && list.voters > 1) {
        begin_transfer(request, 0,
                       "it is the leader, and no other node has taken over yet");
        return;
    }
    if (is_forced || line == NULL || !line->is_voter) {
        delete_record(request, node, line);
        return;
    }
    if (refuse_below_quorum(request, &list, node, !is_last))
        return;
    snprintf(
        why, sizeof why,
        is_self
            ? "'%s' is the leader, and no other node has taken over yet"
            : "'%s' still votes; its vote first moves to another node, if one is available",
        node->name);
    write_response(request, node, "removed", line->role, false, true, why);
    if (wants_vote(node))
        propose_role(request, node, SLICE("standby"));
    else
        request_reply(request, 202, buffer_slice(&request->out));
}

static void membership_remove(struct request *request)
{
    request_at_leader(request, remove_node);
}

/* ---- roles ---- */

/* Explains why a node that should vote does not vote yet. */
static void explain_waiting(const struct control *control, const struct member_list *list,
                            const struct node_entry *node, const struct member_line *line,
                            char why[256])
{
    unsigned willing = 0, named = 0,
             limit = raft_settings_current(control)->membership_plan.voters;

    for (size_t i = 0; i < control->nodes.count; i++)
        willing +=
            control->nodes.items[i].id == node->id || wants_vote(&control->nodes.items[i]);
    for (size_t i = 0; i < list->count; i++)
        named += list->lines[i].is_voter && list->lines[i].node != NULL &&
                 has_explicit_role(list->lines[i].node);
    if (willing < limit)
        limit = willing;
    limit -= limit % 2 == 0;
    if (line == NULL || !line->is_reachable)
        snprintf(why, 256, "'%s' cannot be reached; it gets its vote once it is caught up",
                 node->name);
    else if (limit == 1)
        snprintf(why, 256, "the cluster uses one voter with %u node%s that may vote",
                 willing, willing == 1 ? "" : "s");
    else if (named >= limit)
        snprintf(why, 256,
                 "all %u votes belong to nodes with an explicit role; free one with gwctl "
                 "cluster role NODE auto",
                 limit);
    else
        snprintf(
            why, 256, "'%s' gets its vote once it has been caught up for %llu s",
            node->name,
            (unsigned long long)raft_settings_current(control)->membership_plan.stable_ms /
                1000);
}

/* {"role": "auto|voter|standby|witness"} */
static void role(struct request *request)
{
    struct control *control = request->control;
    const struct node_entry *node = find_node(request, request->parts[3]);
    const struct value *body = request_form(request, &member_role_form);
    struct member_list list;
    char why[256] = "", wanted_text[16];

    if (body == NULL)
        return;
    struct slice wanted = value_text(body, "role");
    if (node == NULL) {
        fail_unknown(request, request->parts[3]);
        return;
    }
    if (!node_role_is_known(wanted)) {
        request_fail(request, GW_INVALID,
                     "invalid role '%.*s': expected auto, voter, standby or witness",
                     SLICE_ARG(wanted));
        return;
    }
    members_gather(control, &list);
    const struct member_line *line = line_of(&list, node->id);
    bool is_voter = line != NULL && line->is_voter;
    bool gives_up = slice_equal(wanted, SLICE("standby"));
    bool changed = !slice_equal(wanted, slice_from_string(node->role));
    if (gives_up && changed && refuse_below_quorum(request, &list, node, false))
        return;
    bool is_done = gives_up ? !is_voter : is_voter || slice_equal(wanted, SLICE("auto"));
    if (!is_done && gives_up)
        snprintf(
            why, sizeof why,
            "'%s' still votes; its vote first moves to another node, if one is available",
            node->name);
    else if (!is_done)
        explain_waiting(control, &list, node, line, why);
    snprintf(wanted_text, sizeof wanted_text, "%.*s", SLICE_ARG(wanted));
    write_response(request, node, wanted_text, line == NULL ? "standby" : line->role,
                   is_done, changed, why);
    if (changed)
        propose_role(request, node, wanted);
    else
        request_reply(request, 200, buffer_slice(&request->out));
}

static void membership_role(struct request *request)
{
    request_at_leader(request, role);
}

/* ---- admin routes ---- */

/* clang-format off */
static PARAMETER(param_force, "force", QUERY_FLAG,
          "Remove the member even if that is not safe.");

static PART(api_progress,
     BOOLEAN("done", HELP("If false, repeat the request until it is true.")),
     BOOLEAN("changed"),
     STRING("why", NULLABLE, HELP("What the change is waiting for.")),
     INCLUDE(api_warnings));

static FORM_TYPE(api_member_role_request, "MemberRoleRequest", member_role_form);

static TYPE(api_member_change, "MemberChange", "The progress of a membership change.",
     STRING("id"),
     STRING("name"),
     STRING("wanted"),
     STRING("role"),
     INCLUDE(api_progress));

static FORM_TYPE(api_transfer_request, "TransferRequest", transfer_form);

static TYPE(api_transfer, "Transfer", "The progress of a leadership transfer.",
     STRING("leader", NULLABLE),
     INCLUDE(api_progress));

static const struct admin_route admin_routes[] = {
    {"DELETE", "v1/cluster/members/*", LEAST_ADMIN, membership_remove,
     "removeMember", "Remove a member.",
     QUERY(&param_force),
     .responses = {{200, &api_member_change}, {202, &api_member_change}}},
    {"PATCH", "v1/cluster/members/*", LEAST_ADMIN, membership_role,
     "setMemberRole", "Set a member's role.",
     .body = &api_member_role_request, .responses = {{200, &api_member_change}}},
    {"POST", "v1/cluster/transfer", LEAST_ADMIN, membership_transfer,
     "transferLeadership", "Transfer the leadership.",
     .is_safe = true,
     .body = &api_transfer_request,
     .responses = {{200, &api_transfer}, {202, &api_transfer}}},
    {0},
};
/* clang-format on */

static struct control_module membership_module = {
    .name = "membership",
    .routes = admin_routes,
};
CONTROL_MODULE(membership_module);
