/* A dump that is being sent to a peer. It is built once from one read transaction, then
 * read piece by piece at the receiver's pace.
 *
 * It is kept in an unlinked file, so a large state does not fill the memory and a slow
 * receiver does not hold a read transaction open. Without a directory it is kept in memory
 * (simulator and tests). Building and reading use the disk, so do neither on the member
 * thread. One thread at a time. */
#ifndef GW_STORE_DUMP_SOURCE_H
#define GW_STORE_DUMP_SOURCE_H

#include "base/buffer.h"
#include "store/env.h"

#define DUMP_PIECE_BYTES (512u << 10)

struct dump_source;

struct dump_about {
    uint64_t id; /* store/staging.h */
    uint64_t count, bytes;
};

struct dump_source_options {
    struct env *env;                 /* borrowed during the call */
    const char *dir;                 /* NULL: in memory */
    size_t chunk_bytes, piece_bytes; /* 0: DUMP_CHUNK_BYTES, DUMP_PIECE_BYTES */
    uint64_t spare_bytes;            /* disk space to leave free; 0: 64 MiB */
};
enum result dump_source_open(const struct dump_source_options *options,
                             struct dump_source **ret_source, struct error *err);
/* Accepts NULL. */
void dump_source_close(struct dump_source *source);
struct dump_about dump_source_about(const struct dump_source *source);

struct dump_piece {
    uint64_t number;
    uint64_t rest_bytes; /* of this piece and all later ones */
    bool is_cut;         /* the item continues in the next piece */
    struct slice bytes;  /* in the caller's buffer */
};
/* Empties `out` and reads the piece into it. */
enum result dump_source_read(struct dump_source *source, uint64_t number,
                             struct buffer *out, struct dump_piece *ret_piece,
                             struct error *err);

#endif
