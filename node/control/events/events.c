/* GET /v1/events: lists events, oldest first, from this node's state. It needs no
 * quorum.
 *
 * `?since` is the ID of the last known event, a time ("2026-01-02T03:04:05Z") or a
 * duration before now ("10m"). Without it, the newest `?limit` events are returned. A
 * client follows the events by repeating the request with the last ID; the response
 * shows whether more are available. */
#include "node/control/events/events.h"

#include "base/time.h"
#include "model/formats/units.h"
#include "node/control/core/api_common.h"
#include "node/control/core/api_macros.h"
#include "node/control/core/request.h"

#include <stdio.h>

#define LIMIT_DEFAULT 100
#define LIMIT_MAX     1000 /* read on the loop: about 2 ms */
#define FORMAT_EVENTS 3

struct events_state {
    char transfer_audit[256]; /* the audit text of a transfer; sent to the next leader */
    uint64_t announced_term; /* the last term for which this node recorded a leader event */
};

static struct events_state *events_state(const struct control *control);

/* ---- recording ---- */

static void on_event_proposed(struct control_call *call)
{
    control_call_free(call);
}

bool events_record(struct control *control, const struct event *event)
{
    const struct command_header header = {.wall_ms = time_wall_ms(), .actor = event->actor};
    struct buffer command;

    if (!control_is_leader(control) || control->nodes.format < FORMAT_EVENTS)
        return false;
    buffer_init(&command, 0);
    bool is_sent = event_encode(&command, &header, event) &&
                   control_call(control, MEMBER_PROPOSE, buffer_slice(&command), 0, 0,
                                on_event_proposed, NULL);
    buffer_deinit(&command);
    return is_sent;
}

void events_record_audit(struct control *control, struct slice audit)
{
    struct buffer payload;

    if (control->nodes.format < FORMAT_AUDIT ||
        events_record(control, &(struct event){.type = EVENT_AUDIT,
                                               .object = command_actor(audit).what,
                                               .actor = audit}))
        return;
    buffer_init(&payload, 0);
    if (buffer_append_byte(&payload, PEER_RPC_AUDIT) &&
        buffer_append_slice(&payload, audit))
        control_call(control, MEMBER_FORWARD, buffer_slice(&payload), 0, 0,
                     control_call_free, NULL);
    buffer_deinit(&payload);
}

void events_record_request(struct request *request)
{
    const struct slice audit = request_audit(request);

    events_record_audit(request->control,
                        arena_printf(&request->arena, "%.*s?node=%s", SLICE_ARG(audit),
                                     request->control->options.identity.name));
}

void events_record_transfer(struct request *request)
{
    struct control *control = request->control;
    const struct slice audit = request_audit(request);

    snprintf(events_state(control)->transfer_audit,
             sizeof events_state(control)->transfer_audit, "%.*s", SLICE_ARG(audit));
}

static void events_leader_changed(struct control *control)
{
    if (events_state(control)->transfer_audit[0] == '\0' || control_leader(control) == 0)
        return;
    events_record_audit(control, slice_from_string(events_state(control)->transfer_audit));
    events_state(control)->transfer_audit[0] = '\0';
}

/* Records that this node leads in a new term. Returns false if its own node record is
 * not visible yet. */
static bool events_leader(struct control *control)
{
    const struct node_entry *self = control_self(control);
    char object[80], term[24];

    if (self == NULL)
        return false;
    snprintf(object, sizeof object, "node/%s", self->name);
    snprintf(term, sizeof term, "%llu", (unsigned long long)control->view->replica.term);
    return events_record(
        control, &(struct event){.type = EVENT_LEADER_CHANGE,
                                 .object = slice_from_string(object),
                                 .region = slice_from_string(self->region),
                                 .value = slice_from_string(term),
                                 .message = SLICE("became the leader in this term")});
}

/* Records the nodes that gained or lost a vote since the view `before`. */
static void events_votes(struct control *control, const struct member_view *before)
{
    const struct replica_view *now = &control->view->replica;

    for (unsigned i = 0; i < now->server_count; i++) {
        const struct replica_server *server = &now->servers[i];
        const struct node_entry *node = nodes_by_id(&control->nodes, server->id);
        bool has_vote = server->role == REPLICA_VOTER, is_known = false, had_vote = false;
        char object[80];
        for (unsigned k = 0; k < before->replica.server_count; k++) {
            if (before->replica.servers[k].id != server->id)
                continue;
            is_known = true;
            had_vote = before->replica.servers[k].role == REPLICA_VOTER;
        }
        if (!is_known || has_vote == had_vote || node == NULL)
            continue;
        snprintf(object, sizeof object, "node/%s", node->name);
        events_record(control, &(struct event){
                                   .type = EVENT_MEMBER_CHANGE,
                                   .object = slice_from_string(object),
                                   .region = slice_from_string(node->region),
                                   .value = has_vote ? SLICE("promoted") : SLICE("demoted"),
                                   .message = has_vote ? SLICE("it is now a voter")
                                                       : SLICE("it is no longer a voter")});
    }
}

/* ---- listing ---- */

struct range {
    uint64_t first, last, limit;
};

/* Returns the first event that is not older than `wall_ms`, or the position after the
 * last one. Leaders' clocks may differ, so the result may be off by some milliseconds. */
static uint64_t find_since(struct txn *txn, uint64_t first, uint64_t last, uint64_t wall_ms)
{
    uint64_t low = first, high = last + 1;

    while (low < high) {
        uint64_t middle = low + (high - low) / 2;
        struct event event;
        if (event_get(txn, middle, &event) == GW_OK && event.wall_ms >= wall_ms)
            high = middle;
        else
            low = middle + 1;
    }
    return low;
}

/* Returns false after it has rejected the request. */
static bool read_range(struct request *request, struct txn *txn, struct range *range)
{
    struct slice text;
    uint64_t number;

    range->limit = LIMIT_DEFAULT;
    if (request_query(request, "limit", &text) &&
        (!slice_parse_u64(text, &range->limit) || range->limit == 0)) {
        request_fail(request, GW_MALFORMED, "invalid limit '%.*s': expected a number",
                     SLICE_ARG(text));
        return false;
    }
    if (range->limit > LIMIT_MAX)
        range->limit = LIMIT_MAX;
    enum result result = events_range(txn, &range->first, &range->last);
    if (result != GW_OK) {
        request_fail(request, result, "read the events: %s", result_text(result));
        return false;
    }
    if (!request_query(request, "since", &text)) {
        if (range->last - range->first >= range->limit)
            range->first = range->last - range->limit + 1;
    } else if (slice_parse_u64(text, &number)) {
        if (number >= range->first)
            range->first = number + 1;
    } else if (time_parse(text, &number)) {
        range->first = find_since(txn, range->first, range->last, number);
    } else if (duration_parse(text, &number)) {
        uint64_t now_ms = time_wall_ms();
        range->first = find_since(txn, range->first, range->last,
                                  number < now_ms ? now_ms - number : 0);
    } else {
        request_fail(
            request, GW_MALFORMED,
            "invalid since '%.*s': expected a time, a duration such as 10m, or an event ID",
            SLICE_ARG(text));
        return false;
    }
    return true;
}

void events_emit(struct json_writer *writer, const struct event *event)
{
    char at[TIME_TEXT_SIZE];

    time_format(event->wall_ms, at);
    json_write_key(writer, "id");
    json_write_u64_string(writer, event->id);
    json_write_key(writer, "at");
    json_write_cstring(writer, at);
    json_write_key(writer, "type");
    json_write_cstring(writer, event_type_name(event->type));
    json_write_text(writer, "object", event->object);
    json_write_text(writer, "region", event->region);
    json_write_text(writer, "value", event->value);
    json_write_text(writer, "message", event->message);
    const struct command_actor actor = command_actor(event->actor);
    json_write_text(writer, "by", actor.who);
    json_write_text(writer, "from", actor.source);
}

static void emit_event(struct json_writer *writer, const struct event *event)
{
    json_write_object(writer);
    events_emit(writer, event);
    json_write_key(writer, "index");
    json_write_u64_string(writer, event->index);
    json_write_object_end(writer);
}

static void events_list(struct request *request)
{
    struct control *control = request->control;
    struct range range = {0};
    struct json_writer writer;
    struct txn *txn;
    uint64_t id, until;

    enum result result = env_begin_read(control->env, &txn);
    if (result != GW_OK) {
        request_fail(request, result, "read the events: %s", result_text(result));
        return;
    }
    if (!read_range(request, txn, &range)) {
        txn_abort(txn);
        return;
    }
    request_begin_own(request, &writer);
    json_write_key(&writer, "events");
    json_write_array(&writer);
    until = range.first > range.last                  ? range.first
            : range.last - range.first >= range.limit ? range.first + range.limit
                                                      : range.last + 1;
    for (id = range.first; id != 0 && id < until; id++) {
        struct event event;
        if (event_get(txn, id, &event) == GW_OK)
            emit_event(&writer, &event);
    }
    json_write_array_end(&writer);
    json_write_key(&writer, "last"); /* the next request's `since` */
    json_write_u64_string(&writer, until > 0 ? until - 1 : 0);
    json_write_key(&writer, "more");
    json_write_bool(&writer, range.last != 0 && until <= range.last);
    json_write_object_end(&writer);
    txn_abort(txn);
    request_reply(request, 200, buffer_slice(&request->out));
}

static void record_peer_audit(struct control *control, struct member_forwarded *forwarded)
{
    if (control_is_leader(control))
        events_record_audit(control, slice_from(buffer_slice(&forwarded->payload), 1));
    control_respond_index(control, forwarded, GW_OK, 0);
}

static void on_view(struct control *control, const struct member_view *old)
{
    const bool was_leader = old != NULL && old->replica.state == REPLICA_LEADER;

    if ((old == NULL ? 0 : old->replica.leader) != control_leader(control))
        events_leader_changed(control);
    if (was_leader && control_is_leader(control))
        events_votes(control, old);
}

static void after_view(struct control *control)
{
    const struct replica_view *replica = &control->view->replica;

    if (control_is_leader(control) && replica->is_ready &&
        replica->term != events_state(control)->announced_term && events_leader(control))
        events_state(control)->announced_term = replica->term;
}

static const struct peer_handler peer_handlers[] = {
    {PEER_RPC_AUDIT, record_peer_audit},
    {0},
};

/* ---- admin routes ---- */

/* clang-format off */
static PARAMETER(param_since_event, "since", QUERY_TEXT,
          "An event ID, an RFC 3339 time, or a duration before now such as 10m.");
static PARAMETER(param_event_limit, "limit", QUERY_NUMBER,
          "The most events to return (default: 100).");

static TYPE(api_event, "Event", NULL,
     STRING("id"),
     TIME("at"),
     STRING("type"),
     STRING("object", NULLABLE),
     STRING("region", NULLABLE),
     STRING("value", NULLABLE),
     STRING("message", NULLABLE),
     STRING("by", NULLABLE),
     STRING("from", NULLABLE),
     STRING("index", HELP("The index of the Raft log entry.")));

static TYPE(api_event_list, "EventList", "Events, oldest first.",
     INCLUDE(api_stamp),
     OBJECTS(api_event, "events"),
     STRING("last", HELP("Pass it as since to get later events.")),
     BOOLEAN("more"));

static const struct admin_route admin_routes[] = {
    {"GET", "v1/events", LEAST_VIEWER, events_list,
     "listEvents", "List events.",
     QUERY(&param_since_event, &param_event_limit),
     .responses = {{200, &api_event_list}}},
    {0},
};
/* clang-format on */

static struct control_module events_module = {
    .name = "events",
    .order = ORDER_EVENTS,
    .state_size = sizeof(struct events_state),
    .routes = admin_routes,
    .on_view = on_view,
    .after_view = after_view,
    .peer_handlers = peer_handlers,
};
CONTROL_MODULE(events_module);

static struct events_state *events_state(const struct control *control)
{
    return control_module_state(control, &events_module);
}
