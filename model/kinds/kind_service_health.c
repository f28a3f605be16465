/* The fields of Service for failure handling: health, breaker, outlier, panic and
 * bulkhead. They configure resilience/breaker/rules.h and the health thread. */
#include "model/kinds/kind_service.h"

#include "model/formats/units.h"
#include "model/schema/schema_macros.h"
#include "model/schema/schema_url.h"

extern const struct schema service_health_schema, service_breaker_schema,
    service_outlier_schema, service_panic_schema;
extern const struct schema service_bulkhead_schema;

static const char *const health_types[] = {"auto", "http", "https", "tcp",
                                           "grpc", "none", NULL};
static const char *const scopes[] = {"cluster", "node", NULL};
static const char *const panic_modes[] = {"spill", "all", "none", NULL};

static const struct field health_fields[] = {
    CHOICE(1, struct service_health, type, "type", .values = health_types,
           .initial = "auto",
           .help = "Type of check. auto means tcp if there is no path, otherwise https if "
                   "the Service has tls, otherwise http. Without tls, https accepts any "
                   "certificate. grpc uses TLS if the Service has tls."),
    PATH(2, struct service_health, path, "path", .check = target_is_valid,
         .convert = schema_url_escape, .help = "Path to request."),
    HOST(3, struct service_health, host, "host",
         .help = "Host header of the check (default: the endpoint's host)."),
    METHOD(4, struct service_health, method, "method", .initial = "GET",
           .help = "HTTP method of the check."),
    PORT(5, struct service_health, port, "port",
         .help = "Port to check (default: the endpoint's)."),
    LIST(STATUS, 6, struct service_health, expect, "expect", .initial = "[2xx, 3xx]",
         .help = "Response statuses that count as healthy."),
    DURATION(7, struct service_health, interval_ms, "interval", .initial = "2s", .min = 100,
             .max = 3600000,
             .help = "Time between checks, with 10% jitter. If unset, a failed connection "
                     "is tried again after 250ms."),
    DURATION(8, struct service_health, timeout_ms, "timeout", .initial = "2s", .min = 1,
             .max = 600000,
             .help = "Time limit of one check. If unset, a check that connects and then "
                     "times out does not count while requests succeed."),
    NUMBER(9, struct service_health, fall, "fall", .initial = "3", .min = 1, .max = 100,
           .help = "Consecutive failed checks that mark an endpoint down."),
    NUMBER(10, struct service_health, rise, "rise", .initial = "2", .min = 1, .max = 100,
           .help = "Consecutive passed checks that mark an endpoint up. If unset, one "
                   "passed probe brings back an endpoint that is down."),
    NUMBER(11, struct service_health, probers, "probers", .initial = "3", .min = 1,
           .max = 100, .help = "Number of nodes that check each endpoint."),
    END,
};
PUBLIC_SCHEMA(service_health_schema, struct service_health, "health",
              .fields = health_fields);

static const struct field open_fields[] = {
    DURATION(1, struct breaker_open, base_ms, "base", .initial = "500ms", .min = 100,
             .max = 86400000,
             .help = "Time before the first trial request; doubles when the ramp fails. If "
                     "set, it also delays checks, and doubles with each failed trial."),
    DURATION(2, struct breaker_open, max_ms, "max", .initial = "8s", .min = 100,
             .max = 86400000,
             .help = "Longest time that the breaker stays open. If unset, at least 16 "
                     "times base, up to 300s."),
    SHARE(3, struct breaker_open, jitter, "jitter", .initial = "20%", .min = 0,
          .max = 10000, .help = "Random variation of the open time."),
    DURATION(4, struct breaker_open, decay_ms, "decay", .initial = "60s", .min = 0,
             .max = 86400000,
             .help = "Time with successful requests that undoes one doubling."),
    END,
};
SCHEMA(open_schema, struct breaker_open, "open", .fields = open_fields);

static const struct field ramp_fields[] = {
    LIST(SHARE, 1, struct breaker_ramp, steps, "steps", .initial = "[10%, 25%, 50%, 100%]",
         .min = 1, .max = 10000,
         .help = "Shares of traffic during recovery. The rest is diverted if it can be. "
                 "Otherwise it is served with bounded concurrency."),
    DURATION(2, struct breaker_ramp, step_time_ms, "stepTime", .initial = "1s", .min = 100,
             .max = 3600000, .help = "Shortest time at a step."),
    NUMBER(3, struct breaker_ramp, min_requests, "minRequests", .initial = "20", .min = 0,
           .max = 1000000, .help = "Requests that end a step after stepTime."),
    NUMBER(4, struct breaker_ramp, extend, "extend", .initial = "3", .min = 0, .max = 100,
           .help = "With fewer requests, a step lasts this many times stepTime; without "
                   "any, the ramp then ends."),
    END,
};
SCHEMA(ramp_schema, struct breaker_ramp, "ramp", .fields = ramp_fields);

static bool is_failure(struct slice text)
{
    struct conditions conditions = {.reset = false};
    return conditions_add(&conditions, text) && !conditions.grpc_unavailable;
}

static const struct field breaker_fields[] = {
    BOOL(1, struct service_breaker, enabled, "enabled", .initial = "true",
         .help = "If false, failures open no breaker of the Service or its routes."),
    CHOICE(2, struct service_breaker, scope, "scope", .values = scopes,
           .initial = "cluster",
           .help =
               "cluster: the nodes of a region agree; node: each node decides for itself."),
    DURATION(3, struct service_breaker, window_ms, "window", .initial = "10s", .min = 1000,
             .max = 3600000, .help = "Time over which the failure ratio is measured."),
    NUMBER(4, struct service_breaker, min_requests, "minRequests", .initial = "20",
           .min = 1, .max = 1000000,
           .help = "Fewest requests in the window for the ratio to count. By default, this "
                   "many consecutive failures also open the breaker if they last for 1s."),
    SHARE(
        5, struct service_breaker, failure_ratio, "failureRatio", .initial = "95%",
        .min = 1, .max = 10000,
        .help =
            "Share of failed requests that opens the breaker. Unless this or minRequests "
            "is set, the failures must also last for 1s and be statistically significant."),
    NUMBER(6, struct service_breaker, consecutive, "consecutive", .initial = "5", .min = 1,
           .max = 1000000,
           .help = "Consecutive failures that open the breaker while there are fewer than "
                   "minRequests requests. Unless this or failures is set, only connection "
                   "failures count."),
    LIST(STRING, 7, struct service_breaker, failures, "failures",
         .initial = "[connect-failure, timeout, reset, 502, 503, 504]", .check = is_failure,
         .expected = "connect-failure, timeout, reset or a status such as 503 or 5xx",
         .help = "What counts as a failure; reset means a reset before the response. By "
                 "default, any other 5xx counts against an endpoint while the other "
                 "endpoints succeed."),
    STRUCT(8, struct service_breaker, open, "open", open_schema,
           .help = "How long the breaker stays open."),
    NUMBER(
        9, struct service_breaker, probes, "probes", .initial = "3", .min = 1, .max = 100,
        .help =
            "Successful probes in a row that start the ramp. If unset, one is enough after "
            "a connection failure, and for a Service or route with default thresholds."),
    STRUCT(10, struct service_breaker, ramp, "ramp", ramp_schema,
           .help = "How traffic returns after the breaker was open."),
    END,
};
PUBLIC_SCHEMA(service_breaker_schema, struct service_breaker, "breaker",
              .fields = breaker_fields);

static const struct field outlier_fields[] = {
    BOOL(1, struct service_outlier, enabled, "enabled", .initial = "true",
         .help = "If false, failed requests eject no endpoint, and hung endpoints are not "
                 "detected."),
    SHARE(2, struct service_outlier, max_ejected, "maxEjected", .initial = "100%", .min = 0,
          .max = 10000,
          .help = "Share of the endpoints that failed requests may eject. Unless it is "
                  "set, one endpoint always stays."),
    END,
};
PUBLIC_SCHEMA(service_outlier_schema, struct service_outlier, "outlier",
              .fields = outlier_fields);

static const struct field panic_fields[] = {
    SHARE(1, struct service_panic, below, "below", .initial = "50%", .min = 0, .max = 10000,
          .help =
              "A region is in panic if a smaller share of its endpoints is up; 0%: never."),
    CHOICE(2, struct service_panic, mode, "mode", .values = panic_modes, .initial = "spill",
           .help = "spill: use another region, else all endpoints; all: use all endpoints; "
                   "none: refuse. If unset: like spill, but only the endpoints that are up "
                   "while there are any."),
    END,
};
PUBLIC_SCHEMA(service_panic_schema, struct service_panic, "panic", .fields = panic_fields);

static const struct field bulkhead_fields[] = {
    NUMBER(1, struct bulkhead_spec, in_flight, "inFlight", .initial = "0", .min = 0,
           .max = 1000000,
           .help = "Limit on requests in flight; 0 means no limit. If only queue or wait "
                   "is set, it is 1024, not counting long-lived streams. If unset, the "
                   "Service also cannot use up the node's sockets or memory."),
    NUMBER(2, struct bulkhead_spec, queue, "queue", .initial = "128", .min = 0,
           .max = 1000000, .help = "Limit on queued requests."),
    DURATION(3, struct bulkhead_spec, wait_ms, "wait", .initial = "250ms", .min = 0,
             .max = 600000,
             .help = "Longest time that a request waits in the queue. It never waits past "
                     "its deadline."),
    END,
};
PUBLIC_SCHEMA(service_bulkhead_schema, struct bulkhead_spec, "bulkhead",
              .fields = bulkhead_fields);
