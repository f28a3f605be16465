/* Encodes region records and log entries as arrays of numbers and names, whose order is
 * part of the stored format. Unpacking makes the checks that regions_decide relies on. */
#include "base/unpack.h"
#include "resilience/traffic/region.h"

#include <string.h>

#define TIME_MAX (UINT64_MAX / 4) /* sums of two never overflow */

static void pack_damping(struct buffer *out, const struct damping_rules *rules)
{
    pack_u64(out, rules->penalty);
    pack_u64(out, rules->suppress);
    pack_u64(out, rules->reuse);
    pack_u64(out, rules->cap);
    pack_u64(out, rules->half_life_ms);
}

/* Sets `failed` where the number is above `most`. */
static uint64_t read_u64(struct unpack_reader *in, uint64_t most)
{
    uint64_t value = 0;

    if (unpack_read_u64(in, &value) && value > most)
        in->failed = true;
    return in->failed ? 0 : value;
}

static void read_array(struct unpack_reader *in, size_t wanted)
{
    size_t count;

    if (unpack_read_array(in, &count) && count != wanted)
        in->failed = true;
}

static size_t read_array_max(struct unpack_reader *in, size_t most)
{
    size_t count = 0;

    if (unpack_read_array(in, &count) && count > most)
        in->failed = true;
    return in->failed ? 0 : count;
}

static bool read_bool(struct unpack_reader *in)
{
    bool value = false;

    return unpack_read_bool(in, &value) && value;
}

static struct slice read_name(struct unpack_reader *in)
{
    struct slice name = {"", 0};

    if (unpack_read_string(in, &name) && (name.size == 0 || name.size >= REGION_NAME_SIZE))
        in->failed = true;
    return in->failed ? SLICE("") : name;
}

static bool is_done(const struct unpack_reader *in)
{
    return !in->failed && in->rest.size == 0;
}

void regions_pack(struct buffer *out, const struct regions *regions)
{
    pack_array(out, 2);
    pack_u64(out, 1);
    pack_array(out, regions->count);
    for (uint32_t i = 0; i < regions->count; i++) {
        const struct region *region = &regions->items[i];
        pack_array(out, region->is_order_suspended ? 12 : region->index == 0 ? 9 : 11);
        pack_text(out, slice_from_string(region->name));
        pack_u64(out, region->phase);
        pack_u64(out, region->cause);
        pack_u64(out, region->since_ms);
        pack_u64(out, region->until_ms);
        pack_u64(out, region->step);
        pack_u64(out, region->damping.value);
        pack_u64(out, region->damping.at_ms);
        pack_bool(out, region->damping.is_suppressed);
        if (region->index != 0 || region->is_order_suspended) {
            pack_u64(out, region->index);
            pack_u64(out, region->seen_ms);
        }
        if (region->is_order_suspended)
            pack_bool(out, true);
    }
}

bool regions_unpack(struct slice bytes, struct regions *ret_regions)
{
    struct regions regions = {.count = 0};
    struct unpack_reader in;

    unpack_reader_init(&in, bytes);
    read_array(&in, 2);
    read_u64(&in, 1);
    regions.count = (uint32_t)read_array_max(&in, REGIONS_MAX);
    for (uint32_t i = 0; i < regions.count; i++) {
        struct region *region = &regions.items[i];
        size_t fields = read_array_max(&in, 12);
        in.failed |= fields != 9 && fields < 11;
        struct slice name = read_name(&in);
        memcpy(region->name, name.data, name.size);
        region->phase = (enum region_phase)read_u64(&in, REGION_RECOVERING);
        region->cause = (enum region_cause)read_u64(&in, REGION_CAUSES - 1);
        region->since_ms = read_u64(&in, TIME_MAX);
        region->until_ms = read_u64(&in, TIME_MAX);
        region->step = (uint32_t)read_u64(&in, REGION_STEPS_MAX);
        region->damping.value = (uint32_t)read_u64(&in, UINT32_MAX);
        region->damping.at_ms = read_u64(&in, TIME_MAX);
        region->damping.is_suppressed = read_bool(&in);
        if (fields >= 11) {
            region->index = read_u64(&in, UINT64_MAX);
            region->seen_ms = read_u64(&in, TIME_MAX);
        }
        region->is_order_suspended = fields == 12 && read_bool(&in);
    }
    if (!is_done(&in))
        return false;
    *ret_regions = regions;
    return true;
}

static void pack_rules(struct buffer *out, const struct region_rules *rules)
{
    pack_array(out, 10);
    pack_bool(out, rules->is_auto);
    pack_u64(out, rules->evacuate_after_ms);
    pack_u64(out, rules->clean_for_ms);
    pack_u64(out, rules->step_ms);
    pack_array(out, rules->step_count);
    for (uint32_t i = 0; i < rules->step_count; i++)
        pack_u64(out, rules->steps[i]);
    pack_damping(out, &rules->damping);
}

static void read_rules(struct unpack_reader *in, struct region_rules *rules)
{
    read_array(in, 10);
    rules->is_auto = read_bool(in);
    rules->evacuate_after_ms = read_u64(in, TIME_MAX);
    rules->clean_for_ms = read_u64(in, TIME_MAX);
    rules->step_ms = read_u64(in, TIME_MAX);
    rules->step_count = (uint32_t)read_array_max(in, REGION_STEPS_MAX);
    for (uint32_t i = 0; i < rules->step_count; i++)
        rules->steps[i] = (uint32_t)read_u64(in, REGION_SHARE_ALL);
    rules->damping.penalty = (uint32_t)read_u64(in, UINT32_MAX);
    rules->damping.suppress = (uint32_t)read_u64(in, UINT32_MAX);
    rules->damping.reuse = (uint32_t)read_u64(in, UINT32_MAX);
    rules->damping.cap = (uint32_t)read_u64(in, UINT32_MAX);
    rules->damping.half_life_ms = read_u64(in, TIME_MAX);
    if (rules->step_count == 0 || rules->damping.half_life_ms == 0)
        in->failed = true;
}

void region_act_pack(struct buffer *out, const struct region_act *act)
{
    pack_array(out, 4);
    pack_u64(out, 1);
    pack_rules(out, &act->rules);
    pack_array(out, act->observation_count);
    for (uint32_t i = 0; i < act->observation_count; i++) {
        const struct region_observation *observation = &act->observations[i];
        pack_array(out, 8);
        pack_text(out, observation->name);
        pack_bool(out, observation->is_well);
        pack_u64(out, observation->absent_ms);
        pack_u64(out, observation->failing_ms);
        pack_u64(out, observation->clean_ms);
        pack_bool(out, observation->may_fail_back);
        pack_u64(out, observation->load);
        /* A larger value would make the whole entry unreadable. */
        pack_u64(out,
                 observation->capacity < UINT32_MAX ? observation->capacity : UINT32_MAX);
    }
    if (!act->has_order) {
        pack_nil(out);
        return;
    }
    pack_array(out, 5);
    pack_u64(out, act->order.type);
    pack_text(out, act->order.name);
    pack_u64(out, act->order.over_ms);
    pack_bool(out, act->order.is_forced);
    pack_bool(out, act->order.is_drill);
}

bool region_act_unpack(struct slice bytes, struct region_act *ret_act)
{
    struct unpack_reader in;

    memset(ret_act, 0, sizeof *ret_act);
    unpack_reader_init(&in, bytes);
    read_array(&in, 4);
    read_u64(&in, 1);
    read_rules(&in, &ret_act->rules);
    ret_act->observation_count = (uint32_t)read_array_max(&in, REGIONS_MAX);
    for (uint32_t i = 0; i < ret_act->observation_count; i++) {
        struct region_observation *observation = &ret_act->observations[i];
        read_array(&in, 8);
        observation->name = read_name(&in);
        observation->is_well = read_bool(&in);
        observation->absent_ms = read_u64(&in, TIME_MAX);
        observation->failing_ms = read_u64(&in, TIME_MAX);
        observation->clean_ms = read_u64(&in, TIME_MAX);
        observation->may_fail_back = read_bool(&in);
        observation->load = read_u64(&in, UINT32_MAX);
        observation->capacity = read_u64(&in, UINT32_MAX);
    }
    ret_act->has_order = !unpack_take_nil(&in);
    if (ret_act->has_order) {
        read_array(&in, 5);
        ret_act->order.type = (enum region_order_type)read_u64(&in, REGION_RESTORE);
        ret_act->order.name = read_name(&in);
        ret_act->order.over_ms = read_u64(&in, TIME_MAX);
        ret_act->order.is_forced = read_bool(&in);
        ret_act->order.is_drill = read_bool(&in);
    }
    return is_done(&in);
}
