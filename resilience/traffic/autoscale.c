/* The need is the node count that brings utilisation to the target. The dead band is 10 %
 * on either side. Nodes are removed only if the rest stay below it, so scaling down never
 * triggers scaling up. */
#include "resilience/traffic/autoscale.h"

#include "model/kinds/kind_region.h"
#include "model/schema/schema.h"

#define BAND_PERCENT 10u

struct autoscale_rules autoscale_rules_of(const struct region_spec *region)
{
    if (region == NULL)
        region = schema_usual(&region_schema);
    return (struct autoscale_rules){
        .min = (uint32_t)region->nodes.min,
        .max = region->nodes.max > 0 ? (uint32_t)region->nodes.max : 0,
        .target = region->nodes.target,
        .cool_down_ms = region->nodes.cool_down_ms};
}

static uint32_t bound(const struct autoscale_rules *rules, uint64_t count)
{
    if (count < rules->min)
        count = rules->min;
    if (rules->max != 0 && count > rules->max)
        count = rules->max;
    return (uint32_t)count;
}

/* The fewest nodes that keep utilisation within `percent` of the target. A serving region
 * keeps at least one, because without any its demand could not be measured. */
static uint32_t needed(const struct autoscale_rules *rules,
                       const struct autoscale_observation *observation, uint32_t percent)
{
    uint64_t each = (uint64_t)rules->target * percent;
    uint64_t count = ((uint64_t)observation->busy * 100 + each - 1) / each;

    return bound(rules, count == 0 ? 1 : count);
}

static bool change(struct autoscale *autoscale, uint32_t desired, uint64_t now_ms)
{
    autoscale->desired = desired;
    autoscale->changed_ms = now_ms;
    autoscale->more_ms = autoscale->less_ms = 0;
    return true;
}

/* Whether the requested nodes have arrived and had time to take their share, or are not
 * coming. */
static bool has_settled(const struct autoscale *autoscale,
                        const struct autoscale_rules *rules,
                        const struct autoscale_observation *observation, uint64_t now_ms)
{
    uint64_t wait_ms = rules->cool_down_ms;

    if (observation->serving >= autoscale->desired && wait_ms > AUTOSCALE_SETTLE_MS)
        wait_ms = AUTOSCALE_SETTLE_MS;
    return autoscale->changed_ms == 0 || now_ms >= autoscale->changed_ms + wait_ms;
}

static bool grow(struct autoscale *autoscale, const struct autoscale_rules *rules,
                 const struct autoscale_observation *observation, uint64_t now_ms)
{
    uint32_t more = needed(rules, observation, 100);

    if (needed(rules, observation, 100 + BAND_PERCENT) <= autoscale->desired) {
        autoscale->more_ms = 0;
        return false;
    }
    if (autoscale->more_ms == 0)
        autoscale->more_ms = now_ms;
    return now_ms >= autoscale->more_ms + AUTOSCALE_HOLD_MS &&
           has_settled(autoscale, rules, observation, now_ms) &&
           change(autoscale, more, now_ms);
}

static bool shrink(struct autoscale *autoscale, const struct autoscale_rules *rules,
                   const struct autoscale_observation *observation, uint64_t now_ms)
{
    uint32_t less = needed(rules, observation, 100 - BAND_PERCENT);

    if (less >= autoscale->desired || !observation->may_shrink) {
        autoscale->less_ms = 0;
        return false;
    }
    if (autoscale->less_ms == 0) {
        autoscale->less_ms = now_ms;
        autoscale->most = 0;
    }
    if (less > autoscale->most)
        autoscale->most = less;
    return now_ms >= autoscale->less_ms + rules->cool_down_ms &&
           change(autoscale, autoscale->most, now_ms);
}

bool autoscale_look(struct autoscale *autoscale, const struct autoscale_rules *rules,
                    const struct autoscale_observation *observation, uint64_t now_ms)
{
    bool has_more = autoscale->nodes != 0 && observation->nodes > autoscale->nodes;

    autoscale->nodes = observation->nodes;
    if (autoscale->desired == 0 || (has_more && observation->nodes > autoscale->desired)) {
        autoscale->desired = bound(rules, observation->nodes);
        autoscale->less_ms = 0;
    }
    uint32_t bounded = bound(rules, autoscale->desired);
    if (bounded != autoscale->desired) /* the configured bounds apply at once */
        return change(autoscale, bounded, now_ms);
    if (observation->serving == 0) { /* no reports does not mean no load */
        autoscale->more_ms = autoscale->less_ms = 0;
        return false;
    }
    return grow(autoscale, rules, observation, now_ms) ||
           shrink(autoscale, rules, observation, now_ms);
}
