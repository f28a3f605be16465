/* Protects objects from `apply --prune` of the gwctl of stored format 6. That gwctl omits
 * the objects that it cannot decode from its export, so its input lacks them by accident.
 * Any thread. */
#ifndef GW_NODE_CONTROL_CONFIG_PRUNE_GUARD_H
#define GW_NODE_CONTROL_CONFIG_PRUNE_GUARD_H

#include "model/catalog/catalog.h"
#include "model/catalog/change.h"

/* GW_CONFLICT if `change` deletes such an object of `before`. */
enum result prune_guard_check(const struct change *change, const struct catalog *before,
                              struct error *err);

#endif
