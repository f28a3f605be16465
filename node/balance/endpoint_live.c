/* Peak EWMA of latency, and the cost of one more request.
 *
 * Between samples the average decays towards zero, so an endpoint that was slow is tried
 * again after a few decay times. Without requests its average could never improve. This
 * costs about one slow request per decay time. */
#include "node/balance/endpoint_live.h"

#include <math.h>
#include <stddef.h>

#define FAILURE_WEIGHT 0.25 /* of the latest request in the share of failures */
#define FAILURES_MIN   0.01 /* less is forgotten */
#define RUN_POWER_MAX  12u
#define RUN_CERTAIN    32u /* failures in a row that are no coincidence at any error rate */
#define KEEPS_MIN      0.1 /* while the other endpoint fails too */
/* Of the latest response in the share of 4xx. If half of all responses are 4xx, the shares
 * of two endpoints differ by REJECTIONS_MARGIN about 2 % of the time. */
#define REJECTION_WEIGHT  0.0625
#define REJECTIONS_MARGIN 0.25
/* The cost of a request in flight while there is no sample, so that an unknown endpoint
 * gets one request and not all of them. */
#define UNKNOWN_US 100000.0

double endpoint_live_latency(const struct endpoint_live *live, uint64_t now_us,
                             uint64_t decay_ms)
{
    if (now_us <= live->stamp_us || decay_ms == 0)
        return live->ewma_us;
    return live->ewma_us *
           exp(-(double)(now_us - live->stamp_us) / ((double)decay_ms * 1000.0));
}

static void sample(struct endpoint_live *live, uint64_t now_us, double us,
                   uint64_t decay_ms)
{
    if (!live->has_sample || us > live->ewma_us) {
        live->ewma_us = us;
    } else if (decay_ms != 0) {
        uint64_t since_us = now_us > live->stamp_us ? now_us - live->stamp_us : 0;
        double keep = exp(-(double)since_us / ((double)decay_ms * 1000.0));
        live->ewma_us = live->ewma_us * keep + us * (1.0 - keep);
    } else {
        live->ewma_us = us;
    }
    live->has_sample = true;
    live->stamp_us = now_us;
}

bool endpoint_live_is_full(const struct endpoint_live *live, uint32_t most)
{
    if (most == 0)
        return false;
    return (live->of_node == NULL
                ? live->in_flight
                : atomic_load_explicit(live->of_node, memory_order_relaxed)) >= most;
}

void endpoint_live_begin(struct endpoint_live *live)
{
    live->in_flight++;
    if (live->of_node != NULL)
        atomic_fetch_add(live->of_node, 1);
}

bool endpoint_live_enter(struct endpoint_live *live, uint32_t most)
{
    if (live->of_node != NULL && most > 0) {
        uint32_t now = atomic_load(live->of_node);
        do {
            if (now >= most)
                return false;
        } while (!atomic_compare_exchange_weak(live->of_node, &now, now + 1));
        live->in_flight++;
    } else {
        endpoint_live_begin(live);
    }
    return true;
}

void endpoint_live_count_in(struct endpoint_live *live, _Atomic uint32_t *of_node)
{
    if (live->of_node == of_node)
        return;
    if (live->of_node != NULL)
        atomic_fetch_sub(live->of_node, live->in_flight);
    live->of_node = of_node;
    if (of_node != NULL)
        atomic_fetch_add(of_node, live->in_flight);
}

void endpoint_live_drop(struct endpoint_live *live)
{
    if (live->in_flight == 0)
        return;
    live->in_flight--;
    if (live->of_node != NULL)
        atomic_fetch_sub(live->of_node, 1);
}

void endpoint_live_end(struct endpoint_live *live, uint64_t now_us, uint64_t took_us,
                       uint64_t decay_ms)
{
    endpoint_live_drop(live);
    if (live->failures > 0) {
        live->run = 0;
        live->failures *= 1 - FAILURE_WEIGHT;
        if (live->failures < FAILURES_MIN)
            live->failures = 0;
    }
    if (took_us != ENDPOINT_NO_SAMPLE)
        sample(live, now_us, (double)took_us, decay_ms);
}

void endpoint_live_note_status(struct endpoint_live *live, bool is_rejection)
{
    live->rejections += REJECTION_WEIGHT * ((is_rejection ? 1 : 0) - live->rejections);
    if (live->rejections < FAILURES_MIN)
        live->rejections = 0;
}

double endpoint_live_excess_rejections(const struct endpoint_live *live,
                                       const struct endpoint_live *other)
{
    const double excess = live->rejections - (other == NULL ? 0 : other->rejections);

    return excess > REJECTIONS_MARGIN ? excess : 0;
}

double endpoint_live_failures(const struct endpoint_live *live, uint64_t now_us,
                              uint64_t decay_ms)
{
    if (live->failures == 0 || now_us <= live->failed_us)
        return live->failures;
    return live->failures * exp(-(double)(now_us - live->failed_us) /
                                ((double)(decay_ms > 0 ? decay_ms : 1000) * 1000.0));
}

void endpoint_live_fail(struct endpoint_live *live, uint64_t now_us, uint64_t decay_ms)
{
    endpoint_live_drop(live);
    live->failures = FAILURE_WEIGHT +
                     (1 - FAILURE_WEIGHT) * endpoint_live_failures(live, now_us, decay_ms);
    live->failed_us = now_us;
    if (live->run == 0)
        live->run_us = now_us;
    live->run += live->run < UINT32_MAX;
}

/* Errors that come from a client or a route hit all endpoints, and one of them has a run by
 * chance. So a run counts in full only if the other endpoint did not fail during it. */
double endpoint_live_keeps(const struct endpoint_live *live,
                           const struct endpoint_live *better, uint64_t now_us,
                           uint64_t decay_ms)
{
    const double excess = endpoint_live_failures(live, now_us, decay_ms) -
                          endpoint_live_failures(better, now_us, decay_ms);

    if (excess <= 0)
        return 1;
    if (live->run > 2 && (better->failed_us < live->run_us || live->run >= RUN_CERTAIN))
        return pow(1 - excess, live->run < RUN_POWER_MAX ? live->run : RUN_POWER_MAX);
    return fmax((1 - excess) * (1 - excess), KEEPS_MIN);
}

uint32_t endpoint_live_share(const struct endpoint_live *live, uint64_t now_us,
                             uint32_t for_ms, uint32_t from)
{
    if (live->since_us == 0 || for_ms == 0)
        return ENDPOINT_SHARE_ALL;
    uint64_t for_us = (uint64_t)for_ms * 1000;
    uint64_t age_us = now_us > live->since_us ? now_us - live->since_us : 0;
    if (age_us >= for_us)
        return ENDPOINT_SHARE_ALL;
    uint32_t share = (uint32_t)(age_us * ENDPOINT_SHARE_ALL / for_us);
    return share > from ? share : from;
}

double endpoint_live_cost(const struct endpoint_live *live, uint64_t now_us,
                          uint64_t decay_ms)
{
    if (!live->has_sample)
        return UNKNOWN_US * live->in_flight;
    return endpoint_live_latency(live, now_us, decay_ms) * (live->in_flight + 1.0);
}
