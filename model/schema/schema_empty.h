/* Empty values that cannot be recognised after decoding: null, and an environment variable
 * that expands to nothing. `enum field_empty` says what they mean for a field.
 * review_empty.c checks [], {} and "". */
#ifndef GW_MODEL_SCHEMA_SCHEMA_EMPTY_H
#define GW_MODEL_SCHEMA_SCHEMA_EMPTY_H

#include "model/schema/schema.h"

/* Reports an error and returns false if `entry`, or one of its items, is empty in a way
 * that its field forbids. */
bool schema_empty_check(struct decode *decode, const struct field *field,
                        const struct value *entry);
/* Replaces null with {} in the fields where it means "on, with defaults". A node of stored
 * format 6 reads null as "absent", so it must get the map. `map` may be NULL. */
void schema_empty_expand(const struct schema *schema, struct value *map);

#endif
