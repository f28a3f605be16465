/* How many requests a service can bear at once, found out by how long they take
 * [Netflix concurrency-limits, Gradient2].
 *
 * What takes longer than it used to waits somewhere behind us: then fewer are let through,
 * until it takes as long as ever. The caller counts the requests
 * in flight. Pure: time is an argument. */
#ifndef GW_NODE_BALANCE_CONCURRENCY_H
#define GW_NODE_BALANCE_CONCURRENCY_H

#include <stdbool.h>
#include <stdint.h>

struct concurrency_limits {
    uint32_t most;   /* 0: no limit */
    uint32_t least;  /* as `most`: fixed */
    uint32_t window; /* updates that "as long as ever" looks back on */
};

struct concurrency {
    double limit;    /* 0: nothing known yet */
    double usual_us; /* how long it takes, over the window */
    uint32_t updates;
    uint32_t slow; /* updates in a row that found it clearly slower than usual */
    /* Since the last update. */
    uint64_t begun_us, sum_us;
    uint32_t count, held_back;
    uint64_t bound_us; /* when the last update was, if it held requests back then; else 0 */
    /* The limit is lower for a moment, to see how long calls take without a queue. */
    struct concurrency_dip {
        bool is_on;
        uint64_t from_us; /* of the last one */
        uint64_t sum_us;  /* of the calls that began in it */
        uint32_t count;
        uint64_t unlearnt_us; /* the time that they stand for */
    } dip;
};

/* 0: none. */
uint32_t concurrency_limit(const struct concurrency *concurrency,
                           const struct concurrency_limits *limits);
/* For one who matters more than some who wait, or than `lesser` of those under way: he need
 * not wait until they are done, but takes one of their places in advance; and he has four
 * however low the limit is. Never more than limits->most. */
uint32_t concurrency_limit_above(const struct concurrency *concurrency,
                                 const struct concurrency_limits *limits, uint32_t lesser);
/* A request has to wait, or is refused, for this limit. */
void concurrency_holds_back(struct concurrency *concurrency);
/* A request took so long; `in_flight` are under way, this one included. `now_us` is of a
 * clock that all who call the service share, within some tens of milliseconds; it may jump.
 */
void concurrency_sample(struct concurrency *concurrency,
                        const struct concurrency_limits *limits, uint64_t took_us,
                        uint32_t in_flight, uint64_t now_us);

#endif
