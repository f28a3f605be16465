/* Each component is a linear ramp between two points. The in-flight component is a ratio
 * with a dead band, without which load would oscillate between nodes. */
#include "node/steer/headroom.h"

#define SMOOTHED_MS 5000.0
/* A few more requests than the other nodes have are not significant. */
#define IN_FLIGHT_FEW  16.0
#define IN_FLIGHT_MORE 1.5

void headroom_take(struct headroom *headroom, const struct headroom_sample *sample,
                   uint64_t now_ms)
{
    uint64_t passed_ms = now_ms - headroom->at_ms;

    if (headroom->at_ms == 0 || now_ms <= headroom->at_ms) {
        headroom->at_ms = headroom->at_ms == 0 ? now_ms : headroom->at_ms;
        headroom->requests = sample->requests;
        headroom->processor_us = sample->processor_us;
        return;
    }
    double part = (double)passed_ms / (SMOOTHED_MS + (double)passed_ms);
    /* The total drops when a worker is removed. */
    double begun = sample->requests > headroom->requests
                       ? (double)(sample->requests - headroom->requests)
                       : 0;
    headroom->lag_ms += ((double)sample->lag_ms - headroom->lag_ms) * part;
    headroom->in_flight += ((double)sample->in_flight - headroom->in_flight) * part;
    headroom->per_second +=
        (begun * 1000 / (double)passed_ms - headroom->per_second) * part;
    double worked = sample->processor_us > headroom->processor_us && sample->workers > 0
                        ? (double)(sample->processor_us - headroom->processor_us) /
                              (1000.0 * (double)passed_ms * sample->workers)
                        : 0;
    headroom->processor += ((worked > 1 ? 1 : worked) - headroom->processor) * part;
    headroom->buffers += (sample->buffers / 100.0 - headroom->buffers) * part;
    headroom->requests = sample->requests;
    headroom->processor_us = sample->processor_us;
    headroom->at_ms = now_ms;
}

void headroom_start(struct headroom *headroom, bool slowly, uint64_t now_ms)
{
    headroom->since_ms = slowly ? now_ms : 0;
}

/* 100 up to `from`, HEADROOM_LEAST from `to` on. */
static double line(double value, double from, double to)
{
    if (value <= from)
        return 100;
    return value >= to ? HEADROOM_LEAST
                       : 100 - (100 - HEADROOM_LEAST) * (value - from) / (to - from);
}

static double per_second_of(struct rate rate)
{
    return rate.per_ms == 0 ? 0 : (double)rate.count * 1000 / (double)rate.per_ms;
}

unsigned headroom_weight(const struct headroom *headroom,
                         const struct headroom_limits *limits, uint64_t now_ms)
{
    double lag = (double)limits->lag_ms;
    double weight = line(headroom->lag_ms, lag / 5, lag);

    double capacity = per_second_of(limits->capacity);
    if (capacity > 0) {
        double part = line(headroom->per_second, capacity * 0.8, capacity * 1.2);
        weight = part < weight ? part : weight;
    }
    if (limits->others > 0) {
        double fair = IN_FLIGHT_MORE * (limits->others + IN_FLIGHT_FEW);
        double part = 100 * fair / (headroom->in_flight + IN_FLIGHT_FEW);
        weight = part < weight ? part : weight;
    }
    if (headroom->since_ms != 0 && now_ms < headroom->since_ms + HEADROOM_START_MS)
        weight *= (HEADROOM_LEAST + (100.0 - HEADROOM_LEAST) *
                                        (double)(now_ms - headroom->since_ms) /
                                        HEADROOM_START_MS) /
                  100;
    if (weight < HEADROOM_LEAST)
        weight = HEADROOM_LEAST;
    return (unsigned)(weight / 5 + 0.5) * 5;
}

static double most(double a, double b)
{
    return a > b ? a : b;
}

unsigned headroom_busy(const struct headroom *headroom,
                       const struct headroom_limits *limits)
{
    double busy = most(headroom->processor, headroom->buffers);
    double capacity = per_second_of(limits->capacity);

    if (limits->lag_ms > 0)
        busy = most(busy, headroom->lag_ms / (double)limits->lag_ms);
    if (capacity > 0)
        busy = most(busy, headroom->per_second / capacity);
    return (unsigned)((busy > 2 ? 2 : busy) * HEADROOM_BUSY_ALL);
}
