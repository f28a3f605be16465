/* Runs many simulations, one process each: over seeds, saved schedules or injected bugs. */
#ifndef GW_TESTS_SIM_HUNT_H
#define GW_TESTS_SIM_HUNT_H

#include "tests/sim/sim.h"

struct hunt {
    uint64_t first, count, seconds, deadline_ms; /* of time_monotonic_ms; 0: none */
    unsigned jobs, workarounds_off;
    const char *injected_bug;
    bool is_lying, has_upstreams;
    bool stops_at_failure, is_loud; /* loud: failures are printed, shrunk and saved */
    const char *save_dir;           /* or NULL */

    /* Results. */
    uint64_t run, failed, failed_seed;
    struct sim_counts counts;
};

void hunt_seeds(struct hunt *hunt);
/* The schedule of one of its seeds. */
void hunt_draw(const struct hunt *hunt, uint64_t seed, struct schedule *ret_schedule);
void hunt_print_counts(const struct sim_counts *counts);
/* Runs one schedule in a process of its own. */
bool hunt_passes(const struct schedule *schedule, bool is_loud);
/* Removes the faults that the failure does not need, for up to 90 s. */
void hunt_shrink(struct schedule *schedule);
/* Every *.txt of a directory: each must pass, and find the bug that it names.
 * Returns how many did not; *ret_run: how many there were. */
unsigned hunt_schedules(const char *dir, unsigned *ret_run);
/* Reports how many seeds it takes to find each injected bug. Returns the number missed. */
unsigned hunt_injected_bugs(uint64_t seeds, uint64_t seconds, unsigned jobs,
                            const char *only, unsigned *ret_run);
/* Injects the bug. Returns false if there is no such bug. */
bool injected_bug_apply(const char *name, struct schedule *schedule);
/* Records that a saved schedule has found the bug. */
void injected_bug_shown(const char *name);
/* After the saved schedules: counts the bugs that they should have found and did not,
 * and the guards that have no injected bug. */
unsigned injected_bugs_unshown(void);

#endif
