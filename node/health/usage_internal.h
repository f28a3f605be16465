/* The health thread's state for counting usage across nodes:
 *
 *   usage.c              reports to the other nodes, the timer, metrics
 *   usage_checkpoints.c  durable usage, to and from the log and the data directory
 *   usage_tokens.c       tokens of strict limits
 *
 * quotas.c owns it and calls the functions at the end of this file. */
#ifndef GW_NODE_HEALTH_USAGE_INTERNAL_H
#define GW_NODE_HEALTH_USAGE_INTERNAL_H

#include "node/health/health_internal.h"
#include "node/policy/limits/shared_counters.h"
#include "node/policy/limits/usage_sync.h"
#include "resilience/quota/quota_owner.h"
#include "resilience/quota/token_owner.h"

/* What quotas.c knows of the cluster. */
struct usage_cluster {
    const struct quota_record *record;
    const struct quota_owner *ranges; /* the key ranges that this node owns */
    uint64_t format;
    uint64_t format_index; /* of the log entry that set it */
    bool is_shared;        /* some limit or quota is counted by several nodes */
};

struct usage {
    struct health *health;                   /* borrowed */
    struct shared_counters *shared_counters; /* borrowed */
    struct usage_sync *sync;
    struct usage_cluster cluster;
    uint64_t region;
    uint32_t nodes;
    uint64_t revision; /* of the configuration */
    uv_poll_t wakeup;
    uv_timer_t timer;
    struct metric_cell *reports, *reports_dropped, *checkpoints, *checkpoints_dropped;

    /* usage_checkpoints.c */
    uint64_t absorbed;                   /* index up to which pages were read */
    uint64_t written_ms;                 /* the leader's wall time of the last checkpoint */
    uint64_t absorbed_domains;           /* digest of the domains that they were read for */
    uint64_t rows_dropped;               /* rows that the state machine dropped */
    uint64_t checkpoint_ns, expedite_ns; /* when the next may be sent; see is_due */
    uint64_t checkpoint_count;
    bool is_checkpointing, has_loaded;

    /* usage_tokens.c */
    struct token_owner *tokens;
    struct usage_owner {
        uint64_t node, probe_ns;
        uint64_t down_ns; /* when its first unacknowledged message was sent */
        bool is_down, is_probed;
    } owners[USAGE_NODES];
    uint64_t resume_ns; /* parts that were granted before format 7 have ended by then */
    uint64_t led_ns;    /* when this node last knew a leader, or started */
    uint64_t token_asks;
    unsigned token_calls;
    bool was_alone; /* a node served alone before the first owners were chosen */
};

/* A call to the member, with the state needed to handle its response. */
struct usage_call {
    struct health_call call; /* must be first: the struct is freed through it */
    uint64_t sent_ns;
    size_t size;
    uint32_t count;
    uint32_t slots[]; /* of the token stock */
};

struct usage_time usage_now(void);
/* NULL: out of memory. */
struct usage_call *usage_call_new(struct usage *usage, int type, uint64_t to,
                                  uint32_t slots);

#define USAGE_CHECKPOINT_PREFIX SLICE("Qc")

void checkpoints_read(struct usage *usage, struct txn *txn);
void checkpoints_turn(struct usage *usage);
void checkpoints_heard(struct usage *usage, struct member_forwarded *forwarded);
void checkpoints_returned(struct usage *usage, struct usage_call *call);
/* Blocking: writes what the log may lack to the data directory. */
void checkpoints_save(struct usage *usage);

bool tokens_open(struct usage *usage);
void tokens_close(struct usage *usage);
/* The format, the record or the members may have changed. */
void tokens_follow(struct usage *usage, const struct quota_node *nodes, uint32_t count);
void tokens_turn(struct usage *usage);
void tokens_heard(struct usage *usage, struct member_forwarded *forwarded);
void tokens_returned(struct usage *usage, struct usage_call *call);

/* For quotas.c. NULL: out of memory. */
struct usage *usage_open(struct health *health);
void usage_close(struct usage *usage);
void usage_follow(struct usage *usage, const struct usage_cluster *cluster,
                  const struct quota_node *nodes, uint32_t count);
void usage_turn(struct usage *usage);
/* Takes `forwarded`, unless it is not a usage message: then it returns false. */
bool usage_heard(struct usage *usage, struct member_forwarded *forwarded);
void usage_returned(struct usage *usage, struct health_call *call);

#endif
