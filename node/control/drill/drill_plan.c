/* Chooses the failures that a drill injects, and checks that they are safe now. Links are
 * cut on the majority side. Those nodes keep the quorum, so they learn at once when the
 * drill ends; an isolated node would not. */
#include "base/time.h"
#include "node/control/cluster/members.h"
#include "node/control/core/request.h"
#include "node/control/drill/drill.h"
#include "node/control/publish/publish.h"
#include "node/control/traffic/region.h"
#include "raft/fsm/drills.h"
#include "raft/fsm/fault_point.h"

#define STALL_MS      4000 /* per write: far more than a leader may take */
#define ENDPOINTS_MAX 16   /* every node arms each of them */
#define CUT_NODES_MAX 32   /* every remaining node arms a fault for each of them */

_Static_assert(CLUSTER_SMALL_MAX / 2 * (CLUSTER_SMALL_MAX / 2) <= DRILL_FAULTS_MAX,
               "a drill has room for the links of any cut of a small cluster");
_Static_assert(FAULTS_MAX + CUT_NODES_MAX <= FAULTS_ARMED_MAX &&
                   FAULTS_MAX + ENDPOINTS_MAX <= FAULTS_ARMED_MAX,
               "a node has room for its part of a drill, beside faults made by hand");

struct planning {
    struct request *request;
    struct drill_plan *plan;
    struct member_list list;
    bool is_out[PEER_MAX]; /* by index in the list: cut off or slowed down */
    size_t fault_count;    /* including those over the capacity */
};

static bool refuse(struct planning *planning, enum result why, const char *text)
{
    request_fail(planning->request, why, "%s", text);
    return false;
}

static bool add_fault(struct planning *planning, const struct fault_record *fault)
{
    struct drill_act *act = &planning->plan->act;
    struct fault_record whole = *fault;
    struct buffer out;

    if (planning->fault_count++ >= DRILL_FAULTS_MAX)
        return true; /* reported once, with the total count */
    whole.for_ms = act->begin.for_ms;
    whole.at_ms = time_wall_ms();
    whole.actor = planning->request->actor;
    whole.reason = SLICE("a drill");
    buffer_init(&out, 4096);
    fault_record_pack(&out, &whole);
    struct slice copy = arena_copy(&planning->request->arena, buffer_slice(&out));
    bool is_packed = !out.failed && copy.data != NULL;
    buffer_deinit(&out);
    act->faults[act->fault_count++] = copy;
    return is_packed || refuse(planning, GW_NO_MEMORY, "plan the drill");
}

/* The remaining nodes drop traffic from and to the isolated nodes. */
static bool cut(struct planning *planning, unsigned directions)
{
    const struct member_list *list = &planning->list;
    unsigned out = 0;

    for (size_t i = 0; i < list->count; i++)
        out += planning->is_out[i];
    if (out > CUT_NODES_MAX) {
        request_fail(planning->request, GW_CONFLICT,
                     "it would cut off %u nodes and %zu links, and the limits are %d nodes "
                     "and %d links: choose a region with fewer nodes",
                     out, out * (list->count - out), CUT_NODES_MAX, DRILL_FAULTS_MAX);
        return false;
    }
    for (size_t i = 0; i < list->count; i++) {
        for (size_t k = 0; k < list->count && !planning->is_out[i]; k++) {
            if (planning->is_out[k] &&
                !add_fault(planning, &(struct fault_record){.kind = FAULT_LINK,
                                                            .node = list->lines[i].id,
                                                            .peer = list->lines[k].id,
                                                            .directions = directions}))
                return false;
        }
    }
    return true;
}

static bool silence_endpoints(struct planning *planning, struct slice region)
{
    const struct runtime_config *runtime =
        publish_state(planning->request->control)->current;
    struct service_cursor services =
        runtime == NULL ? (struct service_cursor){0} : runtime_config_services(runtime);
    const struct target_service *service;

    while (runtime != NULL && (service = service_cursor_next(&services)) != NULL) {
        for (uint32_t k = 0; k < service->endpoint_count; k++) {
            const struct target_endpoint *endpoint = &service->endpoints[k];
            if (slice_equal(endpoint->region, region) &&
                !add_fault(planning, &(struct fault_record){.kind = FAULT_UPSTREAM,
                                                            .service = service->name,
                                                            .endpoint = endpoint->name}))
                return false;
        }
    }
    return planning->fault_count > 0 ||
           refuse(planning, GW_CONFLICT,
                  "no endpoint is in that region: set 'region' on the endpoints");
}

/* ---- targets ---- */

static bool needs_region(enum drill_kind kind)
{
    return kind == DRILL_EVACUATE || kind == DRILL_PARTITION || kind == DRILL_ONEWAY ||
           kind == DRILL_BLACKHOLE;
}

static bool has_endpoint_in(const struct control *control, struct slice region)
{
    const struct runtime_config *runtime = publish_state(control)->current;

    for (uint32_t i = 0; runtime != NULL && i < runtime_config_service_count(runtime);
         i++) {
        const struct target_service *service = runtime_config_service_at(runtime, i);
        for (uint32_t k = 0; k < service->endpoint_count; k++)
            if (slice_equal(service->endpoints[k].region, region))
                return true;
    }
    return false;
}

/* The default region: the active one with the fewest gateways, and this node's own last. */
static struct slice smallest_region(const struct control *control, enum drill_kind kind)
{
    struct slice names[REGIONS_MAX], best = SLICE("");
    uint32_t count = region_names(control, names);
    size_t least = SIZE_MAX;

    for (uint32_t i = 0; i < count; i++) {
        size_t size = nodes_count_in(&control->nodes, names[i], false);
        if (regions_phase(&region_state(control)->decided, names[i]) != REGION_ACTIVE ||
            (kind == DRILL_BLACKHOLE ? !has_endpoint_in(control, names[i]) : size == 0))
            continue;
        if (slice_equal(names[i], slice_from_string(control->region)))
            size += NODES_LIMIT;
        if (size < least) {
            least = size;
            best = names[i];
        }
    }
    return best;
}

static void choose(struct planning *planning, struct slice region)
{
    struct drill_record *begin = &planning->plan->act.begin;
    const struct member_list *list = &planning->list;
    uint64_t leader = control_leader(planning->request->control);

    begin->target = region;
    for (size_t i = 0; i < list->count; i++) {
        const struct member_line *line = &list->lines[i];
        if (line->node == NULL)
            continue;
        struct slice place = slice_from_string(line->node->region);
        bool is_led =
            (begin->kind == DRILL_KILL_LEADER || begin->kind == DRILL_DISK_STALL) &&
            line->id == leader;
        planning->is_out[i] =
            is_led || ((begin->kind == DRILL_PARTITION || begin->kind == DRILL_ONEWAY) &&
                       slice_equal(place, region));
        if (is_led) {
            begin->target = slice_from_string(line->node->name);
            begin->region = place;
        }
        if (planning->is_out[i])
            planning->plan->broken[planning->plan->broken_count++] = line->id;
    }
    if (begin->kind == DRILL_RESTORE)
        begin->target =
            slice_from_string(planning->request->control->options.identity.name);
}

static bool check_region(struct planning *planning, struct slice region)
{
    struct control *control = planning->request->control;
    enum drill_kind kind = planning->plan->act.begin.kind;
    struct slice names[REGIONS_MAX];
    uint32_t count = region_names(control, names);

    if (!needs_region(kind))
        return region.size == 0 ||
               refuse(planning, GW_INVALID, "region: not allowed for this kind of drill");
    if (region.size == 0)
        return refuse(planning, GW_CONFLICT,
                      "no active region has what this drill breaks: gateways, or endpoints "
                      "with a 'region'; next: gwctl region list");
    for (uint32_t i = 0; i < count; i++) {
        if (slice_equal(names[i], region))
            return regions_phase(&region_state(control)->decided, region) ==
                       REGION_ACTIVE ||
                   refuse(planning, GW_CONFLICT,
                          "that region takes no traffic now; next: gwctl region list");
    }
    if (kind != DRILL_EVACUATE && nodes_count_in(&control->nodes, region, true) > 0)
        return true; /* a witness's site has no traffic, but links to cut */
    return refuse(planning, GW_NOT_FOUND,
                  "there is no such region; next: gwctl region list");
}

/* A drill tests how the cluster tolerates one failure, so there must be no other. */
static bool check_safety(struct planning *planning)
{
    struct control *control = planning->request->control;
    const struct member_list *list = &planning->list;
    unsigned left = 0;

    if (control_leader(control) == 0) {
        request_fail_no_quorum(planning->request);
        return false;
    }
    for (size_t i = 0; i < list->count; i++) {
        const struct member_line *line = &list->lines[i];
        left += line->is_voter && line->is_reachable && !planning->is_out[i];
        if (!line->is_reachable && planning->plan->act.begin.kind != DRILL_RESTORE)
            return refuse(planning, GW_CONFLICT,
                          "a node is already unreachable, and a drill would make that "
                          "worse; next: gwctl doctor");
        if (!planning->is_out[i] || line->id != control->options.identity.node_id)
            continue;
        planning->plan->must_hand_over = planning->plan->is_trial &&
                                         !drill_state(control)->is_broken &&
                                         !needs_region(planning->plan->act.begin.kind);
        if (!planning->plan->must_hand_over)
            return refuse(
                planning, GW_CONFLICT,
                "this node would itself be cut off or slowed down, and could not measure "
                "the drill: choose another node with -e; next: gwctl cluster members");
    }
    if (left < list->voters / 2 + 1)
        return refuse(planning, GW_CONFLICT,
                      "the remaining voters would have no quorum: add voters elsewhere; "
                      "next: gwctl cluster members");
    return true;
}

static bool check_size(struct planning *planning)
{
    struct request *request = planning->request;
    size_t count = planning->fault_count;
    size_t limit = drill_faults_limit(request->control->nodes.format);

    if (planning->plan->act.begin.kind == DRILL_BLACKHOLE && count > ENDPOINTS_MAX)
        request_fail(request, GW_CONFLICT,
                     "it would silence %zu endpoints, and the limit is %d: choose a region "
                     "with fewer",
                     count, ENDPOINTS_MAX);
    else if (count > DRILL_FAULTS_MAX)
        request_fail(request, GW_CONFLICT,
                     "it would cut %zu links, one between each isolated node and each "
                     "remaining node, and the limit is %d: choose a region with fewer "
                     "nodes",
                     count, DRILL_FAULTS_MAX);
    else if (count > limit)
        request_fail(request, GW_CONFLICT,
                     "it would cut %zu links, and the limit is %zu until format %d is "
                     "stored; next: gwctl cluster upgrade",
                     count, limit, DRILL_MANY_FORMAT);
    else
        return true;
    return false;
}

bool drill_plan(struct request *request, enum drill_kind kind, struct slice region,
                uint64_t for_ms, struct drill_plan *ret_plan)
{
    struct planning planning = {.request = request, .plan = ret_plan};
    struct drill_record *begin = &ret_plan->act.begin;
    bool is_planned = true;

    if (region.size == 0 && needs_region(kind))
        region = arena_copy(&request->arena, smallest_region(request->control, kind));
    ret_plan->act.type = DRILL_BEGIN;
    *begin = (struct drill_record){.kind = kind,
                                   .region = region,
                                   .actor = request->actor,
                                   .runner = request->control->options.identity.node_id,
                                   .for_ms = for_ms};
    members_gather(request->control, &planning.list);
    if (!check_region(&planning, region))
        return false;
    choose(&planning, region);
    if (!check_safety(&planning))
        return false;
    if (kind == DRILL_PARTITION || kind == DRILL_KILL_LEADER)
        is_planned = cut(&planning, FAULT_IN | FAULT_OUT);
    else if (kind == DRILL_ONEWAY)
        is_planned = cut(&planning, FAULT_IN);
    else if (kind == DRILL_DISK_STALL)
        is_planned =
            add_fault(&planning, &(struct fault_record){.kind = FAULT_STORE,
                                                        .node = ret_plan->broken[0],
                                                        .delay_ms = STALL_MS});
    else if (kind == DRILL_BLACKHOLE)
        is_planned = silence_endpoints(&planning, region);
    return is_planned && check_size(&planning);
}
