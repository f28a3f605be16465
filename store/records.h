/* Records: the replicated key-value state and its metadata. One thread per transaction.
 *
 * A record's value is opaque here; its envelope holds createRevision and modRevision. Keys
 * are "KIND/NAME" for resources and "_..." for the cluster's internal records. Every put
 * and delete updates the digest, an order-independent sum of the hashes of (key, envelope,
 * value) of all records. Deleting a resource leaves a tombstone only in the history. */
#ifndef GW_STORE_RECORDS_H
#define GW_STORE_RECORDS_H

#include "store/env.h"

struct record {
    struct slice value;
    uint64_t create_revision, mod_revision;
};

/* Decodes a stored record, or a row of a dump. */
bool record_unpack(struct slice stored, struct record *ret_record);
enum result record_get(struct txn *txn, struct slice key, struct record *ret_record);
/* Write transactions only. `index`: that of the entry being applied. */
enum result record_put(struct txn *txn, struct slice key, struct slice value,
                       uint64_t index);
enum result record_delete(struct txn *txn, struct slice key, uint64_t index);

/* Walks keys that begin with `prefix`, in order. Stop by returning false. */
typedef bool (*record_fn)(void *owner, struct slice key, const struct record *record);
enum result record_walk(struct txn *txn, struct slice prefix, record_fn fn, void *owner);
/* Counts the records with this prefix. After an error the count is partial. */
enum result record_count(struct txn *txn, struct slice prefix, size_t *ret_count);

/* The state beside the records, kept in ENV_META by the same transaction. */
struct record_state {
    uint64_t applied;       /* index */
    uint64_t revision;      /* index of the last configuration entry */
    uint64_t conf_sequence; /* counts configuration entries */
    uint64_t now_ms;        /* log time */
    uint64_t digest;
};
enum result record_state_get(struct txn *txn, struct record_state *ret_state);
/* Writes all fields but the digest, which record_put() and record_delete() maintain. */
enum result record_state_put(struct txn *txn, const struct record_state *state);
/* Also writes the digest. For installing a dump. */
enum result record_state_install(struct txn *txn, const struct record_state *state);
/* Reads only the digest. */
enum result record_digest(struct txn *txn, uint64_t *ret_digest);
/* One stored record's share of the digest (key and value as in ENV_RECORDS). */
uint64_t record_digest_of(struct slice key, struct slice stored);

/* Finds the last change of a key in the history, including a deletion. 0: none. */
enum result record_last_change(struct txn *txn, struct slice key, uint64_t *ret_revision);
#endif
