/* Rates that the cluster shares, for hundreds of hours in a minute: the product's owners,
 * askers and tables, in simulated time.
 *
 *   sim_quota [--first N] [--seeds N] [--seconds N] [--plants] [--verbose]
 *
 * Each seed draws a cluster of 2 to 6 nodes with clocks that drift by up to 1 %, traffic
 * that hops between them, and troubles: cuts, one-way cuts, delays, pauses, deaths, new
 * leaders, nodes that come and go; in every other seed leases and regions' shares change.
 * GW_PLANT names a bug that must be found: --plants tries each. What is checked at every
 * moment: parts in use are at most the whole; and what all nodes admitted in any window W
 * is at most limit x (W + burst / limit).
 *
 * Raft itself is an oracle here, as in notes of the rules: one leader at a time for who can
 * hear a majority, and a log that reaches each node after a delay. */
#include "base/instant.h"
#include "tests/sim/quota/cast.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

static const char *const plants[] = {
    "quota-early-move",    "quota-early-floor", "quota-no-hush",     "quota-last-grant",
    "quota-floor-at-once", "quota-full-bucket", "quota-early-lease", "quota-no-share"};

static uint64_t number(const char *text)
{
    uint64_t value;

    if (text != NULL && slice_parse_u64(slice_from_string(text), &value))
        return value;
    fprintf(stderr, "usage: sim_quota [--first N] [--seeds N] [--seconds N] [--plants] "
                    "[--verbose]\n");
    exit(2);
}

/* In a process of its own: a plant is known once. 0: not found. */
static uint64_t find_plant(const char *name, uint64_t seeds, uint64_t seconds)
{
    int status;
    pid_t child = fork();

    if (child == 0) {
        setenv("GW_PLANT", name, 1);
        for (uint64_t seed = 1; seed <= seeds; seed++) {
            struct quota_run run = {.seed = seed, .seconds = seconds};
            if (!quota_run(&run)) {
                printf("ok planted bug %s: found by seed %llu: %s\n", name,
                       (unsigned long long)seed, run.why);
                fflush(stdout);
                _exit(0);
            }
        }
        printf("not ok planted bug %s: not found in %llu seeds\n", name,
               (unsigned long long)seeds);
        fflush(stdout);
        _exit(1);
    }
    return waitpid(child, &status, 0) == child && WIFEXITED(status) &&
           WEXITSTATUS(status) == 0;
}

int main(int argc, char **argv)
{
    uint64_t first = 1, seeds = 200, seconds = 120, failed = 0, passed = 0;
    double admitted = 0, offered = 0, worst = 1;
    bool with_plants = false, is_verbose = false;

    for (int i = 1; i < argc; i++) {
        if (strcmp(argv[i], "--plants") == 0)
            with_plants = true;
        else if (strcmp(argv[i], "--verbose") == 0)
            is_verbose = true;
        else if (strcmp(argv[i], "--first") == 0)
            first = number(argv[++i]);
        else if (strcmp(argv[i], "--seeds") == 0)
            seeds = number(argv[++i]);
        else if (strcmp(argv[i], "--seconds") == 0)
            seconds = number(argv[++i]);
        else
            number(NULL);
    }
    for (unsigned i = 0; with_plants && i < sizeof plants / sizeof *plants; i++) {
        fflush(stdout);
        if (find_plant(plants[i], 400, seconds))
            passed++;
        else
            failed++;
    }
    for (uint64_t seed = first; seed < first + seeds; seed++) {
        struct quota_run run = {.seed = seed, .seconds = seconds, .is_verbose = is_verbose};
        if (quota_run(&run)) {
            passed++;
        } else {
            failed++;
            printf("not ok seed %llu: %s\n", (unsigned long long)seed, run.why);
        }
        admitted += run.admitted;
        offered += run.possible;
        if (run.is_calm && run.admitted / run.possible < worst)
            worst = run.admitted / run.possible;
    }
    printf("quota: admitted %.1f %% of what the limits allow under troubles, at least "
           "%.1f %% without any\n",
           offered == 0 ? 0 : admitted * 100 / offered, worst * 100);
    printf("SIM seeds %llu simulated-hours %.2f violations %llu\n",
           (unsigned long long)seeds, (double)(seeds * seconds) / 3600,
           (unsigned long long)failed);
    printf("%llu passed, %llu failed, 0 skipped\n", (unsigned long long)passed,
           (unsigned long long)failed);
    return failed == 0 ? 0 : 1;
}
