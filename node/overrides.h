/* Command-line options that override gwd.yaml: --region, --zone, --peer, --peer-listen,
 * --admin and --health.
 *
 * They are saved in the file once the node has started with them. Otherwise a later start
 * without --peer would move a cluster member back to loopback. Main thread. */
#ifndef GW_NODE_OVERRIDES_H
#define GW_NODE_OVERRIDES_H

#include "node/settings.h"
#include "node/setup/offline.h"

/* Puts the given options into `settings`, which then borrows their strings. Returns a bit
 * set of the settings that changed; 0: the file already agrees. */
unsigned overrides_apply(const struct offline_options *options, struct settings *settings);
/* Writes the `changed` values of `settings` into the file, keeping its comments and layout.
 * Leaves the file as it was on any error. */
enum result overrides_save(const char *path, const struct settings *settings,
                           unsigned changed, struct error *err);

#endif
