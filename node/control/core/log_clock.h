/* This node's estimate of log time, and its conversion to wall time.
 *
 * Log time counts from the creation of the cluster, and every entry carries it.
 * Between entries it advances with this node's own clock. Control thread only. */
#ifndef GW_NODE_CONTROL_CORE_LOG_CLOCK_H
#define GW_NODE_CONTROL_CORE_LOG_CLOCK_H

#include "base/json_write.h"

struct control;
struct log_clock {
    uint64_t log_ms, at_ms; /* log time, and when it was read */
};

/* Formats a log time as wall time, from a copy of the clock taken at `now_ms` and
 * `wall_ms`. The output needs TIME_TEXT_SIZE bytes. Any thread. */
void log_clock_format(const struct log_clock *moment, uint64_t now_ms, uint64_t wall_ms,
                      uint64_t log_ms, char *out);

/* Returns the current log time. */
uint64_t log_clock_now_ms(const struct control *control);
/* Emits a key with the wall time of a log time, or with null for 0. */
void log_clock_emit(struct json_writer *writer, const struct control *control,
                    const char *key, uint64_t log_ms);

#endif
