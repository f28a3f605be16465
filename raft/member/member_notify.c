/* Notifies the control thread of cluster views and of newly visible entries.
 *
 * A view is a copy of about a kilobyte per member, made on change and once a second. The
 * control thread may keep it indefinitely. */
#include "raft/member/member_internal.h"

#include "base/log.h"
#include "base/time.h"

#include <stdlib.h>

#define VIEW_GAP_MS             250
#define PROPAGATION_VIEW_GAP_MS 10
#define PROPAGATION_MS          1000

void member_view_free(struct member_view *view)
{
    if (view == NULL)
        return;
    for (unsigned i = 0; i < view->peer_count; i++)
        free((void *)(uintptr_t)view->peers[i].status.data);
    free(view);
}

static void post_view(struct member *member, uint64_t now_ms)
{
    struct member_view *view =
        calloc(1, sizeof *view + member->peers.slot_count * sizeof view->peers[0]);

    if (view == NULL)
        return;
    view->peers = (struct member_peer *)(view + 1);
    member->view_wanted = member->have_peers_changed = false;
    member->view_at_ms = now_ms;
    view->head.type = MEMBER_MAIL_VIEW;
    view->at_ms = now_ms;
    view->life = member->life;
    view->halt_cause = store_halt_cause(member->store);
    view->is_removed = member->peers.is_removed;
    view->is_clone = peers_is_clone(&member->peers);
    replica_view(member->replica, &view->replica);
    view->replica_counters = *replica_counters(member->replica);
    view->counters = member->peers.counters;
    for (size_t i = 0; i < member->peers.slot_count; i++) {
        struct peer *peer = &member->peers.items[i];
        if (peer->id == 0)
            continue;
        struct member_peer *out = &view->peers[view->peer_count++];
        const struct peer_liveness liveness = peers_liveness(&member->peers, peer);
        *out = (struct member_peer){.id = peer->id,
                                    .connected = liveness.is_connected,
                                    .is_indirect = liveness.is_indirect,
                                    .seen_ms = liveness.seen_ms};
        out->is_cloned = clones_is_cloned(&peer->clones, loop_now_ms(&member->loop));
        memcpy(out->clone_address, peer->clone_address, sizeof out->clone_address);
        if (loop_now_ms(&member->loop) < peer->handshake_failure_until_ms)
            memcpy(out->handshake_failure, peer->handshake_failure,
                   sizeof out->handshake_failure);
        out->status =
            slice_of(slice_to_string(buffer_slice(&peer->status)), peer->status.size);
        if (out->status.data == NULL)
            out->status.size = 0;
    }
    if (!mailbox_post(member->control, &view->head.mail))
        member_view_free(view);
}

static void post_visible(struct member *member)
{
    uint64_t index = store_visible(member->store);
    struct member_visible *visible;

    if (index == member->visible_told || (visible = calloc(1, sizeof *visible)) == NULL)
        return;
    member->visible_told = index;
    member->visible_told_ms = loop_now_ms(&member->loop);
    visible->head.type = MEMBER_MAIL_VISIBLE;
    visible->index = index;
    visible->revision = store_revision(member->store);
    if (!mailbox_post(member->control, &visible->head.mail))
        free(visible);
}

/* The log's `event` value. Tools match it, so it must not change. */
static const char *halt_event(enum result cause)
{
    if (cause == GW_DISK_LOW)
        return "halted for want of room on the disk; traffic is served from memory";
    if (cause == GW_MAP_FULL)
        return "halted because the database has reached store.mapSize; traffic is served "
               "from memory";
    return "halted after an I/O error; traffic is served from memory";
}

static const char *halt_message(enum result cause)
{
    if (cause == GW_DISK_LOW)
        return "the Raft member halted because the disk is full; traffic is served from "
               "memory";
    if (cause == GW_MAP_FULL)
        return "the Raft member halted because the database reached store.mapSize; traffic "
               "is served from memory";
    return "the Raft member halted after an I/O error; traffic is served from memory";
}

/* A view for each status of each peer costs the square of the cluster's size, so they are
 * batched. After a commit the leader waits only briefly, because a client may be waiting
 * for all nodes to serve the change. */
static bool is_peer_view_due(const struct member *member)
{
    if (!member->have_peers_changed || member->node_count <= CLUSTER_BATCHING_ABOVE)
        return member->have_peers_changed;
    const bool is_propagating =
        member->peers.leader == member->id &&
        loop_now_ms(&member->loop) - member->visible_told_ms < PROPAGATION_MS;

    return time_monotonic_ms() - member->view_at_ms >=
           (is_propagating ? PROPAGATION_VIEW_GAP_MS : VIEW_GAP_MS);
}

void member_settle(struct member *member)
{
    post_visible(member);
    member_dump_log_problems(member);
    if (member->view_wanted || is_peer_view_due(member))
        post_view(member, time_monotonic_ms());
    if (store_is_halted(member->store) && !member->is_halted) {
        /* The member stops voting and acknowledging, and closes its links. The proxy keeps
         * serving. */
        member->is_halted = true;
        replica_halt(member->replica);
        peers_close(&member->peers);
        member->view_wanted = true;
        log_event(LOG_ERROR, "member", halt_event(store_halt_cause(member->store)),
                  LOG_MESSAGE(halt_message(store_halt_cause(member->store))));
    }
}
