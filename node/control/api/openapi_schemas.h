/* The schemas in /openapi.json. Any thread. */
#ifndef GW_NODE_CONTROL_API_OPENAPI_SCHEMAS_H
#define GW_NODE_CONTROL_API_OPENAPI_SCHEMAS_H

#include "node/control/core/api_types.h"

/* Writes the value of `components.schemas`: every type that a route refers to. */
void openapi_emit_schemas(struct json_writer *writer);
/* Writes the schema of a body: a reference to its component, or a string if it is not JSON.
 */
void openapi_emit_body_schema(struct json_writer *writer, const struct api_type *type);
/* Writes the keyword "enum" for words separated by spaces. Writes nothing for NULL. */
void openapi_emit_enum(struct json_writer *writer, const char *words);
/* Writes the key and the string. Writes nothing for NULL. */
void openapi_emit_string(struct json_writer *writer, const char *key, const char *text);
/* Writes the key with the value true if `is_true`. */
void openapi_emit_flag(struct json_writer *writer, const char *key, bool is_true);

#endif
