/* All that one node knows of the Services of its region and their endpoints: what came of
 * its own calls, what it decides for itself, what the cluster has decided. From that
 * follows what it lets through, what it tells the leader, and when it probes.
 *
 * Pure: time is an argument, hands and eyes are the hooks (node/health). One thread. Only
 * keys of which there is something to say are kept, so a quiet Service costs nothing.
 *
 * Names are those of the board: "SERVICE" and "SERVICE/ADDRESS:PORT", without the region.
 */
#ifndef GW_RESILIENCE_BREAKER_OBSERVER_H
#define GW_RESILIENCE_BREAKER_OBSERVER_H

#include "resilience/breaker/breaker.h"
#include "resilience/breaker/message.h"

#define OBSERVER_BATCH_MS 50   /* 20 batches a second */
#define OBSERVER_ALONE_MS 3000 /* without a leader for so long a node goes by itself */

/* The share of a key whose state is in doubt: every request that can go elsewhere does, and
 * the others are let through. */
#define OBSERVER_SHARE_DOUBT 1

struct observer;

struct observer_time {
    uint64_t now_ms;  /* monotonic */
    uint64_t boot_ms; /* goes on while the machine sleeps: for what must be given back */
    uint64_t log_ms;  /* log time, as this node guesses it; never ahead of it */
};

enum observer_check {
    OBSERVER_CHECK_NONE,
    OBSERVER_CHECK_CONNECT, /* says little: a request is the better probe */
    OBSERVER_CHECK_REQUEST
};
/* A Service as configured. */
struct observer_service {
    const struct breaker_rules *rules; /* borrowed until observer_configured */
    uint32_t panic_below;              /* available endpoints, in 1/10,000 */
    /* Panic is judged on the endpoints of this node's region. */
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
/* What workers are to be told. */
struct observer_word {
    uint32_t share;  /* of calls let through, in 1/10,000 */
    bool is_panic;   /* a Service with too few endpoints left */
    bool is_drained; /* an endpoint: see breaker_is_drained */
    /* Only requests have failed, and the breaker has its default settings. Workers may then
     * send some requests beyond the share: node/health_state/extra_trial.h,
     * node/proxy/attempt/ejected.h.
     */
    bool allows_extra_trials;
    enum observer_by by;
    uint64_t verdict; /* index of its entry; 0: none */
    uint64_t next_ms; /* monotonic: when it may change at the earliest; 0: not known */
};

/* One call or check to the key. Ends by observer_probed, once; later than `until_ms` it has
 * failed without that. */
struct observer_probe {
    uint64_t number;   /* never 0, never used before */
    uint64_t call_ms;  /* a request may begin it before this; 0: none may */
    uint64_t barred;   /* the client that may not have it: it failed the last; 0: nobody */
    uint64_t check_ms; /* then a check may, before this; 0: none may */
    uint64_t until_ms;
    uint32_t
        connect_ms;  /* a check fails if it has not connected by then; 0: no such limit */
    bool checks_all; /* a Service passes the check if any of its endpoints does */
};

struct observer_hooks {
    void *owner;
    /* Of a Service or an endpoint; false: there is none. */
    bool (*service)(void *owner, struct slice name, struct observer_service *ret_service);
    /* The same of the way out of the region (resilience/breaker/egress_breaker.h); NULL:
     * nobody looks at it. */
    bool (*path)(void *owner, struct observer_service *ret_path);
    /* What the hooks below call the key by; NULL: no memory. */
    void *(*open)(void *owner, struct slice name);
    void (*close)(void *owner, void *tag);
    void (*say)(void *owner, void *tag, const struct observer_word *word);
    void (*probe)(void *owner, void *tag, const struct observer_probe *probe);
    /* When a call was last refused; 0: never. */
    uint64_t (*asked_ms)(void *owner, void *tag);
    /* Is this node one of those that check the key? */
    bool (*is_prober)(void *owner, void *tag);
    /* Has that node been heard lately? NULL: always. */
    bool (*is_live)(void *owner, uint64_t node);
};

/* `node`: this one's id; `region` is copied. NULL without memory. */
struct observer *observer_new(const struct observer_hooks *hooks, uint64_t node,
                              struct slice region, uint64_t seed);
/* Lets go of all keys. NULL is fine. */
void observer_free(struct observer *observer);

/* Cluster.verdicts.nodeRate: of batches, in the mean; one in OBSERVER_BATCH_MS until this
 * was called. */
void observer_pace(struct observer *observer, struct rate rate);
/* The configuration is another: keys that are gone are dropped. */
void observer_configured(struct observer *observer);
/* Whom this node hears lead, by id and term; 0: nobody. Again is fine. */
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
/* The outcomes of requests to an endpoint or on a route: see struct health_state_news. */
struct observer_news {
    struct slice name;
    uint32_t good, bad;
    uint64_t client, well;
    enum failure_kind kind; /* of the failures */
    struct slice route;     /* of an endpoint's failures: "SERVICE:ROUTE"; or empty */
};
void observer_hear(struct observer *observer, const struct observer_news *news,
                   const struct observer_time *time);

enum observer_outcome {
    OBSERVER_GOOD,
    OBSERVER_BAD,
    OBSERVER_VOID,       /* no evidence */
    OBSERVER_UNREACHABLE /* a check could not connect to the port that requests go to */
};
/* `client`: who called; 0: a check. */
void observer_probed(struct observer *observer, struct slice name, uint64_t number,
                     enum observer_outcome outcome, uint64_t client,
                     const struct observer_time *time);
/* After each regular check of an endpoint: has it fallen, or risen, by now? */
void observer_checked(struct observer *observer, struct slice name, enum vote_check check,
                      const struct observer_time *time);
/* Whether the last failed check of an endpoint was OBSERVER_UNREACHABLE. */
void observer_check_failed(struct observer *observer, struct slice name,
                           bool is_unreachable);
/* Whether the endpoint has served a request in the last `span_ms`, and failed none since.
 */
bool observer_is_serving(const struct observer *observer, struct slice name,
                         uint32_t span_ms, const struct observer_time *time);
/* May regular checks of an endpoint be sent? Not while it or its Service is out. */
bool observer_may_check(const struct observer *observer, struct slice name);
/* Is the Service one of those that the broken way out of the region has cut off? */
bool observer_is_cut(const struct observer *observer, struct slice name);
/* May a probe of that way go to the Service? Not while it has one of its own. */
bool observer_is_on_way(const struct observer *observer, struct slice name);
/* May that probe be one of its calls? Not where its own breaker may want one at any moment:
 * a Service has one trial on offer, and the one that is pushed out would count as failed.
 */
bool observer_lends_calls(const struct observer *observer, struct slice name);
/* The leader wants a fresh word on a key (MESSAGE_ASK). */
void observer_asked(struct observer *observer, struct slice key,
                    const struct observer_time *time);

/* Draws the conclusions; some 20 times a second, and after bad news. */
void observer_turn(struct observer *observer, const struct observer_time *time);
/* What the leader is to hear next: `items` are filled; 0: nothing, or not yet. Keys are
 * borrowed until the next call of anything here. */
size_t observer_batch(struct observer *observer, struct message_item items[MESSAGE_ITEMS],
                      const struct observer_time *time);
/* The last batches may not have arrived: all is told again. */
void observer_tell_again(struct observer *observer);

struct observer_counters { /* only ever rise */
    uint64_t batches, votes, claims, probes, declined, late;
};
struct observer_counters observer_counters(const struct observer *observer);
/* For people: this node's own word on a key. False: it has none. */
struct observer_view {
    struct node_vote vote;
    struct observer_word word;
    bool is_alone; /* without a quorum, or by Service.breaker.scope */
};
bool observer_view(const struct observer *observer, struct slice name,
                   struct observer_view *ret_view);
size_t observer_count(const struct observer *observer);

#endif
