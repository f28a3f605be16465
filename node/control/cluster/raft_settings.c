/* The `raft` section of the Cluster resource is read at the start and after every
 * revision. Each node applies it as soon as it is visible there. */
#include "node/control/cluster/raft_settings.h"

#include "base/log.h"
#include "node/control/core/control_internal.h"

struct member_settings raft_settings_wanted(const struct control *control)
{
    static const unsigned voters[] = {7, 1, 3, 5, 7};
    const struct cluster_spec *cluster =
        control->visible == NULL ? NULL : catalog_cluster(&control->visible->catalog);
    struct member_settings shape = {.membership_plan = {.voters = 7,
                                                        .stable_ms = 10000,
                                                        .grow_ms = 500,
                                                        .lag = 250,
                                                        .replace_ms = 10000}};

    if (cluster == NULL)
        return shape;
    shape.raft_timeouts.is_wan = cluster->raft.profile == PROFILE_WAN;
    if (cluster->raft.heartbeat_ms != GW_ABSENT)
        shape.raft_timeouts.heartbeat_ms = (unsigned)cluster->raft.heartbeat_ms;
    if (cluster->raft.election_timeout_ms != GW_ABSENT)
        shape.raft_timeouts.election_ms = (unsigned)cluster->raft.election_timeout_ms;
    if (cluster->raft.voters >= 0 && cluster->raft.voters < 5)
        shape.membership_plan.voters = voters[cluster->raft.voters];
    shape.membership_plan.replace_ms = cluster->raft.replace_after_ms;
    return shape;
}

static bool is_same(const struct member_settings *a, const struct member_settings *b)
{
    return a->raft_timeouts.is_wan == b->raft_timeouts.is_wan &&
           a->raft_timeouts.heartbeat_ms == b->raft_timeouts.heartbeat_ms &&
           a->raft_timeouts.election_ms == b->raft_timeouts.election_ms &&
           a->membership_plan.voters == b->membership_plan.voters &&
           a->membership_plan.replace_ms == b->membership_plan.replace_ms;
}

static void raft_settings_follow(struct control *control)
{
    struct member_settings shape = raft_settings_wanted(control);

    if (control->member == NULL || is_same(&shape, raft_settings_current(control)))
        return;
    *raft_settings_current(control) = shape;
    member_shape_set(control->member, &shape);
}

static enum result configure_member(struct control *control, struct member_options *options,
                                    struct error *err)
{
    (void)err;
    options->shape = *raft_settings_current(control) = raft_settings_wanted(control);
    return GW_OK;
}

static struct control_module raft_settings_module = {
    .name = "raft_settings",
    .order = ORDER_RAFT_SETTINGS,
    .state_size = sizeof(struct member_settings),
    .configure_member = configure_member,
    .on_catalog = raft_settings_follow,
};
CONTROL_MODULE(raft_settings_module);

struct member_settings *raft_settings_current(const struct control *control)
{
    return control_module_state(control, &raft_settings_module);
}
