/* Bans in the state machine: which addresses are shut out, until when, and on whose word.
 *
 *   "_ban/CIDR"  struct ban_record
 *   "_bans"      how many there are, and when the first of them is due
 *
 * An entry carries up to BANS_BATCH acts. What the nodes saw stands in it, and the rule is
 * checked here again; what Cluster.neverBan names is never shut out. A ban ends by a tick,
 * which the leader proposes only when one is due. Bans are no configuration: no rollback
 * reaches them. Written from stored format 5 on. */
#ifndef GW_RAFT_FSM_BANS_H
#define GW_RAFT_FSM_BANS_H

#include "raft/fsm/command.h"
#include "resilience/traffic/ban.h"

#define BAN_PREFIX  SLICE("_ban/")
#define BANS_KEY    SLICE("_bans")
#define BANS_FORMAT 5
#define BANS_MAX    10000 /* at a time; more are refused, and stay bans of single nodes */
#define BANS_BATCH  64

enum ban_act_type {
    BAN_ON_EVIDENCE = 1, /* two nodes say so */
    BAN_BY_ORDER,        /* an operator does */
    BAN_LIFT             /* likewise: it ends */
};
struct ban_act {
    enum ban_act_type type;
    struct ban_case about; /* its `rules.for_ms` is how long; the rest with evidence only */
    struct slice why;
};

struct ban_record {
    struct cidr client;
    uint64_t since_ms, until_ms; /* log time */
    struct slice why, actor;     /* actor empty: on evidence */
    struct ban_evidence evidence[BAN_WITNESSES];
    uint32_t evidence_count;
    bool is_throttle; /* as in struct ban_rules; never takes the place of a ban */
};
/* Slices borrow the bytes. */
bool ban_record_unpack(struct slice bytes, struct ban_record *ret_record);

struct bans_mark {
    uint64_t count;
    uint64_t due_ms;  /* log time: not before it does any end */
    uint64_t changed; /* index of the entry that last changed any */
};
/* Zeros where there never was one. */
enum result bans_mark_get(struct txn *txn, struct bans_mark *ret_mark);

/* As they stand in an entry, and as nodes tell the leader. */
void bans_pack(struct buffer *out, const struct ban_act *acts, size_t count);
/* Into `acts` of BANS_BATCH; slices borrow the bytes. 0: they do not decode. */
size_t bans_unpack(struct slice bytes, struct ban_act *acts);

bool bans_encode(struct buffer *out, const struct command_header *header,
                 const struct ban_act *acts, size_t count);
/* COMMAND_BAN of the state machine's table. An entry of one act answers GW_CONFLICT where
 * it is not borne out or meets neverBan, GW_NOT_FOUND where there is nothing to lift,
 * GW_LIMIT where there are too many. */
enum result bans_apply(struct command_call *call);
/* For COMMAND_TICK: ends those that are due. */
enum result bans_tick(struct command_call *call);

#endif
