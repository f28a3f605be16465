/* Detects whether this node's state has diverged from its peers'. No I/O; the caller owns
 * the struct and uses it on one thread.
 *
 * Each node reports an index and its state digest at that index, which is compared with
 * this node's digest at the same index. If a majority of the voters agree with each other
 * and differ from this node, this node is quarantined. If no majority agrees, no node is
 * quarantined and an operator must investigate. If more than a minority find themselves
 * diverged, the finding is unreliable, and only those with the lowest ids act on it. So at
 * most a minority is ever quarantined.
 *
 * A digest is a sum over records, so the difference between two digests stays constant
 * until a differing record changes. Peers that reported different indices therefore agree
 * if they differ from this node by the same amount. */
#ifndef GW_RAFT_RULES_DIVERGENCE_H
#define GW_RAFT_RULES_DIVERGENCE_H

#include "base/cluster/cluster_size.h"

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>

#define DIVERGENCE_PEERS    CLUSTER_MEMBERS_MAX
#define DIVERGENCE_LOOK_MS  1000  /* the default interval between checks */
#define DIVERGENCE_FRESH_MS 30000 /* older comparisons are ignored */
#define DIVERGENCE_LOOKS    2     /* consecutive checks before acting */
#define DIVERGENCE_LAG_MS   5000  /* committed and not applied for so long: a warning */

enum divergence_verdict {
    DIVERGENCE_UNKNOWN,   /* too few peers have reported */
    DIVERGENCE_SAME,      /* this node agrees with a majority */
    DIVERGENCE_DIFFERENT, /* a majority agrees, and this node differs */
    DIVERGENCE_SPLIT      /* digests differ and no majority agrees */
};

/* A peer's last report. */
struct divergence_peer {
    uint64_t id;
    bool is_voter;
    bool has_told;
    bool is_quarantined; /* as it reports */
    uint64_t index, digest;
    uint64_t told_ms; /* when it was heard last */
};

struct divergence_news {
    const struct divergence_peer *peers; /* all but this node */
    size_t peer_count;
    uint64_t id;   /* this node */
    bool is_voter; /* this node */
    /* Returns this node's digest at an index; false if it is not known. */
    bool (*digest_at)(void *owner, uint64_t index, uint64_t *ret_digest);
    void *owner;
    uint64_t commit, visible; /* of this node's log */
    /* From Cluster.proof. A difference is detected within `interval_ms` of its report. An
     * apply lag above `lag_ms` is a warning. 0 selects the defaults above. */
    uint64_t interval_ms, lag_ms;
};

struct divergence { /* all 0 at first */
    struct divergence_known {
        uint64_t id;                      /* 0: free */
        bool is_waiting;                  /* for this node to reach its index */
        uint64_t index, digest;           /* as reported */
        uint64_t waiting_ms;              /* since */
        uint64_t compared_ms, difference; /* compared_ms 0: never */
        uint64_t compared_index;
    } known[DIVERGENCE_PEERS];
    enum divergence_verdict verdict;
    unsigned looks; /* in a row that gave `verdict` */
    uint64_t looked_ms;
    uint64_t fresh_ms; /* how long a comparison is valid: at least three checks */
    bool is_quarantined;
    bool is_split;       /* no majority agrees */
    bool is_lagging;     /* applies too slowly */
    uint64_t differs_at; /* index of the comparison that led to the quarantine */
    uint64_t lag_index, lag_ms;
};

/* Runs a check if one is due, and returns whether it did. `now_ms` is positive and
 * monotonic. */
bool divergence_look(struct divergence *divergence, const struct divergence_news *news,
                     uint64_t now_ms);
/* A peer was compared lately and differs from this node. */
bool divergence_differs(const struct divergence *divergence, uint64_t id, uint64_t now_ms);

#endif
