/* What the findings (findings.h) keep between two runs. Control thread. */
#ifndef GW_NODE_CONTROL_DOCTOR_FINDINGS_STATE_H
#define GW_NODE_CONTROL_DOCTOR_FINDINGS_STATE_H

#include "model/review/stored_review.h"
#include "node/control/doctor/findings_scan.h"

#include <stdbool.h>

struct control;
struct late_checks {
    uint64_t total;                /* gw_health_checks_late_total when it was last read */
    uint64_t last_ms, previous_ms; /* the last two rises that counted; 0: never */
};

/* Takes a reading of the counter. Returns whether health checks are running late. */
bool late_checks_update(struct late_checks *late, uint64_t total, uint64_t now_ms);

struct review_state {
    struct findings *findings;   /* owned; NULL before the first pass */
    uint64_t revision;           /* the revision that was reviewed */
    uint64_t next_ms;            /* no pass starts on the pool before then */
    uint64_t partial_since_ms;   /* the first pass since the last full one; 0: none */
    struct stored_review stored; /* the pool has it while a pass is running */
    bool is_running;
};

struct findings_state {
    struct findings *own;  /* owned: the last result of the node checks; may be NULL */
    uint64_t own_until_us; /* status messages reuse it until then */
    struct late_checks late_checks;
    struct findings_scan services;
    struct review_state review;
};

/* Returns the module's state. */
struct findings_state *findings_state(const struct control *control);

#endif
