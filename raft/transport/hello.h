/* The peer protocol: frame types, their limits and the hello handshake. Pure; any thread.
 *
 * Each side sends one hello before anything else. Its claims are trusted only as far as the
 * certificate proves them. Framing is in net/stream/frames.h; bodies are msgpack. */
#ifndef GW_RAFT_TRANSPORT_HELLO_H
#define GW_RAFT_TRANSPORT_HELLO_H

#include "base/buffer.h"
#include "net/stream/frames.h"
#include "pki/identity.h"

/* Numbers are part of the protocol: never reused. */
enum peer_frame {
    PEER_HELLO = 1,
    PEER_RAFT = 2,    /* a Raft message, raft/replica/wire.h */
    PEER_FORWARD = 3, /* u64 id, then the request */
    PEER_REPLY = 4,   /* u64 id, then the response */
    PEER_STATUS = 5,  /* a node's status */
    PEER_PING = 6,    /* empty: keepalive */
    PEER_JOIN = 7,    /* gw-join only: request, then response */
    PEER_REMOVED = 8, /* empty: the receiver was removed from the cluster */
    /* Only to peers whose hello has an instance: */
    PEER_CLONE = 9,      /* empty: another process runs with the receiver's identity */
    PEER_ADDRESSES = 10, /* a map from node id to the address that it advertises */
    /* Only in a large cluster, whose stored format excludes programs without them: */
    PEER_STATUS_QUERY = 11, /* asks a voter about its peers (peers_status.c) */
    PEER_STATUSES = 12      /* the response */
};

enum peer_class { PEER_CONSENSUS, PEER_BULK };

/* The current protocol version and the oldest supported one; docs/operations/upgrades.md
 * lists them. A change to frames or messages takes the next number. For one release, the
 * previous version is still used with peers whose hello names it. */
#define PEER_PROTOCOL        2
#define PEER_PROTOCOL_OLDEST 2
#define PEER_CONSENSUS_BYTES (64u << 10) /* larger Raft messages go by the bulk link */
#define PEER_STATUS_BYTES    (32u << 10)
#define PEER_STATUSES_BYTES  (1u << 20)
#define PEER_ADDRESSES_BYTES (16u << 10)

#define HELLO_LINEAGE_SIZE 17

extern const struct frame_limits peer_limits_consensus, peer_limits_bulk, peer_limits_join;

struct hello {
    uint64_t protocol;
    uint64_t format; /* the newest the program reads: store/format.h */
    uint64_t stored; /* the format of its data; 0: not sent by the previous version */
    char cluster_id[IDENTITY_CLUSTER_SIZE];
    uint64_t epoch;                   /* of `cluster recover`; 1 at first */
    char lineage[HELLO_LINEAGE_SIZE]; /* which recovery made it; empty at first */
    uint64_t id;
    enum peer_class class;
    char name[IDENTITY_NAME_SIZE];
    char address[272]; /* where this node is reached now */
    /* Random for each start (raft/rules/clones.h). 0: an older version, which knows neither
     * the frames above PEER_REMOVED nor the messages of raft/replica/wire_acked.h. */
    uint64_t instance;
    bool is_probe; /* the dialler only wants the reply's hello, and then closes */
};

bool hello_encode(const struct hello *hello, struct buffer *out);
/* Returns GW_MALFORMED if it does not decode. Unknown keys are skipped, so that a later
 * version may add some. */
enum result hello_decode(struct slice body, struct hello *ret_hello, struct error *err);
/* Checks the peer's hello against ours and against its certificate. Returns GW_FOREIGN,
 * GW_NEWER or GW_FORBIDDEN with a message if they are incompatible. */
enum result hello_check(const struct hello *ours, const struct hello *theirs,
                        const struct identity *proved, struct error *err);

#endif
