/* What this node says of itself: whether it is fit for traffic, its status to the
 * other nodes, and its record, which follows gwd.yaml.
 *
 * A status is sent at once when what is served changes, and every second; the
 * record is proposed at start and only where it differs. */
#include "base/log.h"
#include "base/time.h"
#include "base/unpack.h"
#include "node/control/api/admin.h"
#include "node/control/core/control_internal.h"
#include "node/control/doctor/findings.h"
#include "node/control/events/webhook.h"
#include "node/control/publish/listener_status.h"
#include "node/control/core/restart.h"
#include "node/control/traffic/limit_status.h"
#include "node/control/traffic/steering.h"
#include "raft/fsm/command.h"
#include "raft/transport/hello.h"

#include <stdio.h>

/* ---- readiness ---- */

static bool fenced(const struct control *control)
{
    int fence = control->options.fence;

    if (fence == CONTROL_FENCE_CLUSTER) {
        const struct cluster_spec *cluster =
            control->visible == NULL ? NULL : catalog_cluster(&control->visible->catalog);
        fence = cluster != NULL && cluster->fence == FENCE_MINORITY ? CONTROL_FENCE_MINORITY
                                                                    : CONTROL_FENCE_NONE;
    }
    return fence == CONTROL_FENCE_MINORITY && control_leader(control) == 0 &&
           !restart_suspends_fence(control);
}

static void reason(struct buffer *why, const char *format, unsigned n)
{
    if (why == NULL)
        return;
    buffer_printf(why, "%s%s", why->size == 0 ? "" : "\n", "");
    if (n != 0)
        buffer_printf(why, "%u ", n);
    buffer_append_slice(why, slice_from_string(format));
}

/* The records are known up to past this node's own, and it is not among them; or the others
 * say so, where the entry that removed it did not come to be applied here. */
static bool was_removed(const struct control *control)
{
    if (control->view != NULL && control->view->is_removed)
        return true;
    return control->nodes.count != 0 && control_self(control) == NULL &&
           control->nodes.state.applied >= control->options.identity.node_id;
}

bool control_is_ready(const struct control *control, struct buffer *why)
{
    const unsigned failed = listeners_blocking_readiness(control);
    bool ready = true;

    if (control->is_draining) {
        reason(why, "draining", 0);
        ready = false;
    }
    if (control->leave.is_on) {
        reason(why, "drained until gwctl undrain", 0);
        ready = false;
    }
    if (control->nodes.state.applied == 0 ||
        !(control->publish.is_served || restart_keeps_serving(control))) {
        reason(why, "no configuration loaded", 0);
        ready = false;
    }
    if (failed != 0) {
        reason(why, failed == 1 ? "listener failed" : "listeners failed", failed);
        ready = false;
    }
    if (was_removed(control)) {
        reason(why, "removed from the cluster", 0);
        ready = false;
    }
    if (member_problems_unready(control) != NULL) {
        reason(why, member_problems_unready(control), 0);
        ready = false;
    }
    if (fenced(control)) {
        reason(why, "no quorum, and fence is minority", 0);
        ready = false;
    }
    return ready;
}

bool node_status_awaits_first_contact(const struct control *control)
{
    return control->nodes.count == 0 && control_leader(control) == 0 &&
           control->options.identity.node_id != 1; /* the founder */
}

void node_status_warn_no_contact(const struct control *control, uint64_t age_ms)
{
    if (age_ms / 1000 % 60 != 5 || !node_status_awaits_first_contact(control))
        return;
    log_event(LOG_WARN, "control", "no member has connected to the advertised address yet",
              LOG_STR("advertise", control->options.peer_advertise),
              LOG_STR("listen", control->options.peer_listen),
              LOG_STR("next", "check that the cluster has a leader, and that the "
                              "advertised address leads to the listen address"));
}

/* ---- what this node tells the others ---- */

/* A view is at most a second old, so while there is a leader its own time counts. */
uint64_t control_lag_ms(const struct control *control)
{
    const struct member_view *view = control->view;
    uint64_t now_ms = control_now_ms(control);

    if (view == NULL)
        return now_ms - control->started_ms;
    if (control_is_leader(control))
        return 0;
    uint64_t heard_ms = view->replica.leader_heard_ms;
    uint64_t until_ms = view->replica.leader != 0 ? view->at_ms : now_ms;
    if (heard_ms == 0)
        heard_ms = control->started_ms;
    return until_ms > heard_ms ? until_ms - heard_ms : 0;
}

void node_status_count(const struct control *control, uint64_t *ret_answered,
                       uint64_t *ret_failed, uint64_t *ret_probes)
{
    /* The health thread's own cell: the same name and shard give the same one. */
    const struct metric_cell *probes =
        metrics_counter(control->options.metrics, "gw_breaker_probes_total",
                        "Single calls and checks to upstreams that are kept away.",
                        (struct slice){NULL, 0}, -1);

    *ret_answered = *ret_failed = 0;
    *ret_probes = atomic_load_explicit(&probes->value, memory_order_relaxed);
    for (unsigned i = 0; control->has_side && i < control->side.workers; i++) {
        struct control_load load;
        control->side.load(control->side.owner, i, &load);
        *ret_answered += load.answered;
        *ret_failed += load.failed;
    }
}

void control_status_send(struct control *control)
{
    const struct node_entry *self = control_self(control);
    uint64_t hears[MEMBER_PEERS], answered, failed, probes;
    struct buffer blob;
    char digest[17];

    if (control->member == NULL)
        return;
    snprintf(digest, sizeof digest, "%016llx",
             (unsigned long long)control->nodes.state.digest);
    buffer_init(&blob, 30u << 10); /* a peer accepts 32 KiB */
    pack_map(&blob, 22 + CLOCKS_STATUS_KEYS + STEERING_KEYS + RESOLVER_KEYS + CORDON_KEYS +
                        LISTENER_STATUS_KEYS + LIMIT_STATUS_KEYS +
                        MEMBER_PROBLEMS_STATUS_KEYS + MAP_SPACE_STATUS_KEYS +
                        FINDINGS_STATUS_KEYS);
    node_status_count(control, &answered, &failed, &probes);
    pack_text(&blob, SLICE("answered"));
    pack_u64(&blob, answered);
    pack_text(&blob, SLICE("failed"));
    pack_u64(&blob, failed);
    pack_text(&blob, SLICE("probes"));
    pack_u64(&blob, probes);
    pack_text(&blob, SLICE("name"));
    pack_text(&blob, slice_from_string(control->options.identity.name));
    pack_text(&blob, SLICE("region"));
    pack_text(&blob, slice_from_string(control->region));
    pack_text(&blob, SLICE("zone"));
    pack_text(&blob, slice_from_string(control->zone));
    pack_text(&blob, SLICE("peer"));
    pack_text(&blob, slice_from_string(self == NULL ? "" : self->peer));
    pack_text(&blob, SLICE("admin"));
    pack_text(&blob, slice_from_string(self == NULL ? "" : self->admin));
    pack_text(&blob, SLICE("version"));
    pack_text(&blob, SLICE(CONTROL_VERSION));
    pack_text(&blob, SLICE("protocol"));
    pack_u64(&blob, PEER_PROTOCOL);
    pack_text(&blob, SLICE("format"));
    pack_u64(&blob, format_spoken);
    pack_text(&blob, SLICE("served"));
    pack_u64(&blob, control->publish.is_served ? control->publish.served : 0);
    pack_text(&blob, SLICE("visible"));
    pack_u64(&blob, control->nodes.state.applied);
    pack_text(&blob, SLICE("digest"));
    pack_text(&blob, slice_from_string(digest));
    pack_text(&blob, SLICE("ready"));
    pack_bool(&blob, control_is_ready(control, NULL));
    pack_text(&blob, SLICE("halted"));
    pack_bool(&blob, control->is_halted);
    pack_text(&blob, SLICE("low"));
    pack_bool(&blob, control->disk.is_low);
    pack_text(&blob, SLICE("quarantined"));
    pack_bool(&blob, control->divergence.is_quarantined);
    pack_text(&blob, SLICE("hears"));
    unsigned heard = members_heard(control, hears);
    pack_array(&blob, heard);
    for (unsigned i = 0; i < heard; i++)
        pack_u64(&blob, hears[i]);
    member_problems_pack(control, &blob);
    map_space_pack(control, &blob);
    clocks_pack(&blob);
    steering_pack(control, &blob);
    autoscale_pack(control, &blob);
    cordon_pack(control, &blob);
    resolver_pack(control, &blob);
    expiry_pack(control, &blob);
    listener_status_pack(control, &blob);
    limit_status_pack(control, &blob);
    webhooks_pack(control->webhooks, &blob);
    findings_pack(control, &blob);
    if (!blob.failed)
        member_status_set(control->member, buffer_slice(&blob));
    buffer_deinit(&blob);
}

/* ---- this node's record follows gwd.yaml ---- */

static void record_told(struct control_call *call)
{
    struct control *control = call->control;
    enum result result = call->member.result;
    struct wire wire;
    size_t count;
    uint64_t word;

    control->is_telling = false;
    if (result == GW_OK && call->member.type == MEMBER_FORWARD) {
        wire_init(&wire, buffer_slice(&call->member.reply));
        result = wire_read_array(&wire, &count) && wire_read_u64(&wire, &word) &&
                         word < GW_RESULT_COUNT
                     ? (enum result)word
                     : GW_MALFORMED;
    }
    if (result == GW_OK || result == GW_INVALID)
        control->has_told_record = true; /* refused for good, or done */
    if (result == GW_INVALID)
        log_event(LOG_ERROR, "control", "the cluster refuses this node's place",
                  LOG_STR("region", control->region));
    control_call_free(call);
}

static bool differs(const char *have, const char *want)
{
    return want != NULL && want[0] != '\0' && strcmp(have, want) != 0;
}

void node_status_notice_removal(struct control *control)
{
    if (was_removed(control) && !control->is_removed)
        log_event(LOG_ERROR, "control", "this node was removed from the cluster",
                  LOG_STR("effect", "traffic is served as last configured, readyz fails"),
                  LOG_STR("next", "stop it; to come back, empty its data directory and "
                                  "gwctl cluster join"));
    control->is_removed = was_removed(control);
}

void node_status_tell_record(struct control *control)
{
    const struct node_entry *self = control_self(control);
    struct buffer payload;

    if (self == NULL || control->has_told_record || control->is_telling ||
        control_leader(control) == 0)
        return;
    if (!differs(self->region, control->region) && !differs(self->zone, control->zone) &&
        !differs(self->peer, control->options.peer_advertise) &&
        !differs(self->admin, control->options.admin_advertise) &&
        !differs(self->version, CONTROL_VERSION)) {
        control->has_told_record = true;
        return;
    }
    const char *peer = control->options.peer_advertise;
    const char *admin = control->options.admin_advertise;
    /* No role: it keeps the one it has. That is the admins' to change. */
    const struct node_record record = {
        .id = self->id,
        .name = slice_from_string(self->name),
        .region = slice_from_string(control->region),
        .zone = slice_from_string(control->zone),
        .peer = slice_from_string(peer != NULL && peer[0] != '\0' ? peer : self->peer),
        .admin = slice_from_string(admin != NULL && admin[0] != '\0' ? admin : self->admin),
        .version = SLICE(CONTROL_VERSION),
        .joined_ms = self->joined_ms};

    buffer_init(&payload, 0);
    if (control_is_leader(control)) {
        const struct command_header header = {.number = COMMAND_NODE_UPDATE,
                                              .wall_ms = time_wall_ms(),
                                              .actor = slice_from_string(self->name)};
        if (node_update_encode(&payload, &header, &record))
            control->is_telling = control_call(
                control, MEMBER_PROPOSE, buffer_slice(&payload), 0, 0, record_told, NULL);
    } else {
        buffer_append_byte(&payload, 'N');
        node_record_pack(&payload, &record);
        control->is_telling = control_call(control, MEMBER_FORWARD, buffer_slice(&payload),
                                           0, 0, record_told, NULL);
    }
    buffer_deinit(&payload);
}
