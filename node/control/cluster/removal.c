/* Detects that this node was removed from the cluster. It then keeps serving its last
 * configuration, but is not ready. */
#include "base/log.h"
#include "node/control/core/node_status.h"

/* True if the visible state includes the entry that added this node, but has no record of
 * the node. Also true if peers report the removal, because its entry may never be applied
 * here. */
static bool was_removed(const struct control *control)
{
    if (control->view != NULL && control->view->is_removed)
        return true;
    return control->nodes.count != 0 && control_self(control) == NULL &&
           control->nodes.state.applied >= control->options.identity.node_id;
}

static void node_status_notice_removal(struct control *control)
{
    if (was_removed(control) && !control->is_removed)
        log_event(LOG_ERROR, "control", "this node was removed from the cluster",
                  LOG_STR("effect", "traffic is served as last configured, readyz fails"),
                  LOG_STR("next", "stop it; to come back, empty its data directory and "
                                  "gwctl cluster join"),
                  LOG_MESSAGE("this node is no longer a member of the cluster"));
    control->is_removed = was_removed(control);
}

static void on_nodes_changed(struct control *control, const struct nodes_change *change)
{
    (void)change;
    node_status_notice_removal(control);
}

static bool check_ready(const struct control *control, struct buffer *why)
{
    if (!was_removed(control))
        return true;
    control_add_unready_reason(why, "removed from the cluster");
    return false;
}

static struct control_module removal_module = {
    .name = "removal",
    .order = ORDER_REMOVAL,
    .after_view = node_status_notice_removal,
    .on_nodes_changed = on_nodes_changed,
    .is_ready = check_ready,
};
CONTROL_MODULE(removal_module);
