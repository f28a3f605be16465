/* The abort rules must not end a drill for the effect that it measures. A failover loses
 * some requests; only errors that persist abort it. */
#include "resilience/traffic/drill.h"

#include <stddef.h>

#define REQUESTS_MIN 20 /* a share of fewer is not significant */

static const char *const kinds[DRILL_KINDS] = {"",          "evacuate",    "partition",
                                               "oneway",    "kill-leader", "disk-stall",
                                               "blackhole", "restore"};

const char *drill_kind_name(enum drill_kind kind)
{
    return kinds[kind];
}

enum drill_kind drill_kind_of(struct slice name)
{
    for (int kind = 1; kind < DRILL_KINDS; kind++) {
        if (slice_equal(name, slice_from_string(kinds[kind])))
            return (enum drill_kind)kind;
    }
    return (enum drill_kind)0;
}

const char *drill_end_name(enum drill_end end)
{
    static const char *const names[DRILL_ENDS] = {"running",       "over",        "aborted",
                                                  "operator-lost", "runner-lost", "errors",
                                                  "quorum",        "region"};

    return names[end];
}

void drill_timeline_add(struct drill_timeline *timeline, const struct drill_sample *sample)
{
    if (timeline->count < DRILL_SAMPLES_MAX) {
        timeline->samples[timeline->count++] = *sample;
        return;
    }
    struct drill_sample *last = &timeline->samples[DRILL_SAMPLES_MAX - 1];
    last->at_ms = sample->at_ms;
    last->requests += sample->requests;
    last->failures += sample->failures;
}

struct drill_sample drill_sum(const struct drill_timeline *timeline, uint64_t from_ms)
{
    struct drill_sample sum = {.at_ms = from_ms};

    for (uint32_t i = timeline->count; i > 0 && timeline->samples[i - 1].at_ms > from_ms;
         i--) {
        sum.requests += timeline->samples[i - 1].requests;
        sum.failures += timeline->samples[i - 1].failures;
    }
    return sum;
}

/* Whether more than 1 % of the requests fail in the DRILL_HELD_MS after `from_ms`. The
 * window contains sample `inside`. */
static bool is_bad_window(const struct drill_timeline *timeline, uint32_t inside,
                          uint64_t from_ms)
{
    uint64_t requests = 0, failures = 0;
    uint32_t i = inside;

    while (i > 0 && timeline->samples[i - 1].at_ms > from_ms)
        i--;
    for (; i < timeline->count && timeline->samples[i].at_ms <= from_ms + DRILL_HELD_MS;
         i++) {
        requests += timeline->samples[i].requests;
        failures += timeline->samples[i].failures;
    }
    return failures * 100 > requests;
}

/* An outage begins with a sample that starts a bad window, and goes on through the samples
 * with more than 1 % of failures that follow it directly. The last outage counts: a fault
 * may do no harm until a lease or a timeout has run out. */
bool drill_recovery(const struct drill_timeline *timeline, uint64_t since_ms,
                    uint64_t *ret_ms)
{
    const uint64_t end_ms =
        timeline->count == 0 ? 0 : timeline->samples[timeline->count - 1].at_ms;
    uint64_t recovered_ms = since_ms, start_ms = since_ms;

    if (end_ms < since_ms + DRILL_HELD_MS)
        return false;
    for (uint32_t i = 0; i < timeline->count; i++) {
        const struct drill_sample *sample = &timeline->samples[i];
        if (sample->at_ms <= since_ms)
            continue;
        const uint64_t window_ms =
            start_ms + DRILL_HELD_MS <= end_ms ? start_ms : end_ms - DRILL_HELD_MS;
        if (sample->failures * 100 > sample->requests &&
            (start_ms == recovered_ms || is_bad_window(timeline, i, window_ms)))
            recovered_ms = sample->at_ms;
        start_ms = sample->at_ms;
    }
    if (end_ms < recovered_ms + DRILL_HELD_MS ||
        drill_sum(timeline, recovered_ms).requests == 0)
        return false;
    *ret_ms = recovered_ms - since_ms;
    return true;
}

enum drill_end drill_check_end(const struct drill_input *input)
{
    const struct drill_sample *lately = &input->lately;

    if (input->now_ms >= input->until_ms)
        return DRILL_OVER;
    if (input->voters_left < input->voters / 2 + 1)
        return DRILL_QUORUM;
    if (input->is_other_region_unwell)
        return DRILL_REGION;
    if (input->now_ms >= input->begun_ms + 2 * (uint64_t)DRILL_HELD_MS &&
        lately->requests >= REQUESTS_MIN &&
        lately->failures * 10000 > lately->requests * input->abort_errors)
        return DRILL_ERRORS;
    if (input->operator_ms != 0 && input->now_ms > input->operator_ms + DRILL_OPERATOR_MS)
        return DRILL_OPERATOR_LOST;
    return DRILL_GOES_ON;
}

/* Stored text: the result goes into a replicated event. Do not reword it
 * (raft/fsm/refusal.h). */
const char *drill_missed(enum drill_kind kind, enum drill_end end, uint64_t lasted_ms,
                         const struct drill_report *report)
{
    if (end != DRILL_OVER)
        return "it ended before its time";
    if (report->missing > 0)
        return "writes that were acknowledged are missing";
    if (kind == DRILL_RESTORE)
        return report->is_same ? NULL : "what was restored is not what there was";
    if (report->acknowledged == 0)
        return "no write was acknowledged";
    if (report->requests == 0)
        return NULL; /* there was no traffic to measure */
    if (report->recovery_ms == DRILL_UNKNOWN)
        return "99 % of requests never succeeded for 10 s";
    return report->recovery_ms < lasted_ms
               ? NULL
               : "requests succeeded again only once it was over";
}
