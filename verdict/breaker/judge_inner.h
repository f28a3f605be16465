/* What judge.c, which hears and hands out, shares with judge_look.c, which weighs one key.
 */
#ifndef GW_VERDICT_BREAKER_JUDGE_INNER_H
#define GW_VERDICT_BREAKER_JUDGE_INNER_H

#include "verdict/breaker/judge.h"

#include "base/table.h"
#include "base/wheel.h"

#define JUDGE_AGAIN_MS 200 /* after an act that changed nothing */
#define JUDGE_CLAIMS   4   /* kept for a key; the oldest goes */
#define JUDGE_DOUBTS   2 /* services of a region that open before it may be the path … */
#define JUDGE_DOUBT_MS 500 /* … and so long the others wait for that to be known */
#define JUDGE_ASK_IDLE 2   /* nodes that look, for one that saw something alone */
#define JUDGE_REGION   64

struct juror { /* a node that may vote */
    uint64_t id;
    char region[JUDGE_REGION];
    bool is_live;
};

/* What a node said last of a key. */
struct word {
    struct node_vote vote;
    uint64_t step_epoch;
    uint32_t step, requests, failures;
};

struct claim {
    uint64_t node, number, timeout_ms, heard_ms;
};

struct subject { /* a key */
    struct slice key;
    struct verdict_key parts;
    struct breaker *record; /* owned; NULL: there is none */
    struct word *words;     /* owned */
    size_t word_count;
    struct claim claims[JUDGE_CLAIMS]; /* by when they were heard; number 0: none */
    struct message_item result;        /* of a probe; epoch 0: none. Its key is not kept */
    uint64_t asked_ms, held_ms;        /* not before */
    uint64_t dissenter, dissent_ms; /* who alone speaks against it, and when that is odd */
    uint64_t doubted_ms;            /* until then it may be the path; 0: no matter */
    bool is_proposed, is_revised;
    struct list_link link;      /* in `ready` or `proposed`, or nowhere */
    struct list_link record_of; /* in `records` */
    struct wheel_timer timer;
    struct judge *judge;
    char text[];
};

struct judge {
    struct judge_options options;
    struct table subjects; /* key → struct subject, owned */
    struct list_link ready, proposed, records;
    struct wheel wheel;
    struct juror jurors[VOTES_MAX];
    size_t juror_count;
    uint64_t hearing_ms; /* until then nothing is opened */
    bool is_busy, is_tick_due;
    struct rate rate; /* of tokens; both numbers are above 0 */
    uint64_t tokens, filled_ms;
    uint64_t part; /* of the next token, in 1/rate.per_ms */
    struct judge_counters counters;
    /* What the acts of one turn point at. */
    struct breaker_rules rules[JUDGE_ACTS];
    struct node_vote votes[JUDGE_ACTS][VOTES_MAX];
};

/* NULL unless it is of the key's region. */
const struct juror *judge_juror(const struct judge *judge, uint64_t node,
                                const struct subject *subject);
/* A vote for each live node of the region: who said nothing is idle. */
size_t judge_gather(const struct judge *judge, const struct subject *subject,
                    struct node_vote *votes);

enum look_end {
    LOOK_WAITS,    /* till *ret_wake_ms, or news */
    LOOK_PROPOSED, /* an act is in the work */
    LOOK_IS_DUE,   /* a tick is */
    LOOK_FORGET    /* nothing of it is worth keeping */
};
enum look_end judge_look(struct judge *judge, struct subject *subject, uint64_t now_ms,
                         struct judge_work *work, uint64_t *ret_wake_ms);

/* Turns the votes against the subject into idle ones. */
void judge_drop_evidence(struct subject *subject);

#endif
