/* gwd -f: applies resource files on a thread of its own, so that neither a slow disk nor a
 * missing quorum delays serving. It retries until the change is committed or rejected.
 * All functions are for the main thread, and accept a NULL applier. */
#ifndef GW_NODE_FILES_APPLIER_H
#define GW_NODE_FILES_APPLIER_H

#include "node/files_change.h"
#include "node/observe/metrics.h"

struct files_applier;

/* Starts applying. Copies `options`; their strings and `metrics` are borrowed. */
enum result files_applier_open(const struct files_options *options, struct metrics *metrics,
                               struct files_applier **ret_applier, struct error *err);
/* Reads the files again, and drops a change that is still being retried. */
void files_applier_reload(struct files_applier *applier);
/* Why the files are not applied: GW_INVALID if they need correcting, another error while
 * the change is being retried, else GW_OK. */
enum result files_applier_status(struct files_applier *applier, struct error *ret_status);
/* Call after the admin socket has closed, which ends a request in progress. */
void files_applier_close(struct files_applier *applier);

#endif
