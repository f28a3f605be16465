/* Atomic updates of the cluster's internal records: keys, CA and stored format. Nodes and
 * tokens have their own commands. These updates do not advance the revision.
 *
 * Each item names the modRevision that it expects, or 0 for an absent record. The leader
 * decides what to write; the state machine only checks that the records have not changed
 * since. Applied on the store thread. */
#ifndef GW_RAFT_FSM_SYSTEM_H
#define GW_RAFT_FSM_SYSTEM_H

#include "raft/fsm/command.h"

#define SYSTEM_ITEMS_MAX 64

struct system_item {
    struct slice key; /* "_keys" */
    uint64_t expected_mod_revision;
    bool is_delete;
    struct slice value;
};

/* Pure, any thread. Returns false for too many items or a key that is not allowed. */
bool system_encode(struct buffer *out, const struct command_header *header,
                   const struct system_item *items, size_t count);
/* COMMAND_SYSTEM of the state machine's table. */
enum result system_apply(struct command_context *call);

/* Raises the stored format to `format`; lower or equal changes nothing. */
bool format_encode(struct buffer *out, const struct command_header *header,
                   uint64_t format);
/* COMMAND_FORMAT, the only one that may be written before its own format is stored. */
enum result format_apply(struct command_context *call);

/* "_keys": metadata of the cluster key, never the key itself. Keys are named by
 * seal_key_name(). */
#define KEYS_KEY SLICE("_keys")
struct keys_record {
    struct slice current;  /* the active key; empty: the initial one */
    uint64_t rotated_ms;   /* wall */
    struct slice exported; /* the newest that was exported; empty: none yet */
    uint64_t exported_ms;
};
/* "_keys/next": the next key, encrypted with the active one, while the members fetch it.
 * "_keys/old": only the name of the previous key, while the members switch. */
#define KEYS_NEXT_KEY SLICE("_keys/next")
#define KEYS_OLD_KEY  SLICE("_keys/old")
#define KEYS_NEXT_AAD SLICE("_keys/next/1")
struct turning_record {
    struct slice name;
    struct slice sealed; /* empty in "_keys/old" */
};
void turning_record_pack(struct buffer *out, const struct turning_record *record);
bool turning_record_unpack(struct slice bytes, struct turning_record *ret_record);

void keys_record_pack(struct buffer *out, const struct keys_record *record);
bool keys_record_unpack(struct slice bytes, struct keys_record *ret_record);

#endif
