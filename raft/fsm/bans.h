/* Client address bans in the state machine: the address, the expiry and the evidence.
 *
 *   "_ban/CIDR"  struct ban_record
 *   "_bans"      the number of bans and the earliest expiry
 *
 * An entry carries up to BANS_BATCH actions with the nodes' evidence, and the ban rule is
 * checked again here. Addresses in Cluster.neverBan are never banned. A tick ends a ban;
 * the leader proposes one only when a ban is due. Bans are not configuration, so a rollback
 * does not affect them. Written from stored format 5 on. Applied on the store thread. */
#ifndef GW_RAFT_FSM_BANS_H
#define GW_RAFT_FSM_BANS_H

#include "raft/fsm/command.h"
#include "resilience/traffic/ban.h"

#define BAN_PREFIX  SLICE("_ban/")
#define BANS_KEY    SLICE("_bans")
#define BANS_FORMAT 5
#define BANS_MAX    10000 /* further bans are rejected and stay local to each node */
#define BANS_BATCH  64

enum ban_act_type {
    BAN_ON_EVIDENCE = 1, /* reported by two nodes */
    BAN_BY_ORDER,        /* ordered by an operator */
    BAN_LIFT             /* lifted by an operator */
};
struct ban_act {
    enum ban_act_type type;
    struct ban_case about; /* `rules.for_ms` is the duration; the rest is for evidence */
    struct slice why;
};

struct ban_record {
    struct cidr client;
    uint64_t since_ms, until_ms; /* log time */
    struct slice why, actor;     /* `actor` is empty for a ban on evidence */
    struct ban_evidence evidence[BAN_WITNESSES];
    uint32_t evidence_count;
    bool is_throttle; /* see struct ban_rules; a throttle never replaces a ban */
};
/* Slices borrow the bytes. */
bool ban_record_unpack(struct slice bytes, struct ban_record *ret_record);

struct bans_mark {
    uint64_t count;
    uint64_t due_ms;  /* log time; no ban expires earlier */
    uint64_t changed; /* index of the entry that last changed a ban */
};
/* Returns a zeroed mark if there has never been a ban. */
enum result bans_mark_get(struct txn *txn, struct bans_mark *ret_mark);

/* The encoding used both in log entries and in reports to the leader. */
void bans_pack(struct buffer *out, const struct ban_act *acts, size_t count);
/* `acts` holds BANS_BATCH elements; slices borrow the bytes. Returns 0 if malformed. */
size_t bans_unpack(struct slice bytes, struct ban_act *acts);

bool bans_encode(struct buffer *out, const struct command_header *header,
                 const struct ban_act *acts, size_t count);
/* Applies COMMAND_BAN. For an entry with a single action the result is GW_CONFLICT if the
 * evidence is insufficient or the address overlaps neverBan, GW_NOT_FOUND if there is no
 * ban to lift, and GW_LIMIT if there are too many bans. */
enum result bans_apply(struct command_context *call);
/* Removes the expired bans. Called for COMMAND_TICK. */
enum result bans_tick(struct command_context *call);

#endif
