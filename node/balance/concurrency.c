/* Gradient2: g = clamp(usual / latest, 0.5, 1); L <- 0.8 L + 0.2 (g L + 4).
 *
 * `latest` is the mean over a quarter of a second. With single samples, any service whose
 * latency varies would look slow half the time, and its limit would sink. The 4 is the
 * allowed queue, which also lets the limit grow again. Below a limit of 24 the queue is a
 * sixth of the limit, so a request queues for at most a fifth of its time with any number
 * of workers and nodes.
 *
 * The limit starts at the maximum: a node that has just started gets the same traffic as
 * the others, and has no reason yet to reject it. While less than half of the limit is
 * used, noise does not lower it. It then falls only if responses take 1.5 times as long for
 * several updates in a row, since fewer requests than that half may still overload a
 * service.
 *
 * With Gradient2 alone, the queueing delay becomes the usual latency, four more requests
 * are admitted, and so on up to the maximum. But the baseline must adapt, because a service
 * may have become slower for good. So while the limit binds, it dips for a tenth of the
 * time, far enough to empty the queue, and only requests that begin in the dip update the
 * baseline [BBR, ProbeRTT]. All nodes dip at the same wall-clock time, or each would
 * measure the others' queue. This costs 1.5% of throughput while requests are held back. */
#include "node/balance/concurrency.h"

#define UPDATE_US     250000u
#define SAMPLES_MIN   10u
#define WARM_UP       10u /* updates */
#define QUEUE         4.0
#define SMOOTHING     0.2
#define GRADIENT_MIN  0.5
#define GRADIENT_SLOW (2.0 / 3)
#define SLOW_UPDATES  3u
#define PLUNGE        0.95      /* a plunge leaves at most this part of the limit */
#define QUEUE_MAX     (1.0 / 6) /* of the limit */
#define PLACES_ABOVE  4u        /* with fewer, high-priority requests wait for each other */
#define BINDS         8u /* the limit binds if it holds back one request per BINDS samples */
#define DIP_US        1000000u /* doubled until it is DIP_CALLS times the baseline */
#define DIP_CALLS     8u
#define DIP_EVERY     10u  /* times its length */
#define DIP_DEPTH     0.85 /* of the limit without its queue */
#define DIP_MISSED    3u   /* in a row: traffic arrives only between dips */

static double queue_of(double limit)
{
    return QUEUE < limit * QUEUE_MAX ? QUEUE : limit * QUEUE_MAX;
}

static uint64_t dip_length_us(const struct concurrency *concurrency)
{
    uint64_t length_us = DIP_US;

    while ((double)length_us < DIP_CALLS * concurrency->usual_us)
        length_us *= 2;
    return length_us;
}

uint32_t concurrency_limit(const struct concurrency *concurrency,
                           const struct concurrency_limits *limits)
{
    if (limits->least >= limits->most || concurrency->limit == 0 ||
        concurrency->limit > limits->most)
        return limits->most;
    const double limit =
        concurrency->dip.is_on
            ? (concurrency->limit - queue_of(concurrency->limit)) * DIP_DEPTH
            : concurrency->limit;
    return limit < limits->least ? limits->least : (uint32_t)limit;
}

uint32_t concurrency_limit_above(const struct concurrency *concurrency,
                                 const struct concurrency_limits *limits, uint32_t lesser)
{
    const uint32_t own = concurrency_limit(concurrency, limits);
    const uint64_t limit = (uint64_t)(own < PLACES_ABOVE ? PLACES_ABOVE : own) + lesser;

    return limit < limits->most ? (uint32_t)limit : limits->most;
}

static void learn(struct concurrency *concurrency, const struct concurrency_limits *limits,
                  double latest_us, double updates)
{
    /* The first update may be far off, so the baseline starts as the mean of all. That
     * phase is short, or a service that degrades in its first minutes would look as if it
     * had always been slow. */
    double part = 2.0 * updates / limits->window;
    if (concurrency->updates < WARM_UP && ++concurrency->updates * part < 1)
        part = 1.0 / concurrency->updates;
    concurrency->usual_us += (latest_us - concurrency->usual_us) * (part > 1 ? 1 : part);
    /* After a slow period the baseline drops quickly, or the limit would miss the next
     * one. */
    if (concurrency->usual_us > 2 * latest_us)
        concurrency->usual_us *= 0.95;
}

static void update(struct concurrency *concurrency, const struct concurrency_limits *limits,
                   uint32_t in_flight, uint64_t now_us)
{
    double latest_us = (double)concurrency->sum_us / concurrency->count;
    double limit = concurrency->limit == 0 ? limits->most : concurrency->limit;

    if (latest_us < 1)
        latest_us = 1;
    double gradient = concurrency->updates == 0 ? 1 : concurrency->usual_us / latest_us;
    gradient = gradient < GRADIENT_MIN ? GRADIENT_MIN : gradient > 1 ? 1 : gradient;
    if (gradient > GRADIENT_SLOW || in_flight <= limits->least)
        concurrency->slow = 0;
    else if (concurrency->slow < SLOW_UPDATES)
        concurrency->slow++;
    if (in_flight < limit / 2 && concurrency->slow < SLOW_UPDATES)
        gradient = 1;
    double next =
        (1 - SMOOTHING) * limit + SMOOTHING * (gradient * limit + queue_of(limit));
    concurrency->limit = next < limits->least  ? limits->least
                         : next > limits->most ? limits->most
                                               : next;
    const bool is_warm = concurrency->updates >= WARM_UP;
    const bool binds = is_warm && concurrency->held_back >= concurrency->count / BINDS;
    concurrency->bound_us = binds ? now_us : 0;
    /* While the limit plunges, this gateway causes the queueing, which must not enter the
     * baseline. */
    if (is_warm && concurrency->limit <= limit * PLUNGE)
        return;
    /* Nor must the queueing of the previous updates, which would stay for minutes. */
    if (is_warm && latest_us * GRADIENT_MIN > concurrency->usual_us)
        latest_us = concurrency->usual_us / GRADIENT_MIN;
    struct concurrency_dip *dip = &concurrency->dip;
    if (binds && dip->unlearnt_us < dip_length_us(concurrency) * DIP_EVERY * DIP_MISSED)
        dip->unlearnt_us += now_us - concurrency->begun_us;
    else
        learn(concurrency, limits, latest_us, 1);
}

/* A dip begins if the limit has been binding since the last dip. Its requests get the same
 * time again to finish, or only the fast ones would count. */
static void follow_dip(struct concurrency *concurrency,
                       const struct concurrency_limits *limits, uint64_t took_us,
                       uint64_t now_us)
{
    struct concurrency_dip *dip = &concurrency->dip;
    const uint64_t length_us = dip_length_us(concurrency),
                   period_us = length_us * DIP_EVERY;
    const uint64_t from_us = now_us - now_us % period_us, bound_us = concurrency->bound_us;

    dip->is_on = now_us < from_us + length_us && bound_us != 0 && bound_us < from_us &&
                 from_us - bound_us < period_us;
    if (dip->is_on)
        dip->from_us = from_us;
    if (dip->from_us != 0 && now_us - took_us - dip->from_us < length_us) {
        dip->sum_us += took_us;
        dip->count++;
    }
    if (dip->count < SAMPLES_MIN || now_us - dip->from_us < 2 * length_us)
        return;
    const uint64_t for_us = dip->unlearnt_us < period_us ? dip->unlearnt_us : period_us;
    learn(concurrency, limits, (double)dip->sum_us / dip->count,
          (double)for_us / UPDATE_US);
    *dip = (struct concurrency_dip){0};
}

void concurrency_holds_back(struct concurrency *concurrency)
{
    if (!concurrency->dip.is_on && concurrency->held_back < UINT32_MAX)
        concurrency->held_back++;
}

void concurrency_sample(struct concurrency *concurrency,
                        const struct concurrency_limits *limits, uint64_t took_us,
                        uint32_t in_flight, uint64_t now_us)
{
    if (limits->least >= limits->most)
        return;
    follow_dip(concurrency, limits, took_us, now_us);
    if (concurrency->dip.is_on) /* the limit itself does not change meanwhile */
        return;
    if (concurrency->count == 0 || now_us < concurrency->begun_us)
        concurrency->begun_us = now_us;
    concurrency->sum_us += took_us;
    concurrency->count++;
    if (concurrency->count < SAMPLES_MIN || now_us < concurrency->begun_us + UPDATE_US)
        return;
    update(concurrency, limits, in_flight, now_us);
    concurrency->sum_us = concurrency->count = concurrency->held_back = 0;
}
