/* Certificate renewal: keeps this node's credentials in line with the replicated
 * records, and its key inventory record in line with its data directory. It takes one
 * step at a time: it asks the leader to sign a new key, installs the certificate and
 * reports it. A failed step is retried with backoff.
 *
 * All state is in the directory and the records, so a node that was down or crashed
 * during a renewal continues automatically. Control thread only. */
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

/* Encodes the entry that replaces a node's key inventory at `revision` with the packed
 * `holding`. */
bool cert_renew_encode(struct control *control, uint64_t id, struct slice holding,
                       uint64_t revision, struct buffer *command);
/* Deletes the key inventory of one removed node. Returns false if there is none. */
bool cert_renew_delete_stale(struct control *control);

#endif
