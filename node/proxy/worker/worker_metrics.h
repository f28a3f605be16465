/* The metrics of a worker. Cells are looked up in the registry at the first use
 * of a label and kept, per route and service, over changes of the configuration;
 * after that a count is an addition. The number of routes told apart is limited;
 * above it they count as _other. The worker's thread only. */
#ifndef GW_NODE_PROXY_WORKER_WORKER_METRICS_H
#define GW_NODE_PROXY_WORKER_WORKER_METRICS_H

#include "base/table.h"
#include "http/message.h"
#include "node/observe/metrics.h"
#include "node/proxy/worker/reason.h"

#define WORKER_METRICS_NAMES_MAX 20000u

struct worker_metrics_code {
    uint16_t status;
    uint8_t method;
    struct metric_cell *cell;
};

/* Of one route. */
struct route_counts {
    /* All that a request like the last one needs, side by side. */
    struct worker_metrics_code last;
    struct metric_histogram *last_duration;
    struct metric_cell *request_bytes, *response_bytes;

    struct slice route; /* owned */
    struct worker_metrics_code *codes;
    unsigned code_count, code_capacity;
    struct metric_cell *reasons[REASON_COUNT];
    struct metric_cell *raw[REASON_COUNT]; /* of connections that are not HTTP */
    struct metric_histogram *durations[6]; /* by class of status */
    struct metric_cell *tunnels_active;
};

enum outcome {
    OUTCOME_SUCCESS,
    OUTCOME_ERROR_STATUS, /* 5xx */
    OUTCOME_CONNECT_FAILURE,
    OUTCOME_TLS_FAILURE, /* connected, but no more */
    OUTCOME_TIMEOUT,
    OUTCOME_RESET,
    OUTCOME_INVALID,
    OUTCOME_CANCELLED,
    OUTCOME_COUNT
};

/* "connect_failure". */
struct slice outcome_word(enum outcome outcome);

/* Of one endpoint. */
struct endpoint_counts {
    struct metric_cell *outcomes[OUTCOME_COUNT];
};

enum hedge_result { HEDGE_SENT, HEDGE_WON, HEDGE_OVER_BUDGET, HEDGE_RESULT_COUNT };
enum retry_result {
    RETRY_SENT,
    RETRY_OVER_BUDGET,
    RETRY_STALE,
    RETRY_THROTTLED,
    RETRY_RESULT_COUNT
};

/* Of one service. */
struct service_counts {
    struct metric_histogram *duration;
    struct metric_cell *retries[RETRY_RESULT_COUNT];
    struct metric_cell *hedges[HEDGE_RESULT_COUNT];
    struct metric_cell *mirrors_dropped, *drain_cuts;
    struct metric_cell *concurrency;
};

enum limit_result { LIMIT_ADMITTED, LIMIT_REFUSED, LIMIT_WOULD_REFUSE, LIMIT_RESULT_COUNT };

/* Why a Policy let a call not pass; WOULD_FORBID: a dry run. */
enum refusal_result {
    REFUSAL_MISSING,
    REFUSAL_INVALID,
    REFUSAL_FORBIDDEN,
    REFUSAL_WOULD_FORBID,
    REFUSAL_RESULT_COUNT
};

/* Of one Policy. */
struct limit_counts {
    struct metric_cell *results[LIMIT_RESULT_COUNT];
    struct metric_cell *refusals[REFUSAL_RESULT_COUNT];
};

/* What a connection of HTTP/2 had too much of, and ended for. */
enum h2_excess { H2_EXCESS_RESETS, H2_EXCESS_CONTROL, H2_EXCESS_HEAD, H2_EXCESS_COUNT };

/* Calls relayed to other gateways (out), and for them (in); and those that were not. */
enum relay_count {
    RELAY_OUT,
    RELAY_OUT_SURPLUS,
    RELAY_IN,
    RELAY_OUT_NO_GATEWAY, /* from here on: refused */
    RELAY_OUT_UNREACHABLE,
    RELAY_IN_NO_ROOM,
    RELAY_IN_UNKNOWN,
    RELAY_COUNT
};

struct worker_metrics {
    struct metrics *metrics; /* borrowed */
    int shard;
    bool endpoint_label;
    struct table routes; /* name -> struct route_counts */
    struct table limits; /* name -> struct limit_counts; keys owned */
    struct metric_cell *limits_evicted;
    struct route_counts *other;     /* above the limit */
    struct route_counts *unmatched; /* no route: "_none" */
    struct metric_cell *h2_excesses[H2_EXCESS_COUNT];
    struct metric_cell *relays[RELAY_COUNT];
    uint64_t answered, failed; /* requests in all; failed: 5xx, or cut short */
};

/* False: out of memory. */
bool worker_metrics_init(struct worker_metrics *counts, struct metrics *metrics, int shard);
void worker_metrics_deinit(struct worker_metrics *counts);

/* Never NULL. */
struct route_counts *worker_metrics_route(struct worker_metrics *counts,
                                          struct slice route);
void worker_metrics_request(struct worker_metrics *counts, struct route_counts *route,
                            enum http_method method, unsigned status, uint64_t duration_us,
                            uint64_t request_bytes, uint64_t response_bytes);
/* worker_metrics_request follows soon: what it will write to is fetched meanwhile. */
void worker_metrics_expect(const struct route_counts *route);
void worker_metrics_reason(struct worker_metrics *counts, struct route_counts *route,
                           enum reason reason);
/* A connection that is not HTTP is over. */
void worker_metrics_raw(struct worker_metrics *counts, struct route_counts *route,
                        enum reason reason);
/* One more tunnel of the route, or one less. */
void worker_metrics_tunnel(struct worker_metrics *counts, struct route_counts *route,
                           bool begins);
void worker_metrics_attempt(struct worker_metrics *counts, struct endpoint_counts *endpoint,
                            struct slice service, struct slice name, struct slice region,
                            enum outcome outcome);
void worker_metrics_upstream_duration(struct worker_metrics *counts,
                                      struct service_counts *service, struct slice name,
                                      uint64_t duration_us);
/* Cut, since its endpoint was removed long enough ago. */
void worker_metrics_drain_cut(struct worker_metrics *counts, struct service_counts *service,
                              struct slice name);
void worker_metrics_hedge(struct worker_metrics *counts, struct service_counts *service,
                          struct slice name, enum hedge_result result);
void worker_metrics_retry(struct worker_metrics *counts, struct service_counts *service,
                          struct slice name, enum retry_result result);
/* Sets the node's current concurrency limit for the service. */
void worker_metrics_concurrency(struct worker_metrics *counts,
                                struct service_counts *service, struct slice name,
                                uint32_t limit);
void worker_metrics_mirror_dropped(struct worker_metrics *counts,
                                   struct service_counts *service, struct slice name);
void worker_metrics_limit(struct worker_metrics *counts, struct slice limit,
                          enum limit_result result);
void worker_metrics_refusal(struct worker_metrics *counts, struct slice policy,
                            enum refusal_result result);
/* Callers that were forgotten before their time, for want of room. */
void worker_metrics_limit_evicted(struct worker_metrics *counts, uint64_t count);
enum handshake_result { HANDSHAKE_FULL, HANDSHAKE_RESUMED, HANDSHAKE_FAILED };
#define WORKER_METRICS_HANDSHAKES 3
void worker_metrics_handshake(struct worker_metrics *counts, struct metric_cell **cells,
                              struct slice listener, enum handshake_result result);
/* A connection that was to begin with the PROXY protocol's header and did not. */
void worker_metrics_proxy_refused(struct worker_metrics *counts, struct slice listener);
/* Why a connection of TLS that is passed through goes nowhere. */
enum hello_refusal {
    HELLO_NOT_TLS,
    HELLO_MALFORMED,
    HELLO_TOO_LARGE,
    HELLO_UNKNOWN_NAME,
    HELLO_REFUSAL_COUNT
};
void worker_metrics_hello_refused(struct worker_metrics *counts, struct metric_cell **cells,
                                  struct slice listener, enum hello_refusal why);
struct metric_cell *worker_metrics_connections(struct worker_metrics *counts,
                                               struct slice listener,
                                               struct slice protocol);
void worker_metrics_relay(struct worker_metrics *counts, enum relay_count what);
void worker_metrics_h2_excess(struct worker_metrics *counts, enum h2_excess excess);
struct metric_cell *worker_metrics_limited(struct worker_metrics *counts,
                                           struct slice listener, struct slice limit);

#endif
