/* The arbiter's state, shared by arbiter.c (input and output) and arbiter_eval.c
 * (evaluation of one key). */
#ifndef GW_RESILIENCE_BREAKER_ARBITER_INTERNAL_H
#define GW_RESILIENCE_BREAKER_ARBITER_INTERNAL_H

#include "resilience/breaker/arbiter.h"

#include "base/table.h"
#include "base/wheel.h"

#define ARBITER_AGAIN_MS 200 /* retry delay after an action that changed nothing */
#define ARBITER_CLAIMS   4   /* kept for a key; the oldest is dropped */
#define ARBITER_DOUBTS   2   /* Services that open before an egress failure is suspected */
#define ARBITER_DOUBT_MS 500 /* how long further Services then wait to open */
#define ARBITER_ASK_IDLE 2   /* idle nodes asked to confirm a single node's vote */
#define ARBITER_REGION   64

struct voter { /* a node that may vote */
    uint64_t id;
    char region[ARBITER_REGION];
    bool is_live;
};

/* A node's latest vote on a key. */
struct word {
    struct node_vote vote;
    uint64_t step_epoch;
    uint32_t step, requests, failures;
};

struct claim {
    uint64_t node, number, timeout_ms, heard_ms;
};

/* What nodes send only about a key whose breaker is open. */
struct lease_input {
    struct claim claims[ARBITER_CLAIMS]; /* by when they were heard; number 0: none */
    struct message_item result; /* of a probe; epoch 0: none. Its key is not kept */
};

struct subject { /* a key */
    struct slice key;
    struct verdict_key parts;
    struct breaker *record; /* owned, from breaker_clone(); NULL: there is none */
    struct word *words;     /* owned */
    size_t word_count;
    struct lease_input *lease_input; /* owned; NULL: none has arrived */
    uint64_t asked_ms, held_ms;      /* no further ask, or action, before these times */
    uint64_t dissenter,
        dissent_ms;      /* the only node voting bad, and when it becomes suspect */
    uint64_t doubted_ms; /* until then an egress failure is suspected; 0: it is not */
    uint64_t outage_ms;  /* of an endpoint or route: when its Service was last open */
    bool is_proposed, is_revised;
    struct list_link link;      /* in `ready` or `proposed`, or nowhere */
    struct list_link record_of; /* in `records` */
    struct wheel_timer timer;
    struct arbiter *arbiter;
    char text[];
};

struct arbiter {
    struct arbiter_options options;
    struct table subjects; /* key → struct subject, owned */
    struct list_link ready, proposed, records;
    struct wheel wheel;
    struct voter voters[VOTES_MAX];
    size_t voter_count;
    uint64_t hearing_ms; /* until then nothing is opened */
    bool is_busy, is_tick_due;
    struct rate rate; /* of tokens; both numbers are above 0 */
    uint64_t tokens, filled_ms;
    uint64_t part; /* of the next token, in 1/rate.per_ms */
    struct arbiter_counters counters;
    /* Storage that the actions of one turn point to. */
    struct breaker_rules rules[ARBITER_ACTS];
    struct node_vote votes[ARBITER_ACTS][VOTES_MAX];
};

/* NULL unless it is of the key's region. */
const struct voter *arbiter_voter(const struct arbiter *arbiter, uint64_t node,
                                  const struct subject *subject);
/* Returns one vote per live node of the region. A node that has not voted is idle. */
size_t arbiter_gather(const struct arbiter *arbiter, const struct subject *subject,
                      struct node_vote *votes);

enum look_end {
    LOOK_WAITS,    /* until *ret_wake_ms or new input */
    LOOK_PROPOSED, /* an action was added to the work */
    LOOK_IS_DUE,   /* a tick is due */
    LOOK_FORGET    /* the subject can be dropped */
};
enum look_end arbiter_look(struct arbiter *arbiter, struct subject *subject,
                           uint64_t now_ms, struct arbiter_work *work,
                           uint64_t *ret_wake_ms);

/* Turns the votes against the subject into idle ones. */
void arbiter_drop_evidence(struct subject *subject);

#endif
