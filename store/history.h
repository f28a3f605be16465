/* The configuration history: one entry per change, with its effect on each key. The newest
 * entries are kept, up to a configured number or 64 MiB; older ones are "compacted".
 * Tombstones exist only here. One thread per transaction. */
#ifndef GW_STORE_HISTORY_H
#define GW_STORE_HISTORY_H

#include "base/unpack.h"
#include "store/env.h"

#define HISTORY_LISTED      1000 /* the most entries in one response */
#define HISTORY_BYTES_LIMIT (64ull << 20)
#define HISTORY_MESSAGE     1024 /* bytes of a message, at most */

enum history_action { HISTORY_CREATED = 1, HISTORY_CHANGED = 2, HISTORY_DELETED = 3 };

/* Holds only the old value. The new one is the next change's old value, or the record. */
struct history_item {
    struct slice key;
    enum history_action action;
    uint64_t old_mod_revision;
    struct slice old_value;       /* empty when created */
    uint64_t old_create_revision; /* 0: written by a format without this field */
};

struct history_header {
    uint64_t stamp_ms, wall_ms;
    struct slice actor;
    uint32_t item_count;
    struct slice message; /* the author's description of the change; may be empty */
};

/* The encoding depends on the stored format (store/format.h). Pass the same one to both. */
void history_pack_header(struct buffer *out, uint64_t format,
                         const struct history_header *header);
void history_pack_item(struct buffer *out, uint64_t format,
                       const struct history_item *item);
/* Reads the header, then item_count times an item; both borrow from `packed`. */
bool history_entry_open(struct slice packed, struct unpack *ret_in,
                        struct history_header *ret_header);
bool history_entry_next(struct unpack *in, struct history_item *ret_item);

/* Appends an entry and drops the oldest ones beyond `keep`, at most 1,000 per call to bound
 * the cost of one change. Write transactions only. */
enum result history_append(struct txn *txn, uint64_t revision, struct slice packed,
                           uint64_t keep);
/* Drops the oldest entries until at most `max_bytes` are left, but never the newest and at
 * most 1,000. Write transactions only. */
enum result history_trim(struct txn *txn, uint64_t max_bytes);
enum result history_size(struct txn *txn, uint64_t *ret_count, uint64_t *ret_bytes);
/* Counts the table again, after a dump was installed. */
enum result history_recount(struct txn *txn);
/* 0: none yet. */
enum result history_oldest(struct txn *txn, uint64_t *ret_revision);
/* The packed entry of exactly this revision. GW_NOT_FOUND if it is absent or compacted. */
enum result history_get(struct txn *txn, uint64_t revision, struct slice *ret_packed);

#endif
