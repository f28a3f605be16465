/* The fields of Cluster. */
#include "model/kinds/kind_cluster.h"

#include "model/formats/units.h"
#include "model/formats/url_format.h"
#include "model/kinds/kind_type.h"
#include "model/schema/schema_macros.h"

static const char *const profiles[] = {"lan", "wan", NULL};
static const char *const voters[] = {"auto", "1", "3", "5", "7", NULL};
static const char *const fences[] = {"none", "minority", NULL};
static const char *const modes[] = {"auto", "manual", NULL};
static const char *const log_formats[] = {"json", "text", NULL};
static const char *const log_targets[] = {"stdout", "file", NULL};
static const char *const parents[] = {"honour", "ignore", NULL};

static const struct field raft_fields[] = {
    CHOICE(1, struct cluster_raft, profile, "profile", .values = profiles, .initial = "lan",
           .help = "Raft timing. lan: 50ms heartbeat and 300ms election timeout; wan: "
                   "derived from the round-trip time."),
    DURATION(2, struct cluster_raft, heartbeat_ms, "heartbeat", .min = 20, .max = 2000,
             .help = "Heartbeat interval. Overrides the profile."),
    DURATION(3, struct cluster_raft, election_timeout_ms, "electionTimeout", .min = 100,
             .max = 60000,
             .help = "Election timeout, at least 5 heartbeats. Overrides the profile."),
    CHOICE(4, struct cluster_raft, voters, "voters", .values = voters, .initial = "auto",
           .help = "Target number of voters. Nodes with role auto are promoted until it is "
                   "reached."),
    DURATION(5, struct cluster_raft, replace_after_ms, "replaceAfter", .initial = "10s",
             .min = 1000, .max = 86400000,
             .help = "Time after which an unreachable voter is replaced by a standby."),
    END,
};

/* A few late heartbeats must not trigger an election. */
static void check_raft(struct decode *decode, const void *object, const struct value *value)
{
    const struct cluster_raft *raft = object;
    bool is_wan = raft->profile == PROFILE_WAN;
    uint64_t heartbeat = raft->heartbeat_ms != GW_ABSENT ? raft->heartbeat_ms
                         : is_wan                        ? 100
                                                         : 50;

    if (raft->election_timeout_ms != GW_ABSENT && raft->election_timeout_ms < 5 * heartbeat)
        decode_error(decode, value, "electionTimeout", "out_of_bounds",
                     "must be at least 5 heartbeats of %llums",
                     (unsigned long long)heartbeat);
    if (raft->election_timeout_ms == GW_ABSENT && 5 * heartbeat > (is_wan ? 3000u : 300u))
        decode_error(decode, value, "heartbeat", "out_of_bounds",
                     "5 heartbeats are longer than the profile's election timeout; set "
                     "electionTimeout to %llums or more",
                     5ull * heartbeat);
}
SCHEMA(raft_schema, struct cluster_raft, "raft", .fields = raft_fields,
       .check = check_raft);

static const struct field damping_fields[] = {
    NUMBER(1, struct cluster_damping, penalty, "penalty", .initial = "1000", .min = 0,
           .max = 1000000, .help = "Penalty that each evacuation adds to the region."),
    NUMBER(2, struct cluster_damping, suppress, "suppress", .initial = "2000", .min = 0,
           .max = 1000000,
           .help = "Failback is suppressed when the penalty rises above this."),
    NUMBER(3, struct cluster_damping, reuse, "reuse", .initial = "750", .min = 0,
           .max = 1000000,
           .help = "Failback is allowed again when the penalty falls below this."),
    DURATION(4, struct cluster_damping, half_life_ms, "halfLife", .initial = "15m",
             .min = 1000, .max = 604800000,
             .help = "Time in which the penalty decays to half."),
    NUMBER(5, struct cluster_damping, cap, "cap", .initial = "12000", .min = 0,
           .max = 10000000, .help = "Upper limit of the penalty."),
    END,
};
SCHEMA(damping_schema, struct cluster_damping, "damping", .fields = damping_fields);

static const struct field failover_fields[] = {
    CHOICE(1, struct cluster_failover, mode, "mode", .values = modes,
           .help = "Whether a lost region is evacuated automatically (default: auto, but "
                   "manual while the nodes that may vote are in exactly two regions)."),
    DURATION(2, struct cluster_failover, evacuate_after_ms, "evacuateAfter",
             .initial = "15s", .min = 1000, .max = 86400000,
             .help = "How long a region must be lost before it is evacuated."),
    CHOICE(3, struct cluster_failover, failback, "failback", .values = modes,
           .initial = "auto",
           .help = "Whether traffic returns automatically or by an operator's command."),
    DURATION(4, struct cluster_failover, clean_for_ms, "cleanFor", .initial = "300s",
             .min = 0, .max = 604800000,
             .help = "How long a region must be healthy before failback starts."),
    LIST(SHARE, 5, struct cluster_failover, steps, "steps",
         .initial = "[10%, 25%, 50%, 100%]", .min = 1, .max = 10000,
         .help = "Shares of traffic that return to the region at each step of failback; at "
                 "most 8 steps."),
    DURATION(6, struct cluster_failover, step_time_ms, "stepTime", .initial = "60s",
             .min = 1000, .max = 86400000, .help = "Time between failback steps."),
    STRUCT(7, struct cluster_failover, damping, "damping", damping_schema,
           .help = "Flap damping: delays failback to a region that fails repeatedly."),
    END,
};

static void check_failover(struct decode *decode, const void *object,
                           const struct value *value)
{
    const struct cluster_failover *failover = object;

    if (failover->steps.count > 8) /* the most that a Raft log entry holds */
        decode_error(decode, value, "steps", "out_of_bounds", "has more than 8 steps");
}
SCHEMA(failover_schema, struct cluster_failover, "failover", .fields = failover_fields,
       .check = check_failover);

static const struct field relay_fields[] = {
    BOOL(1, struct cluster_relay, enabled, "enabled", .initial = "true",
         .help = "Relay a request, in one hop, through a region that can still reach the "
                 "Service."),
    SHARE(2, struct cluster_relay, spare, "spare", .initial = "30%", .min = 0, .max = 10000,
          .help = "Share of a node's spare capacity that relayed requests may use."),
    END,
};
SCHEMA(relay_schema, struct cluster_relay, "relay", .fields = relay_fields);

static const struct field verdicts_fields[] = {
    DURATION(1, struct cluster_verdicts, evidence_ms, "evidence", .initial = "10s",
             .min = 1000, .max = 600000,
             .help = "How long a node's observations of an upstream count as evidence."),
    DURATION(
        2, struct cluster_verdicts, confirm_ms, "confirm", .initial = "2s", .min = 0,
        .max = 600000,
        .help =
            "A failure vote older than this counts only if that node's check also fails."),
    DURATION(3, struct cluster_verdicts, local_eject_ms, "overlay", .initial = "10s",
             .min = 0, .max = 600000,
             .help = "How long a node acts on its own observations without a cluster "
                     "verdict; with 0s it only votes."),
    RATE(4, struct cluster_verdicts, node_rate, "nodeRate", .initial = "20/1s",
         .help = "Rate at which one node sends batches of up to 64 votes."),
    RATE(5, struct cluster_verdicts, rate, "rate", .initial = "200/1s",
         .help = "Rate at which the cluster commits verdicts."),
    NUMBER(6, struct cluster_verdicts, burst, "burst", .initial = "2000", .min = 1,
           .max = 1000000, .help = "Number of verdicts that may be committed in a burst."),
    SHARE(7, struct cluster_verdicts, region_path, "regionPath", .initial = "20%", .min = 0,
          .max = 10000,
          .help = "If more than this share of Services, and at least 5, are unreachable "
                  "from a region, its egress path counts as broken; 0% disables this."),
    SHARE(8, struct cluster_verdicts, client_share, "clientShare", .initial = "50%",
          .min = 0, .max = 10000,
          .help = "Largest share of the failure evidence that one client can contribute."),
    END,
};
SCHEMA(verdicts_schema, struct cluster_verdicts, "verdicts", .fields = verdicts_fields);

static const struct field quotas_fields[] = {
    DURATION(1, struct cluster_quotas, ownership_ms, "ownership", .initial = "5s",
             .min = 500, .max = 600000,
             .help = "Duration of the lease held by the node that owns a strict limit."),
    DURATION(2, struct cluster_quotas, grant_ms, "grant", .initial = "2s", .min = 100,
             .max = 600000,
             .help = "Duration of the lease on the tokens that an owner grants."),
    END,
};
SCHEMA(quotas_schema, struct cluster_quotas, "quotas", .fields = quotas_fields);

static const struct field proof_fields[] = {
    DURATION(1, struct cluster_proof, interval_ms, "interval", .initial = "10s",
             .min = 1000, .max = 3600000,
             .help = "Interval at which the nodes compare state digests."),
    DURATION(2, struct cluster_proof, lag_warning_ms, "lagWarning", .initial = "5s",
             .min = 100, .max = 3600000,
             .help = "Replication lag at which a node is reported as lagging."),
    END,
};
SCHEMA(proof_schema, struct cluster_proof, "proof", .fields = proof_fields);

static const struct field overload_fields[] = {
    DURATION(1, struct cluster_overload, loop_lag_ms, "loopLag", .initial = "250ms",
             .min = 10, .max = 60000,
             .help = "Event loop lag at which a worker sheds load."),
    SHARE(2, struct cluster_overload, buffer_memory, "bufferMemory", .initial = "25%",
          .min = 1, .max = 10000,
          .help = "Share of the node's memory for connections and buffered data."),
    SHARE(3, struct cluster_overload, keep_alive_off, "keepAliveOff", .initial = "92%",
          .min = 1, .max = 10000,
          .help = "Memory use above which keep-alive is turned off."),
    SHARE(4, struct cluster_overload, reject, "reject", .initial = "95%", .min = 1,
          .max = 10000, .help = "Memory use above which new requests are rejected."),
    END,
};
SCHEMA(overload_schema, struct cluster_overload, "overload", .fields = overload_fields);

/* The length limit leaves space for a node's name, or a listener's name and "_tcp". */
static bool is_zone(struct slice text)
{
    struct cidr address;
    return text.size <= 180 && !cidr_parse(text, &address);
}

static bool is_domain(struct slice text)
{
    struct cidr address;
    return !cidr_parse(text, &address);
}

static const struct field dns_fields[] = {
    HOST(1, struct cluster_dns, zone, "zone", .check = is_zone,
         .expected =
             "a domain name of at most 180 characters (IP addresses are not allowed)",
         .help = "The DNS zone that the nodes serve."),
    DURATION(2, struct cluster_dns, ttl_ms, "ttl", .initial = "20s", .min = 10000,
             .max = 30000, .help = "TTL of the records."),
    NUMBER(3, struct cluster_dns, answers, "answers", .initial = "4", .min = 1, .max = 16,
           .help = "Number of addresses in one DNS response."),
    LIST(HOST, 4, struct cluster_dns, nameservers, "nameservers", .check = is_domain,
         .expected = "a domain name (IP addresses are not allowed)",
         .help = "NS records, at most 13 (default: the nodes that serve DNS)."),
    HOST(5, struct cluster_dns, contact, "contact", .check = is_domain,
         .expected = "a domain name, such as ops.example.com for ops@example.com",
         .help = "SOA contact (default: hostmaster in the zone)."),
    RATE(6, struct cluster_dns, rate, "rate", .initial = "200/1s",
         .help = "Limit on UDP responses to one IPv4 /24 or IPv6 /56."),
    END,
};

/* At most 13, like the root zone, so that the list fits in a datagram. */
static void check_dns(struct decode *decode, const void *object, const struct value *value)
{
    const struct cluster_dns *dns = object;

    if (dns->nameservers.count > 13)
        decode_error(decode, value, "nameservers", "out_of_bounds",
                     "has more than 13 name servers");
}
SCHEMA(dns_schema, struct cluster_dns, "dns", .fields = dns_fields, .check = check_dns);

static const struct field defaults_fields[] = {
    DURATION(1, struct cluster_defaults, timeout_ms, "timeout", .min = 0, .max = 86400000,
             .help = "Time limit of a whole request, unless a Policy or Route sets one; 0s "
                     "means no limit (default: no limit)."),
    REF_LIST(2, struct cluster_defaults, policies, "policies", KIND_POLICY,
             .empty = EMPTY_NOT_NULL,
             .help = "Policies that apply to every Route, before its own."),
    STRUCT(3, struct cluster_defaults, service, "service", service_defaults_schema,
           .help =
               "Defaults for every Service: any Service field except endpoints and dns."),
    END,
};
SCHEMA(defaults_schema, struct cluster_defaults, "defaults", .fields = defaults_fields);

static const struct field metrics_fields[] = {
    NUMBER(1, struct cluster_metrics, max_series, "maxSeries", .initial = "50000",
           .min = 1000, .max = 10000000,
           .help = "Limit on the number of metric series. Further label values are counted "
                   "as _other."),
    BOOL(2, struct cluster_metrics, endpoint_label, "endpointLabel", .initial = "true",
         .help = "Export separate series for each endpoint."),
    END,
};
SCHEMA(metrics_schema, struct cluster_metrics, "metrics", .fields = metrics_fields);

static bool is_redaction(struct slice text)
{
    return (slice_starts_with(text, SLICE("query.")) && text.size > 6) ||
           (slice_starts_with(text, SLICE("header.")) && text.size > 7) ||
           (slice_starts_with(text, SLICE("cookie.")) && text.size > 7);
}

static const struct field access_log_fields[] = {
    BOOL(1, struct cluster_access_log, enabled, "enabled", .initial = "true",
         .help = "Write an access log."),
    CHOICE(2, struct cluster_access_log, format, "format", .values = log_formats,
           .initial = "json", .help = "Format of each line."),
    SHARE(3, struct cluster_access_log, sample, "sample", .initial = "100%", .min = 0,
          .max = 10000, .help = "Share of requests that are logged."),
    SHARE(4, struct cluster_access_log, errors, "errors", .initial = "100%", .min = 0,
          .max = 10000,
          .help = "Share of failed requests that are logged even if sample skips them."),
    LIST(STRING, 5, struct cluster_access_log, redact, "redact", .check = is_redaction,
         .expected = "query.NAME, header.NAME or cookie.NAME", .empty = EMPTY_NOT_NULL,
         .help = "Values to hide: query.NAME, header.NAME or cookie.NAME."),
    LIST(HEADER, 6, struct cluster_access_log, headers, "headers",
         .help = "Request headers to add to each line."),
    CHOICE(7, struct cluster_access_log, to, "to", .values = log_targets,
           .initial = "stdout", .help = "Destination of the log."),
    STRING(8, struct cluster_access_log, file, "file",
           .help = "Path of the log file. Required with `to: file`."),
    END,
};

static void check_access_log(struct decode *decode, const void *object,
                             const struct value *value)
{
    const struct cluster_access_log *log = object;
    if (log->to == ACCESS_FILE && log->file.size == 0)
        decode_error(decode, value, "file", "required",
                     "a path is required with 'to: file'");
}
SCHEMA(access_log_schema, struct cluster_access_log, "accessLog",
       .fields = access_log_fields, .check = check_access_log);

static const struct field otlp_fields[] = {
    URL(1, struct cluster_otlp, endpoint, "endpoint", .value_format = url_format,
        .help = "URL of the collector (OTLP over HTTP)."),
    SHARE(2, struct cluster_otlp, sample, "sample", .initial = "5%", .min = 0, .max = 10000,
          .help = "Share of requests that are traced."),
    CHOICE(3, struct cluster_otlp, parent, "parent", .values = parents, .initial = "honour",
           .help = "Whether to follow the trace ID and sampling decision in the client's "
                   "traceparent header."),
    SECRET_MAP(4, struct cluster_otlp, headers, "headers",
               .help = "Headers to send with each export."),
    DURATION(5, struct cluster_otlp, timeout_ms, "timeout", .initial = "5s", .min = 100,
             .max = 600000, .help = "Time limit of one export."),
    NUMBER(6, struct cluster_otlp, queue, "queue", .initial = "4096", .min = 1,
           .max = 1000000, .help = "Limit on spans that wait to be exported."),
    END,
};
SCHEMA(otlp_schema, struct cluster_otlp, "otlp", .fields = otlp_fields);

static const struct field telemetry_fields[] = {
    STRUCT(1, struct cluster_telemetry, metrics, "metrics", metrics_schema,
           .help = "Prometheus metrics."),
    STRUCT(2, struct cluster_telemetry, access_log, "accessLog", access_log_schema,
           .help = "The access log."),
    SECTION(3, struct cluster_telemetry, otlp, "otlp", otlp_schema,
            .help = "Trace export with OpenTelemetry. Off if absent."),
    END,
};
SCHEMA(telemetry_schema, struct cluster_telemetry, "telemetry", .fields = telemetry_fields);

static const struct field history_fields[] = {
    NUMBER(1, struct cluster_history, keep, "keep", .initial = "1000", .min = 10,
           .max = 100000, .help = "Number of revisions kept for history and rollback."),
    END,
};
SCHEMA(history_schema, struct cluster_history, "history", .fields = history_fields);

static const struct field events_fields[] = {
    NUMBER(1, struct cluster_history, keep, "keep", .initial = "10000", .min = 100,
           .max = 1000000, .help = "Number of events kept."),
    END,
};
SCHEMA(events_schema, struct cluster_history, "events", .fields = events_fields);

static const struct field drills_fields[] = {
    DURATION(1, struct cluster_drills, overdue_ms, "overdue", .initial = "30d",
             .help = "`gwctl doctor` reports when the last drill is older than this."),
    SHARE(2, struct cluster_drills, abort_errors, "abortErrors", .initial = "1%", .min = 0,
          .max = 10000,
          .help = "Share of failing requests above which a drill is aborted."),
    END,
};
SCHEMA(drills_schema, struct cluster_drills, "drills", .fields = drills_fields);

static const struct field fields[] = {
    STRUCT(1, struct cluster_spec, raft, "raft", raft_schema,
           .help = "Raft timing and the number of voters."),
    CHOICE(2, struct cluster_spec, fence, "fence", .values = fences, .initial = "none",
           .empty = EMPTY_NOT_NULL,
           .help = "With minority, /readyz fails on a node that has no quorum. gwd.yaml "
                   "can override this."),
    STRUCT(3, struct cluster_spec, failover, "failover", failover_schema,
           .help = "Failover and failback between regions."),
    STRUCT(4, struct cluster_spec, relay, "relay", relay_schema,
           .help = "Relaying of requests through nodes in other regions."),
    STRUCT(5, struct cluster_spec, verdicts, "verdicts", verdicts_schema,
           .help = "How the nodes agree on the health of upstreams."),
    STRUCT(6, struct cluster_spec, quotas, "quotas", quotas_schema,
           .help = "Leases of cluster-wide rate limits."),
    STRUCT(7, struct cluster_spec, proof, "proof", proof_schema,
           .help = "Periodic check that all nodes have the same state."),
    STRUCT(8, struct cluster_spec, overload, "overload", overload_schema,
           .help = "Thresholds for load shedding, which rejects the least important "
                   "requests first."),
    SECTION(9, struct cluster_spec, dns, "dns", dns_schema,
            .help = "DNS steering, which directs clients to nodes. Off if absent."),
    STRUCT(10, struct cluster_spec, defaults, "defaults", defaults_schema,
           .help = "Defaults for all Routes and Services."),
    LIST(CIDR, 11, struct cluster_spec, never_ban, "neverBan",
         .help = "Client addresses that are exempt from bans."),
    BOOL(12, struct cluster_spec, reason_header, "reasonHeader", .initial = "true",
         .help = "Add the gw-reason header to responses that the gateway generates."),
    STRUCT(13, struct cluster_spec, telemetry, "telemetry", telemetry_schema,
           .help = "Metrics, the access log and traces."),
    STRUCT(14, struct cluster_spec, history, "history", history_schema,
           .help = "Retention of the configuration history."),
    STRUCT(15, struct cluster_spec, events, "events", events_schema,
           .help = "Retention of events."),
    STRUCT(16, struct cluster_spec, drills, "drills", drills_schema,
           .help = "Settings for failure drills."),
    END,
};

PUBLIC_SCHEMA(cluster_schema, struct cluster_spec, "Cluster", .fields = fields,
              .help = "Settings that apply to all nodes. There is at most one Cluster, and "
                      "its name cannot change.");

KIND_TYPE(cluster, 1, KIND_WITH_SECRETS, .summarize = NULL);
