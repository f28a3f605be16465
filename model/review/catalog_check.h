/* Validation across resources: the checks that need the whole catalog. */
#ifndef GW_MODEL_REVIEW_CATALOG_CHECK_H
#define GW_MODEL_REVIEW_CATALOG_CHECK_H

#include "model/catalog/change.h"

/* Checks `after`, a catalog with `change` applied: references, regions, mutually exclusive
 * fields, ambiguous routes, bind addresses, and that there is at most one Cluster. Every
 * problem is reported at an object of the change.
 *
 * Only what the change can affect is checked, so the cost is O(change). Without an index,
 * changed routes cost one pass over the routes, and a deletion one pass over the
 * references. A change of Regions always costs a pass over the references.
 *
 * An invalid object in the change is checked as far as it was decoded, and the result is
 * then false. If `change` is NULL, everything is checked. `members` is NULL if they are not
 * known, as in gwctl. */
bool catalog_check(const struct catalog *after, const struct change *change,
                   const struct member_region *members, size_t member_count,
                   struct diagnostics *diagnostics);

/* Fully validates a change before it is proposed: compares it with `before`, applies it to
 * a copy, and checks the copy. The caller must deinit the copy, *ret_after, even on
 * failure. It may be called after change_decode() has failed, to find further errors, and
 * then returns false. */
bool change_validate(struct change *change, const struct catalog *before,
                     const struct member_region *members, size_t member_count,
                     uint64_t now_ms, struct slice by, struct catalog *ret_after,
                     size_t *ret_changed, struct diagnostics *diagnostics);

#endif
