/* Needed is what brings the nodes to the target. The band is a tenth on either side of it:
 * fewer nodes are wanted only where they would still be below it, so no shrinking is undone
 * by what it caused. */
#include "verdict/traffic/fleet.h"

#include "model/kinds/kind_region.h"
#include "model/schema/schema.h"

#define BAND_PERCENT 10u

struct fleet_rules fleet_rules_of(const struct region_spec *region)
{
    if (region == NULL)
        region = schema_usual(&region_schema);
    return (struct fleet_rules){.min = (uint32_t)region->nodes.min,
                                .max =
                                    region->nodes.max > 0 ? (uint32_t)region->nodes.max : 0,
                                .target = region->nodes.target,
                                .cool_down_ms = region->nodes.cool_down_ms};
}

static uint32_t bound(const struct fleet_rules *rules, uint64_t count)
{
    if (count < rules->min)
        count = rules->min;
    if (rules->max != 0 && count > rules->max)
        count = rules->max;
    return (uint32_t)count;
}

/* The fewest nodes of which none is busier than `percent` of the target. A region that
 * serves keeps one: without any, nothing would say that they are needed. */
static uint32_t needed(const struct fleet_rules *rules, const struct fleet_sight *sight,
                       uint32_t percent)
{
    uint64_t each = (uint64_t)rules->target * percent;
    uint64_t count = ((uint64_t)sight->busy * 100 + each - 1) / each;

    return bound(rules, count == 0 ? 1 : count);
}

static bool change(struct fleet *fleet, uint32_t desired, uint64_t now_ms)
{
    fleet->desired = desired;
    fleet->changed_ms = now_ms;
    fleet->more_ms = fleet->less_ms = 0;
    return true;
}

/* The nodes wanted last are there, and have had time to take their share; or they do not
 * come. */
static bool has_settled(const struct fleet *fleet, const struct fleet_rules *rules,
                        const struct fleet_sight *sight, uint64_t now_ms)
{
    uint64_t wait_ms = rules->cool_down_ms;

    if (sight->serving >= fleet->desired && wait_ms > FLEET_SETTLE_MS)
        wait_ms = FLEET_SETTLE_MS;
    return fleet->changed_ms == 0 || now_ms >= fleet->changed_ms + wait_ms;
}

static bool grow(struct fleet *fleet, const struct fleet_rules *rules,
                 const struct fleet_sight *sight, uint64_t now_ms)
{
    uint32_t more = needed(rules, sight, 100);

    if (needed(rules, sight, 100 + BAND_PERCENT) <= fleet->desired) {
        fleet->more_ms = 0;
        return false;
    }
    if (fleet->more_ms == 0)
        fleet->more_ms = now_ms;
    return now_ms >= fleet->more_ms + FLEET_HOLD_MS &&
           has_settled(fleet, rules, sight, now_ms) && change(fleet, more, now_ms);
}

static bool shrink(struct fleet *fleet, const struct fleet_rules *rules,
                   const struct fleet_sight *sight, uint64_t now_ms)
{
    uint32_t less = needed(rules, sight, 100 - BAND_PERCENT);

    if (less >= fleet->desired || !sight->may_shrink) {
        fleet->less_ms = 0;
        return false;
    }
    if (fleet->less_ms == 0) {
        fleet->less_ms = now_ms;
        fleet->most = 0;
    }
    if (less > fleet->most)
        fleet->most = less;
    return now_ms >= fleet->less_ms + rules->cool_down_ms &&
           change(fleet, fleet->most, now_ms);
}

bool fleet_look(struct fleet *fleet, const struct fleet_rules *rules,
                const struct fleet_sight *sight, uint64_t now_ms)
{
    bool has_more = fleet->nodes != 0 && sight->nodes > fleet->nodes;

    fleet->nodes = sight->nodes;
    if (fleet->desired == 0 || (has_more && sight->nodes > fleet->desired)) {
        fleet->desired = bound(rules, sight->nodes);
        fleet->less_ms = 0;
    }
    uint32_t bounded = bound(rules, fleet->desired);
    if (bounded != fleet->desired) /* the operator's word needs no time to think */
        return change(fleet, bounded, now_ms);
    if (sight->serving == 0) { /* silence is no sign of quiet */
        fleet->more_ms = fleet->less_ms = 0;
        return false;
    }
    return grow(fleet, rules, sight, now_ms) || shrink(fleet, rules, sight, now_ms);
}
