/* Shared by schema_json.c (documents and objects) and schema_json_scalar.c. */
#ifndef GW_MODEL_CATALOG_SCHEMA_JSON_INTERNAL_H
#define GW_MODEL_CATALOG_SCHEMA_JSON_INTERNAL_H

#include "model/schema/schema.h"

struct json_style {
    bool is_file;           /* a resource file; otherwise a body of the admin API */
    bool is_nullable;       /* null is accepted, and means that the field is absent */
    bool is_case_sensitive; /* of a choice in a file */
};

/* Writes the keyword "type". `types` is a list of JSON strings without the brackets. */
void schema_json_type(struct json_writer *writer, const char *types,
                      struct json_style style);
/* Writes the keywords that constrain one scalar value of the field. */
void schema_json_scalar(struct json_writer *writer, const struct field *field,
                        struct json_style style);
/* Describes the syntax of the field's type, or returns NULL if it needs no description. */
const char *schema_json_syntax(const struct field *field);

#endif
