/* Keeps this node's credentials as the records want them, and the record of what it
 * holds as its directory has it. One step at a time: asks the leader to sign for a
 * fresh key, installs, tells; what fails is tried again, later and later.
 *
 * Nothing of this is in a hurry and nothing is remembered beyond the directory and the
 * records, so a node that was down, or fell in the middle, goes on by itself. Control
 * thread. */
#ifndef GW_NODE_CONTROL_KEYS_CERT_RENEW_H
#define GW_NODE_CONTROL_KEYS_CERT_RENEW_H

#include "node/control/keys/credentials.h"

struct control;
struct cert_renew_counts {
    uint64_t renewed, failed;
};

struct cert_renew;

const struct cert_renew_counts *cert_renew_counts(const struct cert_renew *cert_renew);

/* cert_renew_leader.c */

/* Encodes the entry that records `holding`, packed, in place of what stands there at
 * `revision`. */
bool cert_renew_encode(struct control *control, uint64_t id, struct slice holding,
                       uint64_t revision, struct buffer *command);
/* Deletes a record of a node that is no more; false: there is none. */
bool cert_renew_tidy(struct control *control);

#endif
