/* Failure drills: the abort conditions and the evaluation of the results.
 *
 * A drill injects a fault for a limited time and measures the effect on requests and
 * writes. Each sample holds the requests of all nodes since the previous one. A failure
 * counts at the time when its request arrived. Pure; all times are on one clock. */
#ifndef GW_RESILIENCE_TRAFFIC_DRILL_H
#define GW_RESILIENCE_TRAFFIC_DRILL_H

#include "base/slice.h"

#define DRILL_FOR_MAX_MS  600000
#define DRILL_HELD_MS     10000 /* success must last so long to count as recovered */
#define DRILL_OPERATOR_MS 5000  /* an operator silent for this long is considered gone */
#define DRILL_LEASE_MS    10000 /* the same for the node that runs the drill */
#define DRILL_SAMPLES_MAX 4096

/* Numbers are stored: never reused. */
enum drill_kind {
    DRILL_EVACUATE = 1, /* a region's traffic is moved away */
    DRILL_PARTITION,    /* a region is cut off in both directions */
    DRILL_ONEWAY,       /* a region receives, but cannot send */
    DRILL_KILL_LEADER,  /* the leader is cut off in both directions */
    DRILL_DISK_STALL,   /* the leader's disk takes seconds for each write */
    DRILL_BLACKHOLE,    /* a region's endpoints accept requests and never respond */
    DRILL_RESTORE,      /* a snapshot is restored beside the node, and compared */
    DRILL_KINDS
};

/* Why it ended. These numbers are also stored. From ABORTED on, it ended early. */
enum drill_end {
    DRILL_GOES_ON,
    DRILL_OVER,
    DRILL_ABORTED,       /* by an operator */
    DRILL_OPERATOR_LOST, /* the client that waited for it is gone */
    DRILL_RUNNER_LOST,   /* the node that ran it is gone */
    DRILL_ERRORS,        /* too many requests fail */
    DRILL_QUORUM,        /* one more failure would lose the quorum */
    DRILL_REGION,        /* another region is unhealthy too */
    DRILL_ENDS
};

struct drill_sample {
    uint64_t at_ms;
    uint64_t requests, failures; /* since the sample before */
};
struct drill_timeline { /* by rising time */
    uint32_t count;
    struct drill_sample samples[DRILL_SAMPLES_MAX];
};
/* If the timeline is full, the sample is merged into the last one. */
void drill_timeline_add(struct drill_timeline *timeline, const struct drill_sample *sample);
/* Computes the time from `since_ms` until 99 % of requests succeed lastingly. Returns false
 * if that has not held for DRILL_HELD_MS yet, or there were no requests. */
bool drill_recovery(const struct drill_timeline *timeline, uint64_t since_ms,
                    uint64_t *ret_ms);
/* Requests and failures after `from_ms`. */
struct drill_sample drill_sum(const struct drill_timeline *timeline, uint64_t from_ms);

/* The current state of a running drill. */
struct drill_input {
    uint64_t now_ms, begun_ms, until_ms;
    uint64_t operator_ms;       /* when the operator was last heard; 0: none is waiting */
    uint32_t abort_errors;      /* Cluster.drills.abortErrors, in 1/10,000 */
    struct drill_sample lately; /* of the last DRILL_HELD_MS */
    unsigned voters,
        voters_left; /* voters_left: reachable, and not affected by the drill */
    bool is_other_region_unwell;
};
/* Decides whether to end the drill. Errors count only after the failover has had
 * DRILL_HELD_MS, because until then they are what the drill measures. */
enum drill_end drill_check_end(const struct drill_input *input);

/* Milliseconds; UINT64_MAX: not known. */
#define DRILL_UNKNOWN UINT64_MAX
struct drill_report {
    uint64_t recovery_ms;  /* RTO */
    uint64_t acknowledged; /* writes during it */
    uint64_t missing;      /* of them, afterwards: RPO */
    uint64_t silence_ms;   /* longest without an acknowledged write */
    uint64_t agreement_ms; /* until the cluster decided something about it */
    uint64_t requests, lost, probes;
    uint64_t restore_ms; /* of kind restore */
    bool is_same;        /* the restored state equals the original */
};
/* Describes the first objective that was missed; NULL if all were met. */
const char *drill_missed(enum drill_kind kind, enum drill_end end, uint64_t lasted_ms,
                         const struct drill_report *report);

/* "kill-leader"; "operator-lost". */
const char *drill_kind_name(enum drill_kind kind);
enum drill_kind drill_kind_of(struct slice name); /* 0: none of them */
const char *drill_end_name(enum drill_end end);

#endif
