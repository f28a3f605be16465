/* The wire encoding of Raft messages. Pure; any thread.
 *
 * Each message is a msgpack array: format, type, then the fields of libraft's struct.
 * AppendEntries also carries a round number, and its result echoes the last one seen. The
 * leader thus knows which responses were sent after a read began, and can confirm its
 * leadership without a write.
 *
 * Decoding checks every length, and everything that libraft asserts about a message alone.
 * replica_receive.c checks what depends on the receiver's state. */
#ifndef GW_RAFT_REPLICA_WIRE_H
#define GW_RAFT_REPLICA_WIRE_H

#include "base/buffer.h"

#include <raft.h>

#define WIRE_ENTRIES_LIMIT 65536
#define WIRE_INDEX_LIMIT   (1ull << 62) /* terms and indexes: sums never overflow */

struct wire_message {
    struct raft_message raft;
    uint64_t round; /* AppendEntries and its result */
    uint64_t dump;  /* InstallSnapshot: the id of the dump that came before it
                       (raft/replica/wire_dump.h); raft.data is left empty */
};

/* Appends the message to `out`. InstallSnapshot carries only the id `dump`, not the
 * data. */
bool wire_encode(struct buffer *out, const struct wire_message *message);
/* Encodes an AppendEntries in two steps: each entry by itself, and then the message.
 * `entries` must hold args->n_entries encoded entries. */
void wire_encode_entry(struct buffer *out, const struct raft_entry *entry);
bool wire_encode_append(struct buffer *out, const struct raft_append_entries *args,
                        uint64_t round, struct slice entries);
/* Decodes a message. libraft frees it once it is delivered; otherwise call wire_free.
 * Returns false, with nothing to free, if it is malformed. */
bool wire_decode(struct slice bytes, struct wire_message *ret_message);
void wire_free(struct wire_message *message);

#endif
