/* The bytes of content fields. A response body is kept exactly, and is written as
 * {base64: ...} when it is not UTF-8. Certificates, keys and lists are text, and are stored
 * in a form that a node of any version reads. Any thread may call these functions. */
#ifndef GW_MODEL_SCHEMA_CONTENT_H
#define GW_MODEL_SCHEMA_CONTENT_H

#include "model/schema/schema.h"

#define CONTENT_BINARY_FORMAT \
    7 /* an older node serves a binary body but cannot export it */

/* Converts the text of `field`, using `arena` for a changed copy. Text that every version
 * reads is left unchanged, so that a stored object still equals its file. */
enum result content_normalize(struct arena *arena, const struct field *field,
                              struct slice *text, struct error *err);
/* Converts a secret that has a byte order mark or is a PEM key. Other secrets may be
 * binary, so they are left unchanged. False when out of memory. */
bool content_normalize_secret(struct buffer *secret);

/* These return a slice with NULL data on failure. The result may borrow the input. */

/* Writes each "${" as "$${", so that it is not read as a variable. */
struct slice content_escape(struct arena *arena, struct slice bytes);
struct slice content_to_base64(struct arena *arena, struct slice bytes);
/* The template that yields the decoded bytes. White space in `text` is ignored. */
struct slice content_template_from_base64(struct arena *arena, struct slice text);

/* Emits the bytes that a template without variables yields, as a base64 string. */
void content_emit_base64(struct json_writer *writer, struct slice template);
/* The stored format that a deny list needs. `value` points to a struct blob. */
uint64_t content_list_format(const void *value);

#endif
