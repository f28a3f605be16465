/* Metrics about the members, as this node sees them: how many there are of which kind, and
 * how far each of the others is behind. */
#include "node/control/cluster/members.h"
#include "node/control/core/request.h"
#include "node/control/inspect/gauges.h"

#include <string.h>

#define CONTROL_SHARD (-1)
#define LAG           "gw_raft_peer_lag_entries"
#define CONTACT       "gw_raft_peer_last_contact_seconds"

static void count_kinds(struct control *control, const struct member_list *list,
                        struct buffer *labels)
{
    static const char *const roles[] = {"voter", "standby", "witness"};
    static const char *const states[] = {"leader", "follower", "unreachable", "halted"};

    for (size_t r = 0; r < sizeof roles / sizeof roles[0]; r++) {
        for (size_t s = 0; s < sizeof states / sizeof states[0]; s++) {
            uint64_t count = 0;
            for (size_t i = 0; i < list->count; i++)
                count += strcmp(list->lines[i].role, roles[r]) == 0 &&
                         strcmp(list->lines[i].state, states[s]) == 0;
            buffer_reset(labels);
            metric_label(labels, "role", slice_from_string(roles[r]));
            metric_label(labels, "state", slice_from_string(states[s]));
            metric_set(
                metrics_gauge(control->options.metrics, "gw_members",
                              "Cluster members by role and state, as this node sees them.",
                              buffer_slice(labels), CONTROL_SHARD),
                count);
        }
    }
}

static void tell_distance(struct control *control, const struct member_line *line,
                          struct buffer *labels)
{
    struct metrics *metrics = control->options.metrics;

    buffer_reset(labels);
    metric_label(labels, "peer", slice_from_string(line->node->name));
    if (line->has_status)
        metric_set(metrics_gauge(
                       metrics, LAG,
                       "Log entries that a peer is behind, according to its last report.",
                       buffer_slice(labels), CONTROL_SHARD),
                   line->lag);
    if (line->was_seen)
        metric_set(metrics_gauge_seconds(metrics, CONTACT,
                                         "Time since the last message from a peer.",
                                         buffer_slice(labels), CONTROL_SHARD),
                   line->seen_ms * 1000);
}

void members_gauges(struct control *control)
{
    struct member_list list;
    struct buffer labels;

    members_gather(control, &list);
    buffer_init(&labels, 1024);
    count_kinds(control, &list, &labels);
    metrics_hide(control->options.metrics, LAG); /* removed members have no series */
    metrics_hide(control->options.metrics, CONTACT);
    for (size_t i = 0; i < list.count; i++)
        if (list.lines[i].node != NULL &&
            list.lines[i].id != control->options.identity.node_id)
            tell_distance(control, &list.lines[i], &labels);
    buffer_deinit(&labels);
    metric_set(metrics_gauge(control->options.metrics, "gw_member_halted",
                             "1 if the Raft member halted after a log error. The node "
                             "serves traffic but does not vote.",
                             (struct slice){0}, CONTROL_SHARD),
               control->is_halted);
    metric_set(metrics_counter(control->options.metrics, "gw_raft_leader_changes_total",
                               "Leader changes seen by this node.", (struct slice){0},
                               CONTROL_SHARD),
               control->leader_changes);
}

static void observe(void *owner, uint64_t us)
{
    metric_observe_us(owner, us);
}

static struct member_stopwatch members_stopwatch(struct control *control)
{
    struct metric_histogram *histogram =
        metrics_histogram(control->options.metrics, "gw_raft_apply_duration_seconds",
                          "Time to apply one committed entry, excluding the disk sync.",
                          (struct slice){0}, CONTROL_SHARD);

    return (struct member_stopwatch){observe, histogram};
}

static enum result configure_member(struct control *control, struct member_options *options,
                                    struct error *err)
{
    (void)err;
    options->applying = members_stopwatch(control);
    return GW_OK;
}

static struct control_module member_gauges_module = {
    .name = "member_gauges",
    .configure_member = configure_member,
};
CONTROL_MODULE(member_gauges_module);
