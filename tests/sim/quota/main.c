/* Rate limits and quotas across nodes, in simulated time.
 *
 *   sim_quota [--first N] [--seeds N] [--seconds N] [--only parts|usage|strict] [--plants]
 *             [--verbose]
 *
 * Each seed runs three simulations on 2 to 6 nodes, with partitions, delays, pauses,
 * restarts and clock drift. Each file states its invariants:
 *
 *   usage   usage_run.c  a client under its limit is never refused; the bound during faults
 *   strict  token_run.c  never above the limit
 *   parts   run.c        owners, leases, members and shares that change, and the protocol
 * of stored format 6: parts in use are at most the whole, and never above
 *
 * GW_PLANT names a bug that must be found: --plants tries each. */
#include "base/time.h"
#include "tests/sim/quota/fixture.h"

#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/wait.h>
#include <unistd.h>

typedef bool (*simulation_fn)(struct quota_run *run);

static const struct {
    const char *name;
    simulation_fn run;
    const char *injected_bugs[9];
} simulations[] = {
    {"parts",
     quota_run,
     {"quota-early-move", "quota-early-floor", "quota-no-hush", "quota-last-grant",
      "quota-floor-at-once", "quota-full-bucket", "quota-early-lease", "quota-no-share"}},
    {"usage",
     usage_run,
     {"usage-no-age", "usage-out-of-order", "usage-counted-twice", "usage-no-lag"}},
    {"strict",
     token_run,
     {"token-no-reservation", "token-lost-lease", "token-full-takeover",
      "token-no-expiry"}},
};
#define SIMULATIONS (sizeof simulations / sizeof *simulations)

static const char *only; /* NULL: all */

static bool is_chosen(size_t simulation)
{
    return only == NULL || strcmp(only, simulations[simulation].name) == 0;
}

static bool run_seed(struct quota_run *run)
{
    for (size_t i = 0; i < SIMULATIONS; i++) {
        if (is_chosen(i) && !simulations[i].run(run))
            return false;
    }
    return true;
}

static uint64_t number(const char *text)
{
    uint64_t value;

    if (text != NULL && slice_parse_u64(slice_from_string(text), &value))
        return value;
    fprintf(stderr, "usage: sim_quota [--first N] [--seeds N] [--seconds N] "
                    "[--only parts|usage|strict] [--plants] [--verbose]\n");
    exit(2);
}

/* In a process of its own: a plant is known once. 0: not found. */
static uint64_t find_injected_bug(simulation_fn simulate, const char *name, uint64_t seeds,
                                  uint64_t seconds)
{
    int status;
    pid_t child = fork();

    if (child == 0) {
        setenv("GW_PLANT", name, 1);
        for (uint64_t seed = 1; seed <= seeds; seed++) {
            struct quota_run run = {.seed = seed, .seconds = seconds};
            if (!simulate(&run)) {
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
    bool with_injected_bugs = false, is_verbose = false;

    for (int i = 1; i < argc; i++) {
        if (strcmp(argv[i], "--plants") == 0)
            with_injected_bugs = true;
        else if (strcmp(argv[i], "--verbose") == 0)
            is_verbose = true;
        else if (strcmp(argv[i], "--only") == 0 && i + 1 < argc)
            only = argv[++i];
        else if (strcmp(argv[i], "--first") == 0)
            first = number(argv[++i]);
        else if (strcmp(argv[i], "--seeds") == 0)
            seeds = number(argv[++i]);
        else if (strcmp(argv[i], "--seconds") == 0)
            seconds = number(argv[++i]);
        else
            number(NULL);
    }
    for (size_t i = 0; with_injected_bugs && i < SIMULATIONS; i++) {
        for (const char *const *injected_bug = simulations[i].injected_bugs;
             is_chosen(i) && *injected_bug != NULL; injected_bug++) {
            fflush(stdout);
            if (find_injected_bug(simulations[i].run, *injected_bug, 400, seconds))
                passed++;
            else
                failed++;
        }
    }
    for (uint64_t seed = first; seed < first + seeds; seed++) {
        struct quota_run run = {.seed = seed, .seconds = seconds, .is_verbose = is_verbose};
        if (run_seed(&run)) {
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
    printf(
        "quota: parts admitted %.1f %% of what the limits allow under troubles, at least "
        "%.1f %% without any\n",
        offered == 0 ? 0 : admitted * 100 / offered, worst * 100);
    printf("SIM seeds %llu simulated-hours %.2f violations %llu\n",
           (unsigned long long)seeds, (double)(seeds * seconds) / 3600,
           (unsigned long long)failed);
    printf("%llu passed, %llu failed, 0 skipped\n", (unsigned long long)passed,
           (unsigned long long)failed);
    return failed == 0 ? 0 : 1;
}
