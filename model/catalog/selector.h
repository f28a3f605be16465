/* Label selectors: "team=apps,tier!=web,env,!draft". Every term must hold. Any thread.
 *
 * A selector is forwarded as text, possibly to an older leader. The syntax therefore has no
 * quoting or escapes: that leader would read them as part of a value. */
#ifndef GW_MODEL_CATALOG_SELECTOR_H
#define GW_MODEL_CATALOG_SELECTOR_H

#include "model/catalog/resource.h"

/* GW_MALFORMED, with the cause and the right form, for a selector that would not be read as
 * its author meant it. */
enum result selector_check(struct slice selector, struct error *err);
/* An empty selector matches everything. */
bool selector_matches(struct slice selector, const struct resource *resource);
bool selector_matches_labels(struct slice selector, const struct pair *labels,
                             size_t count);

#endif
