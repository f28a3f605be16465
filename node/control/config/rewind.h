/* Reconstructs the catalog at an earlier revision from the history, for reads and for
 * rollback. Blocking; runs on the thread pool. */
#ifndef GW_NODE_CONTROL_CONFIG_REWIND_H
#define GW_NODE_CONTROL_CONFIG_REWIND_H

#include "model/catalog/change.h"
#include "node/control/util/catalog_version.h"

/* Computes the puts and deletes that take the catalog version back to `revision`, with the
 * revisions that the resources had then. `only` is a resource's key, or empty for all. The
 * caller deinitializes `change`, also on failure. GW_COMPACTED: the revision is too old.
 * GW_NOT_FOUND: it does not exist yet. */
enum result rewind_change(struct env *env, const struct catalog_version *catalog_version,
                          uint64_t revision, struct slice only, struct change *change,
                          struct error *err);
/* Returns a new catalog version for `revision`, or NULL with the reason in `err`. */
struct catalog_version *
rewind_catalog_version(struct env *env, const struct catalog_version *catalog_version,
                       uint64_t revision, struct error *err);
/* Finds the revision before the last change of `only`, or of any resource. GW_NOT_FOUND:
 * there was no change. GW_COMPACTED: it is too old. GW_AGAIN: it is newer than the catalog
 * version. */
enum result rewind_last(struct env *env, const struct catalog_version *catalog_version,
                        struct slice only, uint64_t *ret_revision, struct error *err);

#endif
