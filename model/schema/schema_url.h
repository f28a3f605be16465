/* Decoding of hosts and paths: spellings that are converted to the stored one, and hints
 * for values that belong in another field. For the decoder and the schema tables. */
#ifndef GW_MODEL_SCHEMA_SCHEMA_URL_H
#define GW_MODEL_SCHEMA_SCHEMA_URL_H

#include "model/schema/schema.h"

/* decode_scalar(), after the field's conversion. */
bool schema_url_decode(struct decode *decode, const struct field *field,
                       const struct value *value, void *slot);

/* Conversions for `struct field`. Each returns its input if the arena is full. */

/* Percent-encodes the spaces and non-ASCII bytes of a target that the gateway sends. */
struct slice schema_url_escape(struct arena *arena, struct slice target);
/* Removes the trailing dot of a host. */
struct slice schema_url_drop_dot(struct arena *arena, struct slice host);

#endif
