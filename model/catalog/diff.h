/* A readable diff of two resources, with one line per field:
 *   spec.timeout: 2s -> 800ms
 *   + spec.retry: {"max": 2}
 *   - metadata.labels.team: apps                                            */
#ifndef GW_MODEL_CATALOG_DIFF_H
#define GW_MODEL_CATALOG_DIFF_H

#include "model/catalog/resource.h"

/* Appends the differences, indented by two spaces, and returns the number of lines.
 * Either resource may be NULL. */
size_t diff_print(struct buffer *out, const struct resource *before,
                  const struct resource *after);

#endif
