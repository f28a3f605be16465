/* New results go to the leader one message at a time. So many changes need few log entries,
 * and a name server whose responses always differ causes at most five per second. Sent
 * results are not tracked, and the outcome of a write is ignored: the next tick sends
 * whatever is still not recorded. */
#include "node/control/discovery/resolver.h"

#include "base/hash.h"
#include "base/log.h"
#include "base/time.h"
#include "base/unpack.h"
#include "node/control/cluster/members.h"
#include "node/control/core/node_status.h"
#include "node/control/core/request.h"
#include "node/control/discovery/discover.h"
#include "node/control/discovery/discover_record.h"
#include "node/control/discovery/dns_select.h"
#include "node/control/discovery/resolver_write.h"
#include "store/records.h"

#include <string.h>

#define PAUSE_MS 200

/* ---- leases and roles ---- */

/* Returns whether this node can take a lease, as reported in its status. */
static enum resolver_availability resolver_availability(const struct control *control)
{
    if (control->discover == NULL || control_is_witness(control))
        return RESOLVER_UNKNOWN;
    return discover_is_failing(control->discover) ? RESOLVER_AILS : RESOLVER_CAN;
}

static void lead(struct control *control)
{
    struct resolver_candidate candidates[PEER_MAX];
    struct member_list list;
    size_t count = 0;

    members_gather(control, &list);
    for (size_t i = 0; i < list.count && !control->is_disk_low; i++) {
        const struct member_line *line = &list.lines[i];
        if (line->node == NULL)
            continue;
        candidates[count++] = (struct resolver_candidate){
            .id = line->id,
            .region = slice_from_string(line->node->region),
            .is_eligible = line->is_reachable && !line->is_halted &&
                           !line->is_quarantined && line->resolver != RESOLVER_UNKNOWN,
            .is_failing = line->resolver == RESOLVER_AILS};
    }
    if (resolver_leases_update(&resolver_state(control)->leases, candidates, count))
        control_status_send(control);
}

static void follow(struct control *control)
{
    struct resolver_leases *leases = &resolver_state(control)->leases;
    struct unpack_reader reader;
    struct slice region;
    uint64_t node;
    size_t count;

    if (control_leader(control) == 0)
        return;
    leases->count = 0;
    if (!leader_status_find(control, SLICE("resolvers"), &reader) ||
        !unpack_read_array(&reader, &count))
        return;
    for (;
         count > 1 && leases->count < REGIONS_MAX && unpack_read_string(&reader, &region) &&
         unpack_read_u64(&reader, &node) && region.size < REGION_NAME_SIZE;
         count -= 2) {
        struct resolver_lease *lease = &leases->items[leases->count++];
        memcpy(lease->region, region.data, region.size);
        lease->region[region.size] = '\0';
        lease->node = node;
    }
}

static void resolver_pack(struct control *control, struct buffer *status)
{
    const struct resolver_leases *leases = &resolver_state(control)->leases;

    pack_text(status, SLICE("resolver"));
    pack_u64(status, resolver_availability(control));
    pack_text(status, SLICE("resolvers"));
    pack_array(status, 2 * (size_t)leases->count);
    for (uint32_t i = 0; i < leases->count; i++) {
        pack_text(status, slice_from_string(leases->items[i].region));
        pack_u64(status, leases->items[i].node);
    }
}

static void take_role(struct control *control, uint64_t now_ms)
{
    struct resolver_state *state = resolver_state(control);
    const struct node_entry *self = control_self(control);
    enum discover_role before = discover_role(control->discover), role = before;
    uint64_t holder = 0;

    if (self != NULL && control_leader(control) != 0 && control->nodes.format >= 2)
        holder = resolver_leases_of(&state->leases, slice_from_string(self->region));
    if (holder != 0) {
        state->named_ms = now_ms;
        role = holder == self->id ? DISCOVER_RESOLVES : DISCOVER_FOLLOWS;
    } else if (now_ms - state->named_ms >= DISCOVER_ALONE_MS) {
        role = DISCOVER_ALONE;
    }
    if (role == before)
        return;
    discover_turn(control->discover, role);
    if (discover_counts(control->discover)->names > 0)
        log_event(LOG_INFO, "control", "dns names",
                  LOG_STR("asked_for", role == DISCOVER_ALONE ? "by each node for itself"
                                       : role == DISCOVER_RESOLVES ? "by this node"
                                                                   : "by another node"),
                  LOG_U64("node", holder),
                  LOG_MESSAGE("the node that resolves DNS names for this region changed"));
}

/* ---- replicated results ---- */

struct reading {
    struct txn *txn;
    struct slice region;
};

static uint64_t agreed(void *owner, struct slice name, bool is_srv,
                       struct discover_set *ret_set)
{
    const struct reading *reading = owner;
    const struct discover_key key = {reading->region, name, is_srv};
    char text[DISCOVER_KEY_SIZE];
    struct record record;

    if (record_get(reading->txn, discover_key_format(&key, text), &record) != GW_OK ||
        !discover_set_unpack(record.value, ret_set))
        return 0;
    return record.mod_revision;
}

static void read_records(struct control *control)
{
    const struct node_entry *self = control_self(control);
    struct record mark = {.mod_revision = 0};
    struct reading reading;

    if (control->discover == NULL || self == NULL ||
        env_begin_read(control->env, &reading.txn) != GW_OK)
        return;
    reading.region = slice_from_string(self->region);
    record_get(reading.txn, DISCOVER_KEY, &mark);
    const uint64_t region_hash = hash_stable(reading.region);
    if (mark.mod_revision != resolver_state(control)->read_index ||
        region_hash != resolver_state(control)->read_region_hash)
        discover_agree(control->discover, agreed, &reading);
    else
        discover_agree_new(control->discover, agreed, &reading);
    resolver_state(control)->read_region_hash = region_hash;
    resolver_state(control)->read_index = mark.mod_revision;
    txn_abort(reading.txn);
}

/* Call it when the visible state advances. */
static void resolver_visible(struct control *control)
{
    read_records(control);
}

void resolver_read(struct control *control)
{
    read_records(control);
}

/* ---- new results ---- */

struct batch {
    struct slice region;
    struct buffer items;
    unsigned count;
};

static bool add_news(void *owner, struct slice name, bool is_srv,
                     const struct discover_set *set)
{
    struct batch *batch = owner;
    const struct discover_key key = {batch->region, name, is_srv};
    char text[DISCOVER_KEY_SIZE];
    struct buffer value;

    buffer_init(&value, 0);
    discover_set_pack(&value, set);
    pack_text(&batch->items, discover_key_format(&key, text));
    pack_bytes(&batch->items, buffer_slice(&value));
    batch->items.failed |= value.failed;
    buffer_deinit(&value);
    return ++batch->count < RESOLVER_BATCH;
}

static void on_report_done(struct control_call *call)
{
    struct control *control = call->control;

    resolver_state(control)->is_telling = false;
    if (call->member.type == MEMBER_PROPOSE)
        resolver_state(control)->is_writing = false;
    /* A new name has no endpoints until it is recorded, so a backlog of them is not paced.
     */
    const bool has_backlog =
        call->member.result == GW_OK && control->discover != NULL &&
        discover_counts(control->discover)->unrecorded > RESOLVER_BATCH;
    resolver_state(control)->again_ms =
        control_now_ms(control) + (has_backlog ? 0 : PAUSE_MS);
    control_call_free(call);
}

void resolver_report(struct control *control)
{
    struct resolver_state *state = resolver_state(control);
    const struct node_entry *self = control_self(control);
    struct batch batch = {.count = 0};
    struct buffer payload;

    if (control->discover == NULL || self == NULL || state->is_telling ||
        control_leader(control) == 0 || control_now_ms(control) < state->again_ms)
        return;
    batch.region = slice_from_string(self->region);
    buffer_init(&batch.items, 0);
    buffer_init(&payload, 0);
    discover_each_unrecorded(control->discover, add_news, &batch);
    if (batch.count > 0 && !batch.items.failed) {
        buffer_append_byte(&payload, PEER_RPC_RESOLVED_NAMES);
        pack_array(&payload, 2 * (size_t)batch.count);
        buffer_append_slice(&payload, buffer_slice(&batch.items));
        if (control_is_leader(control))
            state->is_telling =
                resolver_write(control, self->id, slice_from(buffer_slice(&payload), 1),
                               on_report_done, NULL) == GW_OK;
        else
            state->is_telling =
                !payload.failed &&
                control_call(control, MEMBER_FORWARD, buffer_slice(&payload), 0,
                             DISCOVER_ALONE_MS, on_report_done, NULL);
    }
    buffer_deinit(&batch.items);
    buffer_deinit(&payload);
}

/* Runs five times a second: updates leases and roles, and reports new results. */
static void resolver_tick(struct control *control)
{
    if (control->discover == NULL || control->view == NULL)
        return;
    if (control_is_leader(control))
        lead(control);
    else
        follow(control);
    take_role(control, control_now_ms(control));
    discover_allow_empty(control->discover, control->nodes.format >= DISCOVER_EMPTY_FORMAT);
    discover_update(control->discover);
    resolver_report(control);
    if (control_is_leader(control))
        resolver_tidy(control);
}

static void on_tick(struct control *control, uint64_t now_ms)
{
    (void)now_ms;
    resolver_tick(control);
}

static void describe_self(const struct control *control, struct member_line *line)
{
    line->resolver = resolver_availability(control);
}

static struct control_module resolver_module = {
    .name = "resolver",
    .order = ORDER_RESOLVER,
    .state_size = sizeof(struct resolver_state),
    .tick = on_tick,
    .on_commit = resolver_visible,
    .pack_status = resolver_pack,
    .status_keys = 2,
    .describe_self = describe_self,
};
CONTROL_MODULE(resolver_module);

struct resolver_state *resolver_state(const struct control *control)
{
    return control_module_state(control, &resolver_module);
}
