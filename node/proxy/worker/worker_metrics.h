/* The metrics of a worker. A cell is looked up in the registry when its labels are first
 * used, and is cached per route and service across configuration changes. After that,
 * counting is one addition. Routes beyond a limit are counted as `_other`. The worker's
 * thread only. */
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

/* Cells by an enum, for events that most routes and upstreams never have. The array is
 * allocated by the first of them. */
struct rare_cells {
    struct metric_cell **cells; /* owned; NULL: none yet */
};

/* The metrics of one route. */
struct route_counts {
    /* The cells that the last request used, kept together for the cache. */
    struct worker_metrics_code last;
    struct metric_histogram *last_duration;
    struct metric_cell *request_bytes, *response_bytes;

    struct slice route; /* follows the struct */
    struct worker_metrics_code *codes;
    unsigned code_count, code_capacity;
    struct rare_cells reasons;             /* by enum reason */
    struct rare_cells raw;                 /* the same, of connections that are not HTTP */
    struct metric_histogram *durations[6]; /* by class of status */
    struct metric_cell *tunnels_active;
};

enum outcome {
    OUTCOME_SUCCESS,
    OUTCOME_ERROR_STATUS, /* 5xx */
    OUTCOME_CONNECT_FAILURE,
    OUTCOME_TLS_FAILURE, /* TCP connected, but TLS failed */
    OUTCOME_TIMEOUT,
    OUTCOME_RESET,
    OUTCOME_INVALID,
    OUTCOME_CANCELLED,
    OUTCOME_COUNT
};

/* The label of an outcome, such as "connect_failure". */
struct slice outcome_name(enum outcome outcome);

/* The metrics of one endpoint. */
struct endpoint_counts {
    struct metric_cell *successes;
    struct rare_cells failures; /* by enum outcome */
};

enum hedge_result { HEDGE_SENT, HEDGE_WON, HEDGE_OVER_BUDGET, HEDGE_RESULT_COUNT };
enum retry_result {
    RETRY_SENT,
    RETRY_OVER_BUDGET,
    RETRY_STALE,
    RETRY_THROTTLED,
    RETRY_RESULT_COUNT
};

/* The metrics of one service. */
struct service_counts {
    struct metric_histogram *duration;
    struct rare_cells retries; /* by enum retry_result */
    struct rare_cells hedges;  /* by enum hedge_result */
    struct metric_cell *mirrors_dropped, *drain_cuts;
    struct metric_cell *concurrency;
};

enum limit_result { LIMIT_ADMITTED, LIMIT_REFUSED, LIMIT_WOULD_REFUSE, LIMIT_RESULT_COUNT };

/* Why a Policy rejected a request. WOULD_FORBID is for a dry run. */
enum refusal_result {
    REFUSAL_MISSING,
    REFUSAL_INVALID,
    REFUSAL_FORBIDDEN,
    REFUSAL_WOULD_FORBID,
    REFUSAL_RESULT_COUNT
};

/* The metrics of one Policy. */
struct limit_counts {
    struct metric_cell *results[LIMIT_RESULT_COUNT];
    struct metric_cell *refusals[REFUSAL_RESULT_COUNT];
};

/* The limit for which an HTTP/2 connection was closed. */
enum h2_excess { H2_EXCESS_RESETS, H2_EXCESS_CONTROL, H2_EXCESS_HEAD, H2_EXCESS_COUNT };

/* Requests relayed to (out) or from (in) other gateways, and failures to relay. */
enum relay_count {
    RELAY_OUT,
    RELAY_OUT_SURPLUS,
    RELAY_IN,
    RELAY_OUT_NO_GATEWAY, /* from here on: refused */
    RELAY_OUT_UNREACHABLE,
    RELAY_IN_NO_CAPACITY,
    RELAY_IN_UNKNOWN,
    RELAY_COUNT
};

#define WORKER_METRICS_ROUTE_SLOTS 16384u

struct worker_metrics_route_slot {
    uint64_t serial; /* of a plan; 0: empty */
    struct route_counts *counts;
};

struct worker_metrics {
    struct metrics *metrics; /* borrowed */
    int shard;
    bool endpoint_label;
    struct table routes;                           /* name -> struct route_counts */
    struct worker_metrics_route_slot *route_slots; /* owned; a cache of `routes` */
    struct table limits; /* name -> struct limit_counts; keys owned */
    struct metric_cell *limits_evicted;
    struct route_counts *other;     /* above the limit */
    struct route_counts *unmatched; /* no route: "_none" */
    struct metric_cell *h2_excesses[H2_EXCESS_COUNT];
    struct metric_cell *relays[RELAY_COUNT];
    uint64_t responded, failed; /* request totals; failed: 5xx or aborted */
};

/* False: out of memory. */
bool worker_metrics_init(struct worker_metrics *counts, struct metrics *metrics, int shard);
void worker_metrics_deinit(struct worker_metrics *counts);
/* Both structs start as zeros. Their series stay in the registry. */
void worker_metrics_endpoint_deinit(struct endpoint_counts *endpoint);
void worker_metrics_service_deinit(struct service_counts *service);

/* Never NULL. */
struct route_counts *worker_metrics_route(struct worker_metrics *counts,
                                          struct slice route);
/* The same without hashing the name. `serial` is that of the route's plan. */
static inline struct route_counts *
worker_metrics_cached_route(struct worker_metrics *counts, uint64_t serial,
                            const struct slice *route)
{
    struct worker_metrics_route_slot *slot =
        &counts->route_slots[serial % WORKER_METRICS_ROUTE_SLOTS];

    if (slot->serial != serial)
        *slot = (struct worker_metrics_route_slot){serial,
                                                   worker_metrics_route(counts, *route)};
    return slot->counts;
}
void worker_metrics_request(struct worker_metrics *counts, struct route_counts *route,
                            enum http_method method, unsigned status, uint64_t duration_us,
                            uint64_t request_bytes, uint64_t response_bytes);
/* Prefetches the cells that worker_metrics_request will soon write. */
void worker_metrics_expect(const struct route_counts *route);
void worker_metrics_reason(struct worker_metrics *counts, struct route_counts *route,
                           enum reason reason);
/* Counts a proxied TCP connection that has ended. */
void worker_metrics_raw(struct worker_metrics *counts, struct route_counts *route,
                        enum reason reason);
/* Counts a tunnel that begins or ends. */
void worker_metrics_tunnel(struct worker_metrics *counts, struct route_counts *route,
                           bool begins);
void worker_metrics_attempt(struct worker_metrics *counts, struct endpoint_counts *endpoint,
                            struct slice service, struct slice name, struct slice region,
                            enum outcome outcome);
void worker_metrics_upstream_duration(struct worker_metrics *counts,
                                      struct service_counts *service, struct slice name,
                                      uint64_t duration_us);
/* Counts a request that was aborted because its endpoint's drain time ran out. */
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
/* Counts rate limit keys that were evicted early because the table was full. */
void worker_metrics_limit_evicted(struct worker_metrics *counts, uint64_t count);
enum handshake_result { HANDSHAKE_FULL, HANDSHAKE_RESUMED, HANDSHAKE_FAILED };
#define WORKER_METRICS_HANDSHAKES 3
void worker_metrics_handshake(struct worker_metrics *counts, struct metric_cell **cells,
                              struct slice listener, enum handshake_result result);
/* Counts a connection that lacked the required PROXY protocol header. */
void worker_metrics_proxy_refused(struct worker_metrics *counts, struct slice listener);
/* Why a TLS passthrough connection was rejected. */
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
