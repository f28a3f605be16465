/* One run: a cluster, a limit, traffic and faults. */
#ifndef GW_TESTS_SIM_QUOTA_FIXTURE_H
#define GW_TESTS_SIM_QUOTA_FIXTURE_H

#include <stdbool.h>
#include <stdint.h>

struct quota_run {
    uint64_t seed, seconds;
    bool is_verbose;
    /* out */
    char why[200];             /* empty: nothing was wrong */
    double admitted, possible; /* requests; possible: min(offered, limit) */
    bool is_calm;              /* the run has no faults */
};

/* Each returns false when an invariant is broken. */
bool quota_run(struct quota_run *run); /* owners, and the parts of stored format 6 */
bool usage_run(struct quota_run *run); /* limits that are not strict, calendar quotas */
bool token_run(struct quota_run *run); /* strict limits */

#endif
