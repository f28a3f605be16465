/* The names by which the fields of a schema are known to the tests:
 * "Service.breaker.window".
 *
 * A field has one name wherever it stands: what a Route has inline is the Policy's, and
 * Cluster.defaults.service is one field, as it holds those of a Service and one loop
 * merges them all. Reserved fields have none. */
#ifndef GW_TESTS_FIELDS_PATHS_H
#define GW_TESTS_FIELDS_PATHS_H

#include "model/schema/schema.h"

#include <stdio.h>

#define FIELD_PATH_SIZE 160

/* The name of a field that stands below `above`, into FIELD_PATH_SIZE bytes. */
static inline void path_of(const struct field *field, const char *above, char *out)
{
    if (field->type == FIELD_INLINE)
        snprintf(out, FIELD_PATH_SIZE, "%s", field->schema->name);
    else
        snprintf(out, FIELD_PATH_SIZE, "%s.%s", above, field->name);
}

/* Whether it has a value, rather than fields. */
static inline bool path_is_leaf(const struct field *field, const char *path)
{
    return field->schema == NULL || strcmp(path, "Cluster.defaults.service") == 0;
}

#endif
