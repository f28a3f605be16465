/* Staging of a dump that is being received: one row per piece, until all have arrived.
 *
 * A piece is an item of the dump (store/dump.h), or part of an item that is too long for
 * one message. The first piece is the whole header, which determines the dump's ID. The
 * table holds one dump. A piece that is out of order is ignored, and the first piece of
 * another dump replaces the staged one.
 *
 * After the last piece the whole dump is verified, and it can then replace the state in one
 * transaction. A crash before that leaves the old state and the pieces committed so far.
 * The dump is written twice, and needs twice its size on disk during the install. */
#ifndef GW_STORE_STAGING_H
#define GW_STORE_STAGING_H

#include "base/buffer.h"
#include "store/env.h"

struct staging { /* the staged dump; all 0: none */
    uint64_t id;
    uint64_t count;       /* total pieces */
    uint64_t next;        /* the next piece; all earlier ones are staged */
    uint64_t bytes;       /* staged so far */
    uint64_t index, term; /* of the dump's label */
    bool is_whole;        /* complete and verified */
};

struct staging_piece {
    uint64_t id, number, count;
    bool is_cut; /* the item continues in the next piece */
    struct slice bytes;
};

enum staging_outcome {
    STAGING_TAKEN,
    STAGING_PASSED,  /* ignored: not the next piece */
    STAGING_DAMAGED, /* the piece or the dump is damaged; all is dropped */
    STAGING_FULL     /* not enough disk space; the dump will be sent again */
};

/* Derives a dump's ID from its first piece. Never 0. */
uint64_t staging_id(struct slice header);

enum result staging_get(struct txn *txn, struct staging *ret_staging);
/* Only disk failures are errors; everything else is an outcome. `staging` is the current
 * staging state, and is updated. */
enum result staging_put(struct txn *txn, const struct staging_piece *piece,
                        struct staging *staging, enum staging_outcome *ret_outcome);
enum result staging_clear(struct txn *txn);
/* Replaces the state with a complete dump and empties the staging table. */
enum result staging_install(struct txn *txn, const struct staging *staging);
/* The header of the staged dump; its conf is appended to `conf`, and borrowed from there.
 */
struct dump_header;
enum result staging_header(struct txn *txn, struct buffer *conf,
                           struct dump_header *ret_header);

#endif
