/* The operator's order is applied before the observations are evaluated, so its
 * consequences (a rescue) take effect in the same entry. */
#include "raft/fsm/regions.h"

#include "raft/fsm/events.h"
#include "raft/fsm/refusal.h"

#include <stdio.h>
#include <string.h>

/* Refusal and event texts in this file are replicated state: see raft/fsm/refusal.h. */

/* Nodes of different versions must interpret an entry in the same way. */
#define FORMAT_WELL_RECEIVERS 5
#define FORMAT_REGION_INDEX   5

bool region_act_encode(struct buffer *out, const struct command_header *header,
                       const struct region_act *act)
{
    struct command_header numbered = *header;

    numbered.number = COMMAND_REGIONS;
    command_begin(out, &numbered);
    region_act_pack(out, act);
    return !out->failed;
}

enum result regions_get(struct txn *txn, struct regions *ret_regions)
{
    struct record record;
    enum result result = record_get(txn, REGIONS_KEY, &record);

    memset(ret_regions, 0, sizeof *ret_regions);
    if (result != GW_OK)
        return result == GW_NOT_FOUND ? GW_OK : result;
    return regions_unpack(record.value, ret_regions) ? GW_OK : GW_DAMAGED;
}

/* Writes only if something changed. */
enum result regions_put(struct command_context *call, struct regions *regions)
{
    struct record record;
    struct buffer out;
    enum result result = record_get(call->txn, REGIONS_KEY, &record);

    if (result == GW_NOT_FOUND && regions->count == 0)
        return GW_OK;
    if (result != GW_OK && result != GW_NOT_FOUND)
        return result;
    if (regions->count == 0)
        return record_delete(call->txn, REGIONS_KEY, call->index);
    for (uint32_t i = 0; i < regions->count && call->format >= FORMAT_REGION_INDEX; i++) {
        struct region *region = &regions->items[i];
        if (region->index == 0 && region->since_ms == call->state->now_ms)
            region->index = call->index;
    }
    buffer_init(&out, 0);
    regions_pack(&out, regions);
    if (out.failed)
        result = GW_NO_MEMORY;
    else if (result == GW_OK && slice_equal(record.value, buffer_slice(&out)))
        result = GW_OK;
    else
        result = record_put(call->txn, REGIONS_KEY, buffer_slice(&out), call->index);
    buffer_deinit(&out);
    return result;
}

/* Records one event for each region whose phase changed. */
static enum result note_changes(struct command_context *call, const struct region_act *act,
                                const struct regions *before, const struct regions *after)
{
    enum result result = GW_OK;

    for (uint32_t i = 0; result == GW_OK && i < act->observation_count; i++) {
        struct slice name = act->observations[i].name;
        const struct region *region = regions_find(after, name);
        char object[REGION_NAME_SIZE + 8];
        if (region == NULL || regions_phase(before, name) == region->phase)
            continue;
        int size = snprintf(object, sizeof object, "region/%s", region->name);
        result = events_note(
            call,
            &(struct event){.type = EVENT_REGION_STATE,
                            .object = slice_of(object, (size_t)size),
                            .region = name,
                            .value = slice_from_string(region_phase_name(region->phase)),
                            .message = slice_from_string(region_cause_name(region->cause)),
                            .actor = act->has_order ? call->header->actor
                                                    : (struct slice){"", 0}});
    }
    return result;
}

enum result regions_apply(struct command_context *call)
{
    struct region_act act;
    struct regions regions, before;
    struct error err;
    uint64_t now_ms = call->state->now_ms;

    if (!region_act_unpack(call->body, &act))
        return command_malformed(call);
    enum result result = regions_get(call->txn, &regions);
    if (result != GW_OK)
        return result;
    before = regions;
    act.rules.keeps_orders = call->format >= REGIONS_FORMAT_KEEPS_ORDERS;
    if (act.has_order) {
        act.order.counts_the_unwell = call->format < FORMAT_WELL_RECEIVERS;
        result = regions_order(&regions, &act.order, act.observations,
                               act.observation_count, now_ms, &err);
        if (result != GW_OK)
            return command_refuse(call, result, "%s", err.text);
    }
    regions_decide(&regions, &act.rules, act.observations, act.observation_count, now_ms);
    result = regions_put(call, &regions);
    return result == GW_OK ? note_changes(call, &act, &before, &regions) : result;
}
