/* Log time, as this node estimates it, and as people read it.
 *
 * Log time counts from the cluster's beginning and is known with each entry; between two it
 * goes on by this node's own clock. Loop's thread. */
#ifndef GW_NODE_CONTROL_CORE_LOG_CLOCK_H
#define GW_NODE_CONTROL_CORE_LOG_CLOCK_H

#include "base/json_write.h"

struct control;
struct log_clock {
    uint64_t log_ms, at_ms; /* log time, and when it was learnt */
};

/* Its wall time, of a copy taken at `now_ms` and `wall_ms`; INSTANT_TEXT_SIZE. Any thread.
 */
void log_clock_format(const struct log_clock *moment, uint64_t now_ms, uint64_t wall_ms,
                      uint64_t log_ms, char *out);

/* Log time now. */
uint64_t log_clock_now_ms(const struct control *control);
/* A key and its wall time, or null for 0. */
void log_clock_emit(struct emit *emit, const struct control *control, const char *key,
                    uint64_t log_ms);

#endif
