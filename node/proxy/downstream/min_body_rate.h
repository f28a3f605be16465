/* The average rate of a request body, checked against `limits.bodyRate`. A client that
 * sends a byte now and then would hold an upstream connection for as long as it likes.
 *
 * The rate is checked at the end of each window. A window in which the gateway did not read
 * all the time is not counted: a slow upstream is not the client's fault. Pure; time is an
 * argument. */
#ifndef GW_NODE_PROXY_DOWNSTREAM_MIN_BODY_RATE_H
#define GW_NODE_PROXY_DOWNSTREAM_MIN_BODY_RATE_H

#include <stdbool.h>
#include <stdint.h>

#define MIN_BODY_RATE_WINDOW_MS 5000u

struct min_body_rate {
    uint64_t began_ms;   /* the current window */
    uint64_t counted_ms; /* the earlier windows that were not excused */
    uint64_t bytes;      /* of the whole body so far */
    bool is_excused;     /* the current window */
};

static inline uint32_t min_body_rate_window_ms(uint32_t grace_ms)
{
    return grace_ms < MIN_BODY_RATE_WINDOW_MS ? grace_ms : MIN_BODY_RATE_WINDOW_MS;
}
void min_body_rate_begin(struct min_body_rate *pace, uint64_t now_ms);
static inline void min_body_rate_add(struct min_body_rate *pace, uint64_t bytes)
{
    pace->bytes += bytes;
}
static inline void min_body_rate_excuse(struct min_body_rate *pace)
{
    pace->is_excused = true;
}
/* The gateway was paused for so long in the current window. That time does not count, but
 * a whole window always does, or frequent pauses would turn the limit off. */
void min_body_rate_discount(struct min_body_rate *pace, uint64_t paused_ms,
                            uint32_t grace_ms, uint64_t now_ms);
/* Ends a window and begins the next. False: `grace_ms` is over, and the body has averaged
 * less than `rate` bytes per second since the start of the last window of the grace. */
bool min_body_rate_holds(struct min_body_rate *pace, uint64_t rate, uint32_t grace_ms,
                         uint64_t now_ms);

#endif
