/* This node's readiness, and the status messages that nodes send to each other.
 *
 * A status message is a msgpack map, to which modules add their keys (module.h). It is sent
 * every second, and at once after a change that peers wait for. Control thread only. */
#ifndef GW_NODE_CONTROL_CORE_NODE_STATUS_H
#define GW_NODE_CONTROL_CORE_NODE_STATUS_H

#include "node/control/core/control_internal.h"

struct unpack_reader;

/* Whether the node should get traffic. Appends one line per reason to `why`, which may be
 * NULL. */
bool control_is_ready(const struct control *control, struct buffer *why);
/* For is_ready hooks. `why` may be NULL. */
void control_add_unready_reason(struct buffer *why, const char *reason);
void control_status_send(struct control *control);
/* The requests that this node has served since it started, how many of them failed, and
 * the probes that it has sent. */
void node_status_count(const struct control *control, uint64_t *ret_answered,
                       uint64_t *ret_failed, uint64_t *ret_probes);
/* True for a node that has joined but has not received any of the cluster's state. */
bool node_status_awaits_first_contact(const struct control *control);

/* Positions `ret_wire` at the value of `key` in the last status of the peer `id`. Returns
 * false if there is no such value. */
bool peer_status_find(const struct control *control, uint64_t id, struct slice key,
                      struct unpack_reader *ret_wire);
/* The same for the leader's status. Returns false on the leader itself. */
bool leader_status_find(const struct control *control, struct slice key,
                        struct unpack_reader *ret_wire);

#endif
