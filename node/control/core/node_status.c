#include "node/control/core/node_status.h"

#include "base/log.h"
#include "base/unpack.h"
#include "node/control/core/hot_restart_state.h"
#include "raft/transport/hello.h"

#include <stdio.h>

#define CORE_STATUS_KEYS 18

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
           !hot_restart_state_suspends_fence(control);
}

void control_add_unready_reason(struct buffer *why, const char *reason)
{
    if (why != NULL)
        buffer_printf(why, "%s%s", why->size == 0 ? "" : "\n", reason);
}

bool control_is_ready(const struct control *control, struct buffer *why)
{
    bool ready = true;

    if (control->is_draining) {
        control_add_unready_reason(why, "draining");
        ready = false;
    }
    control_module_each (module) {
        if (module->is_ready != NULL && !module->is_ready(control, why))
            ready = false;
    }
    if (fenced(control)) {
        control_add_unready_reason(why, "no quorum, and fence is minority");
        ready = false;
    }
    return ready;
}

bool node_status_awaits_first_contact(const struct control *control)
{
    return control->nodes.count == 0 && control_leader(control) == 0 &&
           control->options.identity.node_id != 1; /* the founder */
}

/* Logs after 5 s, then every minute. */
static void node_status_warn_no_contact(const struct control *control, uint64_t age_ms)
{
    if (age_ms / 1000 % 60 != 5 || !node_status_awaits_first_contact(control))
        return;
    log_event(LOG_WARN, "control", "no member has connected to the advertised address yet",
              LOG_STR("advertise", control->options.peer_advertise),
              LOG_STR("listen", control->options.peer_listen),
              LOG_STR("next", "check that the cluster has a leader, and that the "
                              "advertised address leads to the listen address"),
              LOG_MESSAGE("this node has joined, but no member has contacted it"));
}

/* ---- this node's status message ---- */

void node_status_count(const struct control *control, uint64_t *ret_answered,
                       uint64_t *ret_failed, uint64_t *ret_probes)
{
    /* The same name and shard return the health thread's own cell. */
    const struct metric_cell *probes = metrics_counter(
        control->options.metrics, "gw_breaker_probes_total",
        "Trial requests and health checks sent to upstreams whose breaker is open.",
        (struct slice){NULL, 0}, -1);

    *ret_answered = *ret_failed = 0;
    *ret_probes = atomic_load_explicit(&probes->value, memory_order_relaxed);
    for (unsigned i = 0; control->has_side && i < control->side.workers; i++) {
        struct control_load load;
        control->side.load(control->side.owner, i, &load);
        *ret_answered += load.responded;
        *ret_failed += load.failed;
    }
}

/* Logs once per series of failures, because the status is built again every second. */
static void send_status(struct member *member, const struct buffer *status)
{
    static bool is_failing; /* control thread only */

    if (!status->failed)
        member_status_set(member, buffer_slice(status));
    else if (!is_failing)
        log_event(LOG_ERROR, "control", "status not updated",
                  LOG_U64("limit_bytes", status->limit),
                  LOG_MESSAGE("this node's status exceeds its size limit or the available "
                              "memory; peers keep the previous status"));
    is_failing = status->failed;
}

void control_status_send(struct control *control)
{
    const struct node_entry *self = control_self(control);
    uint64_t responded, failed, probes;
    size_t key_count = CORE_STATUS_KEYS;
    struct buffer blob;
    char digest[17];

    if (control->member == NULL)
        return;
    snprintf(digest, sizeof digest, "%016llx",
             (unsigned long long)control->nodes.state.digest);
    buffer_init(&blob, 30u << 10); /* a peer accepts 32 KiB */
    control_module_each (module)
        key_count += module->status_keys;
    pack_map(&blob, key_count);
    node_status_count(control, &responded, &failed, &probes);
    pack_text(&blob, SLICE("answered"));
    pack_u64(&blob, responded);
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
    pack_u64(&blob, format_supported);
    pack_text(&blob, SLICE("served"));
    pack_u64(&blob, control->is_serving ? control->served_revision : 0);
    pack_text(&blob, SLICE("visible"));
    pack_u64(&blob, control->nodes.state.applied);
    pack_text(&blob, SLICE("digest"));
    pack_text(&blob, slice_from_string(digest));
    pack_text(&blob, SLICE("ready"));
    pack_bool(&blob, control_is_ready(control, NULL));
    pack_text(&blob, SLICE("halted"));
    pack_bool(&blob, control->is_halted);
    pack_text(&blob, SLICE("low"));
    pack_bool(&blob, control->is_disk_low);
    pack_text(&blob, SLICE("quarantined"));
    pack_bool(&blob, control->divergence.is_quarantined);
    CONTROL_NOTIFY(pack_status, control, &blob);
    send_status(control->member, &blob);
    buffer_deinit(&blob);
}

/* ---- the status of peers ---- */

bool peer_status_find(const struct control *control, uint64_t id, struct slice key,
                      struct unpack_reader *ret_wire)
{
    const struct member_peer *peer = NULL;
    struct slice found;
    size_t count;

    for (unsigned i = 0;
         control->view != NULL && i < control->view->peer_count && peer == NULL; i++)
        if (control->view->peers[i].id == id)
            peer = &control->view->peers[i];
    if (peer == NULL || peer->status.size == 0)
        return false;
    unpack_reader_init(ret_wire, peer->status);
    if (!unpack_read_map(ret_wire, &count))
        return false;
    for (; count > 0 && unpack_read_string(ret_wire, &found); count--) {
        if (slice_equal(found, key))
            return true;
        if (!unpack_skip(ret_wire, NULL))
            return false;
    }
    return false;
}

bool leader_status_find(const struct control *control, struct slice key,
                        struct unpack_reader *ret_wire)
{
    return peer_status_find(control, control_leader(control), key, ret_wire);
}

static void on_tick_1s(struct control *control, uint64_t now_ms)
{
    control_status_send(control);
    node_status_warn_no_contact(control, now_ms - control->started_ms);
}

static struct control_module node_status_module = {
    .name = "node_status",
    .order = ORDER_NODE_STATUS,
    .tick_1s = on_tick_1s,
};
CONTROL_MODULE(node_status_module);
