/* The observer's state and internal functions, private to observer*.c and trip.c. */
#ifndef GW_RESILIENCE_BREAKER_OBSERVER_INTERNAL_H
#define GW_RESILIENCE_BREAKER_OBSERVER_INTERNAL_H

#include "base/list.h"
#include "base/table.h"
#include "resilience/breaker/local_breaker.h"
#include "resilience/breaker/local_eject.h"
#include "resilience/breaker/observer.h"
#include "resilience/breaker/probe_series.h"
#include "resilience/breaker/window.h"

#define OBSERVER_CLAIMS 4
/* The interval between two claims. A request this recent counts as still waiting. */
#define OBSERVER_CLAIM_MS 1000

#define OBSERVER_AGAIN_MS 5000 /* a bad vote is repeated at this interval */

/* Routes with a key on one node. Every turn visits each key. Successes alone may fill only
 * half of them, so that failing routes still fit. */
#define OBSERVER_ROUTES_MAX 4096

enum probe_kind {
    PROBE_NONE,
    PROBE_TRIAL, /* during a local ejection */
    PROBE_LEASE, /* under the cluster's lease */
    PROBE_ALONE, /* without a quorum */
    PROBE_FLOOR, /* a ramp allows at least one request a second */
    PROBE_LOOK   /* the leader asked */
};

struct probe {
    enum probe_kind kind;
    uint64_t number, epoch;
    uint64_t call_ms; /* after this, a request is assumed to have taken it */
    uint64_t until_ms;
    uint32_t timeout_ms; /* LEASE: that was claimed */
    bool is_call;        /* LEASE: for a request, not for a check */
    bool is_of_series;
};
struct claim {
    uint64_t number, boot_ms;
    uint32_t timeout_ms;
    bool is_call;
};

/* What remains to be reported to the leader. */
enum tell { TELL_VOTE = 1, TELL_CLAIM = 2, TELL_PROBED = 4, TELL_STEP = 8 };

/* The state of a Service's endpoints and routes, as the trip rules need it. */
struct survey {
    uint64_t turn; /* in which it was made */
    /* Numbers of endpoints: */
    uint32_t drained;
    uint32_t down;        /* ejected for failures, or their checks fail */
    uint32_t unreachable; /* down, held down, or failing to connect */
    uint32_t tried;       /* down, avoided, or with a failure in the window */
    /* Of the endpoints in use: */
    uint32_t run;           /* the sum of their failures in a row */
    uint64_t run_ms;        /* the first of those failures */
    uint64_t succeeding_ms; /* the last success of one that succeeds steadily */
    bool has_flawless;      /* one has many successes and no failure in the window */
    uint32_t failing_routes, healthy_routes;
    uint64_t healthy_route_ms; /* the last success of a route that has not failed since */
};

/* A Service, an endpoint or a route of a Service. */
struct observed {
    struct list_link link;       /* observer->services, else ->endpoints */
    struct list_link sibling;    /* endpoint, route: of its Service */
    struct list_link endpoints;  /* Service: those that are known */
    struct list_link routes;     /* the same */
    struct list_link route_link; /* route: observer->routes */
    struct list_link telling;    /* observer->telling */
    struct observed *service;    /* endpoint, route: its Service */
    struct slice key, name;      /* with and without region, one text behind this struct */
    uint64_t order;              /* message_order of the key */
    void *tag;
    struct observer_service config;

    /* The outcomes of requests. */
    struct window window;
    struct window_sum sum;
    uint32_t good, bad;          /* since the last turn */
    uint64_t came_ms, failed_ms; /* of the last outcome, the last failure */
    bool is_unreachable;         /* the last failure was a connection failure */
    bool is_route;
    uint64_t unreachable_ms;    /* of the last connection failure */
    struct {                    /* the other failures */
        uint64_t client, at_ms; /* of the last one */
        uint64_t other_ms;      /* of the last one of another client */
    } errors;
    uint64_t good_ms;      /* of the last success; unlike the window's, never cleared */
    uint64_t failed_route; /* endpoint: `order` of the route of its last failure; or 0 */
    uint32_t route_count;  /* Service: the length of `routes` */
    uint64_t untracked_good_ms; /* Service: the last success of a route without a key */
    struct survey survey;       /* Service */
    uint32_t out_count;         /* Service: endpoints that are out, this turn */

    /* This node's local decisions. */
    struct local_eject local_eject;
    bool is_shut;     /* the local ejection blocks requests; else it only votes */
    bool is_diverted; /* the local ejection does not vote */
    bool is_by_check; /* health checks began it, and also end it */
    struct local_breaker alone;
    bool is_alone;
    bool is_cut;       /* Service: turned bad while the egress breaker was open */
    uint64_t freed_ms; /* Service: was cut off, and a trial has reached it again */

    struct breaker *record; /* owned, from breaker_clone(); NULL: closed */
    uint64_t closed_ms;     /* when it was seen to close */
    uint32_t decays;        /* periods with successes since then */
    uint64_t step_ms;       /* RECOVERING: when its step was seen to begin */
    uint32_t step_requests, step_failures, step_told;

    enum vote_check check;
    uint64_t check_until_ms; /* the check's result expires then */
    struct node_vote vote;   /* as last reported */
    uint64_t told_ms;

    struct probe probe;
    uint64_t barred, floor_ms;
    uint64_t back_ms; /* when a check passed after failed ones; 0 after any failure */
    /* A ring of OBSERVER_CLAIMS, indexed by claim_count. Owned; NULL until the key has had
     * a record, without which there is no lease to claim. */
    struct claim *claims;
    unsigned claim_count;
    uint64_t claim_ms, epoch_done;
    struct {
        uint64_t epoch;
        uint32_t timeout_ms; /* of the next claim, which goes with a success */
        bool is_good, is_call;
        enum breaker_cause cause; /* this and the next: of a series */
        bool has_failed_trial;
    } result;
    struct series series;
    bool was_out; /* it had a series in the last turn */
    struct {
        uint64_t epoch; /* that this node holds for a series; 0: none */
        uint64_t until_boot_ms;
        uint64_t seen_epoch; /* in the record */
        uint64_t waiting_ms; /* since when this node wants it and no node holds it; or 0 */
        uint64_t repeat_ms;  /* when a release is sent again; 0: not planned yet */
        uint64_t quiet_ms;   /* the series is not put in doubt before this */
        bool has_failed_trial;
    } lease;
    bool is_look_due;          /* the leader asked while a probe was in flight */
    bool is_check_unreachable; /* endpoint: its last failed check could not connect */
    unsigned tell;             /* bits of enum tell */

    struct observer_decision word;
    bool has_said;
};

/* Which Services are probed to decide whether egress has recovered. */
enum egress_probe_set {
    EGRESS_PROBE_CUT,
    EGRESS_PROBE_REACHABLE, /* too few are blocked to blame egress */
    EGRESS_PROBE_ALL        /* none is reachable, and none is blocked by it */
};

struct observer {
    struct observer_hooks hooks;
    uint64_t node;
    char region[64];
    struct rng rng;
    struct table keys; /* by name */
    struct list_link services, endpoints, routes, telling;
    struct list_link paths; /* holds `path`, or is empty */
    struct observed *path;  /* the egress key (observer_egress.c); or NULL */
    enum egress_probe_set egress_probe_set; /* while it is out */
    uint32_t served;               /* successful requests in this turn, for any Service */
    const struct window **scratch; /* owned */
    size_t scratch_count;
    uint64_t turn;    /* counts from 1 */
    uint64_t numbers; /* of probes and claims */
    uint64_t leader, term, lost_ms;
    bool is_alone;
    uint32_t batch_ms;                 /* between two batches */
    uint64_t tokens_ms;                /* token bucket for batches, as a timestamp */
    uint32_t open_count, open_counted; /* keys with an open record: last turn, this turn */
    uint32_t route_count;              /* keys of routes */
    struct observer_counters counters;
};

static inline bool observed_is_endpoint(const struct observed *observed)
{
    return observed->service != NULL && !observed->is_route;
}
static inline bool observed_is_service(const struct observed *observed)
{
    return observed->service == NULL;
}
static inline bool observed_is_route(const struct observed *observed)
{
    return observed->is_route;
}
static inline enum breaker_state observed_state(const struct observed *observed)
{
    return observed->record == NULL ? BREAKER_CLOSED : observed->record->state;
}
/* Finds or creates the key. NULL: it is not configured, or out of memory. */
struct observed *observed_get(struct observer *observer, struct slice name);
struct observed *observed_find(const struct observer *observer, struct slice name);
void observed_drop(struct observer *observer, struct observed *observed);
/* Clears the request outcomes, so that counting starts again. */
void observed_reset_outcomes(struct observed *observed);
/* Whether its breaker blocks requests, except for probes. A ramp does not count. */
bool observed_is_out(const struct observed *observed);
/* Whether it is out, or this node has ejected it locally. */
bool observed_is_kept_away(const struct observed *observed, uint64_t now_ms);
bool observed_is_drained(const struct observed *observed);
/* Whether its checks fail. */
bool observed_has_fallen(const struct observed *observed, uint64_t now_ms);

void observed_mark_for_report(struct observer *observer, struct observed *observed,
                              enum tell what);

/* observer_probe.c */
void probe_turn(struct observer *observer, struct observed *observed,
                const struct observer_time *time);
void probe_look(struct observer *observer, struct observed *observed,
                const struct observer_time *time);
/* Call when the record has changed: a lease may have been granted or ended. */
void probe_follow(struct observer *observer, struct observed *observed,
                  const struct observer_time *time);

/* Notes a claim that is sent now, and returns it. */
const struct claim *probe_claim(struct observer *observer, struct observed *observed,
                                uint32_t timeout_ms, bool is_call,
                                const struct observer_time *time);

/* observer_series.c. Without series, observer_probe.c does all the probing. */
bool observed_has_series(const struct observed *observed);
void observed_series_turn(struct observer *observer, struct observed *observed,
                          const struct observer_time *time);
/* The record has changed. `claim`: this node's claim that its lease names, or NULL. */
void observed_series_follow(struct observer *observer, struct observed *observed,
                            const struct claim *claim, const struct observer_time *time);
void observed_series_ended(struct observer *observer, struct observed *observed,
                           const struct probe *probe, enum observer_outcome outcome,
                           const struct observer_time *time);
/* This node has found the key healthy without a quorum, so an open record is out of date.
 */
void observed_series_pass(struct observer *observer, struct observed *observed,
                          uint64_t now_ms);
/* After a new verdict. `before`: the series that this node ran until then. */
void observed_series_resume(struct observer *observer, struct observed *observed,
                            const struct series *before, uint64_t now_ms);
/* The share that this node lets through although the key is out; usually 0. */
uint32_t observed_series_share(const struct observed *observed, uint64_t now_ms);
/* See struct observer_decision. `share` is what this node allows. */
bool observed_allows_extra_trials(const struct observed *observed, uint32_t share);

/* observer_egress.c: after all Services had their turn. */
void egress_turn(struct observer *observer, const struct observer_time *time);
/* Whether this node cannot reach the Service, so that the egress breaker covers it. */
bool egress_cuts_off(const struct observed *service, uint64_t now_ms);
/* A trial has reached a Service that the egress breaker blocked. */
void egress_release_service(struct observer *observer, struct observed *service,
                            const struct observer_time *time);
/* Whether the cluster has agreed that egress is broken. */
bool egress_is_open(const struct observer *observer);

/* observer_eval.c: each period with successes undoes one doubling of the backoff. */
void observed_decay(struct observed *observed, uint64_t now_ms);

/* observer_report.c: computes the current vote, and whether it must be reported. */
void vote_turn(struct observer *observer, struct observed *observed,
               const struct observer_time *time);

#endif
