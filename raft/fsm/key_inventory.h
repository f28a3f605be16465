/* The keys and certificates that each node reports holding, and those to be retired.
 * COMMAND_SYSTEM writes these records.
 *
 *   "_holding/ID" struct key_inventory_record, reported once it is on the node's disk
 *   "_retired"    struct retired_record: what an administrator wants renewed
 *
 * They let the leader see whether a change has reached every node, including nodes that are
 * down. Packing writes msgpack; unpacking borrows. Pure; any thread. */
#ifndef GW_RAFT_FSM_KEY_INVENTORY_H
#define GW_RAFT_FSM_KEY_INVENTORY_H

#include "raft/fsm/node_record.h"

#define KEY_INVENTORY_PREFIX SLICE("_holding/")
#define RETIRED_KEY          SLICE("_retired")

#define KEY_INVENTORY_TRUST_SIZE 32
#define RETIRED_SERIALS_MAX      64

struct key_inventory_record {
    uint64_t id;
    struct slice certificate; /* PEM */
    struct slice trust;       /* SHA-256 of its ca.pem, KEY_INVENTORY_TRUST_SIZE bytes */
    struct slice key;         /* seal_key_name() of the cluster key that it encrypts with */
    struct slice other_key;   /* a second key that it can decrypt with; may be empty */
};

struct retired_record {
    uint64_t at_ms; /* wall */
    size_t count;
    struct slice serials[RETIRED_SERIALS_MAX]; /* certificate_serial() */
};

void key_inventory_record_pack(struct buffer *out,
                               const struct key_inventory_record *record);
bool key_inventory_record_unpack(struct slice bytes,
                                 struct key_inventory_record *ret_record);
void retired_record_pack(struct buffer *out, const struct retired_record *record);
bool retired_record_unpack(struct slice bytes, struct retired_record *ret_record);
bool retired_record_has(const struct retired_record *record, struct slice serial);

/* "_holding/ID" into `out` of NODE_KEY_SIZE; the slice borrows it. */
struct slice key_inventory_record_key(uint64_t id, char *out);
/* Returns the node id in such a key, or 0 for any other key. */
uint64_t key_inventory_record_id(struct slice key);

#endif
