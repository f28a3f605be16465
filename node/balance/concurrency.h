/* Adaptive concurrency limit: estimates from latency how many requests a Service can handle
 * at once [Netflix concurrency-limits, Gradient2].
 *
 * Latency above the baseline means that requests queue upstream. The limit then falls until
 * latency returns to the baseline. The caller counts the requests in flight. Pure: time is
 * an argument. Not thread-safe; see concurrency_node.h. */
#ifndef GW_NODE_BALANCE_CONCURRENCY_H
#define GW_NODE_BALANCE_CONCURRENCY_H

#include <stdbool.h>
#include <stdint.h>

struct concurrency_limits {
    uint32_t most;   /* 0: no limit */
    uint32_t least;  /* equal to `most`: a fixed limit */
    uint32_t window; /* updates over which the baseline is averaged */
};

struct concurrency {
    double limit;    /* 0: nothing known yet */
    double usual_us; /* the baseline latency */
    uint32_t updates;
    uint32_t slow; /* updates in a row that found it clearly slower than usual */
    /* Since the last update. */
    uint64_t begun_us, sum_us;
    uint32_t count, held_back;
    uint64_t bound_us; /* time of the last update if the limit was binding; else 0 */
    /* A brief lowering of the limit, to measure latency without a queue. */
    struct concurrency_dip {
        bool is_on;
        uint64_t from_us; /* of the last one */
        uint64_t sum_us;  /* of the requests that began in it */
        uint32_t count;
        uint64_t unlearnt_us; /* the time that those samples represent */
    } dip;
};

/* The current limit; 0: none. */
uint32_t concurrency_limit(const struct concurrency *concurrency,
                           const struct concurrency_limits *limits);
/* The limit for a request of higher priority than some waiting requests, or than `lesser`
 * requests in flight. It takes one of their slots in advance instead of waiting for them,
 * and gets at least four slots however low the limit is. Never more than limits->most. */
uint32_t concurrency_limit_above(const struct concurrency *concurrency,
                                 const struct concurrency_limits *limits, uint32_t lesser);
/* Records that this limit queued or rejected a request. */
void concurrency_holds_back(struct concurrency *concurrency);
/* Adds a request's latency. `in_flight` includes this request. `now_us` is from a clock
 * that all gateways of the Service share to within tens of milliseconds; it may jump. */
void concurrency_sample(struct concurrency *concurrency,
                        const struct concurrency_limits *limits, uint64_t took_us,
                        uint32_t in_flight, uint64_t now_us);

#endif
