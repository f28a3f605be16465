/* Metrics of the control plane. They are updated when they are read, so they cost nothing
 * between scrapes. Names follow the Prometheus conventions, and states are labels with the
 * value 0 or 1. */
#include "node/control/inspect/gauges.h"

#include "base/dir.h"
#include "base/log_queue.h"
#include "base/time.h"
#include "node/control/cluster/clocks.h"
#include "node/control/config/proposer_env.h"
#include "node/control/config/watch.h"
#include "node/control/core/node_status.h"
#include "node/control/core/request.h"
#include "node/control/discovery/discover.h"
#include "node/control/discovery/dns_lookup_round.h"
#include "node/control/discovery/dns_select.h"
#include "node/control/drill/faults.h"
#include "node/control/events/webhook.h"
#include "node/control/inspect/dashboard.h"
#include "node/control/inspect/status_stream.h"
#include "node/control/inspect/traces.h"
#include "node/control/keys/cert_renew.h"
#include "node/control/keys/expiry.h"
#include "node/control/publish/listeners.h"
#include "node/control/publish/publish.h"
#include "node/control/storage/backup.h"
#include "node/control/storage/backup_schedule.h"
#include "node/control/storage/disk.h"
#include "node/control/traffic/anomalies.h"
#include "node/control/traffic/autoscale.h"
#include "node/control/traffic/bans.h"
#include "node/control/traffic/region.h"
#include "node/control/traffic/steering.h"
#include "node/policy/ban_set.h"
#include "node/policy/limits/failure_table.h"
#include "node/steer/headroom.h"
#include "resilience/traffic/region.h"

#include <dirent.h>
#include <stdio.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <unistd.h>

#define CONTROL_SHARD (-1)

static void set(struct control *control, const char *name, const char *help,
                struct slice labels, uint64_t value)
{
    metric_set(metrics_gauge(control->options.metrics, name, help, labels, CONTROL_SHARD),
               value);
}

/* Sets a counter to a total that is kept elsewhere. */
static void total(struct control *control, const char *name, const char *help,
                  struct slice labels, uint64_t value)
{
    metric_set(metrics_counter(control->options.metrics, name, help, labels, CONTROL_SHARD),
               value);
}

static struct slice label(struct buffer *buffer, const char *key, const char *value)
{
    buffer_reset(buffer);
    metric_label(buffer, key, slice_from_string(value));
    return buffer_slice(buffer);
}

static void update_raft(struct control *control)
{
    static const char *const roles[] = {"follower", "candidate", "leader", "halted"};
    const struct member_view *view = control->view;
    const struct slice none = {0};
    struct buffer labels;

    if (view == NULL)
        return;
    const struct replica_view *replica = &view->replica;
    const struct replica_counters *counters = &view->replica_counters;
    buffer_init(&labels, 1024);
    for (unsigned i = 0; i < 4; i++)
        set(control, "gw_raft_role", "Raft role of this node: 1 for the current role.",
            label(&labels, "role", roles[i]), replica->state == (enum replica_state)i);
    set(control, "gw_raft_term", "Current Raft term.", none, replica->term);
    set(control, "gw_raft_leader", "Member ID of the leader, or 0 if none is known.", none,
        replica->leader);
    set(control, "gw_raft_last_index", "Index of the last entry in the Raft log.", none,
        replica->last);
    set(control, "gw_raft_commit_index", "Index of the last committed entry.", none,
        replica->commit);
    set(control, "gw_raft_applied_index",
        "Index of the last entry that is applied and visible to readers.", none,
        replica->visible);
    /* 52 bits, so that a double holds it exactly. Equal at equal applied index. */
    set(control, "gw_state_digest", "Low 52 bits of the digest of the replicated state.",
        none, control->nodes.state.digest & ((1ull << 52) - 1));
    total(control, "gw_raft_elections_total", "Elections started by this node.", none,
          counters->elections);
    total(control, "gw_raft_transfers_total", "Leadership transfers by this node.", none,
          counters->transfers);
    total(control, "gw_raft_proposals_total", "Entries proposed by this node.", none,
          counters->proposals);
    total(control, "gw_raft_messages_received_total", "Raft messages received.", none,
          counters->messages_in);
    total(control, "gw_raft_messages_sent_total", "Raft messages sent.", none,
          counters->messages_out);
    total(control, "gw_raft_messages_gathered_total",
          "Raft messages merged into another message.", none, counters->gathered);
    total(control, "gw_raft_snapshot_taken_total", "Raft snapshots taken.", none,
          counters->snapshots_taken);
    total(control, "gw_raft_compacted_by_bytes_total",
          "Raft snapshots taken because the log exceeded its size in bytes.", none,
          counters->compacted_by_bytes);
    total(control, "gw_raft_dropped_total",
          "Raft messages dropped because too much was in flight or waiting for the disk.",
          none, counters->dropped);
    set(control, "gw_raft_log_entries", "Entries in the Raft log.", none,
        replica->log_entries);
    set(control, "gw_raft_log_bytes",
        "Size of the Raft log, which is kept in memory and on disk.", none,
        replica->log_bytes);
    total(control, "gw_raft_dumps_sent_total",
          "Dumps (full copies of the state) sent to peers.", none, counters->dumps_sent);
    total(control, "gw_raft_dumps_installed_total", "Dumps installed on this node.", none,
          counters->dumps_installed);
    total(control, "gw_raft_dump_pieces_sent_total", "Dump chunks sent.", none,
          counters->dump_pieces_sent);
    total(control, "gw_raft_dump_pieces_received_total", "Dump chunks received.", none,
          counters->dump_pieces_received);
    total(control, "gw_raft_dump_bytes_sent_total", "Bytes of dumps sent.", none,
          counters->dump_bytes_sent);
    total(control, "gw_raft_dump_bytes_received_total", "Bytes of dumps received.", none,
          counters->dump_bytes_received);
    total(control, "gw_raft_dump_resumes_total",
          "Dump transfers resumed from the receiver's position.", none,
          counters->dump_resumes);
    total(control, "gw_raft_dump_aborts_total",
          "Dump transfers aborted, in either direction.", none, counters->dump_aborts);
    total(control, "gw_raft_dumps_damaged_total",
          "Received dumps that failed verification.", none, counters->dumps_damaged);
    total(control, "gw_raft_dumps_refused_total",
          "Dump chunks rejected for lack of disk space.", none, counters->dumps_refused);
    buffer_deinit(&labels);
}

static void update_links(struct control *control)
{
    const struct slice none = {0};

    if (control->view == NULL)
        return;
    const struct member_counters *counters = &control->view->counters;
    total(control, "gw_link_frames_received_total", "Frames received from peers.", none,
          counters->frames_in);
    total(control, "gw_link_frames_sent_total", "Frames sent to peers.", none,
          counters->frames_out);
    total(control, "gw_link_bytes_received_total", "Bytes received from peers.", none,
          counters->bytes_in);
    total(control, "gw_link_bytes_sent_total", "Bytes sent to peers.", none,
          counters->bytes_out);
    total(control, "gw_link_malformed_total",
          "Peer connections closed because of a malformed message.", none,
          counters->malformed);
    total(control, "gw_link_opened_total", "Peer connections opened.", none,
          counters->links_opened);
    total(control, "gw_link_refused_total", "Peer connections rejected.", none,
          counters->links_refused);
    total(control, "gw_link_dropped_total",
          "Messages to peers dropped because the send queue was full.", none,
          counters->dropped_over_limit);
    total(control, "gw_link_joins_total", "Join requests received.", none, counters->joins);
    total(control, "gw_joins_refused_total", "Join requests that this node rejected.", none,
          control->joins_refused);
}

static unsigned count_descriptors(void)
{
    struct stat status;
    unsigned count = 0;

    /* Works since Linux 6.2. Listing the descriptors takes 1 ms per one or two thousand. */
    if (stat("/proc/self/fd", &status) == 0 && status.st_size > 0)
        return (unsigned)status.st_size;
    DIR *dir = dir_open("/proc/self/fd");
    if (dir == NULL)
        return 0;
    while (readdir(dir) != NULL)
        count++;
    closedir(dir);
    return count > 3 ? count - 3 : 0; /* ".", ".." and the directory itself */
}

static uint64_t microseconds(const struct timeval *time)
{
    return (uint64_t)time->tv_sec * 1000000 + (uint64_t)time->tv_usec;
}

static void update_process(struct control *control)
{
    const struct slice none = {0};
    struct rusage usage;
    struct rlimit limit;
    unsigned long pages = 0, resident = 0;
    FILE *file = fopen("/proc/self/statm", "re");

    if (file != NULL) {
        if (fscanf(file, "%lu %lu", &pages, &resident) != 2)
            resident = 0;
        fclose(file);
    }
    set(control, "process_resident_memory_bytes", "Resident memory size in bytes.", none,
        (uint64_t)resident * (uint64_t)sysconf(_SC_PAGESIZE));
    set(control, "process_open_fds", "Number of open file descriptors.", none,
        count_descriptors());
    if (getrlimit(RLIMIT_NOFILE, &limit) == 0)
        set(control, "process_max_fds", "Maximum number of open file descriptors.", none,
            limit.rlim_cur);
    if (getrusage(RUSAGE_SELF, &usage) == 0)
        metric_set(
            metrics_counter_seconds(control->options.metrics, "process_cpu_seconds_total",
                                    "Total user and system CPU time.", none, CONTROL_SHARD),
            microseconds(&usage.ru_utime) + microseconds(&usage.ru_stime));
    set(control, "process_start_time_seconds", "Start time since the epoch.", none,
        (time_wall_ms() - (control_now_ms(control) - control->started_ms)) / 1000);
}

static void update_store(struct control *control)
{
    const struct slice none = {0};
    struct env_usage usage = {0};

    env_usage(control->env, &usage);
    set(control, "gw_lmdb_used_bytes", "Bytes in use in the LMDB database.", none,
        usage.used_bytes);
    set(control, "gw_lmdb_map_size_bytes", "Maximum size of the LMDB database.", none,
        usage.map_bytes);
    set(control, "gw_disk_free_bytes", "Free space on the data directory's file system.",
        none, usage.free_disk_bytes);
    set(control, "gw_disk_low",
        "1 while free disk space is below store.minFree. The node then avoids leadership.",
        none, control->is_disk_low);
    total(control, "gw_disk_low_refused_total",
          "Proposals rejected because the leader is low on disk space.", none,
          disk_state(control)->refused);
    total(control, "gw_member_returns_total",
          "Times that the Raft member recovered from a full disk.", none,
          disk_state(control)->returns);
}

static void update_backups(struct control *control)
{
    const struct slice none = {0};
    const struct backup_schedule_counts *counts;
    struct buffer labels;

    set(control, "gw_snapshots_streaming",
        "Snapshots that are being downloaded through the admin API.", none,
        backup_stream_count(control));
    if (control->schedule == NULL)
        return;
    counts = backup_schedule_counts(control->schedule);
    buffer_init(&labels, 256);
    total(control, "gw_backups_total", "Scheduled backups, by result.",
          label(&labels, "result", "ok"), counts->done);
    total(control, "gw_backups_total", "Scheduled backups, by result.",
          label(&labels, "result", "failed"), counts->failed);
    buffer_deinit(&labels);
    set(control, "gw_backup_last_success_timestamp_seconds",
        "Unix time of the last successful backup, or 0 if there was none since the start.",
        none, counts->last_ms / 1000);
    set(control, "gw_backup_last_size_bytes", "Size of the last successful backup.", none,
        counts->last_bytes);
}

static void update_credentials(struct control *control)
{
    const struct slice none = {0};
    const struct cert_renew_counts *counts;
    struct buffer labels;
    uint64_t from_ms, until_ms;

    if (control->credentials == NULL || control->cert_renew == NULL)
        return;
    counts = cert_renew_counts(control->cert_renew);
    certificate_validity(credentials_certificate(control->credentials), &from_ms,
                         &until_ms);
    set(control, "gw_node_certificate_expiry_timestamp_seconds",
        "Unix time at which this node's certificate expires.", none, until_ms / 1000);
    buffer_init(&labels, 256);
    total(control, "gw_node_certificate_renewals_total",
          "Renewals of this node's certificate, by result.", label(&labels, "result", "ok"),
          counts->renewed);
    total(control, "gw_node_certificate_renewals_total",
          "Renewals of this node's certificate, by result.",
          label(&labels, "result", "failed"), counts->failed);
    buffer_deinit(&labels);
}

static void update_divergence(struct control *control)
{
    const struct divergence *divergence = &control->divergence;
    const struct slice none = {0};

    set(control, "gw_member_quarantined",
        "1 while this node's state differs from the majority's. It then rejects writes and "
        "does not lead.",
        none, divergence->is_quarantined);
    set(control, "gw_state_split",
        "1 while members' states differ and no majority of the voters agrees.", none,
        divergence->is_split);
    set(control, "gw_apply_lagging",
        "1 while an entry committed over 5 s ago is not visible on this node.", none,
        divergence->is_lagging);
    total(control, "gw_admin_quarantined_total",
          "Admin API requests rejected because this node is quarantined.", none,
          control->quarantine_refused);
}

static void update_watches(struct control *control)
{
    const struct watches *watches = watch_state(control);
    const struct slice none = {0};

    set(control, "gw_watches", "Open watches.", none, watches->count);
    set(control, "gw_watch_held_bytes", "Bytes of changes buffered for watches.", none,
        watches->bytes);
    total(control, "gw_watches_begun_total", "Watches started.", none, watches->begun);
    total(control, "gw_watches_refused_total",
          "Watches rejected because too many were open.", none, watches->refused);
    total(control, "gw_watches_cut_total",
          "Watches closed because the client stopped reading.", none, watches->cut);
    total(control, "gw_watches_compacted_total",
          "Watches ended because their next revision was already compacted.", none,
          watches->compacted);
}

static void update_dashboard(struct control *control)
{
    const struct slice none = {0};

    set(control, "gw_live_streams", "Open streams of /v1/live.", none,
        status_stream_state(control)->count);
    total(control, "gw_live_streams_refused_total",
          "Streams of /v1/live rejected because too many were open.", none,
          status_stream_state(control)->refused);
    total(control, "gw_live_streams_cut_total",
          "Streams of /v1/live closed because the client stopped reading.", none,
          status_stream_state(control)->cut);
    total(control, "gw_dashboard_logins_total", "Successful dashboard logins.", none,
          dashboard_state(control)->begun);
    total(control, "gw_dashboard_logins_refused_total",
          "Dashboard logins rejected because the code was invalid.", none,
          dashboard_state(control)->refused);
}

static void update_faults(struct control *control)
{
    struct buffer labels;

    buffer_init(&labels, 256);
    for (int kind = 1; kind < FAULT_KINDS; kind++)
        set(control, "gw_faults_armed",
            "Fault points that drills have armed on this node. The fault section of a "
            "Route or Policy is not counted.",
            label(&labels, "kind", fault_kind_name((enum fault_kind)kind)),
            faults_armed(&faults_state(control)->faults, (enum fault_kind)kind));
    buffer_deinit(&labels);
}

static void update_discovery(struct control *control)
{
    const struct slice none = {0};
    struct buffer labels;

    if (control->discover == NULL)
        return;
    const struct discover_counts *counts = discover_counts(control->discover);
    buffer_init(&labels, 256);
    for (int i = 0; i < DISCOVER_RESULTS; i++)
        total(control, "gw_dns_lookups_total", "DNS lookups for Services, by result.",
              label(&labels, "result", discover_result_names[i]), counts->lookups[i]);
    buffer_deinit(&labels);
    set(control, "gw_dns_names", "DNS names of Services that are being resolved.", none,
        counts->names);
    set(control, "gw_dns_endpoints", "Addresses that the DNS names of Services resolve to.",
        none, counts->endpoints);
    set(control, "gw_dns_own_names",
        "DNS names for which this node uses its own result instead of the replicated one.",
        none, counts->alone);
    set(control, "gw_dns_index", "Log index of the latest replicated DNS result.", none,
        counts->index);
    set(control, "gw_dns_resolver", "1 if this node resolves DNS names for its region.",
        none, discover_role(control->discover) == DISCOVER_RESOLVES);
    total(control, "gw_dns_changes_total",
          "Times that the addresses of a DNS name changed.", none, counts->changes);
    total(control, "gw_dns_dropped_total",
          "Addresses and SRV targets ignored because they exceeded the limit of 64.", none,
          counts->addresses_dropped);
    set(control, "gw_dns_names_refused", "Names not looked up for lack of memory.", none,
        counts->names_refused);
}

static void update_webhooks(struct control *control)
{
    const struct webhook_counts *counts = webhooks_counts(control->webhooks);
    const struct slice none = {0};

    total(control, "gw_webhook_events_sent_total", "Events delivered to Webhook receivers.",
          none, counts->sent);
    total(control, "gw_webhook_retries_total", "Retries of Webhook deliveries.", none,
          counts->retried);
    total(control, "gw_webhook_events_dropped_total",
          "Events never delivered to a Webhook receiver, because delivery failed or the "
          "event expired.",
          none, counts->dropped);
}

static void update_traces(struct control *control)
{
    static const char name[] = "gw_trace_spans_total",
                      help[] = "Trace spans, by result: sent, refused by the collector, or "
                               "dropped because a buffer was full.";
    const struct traces_counts *counts = traces_counts(control->traces);
    struct buffer labels;

    buffer_init(&labels, 64);
    total(control, name, help, label(&labels, "result", "sent"), counts->sent);
    total(control, name, help, label(&labels, "result", "refused"), counts->refused);
    total(control, name, help, label(&labels, "result", "dropped"), counts->dropped);
    set(control, "gw_trace_spans_waiting", "Spans waiting to be sent to the collector.",
        (struct slice){0}, counts->waiting);
    buffer_deinit(&labels);
}

static void add_reading(void *owner, const struct metric_reading *reading)
{
    *(uint64_t *)owner += reading->value;
}

static void update_dropped(struct control *control)
{
    static const char name[] = "gw_telemetry_dropped_total",
                      help[] = "Log lines, spans and events that never reached their sink: "
                               "log, access_log, traces or webhooks.";
    const struct traces_counts *spans = traces_counts(control->traces);
    uint64_t lines = 0;

    metrics_each(control->options.metrics, "gw_access_log_lost_lines_total", add_reading,
                 &lines);
    total(control, name, help, SLICE("sink=\"access_log\""), lines);
    total(control, name, help, SLICE("sink=\"log\""), log_queue_dropped());
    total(control, name, help, SLICE("sink=\"traces\""), spans->dropped + spans->refused);
    total(control, name, help, SLICE("sink=\"webhooks\""),
          webhooks_counts(control->webhooks)->dropped);
}

static void update_bans(struct control *control)
{
    static const char
        name[] = "gw_bans",
        help[] =
            "Addresses and networks that are banned, by the cluster or only by this node.";
    const struct ban_state *state = ban_state(control);
    struct failure_table *failures = control->has_side ? control->side.failures : NULL;
    const struct slice none = {0};
    struct buffer labels;

    buffer_init(&labels, 64);
    set(control, name, help, label(&labels, "by", "cluster"),
        state->cluster == NULL ? 0 : state->cluster->count);
    set(control, name, help, label(&labels, "by", "node"), state->local_count);
    buffer_deinit(&labels);
    total(control, "gw_banned_total", "Bans that this node imposed.", none,
          state->local_total);
    if (failures == NULL)
        return;
    total(control, "gw_ban_clients_forgotten_total",
          "Clients evicted from the table of failure counts because it was full.", none,
          atomic_load_explicit(&failures->forgotten, memory_order_relaxed));
    total(control, "gw_bans_dropped_total",
          "Bans not enforced because there were too many at once.", none,
          state->dropped + atomic_load_explicit(&failures->lost, memory_order_relaxed) +
              (state->reports == NULL ? 0 : state->reports->forgotten));
}

static void update_anomalies(struct control *control)
{
    const struct slice none = {0};

    total(control, "gw_anomalies_total",
          "Traffic anomalies of routes or clients that this node detected.", none,
          anomaly_state(control)->found);
    total(control, "gw_anomalies_dropped_total",
          "Detected anomalies that did not reach a leader.", none,
          anomaly_state(control)->dropped);
    set(control, "gw_anomaly_routes",
        "Routes for which this node has learned a traffic baseline.", none,
        anomaly_state(control)->learnt);
}

static void update_autoscale(struct control *control)
{
    const struct slice none = {0};
    struct load_report load;
    struct buffer labels;

    buffer_init(&labels, 256);
    for (uint32_t i = 0; i < autoscale_state(control)->count; i++)
        set(control, "gw_desired_nodes",
            "Number of nodes that a region needs for its load.",
            label(&labels, "region", autoscale_state(control)->items[i].name),
            autoscale_state(control)->items[i].autoscale.desired);
    buffer_deinit(&labels);
    steering_load(control, &load);
    set(control, "gw_busy_percent", "Load of this node. At 100 it starts to shed requests.",
        none, load.busy / 100);
}

static void update_lag(struct control *control)
{
    static const char name[] = "gw_event_loop_lag_seconds";

    metrics_hide(control->options.metrics, name); /* there may be fewer workers now */
    for (unsigned i = 0; control->has_side && i < control->side.workers; i++) {
        struct control_load load;
        char labels[32];
        control->side.load(control->side.owner, i, &load);
        snprintf(labels, sizeof labels, "worker=\"%u\"", i);
        metric_set(metrics_gauge_seconds(control->options.metrics, name,
                                         "Lag of a worker's event loop in the last second.",
                                         slice_from_string(labels), CONTROL_SHARD),
                   load.lag_ms * 1000);
    }
}

static void update_steering(struct control *control)
{
    static const char *const transports[] = {"udp", "tcp"};
    const struct steering_counts steering = steering_counts(control);
    const struct responder_counts *counts = steering.responder;
    const struct slice none = {0};
    struct buffer labels;

    set(control, "gw_entry_weight",
        "Share of its normal traffic that this node can take, from 0 to 100.", none,
        steering_weight(control));
    if (counts == NULL)
        return;
    set(control, "gw_entry_nodes", "Entry nodes: the nodes that clients can be steered to.",
        none, steering.nodes);
    set(control, "gw_entry_nodes_healthy", "Entry nodes that are reachable and ready.",
        none, steering.healthy);
    buffer_init(&labels, 256);
    for (int tcp = 0; tcp < 2; tcp++) {
        for (int i = 0; i < ZONE_RESULTS; i++) {
            label(&labels, "transport", transports[tcp]);
            metric_label(&labels, "result", slice_from_string(zone_result_names[i]));
            total(control, "gw_entry_dns_answers_total",
                  "Queries to the DNS responder, by transport and result.",
                  buffer_slice(&labels), counts->answers[tcp][i]);
        }
    }
    buffer_deinit(&labels);
    total(control, "gw_entry_dns_limited_total",
          "DNS queries dropped because their network exceeded its rate limit.", none,
          counts->limited);
    total(control, "gw_entry_dns_shortened_total",
          "DNS queries over their network's rate limit that got a truncated response, to "
          "force TCP.",
          none, counts->shortened);
    total(control, "gw_entry_dns_unsent_total",
          "DNS responses that could not be written to the socket.", none, counts->unsent);
    total(control, "gw_entry_connections_total",
          "TCP connections to the DNS responder and the agent check port.", none,
          counts->connections);
    total(control, "gw_entry_connections_evicted_total",
          "TCP connections to the DNS responder and the agent check port that were closed "
          "to admit newer ones.",
          none, counts->evicted);
    total(control, "gw_entry_agent_checks_total", "Agent checks by load balancers.", none,
          counts->agent_checks);
}

static void update_regions(struct control *control)
{
    static const enum region_phase phases[] = {REGION_ACTIVE, REGION_DRAINING,
                                               REGION_EVACUATED, REGION_RECOVERING};
    struct slice names[REGIONS_MAX], none = {0};
    uint32_t count = region_names(control, names);
    struct buffer labels;

    buffer_init(&labels, 256);
    for (uint32_t i = 0; i < count; i++) {
        enum region_phase phase = regions_phase(&region_state(control)->decided, names[i]);
        for (unsigned k = 0; k < 4; k++) {
            buffer_reset(&labels);
            metric_label(&labels, "region", names[i]);
            metric_label(&labels, "state", slice_from_string(region_phase_name(phases[k])));
            set(control, "gw_region_state", "State of a region: 1 for the current state.",
                buffer_slice(&labels), phase == phases[k]);
        }
    }
    buffer_deinit(&labels);
    total(control, "gw_region_changes_total", "Changes of a region's state.", none,
          region_state(control)->changes);
}

void gauges_update(struct control *control)
{
    const struct slice none = {0};
    const struct publish *publish = publish_state(control);
    unsigned failed = 0;
    struct buffer labels;

    for (size_t i = 0; i < publish->listener_count; i++)
        failed += publish->listeners[i].state == LISTENER_FAILED;
    set(control, "gw_config_revision", "Configuration revision that all workers serve.",
        none, control->served_revision);
    set(control, "gw_config_visible_revision",
        "Latest committed configuration revision that this node knows.", none,
        control->visible_revision);
    total(control, "gw_config_compiles_deferred_total",
          "Compilations deferred so that several revisions are compiled together.", none,
          publish->skipped);
    total(control, "gw_config_compile_failures_total", "Revisions that failed to compile.",
          none, publish->failures);
    set(control, "gw_listeners_failed", "Listeners that could not be opened.", none,
        failed);
    set(control, "gw_ready", "1 while /readyz reports that the node is ready.", none,
        control_is_ready(control, NULL));
    total(control, "gw_admin_requests_total", "Requests to the admin API.", none,
          control->requests_total);
    total(control, "gw_admin_requests_refused_total",
          "Admin API requests rejected for lack of authentication, permission or capacity.",
          none, control->requests_refused);
    total(control, "gw_admin_tokens_wrong_total",
          "Admin API requests with an unknown or no longer valid token.", none,
          control->login_throttle.wrong_total);
    total(
        control, "gw_admin_tokens_limited_total",
        "Admin API requests throttled because their address sent too many invalid tokens.",
        none, control->login_throttle.limited_total);
    total(control, "gw_admin_writes_total", "Admin API writes completed.", none,
          control->writes_total);
    total(control, "gw_admin_forwards_total", "Admin API requests forwarded to the leader.",
          none, control->forwards_total);
    total(control, "gw_admin_rechecks_total",
          "Writes validated again because the configuration changed during validation.",
          none, proposer_of(control)->counters_again);
    buffer_init(&labels, 256);
    set(control, "gw_build_info", "Always 1. The label has the version of gwd.",
        label(&labels, "version", CONTROL_VERSION), 1);
    buffer_deinit(&labels);
    update_raft(control);
    update_links(control);
    members_gauges(control);
    clocks_gauges(control);
    update_process(control);
    update_store(control);
    update_backups(control);
    update_credentials(control);
    update_watches(control);
    update_dashboard(control);
    update_divergence(control);
    update_faults(control);
    update_discovery(control);
    expiry_gauges(control);
    update_lag(control);
    update_steering(control);
    update_regions(control);
    update_autoscale(control);
    update_bans(control);
    update_anomalies(control);
    update_webhooks(control);
    update_traces(control);
    update_dropped(control);
}
