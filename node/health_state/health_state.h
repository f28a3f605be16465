/* Health state: the health thread's decisions for workers to read, and request outcomes for
 * the health thread to read.
 *
 * There is a slot for each endpoint ("service/address:port"), Service ("service") and route
 * of a Service ("service:route"), as seen from this node's region. Slots are created when
 * the control plane compiles a configuration, never move, and are freed after the last
 * runtime config that uses them. The slot of an endpoint or a route references that of its
 * Service.
 *
 * The health thread sets the share of requests that a slot admits, and offers single
 * trials. Workers check the slot before each attempt and record the outcome in their own
 * shard. Neither waits: a check is a relaxed load, and recording adds to a cell with one
 * writer. The lock is taken only to create, find and release slots and to collect outcomes,
 * never on the request path. Times are monotonic milliseconds. */
#ifndef GW_NODE_HEALTH_STATE_HEALTH_STATE_H
#define GW_NODE_HEALTH_STATE_HEALTH_STATE_H

#include "base/error.h"
#include "base/rng.h"

#define HEALTH_STATE_ALL 10000u /* a share of 100% */

enum health_status { HEALTH_STATE_UP, HEALTH_STATE_DOWN, HEALTH_STATE_DRAINING };

struct health_state;
struct health_slot;        /* never moves; alive while referenced */
struct health_state_shard; /* one worker's outcomes */

struct health_state *health_state_new(void);
/* Call once no slot or shard is in use. */
void health_state_free(struct health_state *health_state);

/* ---- slots: the control thread, the health thread or the thread pool ---- */

/* Finds or creates the slot of a key, and adds a reference. NULL: out of memory. */
struct health_slot *health_slot_ref(struct health_state *health_state, struct slice key);
/* The same, but returns NULL if the slot does not exist. Used to apply a verdict. */
struct health_slot *health_slot_find(struct health_state *health_state, struct slice key);
/* After the last reference, the slot may be reused for another key. */
void health_slot_unref(struct health_state *health_state, struct health_slot *slot);
/* Slots in use. */
size_t health_slot_count(struct health_state *health_state);

/* A region's number, which is never reused. Returns HEALTH_STATE_REGIONS if all are taken:
 * such a region gets no relayed requests, and its endpoints are not avoided when it is
 * down. */
#define HEALTH_STATE_REGIONS 64u
unsigned health_state_region(struct health_state *health_state, struct slice name);

/* Copies the last name that got no number. Returns false if every name got one. */
#define HEALTH_STATE_REGION_NAME_SIZE 64
bool health_state_excess_region(struct health_state *health_state,
                                char ret_name[HEALTH_STATE_REGION_NAME_SIZE]);

/* A region's number as a bit; 0 if there are too many regions. */
uint64_t health_state_region_bit(struct health_state *health_state, struct slice name);

/* ---- regions: written by the control thread, read by any thread ---- */

/* `avoided`: bits of other regions that take no traffic. `excess`: the share of this
 * region's requests that exceeds its capacity as a result, in 1/10,000. */
void health_state_set_regions(struct health_state *health_state, uint64_t avoided,
                              uint32_t excess);
uint64_t health_state_avoided(const struct health_state *health_state);
uint32_t health_state_excess(const struct health_state *health_state);

/* ---- decisions: the health thread only ---- */

/* The source of a decision. */
enum health_state_by {
    HEALTH_STATE_BY_CLUSTER,  /* a verdict */
    HEALTH_STATE_BY_NODE,     /* this node alone */
    HEALTH_STATE_BY_OPERATOR, /* a forced state */
    HEALTH_STATE_BY_COUNT
};

struct health_decision {
    uint32_t share;           /* of requests admitted, in 1/10,000 */
    bool is_draining;         /* the endpoint takes no new requests, whatever `share` is */
    bool is_panic;            /* a service has too few endpoints left: see Service.panic */
    bool allows_extra_trials; /* see struct observer_decision */
    enum health_state_by by;
    uint64_t verdict; /* index of its log entry; 0: none */
    uint64_t next_ms; /* the earliest time at which it may change; 0: unknown */
    uint64_t said_ms; /* the current time; needed only with `is_draining` */
};

/* Publishes a decision. The first four fields change atomically. A concurrent reader may
 * see old values of the others. */
void health_slot_publish(struct health_slot *slot, const struct health_decision *word);
/* Shorthand for up, down or draining, without a verdict. */
void health_slot_set(struct health_slot *slot, enum health_status state);

/* Sets whether a Service's breaker is closed in another region, given by its number. */
void health_slot_publish_remote(struct health_slot *slot, unsigned region, bool is_well);

/* A single request that is admitted although the slot admits none or few. */
struct health_state_trial {
    uint64_t number;   /* not 0, and never used for this slot before */
    uint64_t barred;   /* the client that failed the last trial, and is excluded; 0: none */
    uint64_t until_ms; /* the trial must begin before this time */
};
/* Offers the trial to the next request. Withdraws an earlier one that was not taken. */
void health_slot_offer(struct health_slot *slot, const struct health_state_trial *trial);
/* False: a request has already taken it. */
bool health_slot_withdraw(struct health_slot *slot, uint64_t number);

enum health_state_outcome {
    HEALTH_STATE_GOOD,
    HEALTH_STATE_BAD,  /* an error status, a response timeout or a reset; any failure of a
                          trial */
    HEALTH_STATE_VOID, /* no evidence, as when the client left; trials only */
    /* Not for trials: */
    HEALTH_STATE_UNREACHABLE,  /* no connection: refused, connect timeout or TLS failure */
    HEALTH_STATE_SERVER_ERROR, /* a 5xx that is not in breaker.failures */
};
struct health_state_result {
    enum health_state_outcome outcome;
    uint64_t client;
    uint64_t at_ms;
};
/* The outcome of the trial. False: there is none yet. */
bool health_slot_result(const struct health_slot *slot, uint64_t number,
                        struct health_state_result *ret_result);
/* When a request last arrived while the slot was restricted, to within 10 ms; 0: never. */
uint64_t health_slot_asked_ms(const struct health_slot *slot);

/* Returns and clears the time given to health_slot_note_connect(); 0: there is none. */
uint64_t health_slot_take_connect(struct health_slot *endpoint, uint64_t now_ms);

/* Outcomes of requests to one slot: `good` successes followed by `bad` failures of one
 * client. They are ordered within a worker, but workers are read one after another, so
 * evaluate them only after health_state_collect returns. */
struct health_outcomes {
    struct health_slot *slot;
    struct slice key; /* borrowed during the callback */
    uint32_t good, bad;
    uint64_t client; /* of the failures; 0: unknown, too many arrived at once */
    uint64_t well;   /* a client with a recent success; 0: none */
    uint64_t at_ms;  /* of the failure; 0: some time since the last collection */
    enum health_state_outcome outcome; /* of the failures, if their client is known */
    /* Of an endpoint's failure: the key of the request's route, borrowed; or empty. */
    struct slice route;
};
typedef void (*health_outcomes_fn)(void *owner, const struct health_outcomes *news);
/* Collects all outcomes recorded since the last call. One thread at a time. `tell` runs
 * under the lock, so it must not call the functions that take it (ref, find, unref, count).
 * Without outcomes, its cost for each worker is one check for every 256 slots. */
void health_state_collect(struct health_state *health_state, health_outcomes_fn tell,
                          void *owner);
/* The failures so far whose client was dropped because a ring was full. */
uint64_t health_state_lost(struct health_state *health_state);

/* An eventfd that becomes readable at the first failure after it was armed, so that the
 * health thread reacts at once. The caller reads its eight bytes. -1: it could not be
 * created. */
int health_state_wakeup_fd(const struct health_state *health_state);
void health_state_wakeup_arm(struct health_state *health_state);

/* ---- admission and outcomes: workers ---- */

/* The shard of a worker, by its number. It lives as long as the health state, so a later
 * worker with that number continues it. Takes the lock. NULL: out of memory. */
struct health_state_shard *health_state_shard(struct health_state *health_state,
                                              unsigned number);

enum health_status health_slot_state(const struct health_slot *slot);
/* The share of requests admitted, from 0 to HEALTH_STATE_ALL. */
uint32_t health_slot_share(const struct health_slot *slot);
/* When it first began to drain; 0: it is not draining. */
uint64_t health_slot_drained_ms(const struct health_slot *slot);
bool health_slot_is_panic(const struct health_slot *slot);
bool health_slot_allows_extra_trials(const struct health_slot *slot);
/* For a Service: whether its breaker is closed in another region, given by its number. */
bool health_slot_is_well_in(const struct health_slot *slot, unsigned region);
/* For a Service: whether workers can skip all checks. All requests are admitted, there is
 * no panic, no route is restricted, and no endpoint offers a trial. */
bool health_slot_is_unrestricted(const struct health_slot *slot);
/* For a service: whether one of its endpoints has a trial to offer. */
bool health_slot_has_trials(const struct health_slot *service);

/* The request to admit. `client` is a hash of its credential, or else of its network (/24
 * or /56), and is never 0. */
struct health_request {
    uint64_t client;
    uint64_t now_ms;
    struct rng *rng;
};
/* Whether the request is admitted. If it is a trial, *ret_trial is the number to record its
 * outcome with, else 0. While the slot is restricted, every request updates
 * health_slot_asked_ms. */
bool health_slot_admit(struct health_slot *slot, const struct health_request *request,
                       uint64_t *ret_trial);
/* Takes the trial that is on offer; 0: none for this client. */
uint64_t health_slot_try(struct health_slot *slot, const struct health_request *request);

/* Records an attempt's outcome in its endpoint's slot, from which the health thread derives
 * the Service's. `shard` may be NULL. */
void health_state_record(struct health_state_shard *shard,
                         const struct health_slot *endpoint,
                         enum health_state_outcome outcome, uint64_t client,
                         uint64_t now_ms);
/* The same, and also in the slot of the request's route, which may be NULL. A connection
 * failure does not depend on the route, so it is not recorded there. */
void health_state_record_with_route(struct health_state_shard *shard,
                                    const struct health_slot *endpoint,
                                    const struct health_slot *route,
                                    enum health_state_outcome outcome, uint64_t client,
                                    uint64_t now_ms);
/* Records that the endpoint has accepted a new connection, no earlier than `at_ms`. That
 * can stand in for a TCP health check. */
void health_slot_note_connect(struct health_slot *endpoint, uint64_t at_ms);
/* Records the outcome of a trial of an endpoint or a Service, in addition to
 * health_state_record. Does nothing if `trial` is 0. */
void health_state_record_trial(struct health_slot *slot, uint64_t trial,
                               enum health_state_outcome outcome, uint64_t client,
                               uint64_t now_ms);

/* Details for a rejection: the seconds for Retry-After (at least 1), the log index of the
 * verdict, and the source of the decision. */
uint32_t health_slot_retry_after_s(const struct health_slot *slot, uint64_t now_ms);
uint64_t health_slot_verdict(const struct health_slot *slot);
enum health_state_by health_slot_by(const struct health_slot *slot);

/* A fault point: until `until_ms` the endpoint accepts requests and never responds; 0:
 * off. */
bool health_slot_is_hole(const struct health_slot *slot, uint64_t now_ms);
void health_slot_hole_set(struct health_slot *slot, uint64_t until_ms);

#endif
