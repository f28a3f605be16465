/* The fields of Policy, with one table per section. Authentication and authorization are
 * in kind_policy_auth.c. */
#include "model/kinds/kind_policy.h"

#include "model/formats/units.h"
#include "model/kinds/kind_type.h"
#include "model/kinds/policy_format.h"
#include "model/schema/content.h"
#include "model/schema/schema_internal.h"
#include "model/schema/schema_macros.h"

extern const struct schema policy_auth_schema, policy_authorize_schema;

static const char *const importances[] = {"normal", "critical",    "high", "low",
                                          "batch",  "best-effort", NULL};
static const char *const modes[] = {"enforce", "dry-run", NULL};
const char *const limit_keys[] = {"client-ip", "consumer", "header", "route", NULL};
static const char *const scopes[] = {"cluster", "region", "node", NULL};
static const char *const algorithms[] = {"gzip", NULL};

static bool is_condition(struct slice text)
{
    struct conditions conditions = {.reset = false};
    return conditions_add(&conditions, text);
}

static const struct field retry_fields[] = {
    NUMBER(1, struct retry_policy, max, "max", .initial = "1", .min = 0, .max = 5,
           .help = "Number of attempts after the first. If unset, failed connects do not "
                   "count, and the request moves on through all endpoints."),
    LIST(STRING, 2, struct retry_policy, when, "when",
         .initial = "[connect-failure, reset]", .check = is_condition,
         .expected =
             "connect-failure, reset, timeout, grpc-unavailable or a status such as "
             "503 or 5xx",
         .help = "Failures that are retried: connect-failure, reset, timeout, "
                 "grpc-unavailable or a status."),
    DURATION(3, struct retry_policy, per_try_ms, "perTry", .min = 1, .max = 86400000,
             .help = "Time limit of one attempt (default: what remains of timeout)."),
    LIST(METHOD, 4, struct retry_policy, methods, "methods",
         .initial = "[GET, HEAD, OPTIONS, PUT, DELETE, TRACE]",
         .help =
             "Methods that may be retried. A connect-failure is retried for any method."),
    DURATION(5, struct retry_policy, backoff_ms, "backoff", .initial = "25ms", .min = 0,
             .max = 60000,
             .help = "Delay before the first retry. It doubles with each retry."),
    DURATION(6, struct retry_policy, backoff_max_ms, "backoffMax", .initial = "250ms",
             .min = 0, .max = 60000, .help = "Upper limit of the delay between retries."),
    BOOL(7, struct retry_policy, retry_after, "retryAfter", .initial = "true",
         .help = "Honour the upstream's Retry-After header."),
    SIZE(8, struct retry_policy, buffer_bytes, "buffer", .initial = "64KiB", .min = 0,
         .max = 16 << 20,
         .help = "Largest request body that is buffered so that it can be retried."),
    END,
};
SCHEMA(retry_schema, struct retry_policy, "retry", .fields = retry_fields);

static const struct field hedge_fields[] = {
    DURATION(1, struct hedge_policy, after_ms, "after", .required = true, .min = 1,
             .max = 600000,
             .help = "Time without a response after which another attempt is sent."),
    NUMBER(2, struct hedge_policy, max, "max", .initial = "1", .min = 1, .max = 5,
           .help = "Limit on additional attempts per request."),
    SHARE(3, struct hedge_policy, budget, "budget", .initial = "5%", .min = 0, .max = 10000,
          .help = "Limit on hedged attempts, as a share of all requests."),
    END,
};
SCHEMA(hedge_schema, struct hedge_policy, "hedge", .fields = hedge_fields);

/* A request's Host header is changed with rewrite.host instead. */
static bool is_free_in_request(struct slice name)
{
    return header_is_free(name) && !slice_equal(name, SLICE("host"));
}

#define CHANGE_ROWS(check_, secrets)                                              \
    MAP(TEMPLATE, 1, struct header_changes, replace, "set", .check_name = check_, \
        .takes_secrets = (secrets),                                               \
        .help = "Headers to set, replacing any existing value."),                 \
        MAP(TEMPLATE, 2, struct header_changes, add, "add", .check_name = check_, \
            .takes_secrets = (secrets),                                           \
            .help = "Headers to add, keeping existing values."),                  \
        LIST(HEADER, 3, struct header_changes, remove, "remove", .check = check_, \
             .empty = EMPTY_NOT_NULL,                                             \
             .expected = "a header that may be changed: the gateway manages it",  \
             .help = "Headers to remove."),                                       \
        END

static const struct field request_changes_fields[] = {
    CHANGE_ROWS(is_free_in_request, true)};
SCHEMA(request_changes_schema, struct header_changes, "request",
       .fields = request_changes_fields);
static const struct field response_changes_fields[] = {CHANGE_ROWS(header_is_free, false)};
SCHEMA(response_changes_schema, struct header_changes, "response",
       .fields = response_changes_fields);

static const struct field headers_fields[] = {
    STRUCT(1, struct headers_policy, request, "request", request_changes_schema,
           .help = "Changes to the request that is sent upstream."),
    STRUCT(2, struct headers_policy, response, "response", response_changes_schema,
           .help = "Changes to the response that is sent to the client."),
    END,
};
SCHEMA(headers_schema, struct headers_policy, "headers", .fields = headers_fields);

#define ORIGIN_WILDCARD SLICE("://*.")

static uint64_t origin_format(const void *value)
{
    return slice_find(*(const struct slice *)value, ORIGIN_WILDCARD) != SIZE_MAX ? 7 : 0;
}

static const struct field cors_fields[] = {
    LIST(STRING, 1, struct cors_policy, origins, "origins", .required = true,
         .value_format = origin_format,
         .help = "Allowed origins, such as https://example.com or https://*.example.com. "
                 "\"*\" is allowed only without credentials."),
    LIST(METHOD, 2, struct cors_policy, methods, "methods", .initial = "[GET, HEAD, POST]",
         .help = "Methods that a preflight allows; \"*\" for all."),
    LIST(HEADER, 3, struct cors_policy, headers, "headers",
         .help = "Request headers that a preflight allows; \"*\" for all."),
    LIST(HEADER, 4, struct cors_policy, expose, "expose",
         .help = "Response headers that scripts may read; \"*\" for all."),
    BOOL(5, struct cors_policy, credentials, "credentials", .initial = "false",
         .help = "Allow requests with cookies or HTTP authentication."),
    DURATION(6, struct cors_policy, max_age_ms, "maxAge", .initial = "10m",
             .help = "How long a browser may cache a preflight response."),
    END,
};

/* A serialised origin (RFC 6454 §6.2), whose host may begin with "*.". */
static bool is_origin(struct slice text)
{
    size_t mark = slice_find(text, SLICE("://"));

    if (mark == SIZE_MAX)
        return slice_equal(text, SLICE("*")) || slice_equal(text, SLICE("null"));
    struct slice host = slice_from(text, mark + 3);
    if (slice_starts_with(host, SLICE("*."))) {
        host = slice_from(host, 2);
        if (slice_starts_with(host, SLICE(":")) || slice_starts_with(host, SLICE(".")))
            return false;
    }
    return mark > 0 && host.size > 0 && slice_find_byte(host, '/') == SIZE_MAX &&
           slice_find_byte(host, '*') == SIZE_MAX &&
           slice_find_byte(slice_sub(text, 0, mark), '*') == SIZE_MAX;
}

static void check_cors(struct decode *decode, const void *object, const struct value *value)
{
    const struct cors_policy *cors = object;
    for (size_t i = 0; i < cors->origins.count; i++)
        if (!is_origin(cors->origins.items[i]))
            decode_error(decode, value, "origins", "bad_value",
                         "'%.*s' is not an origin: write scheme://host[:port] or "
                         "scheme://*.domain[:port] without a path, or \"*\" alone",
                         SLICE_ARG(cors->origins.items[i]));
    for (size_t i = 0; i < cors->origins.count && cors->credentials; i++)
        if (slice_equal(cors->origins.items[i], SLICE("*")))
            decode_error(decode, value, "origins", "not_allowed",
                         "\"*\" is only allowed without credentials");
}
SCHEMA(cors_schema, struct cors_policy, "cors", .fields = cors_fields, .check = check_cors);

static const struct field compress_fields[] = {
    LIST(STRING, 1, struct compress_policy, algorithms, "algorithms", .initial = "[gzip]",
         .values = algorithms, .reserved = "br zstd",
         .help = "Compression algorithms, in order of preference."),
    LIST(STRING, 2, struct compress_policy, types, "types",
         .initial = "['text/*', application/json]", .help = "Media types to compress."),
    SIZE(3, struct compress_policy, min_bytes, "minBytes", .initial = "1KiB", .min = 0,
         .max = 1 << 30, .help = "Smaller responses are not compressed."),
    NUMBER(4, struct compress_policy, level, "level", .initial = "5", .min = 1, .max = 9,
           .help = "Compression level. Higher levels compress better and use more CPU."),
    END,
};
SCHEMA(compress_schema, struct compress_policy, "compress", .fields = compress_fields);

static const struct field rate_limit_fields[] = {
    RATE(1, struct rate_limit_policy, rate, "rate", .required = true,
         .help = "Allowed request rate."),
    NUMBER(2, struct rate_limit_policy, burst, "burst", .empty = EMPTY_NOT_NULL, .min = 1,
           .max = 1000000000,
           .help = "Number of requests allowed in a burst after an idle period (default: "
                   "the rate's count)."),
    CHOICE(3, struct rate_limit_policy, key, "key", .values = limit_keys,
           .initial = "client-ip",
           .help = "What requests are grouped by. Each group has its own limit."),
    HEADER(4, struct rate_limit_policy, header, "header",
           .help = "The header to group by. Required with `key: header`."),
    CHOICE(
        5, struct rate_limit_policy, scope, "scope", .values = scopes, .initial = "cluster",
        .help =
            "Whether the limit is shared by the cluster, by each region or by each node."),
    BOOL(6, struct rate_limit_policy, strict, "strict", .empty = EMPTY_NOT_NULL,
         .initial = "false",
         .help = "Never exceed the limit: wait for the node that owns the key, and reject "
                 "requests if it is unavailable."),
    CHOICE(7, struct rate_limit_policy, mode, "mode", .values = modes, .initial = "enforce",
           .help = "With dry-run, requests over the limit are reported but not rejected."),
    NUMBER(8, struct rate_limit_policy, cost, "cost", .initial = "1", .min = 1,
           .max = 1000000, .help = "Number of tokens that one request uses."),
    NUMBER(9, struct rate_limit_policy, ipv6_prefix, "ipv6Prefix", .initial = "64",
           .min = 1, .max = 128,
           .help = "Prefix length of the IPv6 network that counts as one client."),
    END,
};

static void check_header(struct decode *decode, const struct value *value, int key,
                         struct slice header)
{
    if (key == KEY_HEADER && header.size == 0)
        decode_error(decode, value, "key", "required", "'key: header' needs a header name");
    if (key != KEY_HEADER && header.size > 0)
        decode_error(decode, value, "header", "not_allowed",
                     "is only allowed with 'key: header'");
}

static void check_rate_limit(struct decode *decode, const void *object,
                             const struct value *value)
{
    const struct rate_limit_policy *limit = object;
    check_header(decode, value, limit->key, limit->header);
    if (limit->rate.count == 0) {
        decode_error(decode, value, "rate", "out_of_bounds",
                     "must allow at least one request, such as 1/1s");
        return;
    }
    uint64_t burst =
        limit->burst == GW_ABSENT_NUMBER ? limit->rate.count : (uint64_t)limit->burst;
    if ((uint64_t)limit->cost > burst)
        decode_error(decode, value, "cost", "out_of_bounds",
                     "is above the burst, so every request would be rejected");
}
SCHEMA(rate_limit_schema, struct rate_limit_policy, "rateLimit",
       .fields = rate_limit_fields, .check = check_rate_limit);

static const struct field in_flight_fields[] = {
    NUMBER(1, struct in_flight_policy, max, "max", .required = true, .min = 1,
           .max = 1000000, .help = "Limit on concurrent requests, per node."),
    CHOICE(2, struct in_flight_policy, key, "key", .values = limit_keys,
           .initial = "client-ip",
           .help = "What requests are grouped by. Each group has its own limit."),
    HEADER(3, struct in_flight_policy, header, "header",
           .help = "The header to group by. Required with `key: header`."),
    END,
};

static void check_in_flight(struct decode *decode, const void *object,
                            const struct value *value)
{
    const struct in_flight_policy *limit = object;
    check_header(decode, value, limit->key, limit->header);
}
SCHEMA(in_flight_schema, struct in_flight_policy, "inFlight", .fields = in_flight_fields,
       .check = check_in_flight);

static const struct field ban_fields[] = {
    NUMBER(1, struct ban_policy, after, "after", .required = true, .min = 1, .max = 10000,
           .help = "Number of counted responses within the window that bans a client."),
    LIST(STATUS, 2, struct ban_policy, status, "status", .initial = "[401, 403]",
         .help = "Response statuses that count towards a ban."),
    DURATION(3, struct ban_policy, window_ms, "window", .initial = "1m", .min = 1000,
             .max = 86400000, .help = "Period in which responses are counted."),
    DURATION(4, struct ban_policy, for_ms, "for", .initial = "10m", .min = 1000,
             .max = 2592000000,
             .help = "Duration of the ban on all nodes, once two nodes report the client."),
    DURATION(5, struct ban_policy, local_ms, "local", .initial = "30s", .min = 0,
             .max = 86400000,
             .help = "Duration of the ban on the node that counted the responses."),
    NUMBER(6, struct ban_policy, ipv6_prefix, "ipv6Prefix", .initial = "64", .min = 1,
           .max = 128,
           .help = "Prefix length of the IPv6 network that counts as one client."),
    END,
};

static void check_ban(struct decode *decode, const void *object, const struct value *value)
{
    const struct ban_policy *ban = object;

    if (ban->status.count == 0)
        decode_warning(decode, value, "status", "no_effect",
                       "the list is empty, so no client is banned; list statuses such as "
                       "[401, 403], or remove the ban section");
}
SCHEMA(ban_schema, struct ban_policy, "ban", .fields = ban_fields, .check = check_ban);

static const struct field addresses_fields[] = {
    LIST(CIDR, 1, struct addresses_policy, allow, "allow", .empty = EMPTY_REJECTED,
         .help = "Only these clients pass; deny and denyList then have no effect."),
    LIST(CIDR, 2, struct addresses_policy, deny, "deny", .empty = EMPTY_NOT_NULL,
         .help = "Clients to deny, in a section without allow."),
    BLOB(3, struct addresses_policy, deny_list, "denyList", .empty = EMPTY_NOT_NULL,
         .value_format = content_list_format,
         .help = "More clients to deny, one prefix per line."),
    END,
};

static void check_addresses(struct decode *decode, const void *object,
                            const struct value *value)
{
    const struct addresses_policy *policy = object;
    size_t count, wrong;

    if (policy->deny_list.form == BLOB_INLINE &&
        (wrong = cidr_lines(policy->deny_list.value, NULL, &count)) != 0)
        decode_error(decode, value, "denyList", "bad_content",
                     "line %zu is neither an address nor a prefix", wrong);
}

SCHEMA(addresses_schema, struct addresses_policy, "addresses", .fields = addresses_fields,
       .check = check_addresses);

static const struct field log_fields[] = {
    SHARE(1, struct sample_policy, sample, "sample", .min = 0, .max = 10000,
          .help = "Share of requests that are logged. Overrides the Cluster's."),
    END,
};
SCHEMA(log_schema, struct sample_policy, "accessLog", .fields = log_fields);

static const struct field sample_fields[] = {
    SHARE(1, struct sample_policy, sample, "sample", .min = 0, .max = 10000,
          .help = "Share of requests without a sampling decision that are traced. "
                  "Overrides the Cluster's."),
    END,
};
SCHEMA(sample_schema, struct sample_policy, "sample", .fields = sample_fields);

static const char *const anomaly_actions[] = {"event", "throttle", "ban", NULL};

static const struct field anomaly_fields[] = {
    DURATION(1, struct anomaly_policy, warm_up_ms, "warmUp", .initial = "10m", .min = 10000,
             .max = 86400000,
             .help = "Time to learn the baseline before anomalies are reported."),
    CHOICE(2, struct anomaly_policy, action, "action", .values = anomaly_actions,
           .initial = "event",
           .help = "Action when two nodes find a client's rate anomalous: only an event, "
                   "429, or a ban."),
    DURATION(3, struct anomaly_policy, for_ms, "for", .initial = "10m", .min = 1000,
             .max = 2592000000, .help = "Duration of the throttle or ban."),
    RATE(4, struct anomaly_policy, min_rate, "minRate", .initial = "10/1s",
         .help = "A client's rate on one node is never an anomaly below this."),
    END,
};
SCHEMA(anomaly_schema, struct anomaly_policy, "anomaly", .fields = anomaly_fields);

/* A share has no default, so a value that is lost or left out never means 100%. */
static const struct field fault_delay_fields[] = {
    DURATION(1, struct fault_delay, duration_ms, "duration", .required = true, .min = 1,
             .max = 300000,
             .help = "Time for which a request is held. It counts against timeout."),
    SHARE(2, struct fault_delay, share, "share", .required = true, .min = 0, .max = 10000,
          .help = "Share of the requests to delay."),
    NUMBER(3, struct fault_delay, max_active, "maxActive", .initial = "1000", .min = 1,
           .max = 100000,
           .help = "Requests that this section holds at a time, per node. Further requests "
                   "pass without a delay."),
    END,
};
SCHEMA(fault_delay_schema, struct fault_delay, "delay", .fields = fault_delay_fields);

static const struct field fault_abort_fields[] = {
    NUMBER(1, struct fault_abort, status, "status", .initial = "503", .min = 400,
           .max = 599,
           .help = "Status of the response. A TCP connection is closed instead."),
    SHARE(2, struct fault_abort, share, "share", .required = true, .min = 0, .max = 10000,
          .help = "Share of the requests to abort."),
    END,
};
SCHEMA(fault_abort_schema, struct fault_abort, "abort", .fields = fault_abort_fields);

static const struct field fault_fields[] = {
    SECTION(1, struct fault_policy, delay, "delay", fault_delay_schema,
            .empty = EMPTY_ENABLES, .help = "Holds requests before they are forwarded."),
    SECTION(2, struct fault_policy, abort, "abort", fault_abort_schema,
            .empty = EMPTY_ENABLES,
            .help = "Rejects requests with fault_injected, after any delay."),
    END,
};
SCHEMA(fault_schema, struct fault_policy, "fault", .fields = fault_fields);

static const struct field fields[] = {
    DURATION(1, struct policy_spec, timeout_ms, "timeout", .min = 0, .max = 86400000,
             .help = "Time limit of the whole request, including retries, up to the last "
                     "byte; 0s means no limit (default: no limit)."),
    DURATION(2, struct policy_spec, idle_ms, "idle", .min = 0, .max = 86400000,
             .help = "Idle timeout of a started body, stream or tunnel; 0s means no limit "
                     "(default: 60s, and 1h for a tunnel)."),
    CHOICE(3, struct policy_spec, importance, "importance", .values = importances,
           .help = "Priority under overload; best-effort is shed first (default: normal)."),
    SECTION(4, struct policy_spec, retry, "retry", retry_schema,
            .help = "Retries of failed attempts."),
    SECTION(5, struct policy_spec, hedge, "hedge", hedge_schema,
            .help = "Hedging: sends another attempt while the first is still waiting for a "
                    "response."),
    SECTION(
        6, struct policy_spec, headers, "headers", headers_schema,
        .help =
            "Changes to request and response headers. The sections of all Policies apply."),
    SIZE(7, struct policy_spec, body_bytes, "bodyBytes", .empty = EMPTY_NOT_NULL,
         .help = "Limit on the size of a request body; 0B means no limit. Overrides the "
                 "Listener's."),
    SECTION(8, struct policy_spec, cors, "cors", cors_schema,
            .help = "Cross-origin resource sharing (CORS)."),
    SECTION(9, struct policy_spec, compress, "compress", compress_schema,
            .help = "Response compression."),
    SECTION(10, struct policy_spec, auth, "auth", policy_auth_schema,
            .empty = EMPTY_NOT_NULL,
            .help = "Authentication methods; with none, clients are anonymous."),
    SECTION(11, struct policy_spec, authorize, "authorize", policy_authorize_schema,
            .empty = EMPTY_NOT_NULL,
            .help = "Authorization rules. The sections of all Policies apply."),
    SECTION(12, struct policy_spec, rate_limit, "rateLimit", rate_limit_schema,
            .empty = EMPTY_NOT_NULL,
            .help = "Limits the request rate; excess requests get 429. The sections of all "
                    "Policies apply."),
    SECTION(13, struct policy_spec, in_flight, "inFlight", in_flight_schema,
            .empty = EMPTY_NOT_NULL,
            .help = "Limits concurrent requests. The sections of all Policies apply."),
    SECTION(14, struct policy_spec, ban, "ban", ban_schema, .empty = EMPTY_NOT_NULL,
            .help = "Bans a client that gets too many error responses. The sections of all "
                    "Policies apply."),
    SECTION(15, struct policy_spec, addresses, "addresses", addresses_schema,
            .empty = EMPTY_NOT_NULL,
            .help =
                "Allows or denies clients by address. The sections of all Policies apply."),
    SECTION(16, struct policy_spec, trace, "trace", sample_schema,
            .help = "Trace sampling."),
    SECTION(17, struct policy_spec, access_log, "accessLog", log_schema,
            .help = "Access log sampling."),
    SECTION(18, struct policy_spec, anomaly, "anomaly", anomaly_schema,
            .empty = EMPTY_NOT_NULL,
            .help = "Reports traffic that deviates from its baseline, and can throttle or "
                    "ban a client."),
    DURATION(
        19, struct policy_spec, response_header_timeout_ms, "responseHeaderTimeout",
        .min = 0, .max = 86400000, .format = 7,
        .help =
            "Time limit for the response headers, from the end of the request; 0s means no "
            "limit (default: 60s, or no limit if timeout or retry.perTry is set)."),
    DURATION(20, struct policy_spec, tcp_keep_alive_ms, "tcpKeepAlive", .min = 0,
             .max = 32767000, .format = 7,
             .help = "Idle time before TCP keep-alive probes are sent on both sides of a "
                     "tunnel; 0s disables them (default: 60s)."),
    SECTION(
        21, struct policy_spec, fault, "fault", fault_schema, .format = 7,
        .help =
            "Fault injection: delays or aborts a share of the requests, to test clients."),
    END,
};

PUBLIC_SCHEMA(policy_schema, struct policy_spec, "Policy", .fields = fields,
              .help = "Reusable settings for handling requests. They apply in this order: "
                      "the Cluster's defaults, the Listener's Policies, the Route's "
                      "Policies, the Route's inline fields.");

const char *policy_spec_name(size_t offset)
{
    const struct field *field = fields;

    while (field->name != NULL && field->offset != offset)
        field++;
    return field->name;
}

KIND_TYPE(policy, 1, KIND_WITH_SECRETS, .spec_format = policy_format);
