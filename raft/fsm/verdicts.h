/* Verdicts in the state machine: a batch of acts, each on the record of one key.
 *
 *   "_breaker/KEY"  struct breaker (resilience/breaker/breaker.h), KEY as in
 * resilience/breaker/vote.h
 *   "_verdicts"     index of the last entry that changed any of them
 *
 * An act that its evidence does not bear out, or that came too late, changes nothing; the
 * others of its entry are applied all the same. No verdict moves the revision. Written from
 * stored format 3 on, ACT_DRAIN from DRAIN_FORMAT on, extended rules and votes from
 * RULES_SERIES_FORMAT on. */
#ifndef GW_RAFT_FSM_VERDICTS_H
#define GW_RAFT_FSM_VERDICTS_H

#include "raft/fsm/command.h"
#include "resilience/breaker/breaker.h"

#define BREAKER_PREFIX   SLICE("_breaker/")
#define VERDICTS_KEY     SLICE("_verdicts")
#define BREAKER_KEY_SIZE (VERDICT_KEY_MAX + 16)
#define VERDICTS_MAX     64 /* acts of an entry */
#define DRAIN_FORMAT     6

/* Pure, any thread. False: none, too many, or memory ran out. */
bool verdicts_encode(struct buffer *out, const struct command_header *header,
                     const struct breaker_act *acts, size_t count);
/* "_breaker/KEY" into `out` of BREAKER_KEY_SIZE; the slice borrows it. */
struct slice breaker_record_key(struct slice key, char *out);
/* Index of the last entry that changed a verdict; 0: none did. One look, so that who
 * follows them need not read all after each entry. */
enum result verdicts_changed(struct txn *txn, uint64_t *ret_index);

/* COMMAND_VERDICTS of the state machine's table. An entry of one act, such as an
 * operator's, answers GW_NOT_FOUND where there is no such Service, GW_CONFLICT where
 * nothing changed. */
enum result verdicts_apply(struct command_call *call);

/* For other commands, in their entry. All deadlines that are due, by deadline, then key …
 */
enum result verdicts_tick(struct command_call *call);
/* … and what becomes of the verdicts on a Service that was edited, or deleted. */
enum result verdicts_service_changed(struct command_call *call, struct slice service,
                                     bool is_deleted);

#endif
