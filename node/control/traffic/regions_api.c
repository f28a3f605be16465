/* /v1/regions: the state of the regions, and operator commands. The list is local and needs
 * no quorum. Only the leader knows the load and the observations; elsewhere they are null.
 * A command goes to the leader, which attaches its current observations. The state machine
 * uses them to reject an unsafe command. */
#include "base/time.h"
#include "model/formats/units.h"
#include "node/control/cluster/members.h"
#include "node/control/cluster/upgrade.h"
#include "node/control/core/api_common.h"
#include "node/control/core/api_macros.h"
#include "node/control/core/request.h"
#include "node/control/traffic/autoscale.h"
#include "node/control/traffic/region.h"
#include "raft/fsm/regions.h"
#include "resilience/traffic/reachability.h"

#define DRAIN_MS     300000
#define DRAIN_MAX_MS 86400000

static const struct form region_form = {
    .fields = {{"over", FORM_TEXT, "For drain: the duration of the ramp, 24h at most."},
               {"force", FORM_FLAG, "Proceed even if that is not safe."},
               {"dryRun", FORM_FLAG, "Check the change without applying it."}},
    .refusal = GW_INVALID,
    .may_be_missing = true};

static void emit_number(struct emit *emit, const char *key, uint64_t value, bool is_known)
{
    emit_key(emit, key);
    if (is_known)
        emit_u64(emit, value);
    else
        emit_null(emit);
}

static void count_nodes(const struct member_list *list, struct slice region,
                        unsigned *ret_nodes, unsigned *ret_live)
{
    *ret_nodes = *ret_live = 0;
    for (size_t i = 0; i < list->count; i++) {
        const struct member_line *line = &list->lines[i];
        if (line->node == NULL ||
            !slice_equal(slice_from_string(line->node->region), region))
            continue;
        ++*ret_nodes;
        *ret_live += line->is_reachable;
    }
}

static void emit_region(struct emit *emit, struct control *control,
                        const struct region_observation *observation,
                        const struct member_list *list)
{
    const struct region *region =
        regions_find(&region_state(control)->decided, observation->name);
    bool is_leader = control_is_leader(control);
    unsigned nodes, live;

    count_nodes(list, observation->name, &nodes, &live);
    emit_key(emit, "name");
    emit_string(emit, observation->name);
    emit_key(emit, "state");
    emit_cstring(emit, region_phase_name(region == NULL ? REGION_ACTIVE : region->phase));
    emit_key(emit, "reason");
    emit_cstring(emit,
                 region_cause_name(region == NULL ? REGION_CAUSE_NONE : region->cause));
    emit_key(emit, "orderSuspended");
    emit_bool(emit, region != NULL && region->is_order_suspended);
    log_clock_emit(emit, control, "since", region == NULL ? 0 : region->since_ms);
    emit_key(emit, "share");
    emit_u64(emit, region_share_of(control, observation->name) / 100);
    emit_number(emit, "nodes", nodes, true);
    emit_number(emit, "live", live, true);
    emit_key(emit, "well");
    if (is_leader)
        emit_bool(emit, observation->is_well);
    else
        emit_null(emit);
    emit_number(emit, "load", observation->load, is_leader);
    emit_number(emit, "capacity", observation->capacity, observation->capacity != 0);
    const struct autoscale_item *autoscale = autoscale_find(control, observation->name);
    emit_number(emit, "busy", autoscale == NULL ? 0 : autoscale->busy / 100,
                is_leader && autoscale != NULL);
    emit_number(emit, "desiredNodes", autoscale == NULL ? 0 : autoscale->autoscale.desired,
                autoscale != NULL);
}

static void emit_regions(struct emit *emit, struct control *control)
{
    struct member_list list;
    struct region_act act;

    region_act_of(control, &act);
    members_gather(control, &list);
    emit_array(emit);
    for (uint32_t i = 0; i < act.observation_count; i++) {
        emit_object(emit);
        emit_region(emit, control, &act.sights[i], &list);
        emit_object_end(emit);
    }
    emit_array_end(emit);
}

static void reply_with_regions(struct request *request, const bool *changed)
{
    struct control *control = request->control;
    struct emit emit;

    request_begin_own(request, &emit);
    if (changed != NULL) {
        emit_key(&emit, "changed");
        emit_bool(&emit, *changed);
    }
    emit_key(&emit, "regions");
    emit_regions(&emit, control);
    emit_object_end(&emit);
    request_reply(request, 200, buffer_slice(&request->out));
}

static void regions_list(struct request *request)
{
    reply_with_regions(request, NULL);
}

/* ---- explaining one region ---- */

/* Whether a node is a gateway of the region, or is in contact with one. */
static bool hears_region(const struct control *control, const struct member_list *list,
                         const struct member_line *line, struct slice region)
{
    bool is_self = line->id == control->options.identity.node_id, hears = false;

    for (size_t i = 0; i < list->count; i++) {
        const struct member_line *other = &list->lines[i];
        if (other->node == NULL || nodes_is_witness(other->node) ||
            !slice_equal(slice_from_string(other->node->region), region))
            continue;
        hears |= other == line || (is_self && other->is_reachable);
        for (unsigned k = 0; k < line->hears_count; k++)
            hears |= line->hears[k] == other->id;
    }
    return hears;
}

/* This is the local view. The leader decides by its own. */
static void emit_evidence(struct emit *emit, const struct control *control,
                          const struct region_observation *observation,
                          const struct member_list *list)
{
    const struct reachability_item *item =
        reachability_find(&region_state(control)->reachability, observation->name);

    emit_key(emit, "evidence");
    emit_object(emit);
    emit_key(emit, "seenBy");
    emit_cstring(emit, control->options.identity.name);
    emit_number(emit, "absentMs", observation->absent_ms, true);
    emit_number(emit, "failingMs", observation->failing_ms, true);
    emit_number(emit, "cleanMs", observation->clean_ms, true);
    emit_number(emit, "servicesOut", item == NULL ? 0 : item->out, item != NULL);
    emit_key(emit, "votes");
    emit_object(emit);
    for (size_t i = 0; i < list->count; i++) {
        const struct member_line *line = &list->lines[i];
        if (line->node == NULL)
            continue;
        emit_key(emit, line->node->name);
        emit_cstring(emit, !line->is_reachable ? "unheard"
                           : hears_region(control, list, line, observation->name)
                               ? "present"
                               : "absent");
    }
    emit_object_end(emit);
    emit_object_end(emit);
}

static void emit_rules(struct emit *emit, const struct region_rules *rules,
                       const struct region_observation *observation)
{
    emit_key(emit, "rules");
    emit_object(emit);
    emit_key(emit, "mode");
    emit_cstring(emit, rules->is_auto ? "auto" : "manual");
    emit_number(emit, "evacuateAfterMs", rules->evacuate_after_ms, true);
    emit_key(emit, "failback");
    emit_cstring(emit, observation->may_fail_back ? "auto" : "manual");
    emit_number(emit, "cleanForMs", rules->clean_for_ms, true);
    emit_number(emit, "stepTimeMs", rules->step_ms, true);
    emit_key(emit, "steps");
    emit_array(emit);
    for (uint32_t i = 0; i < rules->step_count; i++)
        emit_u64(emit, rules->steps[i] / 100);
    emit_array_end(emit);
    emit_object_end(emit);
}

static void emit_damping(struct emit *emit, const struct damping *damping,
                         const struct damping_rules *rules, uint64_t now_ms)
{
    emit_key(emit, "damping");
    emit_object(emit);
    emit_number(emit, "penalty", damping_value(damping, rules, now_ms), true);
    emit_key(emit, "suppressed");
    emit_bool(emit, damping_is_suppressed(damping, rules, now_ms));
    emit_number(emit, "suppress", rules->suppress, true);
    emit_number(emit, "reuse", rules->reuse, true);
    emit_number(emit, "halfLifeMs", rules->half_life_ms, true);
    emit_object_end(emit);
}

static const char *outlook_of(const struct region *region, const struct region_rules *rules,
                              const struct region_observation *observation)
{
    if (region->is_order_suspended)
        return "serves traffic despite an operator's evacuation because no other region "
               "could; is evacuated again when another region is healthy; to keep it "
               "active: gwctl region restore";
    switch (region->phase) {
    case REGION_ACTIVE:
        return rules->is_auto
                   ? "is evacuated when no node can reach it, or half of its services are "
                     "down, for evacuateAfter, if another active region is healthy"
                   : "stays active regardless of its health, until: gwctl region evacuate";
    case REGION_DRAINING:
        return "is evacuated at nextAt; to keep it: gwctl region restore";
    case REGION_RECOVERING:
        return "takes its next step at nextAt; is evacuated at once when no node can reach "
               "it, or one more service fails there";
    default:
        if (region->cause == REGION_BY_DRILL)
            return "is restored when the drill ends; to end it: gwctl drill abort";
        return region->cause == REGION_BY_OPERATOR || !observation->may_fail_back
                   ? "stays evacuated while an active region is healthy, until: gwctl "
                     "region restore"
                   : "is restored in steps once it has been healthy for cleanFor and is "
                     "not suppressed; to restore it sooner: gwctl region restore";
    }
}

static void explain(struct request *request, const struct region_rules *rules,
                    const struct region_observation *observation)
{
    static const struct region untouched = {.phase = REGION_ACTIVE};
    struct control *control = request->control;
    const struct region *region =
        regions_find(&region_state(control)->decided, observation->name);
    uint64_t now_ms = log_clock_now_ms(control);
    struct member_list list;
    struct emit emit;

    if (region == NULL)
        region = &untouched;
    members_gather(control, &list);
    request_begin_own(request, &emit);
    emit_region(&emit, control, observation, &list);
    emit_key(&emit, "index");
    if (region->index != 0)
        emit_u64_string(&emit, region->index);
    else
        emit_null(&emit);
    emit_number(&emit, "reasonForMs", region->seen_ms, region->seen_ms != 0);
    emit_evidence(&emit, control, observation, &list);
    emit_rules(&emit, rules, observation);
    emit_damping(&emit, &region->damping, &rules->damping, now_ms);
    log_clock_emit(
        &emit, control, "nextAt",
        regions_next_ms(&region_state(control)->decided, rules, observation, now_ms));
    emit_key(&emit, "outlook");
    emit_cstring(&emit, outlook_of(region, rules, observation));
    emit_object_end(&emit);
    request_reply(request, 200, buffer_slice(&request->out));
}

static void regions_explain(struct request *request)
{
    struct region_act act;

    region_act_of(request->control, &act);
    for (uint32_t i = 0; i < act.observation_count; i++) {
        if (slice_equal(act.sights[i].name, request->parts[2])) {
            explain(request, &act.rules, &act.sights[i]);
            return;
        }
    }
    request_fail(request, GW_NOT_FOUND,
                 "there is no region '%.*s'; next: gwctl region list",
                 SLICE_ARG(request->parts[2]));
}

/* ---- writes ---- */

static void ordered(struct control_call *call)
{
    struct request *request = call->owner;
    bool changed = true;

    if (call->member.result == GW_OK) {
        region_visible(call->control);
        reply_with_regions(request, &changed);
    } else {
        request_fail_call(request, call);
    }
    control_call_free(call);
}

/* False: the request has already been failed. */
static bool read_order(struct request *request, struct region_order *order,
                       bool *ret_is_trial)
{
    const struct value *body = request_form(request, &region_form);

    if (body == NULL)
        return false;
    struct slice over = value_text(body, "over");
    order->name = request->parts[2];
    order->is_forced = slice_equal(value_text(body, "force"), SLICE("true"));
    order->over_ms = order->type == REGION_DRAIN ? DRAIN_MS : 0;
    if (over.size > 0 &&
        (order->type != REGION_DRAIN || !duration_parse(over, &order->over_ms) ||
         order->over_ms > DRAIN_MAX_MS)) {
        request_fail(request, GW_INVALID,
                     "over: expected a duration of at most 24h, and only for drain");
        return false;
    }
    *ret_is_trial = slice_equal(value_text(body, "dryRun"), SLICE("true"));
    return true;
}

static void give_order(struct request *request)
{
    struct control *control = request->control;
    struct region_act act;
    struct region_order order = {0};
    struct buffer command;
    struct error err = ERROR_NONE;
    bool is_trial, unchanged = false;

    order.type = slice_equal(request->parts[3], SLICE("drain"))      ? REGION_DRAIN
                 : slice_equal(request->parts[3], SLICE("evacuate")) ? REGION_EVACUATE
                                                                     : REGION_RESTORE;
    if (!upgrade_allows(request, 3, "states of regions") ||
        !read_order(request, &order, &is_trial))
        return;
    region_act_of(control, &act);
    act.has_order = true;
    act.order = order;
    /* Evaluated locally first, so that a rejection or a dry run needs no log entry. */
    struct regions next = region_state(control)->decided;
    enum result result = regions_order(&next, &order, act.sights, act.observation_count,
                                       log_clock_now_ms(control), &err);
    if (result != GW_OK) {
        request_fail_error(request, &err);
        return;
    }
    if (is_trial) {
        reply_with_regions(request, &unchanged);
        return;
    }
    const struct command_header header = {.wall_ms = time_wall_ms(),
                                          .actor = request_audit(request)};
    buffer_init(&command, 0);
    if (!region_act_encode(&command, &header, &act) ||
        !control_call(control, MEMBER_PROPOSE, buffer_slice(&command), 0, 0, ordered,
                      request))
        request_fail(request, GW_NO_MEMORY, "change the region");
    buffer_deinit(&command);
}

static void regions_drain(struct request *request)
{
    request_at_leader(request, give_order);
}

static void regions_evacuate(struct request *request)
{
    request_at_leader(request, give_order);
}

static void regions_restore(struct request *request)
{
    request_at_leader(request, give_order);
}

/* ---- admin routes ---- */

/* clang-format off */
static TYPE(api_region, "RegionStatus", NULL,
     STRING("name"),
     STRING("state"),
     STRING("reason", NULLABLE),
     BOOLEAN("orderSuspended"),
     TIME("since", NULLABLE),
     INTEGER("share", HELP("The percentage of its traffic that it receives.")),
     INTEGER("nodes"),
     INTEGER("live"),
     BOOLEAN("well", NULLABLE, HELP("Known only on the leader.")),
     INTEGER("load", NULLABLE, HELP("Known only on the leader.")),
     INTEGER("capacity", NULLABLE),
     INTEGER("busy", NULLABLE, HELP("Known only on the leader.")),
     INTEGER("desiredNodes", NULLABLE));

static TYPE(api_region_list, "RegionStatusList", "The state of each region.",
     INCLUDE(api_stamp),
     BOOLEAN("changed", OPTIONAL, HELP("Present in the response to a write.")),
     OBJECTS(api_region, "regions"),
     INCLUDE(api_warnings));

static TYPE(api_region_evidence, "RegionEvidence", NULL,
     STRING("seenBy"),
     INTEGER("absentMs"),
     INTEGER("failingMs"),
     INTEGER("cleanMs"),
     INTEGER("servicesOut", NULLABLE),
     STRING("votes", MAP, HELP("By node: present, absent or unheard.")));

static TYPE(api_region_rules, "RegionRules", NULL,
     STRING("mode"),
     INTEGER("evacuateAfterMs"),
     STRING("failback"),
     INTEGER("cleanForMs"),
     INTEGER("stepTimeMs"),
     INTEGER("steps", LIST));

static TYPE(api_damping, "RegionDamping", NULL,
     INTEGER("penalty"),
     BOOLEAN("suppressed"),
     INTEGER("suppress"),
     INTEGER("reuse"),
     INTEGER("halfLifeMs"));

static TYPE(api_region_detail, "RegionDetail", "One region, with its rules and evidence.",
     INCLUDE(api_stamp),
     INCLUDE(api_region),
     STRING("index", NULLABLE),
     INTEGER("reasonForMs", NULLABLE),
     OBJECT(api_region_evidence, "evidence"),
     OBJECT(api_region_rules, "rules"),
     OBJECT(api_damping, "damping"),
     TIME("nextAt", NULLABLE),
     STRING("outlook", HELP("What would change the state.")));

static FORM_TYPE(api_region_request, "RegionRequest", region_form);

static const struct admin_route admin_routes[] = {
    {"GET", "v1/regions", LEAST_VIEWER, regions_list,
     "listRegions", "List the state of the regions.",
     .responses = {{200, &api_region_list}}},
    {"GET", "v1/regions/*", LEAST_VIEWER, regions_explain,
     "getRegion", "Explain the state of a region.",
     .responses = {{200, &api_region_detail}}},
    {"POST", "v1/regions/*/drain", LEAST_OPERATOR, regions_drain,
     "drainRegion", "Move traffic out of a region gradually.",
     .has_dry_run_in_body = true,
     .body = &api_region_request, .responses = {{200, &api_region_list}}},
    {"POST", "v1/regions/*/evacuate", LEAST_OPERATOR, regions_evacuate,
     "evacuateRegion", "Move traffic out of a region at once.",
     .has_dry_run_in_body = true,
     .body = &api_region_request, .responses = {{200, &api_region_list}}},
    {"POST", "v1/regions/*/restore", LEAST_OPERATOR, regions_restore,
     "restoreRegion", "Return traffic to a region.",
     .has_dry_run_in_body = true,
     .body = &api_region_request, .responses = {{200, &api_region_list}}},
    {0},
};
/* clang-format on */

static struct control_module regions_api_module = {
    .name = "regions_api",
    .routes = admin_routes,
};
CONTROL_MODULE(regions_api_module);
