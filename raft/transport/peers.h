/* The set of links to all other nodes: dials, accepts and deduplicates them, and sends
 * frames. Member thread only.
 *
 * Each pair of nodes has two connections, consensus and bulk. Both sides dial a missing
 * one, the lower id at once and the higher a little later. If two of one class exist, both
 * sides keep the one that the lower id dialled.
 *
 * In a large cluster (base/cluster/cluster_size.h), only pairs that include a voter keep
 * their connections. Two standbys have a bulk connection while they send requests to each
 * other.
 */
#ifndef GW_RAFT_TRANSPORT_PEERS_H
#define GW_RAFT_TRANSPORT_PEERS_H

#include "base/rng.h"
#include "net/socket/listener.h"
#include "net/stream/alpn_mux.h"
#include "raft/fsm/fault_point.h"
#include "raft/rules/clones.h"
#include "raft/transport/accept_queue.h"
#include "raft/transport/link.h"
#include "raft/transport/peer_types.h"

#define PEERS_LOGGED_MAX 8

struct peer {
    uint64_t id; /* 0: a free slot */
    char address[PEER_ADDRESS_SIZE];
    char hints[2][PEER_ADDRESS_SIZE]; /* by class: dialled once instead of `address` */
    struct clones clones;
    char clone_address[PEER_ADDRESS_SIZE]; /* as the refused process advertises it */
    bool is_known;                         /* among the node records */
    struct link *links[2];                 /* by class; ready ones */
    struct link *dialling[2];
    uint64_t redial_ms[2];
    uint32_t backoff_ms[2];
    uint64_t seen_ms;
    char handshake_failure[PEER_FAILURE_SIZE]; /* the last one of a dialled link */
    uint64_t handshake_failure_until_ms;       /* how long it is reported */
    struct buffer status;
    /* Used in a large cluster: */
    bool is_voter;
    bool is_reported_connected; /* to the voter that last reported it */
    uint64_t reported_seen_ms;  /* when a voter last heard it */
    uint32_t summary;           /* of `status` */
    uint64_t wanted_until_ms;   /* a request needs the bulk link */
    uint64_t used_until_ms;     /* links that are not kept stay open until then */
};

struct peers_events {
    /* GW_MALFORMED closes the link and is counted. */
    enum result (*on_message)(void *owner, uint64_t from, struct slice message);
    void (*on_forward)(void *owner, uint64_t from, uint64_t id, struct slice payload);
    void (*on_reply)(void *owner, uint64_t from, uint64_t id, struct slice payload);
    void (*on_status)(void *owner, uint64_t from); /* it changed */
    void (*on_join)(void *owner, uint64_t id,
                    struct slice request); /* see peers_join_reply */
    void (*on_link)(void *owner, uint64_t peer, enum peer_class, bool up);
    /* Takes the descriptor of a gateway that wants to relay requests through this one. NULL
     * disables relaying. */
    void (*on_relay)(void *owner, int fd);
};

/* In a large cluster, a node starts at most this many handshakes per tick in each
 * direction. Hundreds at once would stall a voter's loop until its links time out, and then
 * repeat. Dials to voters are exempt, because the quorum depends on them. */
#define PEERS_HANDSHAKES_PER_TICK 4u

struct peers {
    struct loop *loop;
    struct tls_context *server, *client; /* owned references */
    struct hello ours;
    struct rng rng;
    struct listener listener;
    struct alpn_mux alpn_mux; /* separates peer connections from relay connections */
    const struct peers_events *events;
    void *owner;
    struct peer items[PEER_MAX];
    size_t slot_count; /* items from this index on were never used */
    bool is_large, is_voter;
    uint64_t leader; /* 0: none known */
    uint64_t queried_ms, query_round;
    size_t query_retries; /* further voters queried in this round */
    struct list_link
        strangers; /* links before their hello, join links, and one-off dials */
    size_t unidentified_count;
    /* A large cluster paces its handshakes. These counts start again at each tick. */
    unsigned dial_count, accept_count;
    size_t first_slot; /* where the next tick begins, so that every peer gets its turn */
    struct accept_queue accepted;
    struct buffer status; /* ours */
    uint64_t nodes_visible, status_sent_ms;
    uint64_t join_next, join_tokens, join_refilled_ms;
    struct member_counters counters;
    bool has_nodes, is_closing;
    bool is_removed; /* a peer reported it, and no Raft message has arrived since */
    struct {         /* the newest refusals that were logged */
        uint64_t hash, at_ms;
    } told[PEERS_LOGGED_MAX];
    size_t link_count;       /* alive, closing ones too */
    uint64_t clone_until_ms; /* until then this process is known to be a clone */
    char seeds[PEER_SEEDS_MAX][PEER_ADDRESS_SIZE];
    size_t seed_count;
    uint64_t searched_ms, seeds_probed_ms;
    size_t cut_count;
    struct fault_cut cuts[FAULTS_ARMED_MAX];
};

/* Takes `fd`, the peer port's listening socket. Contexts are shared. */
enum result peers_open(struct peers *peers, struct loop *loop, int fd,
                       struct tls_context *server, struct tls_context *client,
                       const struct hello *ours, const struct peers_events *events,
                       void *owner, struct error *err);
/* Closes all links. peers_is_closed returns true once the loop has released them. */
void peers_close(struct peers *peers);
bool peers_is_closed(const struct peers *peers);
void peers_deinit(struct peers *peers);

/* Dials missing links and sends the status when it is due. Call it about every 50 ms. */
void peers_tick(struct peers *peers, uint64_t now_ms);
/* Dials a node that is not a peer, only so that both sides see the mismatching hellos. */
void peers_greet(struct peers *peers, uint64_t id, const char *address);
/* Finds out which process listens at an address; `id` 0: any node of the cluster. */
void peers_probe(struct peers *peers, uint64_t id, const char *address);
/* Whether a peer has refused this process as a clone. It then sends and accepts no Raft
 * messages, so that the identity cannot vote or acknowledge twice. */
bool peers_is_clone(const struct peers *peers);
void peers_nodes(struct peers *peers, const struct member_node *nodes, size_t count,
                 uint64_t visible);
/* Sets the voters and the leader, which determine the links of a large cluster. */
void peers_roles(struct peers *peers, const struct replica_view *view);
void peers_status(struct peers *peers, struct slice status);
/* Sets the TLS contexts (shared) for new links. */
void peers_credentials(struct peers *peers, struct tls_context *server,
                       struct tls_context *client);

/* Fault injection: drops frames on links to these peers, and opens no new ones, until the
 * faults expire. */
void peers_cut(struct peers *peers, const struct fault_cut *cuts, size_t count);

/* Drops the message if there is no link or its queue is full. Raft resends lost
 * messages. */
void peers_send(struct peers *peers, uint64_t to, struct slice message, bool bulk);
/* Returns GW_UNREACHABLE without a bulk link. The link is then dialled, so try again. */
enum result peers_forward(struct peers *peers, uint64_t to, uint64_t id,
                          struct slice payload);
void peers_reply(struct peers *peers, uint64_t to, uint64_t id, struct slice payload);
void peers_join_reply(struct peers *peers, uint64_t id, struct slice answer);
/* NULL when there is none. */
struct peer *peers_find(struct peers *peers, uint64_t id);
bool peer_is_connected(const struct peer *peer);
/* When the peer was last heard, including on closed links; 0: never. */
uint64_t peer_seen_ms(const struct peer *peer);

struct peer_liveness {
    bool is_connected;
    bool is_indirect; /* no links to the peer are kept, or they are not open yet */
    uint64_t seen_ms; /* 0: never */
};
/* Like peer_is_connected and peer_seen_ms, but includes what the voters report. */
struct peer_liveness peers_liveness(const struct peers *peers, const struct peer *peer);

/* peers_address.c */
/* Addresses to probe while a peer is missing; copied, PEER_SEEDS_MAX at most. */
void peers_seeds(struct peers *peers, const struct slice *seeds, size_t count);
/* Notes an address to try for a peer that is not connected. `peer` may be NULL. */
void peers_hint(struct peer *peer, struct slice address);
/* Handles a PEER_ADDRESSES frame. Returns GW_MALFORMED if it does not decode. */
enum result peers_take_addresses(struct peers *peers, struct slice body);
void peers_search(struct peers *peers, uint64_t now_ms);

#endif
