/* Sends a drill command to the log. The leader proposes it directly; other nodes forward it
 * to the leader, which adds what only it knows. The reply is the same in both cases. */
#include "base/time.h"
#include "base/unpack.h"
#include "node/control/core/request.h"
#include "node/control/drill/drill.h"
#include "node/control/traffic/region.h"
#include "raft/fsm/drills.h"

#include <stdlib.h>

#define MARKER_TIMEOUT_MS 500 /* a slower marker counts as an unacknowledged write */

/* An evacuation uses the leader's observations of the other regions, as an operator's
 * does. */
static bool add_evacuation(struct control *control, struct drill_act *act,
                           struct buffer *out)
{
    struct region_act *order = malloc(sizeof *order);

    if (order == NULL)
        return false;
    region_act_of(control, order);
    order->has_order = true;
    order->order = (struct region_order){
        .type = REGION_EVACUATE, .name = act->begin.region, .is_drill = true};
    region_act_pack(out, order);
    free(order);
    act->evacuation = buffer_slice(out);
    return !out->failed;
}

static bool propose(struct control *control, const struct drill_act *act,
                    control_call_fn done, void *owner)
{
    const struct command_header header = {.wall_ms = time_wall_ms(),
                                          .actor = act->begin.actor};
    struct drill_act whole = *act;
    struct buffer order, command;
    bool is_sent = true;

    buffer_init(&order, 0);
    buffer_init(&command, 0);
    if (act->type == DRILL_BEGIN && act->begin.kind == DRILL_EVACUATE)
        is_sent = add_evacuation(control, &whole, &order);
    is_sent = is_sent && drill_encode(&command, &header, &whole) &&
              control_call(control, MEMBER_PROPOSE, buffer_slice(&command), 0,
                           act->type == DRILL_MARK ? MARKER_TIMEOUT_MS : 0, done, owner);
    buffer_deinit(&order);
    buffer_deinit(&command);
    return is_sent;
}

bool drill_send(struct control *control, const struct drill_act *act, control_call_fn done,
                void *owner)
{
    struct buffer payload;

    if (control_is_leader(control))
        return propose(control, act, done, owner);
    buffer_init(&payload, 0);
    buffer_append_byte(&payload, PEER_RPC_DRILL_STEP);
    drill_act_pack(&payload, act);
    bool is_sent =
        !payload.failed &&
        control_call(control, MEMBER_FORWARD, buffer_slice(&payload), 0,
                     act->type == DRILL_MARK ? MARKER_TIMEOUT_MS : 0, done, owner);
    buffer_deinit(&payload);
    return is_sent;
}

enum result drill_read_reply(const struct control_call *call, struct slice *ret_text)
{
    const struct member_request *member = &call->member;
    struct command_detail detail;
    struct unpack_reader reader;
    uint64_t word;

    *ret_text = slice_from_string(result_text(member->result));
    if (member->type == MEMBER_PROPOSE) {
        if (command_detail_unpack(buffer_slice(&member->reply), &detail) &&
            detail.text.size > 0)
            *ret_text = detail.text;
        return member->result;
    }
    if (member->result != GW_OK)
        return member->result;
    unpack_reader_init(&reader, buffer_slice(&member->reply));
    return unpack_open_array(&reader, 2) && unpack_read_u64(&reader, &word) &&
                   word < GW_RESULT_COUNT && unpack_read_string(&reader, ret_text)
               ? (enum result)word
               : GW_MALFORMED;
}

/* ---- on the leader, for another node ---- */

static void answer(struct control *control, struct member_forwarded *forwarded,
                   enum result result, struct slice text)
{
    struct buffer out;

    buffer_init(&out, 0);
    pack_array(&out, 2);
    pack_u64(&out, (uint64_t)result);
    pack_text(&out, text);
    control_respond(control, forwarded, buffer_slice(&out));
    buffer_deinit(&out);
}

static void proposed(struct control_call *call)
{
    struct slice text;
    enum result result = drill_read_reply(call, &text);

    answer(call->control, call->owner, result, text);
    control_call_free(call);
}

static void drills_forwarded(struct control *control, struct member_forwarded *forwarded)
{
    struct drill_act *act = malloc(sizeof *act);

    if (act == NULL ||
        !drill_act_unpack(slice_from(buffer_slice(&forwarded->payload), 1), act))
        answer(control, forwarded, GW_MALFORMED, SLICE("cannot decode the drill command"));
    else if (!control_is_leader(control))
        answer(control, forwarded, GW_NOT_LEADER, SLICE("leadership moved: try again"));
    else if (!propose(control, act, proposed, forwarded))
        answer(control, forwarded, GW_NO_MEMORY, SLICE("propose"));
    free(act);
}

static const struct peer_handler peer_handlers[] = {
    {PEER_RPC_DRILL_STEP, drills_forwarded},
    {0},
};

static struct control_module drill_send_module = {
    .name = "drill_send",
    .peer_handlers = peer_handlers,
};
CONTROL_MODULE(drill_send_module);
