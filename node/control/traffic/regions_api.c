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

static const struct body_fields region_form = {
    .fields = {{"over", BODY_FIELD_TEXT,
                "For drain: the duration of the ramp, 24h at most."},
               {"force", BODY_FIELD_FLAG, "Proceed even if that is not safe."},
               {"dryRun", BODY_FIELD_FLAG, "Check the change without applying it."}},
    .refusal = GW_INVALID,
    .may_be_missing = true};

static void emit_number(struct json_writer *writer, const char *key, uint64_t value,
                        bool is_known)
{
    json_write_key(writer, key);
    if (is_known)
        json_write_u64(writer, value);
    else
        json_write_null(writer);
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

static void emit_region(struct json_writer *writer, struct control *control,
                        const struct region_observation *observation,
                        const struct member_list *list)
{
    const struct region *region =
        regions_find(&region_state(control)->decided, observation->name);
    bool is_leader = control_is_leader(control);
    unsigned nodes, live;

    count_nodes(list, observation->name, &nodes, &live);
    json_write_key(writer, "name");
    json_write_string(writer, observation->name);
    json_write_key(writer, "state");
    json_write_cstring(writer,
                       region_phase_name(region == NULL ? REGION_ACTIVE : region->phase));
    json_write_key(writer, "reason");
    json_write_cstring(
        writer, region_cause_name(region == NULL ? REGION_CAUSE_NONE : region->cause));
    json_write_key(writer, "orderSuspended");
    json_write_bool(writer, region != NULL && region->is_order_suspended);
    log_clock_emit(writer, control, "since", region == NULL ? 0 : region->since_ms);
    json_write_key(writer, "share");
    json_write_u64(writer, region_share_of(control, observation->name) / 100);
    emit_number(writer, "nodes", nodes, true);
    emit_number(writer, "live", live, true);
    json_write_key(writer, "well");
    if (is_leader)
        json_write_bool(writer, observation->is_well);
    else
        json_write_null(writer);
    emit_number(writer, "load", observation->load, is_leader);
    emit_number(writer, "capacity", observation->capacity, observation->capacity != 0);
    const struct autoscale_item *autoscale = autoscale_find(control, observation->name);
    emit_number(writer, "busy", autoscale == NULL ? 0 : autoscale->busy / 100,
                is_leader && autoscale != NULL);
    emit_number(writer, "desiredNodes",
                autoscale == NULL ? 0 : autoscale->autoscale.desired, autoscale != NULL);
}

static void emit_regions(struct json_writer *writer, struct control *control)
{
    struct member_list list;
    struct region_act act;

    region_act_of(control, &act);
    members_gather(control, &list);
    json_write_array(writer);
    for (uint32_t i = 0; i < act.observation_count; i++) {
        json_write_object(writer);
        emit_region(writer, control, &act.observations[i], &list);
        json_write_object_end(writer);
    }
    json_write_array_end(writer);
}

static void reply_with_regions(struct request *request, const bool *changed)
{
    struct control *control = request->control;
    struct json_writer writer;

    request_begin_own(request, &writer);
    if (changed != NULL) {
        json_write_key(&writer, "changed");
        json_write_bool(&writer, *changed);
    }
    json_write_key(&writer, "regions");
    emit_regions(&writer, control);
    json_write_object_end(&writer);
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
    const struct member_set heard = members_heard_by(list, line);

    for (size_t i = 0; i < list->count; i++) {
        const struct member_line *other = &list->lines[i];
        if (other->node == NULL || nodes_is_witness(other->node) ||
            !slice_equal(slice_from_string(other->node->region), region))
            continue;
        hears |= other == line || (is_self && other->is_reachable);
        hears |= member_set_has(&heard, (size_t)(other - list->lines));
        /* A standby of a large cluster has no links to the other standbys. */
        hears |= list->count > CLUSTER_SMALL_MAX && !line->is_voter && !other->is_voter &&
                 line->is_reachable && other->is_reachable;
    }
    return hears;
}

/* This is the local view. The leader decides by its own. */
static void emit_evidence(struct json_writer *writer, const struct control *control,
                          const struct region_observation *observation,
                          const struct member_list *list)
{
    const struct reachability_item *item =
        reachability_find(&region_state(control)->reachability, observation->name);

    json_write_key(writer, "evidence");
    json_write_object(writer);
    json_write_key(writer, "seenBy");
    json_write_cstring(writer, control->options.identity.name);
    emit_number(writer, "absentMs", observation->absent_ms, true);
    emit_number(writer, "failingMs", observation->failing_ms, true);
    emit_number(writer, "cleanMs", observation->clean_ms, true);
    emit_number(writer, "servicesOut", item == NULL ? 0 : item->out, item != NULL);
    json_write_key(writer, "votes");
    json_write_object(writer);
    for (size_t i = 0; i < list->count; i++) {
        const struct member_line *line = &list->lines[i];
        if (line->node == NULL)
            continue;
        json_write_key(writer, line->node->name);
        json_write_cstring(writer, !line->is_reachable ? "unheard"
                                   : hears_region(control, list, line, observation->name)
                                       ? "present"
                                       : "absent");
    }
    json_write_object_end(writer);
    json_write_object_end(writer);
}

static void emit_rules(struct json_writer *writer, const struct region_rules *rules,
                       const struct region_observation *observation)
{
    json_write_key(writer, "rules");
    json_write_object(writer);
    json_write_key(writer, "mode");
    json_write_cstring(writer, rules->is_auto ? "auto" : "manual");
    emit_number(writer, "evacuateAfterMs", rules->evacuate_after_ms, true);
    json_write_key(writer, "failback");
    json_write_cstring(writer, observation->may_fail_back ? "auto" : "manual");
    emit_number(writer, "cleanForMs", rules->clean_for_ms, true);
    emit_number(writer, "stepTimeMs", rules->step_ms, true);
    json_write_key(writer, "steps");
    json_write_array(writer);
    for (uint32_t i = 0; i < rules->step_count; i++)
        json_write_u64(writer, rules->steps[i] / 100);
    json_write_array_end(writer);
    json_write_object_end(writer);
}

static void emit_damping(struct json_writer *writer, const struct damping *damping,
                         const struct damping_rules *rules, uint64_t now_ms)
{
    json_write_key(writer, "damping");
    json_write_object(writer);
    emit_number(writer, "penalty", damping_value(damping, rules, now_ms), true);
    json_write_key(writer, "suppressed");
    json_write_bool(writer, damping_is_suppressed(damping, rules, now_ms));
    emit_number(writer, "suppress", rules->suppress, true);
    emit_number(writer, "reuse", rules->reuse, true);
    emit_number(writer, "halfLifeMs", rules->half_life_ms, true);
    json_write_object_end(writer);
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
    struct json_writer writer;

    if (region == NULL)
        region = &untouched;
    members_gather(control, &list);
    request_begin_own(request, &writer);
    emit_region(&writer, control, observation, &list);
    json_write_key(&writer, "index");
    if (region->index != 0)
        json_write_u64_string(&writer, region->index);
    else
        json_write_null(&writer);
    emit_number(&writer, "reasonForMs", region->seen_ms, region->seen_ms != 0);
    emit_evidence(&writer, control, observation, &list);
    emit_rules(&writer, rules, observation);
    emit_damping(&writer, &region->damping, &rules->damping, now_ms);
    log_clock_emit(
        &writer, control, "nextAt",
        regions_next_ms(&region_state(control)->decided, rules, observation, now_ms));
    json_write_key(&writer, "outlook");
    json_write_cstring(&writer, outlook_of(region, rules, observation));
    json_write_object_end(&writer);
    request_reply(request, 200, buffer_slice(&request->out));
}

static void regions_explain(struct request *request)
{
    struct region_act act;

    region_act_of(request->control, &act);
    for (uint32_t i = 0; i < act.observation_count; i++) {
        if (slice_equal(act.observations[i].name, request->parts[2])) {
            explain(request, &act.rules, &act.observations[i]);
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
    enum result result =
        regions_order(&next, &order, act.observations, act.observation_count,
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
