/* The names that tests use for schema fields, such as "Service.breaker.window".
 *
 * A field has one name wherever it appears: a Route's inline policy fields are named as
 * the Policy's. Cluster.defaults.service counts as one field, because it holds a
 * Service's fields and one loop merges them all. Reserved fields have no name. */
#ifndef GW_TESTS_FIELDS_PATHS_H
#define GW_TESTS_FIELDS_PATHS_H

#include "model/schema/schema.h"

#include <stdio.h>

#define FIELD_PATH_SIZE 160

/* Writes the name of a field nested in `above`. `out` has FIELD_PATH_SIZE bytes. */
static inline void path_of(const struct field *field, const char *above, char *out)
{
    if (field->type == FIELD_INLINE)
        snprintf(out, FIELD_PATH_SIZE, "%s", field->schema->name);
    else
        snprintf(out, FIELD_PATH_SIZE, "%s.%s", above, field->name);
}

/* Whether the field holds a value rather than nested fields. */
static inline bool path_is_leaf(const struct field *field, const char *path)
{
    return field->schema == NULL || strcmp(path, "Cluster.defaults.service") == 0;
}

#endif
