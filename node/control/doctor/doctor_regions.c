/* Findings about regions: evacuations, and whether the loss of one can be tolerated. */
#include "node/control/doctor/findings.h"
#include "node/control/traffic/autoscale.h"
#include "node/control/traffic/region.h"
#include "resilience/traffic/autoscale.h"
#include "resilience/traffic/region.h"

#include <stdio.h>
#include <stdlib.h>

/* False for a region that has only witnesses, or whose gateways are all unavailable. */
static bool has_gateways(const struct findings *findings, struct slice region)
{
    for (size_t i = 0; i < findings->members.count; i++) {
        const struct member_line *line = &findings->members.lines[i];
        if (line->node != NULL && line->is_reachable && line->load.is_ready &&
            slice_equal(slice_from_string(line->node->region), region))
            return true;
    }
    return false;
}

/* Checks that the other regions could absorb this region's traffic. */
static void check_capacity(struct findings *findings, const struct region_act *act,
                           const struct region_observation *observation, const char *object)
{
    uint64_t load = 0, capacity = 0;
    bool is_known = true, has_others = false;
    char next[200];

    for (uint32_t i = 0; i < act->observation_count; i++) {
        const struct region_observation *other = &act->observations[i];
        load += other->load;
        if (other == observation || !has_gateways(findings, other->name))
            continue;
        has_others = true;
        capacity += other->capacity;
        is_known &= other->capacity > 0;
    }
    if (!has_others)
        return;
    if (is_known && load > capacity)
        findings_add(
            findings, SEVERITY_WARNING, "region_capacity", object,
            "add nodes to the other regions, or raise Region.capacity if they can handle "
            "more",
            "if it fails, %llu requests per second go to regions with a capacity of %llu",
            (unsigned long long)load, (unsigned long long)capacity);
    if (observation->capacity > 0 || !has_gateways(findings, observation->name))
        return;
    const struct catalog_version *visible = findings->control->visible;
    if (visible != NULL &&
        catalog_get(&visible->catalog, KIND_REGION, observation->name) != NULL)
        snprintf(
            next, sizeof next,
            "gwctl set region %.*s capacity=N/1s, or entry.capacity in gwd.yaml of each "
            "of its nodes",
            SLICE_ARG(observation->name));
    else
        snprintf(
            next, sizeof next,
            "gwctl apply -f FILE, with a Region for each region and capacity: N/1s; or "
            "entry.capacity in gwd.yaml of each of its nodes");
    findings_add(findings, SEVERITY_NOTICE, "region_capacity_unknown", object, next,
                 "its capacity is unknown: nothing checks whether it can absorb the loss "
                 "of another region");
}

/* Checks that a region could absorb the loss of one node. Only the leader knows the
 * load. */
static void check_spare(struct findings *findings, struct slice region, const char *object)
{
    const struct autoscale_item *item = autoscale_find(findings->control, region);
    char next[160];

    if (item == NULL || item->serving < 2)
        return;
    uint64_t busy = (uint64_t)item->busy * item->serving / (item->serving - 1);
    if (busy <= AUTOSCALE_BUSY_ALL)
        return;
    snprintf(next, sizeof next, "gwctl cluster token create, and join a node in %.*s",
             SLICE_ARG(region));
    findings_add(
        findings, SEVERITY_WARNING, "region_no_spare", object, next,
        "its %u nodes are %u %% busy: with one node fewer they would reject requests",
        item->serving, item->busy / 100);
}

/* Votes are assigned to existing nodes, so a region that scales out may gain a majority. */
static void check_votes(struct findings *findings, const struct region_act *act,
                        const struct region_observation *observation, const char *object)
{
    const struct member_list *list = &findings->members;
    unsigned votes = 0;
    bool has_others = false;

    for (size_t i = 0; i < list->count; i++)
        votes +=
            list->lines[i].is_voter && list->lines[i].node != NULL &&
            slice_equal(slice_from_string(list->lines[i].node->region), observation->name);
    for (uint32_t i = 0; i < act->observation_count; i++)
        has_others |= &act->observations[i] != observation &&
                      has_gateways(findings, act->observations[i].name);
    if (has_others && votes > 1 && 2 * votes > list->voters)
        findings_add(findings, SEVERITY_WARNING, "region_holds_majority", object,
                     "gwctl cluster demote NODE for nodes in this region, or join nodes in "
                     "other regions",
                     "it has %u of %u votes: if it fails, changes and failover stop", votes,
                     list->voters);
}

/* When two regions share the votes, neither can distinguish a partition from the loss of
 * the other. */
void doctor_check_regions(struct findings *findings)
{
    struct region_act *act = malloc(sizeof *act);
    struct control *control = findings->control;

    if (act == NULL)
        return;
    region_act_of(control, act);
    const bool lacks_witness = region_lacks_witness(control, NODES_VOTING);
    if (act->observation_count > 1 && lacks_witness)
        findings_add(
            findings, SEVERITY_WARNING, "no_witness", "cluster",
            "gwctl cluster token create --role witness, and join a node at a third site",
            "two regions and no witness: %s",
            act->rules.is_auto ? "a partition between them is treated as a lost region"
                               : "a lost region is not evacuated automatically");
    for (uint32_t i = 0; i < act->observation_count; i++) {
        const struct region_observation *observation = &act->observations[i];
        const struct region *region =
            regions_find(&region_state(control)->decided, observation->name);
        char object[80], next[160];

        snprintf(object, sizeof object, "region/%.*s", SLICE_ARG(observation->name));
        if (region != NULL && region->phase == REGION_EVACUATED) {
            snprintf(next, sizeof next,
                     "gwctl explain region %.*s; gwctl region restore %.*s",
                     SLICE_ARG(observation->name), SLICE_ARG(observation->name));
            findings_add(findings, SEVERITY_WARNING, "region_evacuated", object, next,
                         "takes no traffic (%s)", region_cause_name(region->cause));
        }
        if (region != NULL && region->is_order_suspended) {
            snprintf(
                next, sizeof next,
                "repair the other regions; to cancel the order: gwctl region restore %.*s",
                SLICE_ARG(observation->name));
            findings_add(
                findings, SEVERITY_WARNING, "region_rescued", object, next,
                "was rescued and takes traffic, which overrides an operator's evacuation; "
                "the order applies again when another region is healthy");
        }
        if (!lacks_witness)
            check_votes(findings, act, observation, object);
        check_spare(findings, observation->name, object);
        check_capacity(findings, act, observation, object);
    }
    free(act);
}
