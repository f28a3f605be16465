/* The observer holds one node's view of its region's Services and endpoints: the outcomes
 * of its requests, its local decisions and the cluster's verdicts. From these it derives
 * which requests to allow, what to report to the leader and when to probe.
 *
 * It does no I/O: time is an argument, and node/health supplies the hooks. One thread. It
 * keeps only keys that have state, so an idle Service costs nothing.
 *
 * Names are those of node/health_state: "SERVICE" and "SERVICE/ADDRESS:PORT", without the
 * region. */
#ifndef GW_RESILIENCE_BREAKER_OBSERVER_H
#define GW_RESILIENCE_BREAKER_OBSERVER_H

#include "resilience/breaker/breaker.h"
#include "resilience/breaker/message.h"

#define OBSERVER_BATCH_MS 50 /* 20 batches a second */
/* After this long without a leader, a node decides alone. */
#define OBSERVER_ALONE_MS 3000

/* The share of a key whose state is in doubt: every request that can go elsewhere does, and
 * the others are let through. */
#define OBSERVER_SHARE_DOUBT 1

struct observer;

struct observer_time {
    uint64_t now_ms;  /* monotonic */
    uint64_t boot_ms; /* keeps running during suspend; for leases */
    uint64_t log_ms;  /* this node's estimate of log time; never ahead */
};

enum observer_check {
    OBSERVER_CHECK_NONE,
    OBSERVER_CHECK_CONNECT, /* weak evidence: a request is the better probe */
    OBSERVER_CHECK_REQUEST
};
/* A Service as configured. */
struct observer_service {
    const struct breaker_rules *rules; /* borrowed until observer_configured */
    uint32_t panic_below;              /* available endpoints, in 1/10,000 */
    /* Only the endpoints of this node's region count for panic mode. */
    uint32_t remote_count; /* endpoints that do not count for it */
    bool is_remote;        /* the key is one of them */
    uint32_t request_ms;   /* how long a request may take, as a probe */
    enum observer_check check;
    uint32_t callable; /* endpoints that this node may use; 0: all */
    bool has_standby;  /* some of them are used only when nearer ones are out */
    bool has_series;   /* the cluster's stored format has probe series
                          (resilience/breaker/probe_series.h) */
};

enum observer_by { OBSERVER_BY_CLUSTER, OBSERVER_BY_NODE, OBSERVER_BY_OPERATOR };
/* The decision on a key, as published to the workers. */
struct observer_decision {
    uint32_t share;  /* of requests allowed, in 1/10,000 */
    bool is_panic;   /* a Service with too few endpoints left */
    bool is_drained; /* an endpoint: see breaker_is_drained */
    /* Only requests have failed, and the breaker has its default settings. Workers may then
     * send some requests beyond the share: node/health_state/extra_trial.h,
     * node/proxy/balancer/ejected.h.
     */
    bool allows_extra_trials;
    enum observer_by by;
    uint64_t verdict; /* index of its entry; 0: none */
    uint64_t next_ms; /* monotonic: when it may change at the earliest; 0: not known */
};

/* One trial request or health check to the key. observer_probed ends it, once. If it has
 * not ended by `until_ms`, it counts as failed, or a series abandons it. */
struct observer_probe {
    uint64_t number;   /* never 0, never used before */
    uint64_t call_ms;  /* a request may start it before this time; 0: never */
    uint64_t barred;   /* the client that failed the last trial and is excluded; or 0 */
    uint64_t check_ms; /* otherwise a check may, before this time; 0: never */
    uint64_t until_ms;
    uint32_t
        connect_ms;  /* a check fails if it has not connected by then; 0: no such limit */
    bool checks_all; /* a Service passes the check if any of its endpoints does */
};

struct observer_hooks {
    void *owner;
    /* Of a Service or an endpoint; false: there is none. */
    bool (*service)(void *owner, struct slice name, struct observer_service *ret_service);
    /* The same for the egress breaker (resilience/breaker/egress_breaker.h). NULL disables
     * it. */
    bool (*path)(void *owner, struct observer_service *ret_path);
    /* Returns the tag that identifies the key to the hooks below; NULL: out of memory. */
    void *(*open)(void *owner, struct slice name);
    void (*close)(void *owner, void *tag);
    void (*say)(void *owner, void *tag, const struct observer_decision *word);
    void (*probe)(void *owner, void *tag, const struct observer_probe *probe);
    /* When a request was last rejected; 0: never. */
    uint64_t (*asked_ms)(void *owner, void *tag);
    /* Whether this node is one of those that check the key. */
    bool (*is_prober)(void *owner, void *tag);
    /* Whether that node was heard from recently. NULL: always. */
    bool (*is_live)(void *owner, uint64_t node);
};

/* `node`: this one's id; `region` is copied. NULL without memory. */
struct observer *observer_new(const struct observer_hooks *hooks, uint64_t node,
                              struct slice region, uint64_t seed);
/* Releases all keys. Accepts NULL. */
void observer_free(struct observer *observer);

/* Sets the mean rate of batches, from Cluster.verdicts.nodeRate. Until then it is one per
 * OBSERVER_BATCH_MS. */
void observer_set_rate(struct observer *observer, struct rate rate);
/* Call after a configuration change. Drops the keys that no longer exist. */
void observer_configured(struct observer *observer);
/* The same in parts, which skip the keys of unchanged Services. Call the first for each
 * Service that has changed or was deleted, and then the second, which covers the keys of
 * routes and the egress breaker. */
void observer_service_configured(struct observer *observer, struct slice name);
void observer_routes_configured(struct observer *observer);
/* Sets the current leader and term; 0: no leader. Idempotent. */
void observer_led(struct observer *observer, uint64_t leader, uint64_t term,
                  const struct observer_time *time);
/* The committed record of a key of this region, with the region; NULL: there is none. */
void observer_record(struct observer *observer, struct slice key,
                     const struct breaker *record, const struct observer_time *time);

enum failure_kind {
    FAILURE_CONNECT,     /* refused, connect timeout or TLS: independent of the request */
    FAILURE_REQUEST,     /* an error status, a response timeout or a reset */
    FAILURE_SERVER_ERROR /* a 5xx that only counts against an endpoint */
};
/* The outcomes of requests to an endpoint or on a route: see struct health_outcomes. */
struct observer_outcomes {
    struct slice name;
    uint32_t good, bad;
    uint64_t client, well;
    enum failure_kind kind; /* of the failures */
    struct slice route;     /* of an endpoint's failures: "SERVICE:ROUTE"; or empty */
};
void observer_hear(struct observer *observer, const struct observer_outcomes *news,
                   const struct observer_time *time);

enum observer_outcome {
    OBSERVER_GOOD,
    OBSERVER_BAD,
    OBSERVER_VOID,       /* no evidence */
    OBSERVER_UNREACHABLE /* a check could not connect to the port that requests go to */
};
/* `client` sent the trial request; 0 for a health check. */
void observer_probed(struct observer *observer, struct slice name, uint64_t number,
                     enum observer_outcome outcome, uint64_t client,
                     const struct observer_time *time);
/* Reports the endpoint's health status after each regular check. */
void observer_checked(struct observer *observer, struct slice name, enum vote_check check,
                      const struct observer_time *time);
/* Whether the last failed check of an endpoint was OBSERVER_UNREACHABLE. */
void observer_check_failed(struct observer *observer, struct slice name,
                           bool is_unreachable);
/* Whether the endpoint has served a request in the last `span_ms`, and failed none since.
 */
bool observer_is_serving(const struct observer *observer, struct slice name,
                         uint32_t span_ms, const struct observer_time *time);
/* Whether periodic checks of an endpoint may be sent. They pause while it or its Service is
 * out. */
bool observer_may_check(const struct observer *observer, struct slice name);
/* Whether the open egress breaker blocks this Service. */
bool observer_is_cut(const struct observer *observer, struct slice name);
/* Whether an egress probe may go to this Service. Not while it has its own probe. */
bool observer_egress_may_probe(const struct observer *observer, struct slice name);
/* Whether an egress probe may use one of this Service's requests. Not if its own breaker
 * may need one: a Service offers one trial at a time, and a displaced trial would count as
 * failed. */
bool observer_egress_may_use_request(const struct observer *observer, struct slice name);
/* The leader requests a fresh vote on a key (MESSAGE_ASK). */
void observer_asked(struct observer *observer, struct slice key,
                    const struct observer_time *time);

/* Evaluates all keys: one "turn". Call it about 20 times a second, and after failures. */
void observer_turn(struct observer *observer, const struct observer_time *time);
/* Fills `items` with the next batch for the leader and returns their number; 0 if there is
 * nothing to send yet. Keys are borrowed until the next call to the observer. */
size_t observer_batch(struct observer *observer, struct message_item items[MESSAGE_ITEMS],
                      const struct observer_time *time);
/* Sends everything again, because recent batches may have been lost. */
void observer_report_again(struct observer *observer);

struct observer_counters { /* all monotonic */
    uint64_t batches, votes, claims, probes, declined, late;
};
struct observer_counters observer_counters(const struct observer *observer);
/* This node's own view of a key, for display. Returns false if it has none. */
struct observer_view {
    struct node_vote vote;
    struct observer_decision word;
    bool is_alone; /* without a quorum, or by Service.breaker.scope */
};
bool observer_view(const struct observer *observer, struct slice name,
                   struct observer_view *ret_view);
size_t observer_count(const struct observer *observer);

#endif
