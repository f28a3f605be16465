/* Validates a change against a copy of the catalog. */
#include "model/review/catalog_check.h"

bool change_validate(struct change *change, const struct catalog *before,
                     const struct member_region *members, size_t member_count,
                     uint64_t now_ms, struct slice by, struct catalog *ret_after,
                     size_t *ret_changed, struct diagnostics *diagnostics)
{
    catalog_clone(before, ret_after);
    if (!catalog_apply(ret_after, change, NULL, NULL)) {
        diagnostics_add(diagnostics, NULL, "no_memory", "out of memory");
        return false;
    }
    change_compare(change, before, now_ms, by, ret_changed, diagnostics);
    catalog_check(ret_after, change, members, member_count, diagnostics);
    return !diagnostics_failed(diagnostics);
}
