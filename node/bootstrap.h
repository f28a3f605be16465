/* gwd --init and --join-token-file: creates the data directory on the first start, and on
 * later starts checks that the command line describes the node that it holds.
 * Blocking; main thread, before any other thread runs. */
#ifndef GW_NODE_BOOTSTRAP_H
#define GW_NODE_BOOTSTRAP_H

#include "node/arguments.h"
#include "node/setup/data_dir_lock.h"

struct bootstrap {
    struct data_dir_lock lock;
    enum { BOOTSTRAP_EXISTING, BOOTSTRAP_FOUNDED, BOOTSTRAP_JOINED } outcome;
    const char *token_out; /* borrowed; the token file that this start wrote, or NULL */
};

/* Holds the directory's lock until bootstrap_finish or bootstrap_abort, one of which must
 * follow even after an error. In a hot restart the previous process still owns the
 * directory, so nothing is locked or created. */
enum result bootstrap_run(struct bootstrap *bootstrap, const struct arguments *arguments,
                          bool is_hot_restart, struct error *err);
/* The node has started. */
void bootstrap_finish(struct bootstrap *bootstrap);
/* Deletes a cluster that this start founded. A joined node stays, because its cluster
 * already counts it as a member. Does nothing after bootstrap_finish. */
void bootstrap_abort(struct bootstrap *bootstrap);

#endif
