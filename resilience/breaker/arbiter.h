/* The arbiter runs on the leader. It collects the nodes' breaker votes, probe claims and
 * probe results, and chooses the actions to propose.
 *
 * Its choices are not final: every node's state machine checks each action again. Its state
 * is lost with the leadership, and the nodes report again to the next leader. One thread.
 * Time is an argument: the log time with which the next entry would be stamped.
 *
 * The owner runs this at arbiter_next_ms and after any input:
 *
 *   arbiter_take(arbiter, now, &work)
 *   work.act_count > 0 → propose the actions as one entry (verdicts_encode), then call
 *                        arbiter_settle when the proposal has ended
 *   work.is_tick       → propose a tick, in the same way
 *   work.asks          → send each to its node (MESSAGE_ASK)
 *
 * Only one proposal is in flight; later input goes into the next. `now_ms` must not be
 * ahead of the entry's stamp, or claims arrive too early and are rejected. */
#ifndef GW_RESILIENCE_BREAKER_ARBITER_H
#define GW_RESILIENCE_BREAKER_ARBITER_H

#include "resilience/breaker/breaker.h"
#include "resilience/breaker/message.h"

#define ARBITER_ACTS 64
/* A new leader collects votes for this long before it opens any breaker. */
#define ARBITER_HEARING_MS 2000
#define ARBITER_SILENCE_MS 3000 /* a node silent for this long is not counted */
#define ARBITER_CLAIM_MS   1500 /* the claiming node would decline an older claim */

struct arbiter;

struct arbiter_node {
    uint64_t id;
    struct slice region; /* borrowed during the call */
    bool is_live;        /* heard within ARBITER_SILENCE_MS, by any frame */
};

struct arbiter_options {
    /* Returns the rules for a key; false if the key is not in the configuration. */
    bool (*rules)(void *owner, struct slice key, struct breaker_rules *ret_rules);
    void *owner;
    uint64_t rate_per_s, burst; /* acts; until arbiter_set_rate is called */
};

/* NULL without memory. */
struct arbiter *arbiter_new(const struct arbiter_options *options);
void arbiter_free(struct arbiter *arbiter);

/* Call when this node becomes the leader. Clears all earlier input. */
void arbiter_lead(struct arbiter *arbiter, uint64_t now_ms);
/* Sets the members. Call again whenever one is added, is removed or falls silent. */
void arbiter_nodes(struct arbiter *arbiter, const struct arbiter_node *nodes, size_t count);
/* Sets the committed record of a key; NULL if it has none. Call it for every key after
 * arbiter_lead, and then for each change. */
void arbiter_record(struct arbiter *arbiter, struct slice key,
                    const struct breaker *breaker);
/* Sets the rate limit and burst for actions, from Cluster.verdicts. */
void arbiter_set_rate(struct arbiter *arbiter, struct rate rate, uint64_t burst);
/* Call after a configuration change. The rules are fetched again, and records with outdated
 * rules are updated. */
void arbiter_revise(struct arbiter *arbiter);
/* Takes a node's report. Only members of the key's region count. */
void arbiter_receive(struct arbiter *arbiter, const struct message_item *item,
                     uint64_t now_ms);

struct arbiter_ask {
    uint64_t node;
    struct slice key;
};
struct arbiter_work { /* borrows from the arbiter: encode it before the next call */
    size_t act_count;
    struct breaker_act acts[ARBITER_ACTS];
    bool is_tick;
    size_t ask_count;
    struct arbiter_ask asks[ARBITER_ACTS];
};
void arbiter_take(struct arbiter *arbiter, uint64_t now_ms, struct arbiter_work *ret_work);
/* Call when the proposal was applied, rejected or lost, after arbiter_record for the
 * records that it changed. */
void arbiter_settle(struct arbiter *arbiter, uint64_t now_ms);
/* When to call arbiter_take next if there is no input before; UINT64_MAX: never. */
uint64_t arbiter_next_ms(const struct arbiter *arbiter, uint64_t now_ms);

struct arbiter_counters { /* all monotonic */
    uint64_t heard;
    uint64_t dropped; /* items with an unknown key or from another region, or no memory */
    uint64_t asked, proposed;
    uint64_t vain;    /* proposed actions that changed nothing */
    uint64_t delayed; /* turns cut short by the rate limit */
};
struct arbiter_counters arbiter_counters(const struct arbiter *arbiter);

#endif
