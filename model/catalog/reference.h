/* The Markdown pages of docs/reference/resources, generated from the schema tables. */
#ifndef GW_MODEL_CATALOG_REFERENCE_H
#define GW_MODEL_CATALOG_REFERENCE_H

#include "base/buffer.h"
#include "model/schema/kind.h"

/* Appends README.md, the list of kinds. */
void reference_write_index(struct buffer *out);
/* Appends WORD.md, the fields of one kind. */
void reference_write_kind(enum kind kind, struct buffer *out);

#endif
