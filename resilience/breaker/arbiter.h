/* The leader's judge: hears votes, claims and results, and says what to propose.
 *
 * It decides nothing: each act is checked again by the state machine of every node. What it
 * knows is lost with its leadership, and told again to the next. One thread; time is an
 * argument, log time as the next entry would be stamped.
 *
 * The owner's turn, at arbiter_next_ms or after anything was told:
 *
 *   arbiter_take(judge, now, &work)
 *   work.act_count > 0 → propose them as one entry (verdicts_encode), and nothing more till
 *                        arbiter_settle was called with how it ended
 *   work.is_tick       → propose a tick, likewise
 *   work.asks          → send each to its node (MESSAGE_ASK)
 *
 * One proposal at a time: what comes meanwhile is in the next. `now_ms` must not run ahead
 * of what the entry will be stamped with, or claims come too early and are refused. */
#ifndef GW_RESILIENCE_BREAKER_ARBITER_H
#define GW_RESILIENCE_BREAKER_ARBITER_H

#include "resilience/breaker/breaker.h"
#include "resilience/breaker/message.h"

#define ARBITER_ACTS 64
#define ARBITER_HEARING_MS                                                                 \
    2000                        /* a new leader listens this long before it opens anything \
                                 */
#define ARBITER_SILENCE_MS 3000 /* a node unheard for so long counts for nothing */
#define ARBITER_CLAIM_MS   1500 /* an older claim would be declined by who made it */

struct arbiter;

struct arbiter_node {
    uint64_t id;
    struct slice region; /* borrowed during the call */
    bool is_live;        /* heard within ARBITER_SILENCE_MS, by any frame */
};

struct arbiter_options {
    /* The rules in force for a key; false: the configuration has no such thing. */
    bool (*rules)(void *owner, struct slice key, struct breaker_rules *ret_rules);
    void *owner;
    uint64_t rate_per_s, burst; /* acts; until arbiter_pace is called */
};

/* NULL without memory. */
struct arbiter *arbiter_new(const struct arbiter_options *options);
void arbiter_free(struct arbiter *arbiter);

/* This node leads since now: whatever was heard before is forgotten. */
void arbiter_lead(struct arbiter *arbiter, uint64_t now_ms);
/* All members; again whenever one is added, goes or falls silent. */
void arbiter_nodes(struct arbiter *arbiter, const struct arbiter_node *nodes, size_t count);
/* The committed record of a key, as it is now; NULL: there is none. All of them after
 * arbiter_lead, then each that changed. */
void arbiter_record(struct arbiter *arbiter, struct slice key,
                    const struct breaker *breaker);
/* Cluster.verdicts: from now on acts at this rate, and so many at once. */
void arbiter_pace(struct arbiter *arbiter, struct rate rate, uint64_t burst);
/* The configuration has changed: rules are asked for again, and records that go by others
 * told. */
void arbiter_revise(struct arbiter *arbiter);
/* What a node told. Only members of the key's region are listened to. */
void arbiter_hear(struct arbiter *arbiter, const struct message_item *item,
                  uint64_t now_ms);

struct arbiter_ask {
    uint64_t node;
    struct slice key;
};
struct arbiter_work { /* borrows from the judge: encode it before the next call */
    size_t act_count;
    struct breaker_act acts[ARBITER_ACTS];
    bool is_tick;
    size_t ask_count;
    struct arbiter_ask asks[ARBITER_ACTS];
};
void arbiter_take(struct arbiter *arbiter, uint64_t now_ms, struct arbiter_work *ret_work);
/* The proposal is over: applied, refused or lost. Call it after arbiter_record for what it
 * changed. */
void arbiter_settle(struct arbiter *arbiter, uint64_t now_ms);
/* When to call arbiter_take next, if nothing is told before; UINT64_MAX: not at all. */
uint64_t arbiter_next_ms(const struct arbiter *arbiter, uint64_t now_ms);

struct arbiter_counters { /* only ever rise */
    uint64_t heard;
    uint64_t dropped; /* of keys unknown here, from elsewhere, or without memory */
    uint64_t asked, proposed;
    uint64_t vain;    /* proposed, and changed nothing */
    uint64_t delayed; /* turns that the rate cut short */
};
struct arbiter_counters arbiter_counters(const struct arbiter *arbiter);
/* For people: the votes on a key, with tally; false: nothing is known of it. */
bool arbiter_votes(const struct arbiter *arbiter, struct slice key,
                   struct node_vote votes[VOTES_MAX], size_t *ret_count);

#endif
