/* Keeps this node's record in the cluster equal to gwd.yaml. The record is proposed at the
 * start, and only if it differs. */
#include "base/log.h"
#include "base/time.h"
#include "base/unpack.h"
#include "node/control/core/control_internal.h"
#include "raft/fsm/command.h"

struct node_record_state {
    bool is_record_current; /* the record matches gwd.yaml, or the update was rejected */
    bool is_updating;       /* an update is in flight */
};

static struct node_record_state *node_record_state(const struct control *control);

static void on_record_updated(struct control_call *call)
{
    struct control *control = call->control;
    enum result result = call->member.result;
    struct unpack_reader reader;
    size_t count;
    uint64_t word;

    node_record_state(control)->is_updating = false;
    if (result == GW_OK && call->member.type == MEMBER_FORWARD) {
        unpack_reader_init(&reader, buffer_slice(&call->member.reply));
        result = unpack_read_array(&reader, &count) && unpack_read_u64(&reader, &word) &&
                         word < GW_RESULT_COUNT
                     ? (enum result)word
                     : GW_MALFORMED;
    }
    if (result == GW_OK || result == GW_INVALID)
        node_record_state(control)->is_record_current =
            true; /* permanently rejected, or done */
    if (result == GW_INVALID)
        log_event(LOG_ERROR, "control", "the cluster refuses this node's place",
                  LOG_STR("region", control->region),
                  LOG_MESSAGE("the cluster rejected the update of this node's record"));
    control_call_free(call);
}

static bool differs(const char *have, const char *want)
{
    return want != NULL && want[0] != '\0' && strcmp(have, want) != 0;
}

static void propose_own_record(struct control *control)
{
    const struct node_entry *self = control_self(control);
    struct buffer payload;

    if (self == NULL || node_record_state(control)->is_record_current ||
        node_record_state(control)->is_updating || control_leader(control) == 0)
        return;
    if (!differs(self->region, control->region) && !differs(self->zone, control->zone) &&
        !differs(self->peer, control->options.peer_advertise) &&
        !differs(self->admin, control->options.admin_advertise) &&
        !differs(self->version, CONTROL_VERSION)) {
        node_record_state(control)->is_record_current = true;
        return;
    }
    const char *peer = control->options.peer_advertise;
    const char *admin = control->options.admin_advertise;
    /* An empty role keeps the stored one, which only admins change. */
    const struct node_record record = {
        .id = self->id,
        .name = slice_from_string(self->name),
        .region = slice_from_string(control->region),
        .zone = slice_from_string(control->zone),
        .peer = slice_from_string(peer != NULL && peer[0] != '\0' ? peer : self->peer),
        .admin = slice_from_string(admin != NULL && admin[0] != '\0' ? admin : self->admin),
        .version = SLICE(CONTROL_VERSION),
        .joined_ms = self->joined_ms};

    buffer_init(&payload, 0);
    if (control_is_leader(control)) {
        const struct command_header header = {.number = COMMAND_NODE_UPDATE,
                                              .wall_ms = time_wall_ms(),
                                              .actor = slice_from_string(self->name)};
        if (node_update_encode(&payload, &header, &record))
            node_record_state(control)->is_updating =
                control_call(control, MEMBER_PROPOSE, buffer_slice(&payload), 0, 0,
                             on_record_updated, NULL);
    } else {
        buffer_append_byte(&payload, PEER_RPC_NODE_RECORD);
        node_record_pack(&payload, &record);
        node_record_state(control)->is_updating = control_call(
            control, MEMBER_FORWARD, buffer_slice(&payload), 0, 0, on_record_updated, NULL);
    }
    buffer_deinit(&payload);
}

/* Proposes a peer's update of its record. A node may only update its own record. */
static void propose_peer_record(struct control *control, struct member_forwarded *forwarded)
{
    const struct command_header header = {.number = COMMAND_NODE_UPDATE,
                                          .wall_ms = time_wall_ms()};
    struct node_record record;
    struct buffer command;

    if (!node_record_unpack(slice_from(buffer_slice(&forwarded->payload), 1), &record) ||
        record.id != forwarded->from) {
        control_respond_index(control, forwarded, GW_MALFORMED, 0);
        return;
    }
    record.role =
        (struct slice){NULL, 0}; /* keeps the stored role, which only admins change */
    struct command_header with_actor = header;
    with_actor.actor = record.name;
    buffer_init(&command, 0);
    if (!node_update_encode(&command, &with_actor, &record))
        control_respond_index(control, forwarded, GW_MALFORMED, 0);
    else if (!control_call(control, MEMBER_PROPOSE, buffer_slice(&command), 0, 0,
                           control_respond_call, forwarded))
        control_respond_index(control, forwarded, GW_NO_MEMORY, 0);
    buffer_deinit(&command);
}

static void on_tick_1s(struct control *control, uint64_t now_ms)
{
    (void)now_ms;
    propose_own_record(control);
}

static void on_nodes_changed(struct control *control, const struct nodes_change *change)
{
    (void)change;
    /* A concurrent change of this node's role may have overwritten its addresses. */
    node_record_state(control)->is_record_current = false;
}

static const struct peer_handler peer_handlers[] = {
    {PEER_RPC_NODE_RECORD, propose_peer_record},
    {0},
};

static struct control_module node_record_module = {
    .name = "node_record",
    .order = ORDER_NODE_RECORD,
    .state_size = sizeof(struct node_record_state),
    .tick_1s = on_tick_1s,
    .after_view = propose_own_record,
    .on_nodes_changed = on_nodes_changed,
    .peer_handlers = peer_handlers,
};
CONTROL_MODULE(node_record_module);

static struct node_record_state *node_record_state(const struct control *control)
{
    return control_module_state(control, &node_record_module);
}
