/* Reseals the keys of the signing CA and of the next CA with another cluster key. Any
 * thread. */
#ifndef GW_NODE_CONTROL_KEYS_RESEAL_H
#define GW_NODE_CONTROL_KEYS_RESEAL_H

#include "pki/seal.h"
#include "raft/fsm/system.h"
#include "store/env.h"

#define RESEAL_MAX 2

struct reseal {
    struct system_item items[RESEAL_MAX]; /* borrow from `values` */
    struct buffer values[RESEAL_MAX];
    size_t count;
};

/* Builds the items that reseal all records with `to`, skipping those that already use
 * it. Returns false if neither key decrypts a record. */
bool reseal_init(struct reseal *reseal, struct txn *txn, const struct seal_key *from,
                 const struct seal_key *to);
void reseal_deinit(struct reseal *reseal);

#endif
