/* The replicated circuit breaker of one key, and the actions that change it.
 *
 *   CLOSED ─evidence─▶ OPEN ─probes, once due─▶ RECOVERING ─steps─▶ CLOSED
 *
 * With rules.has_series a lease covers a series of probes, and only its result is an
 * action. HALF_OPEN then follows only the end of FORCED_OPEN. With the rules of an older
 * format, every probe has its own lease, and the first claim makes the breaker HALF_OPEN.
 *
 * The new state is a pure function of the record, the action and the entry's log time and
 * index, so all nodes agree. A key without a record is CLOSED. Any thread. */
#ifndef GW_RESILIENCE_BREAKER_BREAKER_H
#define GW_RESILIENCE_BREAKER_BREAKER_H

#include "resilience/breaker/rules.h"
#include "resilience/breaker/vote.h"

#define BREAKER_SUSPECTS       4
#define BREAKER_ACTOR_SIZE     128
#define BREAKER_NOTE_SIZE      256
#define BREAKER_SUSPECT_MS     60000
#define BREAKER_DOUBT_MS       10000 /* time for another node to confirm a failed probe */
#define BREAKER_SLACK_MS       2000  /* of a lease, beyond its probe's timeout */
#define BREAKER_DUE_AGAIN_MS   5000  /* edits make a probe due no more often */
#define BREAKER_FORCE_MAX_MS   86400000
#define BREAKER_TIMEOUT_MAX_MS 600000 /* of a probe */

enum breaker_state {
    BREAKER_CLOSED,
    BREAKER_OPEN,
    BREAKER_HALF_OPEN,
    BREAKER_RECOVERING,
    BREAKER_FORCED_OPEN,
    BREAKER_FORCED_CLOSED
};
/* The reason for the state; when half-open or recovering, the reason it opened. EXPIRY: a
 * state forced by an operator expired. DRAIN: only with FORCED_OPEN, see
 * breaker_is_drained. */
enum breaker_reason {
    BREAKER_BY_NOTHING,
    BREAKER_BY_REQUESTS,
    BREAKER_BY_CHECKS,
    BREAKER_BY_PROBE,
    BREAKER_BY_RAMP,
    BREAKER_BY_OPERATOR,
    BREAKER_BY_EXPIRY,
    BREAKER_BY_DRAIN
};

/* What fails, as far as it is known. It decides how the upstream is probed. Numbers are
 * stored. */
enum breaker_cause {
    CAUSE_REQUESTS,    /* requests: error statuses or timeouts */
    CAUSE_CONNECTIONS, /* the connections of requests; no check has confirmed it */
    CAUSE_UNREACHABLE, /* a check cannot connect to the port that requests go to */
    CAUSE_UNHEALTHY    /* a check fails in another way */
};

/* One probe at a time. The epoch is the index of the entry that granted it. */
struct breaker_lease {
    uint64_t epoch;    /* 0: the slot is free */
    uint64_t node;     /* holder */
    uint64_t claim;    /* the holder's number for the claim that was granted */
    uint64_t until_ms; /* log time at which the lease may be granted again */
    bool is_void;      /* its result is ignored */
};
struct breaker_suspect { /* a node whose own path to the upstream seems broken */
    uint64_t node, until_ms;
};

struct breaker {
    enum breaker_state state;
    enum breaker_reason reason;
    uint64_t since_ms; /* log time, of the state */
    uint64_t index;    /* of the entry that began the state: the verdict's index */
    uint32_t level;    /* backoff: doublings of the open time */
    /* OPEN: when claims are granted. FORCED_*: when the state ends. HALF_OPEN with an
     * unconfirmed failure: when it reopens. Otherwise 0. */
    uint64_t next_ms;
    struct breaker_lease lease;
    enum breaker_cause cause; /* with rules.has_series only */
    uint32_t successes;       /* HALF_OPEN, in a row */
    uint64_t doubted;         /* HALF_OPEN: the node whose failed probe is unconfirmed */
    uint32_t step;            /* RECOVERING: of rules.steps */
    uint64_t stepped_ms;      /* log time of the step's begin */
    uint64_t edited_ms;       /* log time when an edit last made a probe due */
    struct breaker_rules rules;
    size_t suspect_count;
    struct breaker_suspect suspects[BREAKER_SUSPECTS];
    char actor[BREAKER_ACTOR_SIZE], note[BREAKER_NOTE_SIZE]; /* of an operator */
    size_t vote_count;
    /* The evidence for the state. It is last, because copies end after vote_count votes. */
    struct node_vote votes[VOTES_MAX];
};

/* Copies a record and the votes that it has. `to` is a whole struct. */
void breaker_copy(struct breaker *to, const struct breaker *from);
/* Returns a copy on the heap with room for only the votes that it has, or NULL without
 * memory. Release it with free(). Never assign it as a struct or apply an action to it: use
 * breaker_copy() first. */
struct breaker *breaker_clone(const struct breaker *breaker);

/* The actions and their fields. Numbers are stored and never reused.
 *
 *   TRIP     votes, rules. CLOSED or RECOVERING → OPEN.
 *   CLAIM    node, number, timeout_ms. The node wants to probe; → HALF_OPEN if due.
 *   PROBED   node, epoch, is_good. number and timeout_ms claim the next probe (0: none).
 *            is_alone: no other live node could confirm a failure.
 *            For a series: node, epoch, is_good; step is the cause that the holder
 *            found; number is 1 if a trial request failed.
 *   STEP     step, votes: each node's requests and failures since that step began.
 *   SUSPECT  votes, rules. Only one node sees failures.
 *   FORCE    is_good (closed, else open), for_ms, rules, actor, note.
 *   RESET    actor, note. Ends a forced state, clears the backoff and the suspects, and
 *            makes the next probe due. It does not close the breaker by itself.
 *   RULES    rules. The configuration has changed.
 *   FORGET   The endpoint or region is no longer configured.
 *   DRAIN    for_ms, rules, actor, note. Forces an endpoint open and drains it. */
enum breaker_act_type {
    ACT_TRIP = 1,
    ACT_CLAIM = 2,
    ACT_PROBED = 3,
    ACT_STEP = 4,
    ACT_SUSPECT = 5,
    ACT_FORCE = 6,
    ACT_RESET = 7,
    ACT_RULES = 8,
    ACT_FORGET = 9,
    ACT_DRAIN = 10
};
struct breaker_act {
    enum breaker_act_type type;
    struct slice key;
    /* TRIP, STEP, SUSPECT: the `index` of the record that the action is based on, or 0 for
     * none. The action is ignored if the record has moved on. */
    uint64_t basis;
    uint64_t node, epoch, number, timeout_ms, for_ms;
    uint32_t step;
    bool is_good, is_alone;
    const struct breaker_rules *rules; /* borrowed */
    const struct node_vote *votes;     /* borrowed; by rising node */
    size_t vote_count;
    struct slice actor, note;
};

/* What the state machine knows beside the record. */
struct breaker_input {
    struct slice key;
    uint64_t now_ms, index; /* of the entry */
    unsigned region_nodes;  /* members in the key's region */
    unsigned ejected;       /* other endpoints of the Service that are out, once each */
};
enum breaker_outcome {
    BREAKER_SAME,    /* no change: the action is outdated or lacks evidence */
    BREAKER_CHANGED, /* write the record */
    BREAKER_GONE     /* closed, nothing to remember: delete it */
};

/* Applies an action. An all-zero `breaker` means that there is no record. It is not
 * modified if the outcome is BREAKER_SAME. */
enum breaker_outcome breaker_apply(struct breaker *breaker, const struct breaker_act *act,
                                   const struct breaker_input *input);
/* The log time of the next timed transition, which a tick performs; 0: none. */
uint64_t breaker_due_ms(const struct breaker *breaker);
/* Performs that transition if it is due. */
enum breaker_outcome breaker_expire(struct breaker *breaker,
                                    const struct breaker_input *input);
/* The Service was edited: a probe in flight is ignored, and the next one is due. */
enum breaker_outcome breaker_edit(struct breaker *breaker,
                                  const struct breaker_input *input);
/* The Service was deleted. BREAKER_CHANGED: the breaker is closed, but its lease is kept
 * until a probe in flight must have ended. */
enum breaker_outcome breaker_delete(struct breaker *breaker,
                                    const struct breaker_input *input);
/* The Service of this endpoint or route has opened. Removes the suspects that were only the
 * first to notice that outage. */
enum breaker_outcome breaker_service_opened(struct breaker *breaker,
                                            const struct breaker_input *input);

/* With rules.has_series: how long a step of the ramp lasts at most. */
uint64_t breaker_step_max_ms(const struct breaker_rules *rules);
/* A claim of `node` would be granted at `now_ms`. */
bool breaker_grants(const struct breaker *breaker, uint64_t node, uint64_t now_ms);
bool breaker_is_suspect(const struct breaker *breaker, uint64_t node, uint64_t now_ms);
/* Share of requests that the verdict lets through, in 1/10,000. */
uint32_t breaker_share(const struct breaker *breaker);
/* Whether requests are blocked, except for probes and the recovery ramp. */
bool breaker_is_out(const struct breaker *breaker);
/* Whether it is out because of the nodes' evidence, as opposed to being forced open or
 * awaiting probes after that. */
bool breaker_is_found_out(const struct breaker *breaker);
/* Whether the endpoint is drained. It is forced open and not used even in panic mode. Its
 * requests in flight have Service.drain to finish, and their outcomes do not count for its
 * Service. */
bool breaker_is_drained(const struct breaker *breaker);
/* "closed", "open", "half-open", "recovering", "forced-open", "forced-closed". */
const char *breaker_state_name(enum breaker_state state);
const char *breaker_reason_name(enum breaker_reason reason);

void breaker_pack(struct buffer *out, const struct breaker *breaker);
bool breaker_unpack(struct slice bytes, struct breaker *ret_breaker);
/* Whether the act has something that only RULES_SERIES_FORMAT can store. */
bool breaker_act_is_extended(const struct breaker_act *act);
void breaker_act_pack(struct buffer *out, const struct breaker_act *act);
/* `rules` and `votes` (VOTES_MAX) are storage for the action's. Slices borrow the bytes. */
bool breaker_act_unpack(struct unpack_reader *in, struct breaker_act *ret_act,
                        struct breaker_rules *rules, struct node_vote *votes);

#endif
