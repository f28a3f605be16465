/* The Raft member thread. It owns a replica, the store thread, the peer connections and the
 * timers.
 *
 * It runs its own libuv loop, so heartbeats never wait for the disk, a configuration
 * compile or an admin request. Other threads use the thread-safe functions below, and
 * receive results and notifications as mailbox messages. Each such message begins with
 * struct member_mail, which gives its type. */
#ifndef GW_RAFT_MEMBER_MEMBER_H
#define GW_RAFT_MEMBER_MEMBER_H

#include "base/buffer.h"
#include "net/socket/mailbox.h"
#include "raft/fsm/command.h"
#include "raft/fsm/fault_point.h"
#include "raft/replica/replica.h"
#include "raft/rules/membership_plan.h"
#include "raft/rules/timeouts.h"
#include "raft/transport/peer_types.h"

#define MEMBER_WAIT_MS 3000
/* The maximum size of a forwarded request or its response, in bytes. */
#define MEMBER_PAYLOAD (20u << 20)

struct member;
struct tls_context;

enum member_mail_type {
    MEMBER_MAIL_REQUEST,   /* struct member_request, completed */
    MEMBER_MAIL_VIEW,      /* struct member_view: on change and once a second */
    MEMBER_MAIL_FORWARDED, /* struct member_forwarded: reply exactly once */
    MEMBER_MAIL_VISIBLE,   /* struct member_visible: new entries are visible */
    MEMBER_MAIL_RELAY      /* struct member_relay: another gateway's connection */
};
struct member_mail {
    struct mail mail;
    enum member_mail_type type;
};

enum member_request_type {
    MEMBER_PROPOSE, /* payload: encoded command → result, index, revision, reply (the
                       detail) */
    MEMBER_BARRIER, /* → index that a linearizable reader must have visible (leader only) */
    MEMBER_FORWARD,  /* payload to the leader (`to` 0), or to node `to` → reply */
    MEMBER_TRANSFER, /* leadership to `to`; 0: the best voter */
    MEMBER_HALT      /* stop taking part for the life of the process */
};

/* A request to the member thread, and its result.
 *
 * MEMBER_PROPOSE: GW_OK or the command's own result (index, revision and reply are then
 * set); GW_NOT_LEADER: definitely not applied; GW_NO_QUORUM; GW_UNKNOWN_OUTCOME: it may
 * still be applied.
 *
 * MEMBER_FORWARD: GW_OK: `reply` holds the response; GW_NO_QUORUM: no leader was reachable
 * for timeout_ms, definitely not executed; GW_AGAIN: this node is the leader and must
 * handle it; GW_UNKNOWN_OUTCOME: the link broke or the timeout expired after the request
 * was sent. */
struct member_request {
    struct member_mail head;
    enum member_request_type type;
    struct mailbox *reply_to;
    uint64_t to;
    uint64_t timeout_ms;    /* 0: MEMBER_WAIT_MS */
    enum replica_when when; /* PROPOSE: REPLICA_WHEN_VISIBLE, unless set */
    struct buffer payload;  /* owned */
    enum result result;
    uint64_t index, revision;
    struct buffer reply; /* owned */
    void *owner;         /* for the caller's use */
};
void member_request_init(struct member_request *call, enum member_request_type type,
                         struct mailbox *reply_to);
void member_request_deinit(struct member_request *call);

struct member_peer {
    uint64_t id;
    bool connected; /* its consensus link is open */
    /* Both nodes are standbys of a large cluster. `connected` and `seen_ms` are then what
     * the voters report, and the figures in `status` can be ten seconds old. */
    bool is_indirect;
    uint64_t seen_ms; /* monotonic time of the last frame; 0: never */
    bool is_cloned;   /* a second process with its identity is being refused */
    char clone_address[PEER_ADDRESS_SIZE]; /* as that process advertises it */
    char
        handshake_failure[PEER_FAILURE_SIZE]; /* a recent one of a dialled link, or empty */
    struct slice status; /* its last status, owned by the view; empty: none yet */
};

struct member_view { /* heap; the receiver frees it */
    struct member_mail head;
    uint64_t at_ms;         /* time_monotonic_ms() */
    uint64_t life;          /* member_options.life */
    enum result halt_cause; /* GW_OK: not halted; GW_DISK_LOW: out of disk space */
    bool is_removed;        /* a peer reports that this node was removed from the cluster */
    bool is_clone;          /* the others refuse this process as a clone */
    struct replica_view replica;
    struct replica_counters replica_counters;
    struct member_counters counters;
    unsigned peer_count;
    struct member_peer *peers; /* in the same allocation as the view */
};
void member_view_free(struct member_view *view);

struct member_forwarded { /* heap; always return it with member_reply, exactly once */
    struct member_mail head;
    uint64_t from; /* node id; 0: a joining node */
    uint64_t id;
    uint64_t life;         /* member_options.life; only that member can reply */
    struct buffer payload; /* owned */
};
/* Thread-safe. Takes `forwarded`; the reply is copied. */
void member_reply(struct member *member, struct member_forwarded *forwarded,
                  struct slice reply);

struct member_visible { /* heap, freed by free() */
    struct member_mail head;
    uint64_t index, revision;
};

struct member_relay { /* heap, freed by free() */
    struct member_mail head;
    int fd; /* the receiver owns it; nothing was read from it */
};

/* The raft section of the Cluster resource. */
struct member_settings {
    struct raft_timeouts_options raft_timeouts;
    struct membership_plan_options membership_plan;
};

/* A member that `cluster recover` excluded. It is contacted periodically, so that both
 * sides log the epoch mismatch. */
struct member_stale_peer {
    uint64_t id;
    char address[PEER_ADDRESS_SIZE];
};

/* Receives the time that each entry took to apply, on the store thread. `took` may be
 * NULL. */
struct member_stopwatch {
    void (*took)(void *owner, uint64_t us);
    void *owner;
};

struct member_options {
    uint64_t id;
    const char *cluster_id, *name;            /* copied */
    uint64_t epoch;                           /* of `cluster recover` */
    uint64_t format;                          /* the stored format */
    const char *lineage;                      /* copied */
    const char *peer_listen, *peer_advertise; /* "127.0.0.1:7000"; copied */
    struct tls_context *server, *client;      /* of the peer port; shared */
    const char *data_dir; /* holds dumps for peers while they are sent; copied */
    struct env *env;      /* borrowed; the member opens the store over it */
    const struct member_stale_peer *formers; /* copied, PEER_MAX at most */
    size_t former_count;
    const struct slice *seeds; /* peer.seeds; copied, PEER_SEEDS_MAX at most */
    size_t seed_count;
    const struct command_type *commands;
    size_t command_count; /* of `commands`, the state machine's table */
    struct member_settings shape;
    bool is_disk_low;
    uint64_t life; /* the owner's generation; copied into views and forwarded requests */
    struct mailbox *control; /* receives notifications and forwarded requests */
    struct member_stopwatch applying;
};

/* Opens the store, loads the replica and binds the peer port. Errors include a remedy. */
enum result member_open(const struct member_options *options, struct member **ret_member,
                        struct error *err);
/* Starts the member's and the store's threads. */
enum result member_start(struct member *member, struct error *err);
/* Stops both threads and frees the member. Pending requests complete with GW_CLOSED.
 * Accepts NULL. */
void member_close(struct member *member);

/* Thread-safe. Takes `call` until it is posted back to its `reply_to` mailbox. */
void member_post(struct member *member, struct member_request *call);
/* Thread-safe. Sets this node's status payload (copied, at most 30 KiB). It is sent to
 * the peers on change and once a second (raft/transport/peers_status.c). */
void member_status_set(struct member *member, struct slice status);

/* Thread-safe. Sets the TLS contexts (shared) for new links. Open links are unaffected. */
void member_credentials_set(struct member *member, struct tls_context *server,
                            struct tls_context *client);
/* Thread-safe. Announces a shutdown: the member keeps transferring leadership until it is
 * no longer the leader, and delays its own elections. */
void member_stopping(struct member *member);
/* Thread-safe. While its disk is low, this node delays its elections and transfers
 * leadership to `successor`, a voter with more free space (0: there is none). */
void member_disk_low_set(struct member *member, bool is_low, uint64_t successor);
/* Thread-safe. Sets whether this node's state has diverged. A quarantined member votes and
 * replicates the log, but does not lead. */
void member_quarantine_set(struct member *member, bool is_quarantined);
/* Thread-safe: store_digest_at. */
bool member_digest_at(struct member *member, uint64_t index, uint64_t *ret_digest);
/* Thread-safe. Replaces the injected faults; copied. */
void member_faults_set(struct member *member, const struct fault_orders *orders);
/* Thread-safe. Replaces the timeouts and the membership options. */
void member_shape_set(struct member *member, const struct member_settings *shape);
/* Thread-safe. Sets the node records and the stored format as of index `visible`; copied.
 * They determine the peers to dial and the membership changes. A peer without a record
 * whose id is at most `visible` was removed, and is rejected. */
void member_nodes_set(struct member *member, const struct member_node *nodes, size_t count,
                      uint64_t visible, uint64_t format);
/* Thread-safe (relaxed). The monotonic time of the loop's last iteration, for /livez. */
uint64_t member_turned_ms(const struct member *member);

#endif
