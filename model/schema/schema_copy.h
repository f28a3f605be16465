/* Deep copies of decoded objects into memory of the exact size, for objects that stay
 * resident. Any thread. */
#ifndef GW_MODEL_SCHEMA_SCHEMA_COPY_H
#define GW_MODEL_SCHEMA_SCHEMA_COPY_H

#include "model/schema/schema.h"

/* A copy is made by two passes with the same calls. The first starts from a zeroed struct
 * and only adds up the sizes. The second follows schema_copy_begin(). */
struct schema_copy {
    size_t struct_bytes, text_bytes;
    char *structs, *texts; /* where the next ones go; NULL in the first pass */
};

static inline size_t schema_copy_size(const struct schema_copy *copy)
{
    return copy->struct_bytes + copy->text_bytes;
}
/* `memory` has schema_copy_size() bytes and is aligned to 8. */
void schema_copy_begin(struct schema_copy *copy, void *memory);

/* Each returns the copy, or its argument in the first pass. Texts end with a NUL. Fields
 * that are not set keep pointing to the schema's defaults. */
const void *schema_copy_object(struct schema_copy *copy, const struct schema *schema,
                               const void *object);
struct slice schema_copy_text(struct schema_copy *copy, struct slice text);
struct pair *schema_copy_pairs(struct schema_copy *copy, struct pair *pairs, size_t count);

#endif
