/* Workarounds for known bugs of libraft 0.22.1 that need only a message and a few numbers.
 * They are pure (no libraft state, no clock), so each can be tested alone. Code and docs
 * refer to them by letter.
 *
 *   A  A partial resend must not move the commit index backwards.
 *   B  A stale rejection must not push next to or below match.
 *   C  No InstallSnapshot is delivered while a snapshot is being stored.
 *   D  A rejected pre-vote reports the higher term.
 *   E  The replica builds its own heartbeats, so an idle peer stays in pipeline mode.
 *   F  During a dump transfer, libraft sees no second dump and no rejection.
 *   G  One membership change at a time, and only when every responsive voter has the
 *      previous one.
 *   I  Setting the same term again keeps the vote.
 *   J  A configuration change comes first in its message. libraft records the index of
 *      the message's first new entry as that of the change (replicationAppend), and would
 *      otherwise never see it committed.
 *   K  A result reports no more than our log holds. libraft replies to a deposed leader
 *      with an uninitialised last_log_index (recvAppendEntries, recvInstallSnapshot). The
 *      peer's codec may reject that value and close the link.
 *   L  The replica itself replies to an AppendEntries or dump of an older term. libraft's
 *      reply has the bug of K, and reports success for a dump or when prev is 0. A leader
 *      that was deposed and re-elected would take that value for our match index.
 *   M  A sole voter leads in a new term. libraft lets it lead in the current term, which
 *      after a restart is one that it has led before (raft/replica/replica_single.c).
 *   N  Committed entries that our log has compacted are skipped. libraft rejects the
 *      entries that follow them, so the leader backs up one entry at a time. When prev is
 *      0 it appends them after the end of the log, and then fails an assertion.
 *   O  A node grants votes even if it considers itself a standby. A voter that lacks its
 *      own promotion would otherwise refuse forever, and if its vote is needed (one of
 *      two) no leader could be elected. The candidate's configuration determines which
 *      votes count (Raft thesis §4.1).
 *   P  A demotion is withheld from the demoted voter until it is committed. libraft's
 *      standbys never campaign, even if only they hold the change. If the leader lost the
 *      change in a power failure, the only node whose log is long enough would never
 *      campaign and would vote for no other (contrary to Raft thesis §4.2.2).
 *
 * The replica implements H (raft_io calls must never fail), the labels and the outbox. */
#ifndef GW_RAFT_REPLICA_WORKAROUNDS_H
#define GW_RAFT_REPLICA_WORKAROUNDS_H

#include <raft.h>

#include <stdbool.h>
#include <stdint.h>

/* A. True if it clamped. */
bool workaround_commit(struct raft_append_entries *args, uint64_t commit);
/* B. True if it changed the result. */
bool workaround_reject(struct raft_append_entries_result *result, uint64_t match);
/* C. Whether an InstallSnapshot must be held back. */
bool workaround_must_hold(unsigned puts_in_flight);
/* D. Before sending. True if it raised the term. */
bool workaround_pre_vote(struct raft_request_vote_result *result, uint64_t term);
/* E. An empty AppendEntries that any follower with `match` accepts; false: none
 * can be made. `match_term` is the term of the leader's entry at match. */
bool workaround_heartbeat(struct raft_append_entries *args, uint64_t term, uint64_t match,
                          uint64_t match_term, uint64_t commit);
/* F. On a result from a peer under transfer of a snapshot at `transfer`.
 * *ret_done: the transfer is over. True if it turned a rejection into success. */
bool workaround_transfer(struct raft_append_entries_result *result, uint64_t transfer,
                         bool *ret_done);
/* G. `matches` of all voters but the leader. */
bool workaround_may_change(const uint64_t *matches, unsigned count, uint64_t last_change);
/* I. The vote after set_term. */
uint64_t workaround_vote_after_term(uint64_t old_term, uint64_t old_vote,
                                    uint64_t new_term);
/* J. How many entries from `first` go into one message. */
unsigned workaround_segment(const struct raft_entry *entries, unsigned first,
                            unsigned count);
/* K. Before sending; `last` is our log's. True if it changed the result. */
bool workaround_result(struct raft_append_entries_result *result, uint64_t last);
/* L. Builds the reply to a message of an older term: our term and nothing else. */
void workaround_stale(struct raft_append_entries_result *ret_result, uint64_t term);
/* M. Whether `id` is the only voter. */
bool workaround_alone(const struct raft_configuration *conf, uint64_t id);
/* N. Computes how many leading entries to skip; prev then becomes the entry at `commit`,
 * whose term is `commit_term` (0: unknown). `has_prev`: our log has the entry at prev or,
 * if prev is 0, the first entry. Returns false if the message is unchanged. */
bool workaround_covered(struct raft_append_entries *args, uint64_t commit,
                        uint64_t commit_term, bool has_prev, unsigned *ret_skip);

/* P. Cuts off what is at `change` and above; false: nothing is to be sent. */
bool workaround_withhold(struct raft_append_entries *args, uint64_t change);

#endif
