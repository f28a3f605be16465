/* Usage of one client under one limit: a token bucket, or the count of a calendar period.
 *
 * A token bucket is stored as in GCRA (ITU-T I.371), by the time at which it is full again.
 * Usage that another node reports late is added so that the result is never more than a
 * single bucket with all requests in order would hold. Pure functions; times are
 * nanoseconds of any one clock. */
#ifndef GW_RESILIENCE_QUOTA_BUCKET_H
#define GW_RESILIENCE_QUOTA_BUCKET_H

#include <stdbool.h>
#include <stdint.h>

#define NS_IN_MS         UINT64_C(1000000)
#define NS_IN_SECOND     UINT64_C(1000000000)
#define BUCKET_ROOM_MAX  (UINT64_C(1) << 60) /* burst x interval: 36 years */
#define BUCKET_BURST_MAX 1000000000u

struct bucket {
    uint64_t due_ns;      /* when it is full again */
    uint64_t interval_ns; /* per token; 0: the bucket was never used */
    uint64_t burst;
    uint64_t start_ns;   /* when it was last full, or later */
    uint64_t touched_ns; /* of its latest request */
};

/* A limit changed at some time in this span. */
struct bucket_change {
    uint64_t first_ns, last_ns;
};

/* Moves the used tokens, at most the new burst, to another limit. Of the two ends of
 * `change`, it uses the one that leaves the client more tokens. */
void bucket_convert(struct bucket *bucket, uint64_t interval_ns, uint64_t burst,
                    struct bucket_change change);
/* Adds `count` tokens that were used at `at_ns` or later. The bucket may go into debt, by
 * what `nodes` nodes can admit before they hear of each other. */
void bucket_add(struct bucket *bucket, uint64_t count, uint64_t at_ns, uint32_t nodes,
                uint64_t now_ns);
/* Moves all times from a clock that shows `from_ns` to one that shows `to_ns`. */
void bucket_shift(struct bucket *bucket, uint64_t from_ns, uint64_t to_ns);

/* The time until the bucket is full. */
static inline uint64_t bucket_level_ns(const struct bucket *bucket, uint64_t now_ns)
{
    return bucket->due_ns > now_ns ? bucket->due_ns - now_ns : 0;
}

/* A calendar period is known by its end. Its count uses the fields of a bucket: `due_ns` is
 * the count, `interval_ns` the end in wall milliseconds, and `burst` one of these: the
 * least distance between the ends of two periods, in hours. Ends that are closer belong to
 * one period whose time zone was changed. */
#define PERIOD_DAY_HOURS   22u
#define PERIOD_MONTH_HOURS (27u * 24)

/* Makes `counter` count the period that ends at `end_ms`, keeping its count if that is the
 * same period. False: that period is over, is older than the counter's, or has not begun;
 * the counter is unchanged. */
bool period_enter(struct bucket *counter, uint64_t end_ms, uint64_t hours,
                  uint64_t wall_ms);

#endif
