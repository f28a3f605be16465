/* JSON Schema of the resources, generated from the schema tables. Any thread.
 *
 * It describes structure, types and bounds. Checks between fields or between objects are
 * not part of it, so `apply` may reject a document that the schema accepts. */
#ifndef GW_MODEL_CATALOG_SCHEMA_JSON_H
#define GW_MODEL_CATALOG_SCHEMA_JSON_H

#include "model/schema/schema.h"

/* Writes a draft-07 schema of resource files, with every spelling that `gwctl apply`
 * accepts. It describes any document if `kind` is KIND_NONE, else one resource of that
 * kind, or the field at `path` ("match.path") of its spec. GW_NOT_FOUND: no such field. */
enum result schema_json_write(struct json_writer *emit, enum kind kind, struct slice path,
                              struct error *err);

/* Writes members of an OpenAPI 3.0 `components.schemas` object: "Resource", one per kind,
 * and their parts. Each field has the one type in which the admin API prints it. */
void schema_json_components(struct json_writer *emit);

#endif
