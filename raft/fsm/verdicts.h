/* Circuit breaker verdicts in the state machine. An entry is a batch of actions, each on
 * the record of one key. Applied on the store thread.
 *
 *   "_breaker/KEY"  struct breaker (resilience/breaker/breaker.h); for KEY see vote.h
 *   "_verdicts"     index of the last entry that changed any of them
 *
 * An action that is outdated or not supported by its evidence changes nothing; the other
 * actions of its entry still apply. Verdicts do not advance the revision. Written from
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

/* Pure, any thread. Returns false for no actions, too many, or no memory. */
bool verdicts_encode(struct buffer *out, const struct command_header *header,
                     const struct breaker_act *acts, size_t count);
/* "_breaker/KEY" into `out` of BREAKER_KEY_SIZE; the slice borrows it. */
struct slice breaker_record_key(struct slice key, char *out);
/* Returns the index of the last entry that changed a verdict, or 0. It takes one lookup, so
 * readers need not scan all verdicts after each entry. */
enum result verdicts_changed(struct txn *txn, uint64_t *ret_index);

/* Applies COMMAND_VERDICTS. For an entry with a single action, such as an operator's, the
 * result is GW_NOT_FOUND if the Service does not exist and GW_CONFLICT if nothing
 * changed. */
enum result verdicts_apply(struct command_context *call);

/* Processes all due deadlines, ordered by deadline and then key, within another command's
 * entry. */
enum result verdicts_tick(struct command_context *call);
/* Updates the verdicts on an edited or deleted Service, within that change's entry. */
enum result verdicts_service_changed(struct command_context *call, struct slice service,
                                     bool is_deleted);

#endif
