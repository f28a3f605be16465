/* The format of a log entry: an envelope followed by one command.
 *
 * The envelope holds the format version, the command number, the log time, the leader's
 * wall time (only for display and validity periods), the client id and sequence (for
 * exactly-once application) and the actor (for the audit trail). Envelope and body are
 * msgpack. Applying a command uses no clock and no randomness. A body that does not decode
 * yields GW_MALFORMED on every node. The codec functions may be called from any thread. */
#ifndef GW_RAFT_FSM_COMMAND_H
#define GW_RAFT_FSM_COMMAND_H

#include "store/format.h"
#include "store/history.h"
#include "store/records.h"
#include "store/store.h"

/* Numbers are part of the format: never reused. */
enum command_number {
    COMMAND_TRANSACTION = 1, /* puts and deletes of records, all or nothing */
    COMMAND_CLUSTER_CREATE = 2,
    COMMAND_NODE_JOIN = 3, /* consumes a token; its index is the new node's id; may replace
                              one */
    COMMAND_NODE_UPDATE = 4, /* addresses, region, zone, wanted role */
    COMMAND_NODE_REMOVE = 5,
    COMMAND_TOKEN_PUT = 6,
    COMMAND_TOKEN_DELETE = 7,
    COMMAND_TICK = 8,
    COMMAND_SYSTEM = 16,      /* raft/fsm/system.h */
    COMMAND_FORMAT = 17,      /* raises the stored format: raft/fsm/system.h */
    COMMAND_VERDICTS = 18,    /* raft/fsm/verdicts.h */
    COMMAND_REGIONS = 19,     /* raft/fsm/regions.h */
    COMMAND_EVENT = 20,       /* raft/fsm/events.h */
    COMMAND_DRILL = 21,       /* raft/fsm/drills.h */
    COMMAND_QUOTA = 22,       /* owners of shared rate limits: raft/fsm/quotas.h */
    COMMAND_BAN = 23,         /* raft/fsm/bans.h */
    COMMAND_USAGE = 24,       /* raft/fsm/usage.h */
    COMMAND_HISTORY_TRIM = 30 /* raft/fsm/history_trim.h */
};

struct command_header {
    uint32_t number;
    uint64_t stamp_ms; /* log time, by the leader */
    uint64_t wall_ms;
    struct slice client; /* 16 bytes, or empty: no session */
    uint64_t sequence;
    struct slice actor;
};

/* An actor is a name. For a user's request, the source address and the request follow,
 * separated by spaces: "admin:ann 192.0.2.1 POST /v1/cluster/tokens". Missing parts are
 * empty. */
struct command_actor {
    struct slice who, source, what;
};
struct command_actor command_actor(struct slice actor);

/* The context in which one command is applied. */
struct command_context {
    struct txn *txn;
    uint64_t index;
    const struct command_header *header;
    struct slice body;
    struct record_state *state; /* to be changed by the command: revision, conf_sequence */
    struct store_apply_result *answer; /* out */
    struct buffer *detail;             /* out: becomes the detail of `answer` */
    uint64_t format;                   /* stored: store/format.h */
    bool is_told;                      /* an event was recorded: raft/fsm/events.h */
};
struct command_type {
    uint32_t number;
    const char *name;
    bool configuration; /* advances the revision if it changed something */
    enum result (*apply)(
        struct command_context *call); /* any result but GW_OK halts the store */
    uint64_t since;                    /* the first stored format that allows it; 0: all */
};

/* Transaction: expected sequence, optional if_revision, then items. */
struct transaction_item {
    struct slice key;
    bool is_delete;
    struct slice value;             /* packed resource */
    bool has_expected;              /* precondition on this key */
    uint64_t expected_mod_revision; /* 0: must be absent */
};
struct transaction {
    uint64_t
        conf_sequence; /* expected; on a mismatch GW_AGAIN, and the leader revalidates */
    bool has_if_revision;
    uint64_t if_revision; /* GW_CONFLICT with the keys that changed after this revision; 0:
                             none of the keys may ever have existed */
    const struct transaction_item *items;
    size_t item_count;
    struct slice message; /* the reason, for the history; at most HISTORY_MESSAGE bytes,
                             from stored format 2 on */
};
/* Each _encode writes a whole command, envelope and body, ready to be proposed;
 * false when it did not fit the buffer or a field is out of bounds. */
bool transaction_encode(struct buffer *out, const struct command_header *header,
                        const struct transaction *transaction);
/* The body only. `items` is malloc'd, freed by the caller; slices borrow the body. */
bool transaction_decode(struct slice body, struct transaction *ret_transaction,
                        struct transaction_item **ret_items);

/* The envelope alone; the body follows it in `out`. */
void command_begin(struct buffer *out, const struct command_header *header);
bool command_decode(struct slice command, struct command_header *ret_header,
                    struct slice *ret_body);
/* Writes log time and wall time into an encoded command. Returns false if the bytes are not
 * a command. */
bool command_stamp(char *command, size_t size, uint64_t stamp_ms, uint64_t wall_ms);

/* The other commands' bodies (raft/fsm/node_record.h has the records). */
struct cluster_record;
struct ca_record;
struct node_record;
struct token_record;
bool cluster_create_encode(struct buffer *out, const struct command_header *header,
                           const struct cluster_record *cluster, const struct ca_record *ca,
                           const struct node_record *founder,
                           const struct token_record *token /* NULL: none */);
/* `secret_hash` has TOKEN_HASH_SIZE bytes. The id in `node` is that of the node with the
 * same name that it replaces, or 0; the new node's id is the entry's index. The role comes
 * from the token. From stored format 7 on, a token with the role "auto" keeps the
 * predecessor's role. */
bool node_join_encode(struct buffer *out, const struct command_header *header,
                      struct slice token_id, struct slice secret_hash,
                      const struct node_record *node);
bool node_update_encode(struct buffer *out, const struct command_header *header,
                        const struct node_record *node);
bool node_remove_encode(struct buffer *out, const struct command_header *header,
                        uint64_t id);
bool token_put_encode(struct buffer *out, const struct command_header *header,
                      const struct token_record *token);
/* Sets `revoked`. */
bool token_delete_encode(struct buffer *out, const struct command_header *header,
                         struct slice id);
bool tick_encode(struct buffer *out, const struct command_header *header);

/* The detail of a command's result: a message, a number (the id of the node that joined)
 * and the keys concerned (the changed keys of a conflict). */
#define COMMAND_DETAIL_KEYS 100 /* more are counted, not listed */
struct command_detail {
    struct slice text;
    uint64_t number;
    uint64_t key_count; /* including those not listed */
    struct slice keys[COMMAND_DETAIL_KEYS];
    unsigned key_listed;
};
void command_detail_pack(struct buffer *out, const struct command_detail *detail);
/* Slices borrow the bytes. An empty detail decodes to an empty one. */
bool command_detail_unpack(struct slice bytes, struct command_detail *ret_detail);

#endif
