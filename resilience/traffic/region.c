/* Passes over all regions repeat until nothing changes. The only knock-on effect is that a
 * rescue allows unhealthy regions to be evacuated.
 *
 * The order within a pass is: finish draining, evacuate unhealthy regions, rescue, resume
 * suspended orders, fail back. A recovering region is not yet ACTIVE, so it alone does not
 * allow another to be evacuated. */
#include "resilience/traffic/region.h"

#include <string.h>

/* The error texts in this file are replicated state: see raft/fsm/refusal.h. */

#define PASSES 3

const char *region_phase_name(enum region_phase phase)
{
    static const char *const names[] = {"active", "draining", "evacuated", "recovering"};

    return names[phase];
}

const char *region_cause_name(enum region_cause cause)
{
    static const char *const names[REGION_CAUSES] = {
        "none", "absent", "failing", "operator", "drill", "clean", "rescued"};

    return names[cause];
}

const struct region *regions_find(const struct regions *regions, struct slice name)
{
    for (uint32_t i = 0; i < regions->count; i++) {
        if (slice_equal(slice_from_string(regions->items[i].name), name))
            return &regions->items[i];
    }
    return NULL;
}

enum region_phase regions_phase(const struct regions *regions, struct slice name)
{
    const struct region *region = regions_find(regions, name);

    return region == NULL ? REGION_ACTIVE : region->phase;
}

uint32_t regions_share(const struct regions *regions, const struct region_rules *rules,
                       struct slice name, uint64_t now_ms)
{
    const struct region *region = regions_find(regions, name);

    if (region == NULL)
        return REGION_SHARE_ALL;
    switch (region->phase) {
    case REGION_ACTIVE:
        return REGION_SHARE_ALL;
    case REGION_DRAINING: {
        uint64_t whole_ms = region->until_ms - region->since_ms;
        if (now_ms >= region->until_ms)
            return 0;
        uint64_t left_ms = now_ms > region->since_ms ? region->until_ms - now_ms : whole_ms;
        return (uint32_t)(left_ms * REGION_SHARE_ALL / whole_ms);
    }
    case REGION_RECOVERING:
        return region->step < rules->step_count ? rules->steps[region->step]
                                                : REGION_SHARE_ALL;
    default:
        return 0;
    }
}

/* Finds or creates the item of a region. It always fits, because there are no more
 * observations than slots, and items without an observation have been dropped. */
static struct region *item_of(struct regions *regions, struct slice name)
{
    uint32_t place = 0;

    while (place < regions->count) {
        int order = slice_compare(slice_from_string(regions->items[place].name), name);
        if (order == 0)
            return &regions->items[place];
        if (order > 0)
            break;
        place++;
    }
    memmove(&regions->items[place + 1], &regions->items[place],
            (regions->count - place) * sizeof regions->items[0]);
    regions->count++;
    struct region *region = &regions->items[place];
    memset(region, 0, sizeof *region);
    memcpy(region->name, name.data, name.size);
    return region;
}

static void enter(struct regions *regions, struct slice name, enum region_phase phase,
                  enum region_cause cause, uint64_t now_ms)
{
    struct region *region = item_of(regions, name);

    region->phase = phase;
    region->cause = cause;
    region->since_ms = now_ms;
    region->until_ms = 0;
    region->step = 0;
    region->index = region->seen_ms = 0;
}

static const struct region_observation *
observation_of(const struct region_observation *observations, uint32_t count,
               struct slice name)
{
    for (uint32_t i = 0; i < count; i++) {
        if (slice_equal(observations[i].name, name))
            return &observations[i];
    }
    return NULL;
}

/* Regions that are gone from the configuration take their state with them. */
static bool drop_unseen(struct regions *regions,
                        const struct region_observation *observations, uint32_t count)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < regions->count; i++) {
        if (observation_of(observations, count,
                           slice_from_string(regions->items[i].name)) != NULL)
            regions->items[kept++] = regions->items[i];
    }
    bool has_dropped = kept < regions->count;
    regions->count = kept;
    return has_dropped;
}

static bool are_valid(const struct region_observation *observations, uint32_t count)
{
    for (uint32_t i = 0; i < count; i++) {
        if (observations[i].name.size == 0 ||
            observations[i].name.size >= REGION_NAME_SIZE ||
            (i > 0 && slice_compare(observations[i - 1].name, observations[i].name) >= 0))
            return false;
    }
    return count > 0 && count <= REGIONS_MAX;
}

/* Counts the ACTIVE regions other than `name`; optionally only the healthy ones. */
static uint32_t count_active(const struct regions *regions,
                             const struct region_observation *observations, uint32_t count,
                             struct slice name, bool must_be_well)
{
    uint32_t active = 0;

    for (uint32_t i = 0; i < count; i++)
        active += !slice_equal(observations[i].name, name) &&
                  regions_phase(regions, observations[i].name) == REGION_ACTIVE &&
                  (observations[i].is_well || !must_be_well);
    return active;
}

static bool is_accused(const struct region_rules *rules,
                       const struct region_observation *observation)
{
    return !observation->is_well && (observation->absent_ms >= rules->evacuate_after_ms ||
                                     observation->failing_ms >= rules->evacuate_after_ms);
}

static bool is_order_suspended(const struct regions *regions, struct slice name)
{
    const struct region *region = regions_find(regions, name);

    return region != NULL && region->is_order_suspended;
}

static void resume_order(struct regions *regions, struct slice name, uint64_t now_ms)
{
    enter(regions, name, REGION_EVACUATED, REGION_BY_OPERATOR, now_ms);
    item_of(regions, name)->is_order_suspended = false;
}

/* Takes the region out of traffic and adds its flap penalty. */
static void send_away(struct regions *regions, const struct region_rules *rules,
                      const struct region_observation *observation, uint64_t now_ms)
{
    if (is_order_suspended(regions, observation->name)) {
        resume_order(regions, observation->name, now_ms);
        return;
    }
    enter(regions, observation->name, REGION_EVACUATED,
          observation->absent_ms > 0 ? REGION_ABSENT : REGION_FAILING, now_ms);
    struct region *region = item_of(regions, observation->name);
    region->seen_ms =
        observation->absent_ms > 0 ? observation->absent_ms : observation->failing_ms;
    damping_add(&region->damping, &rules->damping, now_ms);
}

static bool leave(struct regions *regions, const struct region_rules *rules,
                  const struct region_observation *observations, uint32_t count,
                  uint64_t now_ms)
{
    bool has_changed = false;

    for (uint32_t i = 0; i < count; i++) {
        const struct region_observation *observation = &observations[i];
        const struct region *region = regions_find(regions, observation->name);
        enum region_phase phase = regions_phase(regions, observation->name);
        if (phase == REGION_DRAINING &&
            (now_ms >= region->until_ms || is_accused(rules, observation))) {
            /* This needs no confirmation from the region, which may be down. */
            enter(regions, observation->name, REGION_EVACUATED, region->cause, now_ms);
        } else if (phase == REGION_RECOVERING && !observation->is_well) {
            send_away(regions, rules, observation, now_ms);
        } else if (phase == REGION_ACTIVE && rules->is_auto &&
                   is_accused(rules, observation) &&
                   count_active(regions, observations, count, observation->name, true) >
                       0) {
            send_away(regions, rules, observation, now_ms);
        } else {
            continue;
        }
        has_changed = true;
    }
    return has_changed;
}

static bool is_ordered_out(const struct regions *regions, const struct region_rules *rules,
                           struct slice name)
{
    const struct region *region = regions_find(regions, name);

    return rules->keeps_orders && region != NULL && region->cause == REGION_BY_OPERATOR &&
           (region->phase == REGION_DRAINING || region->phase == REGION_EVACUATED);
}

static bool are_all_active_lost(const struct regions *regions,
                                const struct region_rules *rules,
                                const struct region_observation *observations,
                                uint32_t count)
{
    for (uint32_t i = 0; i < count; i++)
        if (regions_phase(regions, observations[i].name) == REGION_ACTIVE &&
            !is_accused(rules, &observations[i]))
            return false;
    return true;
}

/* The region that has been healthy longest, among those that an operator did or did not
 * take out. */
static const struct region_observation *
best_to_rescue(const struct regions *regions, const struct region_rules *rules,
               const struct region_observation *observations, uint32_t count,
               bool ordered_out)
{
    const struct region_observation *best = NULL;

    for (uint32_t i = 0; i < count; i++)
        if (observations[i].is_well &&
            is_ordered_out(regions, rules, observations[i].name) == ordered_out &&
            (best == NULL || observations[i].clean_ms > best->clean_ms))
            best = &observations[i];
    return best;
}

/* While no ACTIVE region is healthy, a healthy one returns at once, whatever its waiting
 * time and penalty. A region that an operator took out is the last resort, and is not used
 * for an outage as short as a restart. */
static bool rescue(struct regions *regions, const struct region_rules *rules,
                   const struct region_observation *observations, uint32_t count,
                   uint64_t now_ms)
{
    if (count_active(regions, observations, count, SLICE(""), true) > 0)
        return false;
    const struct region_observation *best =
        best_to_rescue(regions, rules, observations, count, false);
    if (best == NULL && are_all_active_lost(regions, rules, observations, count))
        best = best_to_rescue(regions, rules, observations, count, true);
    /* The only ACTIVE one may just have been deleted. */
    if (best == NULL && count_active(regions, observations, count, SLICE(""), false) == 0)
        best = &observations[0];
    if (best == NULL)
        return false;
    if (is_ordered_out(regions, rules, best->name))
        item_of(regions, best->name)->is_order_suspended = true;
    enter(regions, best->name, REGION_ACTIVE, REGION_RESCUED, now_ms);
    return true;
}

static bool is_held(const struct region *region)
{
    return region->cause == REGION_BY_OPERATOR || region->cause == REGION_BY_DRILL;
}

static bool come_back(struct regions *regions, const struct region_rules *rules,
                      const struct region_observation *observations, uint32_t count,
                      uint64_t now_ms)
{
    bool has_changed = false;

    for (uint32_t i = 0; i < count; i++) {
        const struct region_observation *observation = &observations[i];
        enum region_phase phase = regions_phase(regions, observation->name);
        if (phase == REGION_ACTIVE || !observation->is_well)
            continue;
        struct region *region = item_of(regions, observation->name);
        if (phase == REGION_EVACUATED && !is_held(region) && observation->may_fail_back &&
            observation->clean_ms >= rules->clean_for_ms &&
            !damping_is_suppressed(&region->damping, &rules->damping, now_ms)) {
            enter(regions, observation->name, REGION_RECOVERING, REGION_CLEAN, now_ms);
            region->seen_ms = observation->clean_ms;
        } else if (phase == REGION_RECOVERING &&
                   now_ms >= region->since_ms + rules->step_ms) {
            region->since_ms = now_ms;
            if (++region->step >= rules->step_count)
                enter(regions, observation->name, REGION_ACTIVE, region->cause, now_ms);
        } else {
            continue;
        }
        has_changed = true;
    }
    return has_changed;
}

/* Healthy for long enough to take the traffic back from a region whose order is
 * suspended. */
static bool is_stable(const struct region_rules *rules,
                      const struct region_observation *observation)
{
    return observation->is_well && (observation->clean_ms >= rules->evacuate_after_ms ||
                                    observation->clean_ms >= rules->clean_for_ms);
}

/* Whether the stable ACTIVE regions can do without those whose orders are suspended. Their
 * capacity counts only while a region is missing that no operator took out: otherwise the
 * order was accepted with the same regions. */
static bool can_resume_orders(const struct regions *regions,
                              const struct region_rules *rules,
                              const struct region_observation *observations, uint32_t count)
{
    uint64_t load = 0, capacity = 0;
    bool has_receiver = false, is_capacity_known = true, is_any_missing = false;

    for (uint32_t i = 0; i < count; i++) {
        const struct region_observation *observation = &observations[i];
        load += observation->load;
        if (is_order_suspended(regions, observation->name) ||
            is_ordered_out(regions, rules, observation->name))
            continue;
        if (regions_phase(regions, observation->name) != REGION_ACTIVE ||
            !is_stable(rules, observation)) {
            is_any_missing = true;
            continue;
        }
        has_receiver = true;
        capacity += observation->capacity;
        is_capacity_known &= observation->capacity > 0;
    }
    return has_receiver && (!is_any_missing || !is_capacity_known || load <= capacity);
}

/* Ends a rescue that overrides an operator. The regions that were lost return without the
 * usual wait and steps, because meanwhile a region under maintenance has their traffic. */
static bool resume_orders(struct regions *regions, const struct region_rules *rules,
                          const struct region_observation *observations, uint32_t count,
                          uint64_t now_ms)
{
    bool is_any_suspended = false, has_changed = false;

    for (uint32_t i = 0; i < regions->count; i++)
        is_any_suspended |= regions->items[i].is_order_suspended;
    if (!is_any_suspended)
        return false;
    for (uint32_t i = 0; i < count; i++) {
        const struct region *region = regions_find(regions, observations[i].name);
        if (region == NULL || region->phase != REGION_EVACUATED || is_held(region) ||
            !observations[i].may_fail_back || !is_stable(rules, &observations[i]) ||
            damping_is_suppressed(&region->damping, &rules->damping, now_ms))
            continue;
        enter(regions, observations[i].name, REGION_ACTIVE, REGION_CLEAN, now_ms);
        has_changed = true;
    }
    if (!can_resume_orders(regions, rules, observations, count))
        return has_changed;
    for (uint32_t i = 0; i < count; i++)
        if (is_order_suspended(regions, observations[i].name))
            resume_order(regions, observations[i].name, now_ms);
    return true;
}

bool regions_decide(struct regions *regions, const struct region_rules *rules,
                    const struct region_observation *observations, uint32_t count,
                    uint64_t now_ms)
{
    if (!are_valid(observations, count))
        return false;
    bool has_changed = drop_unseen(regions, observations, count);
    for (unsigned pass = 0; pass < PASSES; pass++) {
        bool again = leave(regions, rules, observations, count, now_ms);
        again |= rescue(regions, rules, observations, count, now_ms);
        again |= resume_orders(regions, rules, observations, count, now_ms);
        again |= come_back(regions, rules, observations, count, now_ms);
        if (!again)
            break;
        has_changed = true;
    }
    return has_changed;
}

static uint64_t rest_of(uint64_t whole_ms, uint64_t passed_ms)
{
    return passed_ms < whole_ms ? whole_ms - passed_ms : 0;
}

uint64_t regions_next_ms(const struct regions *regions, const struct region_rules *rules,
                         const struct region_observation *observation, uint64_t now_ms)
{
    const struct region *region = regions_find(regions, observation->name);

    if (region == NULL || region->phase == REGION_ACTIVE)
        return observation->absent_ms + observation->failing_ms == 0 || !rules->is_auto
                   ? 0
                   : now_ms + rest_of(rules->evacuate_after_ms,
                                      observation->absent_ms + observation->failing_ms);
    if (region->phase == REGION_DRAINING)
        return region->until_ms;
    if (region->phase == REGION_RECOVERING)
        return region->since_ms + rules->step_ms;
    if (is_held(region) || !observation->may_fail_back || !observation->is_well)
        return 0;
    return damping_reuse_ms(&region->damping, &rules->damping,
                            now_ms + rest_of(rules->clean_for_ms, observation->clean_ms));
}

/* The total load must fit into the healthy regions that remain. */
static enum result check_room(const struct regions *regions,
                              const struct region_observation *observations, uint32_t count,
                              const struct region_order *order, struct error *err)
{
    uint64_t load = 0, capacity = 0;

    for (uint32_t i = 0; i < count; i++) {
        load += observations[i].load;
        if (slice_equal(observations[i].name, order->name) ||
            (!observations[i].is_well && !order->counts_the_unwell) ||
            regions_phase(regions, observations[i].name) != REGION_ACTIVE)
            continue;
        if (observations[i].capacity == 0)
            return GW_OK; /* unknown capacity is not checked; `doctor` reports it */
        capacity += observations[i].capacity;
    }
    if (load <= capacity)
        return GW_OK;
    return error_set(err, GW_CONFLICT,
                     "the other regions take %llu requests a second, and %llu come; add "
                     "nodes there, wait for a quieter time, or use --force",
                     (unsigned long long)capacity, (unsigned long long)load);
}

static enum result apply_order(struct regions *regions, const struct region_order *order,
                               const struct region_observation *observations,
                               uint32_t count, uint64_t now_ms, struct error *err)
{
    const struct region_observation *observation =
        observation_of(observations, count, order->name);
    enum region_cause cause = order->is_drill ? REGION_BY_DRILL : REGION_BY_OPERATOR;
    enum region_phase phase = regions_phase(regions, order->name);

    if (!are_valid(observations, count) || observation == NULL)
        return error_set(err, GW_NOT_FOUND, "there is no region '%.*s'",
                         SLICE_ARG(order->name));
    drop_unseen(regions, observations, count);
    if (order->type == REGION_RESTORE) {
        if (phase == REGION_ACTIVE || (phase == REGION_RECOVERING && !order->is_forced))
            return GW_OK;
        if (!observation->is_well && !order->is_forced)
            return error_set(err, GW_CONFLICT,
                             "region '%.*s' is not well yet; wait until it is, or use "
                             "--force",
                             SLICE_ARG(order->name));
        enter(regions, order->name, order->is_forced ? REGION_ACTIVE : REGION_RECOVERING,
              cause, now_ms);
        return GW_OK;
    }
    if (phase == REGION_EVACUATED ||
        (phase == REGION_DRAINING && order->type == REGION_DRAIN)) {
        item_of(regions, order->name)->cause = cause; /* it stays out now */
        return GW_OK;
    }
    if (phase == REGION_ACTIVE) {
        if (count_active(regions, observations, count, order->name, false) == 0 ||
            (observation->is_well &&
             count_active(regions, observations, count, order->name, true) == 0))
            return error_set(err, GW_CONFLICT,
                             "no other active region is well: traffic would have nowhere "
                             "to go");
        if (!order->is_forced) {
            enum result result = check_room(regions, observations, count, order, err);
            if (result != GW_OK)
                return result;
        }
    }
    if (order->type == REGION_DRAIN && order->over_ms > 0) {
        enter(regions, order->name, REGION_DRAINING, cause, now_ms);
        item_of(regions, order->name)->until_ms = now_ms + order->over_ms;
    } else {
        enter(regions, order->name, REGION_EVACUATED, cause, now_ms);
    }
    return GW_OK;
}

enum result regions_order(struct regions *regions, const struct region_order *order,
                          const struct region_observation *observations, uint32_t count,
                          uint64_t now_ms, struct error *err)
{
    enum result result = apply_order(regions, order, observations, count, now_ms, err);

    /* An operator's new order replaces the suspended one. */
    if (result == GW_OK && !order->is_drill && is_order_suspended(regions, order->name))
        item_of(regions, order->name)->is_order_suspended = false;
    return result;
}

bool regions_end_drill(struct regions *regions, struct slice name, uint64_t begun_ms,
                       uint64_t now_ms)
{
    bool has_changed = false;

    for (uint32_t i = 0; i < regions->count; i++) {
        struct region *region = &regions->items[i];
        /* The drill's faults may have looked like a lost region and caused an
         * evacuation. */
        bool has_followed = slice_equal(slice_from_string(region->name), name) &&
                            region->since_ms >= begun_ms &&
                            region->cause != REGION_BY_OPERATOR;
        if (region->phase == REGION_ACTIVE ||
            (region->cause != REGION_BY_DRILL && !has_followed))
            continue;
        if (region->cause != REGION_BY_DRILL)
            memset(&region->damping, 0, sizeof region->damping);
        enter(regions, slice_from_string(region->name), REGION_ACTIVE, REGION_BY_DRILL,
              now_ms);
        has_changed = true;
    }
    return has_changed;
}
