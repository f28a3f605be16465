/* Raft's persistent metadata in ENV_META: term and vote, the snapshot label and the cluster
 * ID. One thread per transaction. */
#ifndef GW_STORE_META_H
#define GW_STORE_META_H

#include "base/unpack.h"
#include "store/store.h"

#define META_CONF_LIMIT 65536

enum result meta_vote_get(struct txn *txn, uint64_t *ret_term, uint64_t *ret_vote);
enum result meta_vote_put(struct txn *txn, uint64_t term, uint64_t vote);
/* store_boot.lost. Nothing is stored while its index is 0. */
enum result meta_lost_get(struct txn *txn, struct store_position *ret_lost);
enum result meta_lost_put(struct txn *txn, struct store_position lost);

/* The label as recorded. index 0 and an empty conf when there is none. The conf
 * borrows from the transaction. */
enum result meta_label_get(struct txn *txn, struct store_label *ret_label);
enum result meta_label_put(struct txn *txn, const struct store_label *label);
/* The base of a start or a dump: max(label, applied), with the term from the log and the
 * configuration at that index. conf borrows from the transaction. */
enum result meta_base_get(struct txn *txn, struct store_label *ret_base);

void meta_label_pack(struct buffer *out, const struct store_label *label);
void meta_label_unpack(struct unpack *in, struct store_label *ret_label);

/* store_load() within the caller's transaction (boot.c). */
enum result store_boot_read(struct txn *txn, struct store_boot *ret_boot,
                            struct error *err);

/* The cluster's epoch, which starts at 1 and increases with each `cluster recover`. Two
 * recoveries from one epoch have the same number and different lineages. If none is
 * recorded, the epoch is 1 and the lineage is empty. */
#define META_LINEAGE_SIZE 17 /* 8 bytes as hex, NUL */
struct meta_epoch {
    uint64_t number;
    char lineage[META_LINEAGE_SIZE];
};
enum result meta_epoch_get(struct txn *txn, struct meta_epoch *ret_epoch);
enum result meta_epoch_put(struct txn *txn, const struct meta_epoch *epoch);

/* The id of the cluster this directory belongs to: GW_NOT_FOUND before it is known. */
enum result meta_cluster_get(struct txn *txn, struct slice *ret_id);
enum result meta_cluster_put(struct txn *txn, struct slice id);

/* A stored log entry: term, type, bytes. */
enum result meta_entry_parse(struct slice stored, struct store_entry *ret_entry);
enum result meta_entry_put(struct txn *txn, uint64_t index, const struct store_entry *entry,
                           struct buffer *scratch);

#endif
