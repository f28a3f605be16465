/* The leader distributes the result in its status message, which is sent every second
 * anyway. If a Region does not set `nodes`, the number is only displayed and triggers no
 * notification. */
#include "node/control/traffic/autoscale.h"

#include "base/log.h"
#include "base/unpack.h"
#include "model/kinds/kind_region.h"
#include "node/control/cluster/members.h"
#include "node/control/core/node_status.h"
#include "node/control/core/request.h"
#include "node/control/events/events.h"
#include "node/control/traffic/region.h"

#include <stdio.h>

static const struct region_spec *spec_of(const struct control *control, struct slice name)
{
    const struct resource *resource =
        control->visible == NULL
            ? NULL
            : catalog_get(&control->visible->catalog, KIND_REGION, name);

    return resource == NULL ? NULL : resource->region;
}

static struct autoscale_item *item_of(struct autoscale_state *state, struct slice name)
{
    for (uint32_t i = 0; i < state->count; i++) {
        if (slice_equal(slice_from_string(state->items[i].name), name))
            return &state->items[i];
    }
    if (state->count == REGIONS_MAX || name.size == 0 || name.size >= REGION_NAME_SIZE)
        return NULL;
    struct autoscale_item *item = &state->items[state->count++];
    *item = (struct autoscale_item){.busy = 0};
    memcpy(item->name, name.data, name.size);
    return item;
}

/* ---- the leader ---- */

/* Nodes that report no load count as being as busy as those that do. */
static struct autoscale_observation observe_region(const struct control *control,
                                                   const struct member_list *list,
                                                   struct slice region)
{
    struct autoscale_observation observation = {
        .may_shrink =
            regions_phase(&region_state(control)->decided, region) == REGION_ACTIVE};
    uint64_t busy = 0, told = 0;

    for (size_t i = 0; i < list->count; i++) {
        const struct member_line *line = &list->lines[i];
        if (line->node == NULL || nodes_is_witness(line->node) ||
            !slice_equal(slice_from_string(line->node->region), region))
            continue;
        observation.nodes++;
        if (!line->is_reachable || !line->load.is_ready)
            continue;
        observation.serving++;
        told += line->load.has_busy;
        busy += line->load.busy;
    }
    if (told == 0)
        observation.serving = 0;
    else
        observation.busy = (uint32_t)(busy * observation.serving / told);
    return observation;
}

static void report_change(struct control *control, const struct autoscale_item *item,
                          uint32_t before)
{
    char object[80], value[24], message[80];

    snprintf(object, sizeof object, "region/%s", item->name);
    snprintf(value, sizeof value, "%u", item->autoscale.desired);
    snprintf(message, sizeof message, "previously %u; its nodes are %u %% busy", before,
             item->busy / 100);
    events_record(control, &(struct event){.type = EVENT_DESIRED_NODES,
                                           .object = slice_from_string(object),
                                           .region = slice_from_string(item->name),
                                           .value = slice_from_string(value),
                                           .message = slice_from_string(message)});
    log_event(LOG_INFO, "control", "nodes wanted", LOG_STR("region", item->name),
              LOG_U64("nodes", item->autoscale.desired), LOG_U64("before", before),
              LOG_U64("busy_percent", item->busy / 100),
              LOG_MESSAGE("the desired number of nodes in a region changed"));
}

static void lead(struct control *control)
{
    struct autoscale_state *state = autoscale_state(control), next = {.term = state->term};
    struct slice names[REGIONS_MAX];
    struct member_list list;
    uint32_t count = region_names(control, names);

    members_gather(control, &list);
    for (uint32_t i = 0; i < count; i++) {
        struct autoscale_item *item = item_of(state, names[i]);
        if (item == NULL)
            continue;
        const struct region_spec *spec = spec_of(control, names[i]);
        const struct autoscale_rules rules = autoscale_rules_of(spec);
        const struct autoscale_observation observation =
            observe_region(control, &list, names[i]);
        uint32_t before = item->autoscale.desired;
        if (observation.nodes == 0) /* for example, a witness site */
            continue;
        item->serving = observation.serving;
        item->busy = observation.serving == 0 ? 0 : observation.busy / observation.serving;
        if (autoscale_look(&item->autoscale, &rules, &observation,
                           control_now_ms(control)) &&
            before != 0 && spec != NULL && field_is_set(spec, REGION_NODES))
            report_change(control, item, before);
        next.items[next.count++] = *item;
    }
    *state = next; /* without the regions that are gone */
}

/* ---- followers ---- */

static void follow(struct control *control)
{
    struct autoscale_state *state = autoscale_state(control);
    struct unpack_reader reader;
    size_t count;
    struct slice name;
    uint64_t desired;

    if (!leader_status_find(control, SLICE("wanted"), &reader) ||
        !unpack_read_array(&reader, &count))
        return;
    state->count = 0;
    for (; count > 1 && unpack_read_string(&reader, &name) &&
           unpack_read_u64(&reader, &desired);
         count -= 2) {
        struct autoscale_item *item = item_of(state, name);
        if (item != NULL)
            item->autoscale.desired = (uint32_t)desired;
    }
}

static void autoscale_tick(struct control *control)
{
    struct autoscale_state *state = autoscale_state(control);

    if (!control_is_leader(control)) {
        state->term = 0;
        follow(control);
        return;
    }
    if (state->term != control->view->replica.term) {
        state->term = control->view->replica.term;
        for (uint32_t i = 0; i < state->count; i++)
            state->items[i].autoscale =
                (struct autoscale){.desired = state->items[i].autoscale.desired};
    }
    lead(control);
}

const struct autoscale_item *autoscale_find(const struct control *control,
                                            struct slice region)
{
    for (uint32_t i = 0; i < autoscale_state(control)->count; i++) {
        const struct autoscale_item *item = &autoscale_state(control)->items[i];
        if (slice_equal(slice_from_string(item->name), region) &&
            item->autoscale.desired > 0)
            return item;
    }
    return NULL;
}

/* Writes a key and its value into this node's status. */
static void autoscale_pack(struct control *control, struct buffer *status)
{
    const struct autoscale_state *state = autoscale_state(control);

    pack_text(status, SLICE("wanted"));
    pack_array(status, 2 * (size_t)state->count);
    for (uint32_t i = 0; i < state->count; i++) {
        pack_text(status, slice_from_string(state->items[i].name));
        pack_u64(status, state->items[i].autoscale.desired);
    }
}

static void on_tick_1s(struct control *control, uint64_t now_ms)
{
    (void)now_ms;
    autoscale_tick(control);
}

static struct control_module autoscale_module = {
    .name = "autoscale",
    .order = ORDER_AUTOSCALE,
    .state_size = sizeof(struct autoscale_state),
    .tick_1s = on_tick_1s,
    .pack_status = autoscale_pack,
    .status_keys = 1,
};
CONTROL_MODULE(autoscale_module);

struct autoscale_state *autoscale_state(const struct control *control)
{
    return control_module_state(control, &autoscale_module);
}
