/* This node's cluster keys: the current one in cluster.key and, during a rotation, the
 * next or previous one in cluster.key.next or cluster.key.old. The files have mode
 * 0600.
 *
 * Sealed data is decrypted with either key, so nodes need not switch at the same
 * moment. Control thread, but any thread may decrypt. Files are written on the thread
 * pool. */
#ifndef GW_NODE_CONTROL_KEYS_KEYRING_H
#define GW_NODE_CONTROL_KEYS_KEYRING_H

#include "node/control/core/control_internal.h"

/* Reads the key files at the start. */
enum result keyring_read(struct control *control, struct error *err);
/* Like seal_open(), with either key. */
enum result keyring_open(const struct control *control, struct slice associated,
                         struct slice blob, struct buffer *out, struct error *err);
/* Returns the key that the records name as current, for joins, exports and sealing. */
const struct seal_key *keyring_current(const struct control *control);

/* The step that the visible records require of this node. */
enum keyring_request {
    KEYRING_FINE,
    KEYRING_TAKE,   /* store the next key */
    KEYRING_CHANGE, /* make the next key the current one */
    KEYRING_RETIRE, /* delete the other key, which is unused */
    KEYRING_LOST    /* this node has never had the current key */
};
enum keyring_request keyring_request(const struct control *control, struct txn *txn);
/* keyring_run_step() performs one step at a time, and calls `done` with the result. */
typedef void (*keyring_fn)(struct control *control, const struct error *err);
void keyring_run_step(struct control *control, enum keyring_request wish, keyring_fn done);
/* On the leader: proposes the next step of a rotation if all members are ready for it.
 * Returns false if it proposed nothing. */
bool keyring_step(struct control *control);

#endif
