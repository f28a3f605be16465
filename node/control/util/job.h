/* Jobs on libuv's thread pool, for work that would block the control loop for more
 * than 5 ms. `run` runs on a pool thread and touches only what `owner` lends it.
 * `done` runs on the loop afterwards. */
#ifndef GW_NODE_CONTROL_UTIL_JOB_H
#define GW_NODE_CONTROL_UTIL_JOB_H

#include "base/error.h"

#include <uv.h>

struct job;
typedef void (*job_fn)(struct job *job);

struct job { /* embedded in its owner, which must stay valid until `done` has run */
    uv_work_t work;
    job_fn run, done;
    void *owner;
};

void job_start(struct job *job, uv_loop_t *loop, job_fn run, job_fn done, void *owner);

#endif
