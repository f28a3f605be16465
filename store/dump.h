/* A dump: the whole replicated state, serialised for a lagging peer or for a backup. It is
 * a sequence of self-delimiting items, each of which can be verified on its own:
 *
 *     header   {magic, format, applied, label, state, digest, rows per table}
 *     chunk    {number, table, rows of (key, value), checksum}, repeated
 *     trailer  {chunks, checksum of everything before}
 *
 * It contains the records, history, sessions and log-time state, but not the log, the vote
 * or other node-local data. Everything is verified before anything is replaced. Values are
 * as stored, without the environment's checksum. The same state gives the same bytes on
 * every node.
 *
 * Build a dump from a read transaction, on any thread except the member thread, because it
 * reads the whole state. */
#ifndef GW_STORE_DUMP_H
#define GW_STORE_DUMP_H

#include "store/records.h"
#include "store/store.h"

#define DUMP_CHUNK_BYTES (256u << 10)

struct dump_header {
    struct store_label label; /* conf borrows from the dump */
    struct record_state state;
    uint64_t rows[3]; /* records, history, sessions */
};

/* Receives each item. A result other than GW_OK stops the dump and is returned. A chunk
 * ends once it reaches `chunk_bytes`, so it exceeds that by at most one row. */
typedef enum result (*dump_item_fn)(void *owner, struct slice item);
enum result dump_items(struct txn *txn, size_t chunk_bytes, dump_item_fn fn, void *owner);

/* Appends the whole dump to `out`. GW_NO_MEMORY if it exceeds the buffer's limit. */
enum result dump_build(struct env *env, struct buffer *out);
enum result dump_build_txn(struct txn *txn, struct buffer *out);
/* Verifies the whole dump. GW_DAMAGED if it is damaged or incomplete, or GW_NEWER. */
enum result dump_check(struct slice dump, struct dump_header *ret_header);
/* Receives each row of a verified dump: the table, the key and the stored value. History
 * rows have `index` and an empty key. */
typedef void (*dump_row_fn)(void *owner, enum env_table table, struct slice key,
                            uint64_t index, struct slice value);
enum result dump_walk(struct slice dump, dump_row_fn fn, void *owner);
/* Verifies the dump, then replaces the state in this write transaction. */
enum result dump_install(struct txn *txn, struct slice dump);

/* The functions below read a dump one item at a time. */
enum result dump_header_parse(struct slice item, struct dump_header *ret_header);
struct dump_reader;
/* Returns NULL when out of memory. With a write transaction, the first item empties the
 * tables and each row is written to them, so all items must have been verified before. */
struct dump_reader *dump_reader_new(struct txn *txn);
void dump_reader_free(struct dump_reader *reader);
/* Reads the next complete item, and keeps no reference to it. */
enum result dump_reader_take(struct dump_reader *reader, struct slice item);
/* Returns the header, borrowed from the reader; the written rows are then a complete state.
 * GW_DAMAGED if the trailer has not been read. */
enum result dump_reader_end(struct dump_reader *reader,
                            const struct dump_header **ret_header);

#endif
