#include "node/control/raft_events.h"

#include "base/log.h"
#include "node/control/core/control_internal.h"
#include "node/control/peer_rpc.h"

#include <stdlib.h>
#include <unistd.h>

static void take_nodes(struct control *control, const struct nodes *nodes)
{
    const bool has_changed = nodes->count != control->nodes.count ||
                             nodes->format != control->nodes.format ||
                             memcmp(nodes->items, control->nodes.items,
                                    nodes->count * sizeof *nodes->items) != 0;
    const bool was_witness = control_is_witness(control);
    char region[64], zone[64];

    memcpy(&control->nodes, nodes,
           offsetof(struct nodes, items) + nodes->count * sizeof *nodes->items);
    if (!has_changed)
        return;
    memcpy(region, control->region, sizeof region);
    memcpy(zone, control->zone, sizeof zone);
    if (control->member != NULL)
        nodes_configure_member(nodes, control->member);
    control_update_location(control);
    const struct nodes_change change = {.has_moved = strcmp(region, control->region) != 0 ||
                                                     strcmp(zone, control->zone) != 0,
                                        .has_witness_role_changed =
                                            was_witness != control_is_witness(control)};
    CONTROL_NOTIFY(on_nodes_changed, control, &change);
}

static void take_visible(struct control *control, uint64_t index, uint64_t revision)
{
    struct nodes nodes;

    if (index > control->visible_index)
        control->visible_index = index;
    if (revision > control->visible_revision)
        control->visible_revision = revision;

    enum result result = nodes_read(control->env, &nodes);
    if (result != GW_OK) {
        log_event(LOG_ERROR, "control", "node records unreadable",
                  LOG_STR("why", result_text(result)),
                  LOG_MESSAGE("could not read the node records from the store"));
    } else {
        take_nodes(control, &nodes);
        if (nodes.state.revision > control->visible_revision)
            control->visible_revision = nodes.state.revision;
        if (nodes.state.applied > control->visible_index)
            control->visible_index = nodes.state.applied;
    }
    CONTROL_NOTIFY(on_commit, control);
}

static void take_halt(struct control *control, enum result cause)
{
    control->is_halted = true;
    log_event(
        LOG_ERROR, "control", "member halted",
        LOG_STR("effect", cause == GW_MAP_FULL
                              ? "traffic is served from memory; raise store.mapSize in "
                                "gwd.yaml and restart the node"
                          : cause == GW_DISK_LOW
                              ? "traffic is served from memory; free disk space, and the "
                                "member resumes automatically"
                              : "traffic is served from memory; see the log above, repair "
                                "the disk and restart the node"),
        LOG_MESSAGE("the Raft member has halted after a storage error"));
    if (control->options.exit_on_disk_error)
        control_end(control, GW_IO, "the log cannot be written (onDiskError: exit)");
}

static void take_view(struct control *control, struct member_view *view)
{
    if (view->life != control->member_life) {
        member_view_free(view);
        return;
    }
    if (control->is_health_up)
        control->health.view(control->health.owner, view);
    struct member_view *old = control->view;
    const uint64_t old_leader = control_leader(control);

    control->view = view;
    if (old_leader != control_leader(control)) {
        const struct node_entry *leader =
            nodes_by_id(&control->nodes, view->replica.leader);
        control->leader_changes += view->replica.leader != 0;
        log_event(
            LOG_INFO, "control", view->replica.leader == 0 ? "no leader" : "leader known",
            LOG_U64("term", view->replica.term), LOG_U64("leader", view->replica.leader),
            LOG_STR("name", leader == NULL ? "" : leader->name),
            LOG_MESSAGE(view->replica.leader == 0
                            ? "this node knows no leader"
                            : "this node has learned which node is the leader"));
    }
    CONTROL_NOTIFY(on_view, control, old);
    member_view_free(old);
    if (view->replica.state == REPLICA_HALTED && !control->is_halted)
        take_halt(control, view->halt_cause);
    /* The view may be newer than the last MEMBER_MAIL_VISIBLE. */
    if (view->replica.visible > control->visible_index ||
        view->replica.revision > control->visible_revision)
        take_visible(control, view->replica.visible, view->replica.revision);
    CONTROL_NOTIFY(after_view, control);
}

static void take_call(struct control *control, struct member_request *call)
{
    control_module_each (module) {
        if (module->claims_call != NULL && module->claims_call(control, call))
            return;
    }
    struct control_call *ours = container_of(call, struct control_call, member);
    ours->done(ours);
}

void raft_events_deliver(struct mail *mail, void *owner)
{
    struct control *control = owner;
    struct member_mail *head = container_of(mail, struct member_mail, mail);

    switch (head->type) {
    case MEMBER_MAIL_REQUEST:
        take_call(control, container_of(head, struct member_request, head));
        return;
    case MEMBER_MAIL_VIEW:
        take_view(control, container_of(head, struct member_view, head));
        return;
    case MEMBER_MAIL_FORWARDED:
        peer_rpc_dispatch(control, container_of(head, struct member_forwarded, head));
        return;
    case MEMBER_MAIL_VISIBLE: {
        struct member_visible *visible = container_of(head, struct member_visible, head);
        if (control->is_health_up) /* first, because other modules wait for its results */
            control->health.visible(control->health.owner);
        take_visible(control, visible->index, visible->revision);
        free(visible);
        return;
    }
    case MEMBER_MAIL_RELAY: {
        struct member_relay *relay = container_of(head, struct member_relay, head);
        if (control->has_side && !control->is_ending)
            control->side.relay(control->side.owner, relay->fd);
        else
            close(relay->fd);
        free(relay);
        return;
    }
    }
}
