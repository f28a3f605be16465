/* Other spellings of a field's value: "True", "get", "1m30s". The decoder accepts them, and
 * gwctl sends the canonical spelling, which a node of any version accepts. Any thread may
 * call these functions. */
#ifndef GW_MODEL_SCHEMA_SPELLING_H
#define GW_MODEL_SCHEMA_SPELLING_H

#include "model/schema/schema.h"

/* Returns the canonical spelling of a boolean, method, choice, integer or status, or else
 * `text`. The result may be in `out`, which holds UNIT_TEXT_SIZE bytes. */
struct slice spelling_of_word(const struct field *field, struct slice text, char *out);
/* Why `text` is invalid for `field`, as a static string. NULL if no cause is known. */
const char *spelling_hint(const struct field *field, struct slice text);
/* Rewrites the scalars of `map` (may be NULL) in their canonical spellings. Invalid values
 * are left for the decoder to report. `schema` may be NULL. */
void spelling_canonicalize(struct arena *arena, const struct schema *schema,
                           struct value *map);
/* The canonical spelling of a duration on the command line. Returns `text` itself if every
 * version accepts it, or if it is invalid. */
const char *spelling_of_duration(struct arena *arena, const char *text);

#endif
