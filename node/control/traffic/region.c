/* Without Region objects, the regions are those of the nodes. With a single region there is
 * nothing to decide. A site with only witnesses is not a region: it observes the others but
 * cannot take traffic.
 *
 * A region fails, by the votes of its own nodes, when at least half of the services are
 * down there while another region that takes traffic still reaches them. A service that is
 * down everywhere does not count, because moving traffic would not help. */
#include "node/control/traffic/region.h"

#include "base/log.h"
#include "base/time.h"
#include "model/catalog/config_limits.h"
#include "model/kinds/kind_cluster.h"
#include "model/kinds/kind_region.h"
#include "node/control/cluster/members.h"
#include "node/control/core/hot_restart_state.h"
#include "node/control/core/request.h"
#include "raft/fsm/regions.h"
#include "raft/fsm/verdicts.h"
#include "resilience/breaker/egress_breaker.h"

#include <stdlib.h>

/* ---- rules ---- */

bool region_lacks_witness(const struct control *control, enum nodes_votes votes)
{
    struct member_region members[PEER_MAX];

    return catalog_lacks_witness(
        members, nodes_regions(&control->nodes, control->view, votes, members, PEER_MAX));
}

static const struct cluster_spec *cluster_of(const struct control *control)
{
    return catalog_settings(control->visible == NULL ? NULL : &control->visible->catalog);
}

static void rules_of(const struct control *control, struct region_rules *rules)
{
    const struct cluster_failover *failover = &cluster_of(control)->failover;

    /* Not based on the current voters: a lost region's vote moves to a standby before the
     * region is declared absent. */
    *rules = (struct region_rules){
        .is_auto = failover->mode >= 0 ? failover->mode == FAILOVER_AUTO
                                       : !region_lacks_witness(control, NODES_WILLING),
        .keeps_orders = control->nodes.format >= REGIONS_FORMAT_KEEPS_ORDERS,
        .evacuate_after_ms = failover->evacuate_after_ms,
        .clean_for_ms = failover->clean_for_ms,
        .step_ms = failover->step_time_ms,
        .damping = {.penalty = (uint32_t)failover->damping.penalty,
                    .suppress = (uint32_t)failover->damping.suppress,
                    .reuse = (uint32_t)failover->damping.reuse,
                    .cap = (uint32_t)failover->damping.cap,
                    .half_life_ms = failover->damping.half_life_ms > 0
                                        ? failover->damping.half_life_ms
                                        : 1}};
    /* An empty list selects the default steps. */
    if (failover->steps.count == 0)
        failover = &catalog_settings(NULL)->failover;
    for (size_t i = 0; i < failover->steps.count && i < REGION_STEPS_MAX; i++)
        rules->steps[rules->step_count++] = failover->steps.items[i];
}

/* ---- known regions ---- */

static int by_name(const void *a, const void *b)
{
    const struct region_observation *left = a, *right = b;

    return slice_compare(left->name, right->name);
}

static void add_observation(struct region_act *act, const struct nodes *nodes,
                            struct slice name)
{
    if (nodes_count_in(nodes, name, true) > 0 && nodes_count_in(nodes, name, false) == 0)
        return;
    for (uint32_t i = 0; i < act->observation_count; i++) {
        if (slice_equal(act->observations[i].name, name))
            return;
    }
    if (name.size > 0 && name.size < REGION_NAME_SIZE &&
        act->observation_count < REGIONS_MAX)
        act->observations[act->observation_count++] =
            (struct region_observation){.name = name, .may_fail_back = true};
}

static const struct region_spec *region_spec_of(const struct control *control,
                                                struct slice name)
{
    const struct resource *resource =
        control->visible == NULL
            ? NULL
            : catalog_get(&control->visible->catalog, KIND_REGION, name);

    return resource == NULL ? NULL : resource->region;
}

static void name_regions(const struct control *control, struct region_act *act)
{
    const struct cluster_spec *cluster = cluster_of(control);
    const struct resource *resource;

    if (control->visible != NULL) {
        const struct catalog *catalog = &control->visible->catalog;
        const struct resource *first_excess =
            config_limits_first_excess(catalog, KIND_REGION, REGIONS_MAX);
        catalog_each(catalog, KIND_REGION, resource)
        {
            if (!config_limits_is_excess(resource, first_excess))
                add_observation(act, &control->nodes, resource->name);
        }
        /* Regions of witnesses use no slot, so newer Regions may still fit. */
        catalog_each(catalog, KIND_REGION, resource)
        {
            if (config_limits_is_excess(resource, first_excess))
                add_observation(act, &control->nodes, resource->name);
        }
    }
    bool has_objects = act->observation_count > 0;
    for (size_t i = 0; i < control->nodes.count && !has_objects; i++)
        add_observation(act, &control->nodes,
                        slice_from_string(control->nodes.items[i].region));
    qsort(act->observations, act->observation_count, sizeof act->observations[0], by_name);
    for (uint32_t i = 0; i < act->observation_count; i++) {
        const struct region_spec *region =
            region_spec_of(control, act->observations[i].name);
        int failback = region != NULL && region->failback >= 0 ? region->failback
                                                               : cluster->failover.failback;
        act->observations[i].may_fail_back = failback == FAILBACK_AUTO;
        if (region != NULL && region->capacity.per_ms > 0) /* rounded up: 0 is unknown */
            act->observations[i].capacity =
                (region->capacity.count * 1000 + region->capacity.per_ms - 1) /
                region->capacity.per_ms;
    }
}

uint32_t region_names(const struct control *control, struct slice names[REGIONS_MAX])
{
    struct region_act act = {.observation_count = 0};

    name_regions(control, &act);
    for (uint32_t i = 0; i < act.observation_count; i++)
        names[i] = act.observations[i].name;
    return act.observation_count;
}

/* ---- service outages by region ---- */

/* A service that is down in some regions. Bit sets are indexed like the observations. */
struct outage {
    struct outage *next;
    uint32_t regions;
    /* The regions whose own nodes found it down. A breaker that an operator holds open does
     * not count against a region, but that region does not reach the service either. */
    uint32_t found;
};

struct outages {
    const struct region_act *act;
    struct arena arena;
    struct table services;
    struct outage *first;
    uint32_t ways;             /* bit set of regions whose egress path is broken */
    uint32_t cut[REGIONS_MAX]; /* services cut off by that, according to most nodes */
};

static bool take_breaker(void *owner, struct slice key, const struct record *record)
{
    struct outages *outages = owner;
    struct verdict_key parts;
    struct breaker breaker;

    if (!verdict_key_parse(slice_from(key, BREAKER_PREFIX.size), &parts) ||
        !verdict_key_is_service(&parts) || !breaker_unpack(record->value, &breaker) ||
        !breaker_is_out(&breaker))
        return true;
    for (uint32_t i = 0; i < outages->act->observation_count; i++) {
        if (!slice_equal(outages->act->observations[i].name, parts.region))
            continue;
        if (egress_breaker_is_key(parts.service)) {
            outages->ways |= 1u << i;
            for (size_t k = 0; k < breaker.vote_count; k++)
                if (breaker.votes[k].failures > outages->cut[i])
                    outages->cut[i] = breaker.votes[k].failures;
            break;
        }
        struct outage *outage = table_get(&outages->services, parts.service);
        if (outage == NULL) {
            outage = arena_zalloc(&outages->arena, sizeof *outage);
            if (outage == NULL ||
                !table_put(&outages->services, arena_copy(&outages->arena, parts.service),
                           outage))
                return false;
            outage->next = outages->first;
            outages->first = outage;
        }
        outage->regions |= 1u << i;
        if (breaker_is_found_out(&breaker))
            outage->found |= 1u << i;
    }
    return true;
}

static void look_for_outages(struct control *control, const struct region_act *act,
                             struct reachability_region *regions)
{
    struct outages outages = {.act = act};
    unsigned out[REGIONS_MAX] = {0};
    uint32_t active = 0;
    struct txn *txn;
    size_t services = control->visible == NULL
                          ? 0
                          : catalog_count(&control->visible->catalog, KIND_SERVICE);

    if (env_begin_read(control->env, &txn) != GW_OK)
        return;
    arena_init(&outages.arena, 0, 0);
    table_init(&outages.services);
    record_walk(txn, BREAKER_PREFIX, take_breaker, &outages);
    txn_abort(txn);
    for (uint32_t i = 0; i < act->observation_count; i++) {
        if (regions_phase(&region_state(control)->decided, act->observations[i].name) ==
            REGION_ACTIVE)
            active |= 1u << i;
    }
    for (const struct outage *outage = outages.first; outage != NULL;
         outage = outage->next) {
        for (uint32_t i = 0; i < act->observation_count; i++) {
            if ((outage->found & 1u << i) == 0)
                continue;
            regions[i].open++;
            out[i] += (active & ~outage->regions & ~(1u << i)) != 0;
        }
    }
    for (uint32_t i = 0; i < act->observation_count; i++)
        if ((outages.ways & 1u << i) != 0 && (active & ~outages.ways & ~(1u << i)) != 0 &&
            out[i] < outages.cut[i])
            out[i] = outages.cut[i];
    for (uint32_t i = 0; i < act->observation_count; i++) {
        regions[i].out = out[i];
        regions[i].open += outages.cut[i];
        regions[i].is_failing = out[i] > 0 && out[i] * 2 >= services;
        regions[i].is_recovering = regions_phase(&region_state(control)->decided,
                                                 regions[i].name) == REGION_RECOVERING;
    }
    table_deinit(&outages.services);
    arena_deinit(&outages.arena);
}

/* ---- presence and load ---- */

/* Without a declared capacity, a region's capacity is the sum that its nodes report, if all
 * of them report one. */
static void take_loads(struct region_act *act, const struct member_list *list)
{
    for (uint32_t i = 0; i < act->observation_count; i++) {
        struct region_observation *observation = &act->observations[i];
        uint64_t capacity = 0;
        bool is_known = true;
        for (size_t k = 0; k < list->count; k++) {
            const struct member_line *line = &list->lines[k];
            if (line->node == NULL || !line->is_reachable ||
                !slice_equal(slice_from_string(line->node->region), observation->name))
                continue;
            observation->load += line->load.rate;
            capacity += line->load.capacity;
            is_known &= line->load.capacity > 0 || !line->load.is_ready;
        }
        if (observation->capacity == 0 && is_known)
            observation->capacity = capacity;
    }
}

static void observe_regions(struct control *control, struct region_act *act,
                            uint64_t now_ms)
{
    struct region_state *state = region_state(control);
    struct reachability_site sites[REACHABILITY_SITES_MAX];
    struct reachability_region regions[REGIONS_MAX] = {0};
    struct member_list list;
    uint32_t count = 0;

    members_gather(control, &list);
    for (size_t i = 0; i < list.count && count < REACHABILITY_SITES_MAX; i++) {
        const struct member_line *line = &list.lines[i];
        struct reachability_site *site = &sites[count++];
        /* A region of which only a witness is left is gone. */
        bool is_gateway = line->node != NULL && !nodes_is_witness(line->node);
        *site = (struct reachability_site){
            .region = slice_from_string(is_gateway ? line->node->region : ""),
            .is_heard = line->is_reachable ||
                        hot_restart_state_is_peer_restarting(control, line->id)};
        site->hears = members_heard_by(&list, line);
    }
    take_loads(act, &list);
    for (uint32_t i = 0; i < act->observation_count; i++)
        regions[i].name = act->observations[i].name;
    look_for_outages(control, act, regions);
    if (state->term != control->view->replica.term ||
        state->is_leader != control_is_leader(control))
        reachability_lead(&state->reachability);
    state->term = control->view->replica.term;
    state->is_leader = control_is_leader(control);
    reachability_look(&state->reachability, sites, count, regions, act->observation_count,
                      now_ms);
    for (uint32_t i = 0; i < act->observation_count; i++)
        reachability_fill(&state->reachability, &act->observations[i], now_ms);
}

void region_act_of(struct control *control, struct region_act *ret_act)
{
    memset(ret_act, 0, sizeof *ret_act);
    rules_of(control, &ret_act->rules);
    name_regions(control, ret_act);
    if (control->view != NULL)
        observe_regions(control, ret_act, control_now_ms(control));
}

/* ---- decisions ---- */

static void proposed(struct control_call *call)
{
    region_state(call->control)->is_out = false;
    control_call_free(call);
}

bool region_is_avoided(const struct control *control, struct slice name)
{
    enum region_phase phase = regions_phase(&region_state(control)->decided, name);

    return (phase == REGION_DRAINING || phase == REGION_EVACUATED) &&
           !slice_equal(name, slice_from_string(control->region));
}

/* A declared capacity is a limit only while this region stands in for another. */
static void update_workers(struct control *control, const struct region_act *act)
{
    uint64_t avoided = 0, excess = 0;
    bool stands_in = false;

    for (uint32_t i = 0; i < act->observation_count; i++) {
        const struct region_observation *observation = &act->observations[i];
        if (slice_equal(observation->name, slice_from_string(control->region))) {
            if (observation->capacity > 0 && observation->load > observation->capacity)
                excess = (observation->load - observation->capacity) * HEALTH_STATE_ALL /
                         observation->load;
            continue;
        }
        /* The state of a Region without gateways says nothing of its upstreams. */
        if (nodes_count_in(&control->nodes, observation->name, false) == 0)
            continue;
        stands_in |= regions_phase(&region_state(control)->decided, observation->name) !=
                     REGION_ACTIVE;
        if (region_is_avoided(control, observation->name))
            avoided |= health_state_region_bit(control->health_state, observation->name);
    }
    health_state_set_regions(control->health_state, avoided,
                             stands_in ? (uint32_t)excess : 0);
}

static void region_tick(struct control *control)
{
    struct region_state *state = region_state(control);
    struct region_act act;
    struct regions next;
    struct buffer command;

    region_act_of(control, &act);
    update_workers(control, &act);
    if (!control_is_leader(control) || !control->view->replica.is_ready || state->is_out ||
        control->nodes.format < 3)
        return;
    if (act.observation_count < 2 && state->decided.count == 0)
        return;
    next = state->decided;
    if (!regions_decide(&next, &act.rules, act.observations, act.observation_count,
                        log_clock_now_ms(control)))
        return;
    const struct command_header header = {.wall_ms = time_wall_ms(),
                                          .actor = SLICE("leader")};
    buffer_init(&command, 0);
    if (region_act_encode(&command, &header, &act))
        state->is_out = control_call(control, MEMBER_PROPOSE, buffer_slice(&command), 0, 0,
                                     proposed, NULL);
    buffer_deinit(&command);
}

void region_visible(struct control *control)
{
    struct region_state *state = region_state(control);
    struct regions next;
    struct txn *txn;

    if (env_begin_read(control->env, &txn) != GW_OK)
        return;
    enum result result = regions_get(txn, &next);
    txn_abort(txn);
    if (result != GW_OK)
        return;
    for (uint32_t i = 0; i < next.count; i++) {
        const struct region *region = &next.items[i];
        const struct region *old =
            regions_find(&state->decided, slice_from_string(region->name));
        if (region->phase == (old == NULL ? REGION_ACTIVE : old->phase))
            continue;
        state->changes++;
        log_event(region->phase == REGION_EVACUATED ? LOG_WARN : LOG_INFO, "control",
                  "region", LOG_STR("name", region->name),
                  LOG_STR("state", region_phase_name(region->phase)),
                  LOG_STR("why", region_cause_name(region->cause)),
                  LOG_MESSAGE("the state of a region changed"));
    }
    state->decided = next;
}

uint32_t region_share_of(const struct control *control, struct slice name)
{
    struct region_rules rules;

    if (regions_find(&region_state(control)->decided, name) == NULL)
        return REGION_SHARE_ALL;
    rules_of(control, &rules);
    return regions_share(&region_state(control)->decided, &rules, name,
                         log_clock_now_ms(control));
}

static enum result on_prepare(struct control *control, struct error *err)
{
    (void)err;
    region_visible(control); /* steering must not name an evacuated region */
    return GW_OK;
}

static void on_tick_1s(struct control *control, uint64_t now_ms)
{
    (void)now_ms;
    region_tick(control);
}

static struct control_module region_module = {
    .name = "region",
    .order = ORDER_REGIONS,
    .state_size = sizeof(struct region_state),
    .prepare = on_prepare,
    .tick_1s = on_tick_1s,
    .on_commit = region_visible,
};
CONTROL_MODULE(region_module);

struct region_state *region_state(const struct control *control)
{
    return control_module_state(control, &region_module);
}
