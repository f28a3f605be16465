/* The request is 'T' and the length of the history in ms. The response is an array: the age
 * in ms of the newest slot's start, then the requests and the failures of each slot, newest
 * first. Only ages are sent, so the nodes' clocks need not agree. */
#include "node/control/drill/drill_traffic.h"

#include "base/unpack.h"
#include "node/control/cluster/members.h"
#include "node/control/core/node_status.h"
#include "node/control/core/request.h"
#include "node/control/drill/drill.h"

#include <stdlib.h>

#define FETCH_EVERY_MS   1000
#define FETCH_TIMEOUT_MS 900

/* ---- every node's own history ---- */

void drill_history_update(struct control *control, uint64_t now_ms)
{
    struct drill_history *history = &drill_state(control)->history;
    const uint64_t slot = now_ms / FAILURE_SLOT_MS;
    uint64_t completed, failed, probes;

    if (slot - history->slot > FAILURE_SLOTS)
        history->slot = slot - FAILURE_SLOTS;
    while (history->slot < slot)
        history->requests[++history->slot % FAILURE_SLOTS] = 0;
    node_status_count(control, &completed, &failed, &probes);
    if (completed > history->completed)
        history->requests[slot % FAILURE_SLOTS] +=
            (uint32_t)(completed - history->completed);
    history->completed = completed;
}

static void pack_history(struct control *control, uint64_t length_ms, struct buffer *out)
{
    const struct drill_history *history = &drill_state(control)->history;
    const uint64_t now_ms = control_now_ms(control);
    uint64_t count = length_ms / FAILURE_SLOT_MS + 2;

    drill_history_update(control, now_ms);
    if (count > FAILURE_SLOTS)
        count = FAILURE_SLOTS;
    if (count > history->slot)
        count = history->slot;
    pack_array(out, 1 + 2 * count);
    pack_u64(out, now_ms % FAILURE_SLOT_MS);
    for (uint64_t slot = history->slot; slot > history->slot - count; slot--) {
        pack_u64(out, history->requests[slot % FAILURE_SLOTS]);
        pack_u64(out, control->has_side && control->side.failure_times != NULL
                          ? failure_times_count(control->side.failure_times, slot)
                          : 0);
    }
}

/* Responds to the node that runs a drill. */
static void drill_history_serve(struct control *control, struct member_forwarded *forwarded)
{
    struct buffer out;
    struct unpack_reader reader;
    uint64_t length_ms;

    buffer_init(&out, 0);
    unpack_reader_init(&reader, slice_from(buffer_slice(&forwarded->payload), 1));
    if (unpack_read_u64(&reader, &length_ms))
        pack_history(control, length_ms, &out);
    control_respond(control, forwarded,
                    out.failed ? (struct slice){NULL, 0} : buffer_slice(&out));
    buffer_deinit(&out);
}

/* ---- the node that runs the drill ---- */

struct node_history {
    struct drill_traffic *traffic;
    uint64_t id;          /* 0: unused */
    uint64_t received_ms; /* 0: nothing yet */
    struct buffer packed;
};

struct drill_traffic {
    struct control *control;
    unsigned references; /* the drill's, and one for each request in flight */
    uint64_t fetched_ms;
    struct node_history nodes[PEER_MAX];
};

struct drill_traffic *drill_traffic_new(struct control *control)
{
    struct drill_traffic *traffic = calloc(1, sizeof *traffic);

    if (traffic == NULL)
        return NULL;
    traffic->control = control;
    traffic->references = 1;
    for (size_t i = 0; i < PEER_MAX; i++) {
        traffic->nodes[i].traffic = traffic;
        buffer_init(&traffic->nodes[i].packed, 0);
    }
    return traffic;
}

void drill_traffic_free(struct drill_traffic *traffic)
{
    if (traffic == NULL || --traffic->references > 0)
        return;
    for (size_t i = 0; i < PEER_MAX; i++)
        buffer_deinit(&traffic->nodes[i].packed);
    free(traffic);
}

/* The node's entry, or else an unused one. PEER_MAX: all are taken by other nodes. */
static size_t find_node(const struct drill_traffic *traffic, uint64_t id)
{
    size_t i = 0;

    while (i < PEER_MAX && traffic->nodes[i].id != id && traffic->nodes[i].id != 0)
        i++;
    return i;
}

static void on_history(struct control_call *call)
{
    struct node_history *node = call->owner;

    if (call->member.result == GW_OK && buffer_slice(&call->member.reply).size > 0) {
        buffer_reset(&node->packed);
        buffer_append_slice(&node->packed, buffer_slice(&call->member.reply));
        node->received_ms = control_now_ms(call->control);
    }
    drill_traffic_free(node->traffic);
    control_call_free(call);
}

static void fetch(struct drill_traffic *traffic, uint64_t id, uint64_t length_ms)
{
    struct control *control = traffic->control;
    const size_t index = find_node(traffic, id);
    struct buffer payload;

    if (index == PEER_MAX)
        return;
    struct node_history *node = &traffic->nodes[index];
    node->id = id;
    if (id == control->options.identity.node_id) {
        buffer_reset(&node->packed);
        pack_history(control, length_ms, &node->packed);
        node->received_ms = control_now_ms(control);
        return;
    }
    buffer_init(&payload, 0);
    buffer_append_byte(&payload, PEER_RPC_DRILL_TRAFFIC);
    pack_u64(&payload, length_ms + FETCH_TIMEOUT_MS);
    traffic->references +=
        !payload.failed && control_call(control, MEMBER_FORWARD, buffer_slice(&payload), id,
                                        FETCH_TIMEOUT_MS, on_history, node);
    buffer_deinit(&payload);
}

/* A slot of the node goes to the sample that holds its end, so that no failure is dated
 * before the drill's start. */
static void add_to_timeline(const struct node_history *node, uint64_t begun_ms,
                            struct drill_timeline *timeline)
{
    struct unpack_reader reader;
    uint64_t age_ms, requests, failures;
    size_t count;

    unpack_reader_init(&reader, buffer_slice(&node->packed));
    if (!unpack_read_array(&reader, &count) || !unpack_read_u64(&reader, &age_ms) ||
        age_ms > node->received_ms)
        return;
    for (uint64_t end_ms = node->received_ms - age_ms + FAILURE_SLOT_MS;
         end_ms > begun_ms && unpack_read_u64(&reader, &requests) &&
         unpack_read_u64(&reader, &failures);
         end_ms -= FAILURE_SLOT_MS) {
        const uint64_t index = (end_ms - begun_ms - 1) / FAILURE_SLOT_MS;
        struct drill_sample *sample =
            &timeline->samples[index < timeline->count ? index : timeline->count - 1];
        sample->requests += requests;
        sample->failures += failures;
    }
}

void drill_traffic_collect(struct drill_traffic *traffic, const struct member_list *list,
                           uint64_t begun_ms, struct drill_timeline *timeline)
{
    const uint64_t now_ms = control_now_ms(traffic->control);

    if (now_ms >= traffic->fetched_ms + FETCH_EVERY_MS) {
        traffic->fetched_ms = now_ms;
        for (size_t i = 0; i < list->count; i++)
            fetch(traffic, list->lines[i].id, now_ms - begun_ms);
    }
    timeline->count = 0;
    for (uint64_t at_ms = begun_ms + FAILURE_SLOT_MS; at_ms <= traffic->fetched_ms;
         at_ms += FAILURE_SLOT_MS)
        drill_timeline_add(timeline, &(struct drill_sample){.at_ms = at_ms});
    for (size_t i = 0; timeline->count > 0 && i < PEER_MAX; i++)
        add_to_timeline(&traffic->nodes[i], begun_ms, timeline);
}

bool drill_traffic_is_complete(const struct drill_traffic *traffic,
                               const struct member_list *list, uint64_t at_ms)
{
    for (size_t i = 0; i < list->count; i++) {
        const size_t index = find_node(traffic, list->lines[i].id);
        if (index < PEER_MAX && traffic->nodes[index].received_ms < at_ms)
            return false;
    }
    return true;
}

static const struct peer_handler peer_handlers[] = {
    {PEER_RPC_DRILL_TRAFFIC, drill_history_serve},
    {0},
};

static struct control_module drill_traffic_module = {
    .name = "drill_traffic",
    .peer_handlers = peer_handlers,
};
CONTROL_MODULE(drill_traffic_module);
