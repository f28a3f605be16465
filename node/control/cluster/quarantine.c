/* The peers' digests come from their status messages, and this node's from the store's
 * ring. Each node decides for itself, so no other node has to reach it to quarantine
 * it. */
#include "node/control/cluster/quarantine.h"

#include "base/log.h"
#include "node/control/cluster/members.h"
#include "node/control/core/node_status.h"
#include "node/control/core/request.h"

static bool digest_at(void *owner, uint64_t index, uint64_t *ret_digest)
{
    return member_digest_at(owner, index, ret_digest);
}

static bool is_voter(const struct control *control)
{
    const struct replica_view *replica = &control->view->replica;

    for (unsigned i = 0; i < replica->server_count; i++) {
        if (replica->servers[i].id == control->options.identity.node_id)
            return replica->servers[i].role == REPLICA_VOTER;
    }
    return false;
}

static void log_differing_peers(struct control *control, const struct member_list *list,
                                uint64_t now_ms)
{
    for (size_t i = 0; i < list->count; i++) {
        const struct member_line *line = &list->lines[i];
        bool differs = divergence_differs(&control->divergence, line->id, now_ms);
        if (differs && !line->is_quarantined && control->divergence.is_split)
            log_event(
                LOG_ERROR, "control", "a node's state differs from this one's",
                LOG_U64("id", line->id),
                LOG_STR("name", line->node == NULL ? "" : line->node->name),
                LOG_U64("index", line->visible),
                LOG_MESSAGE("the replicated state of a peer differs from this node's"));
    }
}

static void changed(struct control *control, bool was_quarantined)
{
    bool is_quarantined = control->divergence.is_quarantined;

    if (is_quarantined == was_quarantined)
        return;
    if (is_quarantined)
        log_event(
            LOG_ERROR, "control", "quarantined",
            LOG_STR("why", "a majority of the voters agree on a different state"),
            LOG_U64("index", control->divergence.differs_at),
            LOG_STR("effect", "traffic is served as before, writes are refused, leadership "
                              "is transferred"),
            LOG_STR("next", "stop it and gwctl cluster join --replace, or restore"),
            LOG_MESSAGE(
                "this node is quarantined because its state differs from the majority's"));
    else
        log_event(LOG_INFO, "control", "quarantine over",
                  LOG_STR("why", "the state matches the majority's again"),
                  LOG_MESSAGE("this node is no longer quarantined"));
    control_status_send(control);
    if (!is_quarantined)
        CONTROL_NOTIFY(on_quarantine_end, control);
}

/* Compares the digests, and begins or ends this node's quarantine. */
static void quarantine_tick(struct control *control, uint64_t now_ms)
{
    struct divergence *divergence = &control->divergence;
    struct divergence_peer peers[PEER_MAX];
    struct member_list list;
    size_t count = 0;
    const struct cluster_spec *cluster =
        catalog_settings(control->visible == NULL ? NULL : &control->visible->catalog);

    if (control->view == NULL || control->member == NULL)
        return;
    members_gather(control, &list);
    for (size_t i = 0; i < list.count; i++) {
        const struct member_line *line = &list.lines[i];
        if (line->id == control->options.identity.node_id)
            continue;
        peers[count++] = (struct divergence_peer){
            .id = line->id,
            .is_voter = line->is_voter,
            .has_told = line->has_digest && line->was_seen,
            .is_quarantined = line->is_quarantined,
            .index = line->visible,
            .digest = line->digest,
            .told_ms = now_ms > line->seen_ms ? now_ms - line->seen_ms : 1};
    }
    const struct divergence_news news = {.peers = peers,
                                         .peer_count = count,
                                         .id = control->options.identity.node_id,
                                         .is_voter = is_voter(control),
                                         .digest_at = digest_at,
                                         .owner = control->member,
                                         .commit = control->view->replica.commit,
                                         .visible = control->view->replica.visible,
                                         .interval_ms = cluster->proof.interval_ms,
                                         .lag_ms = cluster->proof.lag_warning_ms};
    bool was_quarantined = divergence->is_quarantined, was_split = divergence->is_split;
    bool was_lagging = divergence->is_lagging;
    if (!divergence_look(divergence, &news, now_ms))
        return;
    if (divergence->is_split && !was_split) {
        log_event(LOG_ERROR, "control", "states differ and no majority is one",
                  LOG_STR("effect", "no node is quarantined"),
                  LOG_STR("next", "compare gw_state_digest; restore an earlier snapshot"),
                  LOG_MESSAGE("replica states have diverged and no majority agrees"));
        log_differing_peers(control, &list, now_ms);
    }
    if (divergence->is_lagging != was_lagging)
        log_event(divergence->is_lagging ? LOG_WARN : LOG_INFO, "control",
                  divergence->is_lagging ? "applies what was committed too slowly"
                                         : "applies what was committed in time again",
                  LOG_U64("committed", control->view->replica.commit),
                  LOG_U64("visible", control->view->replica.visible),
                  LOG_MESSAGE(divergence->is_lagging
                                  ? "this node is slow to apply committed entries"
                                  : "this node applies committed entries in time again"));
    changed(control, was_quarantined);
    if (divergence->is_quarantined || was_quarantined) /* repeat: the member may be new */
        member_quarantine_set(control->member, divergence->is_quarantined);
}

/* Rejects this node's own proposals while it is quarantined and still the leader. */
static bool quarantine_refuses(struct control *control, struct member_request *call)
{
    if (!control->divergence.is_quarantined || call->type != MEMBER_PROPOSE)
        return false;
    control->quarantine_refused++;
    call->result = GW_NOT_LEADER;
    return mailbox_post(&control->mailbox, &call->head.mail);
}

struct slice quarantine_names(struct request *request)
{
    struct member_list list;
    struct buffer names;

    members_gather(request->control, &list);
    buffer_init(&names, 1024);
    for (size_t i = 0; i < list.count; i++) {
        const struct member_line *line = &list.lines[i];
        if (line->is_quarantined)
            buffer_printf(&names, "%s%s", names.size > 0 ? ", " : "",
                          line->node == NULL ? "?" : line->node->name);
    }
    struct slice copy = arena_copy(&request->arena, buffer_slice(&names));
    buffer_deinit(&names);
    return copy;
}

static struct control_module quarantine_module = {
    .name = "quarantine",
    .order = ORDER_QUARANTINE,
    .tick_1s = quarantine_tick,
    .rejects_call = quarantine_refuses,
};
CONTROL_MODULE(quarantine_module);
