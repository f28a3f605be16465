/* What the control plane carries over a hot restart, so that readiness, agent-check and DNS
 * respond as before while the new control plane loads its configuration and connects to its
 * peers. The same state serves the old process if the new one fails. Process-wide; main
 * thread. */
#ifndef GW_NODE_CONTROL_CORE_HOT_RESTART_STATE_H
#define GW_NODE_CONTROL_CORE_HOT_RESTART_STATE_H

#include "base/slice.h"

struct control;
struct member_peer;

/* Returns the status of `peer` to carry over, or an empty slice. */
typedef struct slice hot_restart_state_status_fn(const struct control *control,
                                                 const struct member_peer *peer);

/* In the old process, when the handover begins. */
void hot_restart_state_save(const struct control *control, uint64_t slow_start_ms,
                            hot_restart_state_status_fn *status_of);
/* After hot_restart_state_save(): notes a Certificate that the old process does not serve.
 */
void hot_restart_state_add_unusable_certificate(struct slice name);
/* Returns a file with the saved state, owned by the caller, or -1. */
int hot_restart_state_export(void);
/* In the new process. Takes the file; -1 if the old process sent none. */
void hot_restart_state_import(int fd);
/* Starts the few seconds for which the saved state applies. */
void hot_restart_state_resume(void);

/* Whether this control plane replaces another one. */
bool hot_restart_state_is_resumed(void);
/* Whether it replaces that of another process, which resumes if this one fails to start. */
bool hot_restart_state_is_new_process(void);
/* The names of the Certificates that the old process does not serve, as msgpack strings. */
struct slice hot_restart_state_unusable_certificates(void);
/* Whether the node was ready, and the old workers serve until the new ones do. */
bool hot_restart_state_was_ready(void);
/* Whether a missing leader is explained by the restart. */
bool hot_restart_state_suspends_fence(const struct control *control);
/* When the slow start of this node's weight began, in monotonic time; 0: it is over. */
uint64_t hot_restart_state_slow_start_ms(void);
/* Whether hot_restart_state_peer_status() knows the peers that were up. */
bool hot_restart_state_knows_peers(void);
/* The last status of a peer that was up; empty otherwise, or once the state is too old. */
struct slice hot_restart_state_peer_status(uint64_t id);

/* What this node announces to its peers: from the start of the handover until a few
 * seconds after it. New links open in any order, and are replaced if both sides dial. */
bool hot_restart_state_is_under_way(const struct control *control);
/* Whether a peer has announced a hot restart and is not overdue. Its workers serve, though
 * its links are down. */
bool hot_restart_state_is_peer_restarting(const struct control *control, uint64_t id);

#endif
