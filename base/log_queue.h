/* The queue between the threads that log and standard error.
 *
 * Once it is started, one thread does all writing to standard error. Other threads only
 * copy their lines into a bounded buffer, so a stalled pipe, socket, terminal or file never
 * blocks them. Lines that do not fit are dropped and counted. A program that does not start
 * the queue writes each line directly. Process-wide; any thread. */
#ifndef GW_BASE_LOG_QUEUE_H
#define GW_BASE_LOG_QUEUE_H

#include "base/error.h"

#define LOG_QUEUE_BYTES (256u << 10) /* the writer may hold as much again */

/* Starts the writer, routes stdio's `stderr` through the queue, and arranges for a flush at
 * exit() and on fatal signals. Call it once, before any other thread starts. The writer
 * inherits the caller's capabilities and seccomp filter. */
enum result log_queue_start(struct error *err);

/* Queues one line, or drops it. */
void log_queue_put(struct slice line);

/* Waits until the queued lines are written. Gives up when the reader takes nothing for a
 * second, or after five seconds. Async-signal-safe. */
void log_queue_flush(void);

/* The number of lines that did not fit or could not be written. */
uint64_t log_queue_dropped(void);

#endif
