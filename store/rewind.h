/* Reconstructs earlier states and changes from the history.
 *
 * The history stores the value that each change replaced. A key's value at an earlier
 * revision is therefore the old value of its first later change, or the current record if
 * there is none. Read transactions only; slices borrow from the transaction. */
#ifndef GW_STORE_REWIND_H
#define GW_STORE_REWIND_H

#include "base/arena.h"
#include "store/history.h"
#include "store/records.h"

/* Whether the history still holds every change after `revision`. *ret_oldest is the oldest
 * revision that can be reconstructed. */
enum result rewind_reaches(struct txn *txn, uint64_t revision, bool *ret_reaches,
                           uint64_t *ret_oldest);

/* Receives each key that changed in (revision, until] once, with its first change. The
 * item's old value is the value at `revision`, unless the change created the key. Return
 * false to stop. The walk fails with GW_COMPACTED if the history is too short. */
typedef bool (*rewind_fn)(void *owner, const struct history_item *item);
enum result rewind_to(struct txn *txn, uint64_t revision, uint64_t until, rewind_fn fn,
                      void *owner);

/* The changes in (since, until], oldest first, with their resulting records. */
struct replay_item {
    struct slice key;
    enum history_action action;
    struct record after; /* nothing when deleted */
};
struct replay_entry {
    uint64_t revision;
    struct history_header header;
    const struct replay_item *items;
};
struct replay {
    struct arena arena;
    struct replay_entry *entries;
    size_t count;
};
/* GW_COMPACTED if some changes are no longer in the history. On success, call
 * replay_deinit() before the transaction ends. */
enum result replay_read(struct txn *txn, uint64_t since, uint64_t until,
                        struct replay *ret_replay);
void replay_deinit(struct replay *replay);

#endif
