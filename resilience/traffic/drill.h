/* Drills: when one must end before its time, and what it has shown.
 *
 * A drill breaks something for a while and measures what users and writers notice. Its
 * numbers come from samples: the requests of all nodes since the last sample, and the
 * failures, which count at the time when their request arrived. Pure; times are of one
 * clock, whichever. */
#ifndef GW_RESILIENCE_TRAFFIC_DRILL_H
#define GW_RESILIENCE_TRAFFIC_DRILL_H

#include "base/slice.h"

#define DRILL_FOR_MAX_MS  600000
#define DRILL_HELD_MS     10000 /* success must last so long to count as recovered */
#define DRILL_OPERATOR_MS 5000  /* an operator unheard for so long is lost */
#define DRILL_LEASE_MS    10000 /* and so is the node that runs it */
#define DRILL_SAMPLES_MAX 4096

/* Numbers are stored: never reused. */
enum drill_kind {
    DRILL_EVACUATE = 1, /* a region's traffic is moved away */
    DRILL_PARTITION,    /* a region and the others do not hear each other */
    DRILL_ONEWAY,       /* a region hears the others, and is not heard */
    DRILL_KILL_LEADER,  /* nobody hears the leader, nor does it hear anybody */
    DRILL_DISK_STALL,   /* the leader's disk takes seconds for each write */
    DRILL_BLACKHOLE,    /* a region's endpoints take calls and never answer */
    DRILL_RESTORE,      /* a snapshot is restored beside the node, and compared */
    DRILL_KINDS
};

/* Why it ended; likewise stored. From ABORTED on: before its time. */
enum drill_end {
    DRILL_GOES_ON,
    DRILL_OVER,
    DRILL_ABORTED,       /* somebody said so */
    DRILL_OPERATOR_LOST, /* whoever waited for it is gone */
    DRILL_RUNNER_LOST,   /* the node that ran it is */
    DRILL_ERRORS,        /* too many requests fail */
    DRILL_QUORUM,        /* one more failure and changes are refused for good */
    DRILL_REGION,        /* another region is not well either */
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
/* What does not fit is added to the last one. */
void drill_timeline_add(struct drill_timeline *timeline, const struct drill_sample *sample);
/* The time from `since_ms` until 99 % of requests succeed for good. False: that has not
 * lasted for DRILL_HELD_MS yet, or there were no requests. */
bool drill_recovery(const struct drill_timeline *timeline, uint64_t since_ms,
                    uint64_t *ret_ms);
/* Requests and failures after `from_ms`. */
struct drill_sample drill_sum(const struct drill_timeline *timeline, uint64_t from_ms);

/* What there is to see while it goes on. */
struct drill_input {
    uint64_t now_ms, begun_ms, until_ms;
    uint64_t operator_ms;         /* when it was heard last; 0: nobody waits */
    uint32_t abort_errors;        /* Cluster.drills.abortErrors, in 1/10,000 */
    struct drill_sample lately;   /* of the last DRILL_HELD_MS */
    unsigned voters, voters_left; /* of them heard, without those that it broke */
    bool is_other_region_unwell;
};
/* Errors count once the failover had DRILL_HELD_MS: until then they are what is measured.
 */
enum drill_end drill_judge(const struct drill_input *input);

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
    bool is_same;        /* what was restored is what there was */
};
/* NULL: every objective was met; else the first that was not, for people. */
const char *drill_missed(enum drill_kind kind, enum drill_end end, uint64_t lasted_ms,
                         const struct drill_report *report);

/* "kill-leader"; "operator-lost". */
const char *drill_kind_name(enum drill_kind kind);
enum drill_kind drill_kind_of(struct slice name); /* 0: none of them */
const char *drill_end_name(enum drill_end end);

#endif
