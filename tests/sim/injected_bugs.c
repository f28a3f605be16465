/* Injected bugs. A search that finds nothing is meaningful only if it finds these.
 * Guards are disabled through the replica's own option. */
#include "tests/sim/hunt.h"

#include <stdio.h>
#include <string.h>

/* A bug that chance misses, or finds too seldom, has schedules of its own, and is found by
 * those alone. What shows only where another guard is off too names that one. Two bugs of
 * libraft do no harm that is looked for here: without guards E and F it is only slower.
 * Without I a vote is lost between two jobs of the store, which takes them at once here.
 * Unit tests show these (docs/internals/libraft.md).
 */
enum shown { BY_SEEDS, BY_SCHEDULE, BY_UNIT_TEST };

static const struct {
    const char *name;
    unsigned workarounds_off;
    enum shown shown;
    bool is_in_product; /* by this name in the product's source */
    bool is_lying;
    bool has_upstreams; /* shows only where there are some */
} injected_bugs[] = {
    {"early-durable", .is_in_product = true},
    {"vote-any-term", .is_in_product = true, .shown = BY_SCHEDULE},
    {"vote-any-log", .is_in_product = true},
    {"vote-forgotten", .is_in_product = true},
    {"dump-without-sessions", .is_in_product = true},
    {"dump-without-conf", .is_in_product = true},
    {"applied-twice", .is_in_product = true},
    {"stale-read", .is_in_product = true, .shown = BY_SCHEDULE},
    {"unseen-read", .is_in_product = true},
    {"ack-early", .is_in_product = true},
    {"truncation-lost", .is_in_product = true},
    {"precondition-skipped", .is_in_product = true},
    {"session-lost", .is_in_product = true},
    {"fast-stamps", .is_in_product = true},
    {"probe-two-holders", .is_in_product = true, .has_upstreams = true},
    {"verdict-unproven", .is_in_product = true, .has_upstreams = true},
    {"verdict-alone", .is_in_product = true, .has_upstreams = true},
    {"lapse-is-failure", .is_in_product = true, .has_upstreams = true},
    {"backoff-by-clock", .is_in_product = true, .has_upstreams = true},
    {"backoff-while-down", .is_in_product = true, .has_upstreams = true},
    {"one-client-trips", .is_in_product = true, .has_upstreams = true},
    {"route-trips-service", .is_in_product = true, .has_upstreams = true},
    {"way-for-one", .is_in_product = true, .has_upstreams = true},
    {"way-by-cut", .is_in_product = true, .has_upstreams = true},
    {"lying-disk", .is_lying = true},
    {"send-before-outbox", WORKAROUND_OUTBOX},
    {"label-by-state", WORKAROUND_LABEL},
    {"guard-A-commit-back", WORKAROUND_COMMIT},
    {"guard-B-stale-rejection", WORKAROUND_REJECT},
    {"guard-C-dump-during-snapshot", WORKAROUND_HOLD, BY_SCHEDULE},
    {"guard-D-pre-vote-refused", WORKAROUND_PRE_VOTE, BY_SCHEDULE},
    {"guard-E-no-heartbeats", WORKAROUND_HEARTBEAT, BY_UNIT_TEST},
    {"guard-F-two-dumps", WORKAROUND_TRANSFER, BY_UNIT_TEST},
    {"guard-G-voter-behind", WORKAROUND_MEMBERSHIP, BY_SCHEDULE}, /* beside O */
    {"guard-H-failing-send", WORKAROUND_NEVER_FAIL},
    {"guard-I-vote-cleared", WORKAROUND_VOTE_KEPT, BY_UNIT_TEST},
    {"guard-J-change-behind", WORKAROUND_CHANGE_FIRST},
    {"guard-K-unset-answer", WORKAROUND_RESULT, BY_SCHEDULE}, /* beside L */
    {"guard-L-stale-answer", WORKAROUND_STALE, BY_SCHEDULE},
    {"guard-M-lone-voter", WORKAROUND_ALONE},
    {"guard-N-behind-the-log", WORKAROUND_COVERED, BY_SCHEDULE},
    {"guard-O-standby-refuses", WORKAROUND_ANY_ROLE, BY_SCHEDULE},
    {"guard-P-told-of-demotion", WORKAROUND_DEMOTION, BY_SCHEDULE},
};
#define INJECTED_BUG_COUNT (sizeof injected_bugs / sizeof injected_bugs[0])

static bool is_shown[INJECTED_BUG_COUNT];

void injected_bug_shown(const char *name)
{
    for (size_t i = 0; i < INJECTED_BUG_COUNT; i++) {
        if (strcmp(injected_bugs[i].name, name) == 0)
            is_shown[i] = true;
    }
}

unsigned injected_bugs_unshown(void)
{
    unsigned missed = 0, guards = 0;

    for (size_t i = 0; i < INJECTED_BUG_COUNT; i++) {
        guards |= injected_bugs[i].workarounds_off;
        if (injected_bugs[i].shown != BY_SCHEDULE || is_shown[i])
            continue;
        printf("not ok planted bug %s: no schedule finds it\n", injected_bugs[i].name);
        missed++;
    }
    for (unsigned i = 0; i < WORKAROUND_COUNT; i++) {
        if (guards >> i & 1)
            continue;
        printf("not ok planted bug of guard %u: there is none\n", i);
        missed++;
    }
    return missed;
}

bool injected_bug_apply(const char *name, struct schedule *schedule)
{
    for (size_t i = 0; i < INJECTED_BUG_COUNT; i++) {
        if (strcmp(injected_bugs[i].name, name) != 0)
            continue;
        schedule->workarounds_off |= injected_bugs[i].workarounds_off;
        if (injected_bugs[i].is_in_product)
            schedule->injected_bug = injected_bugs[i].name;
        schedule->is_lying = schedule->is_lying || injected_bugs[i].is_lying;
        return true;
    }
    return false;
}

/* A seed that fails anyway has found nothing. */
static bool passes_without(const struct hunt *hunt)
{
    struct schedule schedule;

    hunt_draw(hunt, hunt->failed_seed, &schedule);
    bool is_pass = hunt_passes(&schedule, false);
    schedule_free(&schedule);
    return is_pass;
}

unsigned hunt_injected_bugs(uint64_t seeds, uint64_t seconds, unsigned jobs,
                            const char *only, unsigned *ret_run)
{
    unsigned missed = 0;

    *ret_run = 0;
    for (size_t i = 0; i < INJECTED_BUG_COUNT; i++) {
        struct hunt hunt = {
            .first = 1,
            .count = seeds,
            .seconds = seconds,
            .jobs = jobs,
            .workarounds_off = injected_bugs[i].workarounds_off,
            .injected_bug = injected_bugs[i].is_in_product ? injected_bugs[i].name : NULL,
            .is_lying = injected_bugs[i].is_lying,
            .has_upstreams = injected_bugs[i].has_upstreams,
            .stops_at_failure = true};
        if (only != NULL ? strcmp(only, injected_bugs[i].name) != 0
                         : injected_bugs[i].shown != BY_SEEDS)
            continue;
        ++*ret_run;
        hunt_seeds(&hunt);
        if (hunt.failed > 0 && !passes_without(&hunt)) {
            printf("not ok planted bug %s: seed %llu fails without it as well\n",
                   injected_bugs[i].name, (unsigned long long)hunt.failed_seed);
            missed++;
        } else if (hunt.failed > 0) {
            printf("ok planted bug %s: found by seed %llu\n", injected_bugs[i].name,
                   (unsigned long long)hunt.failed_seed);
        } else {
            printf("not ok planted bug %s: not found in %llu seeds\n",
                   injected_bugs[i].name, (unsigned long long)seeds);
            missed++;
        }
        fflush(stdout);
    }
    return missed;
}
