/* What a worker knows of an endpoint from its own requests: how many are in flight, how
 * long responses take, and how many fail.
 *
 * Owned by the worker, and kept under the endpoint's key across configuration changes.
 * Latency is a peak EWMA [Finagle]: it jumps to a worse sample at once and forgets it over
 * the decay time, so that a slow endpoint is avoided at once and tried again later.
 * Failures have an average of their own and never enter the latency. */
#ifndef GW_NODE_BALANCE_ENDPOINT_LIVE_H
#define GW_NODE_BALANCE_ENDPOINT_LIVE_H

#include "node/balance/suspicion.h"

#include <stdatomic.h>
#include <stdbool.h>
#include <stdint.h>

#define ENDPOINT_SHARE_ALL 10000u

struct endpoint_live {
    uint32_t in_flight;
    uint32_t run; /* failures in a row */
    bool has_sample;
    bool was_down;      /* when last looked at */
    double ewma_us;     /* as of stamp_us */
    uint64_t stamp_us;  /* of the last sample */
    uint64_t failed_us; /* of the last failure; 0: none */
    double failures;    /* recent share of failed requests, as of failed_us */
    double rejections;  /* share of 4xx among the recent responses below 500 */
    uint64_t run_us;    /* when the first failure of `run` was */
    int64_t round;      /* of smooth weighted round robin */
    uint64_t since_us;  /* when its slow start began; 0: long ago */
    /* Requests in flight on all workers. Borrowed; NULL: each worker counts alone. */
    _Atomic uint32_t *of_node;
    struct suspicion *suspicion; /* of all workers; borrowed; NULL: never suspected */
};

/* Whether `most` requests are in flight; 0: unlimited. */
bool endpoint_live_is_full(const struct endpoint_live *live, uint32_t most);
/* An attempt starts. End it with exactly one of endpoint_live_end, endpoint_live_fail and
 * endpoint_live_drop. */
void endpoint_live_begin(struct endpoint_live *live);
/* The same, but fails if another worker has just taken the node's last slot. */
bool endpoint_live_enter(struct endpoint_live *live, uint32_t most);
/* Switches to a count shared by all workers, including the requests in flight. NULL
 * switches back. */
void endpoint_live_count_in(struct endpoint_live *live, _Atomic uint32_t *of_node);
#define ENDPOINT_NO_SAMPLE UINT64_MAX
/* The attempt got a response below 500 after `took_us`, which may be ENDPOINT_NO_SAMPLE. */
void endpoint_live_end(struct endpoint_live *live, uint64_t now_us, uint64_t took_us,
                       uint64_t decay_ms);
/* Records whether a response below 500 was a 4xx. */
void endpoint_live_note_status(struct endpoint_live *live, bool is_rejection);
/* By how much the share of 4xx at `live` exceeds that at `other`, which may be NULL. It is
 * 0 for a difference that chance explains. */
double endpoint_live_excess_rejections(const struct endpoint_live *live,
                                       const struct endpoint_live *other);
/* The attempt got a 5xx or no response. */
void endpoint_live_fail(struct endpoint_live *live, uint64_t now_us, uint64_t decay_ms);
/* The attempt was cancelled for another reason, as when the client disconnects. */
void endpoint_live_drop(struct endpoint_live *live);
/* The share of its weight during slow start, in 1/10,000. It rises linearly from 0 to 100%
 * over `for_ms`, but is never less than `from`. */
uint32_t endpoint_live_share(const struct endpoint_live *live, uint64_t now_us,
                             uint32_t for_ms, uint32_t from);
/* The current average latency, in microseconds. */
double endpoint_live_latency(const struct endpoint_live *live, uint64_t now_us,
                             uint64_t decay_ms);
/* The recent share of failed requests, from 0 to 1. */
double endpoint_live_failures(const struct endpoint_live *live, uint64_t now_us,
                              uint64_t decay_ms);
/* The probability that `live` keeps a request for which it was picked, although `better`
 * fails less often. It is 1 if both fail alike. */
double endpoint_live_keeps(const struct endpoint_live *live,
                           const struct endpoint_live *better, uint64_t now_us,
                           uint64_t decay_ms);
/* The expected cost of the next request, in microseconds. Lower is better. */
double endpoint_live_cost(const struct endpoint_live *live, uint64_t now_us,
                          uint64_t decay_ms);

#endif
