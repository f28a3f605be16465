/* Applies FIELD=VALUE to a document tree, for `gwctl set`.
 *
 * FIELD is a path such as "timeout", "match.hosts[0]", "endpoints[cart-us-1].weight",
 * "metadata.labels.team" or "metadata.annotations[\"a.b/c\"]". It is relative to spec
 * unless it starts with spec or metadata. In a list, [N] is an index, [NAME] is the
 * element with that name, and [+] appends an element. VALUE is YAML, such as 5, true,
 * 2s, [a, b] or {name: x}; null removes the field. */
#ifndef GW_MODEL_VALUE_ASSIGN_H
#define GW_MODEL_VALUE_ASSIGN_H

#include "model/value/value.h"

/* Modifies `root`, allocating new nodes in `arena`. Returns GW_USAGE for a malformed
 * path or value, and GW_NOT_FOUND for a missing list element. On failure, the only
 * change is that empty maps may have been created along the path. */
enum result assign(struct arena *arena, struct value *root, struct slice assignment,
                   struct error *err);

#endif
