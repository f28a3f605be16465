/* The access log: a dedicated thread writes the lines of all workers.
 *
 * Each worker has a ring that only it fills and only the log thread empties. A line costs
 * the worker a copy, plus a system call if the ring was empty. When a ring is full, lines
 * are dropped and counted: a worker never waits. Lines are never split or interleaved with
 * other output of the process. */
#ifndef GW_NODE_OBSERVE_ACCESS_LOG_H
#define GW_NODE_OBSERVE_ACCESS_LOG_H

#include "base/error.h"

struct access_log;

#define ACCESS_LOG_LINE_MAX 4096u /* with the LF; the size of an atomic pipe write */

/* `writers`: the maximum number of writers. The initial destination is standard output. */
enum result access_log_open(unsigned writers, struct access_log **ret_log,
                            struct error *err);
/* The thread that starts a writer calls this before the writer's first line. May be
 * repeated. False: out of memory. */
bool access_log_add(struct access_log *log, unsigned writer);
/* Call once all writers have stopped. Flushes the rings, for at most a second if the reader
 * has stalled. Accepts NULL. */
void access_log_close(struct access_log *log);
/* Any thread. Sets the destination; empty: standard output. A file is appended to, and
 * reopened when it is renamed or removed. */
void access_log_target(struct access_log *log, struct slice file);

/* The writer's thread. `line` ends with LF. False: the ring is full and the line is
 * lost. */
bool access_log_put(struct access_log *log, unsigned writer, struct slice line);
/* The writer's lines lost since the last call, to a full ring or a write error. */
uint64_t access_log_take_lost(struct access_log *log, unsigned writer);

#endif
