/* For callers that add members of their own to the JSON of a resource. Any thread. */
#ifndef GW_MODEL_CATALOG_RESOURCE_EMIT_H
#define GW_MODEL_CATALOG_RESOURCE_EMIT_H

#include "model/catalog/resource.h"

/* Writes what resource_emit() writes, into an object that the caller opens and closes. */
void resource_emit_members(struct json_writer *writer, const struct resource *resource,
                           enum resource_view view);
/* The table of `metadata`. */
const struct schema *resource_metadata_schema(void);

#endif
