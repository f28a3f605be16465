/* Which regions take traffic. Once a second the leader collects reachability and
 * ejections, and proposes its observations if they change anything, as the product's
 * control plane does. */
#include "tests/sim/health.h"

#include "raft/fsm/regions.h"

#include <stdlib.h>

#define LOOK_TURNS 10
#define FRESH_US   1000000

/* Short times, as for breakers. */
static const struct region_rules rules = {.keeps_orders = true,
                                          .evacuate_after_ms = 3000,
                                          .clean_for_ms = 5000,
                                          .step_ms = 1000,
                                          .steps = {1000, 5000, 10000},
                                          .step_count = 3,
                                          .damping = {.penalty = 1000,
                                                      .suppress = 2000,
                                                      .reuse = 750,
                                                      .cap = 4000,
                                                      .half_life_ms = 10000}};

/* ---- what the leader sees ---- */

/* A round trip: the product's links ping each other, regardless of the leader. */
static bool is_heard(const struct sim *sim, int from, int by)
{
    const struct sim_node *node = &sim->nodes[from];

    return from == by || (node->is_alive && node->paused_until_us <= sim->now_us &&
                          !sim->links[from][by].is_cut && !sim->links[by][from].is_cut);
}

static uint32_t sites_of(const struct sim_node *leader,
                         struct reachability_site sites[MEMBERSHIP_PLAN_NODES])
{
    const struct sim *sim = leader->sim;
    uint32_t count = 0;
    int slots[MEMBERSHIP_PLAN_NODES];

    for (size_t i = 0; i < leader->record_count; i++) {
        const struct sim_node *peer = sim_node_of(leader->sim, leader->records[i].id);
        if (peer != NULL && count < REACHABILITY_SITES_MAX)
            slots[count++] = peer->slot;
    }
    for (uint32_t i = 0; i < count; i++) {
        sites[i] = (struct reachability_site){
            .region = health_region_name(health_region(sim, slots[i])),
            .is_heard = slots[i] == leader->slot ||
                        (leader->heard_us[slots[i]] + FRESH_US > sim->now_us &&
                         is_heard(sim, slots[i], leader->slot))};
        for (uint32_t k = 0; k < count; k++)
            if (is_heard(sim, slots[k], slots[i]))
                member_set_add(&sites[i].hears, k);
    }
    return count;
}

/* A Service that is found out here, and not in another region that takes traffic. */
static bool is_failing(const struct sim *sim, const struct regions *regions, int region)
{
    const struct health_key *keys = sim->upstreams->keys;

    for (int name = 0; name < health_names(sim); name += 1 + HEALTH_ENDPOINTS) {
        const int first = name * HEALTH_REGIONS;
        if (!breaker_is_found_out(&keys[first + region].seen))
            continue;
        for (int other = 0; other < (int)sim->schedule->regions; other++)
            if (other != region && !breaker_is_out(&keys[first + other].seen) &&
                regions_phase(regions, health_region_name(other)) == REGION_ACTIVE)
                return true;
    }
    return false;
}

static void look(struct health_node *health, const struct regions *regions,
                 struct region_act *ret_act)
{
    struct sim_node *node = health->node;
    struct reachability_site sites[MEMBERSHIP_PLAN_NODES];
    struct reachability_region named[HEALTH_REGIONS];
    const uint32_t site_count = sites_of(node, sites);
    const uint64_t now_ms = node_now_ms(node) + 1;

    *ret_act = (struct region_act){.rules = rules};
    /* With two regions, the votes cannot show which one is lost. */
    ret_act->rules.is_auto = node->sim->schedule->regions > 2;
    for (int i = 0; i < (int)node->sim->schedule->regions; i++) {
        bool has_nodes = false;
        for (uint32_t k = 0; k < site_count; k++)
            has_nodes |= slice_equal(sites[k].region, health_region_name(i));
        if (!has_nodes)
            continue;
        named[ret_act->observation_count] = (struct reachability_region){
            .name = health_region_name(i), .is_failing = is_failing(node->sim, regions, i)};
        ret_act->observations[ret_act->observation_count++] = (struct region_observation){
            .name = health_region_name(i), .may_fail_back = true, .load = 1, .capacity = 3};
    }
    if (health->reachability_term != node->view.term)
        reachability_lead(&health->reachability);
    health->reachability_term = node->view.term;
    reachability_look(&health->reachability, sites, site_count, named,
                      ret_act->observation_count, now_ms);
    for (uint32_t i = 0; i < ret_act->observation_count; i++)
        reachability_fill(&health->reachability, &ret_act->observations[i], now_ms);
}

/* ---- what must hold ---- */

static bool is_ordered_out(const struct region *region)
{
    return region != NULL && region->cause == REGION_BY_OPERATOR &&
           (region->phase == REGION_DRAINING || region->phase == REGION_EVACUATED);
}

/* By what the leader saw, once nothing more follows from it. */
static void check_served(struct sim_node *node, const struct regions *regions,
                         const struct region_act *act)
{
    unsigned active = 0, well = 0, serving_well = 0;
    bool may_be_restarting = false;

    for (uint32_t i = 0; i < act->observation_count; i++) {
        bool is_active = regions_phase(regions, act->observations[i].name) == REGION_ACTIVE;
        active += is_active;
        serving_well += is_active && act->observations[i].is_well;
        may_be_restarting |=
            is_active && act->observations[i].absent_ms + act->observations[i].failing_ms <
                             rules.evacuate_after_ms;
    }
    for (uint32_t i = 0; i < act->observation_count; i++) {
        const struct region *region = regions_find(regions, act->observations[i].name);
        well +=
            act->observations[i].is_well && !(may_be_restarting && is_ordered_out(region));
    }
    if (act->observation_count == 0)
        return; /* the node has not read the member list yet */
    if (active == 0)
        sim_violation(node->sim, "no region is active");
    else if (well > 0 && serving_well == 0)
        sim_violation(node->sim, "%u regions are well, and none of them serves", well);
}

/* Whether the entry cancels the operator's order itself. A rescue can follow in the same
 * entry, and then has no order to keep. */
static bool is_restored_by(const struct command_header *header, struct slice body,
                           const struct region *region)
{
    struct region_act act;

    return header->number == COMMAND_REGIONS && region_act_unpack(body, &act) &&
           act.has_order && act.order.type == REGION_RESTORE &&
           slice_equal(act.order.name, slice_from_string(region->name));
}

void regions_applied(struct sim *sim, struct txn *txn, uint64_t index,
                     const struct command_header *header, struct slice body)
{
    struct regions *seen = &sim->upstreams->regions;
    struct regions regions;
    struct record record;
    unsigned out = 0;

    if (record_get(txn, REGIONS_KEY, &record) != GW_OK)
        memset(&regions, 0, sizeof regions);
    else if (record.mod_revision != index)
        return;
    else if (!regions_unpack(record.value, &regions))
        sim_violation(sim, "the record of the regions does not unpack");
    for (uint32_t i = 0; i < regions.count; i++) {
        const struct region *region = &regions.items[i];
        out += region->phase != REGION_ACTIVE;
        if (region->cause == REGION_RESCUED && !region->is_order_suspended &&
            is_ordered_out(regions_find(seen, slice_from_string(region->name))) &&
            !is_restored_by(header, body, region))
            sim_violation(sim, "a rescue forgot the operator's order for %s", region->name);
        if (region->phase == regions_phase(seen, slice_from_string(region->name)))
            continue;
        sim_say(sim, "region %s is %s, %s", region->name, region_phase_name(region->phase),
                region_cause_name(region->cause));
        sim->counts.evacuations += region->phase == REGION_EVACUATED;
    }
    if (out >= sim->schedule->regions)
        sim_violation(sim, "no region is active any more");
    *seen = regions;
}

/* ---- what is proposed ---- */

/* An operator's wish: anything while there are faults; then all are to serve again. */
static bool order(const struct sim *sim, const struct regions *regions,
                  struct region_act *act)
{
    const uint64_t amount = sim->upstreams->order_amount;

    if (sim->upstreams->is_order_wanted)
        act->order = (struct region_order){
            .type = (enum region_order_type)(amount % 3),
            .name = health_region_name((int)(amount / 4 % sim->schedule->regions)),
            .over_ms = amount / 16 % 5000,
            .is_forced = amount / 64 % 2 == 1};
    for (uint32_t i = 0; i < regions->count && sim->is_healing; i++)
        if ((regions->items[i].phase == REGION_EVACUATED &&
             regions->items[i].cause == REGION_BY_OPERATOR) ||
            regions->items[i].is_order_suspended)
            act->order = (struct region_order){
                .type = REGION_RESTORE, .name = slice_from_string(regions->items[i].name)};
    act->has_order = act->order.name.size > 0;
    return act->has_order;
}

void regions_turn(struct health_node *health)
{
    struct sim_node *node = health->node;
    struct region_act act;
    struct regions regions, next;
    struct buffer command;
    struct txn *txn;

    if (node->sim->schedule->regions < 2 || health->turns % LOOK_TURNS != 0 ||
        health->is_moving || env_begin_read(node->env, &txn) != GW_OK)
        return;
    enum result result = regions_get(txn, &regions);
    txn_abort(txn);
    if (result != GW_OK)
        return;
    look(health, &regions, &act);
    next = regions;
    if (!regions_decide(&next, &act.rules, act.observations, act.observation_count,
                        node->view.log_ms)) {
        check_served(node, &regions, &act);
        if (!order(node->sim, &regions, &act))
            return;
    }
    buffer_init(&command, 0);
    if (!region_act_encode(&command, &(struct command_header){.actor = SLICE("ann")}, &act))
        abort();
    health->is_moving = true;
    health_propose(health, act.has_order ? PROPOSED_ORDER : PROPOSED_REGIONS, &command);
    buffer_deinit(&command);
}
