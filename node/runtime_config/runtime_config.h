/* The runtime config: one revision of the configuration, compiled for the workers. It is
 * immutable once published, so any thread may read it. It owns an arena that holds its
 * contents.
 *
 * runtime_config_compile() builds it from a catalog on the thread pool. The publisher and
 * the workers share it by an atomic reference count, and a worker pins it for each exchange
 * with a plain count.
 *
 * Routing looks up the host by hash (exact, then wildcard suffixes) and the path in a radix
 * tree (exact, then longest prefix). It then tries regexes in order, and the method, header
 * and query conditions of that path's routes. Precedence: priority, host, path, method,
 * number of conditions. */
#ifndef GW_NODE_RUNTIME_CONFIG_RUNTIME_CONFIG_H
#define GW_NODE_RUNTIME_CONFIG_RUNTIME_CONFIG_H

#include "base/arena.h"
#include "http/message.h"
#include "model/catalog/catalog.h"
#include "model/formats/units.h"
#include "node/balance/balance.h"
#include "node/balance/bulkhead.h"
#include "node/balance/concurrency.h"
#include "node/health_state/health_state.h"
#include "node/policy/cidr_set.h"
#include "node/policy/policy.h"
#include "node/runtime_config/discovered.h"
#include "node/runtime_config/router/route_query.h"
#include "node/runtime_config/service_handle.h"
#include "resilience/breaker/breaker.h"

struct runtime_config;
/* Types of net/, opaque here. The hooks of struct compile_tls create and release them. */
struct tls_server;
struct tls_upstream;

/* One address of a service. Workers keep their own live state (idle connections, in-flight,
 * EWMA) under `key`; it outlives runtime configs. */
struct target_endpoint {
    struct slice key;  /* "service/address:port" */
    struct slice name; /* as configured; "address:port" if from DNS */
    struct slice dns;  /* the DNS name that resolved to it; empty: configured */
    struct slice host; /* to resolve or parse; no NUL follows it */
    struct slice region;
    const struct pair *labels;        /* none if from DNS */
    struct health_slot *health_state; /* borrowed from the runtime config's reference */
    uint64_t id;                      /* of the key, the same on every node */
    uint32_t label_count;
    unsigned weight; /* 0: no new requests */
    uint32_t index;  /* within the service */
    uint16_t port;
    bool is_home; /* in this node's region, or else the nearest; panic mode counts these */
};

/* Health check and circuit breaker settings, which Services may share. */
struct target_health_settings {
    struct slice path, host, method; /* host empty: the endpoint's */
    const uint16_t *expect;          /* see status_matches */
    /* No pointers from here on: health_settings.c compares the bytes. */
    struct breaker_rules rules; /* without the revision, which is in the Service */
    uint32_t panic_below;       /* share of endpoints available, in 1/10,000 */
    uint32_t request_ms;        /* timeout of a trial request */
    enum health_type type;      /* never auto */
    uint32_t expect_count;
    uint32_t interval_ms, timeout_ms, fall, rise, probers;
    uint16_t port;                        /* 0: the endpoint's */
    bool is_interval_set, is_timeout_set; /* by the user */
};

/* A DNS name by which a Service discovers endpoints. */
struct target_name {
    struct slice name;
    uint16_t port; /* unused for SRV records */
    bool is_srv;
};

/* One version of a Service. Runtime configs share it for as long as nothing in it changes,
 * so an equal pointer means an unchanged Service. */
struct target_service {
    struct slice name;
    const struct service_handle *handle; /* NULL for the relay */
    const struct target_endpoint *endpoints;
    uint32_t endpoint_count;
    struct health_slot *health_state; /* borrowed from the runtime config's reference */
    struct conditions failures;       /* what its breaker counts as a failure */
    bool ejects_on_5xx; /* a 5xx that is not in `failures` still counts for its endpoint */
    bool is_auth_service;   /* some Route sends its auth.forward requests to it */
    uint32_t route_count;   /* Routes and TCP Listeners that use it: 0, 1, or 2 for more */
    uint8_t panic;          /* enum panic_mode */
    bool is_panic_set;      /* the user has configured `panic` */
    bool is_strictly_local; /* `locality: strict` */
    bool detects_hangs;     /* see node/proxy/balancer/hang.h */
    uint32_t home_count;    /* endpoints with `is_home` */
    uint32_t connect_timeout_ms, idle_ms;
    uint32_t h2_stream_window;      /* the largest; 0: the initial one */
    uint32_t connect_failover_ms;   /* shorter, if another endpoint can be tried; 0: none */
    uint8_t protocol;               /* enum service_protocol */
    uint32_t drain_ms;              /* for open requests to removed or drained endpoints */
    uint8_t proxy_protocol_version; /* PROXY protocol: enum proxy_protocol_header_versions;
                                       0: none */
    uint32_t pool_requests;         /* per connection; 0: unlimited */
    uint32_t retry_ratio, retry_floor; /* retry budget */
    bool is_retry_floor_per_worker;    /* the floor is not configured */
    bool throttles_retries;            /* no field of the budget is configured */
    uint8_t balance;                   /* enum balance of the schema */
    struct balance_set balance_set;    /* for balance_pick; indices as endpoints */
    uint8_t hash_by;                   /* enum hash_by; for hash */
    struct slice hash_name;            /* of the header or cookie */
    uint32_t hash_bound;               /* in 1/10,000 of the average load */
    struct slice sticky_cookie;        /* its name; empty: none */
    struct slice sticky_other_cookie;  /* read if that one is absent (compile_sticky.c) */
    uint64_t sticky_ttl_s;             /* 0: of the browser's session */
    bool sticky_secure;
    bool buffers_requests;
    uint32_t slow_for_ms, slow_from;       /* slow start; share in 1/10,000 */
    uint32_t spill;                        /* see spill.h */
    struct bulkhead_limits bulkhead;       /* per node */
    struct concurrency_limits concurrency; /* per node */
    uint32_t ewma_decay_ms;
    uint32_t endpoint_in_flight;    /* per endpoint and node; 0: unlimited */
    uint32_t pool_connections;      /* per endpoint and node; 0: unlimited */
    struct tls_upstream *tls;       /* NULL: plain text */
    struct tls_upstream *check_tls; /* for HTTPS health checks without `tls`; or NULL */
    const struct target_health_settings *watch;
    uint64_t revision; /* of its last change */
    uint32_t number;   /* of its handle */
    uint32_t name_count;
    const struct target_name *names;
    /* The same Service without other regions, if it is the fallback or the mirror of a
     * route and not strict itself (compile_locality.c); else NULL. */
    const struct target_service *in_region;
};

/* Keeps a Service beyond its runtime config; not for `in_region` or the relay. Both accept
 * NULL. The last unref takes the health state's lock. */
const struct target_service *target_service_ref(const struct target_service *service);
void target_service_unref(const struct target_service *service);

/* Finds an endpoint by "address:port", as verdicts name it, with a linear search. Returns
 * NULL if there is none or `service` is NULL. */
const struct target_endpoint *runtime_config_endpoint(const struct target_service *service,
                                                      struct slice address);

enum plan_action { PLAN_PROXY, PLAN_RESPOND, PLAN_REDIRECT };

struct split_condition {
    struct slice header, cookie; /* the name of one of them */
    struct slice exact;
    bool is_present_enough; /* `exact` is ignored */
};

struct plan_split {
    const struct service_handle *service;
    struct health_slot *health_state; /* see plan_route_health_state() */
    uint32_t weight;
    const struct split_condition *when; /* NULL: only by weight */
};

struct filter_chain; /* node/proxy/exchange/filter.h */
struct plan;
struct router_route;

struct plan_maintenance {
    const struct cidr_set *allow; /* clients that are still served */
    uint64_t retry_after_s;
};

/* A response that the gateway makes itself: a fixed response or a redirect. */
struct plan_response {
    uint16_t status;
    uint16_t https_port;  /* of a Listener's HTTPS redirect; else 0 */
    uint8_t body_quoting; /* enum body_quoting */
    uint32_t header_count;
    const struct header_change *headers;
    struct slice body;
    const struct template *body_template; /* instead of `body`; NULL: it has no variables */
    const struct template *redirect_location;
};

struct plan_fallback {
    const struct service_handle *service; /* NULL if `respond` is set */
    const struct plan_response *respond;
    struct health_slot *health_state; /* see plan_route_health_state() */
};

/* A route's authentication and authorization. A route with neither has no guard. */
struct plan_auth {
    const struct auth_plan *auth; /* NULL: no authentication */
    const struct authorize_plan *authorize;
    uint32_t authorize_count;
};

struct plan_rewrite {
    const struct template *host; /* NULL: unchanged */
    bool has_prefix;
    bool rewrites_location;
    struct slice matched_prefix, prefix;
    struct slice stripped_prefix;   /* for X-Forwarded-Prefix; empty: none */
    const struct path_regex *regex; /* regex + path template; NULL: none */
};

/* The effective policy of a plan. Plans with the same effective policy share one. */
struct plan_policy {
    uint32_t timeout_ms; /* whole request; 0: none */
    uint32_t idle_ms;
    struct progress_plan progress;
    uint64_t body_bytes;    /* 0: unlimited */
    uint8_t tier;           /* of importance, see policy.h */
    uint8_t secret_headers; /* enum secret_headers */
    uint32_t log_sample;    /* in 1/10,000; GW_ABSENT_SHARE: the Cluster's setting */
    uint32_t trace_sample;  /* the same */
    uint32_t request_header_count, response_header_count;
    uint32_t addresses_count, ban_exemption_count, ban_count;
    uint32_t rate_limit_count, in_flight_count;
    const struct header_change *request_headers, *response_headers;
    const struct addresses_plan *const *addresses; /* allow and deny lists */
    /* Those of `addresses` whose `allow` exempts a client from bans. */
    const struct addresses_plan *const *ban_exemptions;
    const struct anomaly_plan *anomaly;   /* NULL: none */
    const struct ban_plan *bans;          /* when to ban a client for failed requests */
    const struct plan_auth *auth;         /* NULL: no authentication or authorization */
    const struct hedge_plan *hedge;       /* NULL: none */
    const struct cors_plan *cors;         /* NULL: none */
    const struct compress_plan *compress; /* NULL: none */
    const struct rate_limit_plan *rate_limits;
    const struct in_flight_plan *in_flight;
    struct retry_plan retry;
};

/* What few Routes set. The plans of a Route share it, and so do all Routes without any. */
struct plan_options {
    const struct plan_split *splits; /* none if the plan has `only` */
    uint32_t split_count, weight_total;
    struct bulkhead_limits bulkhead;            /* per node */
    const struct plan_rewrite *rewrite;         /* NULL: none */
    const struct plan_maintenance *maintenance; /* NULL: not in maintenance */
    const struct plan_fallback *fallback;       /* NULL: none */
    const struct plan_response *response;       /* NULL for PLAN_PROXY */
    const struct service_handle *mirror;        /* NULL: none */
    uint32_t mirror_share;                      /* of requests, in 1/10,000 */
};
extern const struct plan_options plan_no_options;

/* How to handle a request: the route's action and its effective policy. */
struct plan {
    struct slice route; /* name */
    /* Identifies `route` in the workers' caches. Not 0, and never used for another name. */
    uint64_t serial;
    const struct plan_policy *policy;
    const struct plan_options *options; /* never NULL */
    const struct filter_chain *filters;
    const struct router_route *match;      /* NULL: the plan belongs to no Route */
    const struct service_handle *only;     /* the single Service, if there is no split */
    struct health_slot *only_health_state; /* see plan_route_health_state() */
    uint64_t route_stat;          /* its key for anomaly detection; 0: not monitored */
    const struct slice *upgrades; /* tokens that may become a tunnel */
    uint32_t upgrade_count;
    uint8_t action;   /* enum plan_action */
    uint8_t split_by; /* enum split_by of the schema */
    bool any_upgrade; /* for relayed requests, which the first gateway has checked */
};

/* The pattern that names the plan's paths in traces, such as "/api/" and a star. It is in
 * `out`, cut at `capacity`, or borrowed from the plan. Empty: the plan has none. */
struct slice plan_path_pattern(const struct plan *plan, char *out, size_t capacity);

struct health_slot *plan_find_route_health_state(const struct plan *plan,
                                                 const struct target_service *service);
/* The slot of the breaker for this route's requests to `service`, borrowed from the runtime
 * config. NULL if no other Route uses the Service: its own breaker is as narrow. */
static inline struct health_slot *
plan_route_health_state(const struct plan *plan, const struct target_service *service)
{
    return plan->only == service->handle ? plan->only_health_state
                                         : plan_find_route_health_state(plan, service);
}
/* The same by the Route's name. Also NULL if there is no such Route or `service` is NULL.
 */
struct health_slot *runtime_config_route_health_state(const struct runtime_config *runtime,
                                                      const struct target_service *service,
                                                      struct slice route);

/* A rate limit of a Listener. */
struct runtime_config_rate {
    uint64_t count, per_ms; /* per_ms 0: none */
};

struct router;

struct runtime_config_listener {
    uint32_t number;
    struct slice name;
    uint8_t mode;  /* enum listener_mode */
    char bind[80]; /* after the node's override */
    uint64_t header_bytes, header_count, target_bytes, body_bytes;
    uint32_t header_timeout_ms, idle_ms, write_stall_ms, drain_ms;
    uint32_t body_grace_ms, linger_ms;
    uint32_t half_close_ms;         /* 0: unlimited */
    uint64_t connections;           /* 0: unlimited */
    uint64_t body_rate;             /* least bytes per second; 0: none */
    uint64_t address_connections;   /* per client; 0: unlimited */
    struct rate address_handshakes; /* the same; count 0: unlimited */
    const struct cidr_set *trusted_proxies;
    unsigned proxy_versions; /* of the PROXY protocol: enum proxy_protocol_header_versions;
                                0: none */
    bool forwarded_x, forwarded_rfc7239;
    bool normalizes_paths;                /* paths: normalize */
    const struct plan *tcp;               /* the plan of mode tcp; NULL in other modes */
    const struct router *https_redirects; /* NULL: none */
    bool is_relay; /* its clients are gateways of the cluster: see peer_relay_in.h */
    bool speaks_http1, speaks_http2;
    uint32_t h2_streams;
    uint64_t h2_stream_window, h2_connection_window;
    struct runtime_config_rate h2_resets, h2_control_frames;
    bool h2_windows_grow;      /* streamWindow is not set */
    bool h2_counts_all_resets; /* resets is set */
    struct tls_server *tls;    /* NULL: plain text, or failed */
    struct slice failure;      /* why this Listener cannot be served; else empty */
};
_Static_assert(offsetof(struct runtime_config_listener, number) == 0,
               "route_query_listener_number() reads it there");

/* Relaying of requests between gateways (node/proxy/forward/peer_relay_out.h,
 * peer_relay_in.h). */
#define RUNTIME_CONFIG_RELAY "_relay" /* not a valid resource name */

/* Another node, as compile_options give it. */
struct relay_gateway {
    uint64_t id;
    struct slice name, region, address; /* address: "host:port" of its peer port */
};

struct runtime_config_relay {
    struct target_service service; /* its endpoints are the other nodes' gateways */
    const unsigned
        *regions; /* per endpoint: its region's health state index, or RELAY_HERE */
    const uint64_t
        *node_ids; /* nodes that may relay; a removed node still has a certificate */
    size_t node_count;
    struct health_slot *self; /* this node's load; each endpoint's slot has that node's */
    struct runtime_config_listener listener; /* accepts relayed requests */
    struct plan plan;                        /* for relayed requests */
    uint32_t spare; /* share of spare capacity for relayed requests, in 1/10,000 */
};
#define RELAY_HERE UINT32_MAX /* this node's own region */

/* The host name for a URL. HTTP/1.0 without Host gets the address that it connected to. */
struct slice route_query_url_host(const struct route_query *query);

/* Returns the Location of a response with `https_port`. Its data is NULL if the request has
 * no host or the arena is full. */
struct slice plan_https_location(const struct plan_response *response,
                                 const struct route_query *query, struct arena *arena);

/* Finds a header for a policy, including one that the gateway removed, such as an API
 * key. */
static inline const struct http_header *route_query_header(const struct route_query *query,
                                                           struct slice name)
{
    const struct http_header *header = message_find(query->message, name, NULL);

    return header != NULL || query->original_message == NULL
               ? header
               : message_find(query->original_message, name, NULL);
}

/* Hooks that create TLS contexts, called on the thread pool. They read files and unseal
 * keys. Without them (tests, the simulator), TLS listeners are not served and upstream
 * connections use plain text. */
struct compile_tls {
    void *owner;
    /* On failure, `err` describes why the listener cannot be served. */
    enum result (*serve)(void *owner, const struct catalog *catalog,
                         const struct resource *listener, struct tls_server **ret_serve,
                         struct error *err);
    /* `service` includes the Cluster's defaults. Invalid TLS settings are reported when a
     * connection is made. */
    enum result (*dial)(void *owner, const struct catalog *catalog, struct slice name,
                        const struct service_spec *service, struct tls_upstream **ret_dial,
                        struct error *err);
    /* Called first in each compile. While its result stays the same, `dial` returns the
     * same context for an unchanged Service. May be NULL: then that is not known. */
    uint64_t (*dial_version)(void *owner, const struct catalog *catalog);
    /* Creates both TLS contexts for connections between gateways. False: not available. */
    bool (*relay)(void *owner, struct tls_server **ret_serve,
                  struct tls_upstream **ret_dial);
    void (*unserve)(struct tls_server *serve); /* any thread; accepts NULL */
    void (*undial)(struct tls_upstream *dial);
};

/* The hook that supplies fetched JWKS keys. Without it, such a Jwks has no keys. */
struct compile_keys {
    void *owner;
    /* Returns a reference for the caller. *ret_wanted, which may be NULL, collects unknown
     * key ids. On failure, `err` describes why there are no keys, and all tokens are
     * rejected. */
    enum result (*get)(void *owner, const struct resource *resource, struct jwks **ret_jwks,
                       struct jwks_unknown_keys **ret_wanted, struct error *err);
};

/* Hooks that read the node's files and sealed values. Without them, neither can be read. */
struct compile_files {
    void *owner;
    /* Changes whenever `open` may give other results for the same sealed values. */
    uint64_t key_version;
    /* Returns the content of a response body. It is valid until the next call, and the same
     * throughout a compile. */
    enum result (*read)(void *owner, struct slice path, struct slice *ret_content,
                        struct error *err);
    /* Returns the secret content of the field at `path`. It is valid until the next
     * call. */
    enum result (*open)(void *owner, const struct resource *resource, const char *path,
                        const struct blob *blob, struct slice *ret_content,
                        struct error *err);
};

/* What the filter chain of one plan is compiled from. */
struct filter_compile {
    struct arena *arena; /* lives as long as the plan */
    const struct plan
        *plan; /* complete but for its chain; NULL: requests without a route */
    const struct effective *effective; /* borrowed; NULL: no Policy applies */
    const struct filter_chain *shared; /* the chains that later plans may reuse */
    struct arena *shared_arena;        /* for those chains */
};
typedef enum result (*compile_filters_fn)(struct filter_compile *compile,
                                          const struct filter_chain **ret_chain,
                                          struct error *err);

struct compile_options {
    uint64_t revision;
    /* Borrowed. The result shares with it whatever has not changed. NULL: compile all. */
    const struct runtime_config *previous;
    struct slice node_name, node_region, node_zone;
    bool is_witness;       /* a witness opens no listeners */
    uint64_t no_quorum_ms; /* without a quorum: see consumers.h */
    struct health_state *health_state;
    const struct discovered *discovered; /* by DNS; NULL: nothing. Borrowed */
    const struct bind_override {
        struct slice listener, bind;
    } * overrides;
    size_t override_count;
    /* NULL: plans get no filter chain, so the result must not be given to a worker. */
    compile_filters_fn compile_filters;
    const struct compile_tls *tls; /* outlives all runtime configs; may be NULL */
    const struct compile_keys
        *keys; /* may be NULL; `wanted` outlives all runtime configs */
    const struct compile_files *files;    /* may be NULL */
    const struct relay_gateway *gateways; /* the other nodes, except witnesses */
    size_t gateway_count;
    /* Called on the thread that drops the last reference. It must have
     * runtime_config_dispose() called on a thread that may block, because that frees
     * megabytes and takes the health state's lock. NULL: it is disposed of immediately. */
    void (*on_unused)(void *context, struct runtime_config *runtime);
    void *context;
};

struct access_names {
    const struct slice *items;
    uint32_t count;
};

/* Region.quotaShare */
struct runtime_config_share {
    struct slice region;
    uint32_t parts;
};

/* The Cluster settings that the workers and the health thread use. */
struct runtime_config_settings {
    struct rate vote_rate, verdict_rate; /* Cluster.verdicts.nodeRate, .rate */
    uint32_t verdict_burst;
    struct quota_leases quota_leases;
    const struct runtime_config_share *quota_shares; /* of the regions that have one */
    uint32_t quota_share_count;
    bool has_calendar_quotas;
    bool reason_header;
    bool endpoint_label;             /* in metrics */
    size_t max_series;               /* of metrics */
    uint32_t buffer_memory;          /* of the node's memory, in 1/10,000 */
    uint32_t keep_alive_off, reject; /* the same */
    uint32_t loop_lag_ms;
    bool access_log, access_log_json;
    bool access_log_by_route;                      /* some route has a sample of its own */
    uint32_t access_log_sample, access_log_errors; /* hundredths of a percent */
    struct slice access_log_file;                  /* empty: standard output */
    bool traces;                                   /* a collector is configured */
    bool trace_honours;              /* the client's trace context is trusted */
    uint32_t trace_sample;           /* in 1/10,000 */
    struct access_names log_headers; /* logged as well */
    struct access_names log_hidden_query, log_hidden_headers, log_hidden_cookies;
    /* Identity headers besides the built-in ones, in lower case. They are removed from
     * client requests on every route. A name of n bytes sets bit n % 64 of
     * identity_sizes. */
    struct access_names identity_headers;
    uint64_t identity_sizes;
    bool watches_routes;              /* some route has anomaly detection */
    const struct cidr_set *never_ban; /* wins over bans */
};

/* Runs on the thread pool, one compile at a time. The catalog must have passed
 * catalog_check(). If something still fails to compile, such as a regex, this returns an
 * error and the previous runtime config stays in use. */
enum result runtime_config_compile(const struct catalog *catalog,
                                   const struct compile_options *options,
                                   struct runtime_config **ret_runtime, struct error *err);
/* Any thread. Both accept NULL. */
struct runtime_config *runtime_config_ref(struct runtime_config *runtime);
void runtime_config_unref(struct runtime_config *runtime);
/* Frees it immediately. Only for the receiver of on_unused. */
void runtime_config_dispose(struct runtime_config *runtime);

uint64_t runtime_config_revision(const struct runtime_config *runtime);
uint32_t runtime_config_route_count(const struct runtime_config *runtime);
/* A Route's plan on the first class of listeners. NULL: there is no such Route. */
const struct plan *runtime_config_route_plan(const struct runtime_config *runtime,
                                             struct slice name);
/* False stops the iteration. */
typedef bool (*plan_visit_fn)(void *context, const struct plan *plan);
/* Visits the plans of all Routes, in the order of their names, and then those of Listeners.
 */
void runtime_config_each_plan(const struct runtime_config *runtime, plan_visit_fn visit,
                              void *context);
/* Visits only the plans that have a `route_stat`, in no particular order. */
void runtime_config_each_watched_plan(const struct runtime_config *runtime,
                                      plan_visit_fn visit, void *context);
/* Whether any `addresses.allow` list has the address, which can exempt it from bans. */
bool runtime_config_has_allowed(const struct runtime_config *runtime, const uint8_t *ip,
                                bool is_ip6);
uint32_t runtime_config_listener_count(const struct runtime_config *runtime);
const struct runtime_config_listener *
runtime_config_listener_at(const struct runtime_config *runtime, uint32_t number);
const struct runtime_config_listener *
runtime_config_listener_named(const struct runtime_config *runtime, struct slice name);
const struct target_service *runtime_config_service(const struct runtime_config *runtime,
                                                    struct slice name);
/* The version of a Service that one of the runtime config's plans uses. NULL if `handle` is
 * NULL. */
const struct target_service *runtime_config_service_of(const struct runtime_config *runtime,
                                                       const struct service_handle *handle);
uint32_t runtime_config_service_count(const struct runtime_config *runtime);
/* `index` is below the count. It is not the Service's number, and does not follow the order
 * of names. */
const struct target_service *runtime_config_service_at(const struct runtime_config *runtime,
                                                       uint32_t index);
/* Iterates over the Services in the order of their names. */
struct service_cursor {
    const struct runtime_config *runtime;
    struct cow_set_cursor at;
};
struct service_cursor runtime_config_services(const struct runtime_config *runtime);
/* NULL after the last one. */
const struct target_service *service_cursor_next(struct service_cursor *cursor);
/* `before` is NULL for a new Service, and `after` for a deleted one. Otherwise both have
 * the same name. */
typedef void (*service_diff_fn)(void *context, const struct target_service *before,
                                const struct target_service *after);
/* Reports the Services that differ. `before` may be NULL. If one runtime config descends
 * from the other, the cost follows the number of differences. */
void runtime_config_diff_services(const struct runtime_config *before,
                                  const struct runtime_config *after,
                                  service_diff_fn report, void *context);
struct health_state *runtime_config_health_state(const struct runtime_config *runtime);
/* NULL: relaying is off in both directions. */
const struct runtime_config_relay *
runtime_config_relay(const struct runtime_config *runtime);
/* The rules of the region's egress breaker (resilience/breaker/egress_breaker.h). */
const struct breaker_rules *
runtime_config_egress_rules(const struct runtime_config *runtime);
/* Whether any rateLimit is counted across nodes. */
bool runtime_config_shares_rates(const struct runtime_config *runtime);
struct slice runtime_config_node_name(const struct runtime_config *runtime);
struct slice runtime_config_node_region(const struct runtime_config *runtime);
const struct runtime_config_settings *
runtime_config_settings(const struct runtime_config *runtime);
/* Warnings about settings that will not work as written, for the log: "Route/hello: …". */
uint32_t runtime_config_warning_count(const struct runtime_config *runtime);
struct slice runtime_config_warning_at(const struct runtime_config *runtime,
                                       uint32_t number);

/* Prefetches routing data for a request to `host`. */
void runtime_config_prefetch(const struct runtime_config *runtime, struct slice host);

/* Returns the plan for a request, valid while the runtime config is pinned. NULL means
 * no_route, or method_not_allowed if *ret_allowed has the bits of methods that would
 * match. */
const struct plan *runtime_config_plan(const struct runtime_config *runtime,
                                       const struct route_query *query,
                                       uint32_t *ret_allowed);

/* The filter chain for requests that match no route. */
const struct filter_chain *
runtime_config_unrouted_filters(const struct runtime_config *runtime);

/* For a CORS preflight: the plan of the request that it announces, if that plan has `cors`.
 * NULL: the request is routed like any other. */
const struct plan *runtime_config_preflight_plan(const struct runtime_config *runtime,
                                                 const struct route_query *query);

static inline struct slice route_query_sent_path(const struct route_query *query)
{
    return query->sent_path.data != NULL ? query->sent_path : query->path;
}

/* Returns the plan for a connection to a tls-passthrough Listener, or NULL. `name` is the
 * SNI in lower case. An empty name matches only Routes without hosts. Such Routes match by
 * hosts and listeners alone: see router_allows_passthrough(). */
const struct plan *
runtime_config_plan_of_name(const struct runtime_config *runtime,
                            const struct runtime_config_listener *listener,
                            struct slice name);

/* Expands a template at request time into the arena: ${region} ${node} ${request.id}
 * ${client.ip} … */
struct template_vars {
    const struct runtime_config *runtime;
    const struct plan *plan;
    const struct route_query *query;
    struct slice request_id, client_ip, scheme, service;
    struct slice cert_subject; /* of the client's certificate */
    struct slice consumer; /* the client's identity (principal.h); empty: use its address */
    const struct jwt *jwt; /* the client's token; NULL: none */
    struct slice captures[10];
    unsigned capture_count;
};
struct slice template_expand(const struct template *template,
                             const struct template_vars *vars, struct arena *arena);
/* How values are escaped in a body, by content type, so that a client cannot inject
 * markup. */
enum body_quoting { BODY_UNTYPED, BODY_MARKUP, BODY_JSON, BODY_PLAIN };
/* Expands the `body_template` in the arena. data NULL: out of memory. */
struct slice plan_body(const struct plan_response *response,
                       const struct template_vars *vars, struct arena *arena);
/* Returns the Location of a redirect. */
struct slice plan_redirect_location(const struct plan_response *response,
                                    const struct template_vars *vars, struct arena *arena);
/* Expands `rewrite.host`. The data is NULL if the client's values make no valid host. */
struct slice plan_rewrite_host(const struct plan *plan, const struct template_vars *vars,
                               struct arena *arena);
/* Returns the target for the upstream: the path and query of vars->query, after `rewrite`.
 * Without a rewrite it borrows from the request. A rewrite by regex sets the captures. The
 * data is NULL if the client's values make no valid target, or when out of memory. */
struct slice plan_rewrite_target(const struct plan *plan, struct template_vars *vars,
                                 struct arena *arena);

/* The result of routing for `gwctl explain`: the plan, and the similar routes that were
 * skipped, each with the reason. It scans all routes, so it is only for the admin API. */
struct explain_skip {
    struct slice route;
    char why[96];
};
struct explain_route {
    const struct plan *plan; /* or NULL */
    struct explain_skip skipped[64];
    unsigned skipped_count;
};
void runtime_config_explain(const struct runtime_config *runtime,
                            const struct route_query *query,
                            struct explain_route *ret_explained);
/* Explains a connection to a tcp or tls-passthrough Listener. `name` is the SNI, which only
 * tls-passthrough uses. */
void runtime_config_explain_tcp(const struct runtime_config *runtime,
                                const struct runtime_config_listener *listener,
                                struct slice name, struct explain_route *ret_explained);

#endif
