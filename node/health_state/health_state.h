/* What health has decided, as workers read it, and what came of calls, as health reads it.
 *
 * A slot per endpoint ("service/address:port"), service ("service") and route of a service
 * ("service:route"), all as seen from this node's region. Slots are made when control
 * compiles, in chunks that never move, and freed after the last snapshot that uses them.
 * The slot of an endpoint or a route holds that of its service.
 *
 * Health says how much of the calls a slot lets through, and offers single calls as
 * trials; workers ask before each attempt, and book what became of it in a shard of their
 * own. Nothing here waits: reading is a relaxed load, booking an addition to a cell with
 * one writer. Only making, finding and giving back slots, and health's look, take the
 * lock, which no worker does on a call. Times are of the monotonic clock, in ms. */
#ifndef GW_NODE_HEALTH_STATE_HEALTH_STATE_H
#define GW_NODE_HEALTH_STATE_HEALTH_STATE_H

#include "base/error.h"
#include "base/rng.h"

#define HEALTH_STATE_ALL 10000u /* a share of everything */

enum health_status { HEALTH_STATE_UP, HEALTH_STATE_DOWN, HEALTH_STATE_DRAINING };

struct health_state;
struct health_slot;        /* never moves; alive while referenced */
struct health_state_shard; /* one worker's books */

struct health_state *health_state_new(void);
/* Once no slot is used any more, and no shard. */
void health_state_free(struct health_state *health_state);

/* --- slots: control, health or pool ---------------------------------------- */

/* Finds or makes the slot of a key; shares. NULL when out of memory. */
struct health_slot *health_slot_ref(struct health_state *health_state, struct slice key);
/* The same, but NULL when there is none: for whoever brings a verdict. */
struct health_slot *health_slot_find(struct health_state *health_state, struct slice key);
/* After the last one the slot may serve another key. */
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

/* The same as a bit; none where there are too many. */
uint64_t health_state_region_bit(struct health_state *health_state, struct slice name);

/* --- what control says of regions, and any thread reads --------------------- */

/* `shunned`: bits of other regions that take no traffic. `excess`: the share of this
 * region's requests that is beyond its capacity for that, in 1/10,000. */
void health_state_say_regions(struct health_state *health_state, uint64_t avoided,
                              uint32_t excess);
uint64_t health_state_avoided(const struct health_state *health_state);
uint32_t health_state_excess(const struct health_state *health_state);

/* --- what health says: one thread ------------------------------------------ */

/* On what a word rests. */
enum health_state_by {
    HEALTH_STATE_BY_CLUSTER,  /* a verdict */
    HEALTH_STATE_BY_NODE,     /* this node alone */
    HEALTH_STATE_BY_OPERATOR, /* forced */
    HEALTH_STATE_BY_COUNT
};

struct health_slot_word {
    uint32_t share; /* of calls let through, in 1/10,000: HEALTH_STATE_ALL, 0, or between */
    bool is_draining;         /* an endpoint takes no new calls, whatever else is said */
    bool is_panic;            /* a service has too few endpoints left: see Service.panic */
    bool allows_extra_trials; /* see struct observer_word */
    enum health_state_by by;
    uint64_t verdict; /* index of its log entry; 0: none */
    uint64_t next_ms; /* when it may change at the earliest; 0: unknown */
    uint64_t said_ms; /* now; needed with `is_draining` alone */
};

/* Each field is for itself: who reads at that moment may see some of the word before. The
 * first four change at once. */
void health_slot_say(struct health_slot *slot, const struct health_slot_word *word);
/* The short way: all, nothing, or draining, without a verdict. */
void health_slot_set(struct health_slot *slot, enum health_status state);

/* Of a service in another region, by its number: whether its breaker is closed there. */
void health_slot_say_remote(struct health_slot *slot, unsigned region, bool is_well);

/* A single call that is let through although the slot lets none, or few. */
struct health_state_trial {
    uint64_t number;   /* not 0, and never used for this slot before */
    uint64_t barred;   /* the client that may not have it: it failed the last; 0: none */
    uint64_t until_ms; /* it may begin before this */
};
/* Offers it to the next call; one that was not taken yet is withdrawn. */
void health_slot_offer(struct health_slot *slot, const struct health_state_trial *trial);
/* False: too late, a call has it (or had it). */
bool health_slot_withdraw(struct health_slot *slot, uint64_t number);

enum health_state_outcome {
    HEALTH_STATE_GOOD,
    HEALTH_STATE_BAD,  /* an error status, a response timeout or a reset; any failure of a
                          trial */
    HEALTH_STATE_VOID, /* says nothing, as when the client went away: told of trials alone
                        */
    /* Not for trials: */
    HEALTH_STATE_UNREACHABLE,  /* no connection: refused, connect timeout or TLS failure */
    HEALTH_STATE_SERVER_ERROR, /* a 5xx that is not in breaker.failures */
};
struct health_state_result {
    enum health_state_outcome outcome;
    uint64_t client;
    uint64_t at_ms;
};
/* What became of the trial; false: nothing yet. */
bool health_slot_result(const struct health_slot *slot, uint64_t number,
                        struct health_state_result *ret_result);
/* When a call last came while the slot did not let all through; 0: never. To within 10 ms.
 */
uint64_t health_slot_asked_ms(const struct health_slot *slot);

/* What came of calls to one slot: first `good` successes, then `bad` failures of one
 * client. In the order of each worker, but worker after worker: so judge once the look is
 * over. */
struct health_state_news {
    struct health_slot *slot;
    struct slice key; /* borrowed for the call */
    uint32_t good, bad;
    uint64_t client; /* of the failures; 0: not known, too many came at once */
    uint64_t well;   /* a client that had a success lately; 0: none */
    uint64_t at_ms;  /* of the failure; 0: since the last look */
    enum health_state_outcome outcome; /* of the failures, if their client is known */
    /* Of an endpoint's failure: the key of the request's route, borrowed; or empty. */
    struct slice route;
};
typedef void (*health_state_news_fn)(void *owner, const struct health_state_news *news);
/* Tells all that was booked since the last look. One thread at a time; the lock is held, so
 * `tell` calls nothing above that takes it (ref, find, unref, count). Costs a load per 256
 * slots and worker where nothing came. */
void health_state_look(struct health_state *health_state, health_state_news_fn tell,
                       void *owner);
/* Failures so far whose client was not kept, for want of room. */
uint64_t health_state_lost(struct health_state *health_state);

/* A descriptor that is readable after the first failure since it was armed, so that health
 * looks at once. Its eight bytes are to be read. -1: there was none to be had. */
int health_state_wakeup_fd(const struct health_state *health_state);
void health_state_wakeup_arm(struct health_state *health_state);

/* --- what workers ask and book --------------------------------------------- */

/* The books of a worker, by its number; kept until the board goes, so that a later worker
 * of that number goes on in them. Takes the lock. NULL: out of memory. */
struct health_state_shard *health_state_shard(struct health_state *health_state,
                                              unsigned number);

enum health_status health_slot_state(const struct health_slot *slot);
/* Of calls let through: HEALTH_STATE_ALL, 0, or between. */
uint32_t health_slot_share(const struct health_slot *slot);
/* When it began to drain, however often that was said since; 0: it does not. */
uint64_t health_slot_drained_ms(const struct health_slot *slot);
bool health_slot_is_panic(const struct health_slot *slot);
bool health_slot_allows_extra_trials(const struct health_slot *slot);
/* For a service: in another region, by its number. */
bool health_slot_is_well_in(const struct health_slot *slot, unsigned region);
/* For a service: nothing to ask. All calls are let through, there is no panic, no
 * route is restricted, and no endpoint has a trial to offer. */
bool health_slot_is_calm(const struct health_slot *slot);
/* For a service: whether one of its endpoints has a trial to offer. */
bool health_slot_has_trials(const struct health_slot *service);

/* Who calls: a hash, of the credential or else the network (/24, /56); never 0. */
struct health_state_call {
    uint64_t client;
    uint64_t now_ms;
    struct rng *rng;
};
/* Whether a call may go on. It may be a trial: then *ret_trial is its number, to be booked
 * with what became of it; else 0. A refusal notes that somebody asked. */
bool health_slot_admit(struct health_slot *slot, const struct health_state_call *call,
                       uint64_t *ret_trial);
/* Takes the trial that is on offer; 0: none for this client. */
uint64_t health_slot_try(struct health_slot *slot, const struct health_state_call *call);

/* What became of an attempt: in the slot of its endpoint, from which health adds up the
 * service's. `shard` may be NULL. */
void health_state_record(struct health_state_shard *shard,
                         const struct health_slot *endpoint,
                         enum health_state_outcome outcome, uint64_t client,
                         uint64_t now_ms);
/* The same, and in the slot of the request's route, which may be NULL. A connection failure
 * does not depend on the route, so it is not booked there. */
void health_state_record_with_route(struct health_state_shard *shard,
                                    const struct health_slot *endpoint,
                                    const struct health_slot *route,
                                    enum health_state_outcome outcome, uint64_t client,
                                    uint64_t now_ms);
/* What became of a trial, of an endpoint or a service: besides health_state_record. 0: was
 * none. */
void health_state_record_trial(struct health_slot *slot, uint64_t trial,
                               enum health_state_outcome outcome, uint64_t client,
                               uint64_t now_ms);

/* What a refusal says. Seconds for Retry-After, at least 1. */
uint32_t health_slot_retry_after_s(const struct health_slot *slot, uint64_t now_ms);
uint64_t health_slot_verdict(const struct health_slot *slot);
enum health_state_by health_slot_by(const struct health_slot *slot);

/* A fault point: until `until_ms` the endpoint takes calls and never answers; 0: it does.
 */
bool health_slot_is_hole(const struct health_slot *slot, uint64_t now_ms);
void health_slot_hole_set(struct health_slot *slot, uint64_t until_ms);

#endif
