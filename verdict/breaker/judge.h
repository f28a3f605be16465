/* The leader's judge: hears votes, claims and results, and says what to propose.
 *
 * It decides nothing: each act is checked again by the state machine of every node. What it
 * knows is lost with its leadership, and told again to the next. One thread; time is an
 * argument, log time as the next entry would be stamped.
 *
 * The owner's turn, at judge_next_ms or after anything was told:
 *
 *   judge_take(judge, now, &work)
 *   work.act_count > 0 → propose them as one entry (verdicts_encode), and nothing more till
 *                        judge_settle was called with how it ended
 *   work.is_tick       → propose a tick, likewise
 *   work.asks          → send each to its node (MESSAGE_ASK)
 *
 * One proposal at a time: what comes meanwhile is in the next. `now_ms` must not run ahead
 * of what the entry will be stamped with, or claims come too early and are refused. */
#ifndef GW_VERDICT_BREAKER_JUDGE_H
#define GW_VERDICT_BREAKER_JUDGE_H

#include "verdict/breaker/breaker.h"
#include "verdict/breaker/message.h"

#define JUDGE_ACTS 64
#define JUDGE_HEARING_MS                                                                 \
    2000                      /* a new leader listens this long before it opens anything \
                               */
#define JUDGE_SILENCE_MS 3000 /* a node unheard for so long counts for nothing */
#define JUDGE_CLAIM_MS   1500 /* an older claim would be declined by who made it */

struct judge;

struct judge_node {
    uint64_t id;
    struct slice region; /* borrowed during the call */
    bool is_live;        /* heard within JUDGE_SILENCE_MS, by any frame */
};

struct judge_options {
    /* The rules in force for a key; false: the configuration has no such thing. */
    bool (*rules)(void *owner, struct slice key, struct breaker_rules *ret_rules);
    void *owner;
    uint64_t rate_per_s, burst; /* acts; until judge_pace is called */
};

/* NULL without memory. */
struct judge *judge_new(const struct judge_options *options);
void judge_free(struct judge *judge);

/* This node leads since now: whatever was heard before is forgotten. */
void judge_lead(struct judge *judge, uint64_t now_ms);
/* All members; again whenever one is added, goes or falls silent. */
void judge_nodes(struct judge *judge, const struct judge_node *nodes, size_t count);
/* The committed record of a key, as it is now; NULL: there is none. All of them after
 * judge_lead, then each that changed. */
void judge_record(struct judge *judge, struct slice key, const struct breaker *breaker);
/* Cluster.verdicts: from now on acts at this rate, and so many at once. */
void judge_pace(struct judge *judge, struct rate rate, uint64_t burst);
/* The configuration has changed: rules are asked for again, and records that go by others
 * told. */
void judge_revise(struct judge *judge);
/* What a node told. Only members of the key's region are listened to. */
void judge_hear(struct judge *judge, const struct message_item *item, uint64_t now_ms);

struct judge_ask {
    uint64_t node;
    struct slice key;
};
struct judge_work { /* borrows from the judge: encode it before the next call */
    size_t act_count;
    struct breaker_act acts[JUDGE_ACTS];
    bool is_tick;
    size_t ask_count;
    struct judge_ask asks[JUDGE_ACTS];
};
void judge_take(struct judge *judge, uint64_t now_ms, struct judge_work *ret_work);
/* The proposal is over: applied, refused or lost. Call it after judge_record for what it
 * changed. */
void judge_settle(struct judge *judge, uint64_t now_ms);
/* When to call judge_take next, if nothing is told before; UINT64_MAX: not at all. */
uint64_t judge_next_ms(const struct judge *judge, uint64_t now_ms);

struct judge_counters { /* only ever rise */
    uint64_t heard;
    uint64_t dropped; /* of keys unknown here, from elsewhere, or without memory */
    uint64_t asked, proposed;
    uint64_t vain;    /* proposed, and changed nothing */
    uint64_t delayed; /* turns that the rate cut short */
};
struct judge_counters judge_counters(const struct judge *judge);
/* For people: the votes on a key, with tally; false: nothing is known of it. */
bool judge_votes(const struct judge *judge, struct slice key,
                 struct node_vote votes[VOTES_MAX], size_t *ret_count);

#endif
